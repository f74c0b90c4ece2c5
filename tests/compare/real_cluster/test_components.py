"""Our components against an API server over HTTP: composition, options and reporting."""

import asyncio
import re
from collections.abc import Callable, Coroutine
from pathlib import Path
from typing import Any

import pytest

from kubesim.api.errors import ForbiddenError, NotFoundError
from kubesim.api.resources import CONFIG_MAPS, DEPLOYMENTS, ENDPOINT_SLICES, LEASES, PODS, SERVICES
from kubesim.api.stored import Stored
from kubesim.api.wire import ClientCertificate, Options, Request, Response
from kubesim.apiserver import ApiServer
from kubesim.apiserver.http import HttpServer
from kubesim.client.client import Client
from kubesim.client.http import HttpTransport
from kubesim.client.kubeconfig import Access
from kubesim.compare.real_cluster import components
from kubesim.compare.real_cluster.cluster_time import ServerVersion, get_server_version, skew_warning, version_of
from kubesim.compare.real_cluster.errors import RealClusterError
from kubesim.compare.real_cluster.reporting_transport import ReportingTransport
from kubesim.controllers.manager import ALL_CONTROLLERS, ALLOCATING_CONTROLLERS
from kubesim.etcd import Member
from kubesim.kubelet import NodeConfig
from kubesim.proxy import ProxyConfig
from kubesim.sim import Simulation, Tasks
from kubesim.sim.real_time import run_in_wall_time

ADMIN = ClientCertificate("kubernetes-admin", ("system:masters",))
DEPLOYMENT = {
    "apiVersion": "apps/v1",
    "kind": "Deployment",
    "metadata": {"name": "web", "namespace": "default"},
    "spec": {
        "replicas": 3,
        "selector": {"matchLabels": {"app": "web"}},
        "template": {
            "metadata": {"labels": {"app": "web"}},
            "spec": {"containers": [{"name": "web", "image": "nginx"}], "terminationGracePeriodSeconds": 0},
        },
    },
}


@pytest.fixture
def served() -> Callable[[Callable[[Simulation, HttpTransport], Coroutine[Any, Any, None]]], None]:
    """Runs a test with a transport to an apiserver that has no other component."""

    def play(test: Callable[[Simulation, HttpTransport], Coroutine[Any, Any, None]]) -> None:
        async def main(sim: Simulation) -> None:
            server = ApiServer(sim, Member(sim))
            await server.start()
            http_server = HttpServer(server, credentials=lambda _: ADMIN)
            transport = HttpTransport(Access("main", "c", "u", f"http://127.0.0.1:{await http_server.start()}"))
            try:
                await test(sim, transport)
            finally:
                await transport.close()
                await http_server.stop()
                await server.stop()

        run_in_wall_time(main)

    return play


def test_scheduler_controllers_and_kubelet_make_a_deployment_run_over_http(served: Any) -> None:
    told: list[str] = []

    async def test(sim: Simulation, transport: HttpTransport) -> None:
        watched = ReportingTransport(transport, lambda event, **fields: told.append(f"{event} {fields['object']}"))
        client = Client(transport, "tester")
        node = components.Node(sim, watched, NodeConfig("node-1"), "hollow")
        manager = components.controller_manager(
            sim, watched, components.chosen_controllers("*", signs_tokens=False),
            trust=components.trust_without_key("CA"), leader_elect=False, host="here",
        )  # fmt: skip
        scheduler = components.scheduler(sim, watched, None, leader_elect=False, host="here")
        stream = await client.watch(PODS, "default", Options(resource_version="0"))
        async with Tasks("test") as tasks:
            tasks.spawn(node.runtime.run(), "runtime")
            for name, run in (
                ("kubelet", node.run_kubelet),
                ("manager", manager().run),
                ("scheduler", scheduler().run),
            ):
                tasks.spawn(run(), name)
            await client.create(DEPLOYMENTS, DEPLOYMENT)
            running: set[str] = set()
            while len(running) < 3:
                for event in await stream.next():
                    if event.stored.object["status"]["phase"] == "Running":
                        running.add(event.stored.name)
            authority = await client.get(CONFIG_MAPS, "kube-root-ca.crt", "default")
            assert authority.object["data"] == {"ca.crt": "CA"}
            await node.shutdown()

    served(test)
    assert "wrote deployments.apps/default/web/status" in told
    assert sum(line.endswith("/binding") for line in told) == 3
    assert not [line for line in told if "leases" in line or "events" in line]


