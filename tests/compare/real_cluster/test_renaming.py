"""Mapping a scenario's names to those of a real cluster, and the guard that restricts writes."""

from typing import Any

import pytest

from kubesim.api.errors import ForbiddenError
from kubesim.api.resources import EVENTS, LEASES, NAMESPACES, NODES, PODS, PRIORITY_CLASSES
from kubesim.api.stored import Stored
from kubesim.api.wire import Options, Request, Response
from kubesim.client.client import Client
from kubesim.compare.real_cluster.fitting import node_map
from kubesim.compare.real_cluster.renaming import RenamedTransport, Renaming, Substitutions
from kubesim.scenario.spec.replay import StandIn

NODES_OF = {"node-1": "minikube", "node-2": "minikube-m02"}
OURS = "kubesim-x-abc12"


class Echo:
    """A transport that keeps what it is asked, and answers with an object of the cluster's."""

    def __init__(self, obj: dict[str, Any] | None = None) -> None:
        self.asked: list[Request] = []
        self.obj = obj or {"metadata": {"name": "made", "namespace": OURS}}

    async def request(self, request: Request) -> Response:
        self.asked.append(request)
        stored = Stored(7, self.obj)
        return Response(items=[stored]) if request.verb == "list" else Response(stored=stored)

    async def watch(self, request: Request) -> Any:
        raise AssertionError

    async def connect(self, request: Request) -> Any:
        raise AssertionError


def client_of(echo: Echo, *, may_disrupt: bool = False, namespace: str = OURS) -> Client:
    return Client(RenamedTransport(echo, NODES_OF, namespace, "x-abc12", may_disrupt=may_disrupt), "tester")


def test_whole_words_are_renamed_in_a_single_pass() -> None:
    """minikube is a prefix of minikube-m02, and node-1 is a prefix of node-10."""
    there = Renaming({"node-1": "node-2", "node-2": "node-1"})
    assert there.text("node-1, node-2 and node-10 (kubelet/node-1).") == "node-2, node-1 and node-10 (kubelet/node-2)."
    back = Renaming({"minikube": "node-1", "minikube-m02": "node-2"})
    assert back.text("minikube-m02 minikube k8s-minikube") == "node-2 node-1 k8s-minikube"
    same = {"a": 1}
    assert Renaming({}).json(same) is same


def test_a_name_is_not_renamed_inside_a_domain_name() -> None:
    back = Renaming({"minikube": "node-2"})
    assert back.json({"minikube.k8s.io/name": "minikube"}) == {"minikube.k8s.io/name": "node-2"}
    assert back.text("host.minikube.internal is on minikube.") == "host.minikube.internal is on node-2."


async def test_substituted_images_namespaces_and_requests_exist_only_on_the_real_cluster() -> None:
    stand_ins = {"example.com/app:1": StandIn(image="busybox:1.36", command=["sleep", "3"])}
    substitutions = Substitutions({"team": f"{OURS}-team"}, stand_ins, cpu_percent=50)
    images = ["busybox:1.36", "docker.io/library/busybox:1.36"]
    echo = Echo({"metadata": {"name": "team", "namespace": f"{OURS}-team"}, "images": images})
    client = Client(RenamedTransport(echo, {}, OURS, "x", may_disrupt=False, substitutions=substitutions), "tester")
    container = {"image": "example.com/app:1", "resources": {"requests": {"cpu": "1", "memory": "1Gi"}}}
    await client.create(NAMESPACES, {"metadata": {"name": "team"}})
    pod = await client.create(PODS, {"metadata": {"name": "team"}, "spec": {"containers": [container]}}, "team")
    await client.merge_patch(NAMESPACES, "default", {"metadata": {"labels": {"a": "b"}}})
    assert pod.object == {"metadata": {"name": "team", "namespace": "team"}, "images": ["example.com/app:1"] * 2}
    namespace, created, labeled = echo.asked
    assert (namespace.body["metadata"]["name"], created.namespace) == (f"{OURS}-team", f"{OURS}-team")
    assert created.body["metadata"] == {"name": "team"}
    assert created.body["spec"]["containers"] == [
        {
            "image": "busybox:1.36",
            "command": ["sleep", "3"],
            "resources": {"requests": {"cpu": "500m", "memory": "1Gi"}},
        }
    ]
    assert labeled.name == OURS
    with pytest.raises(ForbiddenError, match="holds its journal"):
        await client.delete(NAMESPACES, "default")
    with pytest.raises(ForbiddenError, match="--allow-disruption"):
        await client.delete(NAMESPACES, "kube-system")


async def test_the_default_namespace_maps_to_the_namespace_of_the_run() -> None:
    about = {"name": "e", "namespace": OURS}
    echo = Echo({"metadata": about, "message": f"Successfully assigned {OURS}/web to minikube-m02"})
    client = client_of(echo)
    body = {"metadata": {"namespace": "default"}, "spec": {"nodeName": "node-2", "serviceAccountName": "default"}}
    made = await client.create(PODS, body, "default")
    assert made.object["metadata"]["namespace"] == "default"
    assert made.object["message"] == "Successfully assigned default/web to node-2"
    (asked,) = echo.asked
    assert asked.namespace == OURS
    assert asked.body == {
        "metadata": {"namespace": OURS}, "spec": {"nodeName": "minikube-m02", "serviceAccountName": "default"},
    }  # fmt: skip


