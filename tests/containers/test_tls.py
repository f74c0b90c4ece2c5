"""TLS between containers: which certificate a server presents, and how clients verify it."""

import asyncio
import shlex
import ssl
from collections.abc import Callable
from datetime import UTC, datetime

import pytest

from kubesim.addons import Addons
from kubesim.api.certificates import Pair, make_certificate
from kubesim.api.resources import EVENTS, PODS
from kubesim.api.session import STDIN, session_pair
from kubesim.api.stored import Object
from kubesim.client.client import Ended
from kubesim.cluster import SimCluster

NOW = datetime(2026, 1, 1, tzinfo=UTC)
SITE = """
server {
  listen 443 ssl;
  ssl_certificate /etc/nginx/ssl/tls.crt;
  ssl_certificate_key /etc/nginx/ssl/tls.key;
  location / { return 200 "$scheme $host\\n"; }
}
"""


def secret(name: str, pair: Pair) -> Object:
    data = {"tls.crt": pair.certificate, "tls.key": pair.key}
    return {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "type": "kubernetes.io/tls",
            "stringData": data}  # fmt: skip


def shop(site: str = SITE) -> tuple[Object, ...]:
    """A web server with a certificate in a Secret, and its Service."""
    mounts = [{"name": "cert", "mountPath": "/etc/nginx/ssl"}, {"name": "site", "mountPath": "/etc/nginx/conf.d"}]
    volumes = [{"name": "cert", "secret": {"secretName": "cert"}}, {"name": "site", "configMap": {"name": "site"}}]
    return (
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "site"}, "data": {"default.conf": site}},
        {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "shop", "labels": {"app": "shop"}},
         "spec": {"containers": [{"name": "web", "image": "nginx", "volumeMounts": mounts}], "volumes": volumes}},
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "shop"},
         "spec": {"selector": {"app": "shop"}, "ports": [{"port": 443}]}},
    )  # fmt: skip


async def begin(cluster: SimCluster, *objects: Object) -> None:
    await cluster.kubectl.run("run client --image=curlimages/curl -- sleep infinity")
    await cluster.kubectl.run("run box --image=busybox -- sleep infinity")
    await cluster.kubectl.run("run alpine --image=alpine -- sleep infinity")
    for obj in objects:
        await cluster.apply(obj)
    await cluster.run_for(20)


async def run(cluster: SimCluster, line: str, pod: str = "client") -> Ended:
    return await cluster.client.execute(pod, shlex.split(line))


async def test_each_client_handles_a_self_signed_certificate_like_the_real_tool(cluster: SimCluster) -> None:
    pair = make_certificate("shop", "shop", now=NOW)
    await begin(cluster, secret("cert", pair), *shop())
    assert (await run(cluster, "curl -sk https://shop")).stdout == "https shop\n"
    refused = await run(cluster, "curl -sS https://shop")
    assert (refused.code, refused.stdout) == (60, "")
    assert refused.stderr.startswith("curl: (60) SSL certificate problem: self-signed certificate\nMore details here:")
    script = f"echo '{pair.certificate}' > /tmp/ca; curl -s --cacert /tmp/ca https://shop; curl -sS --cacert /tmp/ca "
    given = await cluster.client.execute("client", ["sh", "-c", f"{script}https://shop.default"])
    assert (given.stdout, given.code) == ("https shop\n", 60)
    assert given.stderr.startswith("curl: (60) SSL: certificate subject name 'shop' does not match target hostname")
    plain = await run(cluster, "curl -s -w %{http_code} http://shop:443")
    assert "The plain HTTP request was sent to HTTPS port" in plain.stdout
    assert plain.stdout.endswith("400")
    box = await run(cluster, "wget -qO- https://shop", "box")
    assert (box.stdout, box.stderr) == ("https shop\n", "wget: note: TLS certificate validation not implemented\n")
    alpine = await run(cluster, "wget -qO- https://shop", "alpine")
    assert (alpine.code, alpine.stderr.splitlines()[0]) == (
        1, "ssl_client: shop: certificate verification failed: self-signed certificate",
    )  # fmt: skip
    assert (await cluster.client.logs("shop")).count('"GET / HTTP/1.1" 200') == 3, "who is refused sends no request"


@pytest.mark.parametrize(
    ("change", "words"),
    [
        (("/ssl/tls.crt", "/ssl/none.crt"), 'cannot load certificate "/etc/nginx/ssl/none.crt": BIO_new_file() failed'),
        (("ssl_certificate /etc/nginx/ssl/tls.crt;", ""), 'no "ssl_certificate" is defined for the "listen ... ssl"'),
    ],
)
async def test_nginx_does_not_start_without_its_certificate(
    cluster: SimCluster, change: tuple[str, str], words: str
) -> None:
    await begin(cluster, secret("cert", make_certificate("shop", "shop", now=NOW)), *shop(SITE.replace(*change)))
    assert f"nginx: [emerg] {words}" in await cluster.client.logs("shop")


