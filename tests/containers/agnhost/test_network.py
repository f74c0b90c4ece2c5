"""Servers and clients of agnhost, over Services and by the tools of its image."""

from typing import Any

import pytest

from kubesim.addons import Addons
from kubesim.api.resources import PODS

pytestmark = pytest.mark.cluster(nodes=1, behavior="plausible")


def service(name: str, port: int = 80, target: int = 8080, **spec: Any) -> dict[str, Any]:
    ports = [{"name": "http", "port": port, "targetPort": target}]
    fields = {"selector": {"app": name}, "ports": ports, **spec}
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": fields}


async def test_nc_sends_its_input_and_prints_the_answer(agnhost: Any) -> None:
    await agnhost.start("raw", "serve-hostname", "--http=false", "--tcp", "--udp", "--port=80")
    await agnhost.start("web", "netexec")
    for name, target in (("raw", 80), ("web", 8080)):
        await agnhost.cluster.apply(service(name, target=target))
    await agnhost.cluster.run_for(5)
    assert await agnhost.run("web", "echo hostName | nc -v -t -w 2 raw 80") == "raw"
    assert await agnhost.run("web", f"echo hostName | nc -u -w 1 {agnhost.address('web')} 8081") == "web"
    assert (await agnhost.run("web", "echo hostName | nc -t -w 2 web.default 80")).startswith(
        "HTTP/1.1 400 Bad Request"
    )


async def test_connect_reports_refused_timeout_and_dns_errors(agnhost: Any) -> None:
    await agnhost.start("web", "netexec")
    here = agnhost.address("web")
    assert await agnhost.run("web", f"/agnhost connect --timeout=3s {here}:8080; echo $?") == "0"
    assert await agnhost.run("web", f"/agnhost connect {here}:81 2>&1") == "REFUSED"
    assert await agnhost.run("web", "/agnhost connect --timeout=3s 10.244.1.200:80 2>&1") == "TIMEOUT"
    assert await agnhost.run("web", "/agnhost connect nosuch:80 2>&1") == "DNS: lookup nosuch: no such host"


async def test_dig_resolves_the_address_srv_and_ptr_records_of_a_service(agnhost: Any) -> None:
    await Addons(agnhost.cluster).enable("dns")
    await agnhost.start("web", "netexec")
    await agnhost.cluster.apply(service("web", clusterIP="10.96.7.7"))
    await agnhost.cluster.apply(service("far", type="ExternalName", externalName="foo.example.com"))
    await agnhost.cluster.run_for(5)
    assert await agnhost.run("web", "dig +short +search web A") == "10.96.7.7"
    full = "web.default.svc.cluster.local."
    assert await agnhost.run("web", "dig +short +search _http._tcp.web SRV") == f"0 100 80 {full}"
    assert await agnhost.run("web", "dig +short -x 10.96.7.7") == full
    assert await agnhost.run("web", "dig +short far.default.svc.cluster.local CNAME") == "foo.example.com."
    assert await agnhost.run("web", "dig +notcp +noall +answer +search nosuch A") == ""


async def test_the_guestbook_writes_to_its_primary_and_reads_from_a_replica(agnhost: Any) -> None:
    await agnhost.start("agnhost-primary", "guestbook", "--http-port", "6379")
    await agnhost.cluster.apply(service("agnhost-primary", 6379, 6379))
    await agnhost.start("agnhost-replica", "guestbook", "--replicaof", "agnhost-primary", "--http-port", "6379")
    await agnhost.cluster.apply(service("agnhost-replica", 6379, 6379))
    await agnhost.start("frontend", "guestbook", "--backend-port", "6379")
    assert await agnhost.get("frontend", "/guestbook?cmd=set&key=messages&value=Hi", 80) == (
        200,
        '{"message":"Updated"}',
    )
    assert await agnhost.get("frontend", "/guestbook?cmd=get&key=messages", 80) == (200, '{"data":"Hi"}')


async def test_a_server_that_fails_its_liveness_probe_is_restarted(agnhost: Any) -> None:
    probe = {"httpGet": {"path": "/healthz", "port": 8080}, "failureThreshold": 1, "periodSeconds": 5}
    await agnhost.start("web", "liveness", container={"livenessProbe": probe}, restartPolicy="Always")
    await agnhost.cluster.run_for(20)
    assert agnhost.status("web")["restartCount"] == 1


async def test_the_logs_generator_prints_at_a_steady_rate(agnhost: Any) -> None:
    await agnhost.start("web", "logs-generator", "-t", "10", "--run-duration=20s")
    assert len(await agnhost.log("web")) == 5
    await agnhost.cluster.run_for(20)
    lines = await agnhost.log("web")
    assert (len(lines), agnhost.terminated("web")["exitCode"]) == (10, 0)
    assert " 9 " in lines[-1]


async def test_netexec_reports_that_it_is_not_ready_after_sigterm(agnhost: Any) -> None:
    await agnhost.start("web", "netexec", "--delay-shutdown=20")
    assert await agnhost.get("web", "/readyz") == (200, "ok")
    await agnhost.cluster.client.delete(PODS, "web", "default")
    await agnhost.cluster.run_for(5)
    assert await agnhost.get("web", "/readyz") == (503, "shutting down")


async def test_a_hostname_override_has_no_domain(agnhost: Any) -> None:
    await agnhost.start("web", "netexec", subdomain="shop", hostnameOverride="legacy")
    assert await agnhost.run("web", "hostname -f") == "legacy"


@pytest.mark.cluster(nodes=2, behavior="plausible")
async def test_a_pod_is_an_external_client_of_the_node_port_of_another_node(agnhost: Any) -> None:
    """With externalTrafficPolicy: Local, that node drops the connection unless it has an endpoint."""
    await agnhost.start("web", "netexec", nodeName="node-1")
    await agnhost.start("client", "pause", nodeName="node-2")
    ports = [{"port": 80, "targetPort": 8080, "nodePort": 30080}]
    await agnhost.cluster.apply(service("web", type="NodePort", externalTrafficPolicy="Local", ports=ports))
    await agnhost.cluster.run_for(5)
    first, second = map(agnhost.cluster.pod_network.routes.address_of, ("node-1", "node-2"))
    assert (await agnhost.run("client", f"curl -s {first}:30080/clientip")).startswith(f"{second}:")
    assert await agnhost.run("web", f"/agnhost connect --timeout=3s {second}:30080 2>&1") == "TIMEOUT"
