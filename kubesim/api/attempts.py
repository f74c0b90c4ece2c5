"""A failed connection, HTTP request or DNS lookup: its source, target and status, and the hop at which it failed."""

import re

import msgspec

from kubesim.api.traffic import (
    ANSWERED,
    AT_API_SERVER,
    AT_DNS,
    AT_INGRESS,
    CONNECTED,
    TCP,
    Addresses,
    Connection,
    FailedCall,
    HttpCall,
    Name,
    Reply,
)

NO_ADDRESS = "no address"  # The status of a lookup whose name has only other records.
MASK = "***"  # Replaces what comes from a Secret.
NO_PROCESS = "no process listens on port"  # The beginning of the reason for a closed port.
LISTENS_ON = "; the Pod listens on "  # In that reason, it precedes the open ports.
STILL_STARTING = " yet, because the program is still starting"  # The end of the reason for a closed port.
NO_SERVICE_PORT = " has no port "  # In the reason of an Ingress controller, between a Service and the rule's port.
QUEUE_FULL = "the request queue is full"  # The reason for a refusal by an overloaded container.
CYCLE = "the calls form a cycle"  # The reasons for a call that a server does not make.
TOO_MANY_CALLS = "one request causes too many calls"
TEXT_LENGTH_MAX = 200
BODY_BYTES_MAX = 1000
TITLE = re.compile(r"<title>([^<]*)</title>", re.IGNORECASE)


class Failure(msgspec.Struct, frozen=True, omit_defaults=True):
    """Where an attempt failed. `hop` is one of the constants `AT_…` in `traffic.py`."""

    hop: str
    status: str  # `refused`, `lost`, `HTTP 503`, `NXDOMAIN`.
    reason: str = ""  # For an HTTP error of a program: the title or the first line of its response.
    node: str = ""
    source: str = ""  # The sender's address as this hop saw it.
    address: str = ""  # After any translation.
    port: int = 0
    protocol: str = TCP
    service: str = ""  # "namespace/name" of the Service that led here.
    pod: str = ""  # "namespace/name" of the Pod that was reached.


class Attempt(msgspec.Struct, frozen=True, omit_defaults=True):
    """One failed attempt. A lookup has no `port`, and only an HTTP request has a `path`."""

    node: str  # The sender's node, or "outside".
    source: str  # The sender's address.
    host: str  # The name that was asked for, or else the address.
    status: str  # What the sender saw.
    failure: Failure  # Behind a DNS resolver or an Ingress controller, this is the failure of their connection.
    pod: str = ""  # The sender's "namespace/name", if it is a Pod.
    address: str = ""
    port: int = 0
    path: str = ""  # Without its query, which may contain credentials.
    tls: bool = False
    ingress: str = ""  # "namespace/name" of the Ingress whose rule matched.
    backend_path: str = ""  # The path that the Ingress controller sent to the backend.
    asks_cluster: bool = True  # Whether a lookup went to the cluster's DNS.
    is_absolute: bool = False  # Whether a lookup did not use the search path.
    has_recovered: bool = False  # Whether this record says that the same attempt has now succeeded.
    call: Attempt | None = None  # The server's call that made this request fail.

    def calls(self) -> list[Attempt]:
        """The calls behind it, from the first to the one at which the failure began."""
        return [] if self.call is None else [self.call, *self.call.calls()]


def is_failure(reply: Reply) -> bool:
    """Whether a connection failed or got an HTTP error. The API server records its own refusals."""
    return (reply.code >= 400 and reply.hop != AT_API_SERVER) or reply.outcome not in (ANSWERED, CONNECTED)


def failed_connection(node: str, connection: Connection, reply: Reply, pod: str) -> Attempt:
    """Describes a connection for which `is_failure` holds."""
    call = connection.data if isinstance(connection.data, HttpCall) else HttpCall(path="")
    address = "127.0.0.1" if connection.loopback else connection.destination
    host = call.headers.get("host", "").partition(":")[0] or address
    failure = _failure_of(reply, connection.protocol)
    is_only_connection = call.needs_only_server and call.path == "/" and not (reply.code or reply.failed_call)
    route = reply.route
    if route is not None:
        failure = failure if route.reply is None else _failure_of(route.reply, TCP)
        failure = msgspec.structs.replace(failure, service=route.service)
    return Attempt(
        node=node,
        source=connection.source,
        host=_printable(host),
        status=_status_of(reply),
        failure=failure,
        pod=pod,
        address=address,
        port=connection.port,
        path="" if is_only_connection else _printable(call.path.partition("?")[0]),
        tls=call.tls,
        ingress="" if route is None else route.ingress,
        backend_path="" if route is None else _printable(route.path.partition("?")[0]),
        call=None if reply.failed_call is None else attempt_of(reply.failed_call),
    )


def attempt_of(call: FailedCall) -> Attempt:
    """Describes a server's failed call."""
    if isinstance(call.request, Name):
        assert isinstance(call.result, Addresses), "a lookup returns addresses"
        return failed_lookup(call.node, call.request, call.result, call.pod)
    assert isinstance(call.result, Reply), "a connection returns a reply"
    return failed_connection(call.node, call.request, call.result, call.pod)


def failed_lookup(node: str, question: Name, found: Addresses, pod: str) -> Attempt:
    """Describes a lookup that returned no address."""
    status = found.reason or NO_ADDRESS
    failure = Failure(AT_DNS, status) if found.unanswered is None else _failure_of(found.unanswered, "UDP")
    name = _printable(question.name.rstrip("."))
    return Attempt(
        node,
        question.source,
        name,
        status,
        failure,
        pod,
        asks_cluster=question.asks_cluster,
        is_absolute=question.name.endswith("."),
    )


def _failure_of(reply: Reply, protocol: str) -> Failure:
    pod = f"{reply.namespace}/{reply.pod}" if reply.pod and reply.hop != AT_INGRESS else ""
    return Failure(
        reply.hop, _status_of(reply), reply.reason or _error_text(reply.body), reply.node, reply.source, reply.address,
        reply.port, protocol, reply.service, pod,
    )  # fmt: skip


def _error_text(body: bytes) -> str:
    """The title of an error page, or else the first line of the response."""
    text = body[:BODY_BYTES_MAX].decode(errors="replace").strip()
    if title := TITLE.search(text):
        return _printable(title[1])
    return "" if text.startswith("<") else _printable(text.partition("\n")[0].strip())


def _status_of(reply: Reply) -> str:
    """A reply in another protocol, such as that of Redis, has no code."""
    return f"HTTP {reply.code}" if reply.outcome == ANSWERED and reply.code else reply.outcome


def _printable(text: str) -> str:
    return "".join(each if each.isprintable() else "?" for each in text[:TEXT_LENGTH_MAX])
