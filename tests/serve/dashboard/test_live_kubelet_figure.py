"""The figure `kubelet` of a running cluster, which can be opened at any time."""

import json

from kubesim.serve.dashboard.live_figures import LiveFigures
from tests.serve.dashboard.test_live_figure import Viewer


async def run_pod(cluster, name, script, **spec):
    overrides = json.dumps({"spec": {"nodeName": "node-1", **spec}})
    await cluster.kubectl.run(f"run {name} --image=busybox:1.36 --overrides='{overrides}' -- sh -c '{script}'")
    await cluster.run_for(5)


def lanes_of(viewer):
    return viewer.state["groups"][-1]["lanes"]


async def test_nothing_runs_on_a_node_that_was_powered_off_earlier(cluster):
    await run_pod(cluster, "good", "sleep 999")
    await run_pod(cluster, "bad", "exit 1")
    cluster.faults.crash("node-1")
    viewer = Viewer(cluster, "kubelet", LiveFigures(cluster, lambda: None), "node/node-1")
    assert viewer.update["description"].endswith(
        "(powered off). A, good, good: nothing runs. B, bad, bad: nothing runs."
    )


async def test_the_earlier_pods_of_a_job_are_only_counted(cluster):
    await cluster.kubectl.run("create job report --image=busybox:1.36 -- false")
    await cluster.run_for(25)
    (lane,) = lanes_of(Viewer(cluster, "kubelet", subject="job/report"))
    assert (lane["detail"], lane["actions"], lane["exits"]) == ("2 of 7 tries failed", [], [])
    assert [(each["brief"], round(each["ended"] - each["began"])) for each in lane["spans"]] == [("20 s", 20)]


async def test_a_deleted_pod_keeps_running_while_its_kubelet_is_down(cluster):
    viewer = Viewer(cluster, "kubelet")
    await run_pod(cluster, "app", "sleep 999")
    cluster.faults.crash("kubelet/node-1")
    await cluster.kubectl.run("delete pod app")
    await viewer.labels()
    assert [each["lanes"][0]["pod"]["state"] for each in viewer.state["groups"]] == ["terminating", "ready"]


async def test_the_axis_does_not_reach_a_distant_deadline(cluster):
    viewer = Viewer(cluster, "kubelet")
    await run_pod(cluster, "app", "sleep 999", terminationGracePeriodSeconds=3600)
    await cluster.kubectl.run("delete pod app")
    await viewer.labels()
    assert (len(lanes_of(viewer)[0]["brackets"]), round(viewer.state["end"] - viewer.state["begin"])) == (1, 60)


async def test_completed_pods_do_not_displace_a_running_one_and_deleted_ones_leave(cluster):
    viewer = Viewer(cluster, "kubelet", subject="node/node-1")
    await run_pod(cluster, "app", "sleep infinity")
    for name in "bcde":
        await run_pod(cluster, name, "true", restartPolicy="Never")
    await viewer.labels()
    assert [lane["name"] for lane in lanes_of(viewer)] == ["app", "c", "d", "e"]
    await cluster.kubectl.run("delete pod b c d e")
    await viewer.labels(1300)
    assert [lane["name"] for lane in lanes_of(viewer)] == ["app"]


async def test_the_ttl_of_a_failed_job_does_not_cover_the_reason(cluster):
    viewer = Viewer(cluster, "kubelet", subject="job/report")
    await cluster.kubectl.run("create job report --image=busybox:1.36 -- false")
    await cluster.kubectl.run("""patch job report -p '{"spec": {"backoffLimit": 0, "ttlSecondsAfterFinished": 60}}'""")
    await viewer.labels(10)
    assert viewer.update["description"].endswith("tries failed: last result Failed: BackoffLimitExceeded.")


async def test_a_schedule_is_drawn_in_its_time_zone(cluster):
    viewer = Viewer(cluster, "kubelet", subject="cronjob/report")
    await cluster.kubectl.run("create cronjob report --image=busybox:1.36 --schedule='* * * * *' -- true")
    await cluster.kubectl.run("""patch cronjob report -p '{"spec": {"timeZone": "Asia/Tokyo"}}'""")
    await viewer.labels(70)
    assert [each["label"] for each in lanes_of(viewer)[0]["checks"] if each["result"] == "passed"] == ["18:01"]


async def test_a_run_is_not_missed_because_its_job_was_deleted_long_ago(cluster, monkeypatch):
    monkeypatch.setattr("kubesim.presentation.figures.kubelet.cluster_history.DELETED_MAX", 0)
    viewer = Viewer(cluster, "kubelet", subject="cronjob/report")
    await cluster.kubectl.run("create cronjob report --image=busybox:1.36 --schedule='* * * * *' -- true")
    await cluster.run_for(70)
    await cluster.kubectl.run("delete jobs --all")
    await viewer.labels()
    assert lanes_of(viewer)[0]["checks"][0]["result"] == "passed"


async def test_a_no_execute_taint_also_blocks_new_pods(cluster):
    await cluster.kubectl.run("taint node node-1 repair:NoExecute")
    await cluster.run_for(1)
    assert "new Pods: blocked by a taint." in Viewer(cluster, "kubelet", subject="node/node-1").update["description"]
    assert "node-1: taint: repair." in Viewer(cluster, "chart", subject="nodes").update["description"]
