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
