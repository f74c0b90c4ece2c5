"""The ingress addon routes external HTTP requests to Services by host and path."""

from typing import Any

import pytest

from kubesim.addons import Addons
from kubesim.addons.ingress_routes import match_route, routes_of
from kubesim.api.resources import INGRESSES, PODS
from kubesim.api.stored import Object
from kubesim.api.traffic import ANSWERED, Connection, HttpCall, Reply, kernel_of
from kubesim.cluster import SimCluster
from kubesim.kubelet import default_nodes
from tests.decided import deciding
from tests.rows import assert_for_each


def ingress(name: str, *rules: Object, **spec: Any) -> Object:
    return {
        "apiVersion": "networking.k8s.io/v1",
        "kind": "Ingress",
        "metadata": {"name": name, "namespace": "default"},
        "spec": {**({"rules": list(rules)} if rules else {}), **spec},
    }


def rule(host: str, *paths: tuple[str, str, str]) -> Object:
    """A rule; each path is (path, type, Service)."""
    entries = [
        {"path": path, "pathType": kind, "backend": {"service": {"name": service, "port": {"number": 80}}}}
        for path, kind, service in paths
    ]
    return {**({"host": host} if host else {}), "http": {"paths": entries}}


@pytest.mark.parametrize(
    ("host", "path", "service"),
    [
        ("shop.test", "/", "shop"),
        ("shop.test:30080", "/cart", "cart"),
        ("shop.test", "/cart/items?n=1", "cart"),
        ("shop.test", "/cartoons", "shop"),
        ("shop.test", "/cart/exact", "exact"),
        ("eu.shop.test", "/", "regions"),
        ("a.eu.shop.test", "/", "fallback"),
        ("other.test", "/", "fallback"),
    ],
)
def test_the_most_specific_rule_wins(host: str, path: str, service: str) -> None:
    """Exact host beats wildcard beats no host. An Exact path beats the longest Prefix."""
    routes = routes_of(
        [
            ingress("fallback", defaultBackend={"service": {"name": "fallback", "port": {"number": 80}}}),
            ingress("regions", rule("*.shop.test", ("/", "Prefix", "regions"))),
            ingress(
                "shop",
                rule(
                    "shop.test",
                    ("/", "Prefix", "shop"),
                    ("/cart", "Prefix", "cart"),
                    ("/cart/exact", "Exact", "exact"),
                ),
            ),
        ]
    )
    chosen = match_route(routes, host, path)
    assert chosen is not None
    assert chosen.service == service


def test_a_host_with_rules_does_not_fall_back_to_rules_without_a_host() -> None:
    own = {"service": {"name": "own", "port": {"number": 80}}}
    routes = routes_of(
        [
            ingress("all", rule("", ("/", "Prefix", "all"))),
            ingress("cart", rule("shop.test", ("/cart", "Prefix", "cart"))),
            ingress("lab", rule("lab.test", ("/a", "Prefix", "a")), defaultBackend=own),
        ]
    )
    found = {(host, path): chosen and chosen.service for host, path in
             (("shop.test", "/cart"), ("shop.test", "/"), ("lab.test", "/"), ("other.test", "/"))
             for chosen in [match_route(routes, host, path)]}  # fmt: skip
    assert list(found.values()) == ["cart", None, "own", "all"]


async def begin(cluster: SimCluster, *objects: Object) -> None:
    await Addons(cluster).enable("ingress")
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=2")
    ports = [{"port": 80}]
    service = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"}}
    await cluster.apply({**service, "spec": {"selector": {"app": "web"}, "ports": ports}})
    for obj in objects:
        await cluster.apply(obj)
    await cluster.settle()


async def get(cluster: SimCluster, host: str, path: str = "/") -> Reply:
    """A request of a browser outside, at the port that the controller's Pod takes of its node."""
    address = next(each.object["status"]["hostIP"] for each in (await cluster.client.list(PODS, "ingress-nginx")).items)
    outside = cluster.sim.network.handler(kernel_of("outside"))
    assert outside is not None
    reply: Reply = await outside(Connection("", address, 80, data=HttpCall("GET", path, {"host": host})))
    return reply


