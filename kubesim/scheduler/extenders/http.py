"""The HTTP transport for extenders: each call is one POST request with a JSON body.

The timeout is in real seconds, whatever the speed of the simulated clock. Sockets cannot be used in virtual time, so
calls fail there with an error that says so.

Upstream: `send` in pkg/scheduler/extender.go.
"""

import asyncio
import base64
import json
import ssl
import tempfile
from pathlib import Path
from typing import Any

import aiohttp

from kubesim.scheduler.extenders.config import ExtenderConfig, ExtenderError
from kubesim.sim.loop import Mode, SimLoop
from kubesim.sim.wall_timers import WallTimers
from kubesim.system.tls import client_context

NO_TIMEOUT = aiohttp.ClientTimeout(total=None, connect=None, sock_connect=None, sock_read=None)


async def send(config: ExtenderConfig, verb: str, arguments: dict[str, Any]) -> Any:
    """Sends one call and returns the decoded response. Raises ExtenderError, worded like Go's HTTP client."""
    url = f"{config.url_prefix.rstrip('/')}/{verb}"
    loop = asyncio.get_running_loop()
    if isinstance(loop, SimLoop) and loop.mode is Mode.VIRTUAL:
        raise ExtenderError(f'Post "{url}": HTTP extenders cannot be called in virtual time')
    timers = WallTimers(loop)
    request = loop.create_task(_post(config, url, arguments))
    timer = timers.call_later(config.timeout_seconds, request.cancel)
    try:
        status, body = await request
    except asyncio.CancelledError:
        if not request.cancelled() or (task := asyncio.current_task()) is None or task.cancelling():
            raise
        why = "context deadline exceeded (Client.Timeout exceeded while awaiting headers)"
        raise ExtenderError(f'Post "{url}": {why}') from None
    except aiohttp.ClientConnectorError as error:
        address = f"{error.host}:{error.port}"
        why = "connection refused" if isinstance(error.os_error, ConnectionRefusedError) else str(error.os_error)
        raise ExtenderError(f'Post "{url}": dial tcp {address}: connect: {why}') from None
    except (aiohttp.ClientError, OSError, ValueError) as error:
        raise ExtenderError(f'Post "{url}": {error}') from None
    finally:
        timer.cancel()
        request.cancel()
        timers.stop()
    if status != 200:
        raise ExtenderError(f"failed {verb} with extender at URL {url}, code {status}")
    try:
        return json.loads(body)
    except ValueError as error:
        raise ExtenderError(
            f'extender "{config.url_prefix}" returned a malformed response to {verb}: {error}'
        ) from None


async def _post(config: ExtenderConfig, url: str, arguments: dict[str, Any]) -> tuple[int, bytes]:
    connector = aiohttp.TCPConnector(force_close=True, happy_eyeballs_delay=None, ssl=_tls(config))
    body = json.dumps(arguments).encode()
    headers = {"Content-Type": "application/json"}
    async with (
        aiohttp.ClientSession(connector=connector, timeout=NO_TIMEOUT) as session,
        session.post(url, data=body, headers=headers, server_hostname=config.tls.get("serverName") or None) as response,
    ):
        return response.status, await response.read()


def _tls(config: ExtenderConfig) -> ssl.SSLContext | bool:
    """CA and client certificate. Without a CA the server's certificate is not verified, as upstream."""
    tls = config.tls
    if not config.enable_https and not tls:
        return True
    authority = tls.get("caFile") or tls.get("caData")
    context = client_context()
    if tls.get("insecure") or (config.enable_https and not authority):
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    if tls.get("caData"):
        context.load_verify_locations(cadata=base64.b64decode(tls["caData"]).decode("ascii", "backslashreplace"))
    elif tls.get("caFile"):
        context.load_verify_locations(tls["caFile"])
    if tls.get("certData") or tls.get("certFile"):
        with tempfile.TemporaryDirectory() as directory:  # Python loads a key from files only.
            chain = Path(directory, "tls.pem")
            chain.write_bytes(_read_pem(tls, "cert") + b"\n" + _read_pem(tls, "key"))
            context.load_cert_chain(chain)
    return context


def _read_pem(tls: dict[str, Any], name: str) -> bytes:
    if data := tls.get(f"{name}Data"):
        return base64.b64decode(data)
    file = tls.get(f"{name}File")
    return Path(file).read_bytes() if file else b""
