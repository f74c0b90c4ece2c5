"""The rows of the whole-cluster figure in a cluster with many workloads."""

import json

import pytest

from kubesim.cluster import SimCluster
from kubesim.presentation.figures.catalog import FIGURES
from kubesim.presentation.figures.figure import Focus
from kubesim.presentation.figures.whole_cluster.figure import ClusterFigure
from kubesim.presentation.figures.whole_cluster.rows import ROWS_MAX
from kubesim.presentation.picture.overview import Picture
from kubesim.presentation.stops.figure_choice import choose_figure
from kubesim.web.run_data import data_of
from tests.presentation.figures.application import application, workload
from tests.presentation.figures.scripted import READY, Script
from tests.presentation.stops.lessons import rows_of as recorded_rows
from tests.serve.dashboard.test_live_figure import Viewer


async def view(cluster, *manifests, seconds=30, figure="cluster"):
    viewer = Viewer(cluster, figure)
    await cluster.apply(*manifests)
    await viewer.labels(seconds)
    return viewer


def rows_of(viewer):
    return {row["name"]: row for row in viewer.state["grid"]["rows"]}


def summary_of(row):
    return row["count"], row.get("verdict", ""), row.get("isStale", False)


def pods_of(row):
    return [pod for cell in row["cells"].values() for pod in cell["pods"]]


def pinned(name, kind, node):
    manifest = workload(name, kind)
    manifest["spec"]["template"]["spec"]["nodeSelector"] = {"kubernetes.io/hostname": node}
    return manifest


def idle(count):
    return [workload(f"idle-{number}", "Deployment", 0) for number in range(count)]


@pytest.fixture
def script():
    script = Script(ClusterFigure)
    script.write("Node node-1")
    for number in range(4):
        script.write(f"Deployment default/idle-{number}", spec={"replicas": 0})
    return script


def scripted_rows(script):
    return {row.key: row for row in script.state().grid.rows if "idle" not in row.key}


async def test_the_grid_begins_at_the_fourth_workload_and_ends_with_it(cluster):
    viewer = await view(cluster, *idle(2), workload("report", "CronJob"), seconds=300)
    await cluster.kubectl.run("run bare --image=nginx")
    await viewer.labels(10)
    assert "grid" not in viewer.state
    await cluster.apply(workload("web", "Deployment"))
    await viewer.labels(10)
    assert (list(rows_of(viewer)), viewer.state["objects"]) == (["idle-0", "idle-1", "report", "web", "bare"], [])
    await cluster.kubectl.run("delete deployment idle-0")
    await viewer.labels(10)
    assert "grid" not in viewer.state


async def test_each_kind_has_its_count_and_verdict_while_a_node_fails(cluster):
    kinds = (pinned("db", "StatefulSet", "node-2"), workload("agent", "DaemonSet"), workload("web", "Deployment", 3))
    viewer = await view(cluster, *kinds, workload("migrate", "Job"))
    assert {name: summary_of(row) for name, row in rows_of(viewer).items()} == {
        "agent": ("3/3", "", False),
        "db": ("1/1", "", False),
        "web": ("3/3", "", False),
        "migrate": ("1/1", "done", False),
    }
    cluster.faults.crash("node-2")
    for seconds, agent, db, web in (
        (5, ("3/3", "degraded", True), ("1/1", "down", True), ("3/3", "degraded", True)),
        (90, ("2/2", "", False), ("0/1", "down", False), ("2/3", "degraded", False)),
        (330, ("2/2", "", False), ("0/1", "down", False), ("3/3", "", False)),
    ):
        await viewer.labels(seconds)
        assert list(map(summary_of, rows_of(viewer).values())) == [agent, db, web, ("1/1", "done", False)]
    assert sum(cell.get("new", 0) for cell in rows_of(viewer)["web"]["cells"].values()) == 1
    assert viewer.state["grid"]["verdicts"] == {"down": 1}
    assert "StatefulSet default/db: 0/1, down." in viewer.update["description"]


async def test_the_pods_of_a_removed_node_do_not_run(cluster):
    viewer = await view(cluster, *idle(3), pinned("web", "Deployment", "node-2"))
    await cluster.remove_node("node-2")
    await viewer.labels(5)
    assert summary_of(rows_of(viewer)["web"]) == ("1/1", "down", True)


