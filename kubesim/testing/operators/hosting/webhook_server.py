"""The webhook server of one operator process as kubesim sees it: a serving certificate and a port on loopback.

Each start gets a new CA, so a review is never sent to another process that listens on the port.
"""

import asyncio
import os
import re
import socket
import ssl
from collections.abc import Callable, Coroutine
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

from kubesim.apiserver.admission.webhook_errors import SUCCESS_CODES, CallError, status_message
from kubesim.serve.profiles import certificates
from kubesim.sim.clock import wall_now
from kubesim.testing.operators.hosting.container import HOST

DEFAULT_DIRECTORY = Path("k8s-webhook-server", "serving-certs")  # Of controller-runtime, below $TMPDIR.
STATUS_LINE = re.compile(rb"HTTP/1\.[01] (\d{3})")
PROBE_SECONDS = 10
CHUNK_BYTES = 65536

Exchange = Callable[[], Coroutine[Any, Any, bytes]]


class UnreachableError(CallError):
    """No connection was established, or it ended without a response."""


class WebhookServer:
    """Writes the certificate below the program's `temporary` directory, and sends requests to its `port`.

    `in_step` runs an exchange with the program while virtual time waits for it.
    """

    def __init__(self, temporary: Path, port: int, in_step: Callable[[Exchange], Coroutine[Any, Any, bytes]]) -> None:
        self.port = port
        self.directory = temporary / DEFAULT_DIRECTORY
        self.has_answered = False
        self.problem = ""  # Why the last request did not reach the server.
        self._in_step = in_step
        authority = certificates.make_authority(wall_now())
        authority_pem = certificates.pem_of(authority)[0]
        self.directory.mkdir(parents=True)
        (self.directory / "ca.crt").write_bytes(authority_pem)
        serving = certificates.pem_of(certificates.make_server(authority, wall_now()))
        for name, pem in zip(("tls.crt", "tls.key"), serving, strict=True):
            (self.directory / name).write_bytes(pem)
        self._context = ssl.create_default_context(cadata=authority_pem.decode())

    async def post(self, path: str, body: bytes) -> bytes:
        """Returns the body of the response. Raises CallError if the status is not a success."""
        status, answer = await self._request("POST", path, body)
        if status not in SUCCESS_CODES:
            raise CallError(status_message(status, answer), is_transport=False)
        return answer

    async def probe(self) -> None:
        """Updates `has_answered` or `problem`."""
        try:
            async with asyncio.timeout(PROBE_SECONDS):
                await self._request("GET", "/", b"")
        except UnreachableError:
            return
        except TimeoutError:
            self.problem = "the request timed out"

    async def _request(self, method: str, path: str, body: bytes) -> tuple[int, bytes]:
        # With HTTP/1.0, the response is never chunked, and it ends when the server closes the connection.
        head = f"{method} {path} HTTP/1.0\r\nHost: {HOST}\r\nContent-Type: application/json\r\n"
        head += f"Accept: application/json\r\nContent-Length: {len(body)}\r\n\r\n"
        try:
            response = await self._in_step(partial(self._exchange, head.encode() + body))
        except ssl.SSLCertVerificationError:
            raise self._unreachable("the server does not use the certificate that kubesim provides") from None
        except ssl.SSLError:
            raise self._unreachable("the TLS handshake failed") from None
        except ConnectionRefusedError:
            raise self._unreachable("connection refused") from None
        except OSError:
            raise self._unreachable("connection reset by peer") from None
        status = STATUS_LINE.match(response)
        if status is None:
            raise self._unreachable("EOF")
        self.has_answered = True
        return int(status[1]), response.partition(b"\r\n\r\n")[2]

    async def _exchange(self, request: bytes) -> bytes:
        """Uses no asyncio transport: those rely on the order of callbacks, which some faults change."""
        with socket.socket() as plain:
            plain.setblocking(False)
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            with suppress(BlockingIOError):
                plain.connect((HOST, self.port))
            await wait_for(plain, writing=True)
            if number := plain.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
                raise OSError(number, os.strerror(number))
            with self._context.wrap_socket(plain, server_hostname=HOST, do_handshake_on_connect=False) as connection:
                await when_ready(connection, connection.do_handshake)
                while request:
                    request = request[await when_ready(connection, partial(connection.send, request)) :]
                response = bytearray()
                while chunk := await when_ready(connection, partial(connection.recv, CHUNK_BYTES)):
                    response += chunk
                return bytes(response)

    def _unreachable(self, problem: str) -> UnreachableError:
        self.problem = problem
        return UnreachableError(problem)


async def when_ready[Result](connection: ssl.SSLSocket, operation: Callable[[], Result]) -> Result:
    """Repeats an operation on a non-blocking TLS socket until it completes."""
    while True:
        try:
            return operation()
        except (ssl.SSLWantReadError, ssl.SSLWantWriteError) as error:
            await wait_for(connection, writing=isinstance(error, ssl.SSLWantWriteError))


async def wait_for(connection: socket.socket, *, writing: bool) -> None:
    """Waits until a socket is writable or readable."""
    loop = asyncio.get_running_loop()
    add, remove = (loop.add_writer, loop.remove_writer) if writing else (loop.add_reader, loop.remove_reader)
    ready = asyncio.Event()
    add(connection, ready.set)
    try:
        await ready.wait()
    finally:
        remove(connection)
