"""Limits of the HTTP server: bodies, nesting, invalid selectors and options, and clients that do not read."""

import asyncio
import base64
import gzip
import io
import json
import socket
import ssl
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from aiohttp import web

from kubesim.apiserver.http.idle_connections import IDLE_SECONDS_MAX, IdleConnections
from kubesim.apiserver.http.listener import STUCK_CHECKS_MAX, SlowReaders, unsent_bytes
from kubesim.serve.profiles import certificates
from kubesim.sim import run
from kubesim.sim.wall_timers import WallTimers

CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"
JSON = {"Content-Type": "application/json"}
MUCH_BYTES = 64 << 20  # More than the buffers of two sockets hold.


async def revision(http: Any) -> str:
    found: str = (await http.get(f"{CONFIG_MAPS}?limit=1"))["metadata"]["resourceVersion"]
    return found


@pytest.mark.parametrize(
    ("body", "media", "code", "words"),
    [
        (b"x" * (3 * 1024 * 1024 + 1), "application/json", 413, "Request entity too large: limit is 3145728"),
        (b'{"a":' * 10_000 + b"1" + b"}" * 10_000, "application/json", 400, "json parse error"),
        (b"[" * 201 + b"]" * 201, "application/json", 400, "exceeded max depth"),
        (b"[" * 10_000 + b"]" * 10_000, "application/yaml", 400, "exceeded max depth"),
        (b"a: &a [x]\nb: *a", "application/yaml", 400, "aliases are not supported"),
        (b'{"data":{"a":"\\ud800"}}', "application/json", 400, "json parse error"),
        (b"\xff\xfe", "application/json", 400, "json parse error"),
        (b"[]", "application/json", 400, "the object provided is unrecognized (must be of type ConfigMap)"),
        (b"[]", "", 400, "the object provided is unrecognized (must be of type ConfigMap)"),
        (b"k8s\x00\xff\xff", "application/vnd.kubernetes.protobuf", 400, "the object provided is unrecognized"),
        (b"\xa1aa\x01", "application/cbor", 415, "the body of the request was in an unknown format"),
        (b"{}", "text/plain", 415, "the body of the request was in an unknown format"),
    ],
)
def test_a_body_that_is_not_an_object_is_rejected(served: Any, body: bytes, media: str, code: int, words: str) -> None:
    async def test(http: Any) -> None:
        before = await revision(http)
        found, status = await http.call("POST", CONFIG_MAPS, data=io.BytesIO(body), headers={"Content-Type": media})
        assert (found, status["kind"]) == (code, "Status")
        assert words in status["message"]
        assert await revision(http) == before

    served(test)


def test_a_compressed_body_is_not_decompressed(served: Any) -> None:
    """The real API server does not support compressed requests, so decompression bombs are not possible."""

    async def test(http: Any) -> None:
        body = gzip.compress(b"[" + b"0," * 10_000_000 + b"0]")
        headers = {**JSON, "Content-Encoding": "gzip"}
        code, status = await http.call("POST", CONFIG_MAPS, data=body, headers=headers)
        assert (code, status["reason"]) == (400, "BadRequest")

    served(test)


@pytest.mark.parametrize(
    ("query", "words"),
    [
        ("resourceVersion=abc", 'invalid resource version: resourceVersion: Invalid value: "abc": strconv.ParseUint'),
        ("resourceVersion=99999999999999999999", "value out of range"),
        (f"resourceVersion={'9' * 5000}", "value out of range"),
        ("limit=x", 'strconv.ParseInt: parsing "x": invalid syntax'),
        ("limit=%EF%BC%91", "invalid syntax"),
        ("continue=%21", "invalid continue token: continue key is not valid"),
        (
            "continue=" + base64.urlsafe_b64encode(b'{"v":"meta.k8s.io/v1","rv":0,"start":"x"}').decode().rstrip("="),
            "start resource",
        ),
        (
            "continue=" + base64.urlsafe_b64encode(b'{"v":"v9","rv":1,"start":"x"}').decode().rstrip("="),
            "does not recognize",
        ),
        (
            "continue=" + base64.urlsafe_b64encode(b'{"v":"meta.k8s.io/v1","rv":1e9,"start":[]}').decode().rstrip("="),
            "continue key is not valid",
        ),
        ("labelSelector=a+in+(", "found"),
        ("fieldSelector=spec.nope%3D1", "spec.nope"),
    ],
)
def test_invalid_list_options_are_rejected(served: Any, query: str, words: str) -> None:
    async def test(http: Any) -> None:
        code, status = await http.call("GET", f"{CONFIG_MAPS}?{query}")
        assert code == 400
        assert words in status["message"]

    served(test)


def test_a_negative_limit_means_no_limit(served: Any) -> None:
    async def test(http: Any) -> None:
        await http.call("POST", CONFIG_MAPS, {"metadata": {"name": "a"}})
        found = await http.get(f"{CONFIG_MAPS}?limit=-1")
        assert [item["metadata"]["name"] for item in found["items"]] == ["a"]

    served(test)