@pytest.mark.cluster(nodes=2)
async def test_external_requests_reach_the_pods_in_turn(cluster: SimCluster) -> None:
    """The controller sends requests to the endpoints, not to the cluster IP."""
    await begin(cluster, ingress("web", rule("web.test", ("/", "Prefix", "web"))))
    replies = [await get(cluster, "web.test") for _ in range(4)]
    assert [reply.code for reply in replies] == [200] * 4
    assert replies[0].pod != replies[1].pod
    assert replies[0].pod == replies[2].pod
    stored = (await cluster.client.get(INGRESSES, "web", "default")).object
    assert stored["status"]["loadBalancer"]["ingress"][0]["ip"].startswith("192.168.")


@pytest.mark.cluster(nodes=1)
async def test_an_external_name_backend_gets_a_notice(cluster: SimCluster) -> None:
    await begin(cluster, ingress("web", rule("web.test", ("/", "Prefix", "alias"))))
    await cluster.kubectl.run("create service externalname alias --external-name=web.default.svc.cluster.local")
    await cluster.settle()
    reply = await get(cluster, "web.test")
    assert reply.body == b"kubesim: a backend Service of type ExternalName is not simulated.\n"


@pytest.mark.cluster(nodes=3)
async def test_an_unresponsive_endpoint_is_retried_on_the_next_one(cluster: SimCluster) -> None:
    """While the Pod of a failed node still shows as Ready, requests take 5 s longer but do not fail."""
    await begin(cluster, ingress("web", rule("web.test", ("/", "Prefix", "web"))))
    places = {pod.name.partition("-")[0]: pod.object["spec"]["nodeName"] for pod in cluster.all(PODS)}
    assert places["web"] != places["ingress"]
    cluster.faults.crash(places["web"])
    taken = []
    for _ in range(4):
        began = cluster.sim.clock.now()
        assert (await get(cluster, "web.test")).code == 200
        taken.append(cluster.sim.clock.now() - began)
    assert taken == [5, 5, 5, 5], "with two endpoints every round begins with the dead one"


@pytest.mark.cluster(nodes=1)
async def test_the_controller_itself_returns_404_503_and_308(cluster: SimCluster) -> None:
    """404 means no matching rule, 503 no ready endpoint, and 308 a redirect to HTTPS."""
    tls = ingress("tls", rule("tls.test", ("/a", "Prefix", "web")), tls=[{"hosts": ["tls.test"], "secretName": "x"}])
    other = ingress("other", rule("other.test", ("/", "Prefix", "web")), ingressClassName="somebody-else")
    await begin(cluster, ingress("web", rule("web.test", ("/", "Prefix", "web"))), tls, other)
    assert (await get(cluster, "nobody.test")).code == 404
    assert (await get(cluster, "other.test")).code == 404
    moved = await get(cluster, "tls.test", "/a")
    assert (await get(cluster, "TLS.test", "/no-rule")).code == 308
    assert (moved.outcome, moved.code, moved.headers["location"]) == (ANSWERED, 308, "https://tls.test/a")
    await cluster.kubectl.run("scale deployment web --replicas=0")
    await cluster.settle()
    assert (await get(cluster, "web.test")).code == 503


async def test_the_controller_can_be_patched_on_one_node_and_keeps_the_entries_of_its_config_maps() -> None:
    async with SimCluster(default_nodes(1), seed=1, behavior="plausible") as cluster:
        await Addons(cluster).enable("ingress")
        await cluster.run_for(30)
        for name in ("tcp-services", "udp-services", "ingress-nginx-controller"):
            await cluster.kubectl(f"""-n ingress-nginx patch configmap {name} -p '{{"data": {{"6379": "a/b:1"}}}}'""")
        await cluster.kubectl("-n ingress-nginx set env deployment/ingress-nginx-controller A=b")
        await cluster.run_for(60)
        assert await cluster.kubectl("-n ingress-nginx get pods -o jsonpath={..phase},{..env[0].name}") == "Running,A"

        await Addons(cluster).enable("ingress")
        assert (await cluster.kubectl("-n ingress-nginx get configmaps -o jsonpath={..data}")).count("a/b:1") == 3


