"""A cluster is ready when it responds to an external client."""

import asyncio

import pytest

from kubesim.serve.daemon.readiness import check_ready
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles import certificates
from kubesim.serve.profiles.profile import Profile
from kubesim.sim import SimLoop, run

HOST = "127.0.0.1"


def ask_one_that_says(answer: bytes, profile: Profile, seconds: float = 30.0) -> None:
    """Asks a server that gives this answer to everything; none at all if it is empty."""
    profile.make_folder()
    certificates.ensure(profile.folder)
    context = certificates.server_context(profile.folder)

    async def main() -> None:
        loop = asyncio.get_running_loop()
        assert isinstance(loop, SimLoop)
        loop.pace(1000.0)  # Patience is counted in real seconds.
        server = await loop.create_server(lambda: Answering(answer), HOST, 0, ssl=context, ssl_handshake_timeout=1e9)
        try:
            await check_ready(HOST, server.sockets[0].getsockname()[1], profile.folder / "ca.crt", seconds)
        finally:
            server.close()

    run(main)


class Answering(asyncio.Protocol):
    """Says the same to everybody."""

    def __init__(self, answer: bytes) -> None:
        self.answer = answer

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = transport

    def data_received(self, data: bytes) -> None:
        assert data.startswith(b"GET /readyz?exclude=etcd&exclude=etcd-readiness HTTP/1.1\r\n")
        if self.answer:
            assert isinstance(self.transport, asyncio.Transport)
            self.transport.write(self.answer)


def test_a_cluster_that_answers_is_ready(profile: Profile) -> None:
    ask_one_that_says(b"HTTP/1.1 200 OK\r\n\r\nok", profile)


@pytest.mark.parametrize(
    ("answer", "told"),
    [(b"", "no response for 0.5 s"), (b"HTTP/1.1 500 Internal Server Error\r\n\r\n", "500 Internal Server Error")],
)
def test_a_server_that_listens_but_does_not_report_ready_is_not_ready(
    answer: bytes, told: str, profile: Profile
) -> None:
    with pytest.raises(ServiceError, match=f"/readyz does not report ready .*{told}"):
        ask_one_that_says(answer, profile, 30.0 if answer else 0.5)
