"""The figure of a running cluster."""

import asyncio
from typing import Any

import pytest

from kubesim.api.resources import LEASES, NETWORK_POLICIES, POD_TEMPLATES, PODS
from kubesim.api.wire import Options
from kubesim.cluster import SimCluster
from kubesim.serve.dashboard.live_figures import FigureReader, LiveFigures


class Viewer:
    """Reads a live figure as a page does."""

    def __init__(self, cluster: SimCluster, name: str, figures: LiveFigures | None = None, subject: str = "") -> None:
        self.figures = figures or LiveFigures(cluster, lambda: None)
        self.reader = FigureReader(self.figures, name, subject)
        self.update: dict[str, Any] = self.reader.read() or {}
        self.state: dict[str, Any] = self.update["frames"][-1]["state"]
        self.added: list[dict[str, Any]] = []
        self._cluster = cluster

    async def labels(self, seconds: float = 2) -> list[str]:
        """Runs the cluster, and returns the labels of the messages since the last call."""
        await self._cluster.run_for(seconds)
        update = self.reader.read()
        self.added = update["frames"] if update else []
        self.update = update if update and self.added else self.update
        self.state = self.update["frames"][-1]["state"]
        return [message["label"] for frame in self.added for message in frame.get("messages", ())]

    def letters(self, field: str) -> str:
        slots = [slot for slot in self.state["slots"] if slot and slot[field]]
        return "".join((slot["stored"] or slot["cached"])["letter"] for slot in slots)


async def view_two_pods(cluster: SimCluster) -> Viewer:
    for name in ("shop", "mail"):
        await cluster.kubectl.run(f"run {name} --image=nginx:1.27")
        await cluster.run_for(10)
    return Viewer(cluster, "list-and-watch")


async def test_the_figure_starts_with_the_full_cache_of_the_controller_manager(cluster: SimCluster) -> None:
    viewer = await view_two_pods(cluster)
    latest = max(pod.revision for pod in (await cluster.client.list(PODS, "default")).items)
    assert (viewer.state["client"], viewer.letters("cached")) == ("Controller manager", "AB")
    assert viewer.state["revision"] == viewer.state["cacheRevision"] == latest


async def test_a_list_of_kubectl_is_stale_until_its_watch_delivers_the_missed_event(cluster: SimCluster) -> None:
    viewer = await view_two_pods(cluster)
    version = (await cluster.client.list(PODS, "default")).revision
    assert await viewer.labels() == ["list Pods", f"A, B at {version}"]
    assert (viewer.state["client"], viewer.letters("cached"), viewer.state["watch"]) == ("kubectl", "AB", "")

    await cluster.kubectl.run("label pod shop seen=yes")
    assert (await viewer.labels(), viewer.letters("isStale")) == ([], "A")

    stream = await cluster.client.watch(PODS, "default", Options(resource_version=str(version)))
    (event,) = await stream.next()
    assert await viewer.labels() == [f"watch Pods from {version}", f"MODIFIED A, {event.stored.revision}"]
    assert (viewer.letters("isStale"), viewer.state["watch"]) == ("", "open")
    stream.close()
    assert (await viewer.labels(), viewer.state["watch"]) == ([], "closed")


async def test_a_list_from_before_the_figure_was_opened_is_not_drawn(cluster: SimCluster) -> None:
    await view_two_pods(cluster)
    version = (await cluster.client.list(PODS, "default")).revision
    await cluster.kubectl.run("label pod shop seen=yes")
    await cluster.run_for(1)
    viewer = Viewer(cluster, "list-and-watch")
    assert (viewer.state["changes"], viewer.state["beginsAtOpening"]) == ([], True)

    stream = await cluster.client.watch(PODS, "default", Options(resource_version=str(version)))
    (event,) = await stream.next()
    revision = event.stored.revision
    assert await viewer.labels() == [f"watch Pods from {version}", f"MODIFIED A, {revision}"]
    assert (viewer.state["isListKnown"], viewer.letters("cached"), viewer.letters("isStale")) == (False, "", "")
    assert [(each["revision"], each["type"]) for each in viewer.state["changes"]] == [(revision, "MODIFIED")]
    stream.close()


async def test_another_list_does_not_interrupt_kubectl_get_watch(cluster: SimCluster) -> None:
    viewer = await view_two_pods(cluster)
    watching = asyncio.ensure_future(cluster.kubectl.run("get pods --watch --request-timeout=10s"))
    assert [label.split()[0] for label in await viewer.labels()] == ["list", "A,", "watch"]
    await cluster.kubectl.run("get pods")
    await cluster.kubectl.run("label pod mail seen=yes")
    assert await viewer.labels() == [f"MODIFIED B, {viewer.state['revision']}"]
    await watching
    assert (await viewer.labels(), viewer.state["watch"]) == ([], "closed")


