"""The kube-proxy invariants detect outdated rules."""

from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.testing.checks.settled import check_proxies

WEB: Object = {
    "apiVersion": "v1",
    "kind": "Service",
    "metadata": {"name": "web", "namespace": "default"},
    "spec": {"selector": {"app": "web"}, "ports": [{"port": 80}]},
}


async def test_connected_proxies_violate_no_invariant(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=3")
    await cluster.apply(WEB)
    await cluster.run_for(30)
    assert list(check_proxies(cluster)) == []


async def test_an_outdated_proxy_is_found_only_after_its_partition_is_repaired(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=3")
    await cluster.apply(WEB)
    await cluster.run_for(30)
    cluster.faults.partition("kube-proxy/node-2", "apiserver")
    await cluster.kubectl.run("delete deployment web")
    await cluster.run_for(100)
    assert list(check_proxies(cluster)) == []
    cluster.faults.repair("kube-proxy/node-2", "apiserver")
    names = [name for name, _, _ in check_proxies(cluster)]
    assert "no Pod is served by a proxy after it was removed" in names
    assert {subject for _, subject, _ in check_proxies(cluster)} == {"kube-proxy/node-2"}
