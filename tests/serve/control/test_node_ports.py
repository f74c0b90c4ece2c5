"""The node ports that a cluster of `kubesim minikube-env` keeps open on 127.0.0.1."""

import asyncio
import gc
import os
import socket
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing

import pytest

from kubesim.api.resources import SERVICES
from kubesim.api.wire import Request, Response
from kubesim.cluster import SimCluster
from kubesim.serve.control import node_ports
from kubesim.serve.control.node_ports import NodePorts
from kubesim.sim.loop import CANCELLED_TIMERS_MAX

HOST = "127.0.0.1"
REQUESTS = 600


def listen_on_a_node_port() -> socket.socket:
    """Each process begins at another number, so that parallel tests do not choose the same port."""
    for number in range(30000 + os.getpid() % 250 * 10, 32768):
        try:
            return socket.create_server((HOST, number))
        except OSError:
            continue
    raise AssertionError("no node port is free")


def free_node_port() -> int:
    with listen_on_a_node_port() as taken:
        return int(taken.getsockname()[1])


async def deploy(cluster: SimCluster, number: int) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx")
    await cluster.kubectl.run(f"create service nodeport web --tcp=80:80 --node-port={number}")
    await cluster.run_for(60)


@asynccontextmanager
async def following(cluster: SimCluster) -> AsyncIterator[NodePorts]:
    ports = NodePorts(cluster, log=lambda *_, **__: None)
    await ports.start()
    try:
        yield ports
    finally:
        await ports.stop()


async def get(cluster: SimCluster, number: int) -> bytes:
    cluster.sim.loop.pace(1.0)
    try:
        reader, writer = await asyncio.open_connection(HOST, number)
        with closing(writer):
            writer.write(b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
            return await reader.read()
    finally:
        cluster.sim.loop.virtual()


async def change(cluster: SimCluster, *commands: str) -> None:
    for command in commands:
        await cluster.kubectl.run(command)
    await cluster.run_for(60)


def is_free(number: int) -> bool:
    try:
        socket.create_server((HOST, number)).close()
    except OSError:
        return False
    return True


async def test_a_port_follows_its_service(cluster: SimCluster) -> None:
    first = free_node_port()
    await deploy(cluster, first)
    async with following(cluster) as ports:
        assert b"Welcome to nginx" in await get(cluster, first)
        second = free_node_port()
        await change(cluster, f"""patch service web -p '{{"spec":{{"ports":[{{"port":80,"nodePort":{second}}}]}}}}'""")
        assert is_free(first)
        assert b"Welcome to nginx" in await get(cluster, second)
        await change(cluster, "delete service web", f"create service nodeport next --tcp=80 --node-port={second}")
        assert await ports.describe() == [
            {"service": "default/next", "nodePort": second, "url": f"http://{HOST}:{second}", "notice": ""}
        ]
    assert is_free(second)


async def test_curl_sees_which_image_is_not_simulated(cluster: SimCluster) -> None:
    number = free_node_port()
    await deploy(cluster, number)
    await change(cluster, "set image deployment/web nginx=team/shop:2")
    async with following(cluster):
        name, notice = (await get(cluster, number)).decode().partition("\r\n\r\n")[2].splitlines()
    assert name.startswith("web-")
    assert "the image team/shop:2 is not simulated" in notice


async def test_a_connection_that_the_first_node_cannot_serve_is_reset(cluster: SimCluster) -> None:
    number = free_node_port()
    await cluster.kubectl.run("cordon node-1")
    await deploy(cluster, number)
    policy = """patch service web -p '{"spec": {"externalTrafficPolicy": "%s"}}'"""
    async with following(cluster):
        for fault, repair in [
            (policy % "Local", policy % "Cluster"),
            ("scale deployment web --replicas=0", "scale deployment web --replicas=1"),
        ]:
            await change(cluster, fault)
            with pytest.raises(ConnectionResetError):
                await get(cluster, number)
            await change(cluster, repair)
            assert b"Welcome to nginx" in await get(cluster, number)
        cluster.faults.crash("node-1")
        with pytest.raises(ConnectionResetError):
            await get(cluster, number)
        cluster.faults.restart("node-1")


async def test_a_port_in_use_is_reported_replaced_and_tried_again(cluster: SimCluster) -> None:
    with listen_on_a_node_port() as other:
        number = other.getsockname()[1]
        await deploy(cluster, number)
        async with following(cluster) as ports:
            (state,) = await ports.describe()
            replacement = int(state["url"].rpartition(":")[2])
            assert state["notice"] == (
                f"{HOST}:{number} does not reach the Service default/web: another program or cluster uses that port. "
                f"Use http://{HOST}:{replacement}"
            )

            async def ask(_: Request) -> Response:
                return Response(stored=cluster.get(SERVICES, "default/web"))

            written = await ports.open_before_response(ask, Request("patch", SERVICES))
            assert written.warnings == (f"kubesim: {state['notice']}",)
            assert (await ports.open_before_response(ask, Request("get", SERVICES))).warnings == ()
            other.close()
            assert await ports.describe() == [state | {"url": f"http://{HOST}:{number}", "notice": ""}]
            for port in (number, replacement):
                assert b"Welcome to nginx" in await get(cluster, port)


async def test_the_ports_leave_file_descriptors_for_the_api_server(
    cluster: SimCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(node_ports, "raise_open_files_limit", lambda _: 0)
    await deploy(cluster, free_node_port())
    async with following(cluster) as ports:
        (state,) = await ports.describe()
        assert state["url"] == ""
        assert state["notice"].endswith("too many ports are open. Use `minikube service web -n default`")


async def test_a_pod_that_uses_the_loopback_address_gets_a_notice(cluster: SimCluster) -> None:
    number = free_node_port()
    await deploy(cluster, number)

    async def errors(port: int) -> str:
        return (await cluster.kubectl(f"exec deploy/web -- curl -sS {HOST}:{port}", check=False)).stderr

    assert "kubesim:" not in await errors(number)
    async with following(cluster):
        address = (await errors(number)).partition("use the node's address: ")[2].split()[0]
        assert "Welcome to nginx" in await cluster.kubectl(f"exec deploy/web -- curl -s {address}")
        assert "kubesim:" not in await errors(81)


async def test_a_request_leaves_no_objects_behind(cluster: SimCluster) -> None:
    """Its line in the access log is only text."""
    number = free_node_port()
    await deploy(cluster, number)

    async def objects_after(requests: int) -> int:
        for _ in range(requests):
            await get(cluster, number)
        gc.collect()
        return len(gc.get_objects())

    async with following(cluster):
        before = await objects_after(CANCELLED_TIMERS_MAX)
        assert await objects_after(REQUESTS) - before < REQUESTS