async def test_a_watch_without_a_version_starts_with_an_event_for_each_pod(cluster: SimCluster) -> None:
    viewer = await view_two_pods(cluster)
    stream = await cluster.client.watch(PODS, "default")
    await stream.next()
    assert sorted(label.split(",")[0] for label in await viewer.labels()) == ["ADDED A", "ADDED B", "watch Pods"]
    assert (viewer.letters("cached"), viewer.state["cacheRevision"]) == ("AB", viewer.state["revision"])
    stream.close()


@pytest.mark.parametrize("arguments", ["-l run=shop", "-n kube-system", "-n other", "shop"])
async def test_pods_that_kubectl_did_not_request_are_not_stale(cluster: SimCluster, arguments: str) -> None:
    viewer = await view_two_pods(cluster)
    await cluster.kubectl.run(f"get pods {arguments}")
    await viewer.labels()
    assert viewer.letters("isStale") == ""


async def test_a_stopped_figure_leaves_no_records_of_kubectl(cluster: SimCluster) -> None:
    (await view_two_pods(cluster)).reader.close()
    cluster.sim.trace.enable_details(["list"])  # As for a recording.
    await cluster.kubectl.run("get pods")
    assert [record for record in cluster.sim.trace.records if record.event == "list"] == []


async def test_the_deployment_controller_scales_the_only_replica_set(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx:1.27 --replicas=2")
    await cluster.run_for(10)
    viewer = Viewer(cluster, "rolling-update")
    await cluster.kubectl.run("scale deployment/web --replicas=3")
    assert await viewer.labels() == ["scale to 3"]
    assert [message["route"] for frame in viewer.added for message in frame.get("messages", ())] == ["old"]
    assert (viewer.state["replicas"], viewer.state["maxSurge"], viewer.state["maxUnavailable"]) == (3, 1, 0)


async def test_a_lease_has_its_real_age_when_the_figure_starts(cluster: SimCluster) -> None:
    await cluster.run_for(25)
    nodes = Viewer(cluster, "node-failure").state["nodes"]
    leases = (await cluster.client.list(LEASES, "kube-node-lease")).items
    clock = cluster.sim.clock
    ages = [clock.since(lease.object["spec"]["renewTime"]) for lease in leases]
    assert max(ages) > 1
    assert [clock.now() - node["renewed"] for node in nodes] == pytest.approx(ages)


@pytest.mark.parametrize("name", ["", "no-such-figure"])
async def test_a_cluster_opens_with_the_whole_cluster_figure(cluster: SimCluster, name: str) -> None:
    assert Viewer(cluster, name).update["figure"] == "cluster"


async def test_what_a_user_creates_is_drawn_or_counted_in_the_same_layout(cluster: SimCluster) -> None:
    viewer = Viewer(cluster, "cluster")
    empty = viewer.state
    assert (empty["objects"], empty.get("otherObjects")) == ([], None)
    await cluster.kubectl.run("create configmap settings")
    await viewer.labels()
    assert [card["name"] for card in viewer.state["objects"]] == ["settings"]
    await cluster.kubectl.run("create secret generic password")
    for name in "abc":
        await cluster.kubectl.run(f"create deployment {name} --image=nginx")
        await cluster.kubectl.run(f"expose deployment {name} --port=80")
    await viewer.labels()
    assert viewer.state["otherObjects"] == "3 Services, 1 ConfigMap, 1 Secret"
    assert viewer.state["plan"] == empty["plan"]


async def test_an_object_of_a_kind_that_is_not_recorded_is_counted_until_it_is_deleted(cluster: SimCluster) -> None:
    viewer = Viewer(cluster, "cluster")
    await cluster.kubectl.run("create namespace team")
    header = {"apiVersion": "v1", "kind": "PodTemplate", "metadata": {"name": "shop", "namespace": "team"}}
    template = {"spec": {"containers": [{"name": "shop", "image": "nginx"}]}}
    await cluster.client.create(POD_TEMPLATES, header | {"template": template})
    await viewer.labels()
    assert viewer.state["otherObjects"] == "1 PodTemplate"
    await cluster.kubectl.run("delete namespace team")
    await viewer.labels(10)
    assert "otherObjects" not in viewer.state


async def test_two_pages_show_different_figures_with_the_same_letters(cluster: SimCluster) -> None:
    whole = Viewer(cluster, "")
    for command in ("run first --image=nginx", "delete pod first", "run second --image=nginx"):
        await cluster.kubectl.run(command)
        await whole.labels(10)
    assert Viewer(cluster, "list-and-watch", whole.figures).letters("stored") == "B"
    assert "Pod B" in whole.update["description"]


async def test_the_scheduler_shows_an_attempt_from_before_its_figure_was_opened(cluster: SimCluster) -> None:
    whole = Viewer(cluster, "")
    await cluster.kubectl.run("run first --image=nginx")
    await whole.labels(10)
    assert Viewer(cluster, "scheduler", whole.figures).state["subject"]["pod"]["letter"] == "A"


async def test_the_controller_manager_shows_a_rollout_once_there_is_one(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx:1.27")
    await cluster.run_for(10)
    viewer = Viewer(cluster, "controller-manager")
    assert viewer.update["figure"] == "control-loop"
    await cluster.kubectl.run("set image deployment/web nginx=nginx:1.28")
    await viewer.labels()
    assert (viewer.update["figure"], viewer.update["isFirst"]) == ("rolling-update", True)


async def test_a_request_passes_its_stages_one_at_a_time(cluster: SimCluster) -> None:
    viewer = Viewer(cluster, "request")
    await cluster.kubectl.run("run hello --image=nginx")
    assert (await viewer.labels())[-1] == "201 Created"
    assert {frame["state"].get("position", 0) for frame in viewer.added} == {0, 1, 2, 3, 4, 5}


async def test_a_figure_shows_the_node_that_it_was_opened_for() -> None:
    async with SimCluster(8) as cluster:
        nodes = Viewer(cluster, "node-failure", subject="Node node-7").state["nodes"]
        assert "node-7" in [node["name"] for node in nodes]


async def test_the_figure_shows_the_objects_and_the_panel_of_a_stop(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create namespace team")
    await cluster.kubectl.run("create configmap settings -n team")
    await cluster.run_for(1)
    state = Viewer(cluster, "cluster", subject="configmap/settings,requests").state
    assert [(card["kind"], card["name"]) for card in state["objects"]] == [("ConfigMap in team", "settings")]
    assert state["clients"] == []


async def test_the_control_loop_shows_a_deployment_that_differs_from_its_replica_set(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=3")
    viewer = Viewer(cluster, "control-loop")
    await viewer.labels(10)
    await cluster.kubectl.run("scale replicaset -l app=web --replicas=1")
    await viewer.labels()
    assert viewer.added[0]["state"]["owner"] == {"key": "Deployment default/web", "replicas": 3, "isMatched": False}
    assert viewer.state["showsOwner"]
    assert viewer.state["owner"]["isMatched"]


async def test_the_figure_of_a_service_shows_a_pod_that_it_does_not_select(cluster: SimCluster) -> None:
    viewer = Viewer(cluster, "service")

    async def unselected_after(*commands: str) -> list[bool]:
        for command in commands:
            await cluster.kubectl.run(command)
        await viewer.labels(10)
        return [pod.get("isUnselected", False) for host in viewer.state["hosts"] for pod in host["pods"]]

    created = ("cordon node-1", "create service clusterip web --tcp=80", "run canary --image=nginx")
    assert await unselected_after(*created) == [True]
    assert await unselected_after("label pod canary app=web") == [False]


async def test_without_a_service_no_pod_is_a_client_or_unselected(cluster: SimCluster) -> None:
    viewer = Viewer(cluster, "service")
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=3")
    await viewer.labels(10)
    pods = [pod for host in (viewer.state["home"], *viewer.state["hosts"]) for pod in host["pods"]]
    assert (viewer.state["client"], ["isUnselected" in pod for pod in pods]) == (None, [False] * 3)


async def test_an_ingress_that_is_older_than_the_dashboard_is_drawn_until_it_is_deleted(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create ingress door --rule=/cart=shop:80")
    await cluster.run_for(1)
    viewer = Viewer(cluster, "request-path", subject="Ingress default/door")
    overview = Viewer(cluster, "cluster", viewer.figures)
    assert [each["text"] for each in viewer.state["entry"]["entrances"]] == ["/cart"]
    assert [each["key"] for each in overview.state["objects"]] == ["Ingress default/door"]
    await cluster.kubectl.run("delete ingress door")
    await viewer.labels()
    await overview.labels()
    assert (viewer.state.get("entry"), overview.state["objects"]) == (None, [])


async def test_a_request_is_dropped_at_a_policy_that_the_observer_does_not_watch(cluster: SimCluster) -> None:
    await cluster.kubectl.run("run web --image=nginx:1.27")
    await cluster.kubectl.run("expose pod web --port=80")
    await cluster.kubectl.run("run shell --image=busybox -- sleep 3600")
    await cluster.run_for(20)
    viewer = Viewer(cluster, "request-path")
    policy = {"metadata": {"name": "deny", "namespace": "default"}, "spec": {"podSelector": {}}}
    await cluster.client.create(
        NETWORK_POLICIES, {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy"} | policy
    )
    await cluster.run_for(1)
    await cluster.kubectl.run("exec shell -- sh -c 'wget -T 1 web; true'")
    assert await viewer.labels() == ["DNS", "web"]
    assert (viewer.state["policies"][0]["name"], viewer.state["flows"][0]["trail"]["end"]) == ("deny", "policy")

    await cluster.kubectl.run("delete networkpolicy deny")
    await viewer.labels()
    assert (viewer.state["policies"], viewer.state["flows"][0]["isEarlier"]) == ([], True)

    cluster.faults.crash("apiserver")
    assert await viewer.labels() == []
    cluster.faults.restart("apiserver")
    await cluster.run_for(30)
