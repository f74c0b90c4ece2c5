"""Makes the `calls` of a container's behaviour before it responds to an HTTP request.

Each call sends a GET. A program that does not speak HTTP only accepts the connection, which counts as a success.
"""

from collections.abc import Generator, Sequence

from kubesim.api.traffic import ANSWERED, CONNECTED, LOOP_DETECTED, LOST, HttpCall
from kubesim.containers.call_targets import parse_call
from kubesim.containers.environment import ContainerEnvironment
from kubesim.containers.http_message import HttpAnswer
from kubesim.containers.program import Effect, HttpHandling
from kubesim.containers.shell.net_tools import connect, resolve
from kubesim.containers.web_servers import Readable, Response

TIMEOUT_SECONDS = 60.0
FAILED = "call to "  # Begins each line of the error response.


def after_calls(
    calls: Sequence[str], response: Response, files: Readable, environment: ContainerEnvironment
) -> HttpHandling:
    """Makes the calls in order, and then returns `response`. The first call that fails gives an error instead."""
    for entry in calls:
        if (error := (yield from _call(entry, files, environment))) is not None:
            return error
    if isinstance(response, HttpAnswer):
        return response
    return (yield from response)


def _call(
    entry: str, files: Readable, environment: ContainerEnvironment
) -> Generator[Effect, bytes | None, HttpAnswer | None]:
    """The error response if the call fails; None if it succeeds."""
    target = parse_call(entry)
    found = yield from resolve(files, environment, target.host)
    if not found.addresses:
        return _error(502, entry, f"cannot resolve {target.host}")
    headers = {"host": target.authority, "accept": "*/*"}
    call = HttpCall("GET", target.path, headers, tls=target.tls, server_name=target.host, needs_only_server=True)
    reply = yield from connect(environment, found.addresses[0], target.port, data=call, seconds=TIMEOUT_SECONDS)
    if reply.outcome == LOST:
        return _error(504, entry, "timed out")
    if reply.outcome not in (ANSWERED, CONNECTED):
        return _error(502, entry, reply.outcome)
    if reply.code < 500:
        return None
    earlier = reply.body if reply.body.startswith(FAILED.encode()) else b""
    return _error(reply.code if reply.code == LOOP_DETECTED else 502, entry, f"HTTP {reply.code}", earlier)


def _error(code: int, entry: str, status: str, earlier: bytes = b"") -> HttpAnswer:
    body = f"{FAILED}{entry} failed: {status}\n".encode() + earlier
    return HttpAnswer(code, {"Content-Type": "text/plain; charset=utf-8"}, body)
