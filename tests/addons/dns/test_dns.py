"""CoreDNS in a simulated cluster: DNS queries from Pods over the simulated network."""

import pytest

from kubesim.addons import Addons
from kubesim.addons.dns import CoreDns
from kubesim.addons.dns.manifests import COREFILE
from kubesim.api.resources import CONFIG_MAPS, PODS
from kubesim.api.stored import Object
from kubesim.api.traffic import Addresses, Name, kernel_of
from kubesim.cluster import SimCluster

pytestmark = pytest.mark.cluster(nodes=2)

WEB: Object = {
    "apiVersion": "apps/v1",
    "kind": "Deployment",
    "metadata": {"name": "web"},
    "spec": {
        "replicas": 2,
        "selector": {"matchLabels": {"app": "web"}},
        "template": {
            "metadata": {"labels": {"app": "web"}},
            "spec": {"containers": [{"name": "web", "image": "nginx", "ports": [{"containerPort": 80}]}]},
        },
    },
}


def service(name: str, **spec: object) -> Object:
    ports = [{"name": "http", "port": 80, "targetPort": 80}]
    return {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": name},
        "spec": {"selector": {"app": "web"}, "ports": ports, **spec},
    }


async def with_dns(cluster: SimCluster, *objects: Object) -> CoreDns:
    await Addons(cluster).enable("dns")
    for obj in objects:
        await cluster.apply(obj)
    await cluster.settle()
    server = cluster.running("dns")
    assert isinstance(server, CoreDns)
    return server


async def ask(cluster: SimCluster, name: str, namespace: str = "default") -> Addresses:
    kernel = cluster.sim.network.handler(kernel_of("node-1"))
    assert kernel is not None
    answer: Addresses = await kernel(Name(name, "10.244.1.99", namespace))
    return answer


def said(server: CoreDns, name: str, type_: str = "A") -> tuple[str, list[str]]:
    answer = server.ask(name, type_)
    return answer.code, [record.data for record in answer.records]


async def test_the_short_name_of_a_service_works_in_its_namespace(cluster: SimCluster) -> None:
    await with_dns(cluster, WEB, service("web", clusterIP="10.96.7.7"))
    found = await ask(cluster, "web")
    assert (found.addresses, found.full_name) == (("10.96.7.7",), "web.default.svc.cluster.local")
    assert (await ask(cluster, "web", "kube-system")).reason == "NXDOMAIN"
    assert (await ask(cluster, "web.default", "kube-system")).addresses == ("10.96.7.7",)
    assert (await ask(cluster, "kubernetes")).addresses == ("10.96.0.1",)


async def test_a_headless_service_resolves_to_its_ready_pods(cluster: SimCluster) -> None:
    server = await with_dns(cluster, WEB, service("web", clusterIP="None"))
    pods = sorted(pod.object["status"]["podIP"] for pod in cluster.all(PODS) if pod.namespace == "default")
    name = "web.default.svc.cluster.local"
    assert (said(server, name)[0], sorted(said(server, name)[1])) == ("NOERROR", pods)
    host = pods[0].replace(".", "-")
    assert said(server, f"{host}.{name}") == ("NOERROR", [pods[0]])
    reverse = ".".join([*reversed(pods[0].split(".")), "in-addr.arpa"])
    assert said(server, reverse, "PTR") == ("NOERROR", [f"{host}.{name}."])
    code, ports = said(server, f"_http._tcp.{name}", "SRV")
    assert (code, sorted(ports)) == ("NOERROR", [f"0 50 80 {pod.replace('.', '-')}.{name}." for pod in pods])
    await cluster.kubectl.run("scale deployment web --replicas 0")
    await cluster.settle()
    assert said(server, name) == ("NXDOMAIN", [])


async def test_every_kind_of_name_has_its_record(cluster: SimCluster) -> None:
    """The cases follow the Kubernetes DNS specification."""
    server = await with_dns(
        cluster,
        service("web", clusterIP="10.96.7.7"),
        {**service("shop"), "spec": {"type": "ExternalName", "externalName": "shop.example.com"}},
    )
    web = "web.default.svc.cluster.local"
    assert said(server, f"_http._tcp.{web}", "SRV") == ("NOERROR", [f"0 100 80 {web}."])
    assert said(server, f"_dns._udp.{web}", "SRV") == ("NXDOMAIN", [])
    assert said(server, web, "TXT") == ("NOERROR", [])
    assert said(server, "10-244-1-5.default.pod.cluster.local") == ("NOERROR", ["10.244.1.5"])
    assert said(server, "7.7.96.10.in-addr.arpa", "PTR") == ("NOERROR", [f"{web}."])
    assert said(server, "dns-version.cluster.local", "TXT") == ("NOERROR", ['"1.1.0"'])
    assert said(server, "default.svc.cluster.local") == ("NOERROR", [])
    assert said(server, "web.nowhere.svc.cluster.local") == ("NXDOMAIN", [])
    assert said(server, "shop.default.svc.cluster.local") == ("NOERROR", ["shop.example.com.", "203.0.113.80"])
    assert said(server, "web") == ("NXDOMAIN", [])


