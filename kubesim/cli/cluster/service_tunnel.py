"""The local ports of `kubesim service` and `kubesim tunnel`. Each connection is relayed over a separate WebSocket."""

import asyncio
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from typing import NoReturn

import aiohttp
import click

from kubesim.api.session import STDERR, STDIN
from kubesim.cli.cluster.service_ports import Notices, ServicePort, backends_of
from kubesim.client.http.sessions import PROTOCOLS
from kubesim.serve.control.client import NOTICE_CHANNEL, PREFIX, admin_context
from kubesim.serve.errors import StoppedError
from kubesim.serve.profiles.profile import Profile
from kubesim.sim import Tasks
from kubesim.sim.blocking_work import off_loop

HOST = "127.0.0.1"
READ_BYTES = 64 << 10
POLL_SECONDS = 1.0
HALF_CLOSED_SECONDS = 5.0


Ports = Callable[[], Sequence[ServicePort]]
Announce = Callable[[ServicePort, str], None]


def run_tunnels(profile: Profile, ports: Ports, announce: Announce, *, same_ports: bool = False) -> NoReturn:
    """Keeps a local port open for each of the current `ports`. Raises StoppedError when the cluster stops.

    With `same_ports`, the local port has the number of the Service's port if it is available.
    """
    with asyncio.Runner() as runner:
        runner.run(serve_while_running(profile, ports, announce, same_ports=same_ports))
    raise StoppedError(f'profile "{profile.name}" has stopped; `kubesim start -p {profile.name}` starts it')


async def serve_while_running(profile: Profile, ports: Ports, announce: Announce, *, same_ports: bool) -> None:
    """Accepts connections until the cluster's process ends."""
    pid = profile.pid()
    settings = profile.settings()
    control = f"https://{HOST}:{settings.control_port or settings.port}{PREFIX}"
    servers: dict[ServicePort, asyncio.Server] = {}
    notices = Notices()
    # No limit: connections that a browser opens in advance must not delay the others.
    connector = aiohttp.TCPConnector(ssl=admin_context(profile), limit=0)
    async with aiohttp.ClientSession(connector=connector) as pool, Tasks("tunnel") as tasks:
        try:
            while pid is not None and profile.pid() == pid:
                current = await off_loop(ports)
                for removed in servers.keys() - set(current):
                    servers.pop(removed).close()
                for port in (each for each in current if each not in servers):
                    tunnel = f"{control}{port.service_path}/tunnel/{port.port}"
                    servers[port] = await listen(pool, tunnel, tasks, notices, port.port if same_ports else 0)
                    announce(port, f"http://{HOST}:{servers[port].sockets[0].getsockname()[1]}")
                    notices.print(*(await off_loop(partial(backends_of, profile, port)))["notices"])
                await asyncio.sleep(POLL_SECONDS)
        finally:
            for server in servers.values():
                server.close()


async def listen(
    pool: aiohttp.ClientSession, tunnel: str, tasks: Tasks, notices: Notices, preferred_port: int = 0
) -> asyncio.Server:
    """Opens a local port whose connections are relayed to the URL `tunnel`: the preferred one, or else a free one."""

    def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        tasks.spawn(relay(pool, tunnel, notices, reader, writer), "relay")

    with suppress(OSError):
        return await asyncio.start_server(accept, HOST, preferred_port)
    return await asyncio.start_server(accept, HOST, 0)


async def relay(
    pool: aiohttp.ClientSession,
    tunnel: str,
    notices: Notices,
    reader: asyncio.StreamReader,
    writer: asyncio.StreamWriter,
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
                elif message.data[0] == NOTICE_CHANNEL:
                    notices.print(message.data[1:].decode())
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
