"""What a container reads about its own limits."""

import pytest

from kubesim.api.resources import PODS
from kubesim.cluster import SimCluster
from kubesim.containers.cgroup import weight_of

READ = "cat /sys/fs/cgroup/cpu.max /sys/fs/cgroup/cpu.weight /sys/fs/cgroup/memory.max"


@pytest.mark.parametrize(("thousandths", "weight"), [(0, 1), (100, 17), (1000, 100), (10**6, 10_000)])
def test_a_cpu_request_is_converted_to_a_cgroup_weight(thousandths: int, weight: int) -> None:
    assert weight_of(thousandths) == weight


@pytest.mark.cluster(nodes=1, behavior="plausible")
async def test_a_container_reads_its_limits_and_sees_them_change(cluster: SimCluster) -> None:
    amounts = {"cpu": "500m", "memory": "64Mi"}
    container = {"name": "c", "image": "busybox:1.36", "command": ["sleep", "600"], "resources": {"limits": amounts}}
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a"},
                         "spec": {"containers": [container]}})  # fmt: skip
    await cluster.run_for(10)
    assert (await cluster.client.execute("a", ["sh", "-c", READ])).stdout == "50000 100000\n59\n67108864\n"
    more = {"cpu": "1", "memory": "128Mi"}
    patch = {"spec": {"containers": [{"name": "c", "resources": {"limits": more, "requests": more}}]}}
    await cluster.client.patch(PODS, "a", patch, "default", subresource="resize")
    await cluster.run_for(10)
    assert (await cluster.client.execute("a", ["sh", "-c", READ])).stdout == "100000 100000\n100\n134217728\n"