async def test_a_scenario_sees_its_namespace_the_nodes_and_their_leases() -> None:
    echo = Echo()
    client = client_of(echo)
    await client.list(PODS, options=Options(field_selector="spec.nodeName=node-2"))
    await client.list(LEASES)
    await client.list(NAMESPACES)
    await client.get(NODES, "node-2")
    await client.list(EVENTS, "kube-node-lease")
    assert [(each.namespace, each.name, each.options.field_selector) for each in echo.asked] == [
        (OURS, "", "spec.nodeName=minikube-m02"),
        ("kube-node-lease", "", ""),
        ("", "", f"metadata.name={OURS}"),
        ("", "minikube-m02", ""),
        ("kube-node-lease", "", ""),
    ]


async def test_writes_outside_the_namespace_of_the_run_are_rejected() -> None:
    """The guard is in the transport, so it catches mistakes in every layer above it."""
    echo = Echo()
    client = client_of(echo)
    with pytest.raises(ForbiddenError, match='not to "kube-system"'):
        await client.delete(PODS, "a", "kube-system")
    with pytest.raises(ForbiddenError, match="cluster-wide changes need --allow-disruption"):
        await client.merge_patch(NODES, "node-1", {"spec": {"unschedulable": True}})
    with pytest.raises(ForbiddenError, match="this connection is read-only"):
        await client_of(echo, namespace="").create(PODS, {"metadata": {}}, "default")
    assert not echo.asked


async def test_an_allowed_cluster_scoped_object_gets_the_label_of_the_run() -> None:
    """Cleanup finds the object by this label."""
    echo = Echo()
    await client_of(echo, may_disrupt=True).create(PRIORITY_CLASSES, {"metadata": {"name": "high"}})
    assert echo.asked[0].body["metadata"] == {"name": "high", "labels": {"kubesim.dev/run": "x-abc12"}}


def node(name: str, *, control_plane: bool = False) -> dict[str, Any]:
    labels = {"node-role.kubernetes.io/control-plane": ""} if control_plane else {}
    return {"metadata": {"name": name, "labels": labels}}


def test_scenario_nodes_are_mapped_to_workers_first() -> None:
    """A scenario that crashes node-1 should not crash the control plane."""
    nodes = [node("kind-control-plane", control_plane=True), node("kind-worker2"), node("kind-worker")]
    assert node_map(["node-1", "node-2", "node-3"], nodes) == {
        "node-1": "kind-worker", "node-2": "kind-worker2", "node-3": "kind-control-plane",
    }  # fmt: skip
    assert node_map(["node-1", "node-2"], [node("node-2"), node("node-1"), node("a")]) == {
        "node-1": "node-1", "node-2": "node-2",
    }  # fmt: skip
    assert node_map(["node-1", "node-2"], [node("only")]) == {"node-1": "only"}


async def test_a_recorded_namespace_may_be_named_like_its_application() -> None:
    def objects(namespace: str) -> dict[str, Any]:
        message = f"Successfully assigned {namespace}/redis, redis_{namespace}(1), redis.{namespace}.svc"
        return {"metadata": {"name": "redis", "namespace": namespace}, "image": "redis/redis:7", "message": message}

    transport = RenamedTransport(Echo(objects("redis")), {}, "redis", "", may_disrupt=False, read_only=True)
    assert (await Client(transport, "tester").get(PODS, "redis", "default")).object == objects("default")


def test_a_selector_for_the_default_namespace_selects_that_of_the_run() -> None:
    def selector(name: str) -> dict[str, Any]:
        key = "kubernetes.io/metadata.name"
        expressions = [{"key": key, "values": [name]}, {"key": "tier", "values": ["default"]}]
        return {"matchLabels": {key: name}, "matchExpressions": expressions}

    assert RenamedTransport(Echo(), {}, OURS, "x", may_disrupt=False).substituted(selector("default")) == selector(OURS)


async def test_exec_is_limited_to_the_namespaces_of_the_run() -> None:
    with pytest.raises(ForbiddenError, match='not to "shop"'):
        await client_of(Echo()).execute("db", ["true"], "shop")


async def test_listing_the_namespace_of_node_leases_does_not_make_the_real_one_writable() -> None:
    echo = Echo()
    listed = Substitutions({"kube-node-lease": f"{OURS}-leases"})
    transport = RenamedTransport(echo, {}, OURS, "x", may_disrupt=False, substitutions=listed)
    await Client(transport, "tester").delete(LEASES, "node-1", "kube-node-lease")
    assert echo.asked[0].namespace == f"{OURS}-leases"


def test_the_names_of_services_and_service_accounts_get_the_replays_namespace() -> None:
    transport = RenamedTransport(Echo(), NODES_OF, OURS, "x-abc12", may_disrupt=False)
    for text in ("http://web.default.svc.cluster.local", "system:serviceaccount:default:app"):
        assert transport.substituted(text) == text.replace("default", OURS)
    for text in ("https://kubernetes.default.svc", "web.other.svc", "system:serviceaccount:other:default"):
        assert transport.substituted(text) == text
