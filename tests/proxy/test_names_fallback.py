"""Name resolution in a cluster without CoreDNS."""

import pytest

from kubesim.cluster import SimCluster


@pytest.mark.cluster(nodes=1)
async def test_an_external_name_service_is_an_alias_and_a_cycle_does_not_resolve(cluster: SimCluster) -> None:
    await cluster.kubectl("create service clusterip web --tcp=80 --clusterip=10.96.0.80")
    await cluster.kubectl("create service externalname alias --external-name=web.default.svc.cluster.local")
    await cluster.kubectl("create service externalname cycle --external-name=cycle.default.svc.cluster.local")
    await cluster.kubectl("run client --image=debian -- sleep 999")
    await cluster.run_for(30)
    assert (await cluster.kubectl("exec client -- getent hosts alias")).startswith("10.96.0.80 ")
    assert (await cluster.kubectl("exec client -- getent hosts cycle", check=False)).code == 2


@pytest.mark.cluster(nodes=1)
async def test_names_follow_the_search_path_of_the_pod_and_ignore_case(cluster: SimCluster) -> None:
    await cluster.kubectl("create service clusterip web --tcp=80")
    await cluster.kubectl("create service clusterip db --tcp=80 -n kube-public")
    overrides = '{"spec": {"dnsConfig": {"searches": ["kube-public.svc.cluster.local"]}}}'
    await cluster.kubectl(f"run client --image=debian --overrides='{overrides}' -- sleep 999")
    await cluster.run_for(30)
    known = ["web", "WEB", "web.default", "web.default.svc", "web.default.svc.cluster.local", "db"]
    unknown = ["web.svc", "web.svc.cluster.local", "web.cluster.local", "web.default.cluster.local"]
    script = f"for name in {' '.join(known + unknown)}; do getent hosts $name >/dev/null && echo $name; done"
    assert (await cluster.client.execute("client", ["sh", "-c", script])).stdout.split() == known


@pytest.mark.cluster(nodes=1)
async def test_a_new_service_resolves_but_times_out_while_kube_proxy_is_down(cluster: SimCluster) -> None:
    await cluster.kubectl("run web --image=nginx")
    await cluster.run_for(30)
    cluster.faults.crash("kube-proxy/node-1")
    await cluster.run_for(1)
    await cluster.kubectl("expose pod web --name=shop --port=80")
    await cluster.run_for(2)
    assert (await cluster.kubectl("exec web -- curl -m 2 shop", check=False)).code == 28