@pytest.mark.parametrize(
    ("scheme", "port", "words"),
    [("HTTPS", 443, ""), ("HTTP", 443, "HTTP probe failed with statuscode: 400"),
     ("HTTPS", 80, "http: server gave HTTP response to HTTPS client")],
)  # fmt: skip
async def test_an_http_probe_uses_its_scheme(cluster: SimCluster, scheme: str, port: int, words: str) -> None:
    """Probes do not verify certificates."""
    site = SITE if port == 443 else "server { listen 80; }"
    config, pod, service = shop(site)
    pod["spec"]["containers"][0]["readinessProbe"] = {"httpGet": {"port": port, "scheme": scheme}, "periodSeconds": 5}
    await begin(cluster, secret("cert", make_certificate("shop", "other", now=NOW)), config, pod, service)
    events = [each.object for each in cluster.all(EVENTS) if each.object.get("reason") == "Unhealthy"]
    assert [words in event["message"] for event in events[:1]] == ([True] if words else [])


async def test_a_forwarded_port_uses_real_tls(cluster: SimCluster) -> None:
    """A real browser connects to `kubectl port-forward`, so it gets a copy of the server's certificate."""
    await begin(cluster, secret("cert", make_certificate("shop", "shop", ["shop.test"], now=NOW)), *shop())
    pod = cluster.get(PODS, "default/shop")
    assert pod is not None
    client, server = session_pair()
    serving = asyncio.create_task(cluster.runtimes[pod.object["spec"]["nodeName"]].port_forward(pod.uid, 443, server))
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
    browser = context.wrap_bio(incoming, outgoing, server_hostname="shop.test")

    async def until(done: Callable[[], object]) -> None:
        while True:
            try:
                done()
                return
            except ssl.SSLWantReadError:
                client.send(STDIN, outgoing.read())
                frame = await client.receive()
                assert frame is not None
                incoming.write(frame.data)

    page: list[bytes] = []
    await until(browser.do_handshake)
    browser.write(b"GET / HTTP/1.1\r\nHost: shop.test\r\n\r\n")
    await until(lambda: page.append(browser.read(4096)))
    assert page[0].startswith(b"HTTP/1.1 200 OK\r\n")
    assert page[0].endswith(b"\r\n\r\nhttps shop.test\n")
    client.close()
    await serving


async def test_an_ingress_terminates_tls_with_the_certificate_of_its_secret(cluster: SimCluster) -> None:
    """A host that the Secret does not cover gets the default certificate of the controller."""
    await Addons(cluster).enable("ingress")
    await Addons(cluster).enable("dns")
    backend = {"service": {"name": "web", "port": {"number": 80}}}
    rules = [{"host": host, "http": {"paths": [{"path": "/", "pathType": "Prefix", "backend": backend}]}}
             for host in ("shop.test", "other.test")]  # fmt: skip
    ingress: Object = {
        "apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "metadata": {"name": "shop"},
        "spec": {"tls": [{"hosts": ["shop.test", "other.test"], "secretName": "cert"}], "rules": rules},
    }  # fmt: skip
    await cluster.kubectl.run("run web --image=traefik/whoami --labels=app=web")
    web: Object = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"},
                   "spec": {"selector": {"app": "web"}, "ports": [{"port": 80}]}}  # fmt: skip
    await begin(cluster, secret("cert", make_certificate("shop", "shop", ["shop.test"], now=NOW)), web, ingress)
    service = next(pod.object["status"]["podIP"] for pod in cluster.all(PODS) if pod.namespace == "ingress-nginx")
    there = " ".join(f"--resolve {host}:{port}:{service}" for host in ("shop.test", "other.test") for port in (80, 443))
    moved = await run(cluster, f"curl -sI {there} http://shop.test/cart")
    assert moved.stdout.startswith("HTTP/1.1 308 Permanent Redirect\r\n")
    assert "location: https://shop.test/cart\r\n" in moved.stdout
    followed = await run(cluster, f"curl -skL {there} http://shop.test/cart")
    assert "X-Forwarded-Proto: https\n" in followed.stdout
    assert "*   subject: CN=shop\n" in (await run(cluster, f"curl -skv {there} https://shop.test/")).stderr
    own = "*   subject: O=Acme Co; CN=Kubernetes Ingress Controller Fake Certificate\n"
    assert own in (await run(cluster, f"curl -skv {there} https://other.test/")).stderr