async def test_a_daemon_set_does_not_count_its_pod_on_a_tainted_node(cluster):
    viewer = await view(cluster, *idle(3), workload("agent", "DaemonSet"))
    await cluster.kubectl.run("taint node node-1 dedicated=db:NoSchedule")
    await cluster.kubectl.run("label daemonset agent synced=again")
    await viewer.labels(5)
    row = rows_of(viewer)["agent"]
    assert (summary_of(row), len(pods_of(row))) == (("2/2", "", False), 3)


async def test_a_cell_says_that_an_init_container_fails(cluster):
    web = pinned("web", "Deployment", "node-2")
    web["spec"]["template"]["spec"]["initContainers"] = [{"name": "setup", "image": "busybox", "command": ["false"]}]
    row = rows_of(await view(cluster, *idle(3), web, seconds=130))["web"]
    assert row["cells"]["Node node-2"]["problem"] == "Init:CrashLoopBackOff"


async def test_a_cron_job_has_the_pods_of_all_its_jobs(cluster):
    row = rows_of(await view(cluster, *idle(3), workload("report", "CronJob"), seconds=270))["report"]
    assert (row["key"], summary_of(row), len(pods_of(row))) == ("CronJob default/report", ("", "", False), 2)


async def test_a_failed_job_and_an_unschedulable_pod_are_named(cluster):
    job = workload("migrate", "Job")
    job["spec"]["backoffLimit"] = 0
    job["spec"]["template"]["spec"]["containers"][0]["command"] = ["false"]
    rows = rows_of(await view(cluster, *idle(2), job, workload("huge", "Deployment", cpu=900_000)))
    assert summary_of(rows["migrate"]) == ("0/1", "failed", False)
    assert (summary_of(rows["huge"]), rows["huge"]["cells"][""]["problem"]) == (("0/1", "down", False), "Pending")


@pytest.mark.parametrize("kind", ["Job", "CronJob"])
@pytest.mark.parametrize(
    "mistake", [{"image": "nginx:1.277"}, {"command": ["false"]}, {"resources": {"requests": {"cpu": "900"}}}]
)
async def test_a_job_whose_pods_fail_is_failing(cluster, kind, mistake):
    manifest = workload("report", kind)
    job = manifest["spec"]["jobTemplate"] if kind == "CronJob" else manifest
    job["spec"]["template"]["spec"]["containers"][0] |= mistake
    viewer = await view(cluster, *idle(3), manifest, seconds=150)
    assert viewer.state["grid"]["verdicts"] == {"failing": 1}


async def verdicts_during(viewer, seconds):
    seen = set()
    for _ in range(seconds):
        await viewer.labels(1)
        seen.update(viewer.state["grid"]["verdicts"])
    return seen


@pytest.mark.parametrize(("cpu", "quota"), [(1100, 9), (5, 2)])
async def test_a_job_whose_pods_wait_for_their_turn_is_not_failing(cluster, cpu, quota):
    job = workload("render", "Job", cpu=cpu)
    job["spec"] |= {"parallelism": 5, "completions": 5}
    await cluster.kubectl.run(f"create quota few --hard=pods={quota}")
    viewer = await view(cluster, *idle(3), job, seconds=2)
    assert await verdicts_during(viewer, 3) == set()


@pytest.mark.parametrize(
    ("mistake", "kept"), [({"image": "nginx:1.277"}, 3), ({"command": ["false"]}, 0)], ids=["hanging", "no history"]
)
async def test_a_cron_job_is_not_failing_after_a_successful_run(cluster, mistake, kept):
    good, bad = workload("report", "CronJob"), workload("report", "CronJob")
    good["spec"]["successfulJobsHistoryLimit"] = kept
    bad["spec"]["jobTemplate"]["spec"]["backoffLimit"] = 0
    bad["spec"]["jobTemplate"]["spec"]["template"]["spec"]["containers"][0] |= mistake
    viewer = await view(cluster, *idle(3))
    for manifest, verdicts in ((bad, {"failing": 1}), (good, {}), (bad, {"failing": 1})):
        await cluster.apply(manifest)
        await viewer.labels(150)
        assert viewer.state["grid"]["verdicts"] == verdicts


