"""HTTPS as configured by a kubeconfig: server verification and client certificates."""

import asyncio
from collections.abc import Callable, Coroutine
from pathlib import Path
from typing import Any

import msgspec
import pytest

from kubesim.api.errors import TransportError, UnauthorizedError
from kubesim.api.resources import NODES
from kubesim.api.wire import Request
from kubesim.apiserver import ApiServer
from kubesim.apiserver.http import HttpServer
from kubesim.client.client import Client
from kubesim.client.http import HttpTransport
from kubesim.client.kubeconfig import Access
from kubesim.etcd import Member
from kubesim.serve.profiles.certificates import ensure, server_context
from kubesim.sim import Simulation
from kubesim.sim.real_time import run_in_wall_time

Test = Callable[[Access], Coroutine[Any, Any, None]]


@pytest.fixture
def secured(tmp_path: Path) -> Callable[[Test], None]:
    """Runs a test with the access to an apiserver behind TLS, as `kubesim start` writes it."""

    def play(test: Test) -> None:
        async def main(sim: Simulation) -> None:
            files = ensure(tmp_path)
            server = ApiServer(sim, Member(sim))
            await server.start()
            http_server = HttpServer(server)
            port = await http_server.start(ssl_context=server_context(tmp_path))
            access = Access(
                "main", "c", "u", f"https://127.0.0.1:{port}", authority=files.authority.read_bytes(),
                certificate=(tmp_path / "admin.crt").read_bytes(), key=(tmp_path / "admin.key").read_bytes(),
            )  # fmt: skip
            try:
                await test(access)
            finally:
                await http_server.stop()
                await server.stop()

        run_in_wall_time(main)

    return play


async def ask(access: Access, **fields: Any) -> None:
    transport = HttpTransport(msgspec.structs.replace(access, **fields))
    try:
        await Client(transport, "tester").list(NODES)
    finally:
        await transport.close()


def test_a_request_succeeds_with_mutual_tls(secured: Callable[[Test], None]) -> None:
    async def test(access: Access) -> None:
        await ask(access)
        await ask(access, tls_server_name="localhost")
        await ask(access, authority=b"", insecure=True)

    secured(test)


def test_an_untrusted_server_certificate_is_rejected(secured: Callable[[Test], None]) -> None:
    async def test(access: Access) -> None:
        where = access.address
        with pytest.raises(TransportError, match=rf"^the certificate of {where} is not trusted: self.signed") as caught:
            await ask(access, authority=b"")
        assert caught.value.definite
        with pytest.raises(TransportError, match="is not trusted: Hostname mismatch"):
            await ask(access, tls_server_name="somebody.else")

    secured(test)


def test_an_unknown_token_is_rejected_as_unauthorized(secured: Callable[[Test], None]) -> None:
    async def test(access: Access) -> None:
        with pytest.raises(UnauthorizedError):
            await ask(access, certificate=b"", key=b"", token="nonsense")

    secured(test)


def test_plain_http_to_a_tls_port_raises_a_transport_error(secured: Callable[[Test], None]) -> None:
    async def test(access: Access) -> None:
        with pytest.raises(TransportError, match=r"the connection to .* was lost|is no apiserver"):
            await ask(access, server=access.server.replace("https", "http"))

    secured(test)


def test_closing_a_watch_closes_its_socket_without_waiting_for_the_server(secured):
    async def test(access):
        transport = HttpTransport(access)
        watch = await transport.watch(Request("watch", NODES))
        connection = watch._response.connection.transport.get_extra_info("socket")
        watch.close()
        await asyncio.sleep(0)  # The server, which is on the same loop, has not responded yet.
        descriptor = connection.fileno()
        await transport.close()
        assert descriptor == -1

    secured(test)
