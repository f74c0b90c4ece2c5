"""What only the live figure of the whole cluster shows: chips, missing objects and the latest request."""

import json
from itertools import accumulate
from typing import Any

import pytest

from kubesim.api.errors import ApiError, InvalidError
from kubesim.api.resources import CONFIG_MAPS, NETWORK_POLICIES
from kubesim.cluster import SimCluster
from kubesim.presentation.figures.whole_cluster.latest_request import RequestIntervals
from kubesim.serve.dashboard.feed import Feed
from tests.serve.dashboard.test_live_figure import Viewer

pytestmark = pytest.mark.cluster(nodes=1)

SITE = ("create deployment site --image=nginx:1.27 --replicas=2", "expose deployment site --port=80 --target-port=8080")
CORRECT_PORT = """patch service site -p '{"spec": {"ports": [{"port": 80, "targetPort": 80}]}}'"""
ENVIRONMENT = {"containers": [{"name": "nginx", "envFrom": [{"configMapRef": {"name": "siteconfig"}}]}]}
CLAIM = {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}
ACCOUNT = {"serviceAccountName": "robot"}
SECRET = {
    "containers": [{"name": "nginx", "volumeMounts": [{"name": "keys", "mountPath": "/keys"}]}],
    "volumes": [{"name": "keys", "secret": {"secretName": "keys"}}],
}


def patch_site(spec: dict[str, Any]) -> str:
    return f"patch deployment site -p '{json.dumps({'spec': {'template': {'spec': spec}}})}'"


def curl(url: str) -> str:
    return f"exec deployment/site -- sh -c 'curl -sS -m 3 {url}; true'"


async def run_all(cluster: SimCluster, viewer: Viewer, *commands: str, seconds: float = 15) -> list[str]:
    for command in commands:
        await cluster.kubectl.run(command)
    return await viewer.labels(seconds)


async def view_site(cluster: SimCluster) -> Viewer:
    for command in SITE:
        await cluster.kubectl.run(command)
    await cluster.run_for(15)
    return Viewer(cluster, "cluster")


def missing_in(viewer: Viewer) -> dict[str, str]:
    return {card["key"]: card["neededBy"][0].split()[0] for card in viewer.state["objects"] if card.get("isMissing")}


async def test_every_object_of_a_user_has_a_card_or_a_chip_or_is_counted(cluster: SimCluster) -> None:
    viewer = await view_site(cluster)
    created = {
        "ConfigMap default/first": "configmap first",
        "Secret default/password": "secret generic password",
        "Namespace team": "namespace team",
        "Role team/reader": "role reader -n team --verb=get --resource=pods",
        "ServiceAccount team/robot": "serviceaccount robot -n team",
        "PriorityClass high": "priorityclass high --value=5",
        "Ingress default/door": "ingress door --rule=/=site:80",
        "ConfigMap kube-system/mine": "configmap mine -n kube-system",
    }
    for command in created.values():
        await run_all(cluster, viewer, f"create {command}", seconds=1)
    assert [each["key"] for each in (*viewer.state["objects"][2:], *viewer.state["chips"])] == list(created)
    more = [f"create configmap c{number}" for number in range(10)]
    await run_all(cluster, viewer, "delete configmap mine -n kube-system", *more)
    assert (len(viewer.state["chips"]), viewer.state["chipCount"]) == (12, 16)


@pytest.mark.parametrize(
    ("spec", "key", "waiting", "fix"),
    [
        (ENVIRONMENT, "ConfigMap default/siteconfig", "Pod", "create configmap siteconfig"),
        (SECRET, "Secret default/keys", "Pod", "create secret generic keys"),
        (CLAIM, "PersistentVolumeClaim default/data", "Pod", "rollout undo deploy site"),
        (ACCOUNT, "ServiceAccount default/robot", "Deployment", "create sa robot"),
    ],
)
async def test_a_missing_object_has_a_card_while_something_waits_for_it(
    cluster: SimCluster, spec: dict[str, Any], key: str, waiting: str, fix: str
) -> None:
    viewer = await view_site(cluster)
    await run_all(cluster, viewer, "create configmap site-config", patch_site(spec))
    assert missing_in(viewer) == {key: waiting}
    assert viewer.state["chips"] == [{"key": "ConfigMap default/site-config"}]
    await run_all(cluster, viewer, fix, seconds=1)
    assert missing_in(viewer) == {}


