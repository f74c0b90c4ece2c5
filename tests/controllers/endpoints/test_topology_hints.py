"""The hints of Topology Aware Routing and of `trafficDistribution`."""

from types import SimpleNamespace

import msgspec
import pytest

from kubesim.api.resources import ENDPOINT_SLICES, NODES, SERVICES
from kubesim.api.services import ZONE
from kubesim.api.stored import Stored
from kubesim.api.views import Node
from kubesim.controllers.endpoints import EndpointSliceController, pod_endpoint, topology_hints
from kubesim.controllers.endpoints.topology_cache import TopologyCache
from tests.controllers.requests import create, patch, patch_status

EVEN = {"a": 0.5, "b": 0.5}
MODE = "service.kubernetes.io/topology-mode"


def node(zone, cpu="1", ready="True", role="worker"):
    metadata = {"labels": {ZONE: zone, f"node-role.kubernetes.io/{role}": ""}}
    status = {"allocatable": {"cpu": cpu}, "conditions": [{"type": "Ready", "status": ready}]}
    return msgspec.convert({"metadata": metadata, "status": status}, Node)


@pytest.mark.parametrize(
    ("nodes", "ratios"),
    [
        ([node("a"), node("a", "2"), node("b")], {"a": 0.75, "b": 0.25}),
        ([node("a"), node("b"), node("", ready="False"), node("", role="control-plane")], EVEN),
        ([node("a"), node("b"), node("")], {}),
        ([node("a"), node("b"), node("b", "0")], {}),
        ([node("a"), node("a")], {}),
    ],
)
def test_zones_are_weighted_by_the_cpu_of_their_ready_workers(nodes, ratios):
    assert topology_hints.get_cpu_ratios(nodes) == ratios


@pytest.mark.parametrize(
    ("zones", "ratios", "hints"),
    [
        ("ab", EVEN, "ab"),
        ("aa", EVEN, "ba"),
        ("aaaab", {"a": 0.6, "b": 0.4}, "baaab"),
        ("aaaabbb", EVEN, "aaaabbb"),
        ("aaaaaaa", EVEN, "bbbaaaa"),
        ("aabb", {"a": 0.75, "b": 0.25}, "aaab"),
    ],
)
def test_a_zone_with_too_few_endpoints_borrows_some(zones, ratios, hints):
    assert topology_hints.allocate_hints(list(zones), ratios) == list(hints)
    assert not topology_hints.is_overloaded(list(hints), ratios)


@pytest.mark.parametrize(
    ("zones", "ratios", "message"),
    [
        (["a", "b"], {}, "Insufficient Node information"),
        (["a"], EVEN, r"Insufficient number of endpoints \(1 endpoints, 2 zones\)"),
        (["a", "b", "a"], EVEN, r"without exceeding overload threshold \(3 endpoints, 2 zones\)"),
        (["a", "b"], {"a": 0.65, "b": 0.35}, "without exceeding overload threshold"),
        (["a", ""], EVEN, "One or more endpoints do not have a zone specified"),
    ],
)
def test_safeguards_prevent_hints(zones, ratios, message):
    with pytest.raises(topology_hints.NoHintsError, match=message):
        topology_hints.allocate_hints(zones, ratios)
    assert topology_hints.is_overloaded(zones, ratios)


def test_traffic_distribution_hints_only_at_what_is_known():
    assert pod_endpoint.topology_hints("PreferSameZone", "n", "a") == {"forZones": [{"name": "a"}]}
    assert pod_endpoint.topology_hints("PreferSameNode", "n", "") == {"forNodes": [{"name": "n"}]}


async def test_the_annotation_overrides_traffic_distribution_and_follows_the_nodes(sim, plane):
    async def hints():
        stored = (await cluster.client.list(ENDPOINT_SLICES)).items[-1]
        return [each["hints"]["forZones"][0]["name"] if "hints" in each else "" for each in stored.object["endpoints"]]

    async with plane(sim, [EndpointSliceController]) as cluster:
        for zone in "ab":
            await cluster.node(zone, beating=False, **{ZONE: zone})
            await patch_status(cluster, NODES, zone, allocatable={"cpu": "1"})
        for number, ready in enumerate(("True", "True", "False")):
            await cluster.pod(f"p{number}", "a", ready=ready, ip=f"10.0.0.{number + 1}")
        spec = {"selector": {"app": "web"}, "ports": [{"port": 80}], "trafficDistribution": "PreferSameZone"}
        await create(cluster, SERVICES, "web", spec=spec)
        assert await hints() == ["a", "a", ""]
        await patch(cluster, SERVICES, "web", {"metadata": {"annotations": {MODE: "Auto"}}})
        await patch(cluster, SERVICES, "web", {"metadata": {"labels": {"a": "b"}}})
        assert await hints() == ["b", "a", ""]
        enabled = ("web", "Normal", "Topology Aware Hints has been enabled, addressType: IPv4", 1)
        assert await cluster.events() == [enabled]
        await cluster.post_status("b", Ready="False")
        await cluster.at(5)
        assert await hints() == ["", "", ""]
        assert "Insufficient Node information" in (await cluster.events("TopologyAwareHintsDisabled"))[0][2]
        await cluster.post_status("b")
        await patch(cluster, SERVICES, "web", {"metadata": {"labels": {"a": "c"}}})
        await patch(cluster, SERVICES, "web", {"metadata": {"annotations": {MODE: "Disabled"}}})
        assert await hints() == ["a", "a", ""]
        assert (await cluster.events())[-1][2] == "Topology Aware Hints has been disabled, addressType: IPv4"


def test_enabled_hints_are_reported_once_for_a_dual_stack_service():
    messages = []
    nodes = SimpleNamespace(list=lambda: [SimpleNamespace(view=lambda _, zone=zone: node(zone)) for zone in "ab"])
    recorder = SimpleNamespace(event=lambda *arguments: messages.append(arguments[-1]))
    families = ["IPv4", "IPv6"]
    service = Stored(1, {"metadata": {"name": "web", "annotations": {MODE: "Auto"}}, "spec": {"ipFamilies": families}})
    endpoints = {pod_endpoint.EndpointKey((), zone): {"zone": zone, "conditions": {"ready": True}} for zone in "ab"}
    TopologyCache(nodes, recorder).add_hints(service, {pod_endpoint.Group(each, ()): endpoints for each in families})
    assert messages == ["Topology Aware Hints has been enabled, addressType: IPv4"]
