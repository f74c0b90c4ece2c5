"""Sessions, logs and watches over WebSockets, in every sub-protocol that clients speak."""

import asyncio
import base64
import json
from collections.abc import Callable, Coroutine
from typing import Any
from unittest.mock import AsyncMock

import aiohttp
import pytest

from kubesim.api.resources import PODS
from kubesim.api.session import CLOSE, STDIN, Frame, session_pair
from kubesim.apiserver.http import HttpServer
from kubesim.apiserver.http.port_forward import Tunnel
from kubesim.apiserver.http.spdy import Framer
from kubesim.cluster import ADMIN, SimCluster
from kubesim.sim import Tasks, run

POD = "/api/v1/namespaces/default/pods/web"
GET = b"GET / HTTP/1.1\r\nHost: web\r\nConnection: close\r\n\r\n"
Open = Callable[..., Any]


@pytest.fixture
def beside_a_pod() -> Callable[[Callable[[Open], Coroutine[Any, Any, None]]], None]:
    """Runs a test that opens WebSockets to a cluster with the Pod `web`, an nginx."""

    def play(test: Callable[[Open], Coroutine[Any, Any, None]]) -> None:
        async def main() -> None:
            async with SimCluster(nodes=1) as cluster:
                spec = {"containers": [{"name": "web", "image": "nginx"}]}
                await cluster.client.create(PODS, {"metadata": {"name": "web"}, "spec": spec}, "default")
                await cluster.run_for(30)
                cluster.sim.loop.pace(1.0)
                http_server = HttpServer(cluster.apiserver, credentials=lambda _request: ADMIN)
                base = f"http://127.0.0.1:{await http_server.start()}"
                try:
                    async with aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(None)) as session:
                        await test(
                            lambda path, *names, **more: session.ws_connect(base + path, protocols=names, **more)
                        )
                finally:
                    await http_server.stop()
                    cluster.sim.loop.virtual()

        run(main)

    return play


async def messages(socket: Any) -> list[Any]:
    return [message.data async for message in socket]


@pytest.mark.parametrize("name", ["v5.channel.k8s.io", "v4.channel.k8s.io", "channel.k8s.io", ""])
def test_exec_works_with_binary_subprotocols(name: str, beside_a_pod: Any) -> None:
    """Before v4, success sends no status and a failure sends plain text."""

    async def test(open_: Open) -> None:
        for script, said, words in (("echo hi", b"hi\n", b'"Success"'), ("exit 3", b"", b"non-zero exit code")):
            path = f"{POD}/exec?command=sh&command=-c&command={script}&stdout=true"
            async with open_(path, *filter(None, [name])) as socket:
                assert (socket.protocol or "") == name
                first, *heard = await messages(socket)
            assert first == b"\x01", "the connection stands"
            assert b"".join(each[1:] for each in heard if each[0] == 1) == said
            status = b"".join(each[1:] for each in heard if each[0] == 3)
            assert words in status or (status == b"" and not name.startswith("v") and said)

    beside_a_pod(test)


def test_exec_works_with_base64_subprotocols(beside_a_pod: Any) -> None:
    async def test(open_: Open) -> None:
        async with open_(f"{POD}/exec?command=cat&stdin=1&stdout=1", "v4.base64.channel.k8s.io") as socket:
            assert (await socket.receive()).data == "1"
            await socket.send_str("0" + base64.b64encode(b"typed\n").decode())
            assert (await socket.receive()).data == "1" + base64.b64encode(b"typed\n").decode()

    beside_a_pod(test)


def test_closing_the_connection_ends_stdin(beside_a_pod: Any) -> None:
    """v4 cannot close stdin separately, so clients send a file and disconnect. The file must still arrive."""

    async def test(open_: Open) -> None:
        path = f"{POD}/exec?command=sh&command=-c&command="
        async with open_(f"{path}cat>/tmp/sent&stdin=1", "v4.channel.k8s.io") as socket:
            await socket.send_bytes(b"\x00a file\n")
        async with open_(f"{path}cat+/tmp/sent&stdout=1", "v4.channel.k8s.io") as socket:
            assert b"\x01a file\n" in await messages(socket)

    beside_a_pod(test)


def test_ports_are_forwarded_in_pairs_of_channels(beside_a_pod: Any) -> None:
    """Each port has a data channel and an error channel. Both start with the port number."""

    async def test(open_: Open) -> None:
        async with open_(f"{POD}/portforward?ports=81&ports=80", "v4.channel.k8s.io") as socket:
            begins = [(await socket.receive()).data for _ in range(4)]
            assert begins == [b"\x00\x51\x00", b"\x01\x51\x00", b"\x02\x50\x00", b"\x03\x50\x00"]
            await socket.send_bytes(b"\x02" + GET)
            heard = await messages(socket)
        assert b"connection refused" in b"".join(each for each in heard if each[0] == 1)
        assert b"Welcome to nginx!" in b"".join(each for each in heard if each[0] == 2)
        for query in ("", "?ports=0", "?ports=http"):
            with pytest.raises(aiohttp.WSServerHandshakeError) as refused:
                await open_(f"{POD}/portforward{query}", "v4.channel.k8s.io")
            assert refused.value.status == 400

    beside_a_pod(test)


def test_logs_and_watches_work_over_websockets(beside_a_pod: Any) -> None:
    async def test(open_: Open) -> None:
        async with open_(f"{POD}/log") as socket:
            first, *heard = await messages(socket)
            assert first == b""
            assert b"start worker process" in b"".join(heard)
        async with open_(f"{POD}/log?tailLines=1", "base64.binary.k8s.io") as socket:
            assert b"start worker process" in base64.b64decode("".join(await messages(socket)))
        async with open_("/api/v1/namespaces/default/pods?watch=1&timeoutSeconds=1") as socket:
            (event,) = [json.loads(each) for each in await messages(socket)]
            assert (event["type"], event["object"]["metadata"]["name"]) == ("ADDED", "web")

    beside_a_pod(test)


async def test_a_tunnel_forwards_an_end_of_input_that_arrives_before_the_port_is_connected() -> None:
    framer = Framer()
    frames = framer.open(1, {"streamtype": "error", "port": "80"}) + framer.open(
        3, {"streamtype": "data", "port": "80"}
    )
    incoming = asyncio.Queue[bytes]()
    incoming.put_nowait(frames + framer.data(3, b"hi", is_last=True))
    client, pod = session_pair()
    async with Tasks("test") as tasks, asyncio.timeout(1):
        tasks.spawn(Tunnel(AsyncMock(receive=incoming.get), AsyncMock(return_value=client), tasks).serve(), "tunnel")
        assert await pod.receive() == Frame(STDIN, b"hi")
        assert await pod.receive() == Frame(CLOSE, bytes((STDIN,)))


def test_a_followed_log_answers_pings(beside_a_pod: Any) -> None:
    async def test(open_: Open) -> None:
        async with open_(f"{POD}/log?follow=true", autoping=False) as socket, asyncio.timeout(20):
            await socket.ping()
            while (await socket.receive()).type is not aiohttp.WSMsgType.PONG:
                assert not socket.closed

    beside_a_pod(test)