async def test_a_service_account_is_missing_only_for_a_workload_that_lacks_pods(cluster: SimCluster) -> None:
    viewer = Viewer(cluster, "cluster")
    await run_all(
        cluster,
        viewer,
        "create deployment idle --image=nginx:1.27 --replicas=0",
        "set serviceaccount deployment idle unused",
        "create namespace team",
        "create cronjob report -n team --image=busybox --schedule='* * * * *'",
        "set serviceaccount cronjob report robot -n team",
        seconds=61,
    )
    assert missing_in(viewer) == {"ServiceAccount team/robot": "CronJob"}
    assert "ServiceAccount in team robot: does not exist" in viewer.update["description"]


async def test_a_page_that_is_opened_late_has_all_objects_and_the_missing_ones_of_the_past(cluster: SimCluster) -> None:
    await cluster.client.create(CONFIG_MAPS, {"metadata": {"name": "of-an-add-on", "namespace": "kube-system"}})
    classes = ("create priorityclass high --value=5", "create priorityclass low --value=1", "delete priorityclass low")
    for command in (SITE[0], patch_site(SECRET), "create configmap mine -n kube-system", *classes):
        await cluster.kubectl.run(command)
    await cluster.run_for(5)
    broken = cluster.sim.clock.now() - 1
    await cluster.kubectl.run("create secret generic keys")
    viewer = Viewer(cluster, "cluster", await Feed(cluster, lambda: None, draws=True).figures())
    chips = {chip["key"] for chip in viewer.state["chips"]}
    assert chips == {"ConfigMap kube-system/mine", "PriorityClass high", "Secret default/keys"}
    assert missing_in(viewer) == {}
    past = viewer.figures.past_of({"figure": "cluster", "subject": "", "seconds": broken})
    assert "Secret keys: does not exist" in past["description"]
    await run_all(cluster, viewer, "delete priorityclass high", seconds=1)
    assert viewer.state["chipCount"] == 2


@pytest.mark.parametrize(
    ("pauses", "is_steady"),
    [
        ([2, 2, 2], True),
        ([60, 60, 60], True),
        ([0, 0, 0, 30] * 3, True),
        ([number / 10 for number in range(20)], True),
        (list(range(3, 30)), False),
        ([300, 2, 2, 2, 20], False),
        ([2, 2, 5, 7, 9, 5], False),
    ],
)
def test_a_user_who_repeats_a_request_is_not_steady_traffic(pauses: list[float], is_steady: bool) -> None:
    intervals = RequestIntervals(0)
    for now in accumulate(pauses):
        intervals.add(now)
    assert intervals.is_steady == is_steady


async def test_a_rejected_dry_run_is_not_drawn(cluster: SimCluster) -> None:
    viewer = Viewer(cluster, "cluster")
    for mode, labels in (("server", []), ("none", ["422 Invalid"])):
        with pytest.raises(InvalidError):
            await cluster.kubectl.run(f"run Bad_Name --image=nginx:1.27 --dry-run={mode}")
        assert await viewer.labels() == labels


async def test_a_failed_request_stays_until_its_service_changes_and_a_success_travels(cluster: SimCluster) -> None:
    viewer = await view_site(cluster)
    assert viewer.state["objects"][1]["facts"][0] == {"label": "port", "value": "80 → 8080"}
    assert await run_all(cluster, viewer, curl("site"), seconds=60) == ["request"]
    await run_all(cluster, viewer, "create configmap unrelated")
    request = viewer.state["request"]
    assert [hop.split()[0] for hop in request["hops"]] == ["Pod", "Service", "Pod"]
    assert (request["outcome"], request.get("until")) == ("refused at port 8080", None)
    assert "refused at port 8080" in viewer.update["description"]
    await run_all(cluster, viewer, CORRECT_PORT)
    assert "request" not in viewer.state
    for seconds in (1, 2, 1.5, 3, 2.4):
        assert await run_all(cluster, viewer, curl("site"), seconds=seconds) == ["request"]
        assert viewer.state["request"]["outcome"] == "HTTP 200"


