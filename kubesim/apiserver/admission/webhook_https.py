"""Calls webhooks outside a served cluster, over real HTTPS.

Sockets work in real time, while the simulated clock may run fast or be paused. Each call therefore runs in a separate
thread with a real timeout, so a webhook that hangs delays no other request. Error messages are those of Go's net
package.
"""

import asyncio
import base64
import http.client
import socket
import ssl
import threading
from urllib.parse import urlsplit

from kubesim.api.certificates import bundle_of, go_problem
from kubesim.apiserver.admission.webhook_errors import SUCCESS_CODES, CallError, ClientError, status_message
from kubesim.sim.clock import wall_now
from kubesim.sim.wall_timers import wall_time
from kubesim.system.tls import client_context

RESPONSE_BYTES_MAX = 8 * 1024 * 1024
DEFAULT_PORT = 443
_CHUNK = 65536


async def post(loop: asyncio.AbstractEventLoop, url: str, body: bytes, ca_bundle: str | None, seconds: float) -> bytes:
    """Posts `body` and returns the response body. Raises CallError on failure, or after `seconds` of real time."""
    done: asyncio.Future[bytes] = loop.create_future()

    def settle(result: bytes | CallError) -> None:
        if done.done():
            return
        if isinstance(result, CallError):
            done.set_exception(result)
        else:
            done.set_result(result)

    def work() -> None:
        try:
            result: bytes | CallError = _post(url, body, ca_bundle, wall_time() + seconds)
        except CallError as error:
            result = error
        except (OSError, ValueError, http.client.HTTPException) as error:  # Such as a port that is out of range.
            result = CallError(str(error))
        try:
            loop.call_soon_threadsafe(settle, result)
        except RuntimeError:
            return  # The loop is closed: no task is left to wake.

    threading.Thread(target=work, name="webhook", daemon=True).start()
    return await done


def _post(url: str, body: bytes, ca_bundle: str | None, deadline: float) -> bytes:
    parts = urlsplit(url)
    host = parts.hostname or ""
    port = parts.port or DEFAULT_PORT
    context = _tls_context(ca_bundle)
    connection = http.client.HTTPSConnection(host, port, timeout=_seconds_left(deadline), context=context)
    try:
        connection.request("POST", f"{parts.path}?{parts.query}", body, {"Content-Type": "application/json"})
        response = connection.getresponse()
        return _read_body(response, connection, deadline)
    except ssl.SSLCertVerificationError as error:
        problem = _certificate_problem(host, port, ca_bundle, deadline) or f"x509: {error.verify_message}"
        raise CallError(f"tls: failed to verify certificate: {problem}") from None
    except ssl.SSLError as error:
        if error.reason == "WRONG_VERSION_NUMBER":
            raise CallError("http: server gave HTTP response to HTTPS client") from None
        raise CallError(f"tls: {(error.reason or 'handshake failure').lower().replace('_', ' ')}") from None
    except TimeoutError:
        raise CallError("context deadline exceeded") from None
    except socket.gaierror:
        raise CallError(f"dial tcp: lookup {host}: no such host") from None
    except ConnectionRefusedError:
        raise CallError(f"dial tcp {host}:{port}: connect: connection refused") from None
    except (OSError, http.client.HTTPException) as error:
        raise CallError("EOF" if isinstance(error, http.client.RemoteDisconnected) else str(error)) from None
    finally:
        connection.close()


def _tls_context(ca_bundle: str | None) -> ssl.SSLContext:
    try:
        context = client_context(cadata=base64.b64decode(ca_bundle or "").decode(errors="replace") or None)
    except ssl.SSLError, ValueError:
        message = "could not get REST client: unable to load root certificates: unable to parse bytes as PEM block"
        raise ClientError(message, is_transport=False) from None
    context.hostname_checks_common_name = False  # As in Go.
    return context


def _seconds_left(deadline: float) -> float:
    left = deadline - wall_time()
    if left <= 0:
        raise TimeoutError
    return left


def _read_body(response: http.client.HTTPResponse, connection: http.client.HTTPSConnection, deadline: float) -> bytes:
    """Reads the body in chunks, so that a slow sender cannot exceed the deadline."""
    body = b""
    while len(body) < RESPONSE_BYTES_MAX:
        if connection.sock is not None:
            connection.sock.settimeout(_seconds_left(deadline))
        chunk = response.read1(_CHUNK)
        if not chunk:
            break
        body += chunk
    if response.status not in SUCCESS_CODES:
        raise CallError(status_message(response.status, body), is_transport=False)
    return body


def _certificate_problem(host: str, port: int, ca_bundle: str | None, deadline: float) -> str:
    """Why Go rejects the server's certificate, or "". Python's error lacks the certificate, so it is fetched again."""
    try:
        certificate = ssl.get_server_certificate((host, port), timeout=_seconds_left(deadline))
        return go_problem(certificate, bundle_of(ca_bundle or ""), host, wall_now())
    except Exception:  # The errors for malformed certificates have no common base class.
        return ""