@pytest.mark.parametrize(
    "operations",
    [
        [{"op": "add", "path": "/data", "value": {"a": "b" * 1000}}]
        + [{"op": "copy", "from": "/data", "path": f"/data/x{number}"} for number in range(40)],  # Doubles each time.
        [{"op": "add", "path": "/data" + "/a" * depth, "value": {"a": {}}} for depth in range(600)],
        [{"op": "add"}],
    ],
)
def test_the_size_and_depth_of_a_json_patch_result_are_limited(served: Any, operations: list[Any]) -> None:
    async def test(http: Any) -> None:
        await http.call("POST", CONFIG_MAPS, {"metadata": {"name": "a"}})
        before = await revision(http)
        headers = {"Content-Type": "application/json-patch+json"}
        code, status = await http.call(
            "PATCH", f"{CONFIG_MAPS}/a", data=io.BytesIO(json.dumps(operations).encode()), headers=headers
        )
        assert (code, status["message"]) == (422, "the server rejected our request due to an error in our request")
        assert await revision(http) == before

    served(test)


def test_a_forbidden_request_is_rejected_before_its_body_is_decoded(served: Any) -> None:
    async def test(http: Any) -> None:
        headers = {**JSON, "Nobody": "yes"}
        code, status = await http.call("POST", CONFIG_MAPS, data=b"{not json", headers=headers)
        assert (code, status["reason"]) == (403, "Forbidden")

    served(test)


def test_a_rejected_request_leaves_the_connection_usable(served: Any) -> None:
    """The server reads the whole body of a rejected request. Otherwise the client sees a broken connection."""

    async def test(http: Any) -> None:
        for _ in range(3):
            code, _ = await http.call("PATCH", f"{CONFIG_MAPS}/a?timeoutSeconds=x", data=b"x" * 500_000, headers=JSON)
            assert code == 400
        assert len(http.session.connector._conns) == 1

    served(test)


def test_an_anonymous_user_sees_only_version_and_health(served: Any) -> None:
    async def test(http: Any) -> None:
        nobody = {"Nobody": "yes"}
        for path in ("/version", "/healthz", "/livez", "/readyz"):
            async with http.session.get(http.base + path, headers=nobody) as response:
                assert response.status == 200, path
        for path in ("/", "/api", "/apis", "/api/v1", "/openapi/v3", "/metrics", CONFIG_MAPS, "/api/v1/nodes", "/nope"):
            async with http.session.get(http.base + path, headers=nobody) as response:
                assert response.status == 403, path

    served(test)


def test_an_http_1_0_client_can_watch(served: Any) -> None:
    """HTTP/1.0 has no chunked encoding, so the connection closes when the watch ends."""

    async def test(http: Any) -> None:
        reader, writer = await asyncio.open_connection("127.0.0.1", int(http.base.rpartition(":")[2]))
        writer.write(b"GET /api/v1/namespaces?watch=1&timeoutSeconds=1 HTTP/1.0\r\n\r\n")
        head, _, body = (await reader.read()).partition(b"\r\n\r\n")
        writer.close()
        assert head.startswith(b"HTTP/1.0 200 OK\r\n")
        assert json.loads(body.splitlines()[0])["type"] == "ADDED"

    served(test)


def test_a_large_response_is_sent_only_as_fast_as_the_client_reads(served: Any) -> None:
    async def test(http: Any) -> None:
        await http.call("POST", CONFIG_MAPS, {"metadata": {"name": "large"}, "data": {"value": "x" * 1_000_000}})
        for coding in ("gzip", "identity"):
            found = await http.get(f"{CONFIG_MAPS}/large", **{"Accept-Encoding": coding})
            assert len(found["data"]["value"]) == 1_000_000
        port = int(http.base.rpartition(":")[2])
        clients = [await asyncio.open_connection("127.0.0.1", port, limit=1) for _ in range(3)]
        for reader, writer in clients:
            writer.write(f"GET {CONFIG_MAPS} HTTP/1.1\r\nHost: x\r\n\r\n".encode() * 20)
            await reader.read(1)
        assert sum(unsent_bytes(transport) for transport in http.http_server._transports()) < 3_000_000
        for _, writer in clients:
            writer.transport.abort()

    served(test)


def test_a_client_that_stops_reading_is_disconnected() -> None:
    class Transport(asyncio.Transport):
        unsent, aborted = 5, False

        def get_write_buffer_size(self) -> int:
            return self.unsent

        def abort(self) -> None:
            self.aborted = True

    async def main() -> None:
        stuck, slow, idle = Transport(), Transport(), Transport()
        idle.unsent = 0
        readers = SlowReaders(WallTimers(asyncio.get_running_loop()), lambda: [stuck, slow, idle])
        for look in range(STUCK_CHECKS_MAX + 1):
            assert not stuck.aborted
            slow.unsent = 100 - look
            readers.check()
        assert (stuck.aborted, slow.aborted, idle.aborted) == (True, False, False)

    run(main)


