"""Image volumes, hostPath volumes, tokens and Pod sysctls."""

import pytest

from kubesim.api.stored import Object
from kubesim.cluster import SimCluster

pytestmark = pytest.mark.cluster(nodes=1, behavior="plausible")


async def run(cluster: SimCluster, script: str, **spec: Object) -> str:
    """What a script prints in a Pod."""
    container = {"name": "c", "image": "busybox:1.36", "command": ["sh", "-c", script]}
    container["volumeMounts"] = [{"name": each["name"], "mountPath": "/volume"} for each in spec.get("volumes", ())]
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a"},
           "spec": {"restartPolicy": "Never", "containers": [container], **spec}}  # fmt: skip
    await cluster.apply(pod)
    await cluster.run_for(20)
    return await cluster.client.logs("a")


async def test_a_volume_shows_the_files_of_an_image(cluster: SimCluster) -> None:
    script = "grep NAME= /volume/etc/os-release | head -1; echo x > /volume/x"
    printed = await run(cluster, script, volumes=[{"name": "v", "image": {"reference": "alpine:3.22"}}])
    assert printed == 'NAME="Alpine Linux"\nsh: can\'t create /volume/x: Read-only file system\n'


async def test_sysctls_apply_only_to_their_pod(cluster: SimCluster) -> None:
    context = {"sysctls": [{"name": "kernel.shm_rmid_forced", "value": "1"}]}
    printed = await run(cluster, "sysctl kernel.shm_rmid_forced net.core.somaxconn", securityContext=context)
    assert printed == "kernel.shm_rmid_forced = 1\nnet.core.somaxconn = 4096\n"


async def test_a_host_path_volume_shows_the_files_of_the_node(cluster: SimCluster) -> None:
    volumes = [{"name": "v", "hostPath": {"path": "/etc/hostname", "type": "File"}}]
    assert await run(cluster, "cat /volume; head -1 /etc/hosts", volumes=volumes, hostNetwork=True) == (
        "node-1\n# Kubernetes-managed hosts file (host network).\n"
    )


async def test_a_token_is_replaced_only_after_most_of_its_lifetime(cluster: SimCluster) -> None:
    source = {"serviceAccountToken": {"path": "token", "expirationSeconds": 600}}
    await run(cluster, "sleep 1000", volumes=[{"name": "v", "projected": {"sources": [source]}}])
    tokens = []
    for seconds in (0, 400, 100):
        await cluster.run_for(seconds)
        tokens.append(await cluster.kubectl.run("exec a -- cat /volume/token"))
    assert tokens[0] == tokens[1] != tokens[2]