def annotated(obj: Object, annotation: str) -> Object:
    name, _, value = annotation.replace("nginx/", "nginx.ingress.kubernetes.io/").partition("=")
    return obj | {"metadata": obj["metadata"] | {"annotations": {name: value}}}


def test_the_path_type_and_the_annotations_determine_the_path_that_the_backend_gets() -> None:
    def check(row: tuple[str, str, str, str, str | None]) -> None:
        path, kind, annotation, requested, received = row
        route = match_route(
            routes_of([annotated(ingress("a", rule("", (path, kind, "a"))), annotation)]), "", requested
        )
        assert (route and route.path_inside(requested)) == received

    rows = [
        ("/a", "Prefix", "nginx/rewrite-target=/", "/a/b", "/"),
        ("/", "Prefix", "nginx/rewrite-target=/", "/a/b", "/a/b"),
        ("/a", "Prefix", "rewrite-target=/", "/a/b", "/a/b"),
        ("/a", "Prefix", "", "/ab", None),
        ("/a", "ImplementationSpecific", "", "/ab", "/ab"),
        ("/a.c", "ImplementationSpecific", "nginx/use-regex=True", "/abc", "/abc"),
        ("/(.*)", "ImplementationSpecific", "nginx/rewrite-target=/?p=$1", "/a?b", "/?p=a&b"),
    ]
    assert_for_each(rows, check)


def test_annotations_also_apply_to_the_default_backend() -> None:
    obj = ingress("a", defaultBackend={"service": {"name": "a", "port": {"number": 443}}})
    assert routes_of([annotated(obj, "nginx/backend-protocol=HTTPS")])[0].backend_tls


@pytest.mark.cluster(nodes=1)
async def test_a_backend_can_name_the_target_port(cluster: SimCluster) -> None:
    await begin(cluster, ingress("web", rule("", ("/", "Prefix", "other"))))
    await cluster.kubectl.run("expose deployment web --name=other --port=8080 --target-port=80")
    await cluster.run_for(1)
    assert (await get(cluster, "web.test")).code == 200


@pytest.mark.cluster(nodes=1)
async def test_the_controller_serves_every_ingress_class_that_names_it(cluster: SimCluster) -> None:
    public = ingress("public", controller="k8s.io/ingress-nginx") | {
        "kind": "IngressClass",
        "metadata": {"name": "public"},
    }
    await begin(cluster, public, ingress("web", rule("", ("/", "Prefix", "web")), ingressClassName="public"))
    assert (await get(cluster, "web.test")).code == 200
    assert "Scheduled for sync" in await cluster.kubectl("get events")
    await cluster.kubectl.run("delete ingressclass public nginx")
    await cluster.run_for(1)
    deciding(cluster.sim, "Ingress default/web", "ingress.class-missing")
    assert (await get(cluster, "web.test")).code == 404


@pytest.mark.cluster(nodes=2)
async def test_the_status_follows_the_nodes_of_the_controller(cluster: SimCluster) -> None:
    await begin(cluster, ingress("web", rule("", ("/", "Prefix", "web"))))
    for replicas in (2, 1):
        await cluster.kubectl.run(f"-n ingress-nginx scale deployment ingress-nginx-controller --replicas={replicas}")
        await cluster.run_for(40)
        nodes = await cluster.kubectl("-n ingress-nginx get pods -o jsonpath={..hostIP}")
        assert (await cluster.kubectl("get ingress -o jsonpath={..ip}")).split() == sorted(nodes.split())
