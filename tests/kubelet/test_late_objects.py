"""While a kubelet's watch events are late, a Pod can get an old version of a ConfigMap or Secret."""

import pytest

from kubesim.cluster import SimCluster

KUBELET = "kubelet/node-1"
CREATE = {"configmap": "create configmap conf", "secret": "create secret generic conf"}
REFERENCES = {"configmap": "configMapRef", "secret": "secretRef"}


async def start(cluster: SimCluster, name: str, kind: str = "configmap", *, node: str = "node-1", mounts=False) -> str:
    """Returns the value that a new Pod has after 10 s."""
    container = {"name": "web", "image": "nginx"}
    spec = {"nodeName": node, "containers": [container]}
    if mounts:
        container["volumeMounts"] = [{"name": "conf", "mountPath": "/conf"}]
        spec["volumes"] = [{"name": "conf", "configMap": {"name": "conf"}}]
    else:
        container["envFrom"] = [{REFERENCES[kind]: {"name": "conf"}}]
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec})
    await cluster.run_for(10)
    return (await cluster.kubectl(f"exec {name} -- {'cat /conf/V' if mounts else 'printenv V'}")).strip()


async def use(cluster: SimCluster, kind: str = "configmap", *, mounts: bool = False) -> None:
    await cluster.kubectl(f"{CREATE[kind]} --from-literal=V=old")
    assert await start(cluster, "first", kind, mounts=mounts) == "old"


async def change(cluster: SimCluster, kind: str = "configmap") -> None:
    field = "data" if kind == "configmap" else "stringData"
    await cluster.kubectl(f"""patch {kind} conf -p '{{"{field}": {{"V": "new"}}}}'""")


@pytest.mark.parametrize("kind", CREATE)
async def test_a_new_pod_gets_the_watched_copy_until_the_event_arrives(cluster, kind):
    await use(cluster, kind)
    cluster.faults.late_events(KUBELET, 15, only=f"{kind}s")
    await change(cluster, kind)
    assert await start(cluster, "second", kind) == "old"
    assert await start(cluster, "third", kind) == "old"
    assert await start(cluster, "fourth", kind) == "new"


async def test_the_first_pod_of_a_node_gets_the_current_version(cluster):
    for node in ("node-1", "node-2"):
        cluster.faults.late_events(f"kubelet/{node}", 100, only="configmaps")
    await use(cluster)
    await change(cluster)
    assert await start(cluster, "beside") == "old"
    assert await start(cluster, "elsewhere", node="node-2") == "new"


async def test_a_change_before_the_fault_is_not_late(cluster):
    await use(cluster)
    await change(cluster)
    cluster.faults.late_events(KUBELET, 100, only="configmaps")
    assert await start(cluster, "second") == "new"


@pytest.mark.parametrize("end", ["fault", "pod", "kubelet"])
async def test_the_copy_is_dropped_with_the_fault_the_last_pod_or_the_kubelet(cluster, end):
    await use(cluster)
    cluster.faults.late_events(KUBELET, 100, only="configmaps")
    await change(cluster)
    if end == "fault":
        cluster.faults.late_events(KUBELET, 0, only="configmaps")
    elif end == "pod":
        await cluster.kubectl("delete pod first")
    else:
        cluster.faults.crash(KUBELET)
        cluster.faults.restart(KUBELET)
    assert await start(cluster, "second") == "new"
    assert not cluster.sim.network.latencies.is_holding


@pytest.mark.parametrize(("mounts", "value"), [(False, "new"), (True, "old")])
async def test_only_a_volume_keeps_the_watch_open_for_more_than_five_minutes(cluster, mounts, value):
    cluster.faults.late_events(KUBELET, 20, only="configmaps")
    await use(cluster, mounts=mounts)
    await cluster.run_for(300)
    await change(cluster)
    assert await start(cluster, "second", mounts=mounts) == value


async def test_a_deleted_object_stays_in_the_cache_until_the_event_arrives(cluster):
    await use(cluster)
    cluster.faults.late_events(KUBELET, 5, only="configmaps")
    await cluster.kubectl("delete configmap conf")
    assert await start(cluster, "second") == "old"
    with pytest.raises(Exception, match="container not found"):
        await start(cluster, "third")


@pytest.mark.parametrize("target", [KUBELET, "node-1"])
async def test_late_events_of_all_kinds_include_config_maps(cluster, target):
    await use(cluster, mounts=True)
    cluster.faults.late_events(target, 100_000)
    await change(cluster)
    await cluster.run_for(120)
    assert await cluster.kubectl("exec first -- cat /conf/V") == "old"
    cluster.faults.late_events(target, 0)
    await cluster.run_for(60)
    assert await cluster.kubectl("exec first -- cat /conf/V") == "new"


async def test_without_a_delay_of_that_kind_the_kubelet_opens_no_watch(cluster, monkeypatch):
    watched = []
    watch = cluster.apiserver.watch
    monkeypatch.setattr(cluster.apiserver, "watch", lambda each: watched.append(each.resource.plural) or watch(each))
    cluster.faults.late_events(KUBELET, 100, only="secrets")
    await use(cluster)
    assert "configmaps" not in watched
    cluster.faults.late_events(KUBELET, 100, only="configmaps")
    await cluster.run_for(1)
    assert "configmaps" in watched


@pytest.mark.parametrize("fault", ["crash", "partition"])
async def test_a_volume_gets_a_change_that_was_late_when_the_watch_broke(cluster, fault):
    await use(cluster, mounts=True)
    cluster.faults.late_events(KUBELET, 1, only="configmaps")
    await change(cluster)
    if fault == "crash":
        cluster.faults.crash("apiserver")
        cluster.faults.restart("apiserver")
    else:
        cluster.faults.partition("node-1", "control-plane")
        await cluster.run_for(60)
        cluster.faults.repair("node-1", "control-plane")
    await cluster.run_for(70)
    assert await cluster.kubectl("exec first -- cat /conf/V") == "new"