async def test_a_rollout_that_waits_for_an_old_pod_to_terminate_is_not_stuck(cluster):
    web = workload("web", "Deployment", 3, cpu=1100)
    web["spec"]["strategy"] = {"rollingUpdate": {"maxUnavailable": 1, "maxSurge": 0}}
    web["spec"]["template"]["spec"]["containers"][0]["command"] = ["sleep", "infinity"]
    viewer = await view(cluster, *idle(3), web)
    await cluster.kubectl.run("rollout restart deployment/web")
    assert await verdicts_during(viewer, 120) == {"degraded"}
    assert viewer.state["grid"]["verdicts"] == {}


async def test_a_quota_makes_a_rollout_stuck_and_a_job_fail_until_it_is_deleted(cluster):
    viewer = await view(cluster, *idle(3), workload("web", "Deployment"))
    await cluster.kubectl.run("create quota few --hard=pods=1")
    await viewer.labels(5)
    await cluster.kubectl.run("set image deployment/web main=nginx:1.28")
    await cluster.apply(workload("migrate", "Job"))
    await viewer.labels(10)
    assert viewer.state["grid"]["verdicts"] == {"stuck": 1, "failing": 1}
    await cluster.kubectl.run("delete quota few")
    await viewer.labels(120)
    assert viewer.state["grid"]["verdicts"] == {}


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet", "DaemonSet"])
async def test_a_rollout_is_stuck_only_while_its_new_pods_fail(cluster, kind):
    viewer = await view(cluster, *idle(3), workload("web", kind, 3))
    await cluster.kubectl.run(f"set image {kind}/web main=nginx:1.28")
    for _ in range(30):
        await viewer.labels(1)
        assert "stuck" not in viewer.state["grid"]["verdicts"]
    await cluster.kubectl.run(f"set image {kind}/web main=nginx:1.277")
    await viewer.labels(60)
    assert viewer.state["grid"]["verdicts"] == {"stuck": 1}


async def test_failed_nodes_without_a_column_are_counted_and_their_pods_are_marked():
    async with SimCluster(12) as cluster:
        viewer = await view(cluster, *idle(3), workload("agent", "DaemonSet"))
        for number in range(8, 3, -1):
            cluster.faults.crash(f"node-{number}")
            await viewer.labels(1)
        assert [node["name"] for node in viewer.state["nodes"]] == ["node-4", "node-5", "node-6"]
        assert viewer.state["otherNodes"] == ["+9 nodes", "7 Ready", "2 powered off", "9 Pods"]
        cell = rows_of(viewer)["agent"]["cells"]["other"]
        assert {count: pod["key"] in cell["stale"] for pod, count in cell["tallies"]} == {7: False, 2: True}


async def test_a_colour_means_only_a_revision_in_every_figure(cluster):
    viewer = await view(cluster, *application(3))
    kubelet = Viewer(cluster, "kubelet", viewer.figures, "deployment/checkout")

    def colours():
        return {lane["colour"] for group in kubelet.state["groups"] for lane in group["lanes"]}

    assert colours() == {3}
    await cluster.apply(*idle(1))
    await cluster.kubectl.run("set image deployment/storefront main=nginx:1.28")
    await viewer.labels(90)
    await kubelet.labels()
    rows = rows_of(viewer)
    assert [{pod["colour"] for pod in pods_of(rows[name])} for name in ("checkout", "storefront")] == [{1}, {2}]
    assert colours() == {1}


async def test_one_column_has_the_pods_of_the_nodes_that_are_not_shown():
    async with SimCluster(12) as cluster:
        viewer = await view(cluster, *idle(3), workload("agent", "DaemonSet"))
        cluster.faults.crash("node-11")
        await viewer.labels()
        cells = rows_of(viewer)["agent"]["cells"]
        assert set(cells) == {"other", *(node["key"] for node in viewer.state["nodes"])}
        assert "Node node-11" in cells
        assert (cells["other"]["pods"], [count for _, count in cells["other"]["tallies"]]) == ([], [9])


@pytest.mark.parametrize(
    ("status", "expected"),
    [
        (READY, ("1/1", "")),
        ({"phase": "Pending"}, ("0/1", "waiting")),
        ({"phase": "Running"}, ("0/1", "down")),
        ({"phase": "Succeeded"}, ("", "done")),
        ({"phase": "Failed"}, ("", "failed")),
    ],
)
def test_a_pod_without_an_owner_has_a_row(script, status, expected):
    script.write("Pod default/debug", status=status)
    row = scripted_rows(script)["Pod default/debug"]
    assert (row.count, row.verdict) == expected


