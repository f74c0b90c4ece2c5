"""The local ports of `kubesim service`: each TCP connection is relayed to the cluster over its own WebSocket."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from contextlib import AsyncExitStack, closing, suppress
from typing import NoReturn

import aiohttp
import click

from kubesim.api.session import STDERR, STDIN
from kubesim.client.http.sessions import PROTOCOLS
from kubesim.serve.service.control.client import PREFIX, admin_context
from kubesim.serve.service.errors import StoppedError
from kubesim.serve.service.profile import Profile
from kubesim.sim import Tasks

HOST = "127.0.0.1"
READ_BYTES = 64 << 10
POLL_SECONDS = 1.0
HALF_CLOSED_SECONDS = 5.0


def run_tunnels(
    profile: Profile, namespace: str, name: str, ports: Sequence[int], announce: Callable[[str], None]
) -> NoReturn:
    """Opens a local port for each Service port and announces its URL. Raises StoppedError when the cluster stops."""
    settings = profile.settings()
    control = f"https://{HOST}:{settings.control_port or settings.port}{PREFIX}"
    tunnels = [f"{control}namespaces/{namespace}/services/{name}/tunnel/{port}" for port in ports]
    with asyncio.Runner() as runner:
        runner.run(serve_while_running(profile, tunnels, announce))
    raise StoppedError(f'profile "{profile.name}" has stopped; `kubesim start -p {profile.name}` starts it')


async def serve_while_running(profile: Profile, tunnels: Sequence[str], announce: Callable[[str], None]) -> None:
    """Accepts connections until the cluster's process ends."""
    pid = profile.pid()
    # No limit: connections that a browser opens in advance must not delay the others.
    connector = aiohttp.TCPConnector(ssl=admin_context(profile), limit=0)
    async with aiohttp.ClientSession(connector=connector) as pool, Tasks("tunnel") as tasks, AsyncExitStack() as stack:
        for tunnel in tunnels:
            server = stack.enter_context(closing(await listen(pool, tunnel, tasks)))
            announce(f"http://{HOST}:{server.sockets[0].getsockname()[1]}")
        while True:
            await asyncio.sleep(POLL_SECONDS)
            if pid is None or profile.pid() != pid:
                return


async def listen(pool: aiohttp.ClientSession, tunnel: str, tasks: Tasks) -> asyncio.Server:
    """Opens a free local port whose connections are relayed to the URL `tunnel`."""

    def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        tasks.spawn(relay(pool, tunnel, reader, writer), "relay")

    return await asyncio.start_server(accept, HOST, 0)


async def relay(
    pool: aiohttp.ClientSession, tunnel: str, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
) -> None:
    """Copies the bytes of one connection in both directions, and prints the reason if it fails."""
    try:
        async with pool.ws_connect(tunnel, protocols=PROTOCOLS, max_msg_size=0) as socket, Tasks("relay") as tasks:
            tasks.spawn(send_request(reader, socket), "request")
            async for message in socket:
                if message.type is not aiohttp.WSMsgType.BINARY:
                    break
                if message.data[0] == STDERR:
                    click.echo(f"connection failed: {message.data[1:].decode()}", err=True)
                else:
                    writer.write(message.data[1:])
    except (aiohttp.ClientError, OSError) as error:
        click.echo(f"connection failed: the cluster is not reachable ({error})", err=True)
    finally:
        writer.close()


async def send_request(reader: asyncio.StreamReader, socket: aiohttp.ClientWebSocketResponse) -> None:
    """Sends what the client writes. After its last byte the response is still awaited, but not indefinitely."""
    with suppress(aiohttp.ClientError, OSError):
        while data := await reader.read(READ_BYTES):
            await socket.send_bytes(bytes((STDIN,)) + data)
        await asyncio.sleep(HALF_CLOSED_SECONDS)
    await socket.close()
