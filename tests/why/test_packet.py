"""Tracing the path of a packet, and the reason for its outcome."""

import asyncio

import pytest

from kubesim.addons import Addons
from kubesim.api.resources import PODS, SERVICES
from kubesim.api.stored import Object
from kubesim.api.urls import Target, split_url
from kubesim.cluster import SimCluster
from kubesim.containers.shell.net_tools import parse_url
from kubesim.scenario.running.traffic import Load
from kubesim.scenario.spec.schema import Traffic
from kubesim.why.network.packet import PacketTrace, TraceError, target_of, trace_packet
from kubesim.why.questions.symptom import try_symptom

WEB: Object = {
    "apiVersion": "v1",
    "kind": "Service",
    "metadata": {"name": "web", "namespace": "default"},
    "spec": {"type": "NodePort", "selector": {"app": "web"}, "ports": [{"port": 8080, "targetPort": 80}]},
}


async def serve(cluster: SimCluster, replicas: int = 2) -> None:
    await cluster.kubectl.run(f"create deployment web --image=nginx --replicas={replicas}")
    await cluster.apply(WEB)
    await cluster.run_for(15)


def kinds(trace: PacketTrace) -> list[str]:
    return [hop.kind for hop in trace.hops]


async def test_a_trace_shows_dns_the_service_rule_the_endpoint_and_the_response(cluster: SimCluster) -> None:
    await serve(cluster)
    pod = cluster.all(PODS)[0]
    trace = await trace_packet(cluster, pod.name, "web")
    assert kinds(trace) == ["source", "dns", "rules", "container", "answer"]
    assert trace.arrived
    assert trace.verdict.endswith("HTTP 200")
    assert any("-j DNAT --to-destination" in line for line in trace.hops[2].details)


async def test_a_trace_with_tls_shows_the_server_certificate(cluster: SimCluster) -> None:
    await cluster.kubectl.run("run guard --image=example.com/guard --port=8443 --labels=app=guard")
    await serve(cluster)
    service = {**WEB, "metadata": {"name": "guard", "namespace": "default"},
               "spec": {"selector": {"app": "guard"}, "ports": [{"port": 443, "targetPort": 8443}]}}  # fmt: skip
    await cluster.apply(service)
    await cluster.run_for(5)
    assert (await trace_packet(cluster, "node-1", "https://guard")).verdict.endswith("HTTP 200")
    plain = await trace_packet(cluster, "node-1", "https://web:8080")
    assert (plain.arrived, plain.verdict) == (False, "no response: port 80 does not serve TLS")


async def test_a_trace_does_not_change_the_random_state_of_the_run(cluster: SimCluster) -> None:
    await serve(cluster)
    before = cluster.pod_network.kernels["node-1"]._random.getstate()
    await trace_packet(cluster, "node-1", "web")
    assert cluster.pod_network.kernels["node-1"]._random.getstate() == before


async def test_an_external_client_reaches_a_service_through_its_node_port(cluster: SimCluster) -> None:
    await serve(cluster)
    service = cluster.get(SERVICES, "default/web")
    assert service is not None
    port = service.object["spec"]["ports"][0]["nodePort"]
    assert (await trace_packet(cluster, "outside", f"node-2:{port}")).arrived
    assert (await trace_packet(cluster, "outside", "web")).outcome == "unresolved"
    inside = await trace_packet(cluster, "outside", service.object["spec"]["clusterIP"])
    assert inside.verdict.startswith("no response: no route leads from outside")


async def test_a_trace_names_a_stale_kube_proxy_and_its_outdated_endpoint(cluster: SimCluster) -> None:
    await serve(cluster, replicas=1)
    pod = cluster.all(PODS)[0]
    address = pod.object["status"]["podIP"]
    cluster.faults.partition("kube-proxy/node-1", "apiserver")
    await cluster.kubectl.run("delete deployment web")
    await cluster.run_for(12)
    trace = await trace_packet(cluster, "node-1", "web")
    assert kinds(trace) == ["source", "dns", "rules", "lost", "why"]
    assert "stale: node-1's kube-proxy has received no update for 12 s" in trace.hops[2].text
    assert trace.verdict == (
        f"no response: node-1's kube-proxy still has a rule for {address}; the Pod default/{pod.name} was "
        "deleted 12 s ago"
    )


