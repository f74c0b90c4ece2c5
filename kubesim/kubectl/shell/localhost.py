"""The network of the student shell: `curl localhost:8080` reaches ports opened by `kubectl port-forward`.

No port of the real machine is opened or called. Left out: TLS through such a port.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from itertools import count

from kubesim.api.session import STDIN, Session, session_pair
from kubesim.api.traffic import (
    ANSWERED,
    CONNECTED,
    LOST,
    NO_TLS,
    REFUSED,
    UNREACHABLE,
    Addresses,
    HttpCall,
    Reply,
)
from kubesim.containers.program import Dial, Lookup
from kubesim.containers.shell.net_tools import is_address
from kubesim.containers.sockets import CONNECT_SECONDS, ProgramNetwork
from kubesim.kubectl.terminal import Serve
from kubesim.sim import Tasks

FIRST_FREE_PORT = 32768
ONLY_LOCALHOST = (
    "kubesim: this shell reaches only the ports that `kubectl port-forward` opens in it. For a node port or a Pod's "
    "address, use `kubesim ssh` or `kubectl exec`."
)


class Localhost:
    """Ports that programs of the shell have opened. Other addresses are reached through `beyond`, if there is one."""

    def __init__(self, beyond: ProgramNetwork | None) -> None:
        self._beyond = beyond
        self._open: dict[int, Serve] = {}

    @asynccontextmanager
    async def listen(self, address: str, port: int, serve: Serve) -> AsyncIterator[int]:
        """Listens on a port, or on any free port for 0. Raises OSError if that fails."""
        if port in self._open or ":" in address:
            raise OSError("cannot assign requested address" if ":" in address else "address already in use")
        port = port or next(each for each in count(FIRST_FREE_PORT) if each not in self._open)
        self._open[port] = serve
        try:
            yield port
        finally:
            del self._open[port]

    async def perform(self, wanted: Dial | Lookup) -> None:
        """Performs a network request for curl, wget or nc."""
        if isinstance(wanted, Dial) and wanted.address.startswith(("127.", "0.0.0.0")):
            try:
                async with asyncio.timeout(wanted.seconds or CONNECT_SECONDS):
                    wanted.reply = await self._dial(wanted)
            except TimeoutError:
                wanted.reply = Reply(LOST, reason="timeout")
        elif isinstance(wanted, Lookup) and is_address(wanted.name):
            wanted.found = Addresses((wanted.name,), wanted.name)
        elif self._beyond is not None:
            await self._beyond.perform(wanted)
        elif isinstance(wanted, Lookup):
            wanted.found = Addresses(reason="NXDOMAIN")  # As on a laptop: only Pods can resolve Service names.
        else:
            wanted.reply = Reply(UNREACHABLE, reason="Network is unreachable", notice=ONLY_LOCALHOST)

    async def _dial(self, wanted: Dial) -> Reply:
        call = wanted.data
        serve = self._open.get(wanted.port)
        if serve is None:
            return Reply(REFUSED, reason="Connection refused", address=wanted.address, port=wanted.port)
        if not isinstance(call, HttpCall):
            return Reply(CONNECTED)
        if call.tls:
            return Reply(NO_TLS)
        headers = {"host": f"localhost:{wanted.port}", **call.headers, "content-length": str(len(call.body))}
        lines = [f"{call.method} {call.path} HTTP/1.1", *(f"{name}: {text}" for name, text in headers.items())]
        ours, theirs = session_pair()
        ours.send(STDIN, "\r\n".join([*lines, "connection: close", "", ""]).encode() + call.body)
        async with Tasks("localhost") as tasks:
            tasks.spawn(serve(theirs), "connection")
            return await _answer(ours)


async def _answer(connection: Session) -> Reply:
    data = b""
    while (frame := await connection.receive()) is not None:
        data += frame.data
    head, _, body = data.partition(b"\r\n\r\n")
    if not head.startswith(b"HTTP/"):
        return Reply(CONNECTED)  # kubectl has accepted the connection, so curl reports an empty reply.
    status, *lines = head.decode(errors="replace").split("\r\n")
    return Reply(ANSWERED, int(status.split()[1]), dict(line.partition(": ")[::2] for line in lines), body)