def test_unsent_bytes_include_the_buffer_below_tls(tmp_path: Path) -> None:
    """TLS encrypts at once, so the unsent data is in the buffer of the underlying transport."""
    files = certificates.ensure(tmp_path)
    written: list[asyncio.Transport] = []

    class Talker(asyncio.Protocol):
        def connection_made(self, transport: asyncio.BaseTransport) -> None:
            assert isinstance(transport, asyncio.Transport)
            transport.write(bytes(MUCH_BYTES))
            written.append(transport)

    async def main() -> None:
        server = await asyncio.get_running_loop().create_server(
            Talker, "127.0.0.1", 0, ssl=certificates.server_context(tmp_path)
        )
        port = server.sockets[0].getsockname()[1]
        context = ssl.create_default_context(cafile=str(files.authority))
        reader, writer = await asyncio.open_connection("127.0.0.1", port, ssl=context, limit=1)
        await reader.read(1)
        assert written[0].get_write_buffer_size() == 0
        assert unsent_bytes(written[0]) > MUCH_BYTES // 2
        written[0].abort()
        written[0].close()  # aiohttp and the SPDY transport both close a port forward's connection.
        written[0].close()
        assert unsent_bytes(written[0]) == 0
        writer.transport.abort()
        server.close()

    asyncio.run(main())


def test_an_idle_connection_is_closed() -> None:
    """Idle time is counted in real seconds. A watch without events is not idle."""

    class Connection:
        closed = False

        def force_close(self) -> None:
            self.closed = True

    async def main() -> None:
        silent, watching, asking = Connection(), Connection(), Connection()
        idle = IdleConnections(WallTimers(asyncio.get_running_loop()), lambda: [silent, watching, asking])
        over = asyncio.get_running_loop().create_future()
        watch = asyncio.create_task(idle.handle(SimpleNamespace(protocol=watching), lambda _: over))
        await asyncio.sleep(0)
        idle.check(0.0)
        await idle.handle(SimpleNamespace(protocol=asking), lambda _: asyncio.sleep(0))
        idle.check(IDLE_SECONDS_MAX - 1)
        assert not silent.closed
        idle.check(IDLE_SECONDS_MAX)
        assert (silent.closed, watching.closed, asking.closed) == (True, False, False)
        over.set_result(None)
        await watch

    run(main)


def test_the_client_of_an_idle_connection_sees_that_it_is_closed() -> None:
    """Otherwise, the client reuses the connection, and its request is never answered."""

    async def answer(_: web.BaseRequest) -> web.Response:
        return web.Response(text="done")

    async def main() -> None:
        loop = asyncio.get_running_loop()
        connections = web.Server(answer)
        idle = IdleConnections(WallTimers(loop), lambda: connections.connections)
        async with await loop.create_server(connections, "127.0.0.1", 0) as server:
            reader, writer = await asyncio.open_connection(*server.sockets[0].getsockname())
            writer.write(b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
            await reader.readuntil(b"done")
            idle.check(0.0)
            idle.check(IDLE_SECONDS_MAX)
            async with asyncio.timeout(30):
                assert await reader.read() == b""
            writer.close()
            await writer.wait_closed()

    asyncio.run(main())


def test_connection_tasks_belong_to_the_running_loop(served: Any) -> None:
    """aiohttp creates its tasks itself, with the loop that it was given."""

    async def test(http: Any) -> None:
        await http.get("/version")
        [connection] = http.http_server._connections.connections
        task = asyncio.Task(asyncio.sleep(0, "answered"), loop=connection._loop)
        assert task.get_loop() is asyncio.get_running_loop()
        assert await task == "answered"

    served(test)


def test_a_watch_is_closed_when_its_client_disconnects(served: Any) -> None:
    async def test(http: Any) -> None:
        watchers = http.server.registries["", "configmaps"].cache._watchers
        before = len(list(watchers))
        port = int(http.base.rpartition(":")[2])
        connections = []
        for _ in range(20):
            reader, writer = await asyncio.open_connection("127.0.0.1", port)
            writer.write(f"GET {CONFIG_MAPS}?watch=1 HTTP/1.1\r\nHost: x\r\n\r\n".encode())
            await reader.readuntil(b"\r\n\r\n")
            connections.append(writer)
        assert len(list(watchers)) == before + 20
        for writer in connections:
            writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, b"\1\0\0\0\0\0\0\0")
            writer.transport.abort()
        for _ in range(1000):
            if len(list(watchers)) == before:
                break
            await asyncio.sleep(0.001)
        assert len(list(watchers)) == before

    served(test)
