"""`kubesim service`: every connection is routed by the current rules of kube-proxy."""

import asyncio
import re
from contextlib import closing
from pathlib import Path

import aiohttp
import pytest

from kubesim.addons import Addons
from kubesim.api.errors import NotFoundError
from kubesim.api.resources import PODS, SERVICES
from kubesim.api.session import STDIN, session_pair
from kubesim.cli.cluster.service_ports import Notices
from kubesim.cli.cluster.service_tunnel import listen
from kubesim.cluster import SimCluster
from kubesim.containers.unknown_program import server_notice
from kubesim.serve.control.client import CLOCK_PAUSED, PREFIX, admin_context
from kubesim.serve.control.local_ports import LocalPorts
from kubesim.serve.control.service_tunnel import describe_backends, serve_connection
from kubesim.serve.daemon.control_api import Control
from kubesim.serve.daemon.https_server import HOST, HttpsServer
from kubesim.serve.profiles import certificates
from kubesim.serve.profiles.profile import Profile
from kubesim.sim import Tasks

IMAGE = "gcr.io/google-samples/kubernetes-bootcamp"
REQUEST = b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"


async def deploy(cluster: SimCluster, options: str = "--type=NodePort") -> None:
    await cluster.kubectl.run(f"create deployment hello --image={IMAGE}:v1 --replicas=3")
    await change(cluster, f"expose deployment hello --port=80 --target-port=8080 {options}")


async def change(cluster: SimCluster, command: str) -> None:
    await cluster.kubectl.run(command)
    await cluster.run_for(60)


async def responders(cluster: SimCluster) -> set[str]:
    """The Pods that respond to 30 connections, or the reasons of the failures."""
    found = set()
    for _ in range(30):
        client, server = session_pair()
        client.send(STDIN, REQUEST)
        await serve_connection(cluster, "default/hello", 80, server)
        frame = await client.receive()
        assert frame is not None
        pod = re.search(r"hello-[\w-]+", frame.data.decode())
        found.add(pod[0] if pod else frame.data.decode())
    return found


async def get(port: int) -> bytes:
    reader, writer = await asyncio.open_connection(HOST, port)
    with closing(writer):
        writer.write(REQUEST)
        return await reader.read()


def pods(cluster: SimCluster, node: str = "") -> set[str]:
    return {pod.name for pod in cluster.pods("hello") if node in ("", pod.object["spec"]["nodeName"])}


@pytest.mark.parametrize("options", ["--type=NodePort", "--type=ClusterIP", "--cluster-ip=None"])
async def test_connections_follow_the_endpoints(cluster: SimCluster, options: str) -> None:
    await deploy(cluster, options)
    first = pods(cluster)
    assert await responders(cluster) == first
    await change(cluster, "rollout restart deployment/hello")
    assert await responders(cluster) == pods(cluster) != first
    await change(cluster, "scale deployment/hello --replicas=0")
    assert await responders(cluster) == {"default/hello has no endpoints"}
    await change(cluster, "scale deployment/hello --replicas=3")
    cluster.faults.crash("node-1")
    await cluster.run_for(90)
    assert await responders(cluster) == pods(cluster) - pods(cluster, "node-1")
    cluster.faults.restart("node-1")
    await change(cluster, "delete service hello")
    assert await responders(cluster) == {"the Service default/hello does not exist"}


async def test_session_affinity_keeps_one_pod(cluster: SimCluster) -> None:
    await deploy(cluster, "--type=NodePort --session-affinity=ClientIP")
    (responder,) = await responders(cluster)
    assert responder in pods(cluster)


@pytest.mark.parametrize(
    ("kind", "policy"), [("NodePort", "externalTrafficPolicy"), ("ClusterIP", "internalTrafficPolicy")]
)
async def test_a_local_traffic_policy_stays_on_one_node(cluster: SimCluster, kind: str, policy: str) -> None:
    await cluster.kubectl.run("cordon node-1")
    await deploy(cluster, f"--type={kind}")
    await change(cluster, f"""patch service hello -p '{{"spec": {{"{policy}": "Local"}}}}'""")
    assert await responders(cluster) == pods(cluster, "node-2") != pods(cluster)


