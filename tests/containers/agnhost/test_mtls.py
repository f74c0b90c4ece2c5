"""`mtlsserver` and `mtlsclient`, with projected certificates."""

import pytest

from tests.pod_signer import SIGNER, answer_requests, authority, bundle

pytestmark = pytest.mark.cluster(nodes=1, behavior="plausible")
SOURCES = [
    {"podCertificate": {"signerName": SIGNER, "keyType": "ECDSAP256", "credentialBundlePath": "credentials"}},
    {"clusterTrustBundle": {"name": "roots", "path": "roots"}},
]
TLS = {
    "container": {"volumeMounts": [{"name": "tls", "mountPath": "/tls"}]},
    "volumes": [{"name": "tls", "projected": {"sources": SOURCES}}],
}


async def last_line_of_client(agnhost, server_ca="ca", client_ca="ca"):
    cluster = agnhost.cluster
    spec = {"selector": {"app": "server"}, "ports": [{"port": 443}]}
    service = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "server"}, "spec": spec}
    await cluster.apply(service, bundle("roots", authority().certificate))
    flags = ("--listen=0.0.0.0:443", "--server-creds=/tls/credentials", "--spiffe-trust-bundle=/tls/roots")
    await agnhost.start("server", "mtlsserver", *flags, **TLS)
    await answer_requests(cluster, issuer=authority(server_ca))
    flags = ("--server-trust-bundle=/tls/roots", "--client-cred-bundle=/tls/credentials")
    await agnhost.start("client", "mtlsclient", "--fetch-url=https://server/spiffe-echo", *flags, **TLS)
    await answer_requests(cluster, issuer=authority(client_ca))
    await cluster.run_for(30)
    return (await agnhost.log("client"))[-1]


async def test_the_server_responds_with_the_identity_of_the_client(agnhost):
    assert (await last_line_of_client(agnhost)).endswith("Got response body: Client Identity: spiffe://test/client")
    assert await agnhost.run("client", "curl -sk -o /dev/null -w '%{http_code}' https://server/spiffe-echo") == "401"


async def test_the_server_rejects_a_client_of_another_ca(agnhost):
    assert (await last_line_of_client(agnhost, client_ca="other")).endswith('non-2xx status 401 "401 Unauthorized"')


async def test_the_client_rejects_a_server_of_another_ca(agnhost):
    line = await last_line_of_client(agnhost, server_ca="other")
    assert line.endswith("tls: failed to verify certificate: x509: certificate signed by unknown authority")


async def test_the_server_exits_without_its_files(agnhost):
    await agnhost.start("server", "mtlsserver", "--listen=:443", "--server-creds=/a", "--spiffe-trust-bundle=/b")
    assert agnhost.terminated("server")["exitCode"] == 1
    assert await agnhost.log("server") == [
        "Error: error while serving: while reading SPIFFE trust anchors: open /b: no such file or directory"
    ]
