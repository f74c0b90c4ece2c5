"""Custom plugins on a whole cluster: the worked example, and a plugin that fails."""

import asyncio
from pathlib import Path
from typing import Any

import pytest

from kubesim.api.resources import EVENTS, LEASES, NODES, PODS
from kubesim.cluster import SimCluster
from kubesim.scheduler import Profile, Scheduler, SchedulerConfiguration
from kubesim.scheduler.config.file import API_VERSION, KIND, parse_configuration, read_configuration
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import ALL_NODES, FilterPlugin, PermitPlugin, PreFilterPlugin
from kubesim.scheduler.framework.status import SUCCESS, WAIT, Status, unresolvable
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.plugins.registry import DEFAULT_PLUGINS, Registration
from kubesim.scheduler.pod_info import PodInfo

EXAMPLE = read_configuration(Path(__file__).parents[3] / "examples" / "scheduler" / "quiet-nodes.yaml")


class FailsOften(FilterPlugin):
    """Fails for Pods that are called so."""

    name = "FailsOften"

    def filter(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> Status:
        if pod.name == "unlucky":
            raise ZeroDivisionError("no luck")
        return SUCCESS


FAILING = SchedulerConfiguration((Profile(plugins=(*DEFAULT_PLUGINS, Registration("FailsOften", FailsOften))),))


def pod(name: str, namespace: str = "default") -> dict[str, Any]:
    metadata = {"name": name, "namespace": namespace}
    spec = {"containers": [{"name": "c", "image": "nginx"}]}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


def node_of(cluster: SimCluster, key: str) -> str:
    stored = cluster.get(PODS, key)
    assert stored is not None
    return str(stored.object["spec"].get("nodeName", ""))


@pytest.mark.cluster(nodes=2, seed=1, scheduler=EXAMPLE)
async def test_the_example_reserves_a_node_for_a_namespace(cluster: SimCluster) -> None:
    await cluster.client.merge_patch(NODES, "node-1", {"metadata": {"labels": {"example.com/reserved-for": "lab"}}})
    await cluster.client.merge_patch(NODES, "node-2", {"metadata": {"labels": {"example.com/reserved-for": "lab"}}})
    await cluster.apply(pod("web"))
    await cluster.run_for(5)
    (told,) = [each.object for each in cluster.all(EVENTS) if each.object["reason"] == "FailedScheduling"]
    assert told["message"].startswith("0/2 nodes are available: 2 node(s) were reserved for another namespace. ")
    await cluster.client.merge_patch(NODES, "node-2", {"metadata": {"labels": {"example.com/reserved-for": None}}})
    await cluster.run_for(1)  # The plugin names no events, so every event wakes the Pod.
    assert node_of(cluster, "default/web") == "node-2"


@pytest.mark.cluster(nodes=1, seed=1, scheduler=FAILING)
async def test_a_plugin_that_raises_is_named_and_does_not_affect_other_pods(cluster: SimCluster) -> None:
    """An error is not an Unschedulable result, so the Pod is retried after a back-off."""
    await cluster.apply(pod("unlucky"))
    await cluster.apply(pod("lucky"))
    await cluster.run_for(10)
    assert node_of(cluster, "default/lucky") == "node-1"
    assert node_of(cluster, "default/unlucky") == ""
    told = [each.object for each in cluster.all(EVENTS) if each.object["reason"] == "FailedScheduling"]
    assert {each["message"] for each in told} == {'running "FailsOften" filter plugin: ZeroDivisionError("no luck")'}
    assert {each["involvedObject"]["name"] for each in told} == {"unlucky"}


def with_plugin(plugin: Any, **fields: Any) -> SchedulerConfiguration:
    return SchedulerConfiguration((Profile(plugins=(*DEFAULT_PLUGINS, Registration(plugin.name, plugin))),), **fields)


class Pairs(PermitPlugin):
    name = "Pairs"

    def permit(self, state: CycleState, pod: PodInfo, node: str) -> tuple[Status, float]:
        for waiting in self.handle.waiting_pods.values():
            waiting.allow(self.name)
        return (SUCCESS if self.handle.waiting_pods else WAIT), 60


@pytest.mark.cluster(nodes=1, seed=1, scheduler=with_plugin(Pairs))
async def test_a_permit_plugin_allows_waiting_pods_through_its_handle(cluster: SimCluster) -> None:
    for name, expected in (("first", ""), ("second", "node-1")):
        await cluster.apply(pod(name))
        await cluster.run_for(1)
        assert node_of(cluster, "default/first") == expected


class Approved(PreFilterPlugin):
    name = "Approved"

    def pre_filter(self, state: CycleState, pod: PodInfo, snapshot: Any) -> Any:
        metadata = pod.pod.metadata
        is_approved = "approved" in (*metadata.labels, *metadata.annotations)
        return ALL_NODES, SUCCESS if is_approved else unresolvable("not approved")


@pytest.mark.cluster(nodes=1, seed=1, scheduler=with_plugin(Approved, annotates=True))
@pytest.mark.parametrize("field", ["labels", "annotations"])
async def test_a_pod_that_a_custom_plugin_rejected_is_retried_when_it_changes(cluster: SimCluster, field: str) -> None:
    await cluster.apply(pod("web"))
    await cluster.run_for(2)
    assert node_of(cluster, "default/web") == ""
    await cluster.client.merge_patch(PODS, "web", {"metadata": {field: {"approved": "yes"}}}, "default")
    await cluster.run_for(1)
    assert node_of(cluster, "default/web") == "node-1"


@pytest.mark.cluster(nodes=1, seed=1)
async def test_a_second_scheduler_uses_the_lease_of_its_configuration(cluster: SimCluster) -> None:
    election = {"resourceName": "second", "resourceNamespace": "default", "leaseDuration": "30s"}
    document = {"apiVersion": API_VERSION, "kind": KIND, "leaderElection": election}
    second = asyncio.create_task(Scheduler(cluster.sim, cluster.client, config=parse_configuration(document)).run())
    await cluster.run_for(1)
    second.cancel()
    lease = cluster.get(LEASES, "default/second")
    assert lease is not None
    assert lease.object["spec"]["leaseDurationSeconds"] == 30


@pytest.mark.cluster(nodes=1, seed=1)
async def test_a_plugin_that_registers_for_new_nodes_also_retries_after_a_taint_change(cluster: SimCluster) -> None:
    web = pod("web")
    web["spec"]["nodeSelector"] = {"disk": "ssd"}
    await cluster.apply(web)
    await cluster.run_for(2)
    await cluster.client.merge_patch(NODES, "node-1", {"spec": {"taints": [{"key": "a", "effect": "NoSchedule"}]}})
    await cluster.run_for(1)
    (stored,) = cluster.all(PODS)
    assert "untolerated taint" in stored.object["status"]["conditions"][0]["message"]