def test_kube_proxy_writes_its_rules_over_http(served: Any, tmp_path: Path) -> None:
    told: list[dict[str, Any]] = []
    about = {"name": "web", "namespace": "default", "labels": {"kubernetes.io/service-name": "web"}}
    port = {"name": "", "port": 80, "protocol": "TCP"}
    service = {"apiVersion": "v1", "kind": "Service", "metadata": about, "spec": {"ports": [port]}}
    endpoint = {"addresses": ["10.244.1.5"], "conditions": {"ready": True}}
    slice_ = {"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "metadata": about, "addressType": "IPv4",
              "endpoints": [endpoint], "ports": [port]}  # fmt: skip

    async def test(sim: Simulation, transport: HttpTransport) -> None:
        node = NodeConfig("node-1")
        sim.add_host(node.name, node.internal_ip())
        changed = asyncio.Event()

        def tell(_: str, **fields: Any) -> None:
            told.append(fields)
            if len(told) > 1:
                changed.set()

        config = ProxyConfig(mode="nftables", min_sync_seconds=0.1)
        proxy = components.Proxy(sim, transport, node, config, tell, tmp_path / "rules")
        client = Client(transport, "tester")
        async with Tasks("test") as tasks:
            tasks.spawn(proxy.run(), "proxy")
            await client.create(SERVICES, service)
            await client.create(ENDPOINT_SLICES, slice_)
            while "10.244.1.5" not in (tmp_path / "rules").read_text() if (tmp_path / "rules").exists() else True:
                changed.clear()
                await changed.wait()

    served(test)
    assert told[0]["node"] == "node-1"


def test_controllers_are_selected_as_by_the_kube_controller_manager_flag() -> None:
    """`*` enables all, a name enables one and a minus disables one. Old names still work."""
    chosen = components.chosen_controllers
    assert [kind.name for kind in chosen("deployment,replicaset-controller", signs_tokens=True)] == [
        "deployment-controller", "replicaset-controller",
    ]  # fmt: skip
    names = [kind.name for kind in chosen("*,-nodelifecycle", signs_tokens=True)]
    assert len(names) == len(ALL_CONTROLLERS) - 1
    assert "node-lifecycle-controller" not in names
    assert "serviceaccount-token-controller" not in [kind.name for kind in chosen("*", signs_tokens=False)]
    with pytest.raises(RealClusterError, match=r'^"nonsense" is not in the list of known controllers: '):
        chosen("*,-nonsense", signs_tokens=True)


def test_the_root_ca_publisher_is_disabled_without_a_ca() -> None:
    """Otherwise it would publish an empty ca.crt in every namespace."""
    names = [kind.name for kind in components.chosen_controllers("*", signs_tokens=True, knows_authority=False)]
    assert "root-ca-certificate-publisher-controller" not in names


@pytest.mark.parametrize(("kernel", "refused"), [("6.8.0-kubesim", False), ("6.1.0-18-amd64", True)])
async def test_a_simulated_kubelet_refuses_the_name_of_a_real_node(kernel: str, refused: bool) -> None:
    """Two kubelets with the same node name would conflict and disrupt the real node's Pods."""
    node = {"metadata": {"name": "n"}, "status": {"nodeInfo": {"kernelVersion": kernel}}}
    client = Client(Answering(node), "t")
    if not refused:
        await components.refuse_real_nodes(client, ["n"])
        return
    with pytest.raises(
        RealClusterError, match=r'^"n" is an existing node that kubesim does not manage \(kernel 6.1.0-18-amd64\)'
    ):
        await components.refuse_real_nodes(client, ["n"])


def test_every_controller_alias_refers_to_an_existing_controller() -> None:
    names = {kind.name for kind in ALLOCATING_CONTROLLERS}
    assert set(components.ALIASES.values()) <= names


def test_taints_are_parsed_in_the_format_of_the_kubelet_flag() -> None:
    assert components.taint_of("a/b=c:NoSchedule") == {"key": "a/b", "value": "c", "effect": "NoSchedule"}
    assert components.taint_of("a:NoExecute") == {"key": "a", "effect": "NoExecute"}
    with pytest.raises(RealClusterError, match=r'^"a=b" is not a valid taint; '):
        components.taint_of("a=b")