def test_the_pods_of_a_custom_resource_share_its_row(script):
    for number, status in enumerate((READY, READY, {"phase": "Running"})):
        script.write(f"Pod default/db-{number}", owner="Cluster/db", status=status)
    for revision in "ab":
        script.write(f"ReplicaSet default/web-{revision}", owner="Rollout/web")
        script.write(f"Pod default/web-{revision}-1", owner=f"ReplicaSet/web-{revision}", status=READY)
    assert {key: (row.count, row.verdict) for key, row in scripted_rows(script).items()} == {
        "Cluster default/db": ("2/3", "degraded"),
        "Rollout default/web": ("2/2", ""),
    }


async def test_the_pods_of_a_deleted_deployment_stay_in_its_row(cluster):
    viewer = await view(cluster, *idle(4), pinned("web", "Deployment", "node-2"))
    cluster.faults.crash("node-2")
    await cluster.kubectl.run("delete deployment web")
    await viewer.labels(5)
    row = rows_of(viewer)["web"]
    assert (row["key"], row["verdict"], len(pods_of(row))) == ("Deployment default/web", "deleted", 1)


def test_rows_are_ordered_by_namespace_and_name_with_jobs_and_pods_last(script):
    keys = ["Deployment a/web-2", "StatefulSet a/web-10", "Pod a/debug", "Job a/migrate", "Deployment b/web-2"]
    for key in reversed(keys):
        script.write(key)
    script.write("Deployment kube-system/coredns")
    assert list(scripted_rows(script)) == keys


def test_of_too_many_rows_the_unhealthy_ones_and_the_subject_are_shown(script):
    for number in range(ROWS_MAX + 10):
        script.write(f"Pod default/pod-{number}", status=READY if number < ROWS_MAX else {"phase": "Failed"})
    grid = script.figure.state(Focus(("Pod default/pod-47",))).grid
    assert (len(grid.rows), grid.total, grid.verdicts) == (ROWS_MAX, ROWS_MAX + 14, {"failed": 10})
    assert [row.name for row in grid.rows[-11:]] == [f"pod-{number}" for number in range(47, 58)]
    assert "Workloads that are not shown: 14." in script.description()


def test_a_live_figure_whose_cards_an_author_has_chosen_keeps_them(script):
    assert script.figure.state(Focus(shown=("deployment/idle-1",), is_live=True)).grid is None
    assert script.figure.state(Focus(shown=("requests",), is_live=True)).grid


def test_an_automatic_stop_shows_an_eviction_in_the_rows(script):
    def figure():
        return choose_figure(
            "taint-eviction.toleration-expired", Focus(), [], script.cluster, set(FIGURES["node-failure"].events)
        )[0]

    assert figure() == "cluster"
    script.write("Deployment default/idle-0", "DELETED")
    assert figure() == "node-failure"


@pytest.mark.parametrize("is_written", [False, True])
def test_a_report_has_the_grid_unless_its_stops_are_written(tmp_path, is_written):
    steps = [{"at": "0s", "kubectl": [f"create deployment {name} --image=nginx" for name in "abcd"]}]
    steps += [{"at": "30s", "kubectl": "scale deployment a --replicas=2"}]
    steps[1] |= {"stops": [{"after": "3s", "title": "x", "say": "x"}]} if is_written else {}
    spec = {"title": "x", "until": "60s", "steps": steps}
    head = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": "x"}}
    path = tmp_path / "scenario.yaml"
    path.write_text(json.dumps(head | {"spec": spec}), encoding="utf-8")
    data = data_of(recorded_rows(path))
    states = [stop["frames"][-1]["state"] for stop in data["stops"] if stop["figure"] == "cluster"]
    picture = Picture(data["shown"], data["changes"])
    assert ("grid" in states[-1], picture.whole.has_rows) == (not is_written, not is_written)
    drawn = {pod["key"]: pod["colour"] for node in states[-1]["nodes"] for pod in node["pods"] if pod}
    assert drawn == {
        key: picture.pods[key].colour if is_written else picture.pods[key].revision_colour for key in drawn
    }
    assert len(set(drawn.values())) == (4 if is_written else 1)
