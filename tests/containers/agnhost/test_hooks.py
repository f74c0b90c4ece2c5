"""HTTP lifecycle hooks and service account issuer discovery with agnhost."""

from typing import Any

import pytest

from kubesim.api.resources import PODS

pytestmark = pytest.mark.cluster(nodes=1, behavior="plausible")


async def test_an_http_hook_with_a_host_calls_that_host(agnhost: Any) -> None:
    await agnhost.start("ears", "netexec")
    hook = {"httpGet": {"host": agnhost.address("ears"), "port": 8080, "path": "/echo?msg=bye"}}
    await agnhost.start("leaver", "pause", container={"lifecycle": {"preStop": hook}})
    assert not any("msg=bye" in line for line in await agnhost.log("ears"))
    await agnhost.cluster.client.delete(PODS, "leaver", "default")
    await agnhost.cluster.run_for(5)
    assert any("GET /echo?msg=bye" in line for line in await agnhost.log("ears"))


async def test_an_http_hook_without_a_host_reaches_a_sidecar(agnhost: Any) -> None:
    await agnhost.start("ears", "netexec")
    path = f"/dial?host={agnhost.address('ears')}&port=8080&request=echo%3Fmsg%3Dbye"
    image = "registry.k8s.io/e2e-test-images/agnhost:2.63.0"
    sidecar = {"name": "mouth", "image": image, "args": ["netexec"], "restartPolicy": "Always"}
    hook = {"preStop": {"httpGet": {"port": 8080, "path": path}}}
    await agnhost.start("leaver", "pause", container={"lifecycle": hook}, initContainers=[sidecar])
    await agnhost.cluster.client.delete(PODS, "leaver", "default")
    await agnhost.cluster.run_for(5)
    assert any("GET /echo?msg=bye" in line for line in await agnhost.log("ears"))


@pytest.mark.cluster(nodes=1, behavior="plausible", writes_policy=True)
async def test_a_pod_discovers_the_oidc_issuer_of_its_token(agnhost: Any) -> None:
    """In virtual time, tokens are signed with a shared secret, so there is no public key to publish."""
    source = {"serviceAccountToken": {"path": "token", "audience": "me"}}
    mount = {"name": "t", "mountPath": "/tokens"}
    flags = ("--token-path", "/tokens/token", "--audience", "me")
    await agnhost.start("a", "test-service-account-issuer-discovery", *flags, container={"volumeMounts": [mount]},
                        volumes=[{"name": "t", "projected": {"sources": [source]}}])  # fmt: skip
    assert any("OK: Constructed OIDC provider" in line for line in await agnhost.log("a"))
