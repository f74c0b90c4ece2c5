"""Services of type LoadBalancer in a cloud: pending, ensured, updated, deleted."""

from kubesim.addons import Addons
from kubesim.addons.cloud_balancers import FINALIZER
from kubesim.api.resources import EVENTS, SERVICES
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster


def service(name: str = "web", type_: str = "LoadBalancer") -> Object:
    spec = {"type": type_, "selector": {"app": name}, "ports": [{"port": 80}]}
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name, "namespace": "default"}, "spec": spec}


def said(cluster: SimCluster) -> list[tuple[str, str]]:
    found = [one.object for one in cluster.all(EVENTS) if one.object["source"].get("component") == "service-controller"]
    return sorted({(one["reason"], one["message"]) for one in found})


def ingress(cluster: SimCluster, name: str = "web") -> object:
    stored = cluster.get(SERVICES, f"default/{name}")
    return stored and (stored.object["status"].get("loadBalancer") or {}).get("ingress")


async def test_a_service_is_pending_until_its_load_balancer_exists(cluster: SimCluster) -> None:
    await cluster.apply(service())
    await cluster.run_for(60)
    assert ingress(cluster) is None
    await Addons(cluster).enable("cloud-load-balancers")
    await cluster.run_for(7.9)
    assert ingress(cluster) is None
    await cluster.run_for(0.2)
    assert ingress(cluster) == [{"ip": "203.0.113.1", "ipMode": "VIP"}]
    await cluster.apply(service("other"))
    await cluster.run_for(9)
    assert ingress(cluster, "other") == [{"ip": "203.0.113.2", "ipMode": "VIP"}]
    assert said(cluster) == [
        ("EnsuredLoadBalancer", "Ensured load balancer"),
        ("EnsuringLoadBalancer", "Ensuring load balancer"),
    ]


async def test_a_service_with_a_load_balancer_class_is_left_to_that_implementation(cluster: SimCluster) -> None:
    await Addons(cluster).enable("cloud-load-balancers")
    await cluster.apply(service() | {"spec": service()["spec"] | {"loadBalancerClass": "example.com/other"}})
    await cluster.run_for(20)
    assert (ingress(cluster), said(cluster)) == (None, [])


async def test_a_load_balancer_is_deleted_before_its_service(cluster: SimCluster) -> None:
    await Addons(cluster).enable("cloud-load-balancers")
    await cluster.apply(service())
    await cluster.run_for(10)
    await cluster.client.delete(SERVICES, "web", "default")
    await cluster.run_for(2.9)
    stored = cluster.get(SERVICES, "default/web")
    assert stored is not None
    assert stored.object["metadata"]["finalizers"] == [FINALIZER]
    await cluster.run_for(0.2)
    assert cluster.get(SERVICES, "default/web") is None
    assert ("DeletedLoadBalancer", "Deleted load balancer") in said(cluster)


async def test_changing_the_service_type_deletes_the_load_balancer(cluster: SimCluster) -> None:
    await Addons(cluster).enable("cloud-load-balancers")
    await cluster.apply(service())
    await cluster.run_for(10)
    await cluster.client.merge_patch(SERVICES, "web", {"spec": {"type": "ClusterIP"}}, "default")
    await cluster.run_for(5)
    stored = cluster.get(SERVICES, "default/web")
    assert stored is not None
    assert "finalizers" not in stored.object["metadata"]
    assert not ingress(cluster)
    assert all(reason.endswith("LoadBalancer") for reason, _ in said(cluster))


async def test_a_load_balancer_is_updated_for_an_excluded_node_but_not_a_failed_one(cluster: SimCluster) -> None:
    """A cloud load balancer runs its own health checks on the nodes."""
    await Addons(cluster).enable("cloud-load-balancers")
    await cluster.apply(service())
    await cluster.run_for(10)
    cluster.faults.crash("node-2")
    await cluster.run_for(70)
    updated = ("UpdatedLoadBalancer", "Updated load balancer with new hosts")
    assert updated not in said(cluster)
    await cluster.kubectl.run("label node node-1 node.kubernetes.io/exclude-from-external-load-balancers=true")
    await cluster.run_for(5)
    assert updated in said(cluster)


async def test_a_service_stays_pending_while_its_requested_address_is_in_use(cluster: SimCluster) -> None:
    await Addons(cluster).enable("cloud-load-balancers")
    for name in ("web", "other"):
        await cluster.apply(service(name) | {"spec": service()["spec"] | {"loadBalancerIP": "203.0.113.5"}})
        await cluster.run_for(9)
    assert ingress(cluster, "other") is None
    assert "SyncLoadBalancerFailed" in dict(said(cluster))
