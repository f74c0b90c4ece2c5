"""`describe` with unusual values. The expected lines are those of the real kubectl 1.36."""

from kubesim.api.resources import NODES, PODS
from kubesim.testing.workloads import made, selected

CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}


async def test_a_node_with_a_fraction_of_a_byte_counts_as_having_one_byte(cluster):
    status = {"capacity": {"memory": "250m"}, "allocatable": {"memory": "250m"}}
    await cluster.client.create(NODES, {"metadata": {"name": "tiny"}, "status": status})
    await cluster.apply(pod({"resources": {"requests": {"memory": "100M"}}}, nodeName="tiny"))
    assert "100M (10000000000%)" in await describe(cluster, "node tiny")


async def test_a_pod_on_a_node_without_memory_has_the_percentage_that_kubectl_prints(cluster):
    await cluster.client.create(NODES, {"metadata": {"name": "empty"}})
    await cluster.apply(pod({"resources": {"requests": {"memory": "100M"}}}, nodeName="empty"))
    of_pod, total = (line for line in (await describe(cluster, "node empty")).splitlines() if "100M" in line)
    assert ("100M (-9223372036854775808%)" in of_pod, "100M (0%)" in total) == (True, True)


async def test_a_container_that_is_both_waiting_and_terminated_counts_as_waiting(cluster):
    await cluster.apply(pod({}, schedulerName="none"))
    status = {"name": "web", "lastState": {"waiting": {"reason": "Odd"}, "terminated": {"exitCode": 0}}}
    patch = {"status": {"containerStatuses": [status]}}
    await cluster.client.patch(PODS, "web", patch, "default", subresource="status")
    assert "Last State: Waiting Reason: Odd" in " ".join((await describe(cluster, "pod web")).split())


async def test_the_host_of_a_probe_is_escaped(cluster):
    await cluster.apply(pod({"livenessProbe": {"httpGet": {"host": "a: b", "port": 80}}}))
    assert "http-get http://[a:%20b]:80/ " in await describe(cluster, "pod web")


async def test_a_csi_attribute_after_one_with_a_line_break_is_indented(cluster):
    csi = {"driver": "a", "volumeHandle": "a", "volumeAttributes": {"a": "two\nlines\n", "b": "c"}}
    spec = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "csi": csi}
    await cluster.apply({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "data"}, "spec": spec})
    assert f"\nlines\n\n{' ' * 14}b=c\n" in await describe(cluster, "pv data")


async def test_an_empty_localhost_seccomp_profile_is_shown(cluster):
    await cluster.apply(pod({"securityContext": {"seccompProfile": {"type": "Localhost", "localhostProfile": ""}}}))
    assert "\n      LocalhostProfile:  \n" in await describe(cluster, "pod web")


async def test_a_volume_with_two_sources_shows_the_one_that_kubectl_prefers(cluster):
    spec = selected("db", replicas=0, volumeClaimTemplates=[{"metadata": {"name": "data"}, "spec": CLAIM}])
    sources = {"azureFile": {"secretName": "a", "shareName": "a"}, "persistentVolumeClaim": {"claimName": "old"}}
    spec["template"]["spec"]["volumes"] = [{"name": "data", **sources}]
    await cluster.apply(made("apps/v1", "StatefulSet", "db", spec))
    assert "PersistentVolumeClaim (a reference" in await describe(cluster, "statefulset db")


async def test_only_the_keys_of_an_ephemeral_volumes_annotations_are_indented(cluster):
    template = {"metadata": {"annotations": {"a": "two\nlines", "b": "x\ty"}}, "spec": CLAIM}
    await cluster.apply(pod({}, volumes=[{"name": "data", "ephemeral": {"volumeClaimTemplate": template}}]))
    assert f" a:\n{' ' * 21}two\n{' ' * 21}lines\n{' ' * 23}b: x  y\n" in await describe(cluster, "pod web")


async def describe(cluster, arguments):
    return "\n".join(await cluster.kubectl.run(f"describe {arguments}"))


def pod(container, **spec):
    containers = [{"name": "web", "image": "nginx", **container}]
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"}, "spec": {"containers": containers, **spec}}