class Answering:
    """A transport that knows one object."""

    def __init__(self, obj: dict[str, Any]) -> None:
        self.obj = obj

    async def request(self, request: Request) -> Response:
        return Response(stored=Stored(1, self.obj))

    async def watch(self, request: Request) -> Any:
        raise AssertionError

    async def connect(self, request: Request) -> Any:
        raise AssertionError


class Refusing:
    """A transport that raises what it is told to."""

    def __init__(self, error: Exception | None = None) -> None:
        self.error = error

    async def request(self, request: Request) -> Response:
        if self.error is not None:
            raise self.error
        return Response(stored=Stored(1, {"metadata": {"name": request.name or "made"}}))

    async def watch(self, request: Request) -> Any:
        assert self.error is not None
        raise self.error

    async def connect(self, request: Request) -> Any:
        raise AssertionError


async def test_listing_a_kind_that_is_not_served_returns_no_objects() -> None:
    """On an older cluster, a component must not wait forever for the list of a newer kind."""
    client = Client(
        ReportingTransport(Refusing(NotFoundError("the server could not find the requested resource")), print), "t"
    )
    assert not (await client.list(PODS)).items
    with pytest.raises(NotFoundError):
        await client.get(PODS, "a", "b")


async def test_a_forbidden_request_is_reported() -> None:
    told: list[tuple[str, str]] = []

    def tell(event: str, **fields: str) -> None:
        told.append((event, fields["why"]))

    client = Client(ReportingTransport(Refusing(ForbiddenError("pods is forbidden: no")), tell), "t")
    for ask in (client.list(PODS), client.watch(PODS)):
        with pytest.raises(ForbiddenError):
            await ask
    assert told == [("refused", "pods is forbidden: no")] * 2


async def test_lease_writes_are_not_reported() -> None:
    told: list[str] = []
    client = Client(ReportingTransport(Refusing(), lambda _, **fields: told.append(fields["object"])), "t")
    await client.create(LEASES, {"metadata": {"name": "a"}}, "b")
    await client.create(PODS, {"metadata": {}}, "b")
    assert told == ["pods/b/made"]


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("v1.37.2", ""),
        ("v1.37.0+k3s1", ""),
        (
            "v1.35.9",
            "^the cluster is v1.35.9, older than the version that kubesim emulates .*: "
            "some messages and behavior may differ$",
        ),
        ("v1.34.1", "^the cluster is v1.34.1, older "),
        ("v1.38.0-alpha.1", "^the cluster is v1.38.0-alpha.1, newer than the version that kubesim emulates "),
    ],
)
def test_a_small_version_skew_causes_a_warning(text: str, words: str) -> None:
    warning = skew_warning(version_of({"gitVersion": text}, "x"))
    assert re.search(words, warning) if words else not warning


@pytest.mark.parametrize("text", ["v1.33.0", "v1.41.0", "v2.0.0"])
def test_a_large_version_skew_is_rejected_unless_allowed(text: str) -> None:
    version = version_of({"gitVersion": text}, "x")
    with pytest.raises(RealClusterError, match=r"by more than 3 minor releases; use --any-version to continue anyway$"):
        skew_warning(version)
    assert skew_warning(version, any_version=True).endswith("some messages and behavior may differ")


def test_the_server_must_be_reachable_and_report_its_version(served: Any) -> None:
    async def test(sim: Simulation, transport: HttpTransport) -> None:
        assert await get_server_version(transport) == ServerVersion("v1.37.0", 1, 37, is_kubesim=True)

    served(test)
    with pytest.raises(RealClusterError, match=r"^x does not report its version$"):
        version_of({"a": 1}, "x")

    async def nobody(_: Simulation) -> None:
        transport = HttpTransport(Access("main", "c", "u", "https://127.0.0.1:1"))
        with pytest.raises(
            RealClusterError, match=r'^the cluster of context "main" \(https://127.0.0.1:1\) cannot be '
        ):
            await get_server_version(transport)
        await transport.close()

    run_in_wall_time(nobody)


def test_controllers_can_be_chosen_by_their_older_names() -> None:
    names = "attachdetach,ephemeral-volume,nodeipam,persistentvolume-expander,ttl"
    assert len(components.chosen_controllers(names, signs_tokens=False, allocates=True)) == 5