async def test_a_name_without_the_requested_record_type_returns_noerror(cluster: SimCluster) -> None:
    """NOERROR with an empty answer means that the name exists."""
    server = await with_dns(cluster, WEB, service("web", clusterIP="None"), service("one", clusterIP="10.96.7.7"))
    name = "web.default.svc.cluster.local"
    for type_ in ("AAAA", "MX", "TXT", "PTR"):
        assert said(server, name, type_) == ("NOERROR", [])
    assert server.ask(name, "AAAA").authority[0].data.startswith("ns.dns.cluster.local. hostmaster.cluster.local. 17")
    assert said(server, "nothing.default.svc.cluster.local", "AAAA") == ("NXDOMAIN", [])
    assert said(server, "one.default.svc.cluster.local", "SRV") == (
        "NOERROR", ["0 100 80 one.default.svc.cluster.local."],
    )  # fmt: skip
    ports = server.ask(name, "SRV")
    assert [record.data[:8] for record in ports.records] == ["0 50 80 "] * 2
    assert [f"{record.name}." for record in ports.additional] == [record.data[8:] for record in ports.records]
    assert said(server, f"_nothing._tcp.{name}", "SRV") == ("NXDOMAIN", [])
    assert said(server, "cluster.local", "NS") == ("NOERROR", ["kube-dns.kube-system.svc.cluster.local."])


async def test_no_name_resolves_without_coredns_pods(cluster: SimCluster) -> None:
    await with_dns(cluster, service("web", clusterIP="10.96.7.7"))
    await cluster.kubectl.run("scale deployment coredns -n kube-system --replicas 0")
    await cluster.settle()
    answer = await ask(cluster, "web")
    assert (answer.addresses, answer.reason) == ((), "timeout")


async def test_a_lookup_times_out_without_the_service_kube_dns(cluster: SimCluster) -> None:
    await with_dns(cluster, service("web"))
    await cluster.kubectl.run("delete service kube-dns -n kube-system")
    await cluster.run_for(2)
    for name in ("web", "example.com"):
        began_ns = cluster.sim.clock.now_ns()
        answer = await ask(cluster, name)
        assert (answer.addresses, answer.reason) == ((), "timeout")
        assert cluster.sim.clock.now_ns() - began_ns == 10_000_000_000


async def change_corefile(cluster: SimCluster, text: str) -> None:
    stored = cluster.get(CONFIG_MAPS, "kube-system/coredns")
    assert stored is not None
    await cluster.apply({**stored.object, "data": {"Corefile": text}}, "kube-system")


async def test_a_changed_corefile_is_reloaded_after_30_seconds(cluster: SimCluster) -> None:
    """The reload plugin checks every 30 s and keeps the old configuration if the new one is invalid."""
    server = await with_dns(cluster)
    await change_corefile(
        cluster, ".:53 {\n kubernetes cluster.local\n hosts {\n 10.9.9.9 lab.example\n fallthrough\n }\n reload\n}\n"
    )
    await cluster.run_for(29)
    assert said(server, "lab.example") == ("NOERROR", ["203.0.113.80"])
    await cluster.run_for(2)
    assert said(server, "lab.example") == ("NOERROR", ["10.9.9.9"])
    assert said(server, "www.example") == ("SERVFAIL", []), "nothing is forwarded any more"
    await change_corefile(cluster, ".:53 {\n nonsense\n}\n")
    await cluster.run_for(31)
    assert said(server, "lab.example") == ("NOERROR", ["10.9.9.9"])
    pod = next(pod for pod in cluster.all(PODS) if pod.name.startswith("coredns-"))
    log = await cluster.client.logs(pod.name, "kube-system")
    assert "reload failed: /etc/coredns/Corefile:2 - Error during parsing: Unknown directive 'nonsense'\n" in log


async def test_hosts_without_fallthrough_answers_for_all_names(cluster: SimCluster) -> None:
    """This is a common mistake: after adding one custom name, every Service lookup returns SERVFAIL."""
    server = await with_dns(cluster, service("web", clusterIP="10.96.7.7"))
    corefile = (
        ".:53 {\n kubernetes cluster.local\n hosts {\n 10.9.9.9 lab.example\n }\n forward . /etc/resolv.conf\n}\n"
    )
    await change_corefile(cluster, corefile)
    await cluster.run_for(31)
    assert said(server, "lab.example") == ("NOERROR", ["10.9.9.9"])
    assert said(server, "web.default.svc.cluster.local") == ("SERVFAIL", [])
    assert (await ask(cluster, "web")).reason == "SERVFAIL"
    await change_corefile(cluster, corefile.replace("lab.example", "lab.example\n fallthrough"))
    await cluster.run_for(31)
    assert (await ask(cluster, "web")).addresses == ("10.96.7.7",)