async def test_a_trace_distinguishes_a_refused_connection_from_a_node_that_is_down(cluster: SimCluster) -> None:
    await serve(cluster, replicas=1)
    pod = cluster.all(PODS)[0]
    node = pod.object["spec"]["nodeName"]
    other = "node-1" if node != "node-1" else "node-2"
    refused = await trace_packet(cluster, other, f"pod/{pod.name}:81")
    assert refused.verdict == (
        f"connection refused: the Pod default/{pod.name} is running, but none of its containers listens on port 81"
    )
    cluster.faults.crash(node)
    silent = await trace_packet(cluster, other, f"pod/{pod.name}")
    assert silent.verdict == (
        f"no response: the Pod default/{pod.name} is on {node}, which is down (the Node shows Ready=True)"
    )


async def test_a_trace_to_the_kubernetes_service_reaches_the_apiserver_as_an_anonymous_client(
    cluster: SimCluster,
) -> None:
    codes = [(await trace_packet(cluster, "node-1", target)).code for target in ("http://kubernetes:443", "kubernetes")]
    assert codes == [400, 403], "it wants TLS, and then to know who asks"
    cluster.faults.crash("apiserver")
    assert (await trace_packet(cluster, "node-1", "kubernetes")).outcome == "refused"
    cluster.faults.restart("apiserver")
    await cluster.run_for(60)


@pytest.mark.parametrize(
    ("source", "target", "words"),
    [
        ("nobody", "web", 'there is no Pod "default/nobody" and no node "nobody"'),
        ("node-1", "pod/nobody", 'there is no Pod "default/nobody"'),
        ("pod/node-1", "web", 'there is no Pod "default/node-1"'),
        ("node-1", "node/web", 'there is no node named "web"'),
        ("node-1", "web:99999", '"web:99999" is not a Service, Pod, name or address'),
    ],
)
async def test_an_unknown_source_or_target_is_rejected(
    cluster: SimCluster, source: str, target: str, words: str
) -> None:
    with pytest.raises(TraceError, match=words):
        await trace_packet(cluster, source, target)


async def test_a_target_can_be_a_service_a_node_an_address_or_a_url(cluster: SimCluster) -> None:
    await cluster.apply(WEB)
    await cluster.run_for(1)
    asked = ["web", "svc/web", "web.default.svc.cluster.local", "http://web/shop", "node-2:30000", "10.0.0.1:53"]
    found = [target_of(cluster, each, "default")[:3] for each in asked]
    assert found == [
        ("web", 8080, "/"),
        ("web", 8080, "/"),
        ("web.default.svc.cluster.local", 8080, "/"),
        ("web", 80, "/shop"),
        ("192.168.49.3", 30000, "/"),
        ("10.0.0.1", 53, "/"),
    ]
    await cluster.kubectl.run("create service clusterip node --tcp=80")
    await cluster.run_for(1)
    assert target_of(cluster, "http://node/shop", "default")[:3] == ("node", 80, "/shop")
    assert target_of(cluster, "http://svc/web", "default")[:3] == ("web", 8080, "/")
    assert target_of(cluster, "http://web:81?a=1", "default")[:3] == ("web", 81, "/?a=1")


async def test_a_trace_does_not_wait_for_a_held_link(cluster: SimCluster) -> None:
    cluster.faults.hold("node-1", "node-2")
    trace = await asyncio.wait_for(trace_packet(cluster, "node-1", "node-2"), 1)
    assert trace.verdict == "no response: node-2 is unreachable from node-1"


async def test_a_trace_from_outside_explains_why_an_external_address_fails(cluster: SimCluster) -> None:
    spec = {**WEB["spec"], "externalIPs": ["192.0.2.7"], "externalTrafficPolicy": "Local"}
    await cluster.apply({**WEB, "spec": spec})
    await cluster.run_for(3)
    verdicts = [(await trace_packet(cluster, "outside", f"192.0.2.7:{port}")).verdict for port in (80, 8080)]
    assert verdicts == [
        "no response: 192.0.2.7 is the address of a Service that has no TCP port 80",
        "no response: no node announces 192.0.2.7: default/web has externalTrafficPolicy Local, and no ready endpoint "
        "on a running node",
    ]


