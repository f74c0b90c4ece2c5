"""The answer about a workload or a node includes its outages, also after they have ended."""

import pytest

from kubesim.cluster import SimCluster
from tests.explained import ask

pytestmark = pytest.mark.cluster(nodes=3)
REPLACED = ["deleted", "created", "pod_bound", "phase_changed"]


async def start_on_node_2(cluster: SimCluster, kind: str, replicas: int = 1) -> None:
    term = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": ["node-2"]}]}
    affinity = {"preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 100, "preference": term}]}
    pod = {"affinity": {"nodeAffinity": affinity}, "containers": [{"name": "main", "image": "nginx"}]}
    template = {"metadata": {"labels": {"app": "web"}}, "spec": pod}
    spec = {"replicas": replicas, "selector": {"matchLabels": {"app": "web"}}, "template": template}
    await cluster.apply({"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": "web"}, "spec": spec})
    await cluster.run_for(30)


async def power_off(cluster: SimCluster, seconds: float) -> None:
    await cluster.faults.stop("node-2")
    await cluster.run_for(seconds)


async def power_on(cluster: SimCluster) -> None:
    cluster.faults.restart("node-2")
    await cluster.run_for(40)


def pod_events(cluster: SimCluster, wanted: str) -> list[str]:
    lines = ask(cluster, wanted)["lines"]
    return [each["type"] for each in lines if each["type"] != "gone" and "".join(each["objects"]).startswith("Pod ")]


def printed(cluster: SimCluster, wanted: str) -> str:
    summary = ask(cluster, wanted)["summary"]
    return " ".join([summary["headline"], *summary["reasons"], *summary["changes"]])


@pytest.mark.parametrize("kind", ["StatefulSet", "Deployment"])
async def test_the_timeline_of_a_workload_has_its_outage_but_not_its_rollout(cluster: SimCluster, kind: str) -> None:
    await start_on_node_2(cluster, kind)
    assert pod_events(cluster, f"{kind}/web") == []
    await power_off(cluster, 420)
    await power_on(cluster)
    assert ask(cluster, f"{kind}/web")["summary"]["changes"] == []
    await cluster.kubectl(f"rollout restart {kind}/web")
    await cluster.run_for(30)
    assert pod_events(cluster, f"{kind}/web") == ["pod_unready", *REPLACED]
    assert "stop" in [each["verb"] for each in ask(cluster, f"{kind}/web")["lines"]]


async def test_a_deleted_pod_is_in_the_timeline_of_its_own_workload_only(cluster: SimCluster) -> None:
    await start_on_node_2(cluster, "Deployment")
    await cluster.kubectl("create deployment web-admin --image=nginx")
    await cluster.run_for(10)
    await cluster.kubectl("delete pod -l app=web-admin")
    await cluster.run_for(10)
    assert pod_events(cluster, "deploy/web-admin") == REPLACED
    assert pod_events(cluster, "deploy/web") == []


async def test_a_crash_loop_has_its_first_and_its_latest_changes(cluster: SimCluster) -> None:
    await cluster.kubectl("create deployment web --image=busybox -- sh -c 'sleep 20; exit 1'")
    await cluster.run_for(900)
    first, *latest = pod_events(cluster, "deploy/web")
    assert (first, len(latest)) == ("pod_unready", 4)


async def test_a_node_reports_its_evictions_and_later_its_outage(cluster: SimCluster) -> None:
    await start_on_node_2(cluster, "StatefulSet", replicas=2)
    await power_off(cluster, 100)
    assert "were evicted" not in printed(cluster, "node/node-2")
    await power_off(cluster, 320)
    evicted = "2 Pods were evicted from Node node-2: web-0 and web-1."
    assert "with 2 Pods (2 Terminating)" in printed(cluster, "node/node-2")
    assert evicted in printed(cluster, "node/node-2")
    await power_on(cluster)
    text = printed(cluster, "node/node-2")
    assert "was stopped 7 min 40 s ago and was started again 40 s ago" in text
    assert "was Ready=Unknown for 6 min" in text
    assert evicted in text
    assert [each["verb"] for each in ask(cluster, "node/node-2")["lines"] if each["verb"]] == ["stop", "restart"]
    assert "evicted" not in printed(cluster, "node/node-1")


async def test_a_node_that_stayed_ready_reports_only_its_power_cycle(cluster: SimCluster) -> None:
    await power_off(cluster, 10)
    await power_on(cluster)
    assert "was stopped 50 s ago and was started again 40 s ago" in printed(cluster, "node/node-2")
    assert "Ready=" not in printed(cluster, "node/node-2")


async def test_a_node_names_the_partition_before_its_outage(cluster: SimCluster) -> None:
    cluster.faults.partition("node-2", "control-plane")
    await cluster.run_for(80)
    cluster.faults.repair("node-2", "control-plane")
    await cluster.run_for(140)
    assert "the network between node-2 and control-plane was partitioned" in printed(cluster, "node/node-2")


async def test_a_drained_node_does_not_count_a_deleted_pod_as_evicted(cluster: SimCluster) -> None:
    await start_on_node_2(cluster, "StatefulSet", replicas=2)
    await cluster.kubectl("cordon node-2")
    await cluster.kubectl("delete pod web-1")
    await cluster.kubectl("drain node-2")
    assert "1 Pod was evicted from Node node-2: web-0." in printed(cluster, "node/node-2")


async def test_the_evictions_of_a_drain_and_of_a_later_outage_are_not_added_up(cluster: SimCluster) -> None:
    await start_on_node_2(cluster, "Deployment", replicas=2)
    await cluster.kubectl("drain node-2")
    await cluster.kubectl("uncordon node-2")
    await cluster.kubectl("rollout restart deploy/web")
    await cluster.run_for(30)
    await power_off(cluster, 420)
    await power_on(cluster)
    assert "2 Pods were evicted" in printed(cluster, "node/node-2")
    await cluster.kubectl("cordon node-2")
    assert "2 Pods were evicted" in printed(cluster, "node/node-2")


async def test_a_later_drain_is_not_reported_as_part_of_an_outage(cluster: SimCluster) -> None:
    await start_on_node_2(cluster, "Deployment")
    await power_off(cluster, 100)
    await power_on(cluster)
    await cluster.kubectl("drain node-2")
    await cluster.kubectl("uncordon node-2")
    await cluster.run_for(10)
    answer = ask(cluster, "node/node-2")
    assert "was evicted" not in str(answer["reasons"])
    assert "was evicted" in str(answer["changes"])


async def test_a_taint_precedes_an_outage_that_has_ended(cluster: SimCluster) -> None:
    await power_off(cluster, 100)
    await power_on(cluster)
    await cluster.kubectl("taint node node-2 team=a:NoSchedule")
    await cluster.run_for(10)
    answer = ask(cluster, "node/node-2")
    assert "tolerate team=a:NoSchedule" in answer["summary"]["headline"]
    assert "was started again" in str(answer["changes"])


async def test_the_starts_of_many_replacements_do_not_displace_the_outage(
    cluster: SimCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("kubesim.why.questions.timeline.RELATED_LINES_MAX", 3)
    await start_on_node_2(cluster, "Deployment")
    await power_off(cluster, 420)
    assert pod_events(cluster, "deploy/web") == ["deleted", "created"]