@pytest.mark.parametrize(
    ("fields", "finds"),
    [({}, True), ({"hostNetwork": True}, False), ({"dnsPolicy": "Default"}, False),
     ({"hostNetwork": True, "dnsPolicy": "ClusterFirstWithHostNet"}, True),
     ({"dnsPolicy": "None", "dnsConfig": {"nameservers": ["1.1.1.1"]}}, False)],
)  # fmt: skip
async def test_a_pod_that_uses_the_node_resolver_cannot_resolve_services(
    cluster: SimCluster, fields: Object, finds: bool
) -> None:
    """A hostNetwork Pod uses the node's resolver unless its dnsPolicy says otherwise."""
    await with_dns(cluster, service("web", clusterIP="10.96.7.7"))
    spec = {"containers": [{"name": "c", "image": "busybox", "command": ["sleep", "1000"]}], **fields}
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "asks"}, "spec": spec})
    await cluster.settle()
    ended = await cluster.client.execute("asks", ["nslookup", "web"])
    assert ("Address: 10.96.7.7" in ended.stdout) == finds


async def test_service_names_still_resolve_after_the_dns_addon_is_disabled(cluster: SimCluster) -> None:
    addons = Addons(cluster)
    await addons.enable("dns")
    await cluster.apply(service("web", clusterIP="10.96.7.7"))
    await cluster.settle()
    await addons.disable("dns")
    await cluster.settle()
    assert (await ask(cluster, "web")).addresses == ("10.96.7.7",)


async def test_a_restarted_coredns_loads_the_corefile_at_once(cluster: SimCluster) -> None:
    server = await with_dns(cluster)
    await change_corefile(cluster, COREFILE.replace("loop", "rewrite name api kubernetes.default.svc.cluster.local"))
    await cluster.kubectl.run("-n kube-system rollout restart deployment coredns")
    await cluster.run_for(10)
    assert [(record.name, record.data) for record in server.ask("api").records] == [("api", "10.96.0.1")]


async def test_the_arguments_of_plugins_change_the_answers(cluster: SimCluster) -> None:
    api = "kubernetes.default.svc"
    hosts = "hosts custom.hosts {\n 10.0.0.1 a\n 10.0.0.2 a\n 2001:db8::1 a\n}"
    rows = [
        ("kubernetes cluster.local other.local", f"{api}.other.local", "A", "NOERROR 10.96.0.1"),
        ("kubernetes in-addr.arpa Cluster.Local", f"{api}.cluster.local", "A", "NOERROR 10.96.0.1"),
        ("kubernetes cluster.local", "10-0-0-1.default.pod.cluster.local", "A", "NXDOMAIN"),
        ("forward example.org 10.0.0.1", "a.example.org", "A", "NOERROR 203.0.113.80"),
        ("forward example.org 10.0.0.1", "a.example.com", "A", "SERVFAIL"),
        (hosts, "a", "A", "NOERROR 10.0.0.1 10.0.0.2"),
        (hosts, "1.0.0.10.in-addr.arpa", "PTR", "NOERROR a."),
        (f"{hosts}\nforward . 10.0.0.1", "a.example.com", "A", "SERVFAIL"),
    ]
    server = await with_dns(cluster)
    answers = []
    for plugins, name, type_, _ in rows:
        await change_corefile(cluster, f".:53 {{\nreload\n{plugins}\n}}")
        await cluster.run_for(31)
        code, records = said(server, name, type_)
        answers.append(" ".join([code, *records]))
    assert answers == [row[-1] for row in rows]


async def test_an_unready_endpoint_has_no_name_and_a_dangling_alias_has_one(cluster: SimCluster) -> None:
    unready = {
        "apiVersion": "discovery.k8s.io/v1",
        "kind": "EndpointSlice",
        "metadata": {"name": "db", "labels": {"kubernetes.io/service-name": "db"}},
        "addressType": "IPv4",
        "endpoints": [{"addresses": ["10.0.0.1"], "conditions": {"ready": False}}],
    }
    alias = service("alias") | {"spec": {"type": "ExternalName", "externalName": "missing"}}
    server = await with_dns(cluster, unready, alias)
    answers = [said(server, "1.0.0.10.in-addr.arpa", "PTR"), said(server, "alias.default.svc.cluster.local")]
    assert answers == [("NXDOMAIN", []), ("NOERROR", ["missing."])]


async def test_new_pods_crash_until_an_invalid_corefile_is_fixed(cluster: SimCluster) -> None:
    await with_dns(cluster)
    await change_corefile(cluster, ".:53 {\n nonsense\n}\n")
    await cluster.kubectl("-n kube-system rollout restart deployment coredns")
    await cluster.run_for(100)
    rows = [line.split() for line in (await cluster.kubectl("-n kube-system get pods --no-headers")).splitlines()]
    crashing = [name for name, ready, *_ in rows if ready == "0/1"]
    assert len(crashing) == 2
    log = await cluster.client.logs(crashing[0], "kube-system")
    assert log.endswith("/etc/coredns/Corefile:2 - Error during parsing: Unknown directive 'nonsense'\n")
    await change_corefile(cluster, COREFILE)
    await cluster.run_for(200)
    assert "2/2" in await cluster.kubectl("-n kube-system get deployment coredns")