@pytest.mark.cluster(nodes=1)
async def test_a_verdict_is_true_for_loopback_the_host_network_and_a_recreated_pod(cluster: SimCluster) -> None:
    async def verdict(target: str, *commands: str) -> str:
        for command in commands:
            await cluster.kubectl.run(command)
            await cluster.run_for(15)
        return (await trace_packet(cluster, "node-1", target)).verdict

    server = "run db --image=python:alpine --command -- python -m http.server 80 --bind 127.0.0.1"
    host = """run host --image=nginx --port=81 --expose --overrides='{"spec": {"hostNetwork": true}}'"""
    loopback = await verdict("db", server, "expose pod db --port=80")
    on_host = await verdict("host", host)
    cluster.faults.crash("kube-proxy/node-1")
    assert "default/db was deleted" in await verdict("db", "delete pod db --now", server)
    assert "only at 127.0.0.1" in loopback
    assert "terminated" not in on_host


@pytest.mark.cluster(nodes=1)
async def test_a_symptom_can_involve_a_wildcard_host_a_headless_service_or_a_cron_job(cluster: SimCluster) -> None:
    for command in (
        "create cronjob report --image=nginx --schedule=@yearly",
        "create job now --from=cronjob/report",
        "create service clusterip peers --clusterip=None",
        "create deployment peers --image=nginx --replicas=2",
        "create ingress all --rule=*.shop.io/=peers:80",
        "patch ingress all --subresource=status -p 'status: {loadBalancer: {ingress: [{ip: 192.0.2.1}]}}'",
    ):
        await cluster.kubectl.run(command)
    await cluster.run_for(10)
    assert (await try_symptom(cluster, "", "www.shop.io", "default")).outcome.endswith("192.0.2.1.")
    assert (await try_symptom(cluster, "job/now", "peers", "default")).outcome.count("10.244.") == 2
    with pytest.raises(TraceError, match="has no Pod selector"):
        await try_symptom(cluster, "cronjob/report", "peers", "default")


async def test_a_url_has_the_same_result_in_a_trace_in_why_and_in_traffic(cluster: SimCluster) -> None:
    await Addons(cluster).enable("ingress")
    await cluster.kubectl.run("create ingress web --class=nginx --rule=shop.test/*=web:8080")
    spec = '{"spec": {"dnsPolicy": "Default", "hostAliases": [{"ip": "127.0.0.1", "hostnames": ["me"]}]}}'
    await cluster.kubectl.run(f"run client --image=nginx --overrides='{spec}'")
    await serve(cluster, 1)
    await cluster.run_for(60)
    expected = {
        ("outside", "http://shop.test"): True,
        ("outside", "http://web:8080"): False,
        ("node-1", "http://node-2:10256/healthz"): True,
        ("outside", "HTTP://Node-2:10256/healthz#top"): True,
        ("pod/client", "http://localhost"): True,
        ("pod/client", "http://me"): True,
        ("pod/client", "http://web:8080"): False,
    }
    now = cluster.sim.clock.now
    for (source, url), succeeds in expected.items():
        traffic = Traffic.model_validate({"name": "load", "from": source, "to": url, "rate": 1})
        load = Load(cluster, traffic, now() + 2, now, lambda *_: None)
        await load.run()
        trial = await try_symptom(cluster, source, url, "default")
        trace = await trace_packet(cluster, source, url)
        results = [trace.code == 200, trial.attempt is None, load.report.answered > 0]
        assert results == [succeeds] * 3, (source, url)


async def test_the_default_port_of_a_service_is_one_that_accepts_tcp(cluster: SimCluster) -> None:
    ports = [{"name": "a", "port": 53, "protocol": "UDP"}, {"name": "b", "port": 8080, "targetPort": 81}]
    for name, address, port in (("mixed", "", 8080), ("headless", "None", 81)):
        await cluster.apply({**WEB, "metadata": {"name": name}, "spec": {"clusterIP": address, "ports": ports}})
        await cluster.run_for(1)
        assert target_of(cluster, name, "default").port == port


async def test_a_pod_on_a_removed_node_cannot_send(cluster: SimCluster) -> None:
    await serve(cluster, 1)
    (pod,) = cluster.all(PODS)
    await cluster.remove_node(pod.object["spec"]["nodeName"])
    with pytest.raises(TraceError, match="there is no node"):
        await trace_packet(cluster, pod.name, "10.96.0.1")


@pytest.mark.parametrize("text", ["web", "web:81?a=http://b", "https://web/a?b#c", "https://web:80", "http://web:80/"])
def test_a_url_is_read_as_curl_reads_it(text: str) -> None:
    target = Target.of(split_url(text))
    url = parse_url(text)
    assert url is not None
    assert target == (url.host, url.port, url.path, url.scheme == "https")
    assert target.http_call().headers["host"] == url.authority
