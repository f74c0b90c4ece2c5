"""Addresses for Services of type LoadBalancer."""

import pytest

from kubesim.addons import Addons
from kubesim.addons.metallb import pool
from kubesim.api.resources import EVENTS, SERVICES
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.proxy.routes import OUTSIDE_ADDRESS
from kubesim.why.network.packet import trace_packet


def service(name: str, **spec: object) -> Object:
    """A Service of type LoadBalancer for the Pods of `web`."""
    fields: Object = {"type": "LoadBalancer", "selector": {"app": "web"}, "ports": [{"port": 80}], **spec}
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": fields}


def address(cluster: SimCluster, name: str) -> str:
    """What `kubectl get service` shows as EXTERNAL-IP; "" while that is pending."""
    stored = cluster.get(SERVICES, f"default/{name}")
    assert stored is not None
    given = (stored.object["status"].get("loadBalancer") or {}).get("ingress") or [{"ip": ""}]
    ip: str = given[0]["ip"]
    return ip


async def test_without_metallb_a_load_balancer_is_pending(cluster: SimCluster) -> None:
    await cluster.apply(service("web"))
    await cluster.run_for(60)
    assert address(cluster, "web") == ""


async def test_services_get_addresses_of_the_pool(cluster: SimCluster) -> None:
    await Addons(cluster).enable("metallb")
    await cluster.apply(service("web"))
    await cluster.apply(service("fixed", loadBalancerIP="192.168.49.110"))
    await cluster.apply(service("other", loadBalancerClass="example.com/other"))
    await cluster.run_for(5)
    assert [address(cluster, name) for name in ("web", "fixed", "other")] == ["192.168.49.100", "192.168.49.110", ""]
    events = [event.object for event in cluster.all(EVENTS) if event.object["reason"] == "IPAllocated"]
    assert {event["involvedObject"]["name"]: event["message"] for event in events} == {
        "web": 'Assigned IP "192.168.49.100"',
        "fixed": 'Assigned IP "192.168.49.110"',
    }


async def test_an_address_is_reused_after_its_service_is_deleted(cluster: SimCluster) -> None:
    await Addons(cluster).enable("metallb")
    await cluster.apply(service("first", loadBalancerIP="192.168.49.105"))
    await cluster.run_for(5)
    await cluster.apply(service("second", loadBalancerIP="192.168.49.105"))
    await cluster.run_for(5)
    assert address(cluster, "second") == ""
    assert any(event.object["reason"] == "AllocationFailed" for event in cluster.all(EVENTS))
    await cluster.kubectl.run("delete service first")
    await cluster.run_for(5)
    assert address(cluster, "second") == "192.168.49.105"


async def test_external_traffic_to_the_address_reaches_a_pod(cluster: SimCluster) -> None:
    await Addons(cluster).enable("metallb")
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=2")
    await cluster.apply(service("web", externalTrafficPolicy="Local"))
    await cluster.run_for(15)
    trace = await trace_packet(cluster, "outside", address(cluster, "web"))
    assert trace.arrived
    assert "announced by" in trace.hops[1].text
    assert (trace.hops[1].at, trace.hops[-1].at) == (
        trace.hops[-1].at,
        trace.hops[1].at,
    )  # Policy Local: no second hop.


@pytest.mark.parametrize(
    ("text", "found"),
    [
        ("- 10.0.0.1-10.0.0.3", ["10.0.0.1", "10.0.0.2", "10.0.0.3"]),
        ("- 10.0.0.255-10.0.1.1", ["10.0.0.255", "10.0.1.0", "10.0.1.1"]),
        ("- 10.0.0.8/30", ["10.0.0.8", "10.0.0.9", "10.0.0.10", "10.0.0.11"]),
        ("- 10.0.0.254-10.0.0.300", []),
        ("nothing", []),
        ("# - 10.0.0.8/30", []),
    ],
)
def test_pools_are_ip_ranges_or_cidrs(text: str, found: list[str]) -> None:
    assert list(pool(text)) == found


@pytest.mark.cluster(nodes=1)
@pytest.mark.parametrize("addon", ["metallb", "cloud-load-balancers"])
async def test_waiting_services_get_distinct_addresses(cluster: SimCluster, addon: str) -> None:
    for name in "abcdefghij":
        await cluster.apply(service(name))
    await Addons(cluster).enable(addon)
    await cluster.run_for(81)
    assert len({address(cluster, name) for name in "abcdefghij"} - {"", OUTSIDE_ADDRESS}) == 10


@pytest.mark.cluster(nodes=1)
@pytest.mark.parametrize("addon", ["metallb", "cloud-load-balancers"])
async def test_the_address_follows_a_changed_load_balancer_ip(cluster: SimCluster, addon: str) -> None:
    await Addons(cluster).enable(addon)
    for requested in ("192.168.49.105", "192.168.49.106"):
        await cluster.apply(service("web", loadBalancerIP=requested))
        await cluster.run_for(9)
        assert address(cluster, "web") == requested


@pytest.mark.cluster(nodes=1)
async def test_an_event_says_why_a_requested_address_is_not_assigned(cluster: SimCluster) -> None:
    await Addons(cluster).enable("metallb")
    for name, requested in (("a", ""), ("b", "192.168.49.100"), ("c", "10.0.0.1"), ("d", "x")):
        await cluster.apply(service(name, loadBalancerIP=requested))
        await cluster.run_for(1)
    events = await cluster.kubectl("get events")
    assert "address also in use by default/a" in events
    assert '"10.0.0.1" is not allowed in config' in events
    assert 'invalid spec.loadBalancerIP "x"' in events
