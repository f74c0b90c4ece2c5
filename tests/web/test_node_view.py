"""The entries of the node view, built from a running cluster."""

from kubesim.presentation.picture.overview import show
from kubesim.serve.dashboard.feed import FeedUpdates
from tests.proxy.test_stale_proxies import serve

PROBED = {
    "apiVersion": "v1",
    "kind": "Pod",
    "metadata": {"name": "probed", "annotations": {"kubesim.dev/behavior": '{"readyAfterSeconds": 20}'}},
    "spec": {"containers": [{"name": "c", "image": "nginx", "readinessProbe": {"httpGet": {"port": 80}}}]},
}


async def entries_of(updates):
    data = await updates.everything()
    entries = dict(data["views"].get("nodes", {}))
    rows = [row for name in ("changes", "lines", "details") for row in data[name] if "views" in row]
    for row in sorted(rows, key=lambda row: row["turn"]):
        show(entries, row["views"].get("nodes", {}))
    return entries


async def test_stale_endpoints_reach_a_live_page(cluster):
    await serve(cluster)
    updates = FeedUpdates(cluster, "test")
    await updates.everything()
    cluster.faults.partition("kube-proxy/node-1", "apiserver")
    await cluster.kubectl.run("scale deployment/web --replicas=0")
    await cluster.run_for(15)
    entries = await entries_of(updates)
    assert entries["rules/default/web"]["count"] == 0
    assert [each["isStale"] for each in entries["proxy/node-1"]["services"][0]["endpoints"]] == [True, True]
    assert sorted(updates.clock()["heartbeats"]) == ["node-1", "node-2", "node-3"]
    updates.stop()


async def test_a_probe_and_its_wait_follow_the_kubelet(cluster):
    updates = FeedUpdates(cluster, "test")
    await updates.everything()
    await cluster.apply(PROBED)
    await cluster.run_for(15)
    entries = await entries_of(updates)
    assert entries["probes/Pod default/probed"]["probes"][0]["state"] == "failed"
    assert entries["wait/Pod default/probed/kubelet.container/c"]["rule"] == "kubelet.container.not-ready"
    await cluster.run_for(30)
    entries = await entries_of(updates)
    assert entries["probes/Pod default/probed"]["probes"][0]["state"] == "running"
    assert [key for key in entries if key.startswith("wait/")] == []
    updates.stop()