async def test_the_local_port_survives_a_failed_connection(
    cluster: SimCluster, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    await deploy(cluster)
    profile = Profile(tmp_path, "lesson")
    profile.folder.mkdir(parents=True)
    certificates.ensure(profile.folder)
    cluster.sim.loop.pace(1.0)
    server = HttpsServer(cluster, Control(cluster), certificates.server_context(profile.folder))
    await server.start(0)
    tunnel = f"https://{HOST}:{server.control_port}{PREFIX}namespaces/default/services/hello/tunnel/80"

    try:
        connector = aiohttp.TCPConnector(ssl=admin_context(profile))
        async with aiohttp.ClientSession(connector=connector) as pool, Tasks("test") as tasks:
            with closing(await listen(pool, tunnel, tasks, Notices())) as local:
                port = local.sockets[0].getsockname()[1]
                await cluster.kubectl.run("delete service hello")
                assert await get(port) == b""
                assert capsys.readouterr().err == "connection failed: the Service default/hello does not exist\n"
                await cluster.kubectl.run("expose deployment hello --port=80 --target-port=8080")
                await cluster.run_for(1.5)
                assert b"Running on: hello-" in await get(port)
                cluster.sim.loop.virtual()
                await change(cluster, "set image deployment/hello *=fragile:1")
                cluster.sim.loop.pace(1.0)
                assert b"hello-" in await get(port)
                assert b"hello-" in await get(port)
                (notice,) = capsys.readouterr().err.splitlines()
                assert "fragile:1 is not simulated" in notice
                assert describe_backends(cluster, "default/hello") == {"isReady": True, "notices": [notice]}
    finally:
        await server.stop()
        cluster.sim.loop.virtual()


@pytest.mark.parametrize(("target", "images"), [(80, []), ("metrics", ["exporter:1"])])
async def test_only_the_target_container_has_a_notice(cluster: SimCluster, target, images: list[str]) -> None:
    containers = [
        {"name": "web", "image": "nginx", "ports": [{"containerPort": 80}]},
        {"name": "exporter", "image": "exporter:1", "ports": [{"name": "metrics", "containerPort": 9113}]},
    ]
    metadata = {"name": "web", "labels": {"app": "web"}}
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {"containers": containers}})
    await change(cluster, f"expose pod web --port=80 --target-port={target}")
    assert describe_backends(cluster, "default/web")["notices"] == list(map(server_notice, images))


async def test_no_addon_has_a_notice_while_it_starts_or_runs(cluster: SimCluster) -> None:
    addons = Addons(cluster)
    await addons.restore(("dns", "metrics-server", "metallb", "ingress"))
    for seconds in (0.1, 0.5, 1, 2, 60):
        await cluster.run_for(seconds)
        notices = {each.key: describe_backends(cluster, each.key)["notices"] for each in cluster.all(SERVICES)}
        assert notices == {key: [] for key in notices}
    assert any(each.namespace == "ingress-nginx" for each in cluster.all(PODS))
    assert describe_backends(cluster, "ingress-nginx/ingress-nginx-controller")["isReady"]


async def test_a_paused_clock_has_a_notice(cluster: SimCluster) -> None:
    await deploy(cluster)
    control = Control(cluster)
    try:
        await control.commands["POST pause"]({})
        assert (await control.commands["GET clock"]({}))["mode"] == "paused"
        assert describe_backends(cluster, "default/hello")["notices"] == [CLOCK_PAUSED]
    finally:
        cluster.sim.loop.virtual()
    assert describe_backends(cluster, "default/hello")["notices"] == []


async def test_the_cluster_keeps_a_local_port_open_while_its_service_exists(cluster: SimCluster) -> None:
    await deploy(cluster)
    cluster.sim.loop.pace(1.0)
    ports = LocalPorts(cluster, log=print)
    try:
        opened = ports.open("default/hello", "80")
        assert ports.open("default/hello", "80") == opened
        port = int(opened["url"].removeprefix(f"http://{HOST}:"))
        assert b"Running on: hello-" in await get(port)
        await cluster.kubectl.run("delete service hello")
        await cluster.run_for(0.01)
        with pytest.raises(ConnectionRefusedError):
            await get(port)
        with pytest.raises(NotFoundError):
            ports.open("default/hello", "80")
    finally:
        await ports.stop()
        cluster.sim.loop.virtual()