async def test_a_failed_request_says_why(cluster: SimCluster) -> None:
    viewer = await view_site(cluster)
    await run_all(cluster, viewer, "create service clusterip empty --tcp=80", "run db --image=nginx:1.27")
    await run_all(cluster, viewer, "expose pod db --port=80")
    policy = {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "spec": {"podSelector": {}}}
    await cluster.client.create(NETWORK_POLICIES, policy | {"metadata": {"name": "deny", "namespace": "default"}})
    outcomes = {
        "empty": "no endpoints",
        "site:81": "no rule for port 81 (timeout)",
        "db": "dropped by a NetworkPolicy",
        "shop.default": "DNS: unknown name",
    }
    for url, outcome in outcomes.items():
        await run_all(cluster, viewer, curl(url))
        assert viewer.state["request"]["outcome"] == outcome
    await run_all(cluster, viewer, "create service clusterip shop --tcp=80")
    assert "request" not in viewer.state


@pytest.mark.cluster(nodes=2)
async def test_a_timeout_is_removed_when_the_link_is_repaired(cluster: SimCluster) -> None:
    viewer = Viewer(cluster, "cluster")
    on_node = """--image=nginx:1.27 --overrides='{"spec": {"nodeName": "node-%d"}}'"""
    await run_all(cluster, viewer, f"run a {on_node % 1}", f"run b {on_node % 2}", "expose pod b --port=80")
    cluster.faults.partition("node-1", "node-2")
    await run_all(cluster, viewer, "exec a -- sh -c 'curl -m 3 b; true'")
    assert viewer.state["request"]["outcome"] == "no response (timeout)"
    cluster.faults.repair("node-1", "node-2")
    await viewer.labels()
    assert "request" not in viewer.state


async def test_a_failure_before_kube_proxy_has_caught_up_is_shown_only_briefly(cluster: SimCluster) -> None:
    viewer = await view_site(cluster)
    await run_all(cluster, viewer, "create service clusterip new --tcp=80", seconds=0.1)
    await run_all(cluster, viewer, """patch service new -p '{"spec": {"selector": {"app": "site"}}}'""", seconds=0.1)
    await run_all(cluster, viewer, curl("new"), seconds=1)
    request = viewer.state["request"]
    assert (request["outcome"], request["until"]) == ("no endpoints", request["sent"] + 20)


async def test_a_request_to_a_closed_node_port_ends_at_the_node_until_a_service_opens_it(cluster: SimCluster) -> None:
    viewer = await view_site(cluster)
    spec = json.dumps({"spec": {"hostNetwork": True, "nodeName": "node-1"}})
    await run_all(cluster, viewer, f"run agent -n kube-system --image=nginx:1.27 --overrides='{spec}'")
    (address,) = await cluster.kubectl.run("get node node-1 -o jsonpath={.status.addresses[0].address}")
    await run_all(cluster, viewer, curl(f"{address}:31999"))
    request = viewer.state["request"]
    assert (request["target"], request["outcome"]) == ("Node node-1", "refused at port 31999")
    await run_all(cluster, viewer, "create service nodeport door --tcp=80 --node-port=31999")
    assert "request" not in viewer.state


async def test_steady_traffic_does_not_travel_and_is_shown_only_while_it_fails(cluster: SimCluster) -> None:
    viewer = await view_site(cluster)
    loop = "run load --image=busybox -- sh -c 'while true; do wget -qO- site; sleep 2; done'"
    await run_all(cluster, viewer, loop, seconds=30)
    assert await viewer.labels(60) == []
    assert len(viewer.added) <= 2
    assert viewer.state["request"]["hasFailed"]
    await run_all(cluster, viewer, CORRECT_PORT, seconds=30)
    assert "request" not in viewer.state
    await run_all(cluster, viewer, curl("nowhere"))
    await viewer.labels(60)
    assert (viewer.added, viewer.state["request"]["outcome"]) == ([], "DNS: unknown name")


async def test_a_duplicate_name_and_a_forbidden_read_are_drawn(cluster: SimCluster) -> None:
    viewer = Viewer(cluster, "cluster")
    for command in ("create namespace default", "get service kubernetes --as=eve"):
        with pytest.raises(ApiError):
            await cluster.kubectl.run(command)
    assert await viewer.labels() == ["409 AlreadyExists", "403 Forbidden"]


async def test_a_pod_that_runs_an_init_container_has_the_status_of_kubectl(cluster: SimCluster) -> None:
    viewer = Viewer(cluster, "cluster")
    spec = json.dumps({"spec": {"initContainers": [{"name": "wait", "image": "busybox", "command": ["sleep", "99"]}]}})
    await run_all(cluster, viewer, f"run a --image=nginx:1.27 --overrides='{spec}'")
    assert viewer.state["nodes"][0]["details"]["A"]["status"] == "Init:0/1"
