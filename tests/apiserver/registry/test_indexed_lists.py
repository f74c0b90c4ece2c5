"""Lists by an indexed field, as kubelets request them."""

import pytest

from kubesim.api.resources import PODS
from kubesim.api.wire import Options
from kubesim.apiserver import watch_cache
from kubesim.cluster import SimCluster


async def test_the_index_matches_a_scan_of_all_pods(cluster: SimCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(watch_cache, "INDEXED_OBJECTS_MIN", 0)
    for command in (
        "create deployment web --image=nginx --replicas=7",
        "run other --image=nginx -n kube-system",
        "scale deployment web --replicas=1",
        "scale deployment web --replicas=4",
    ):
        await cluster.kubectl.run(command)
        await cluster.run_for(40)
        for namespace in ("", "default"):
            pods = (await cluster.client.list(PODS, namespace)).items
            assert pods
            for node in ("", "node-1", "node-2", "node-3"):
                found = await cluster.client.list(PODS, namespace, Options(field_selector=f"spec.nodeName={node}"))
                assert list(found.items) == [pod for pod in pods if pod.object["spec"]["nodeName"] == node]
