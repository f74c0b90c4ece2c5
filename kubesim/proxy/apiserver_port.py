"""The API server's HTTPS port, as programs in Pods reach it through the Service default/kubernetes.

Its certificate is signed by the CA that Pods have in ca.crt. A virtual run has no CA and uses a placeholder.

A request is handled by the same code as one from the built-in kubectl. With a token, it has the permissions of that
ServiceAccount, and otherwise those of system:anonymous.

Left out: streams, because a simulated connection has one complete response; impersonation; all response headers except
Content-Type. An error is always a Status, also where a real server returns plain text.
"""

import re
from functools import lru_cache
from urllib.parse import parse_qsl, unquote

from kubesim.api import json_codec
from kubesim.api.certificates import SIGNED, make_request
from kubesim.api.connection import ConnectionFactory, Login, Reply
from kubesim.api.errors import ApiError, TransportError
from kubesim.api.tokens import Trust
from kubesim.api.traffic import HttpCall
from kubesim.sim.causes import USER_COMMAND, because

ADDRESS = "kubernetes.default.svc"
PLAIN_TEXT = "text/plain; charset=utf-8"
JSON = "application/json"
WATCH_PATH = re.compile(r"/+(api|apis/[^/]+)/[^/]+/watch/")
CONNECT_PATH = re.compile(r"/+api/v1/(nodes|namespaces/[^/]+/[^/]+)/[^/]+/(exec|attach|portforward|proxy)\b")
NO_STREAMS = b"kubesim: watch, follow, exec, attach, portforward and proxy are not simulated for requests from a Pod\n"
NAMES = ("kubernetes", "kubernetes.default", ADDRESS, f"{ADDRESS}.cluster.local", "10.96.0.1")
DAY_SECONDS = 86400
HttpResponse = tuple[int, dict[str, str], bytes]


@lru_cache(maxsize=16)
def certificate_of(trust: Trust) -> str:
    """The API server's serving certificate, as PEM."""
    if trust.sign_request is None:
        return SIGNED
    return trust.sign_request(make_request("kube-apiserver", NAMES), 365 * DAY_SECONDS, ("server auth",))


async def handle_request(call: HttpCall, connect: ConnectionFactory) -> HttpResponse:
    """Handles a request and returns the status code, headers and body."""
    if not call.tls:
        return 400, {"Content-Type": PLAIN_TEXT}, b"Client sent an HTTP request to an HTTPS server.\n"
    path, _, query_string = call.path.partition("?")
    query = parse_qsl(query_string, keep_blank_values=True)
    if _is_stream(unquote(path), query):
        return 501, {"Content-Type": PLAIN_TEXT}, NO_STREAMS
    try:
        reply = await _send(call, path, query, connect)
        return reply.code, {"Content-Type": reply.content_type or PLAIN_TEXT}, await reply.body()
    except ApiError as error:
        return error.code, {"Content-Type": JSON}, json_codec.dumps(error.status(), indent=True)
    except TransportError:
        return 503, {"Content-Type": PLAIN_TEXT}, b"service unavailable\n"


def _is_stream(path: str, query: list[tuple[str, str]]) -> bool:
    if WATCH_PATH.match(path) or CONNECT_PATH.match(path):
        return True
    return any(name in ("watch", "follow") and value.lower() not in ("0", "false") for name, value in query)


async def _send(call: HttpCall, path: str, query: list[tuple[str, str]], connect: ConnectionFactory) -> Reply:
    from kubesim.api.http_requests import HttpRequest  # In most runs, no Pod calls the API server.

    scheme, _, token = call.headers.get("authorization", "").partition(" ")
    user = {"token": token} if scheme.lower() == "bearer" else {}
    connection = connect(Login({"server": f"https://{ADDRESS}"}, user, user_name="", command=""))
    headers = {name.title(): value for name, value in call.headers.items()}
    headers["Content-Type"] = headers.get("Content-Type", "").partition(";")[0].strip()
    # The trace must not attribute the request to the event or command that started the program.
    previous_command = USER_COMMAND.set(None)
    try:
        with because():
            return await connection.open(HttpRequest(call.method, path, query, headers, call.body))
    finally:
        USER_COMMAND.reset(previous_command)
