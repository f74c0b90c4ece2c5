"""An API server on a real socket and a paced event loop, with an aiohttp client."""

import json
from collections.abc import AsyncIterator, Callable, Coroutine
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from typing import Any

import aiohttp
import pytest

from kubesim.api.wire import BearerToken, ClientCertificate, Credential
from kubesim.apiserver import ApiServer
from kubesim.apiserver.http import HttpServer
from kubesim.apiserver.http.credentials import credential_of
from kubesim.etcd import Member
from kubesim.sim import Simulation, run

ADMIN = ClientCertificate("kubernetes-admin", ("system:masters",))


class Http:
    """An HTTP client for the server under test."""

    def __init__(
        self, sim: Simulation, server: ApiServer, http_server: HttpServer, session: aiohttp.ClientSession, base: str
    ) -> None:
        self.sim = sim
        self.server = server
        self.http_server = http_server
        self.session = session
        self.base = base

    async def call(self, method: str, path: str, body: Any = None, **options: Any) -> tuple[int, Any]:
        """Sends a request, and returns the status code and the JSON body."""
        if body is not None and "data" not in options:
            options["json"] = body
        async with self.session.request(method, self.base + path, **options) as response:
            text = await response.read()
            return response.status, json.loads(text) if "json" in response.content_type else text.decode()

    async def get(self, path: str, **headers: str) -> Any:
        """The JSON of a GET that must succeed."""
        code, answer = await self.call("GET", path, headers=headers)
        assert code == 200, answer
        return answer


def admin_unless_told(request: Any) -> Credential:
    """Authenticates a plain HTTP request as the admin, unless it has a token or asks to be anonymous."""
    if "Nobody" in request.headers:
        return None
    found = credential_of(request)
    return found if isinstance(found, BearerToken) else ADMIN


@asynccontextmanager
async def _serve(speed: float = 1.0) -> AsyncIterator[Http]:
    sim = Simulation(7)
    server = ApiServer(sim, Member(sim))
    await server.start()
    sim.loop.pace(speed)
    http_server = HttpServer(server, credentials=admin_unless_told)
    port = await http_server.start()
    try:
        # The client's timers would count virtual seconds.
        async with aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(None)) as session:
            yield Http(sim, server, http_server, session, f"http://127.0.0.1:{port}")
    finally:
        await http_server.stop()
        await server.stop()


Serve = Callable[..., AbstractAsyncContextManager[Http]]


@pytest.fixture
def serve() -> Serve:
    """Serves an API server over HTTP: `async with serve() as http:`."""
    return _serve


@pytest.fixture
def served() -> Callable[[Callable[[Http], Coroutine[Any, Any, None]]], None]:
    """`served(test)` runs a coroutine function against a new API server, in real time."""

    def play(test: Callable[[Http], Coroutine[Any, Any, None]]) -> None:
        async def main() -> None:
            async with _serve() as http:
                await test(http)

        run(main)

    return play
