"""The messages of Pod networking: a connection with at most one request, and its outcome.

Every node has two endpoints in `sim.network`. `net/NODE` is its kernel, which routes a `Connection` from a local
process or another node. `podnet/NODE` represents its containers, which respond at their Pods' IPs. A `Name` asks a
node's kernel to resolve a DNS name.

Latency, loss and partitions come from the links between nodes. A lost message gets no reply, so callers need a
deadline.
"""

from asyncio import CancelledError
from collections.abc import Callable
from typing import Any, NamedTuple

import msgspec

TCP = "TCP"
UDP = "UDP"
SCTP = "SCTP"
# The sites that lessons request to test whether a Pod can reach the internet. They serve a placeholder page.
SITES = ("example.com", "example.org", "google.com", "info.cern.ch", "kubernetes.io", "neverssl.com")
SITES_ADDRESS = "203.0.113.81"
INTERNET_ADDRESS = "203.0.113.80"  # The address of most other external names; nothing responds there.
# The trace records from which the picture draws kube-proxy's rules and the requests of the last seconds.
PROXY_RULES = "proxy_rules"
SERVICE_TRAFFIC = "service_traffic"
PACKET = "packet"  # One connection to a Service, with the endpoint that the rules chose.
CLIENT_REQUEST = "client_request"  # The result of a request that a scenario has sent.
PROGRAM_REQUEST = "program_request"  # The `RequestPath` of any other request or lookup.
# In one window, at most this many of those are recorded: equal ones, those of one source, and all.
SAMPLE_WINDOW_SECONDS = 10
REPEATS_MAX = 10
SOURCE_RECORDS_MAX = 30
WINDOW_RECORDS_MAX = 100
PROXY_STALE = "proxy_stale"  # A node's rules for a Service begin to differ from those of the connected nodes.
PROXY_CURRENT = "proxy_current"  # They are up to date again.
ATTEMPT_FAILED = "attempt_failed"  # Its fields are those of `Attempt` in `attempts.py`.
TRAFFIC_WINDOW_SECONDS = 5
REPORTED_SERVICES_MAX = 20  # Per table.
# The outcomes of a connection. LOST: there is no response, and the client waits for its timeout. UNTRUSTED: the client
# rejected the server's certificate. NO_TLS: the server does not use TLS on this port.
ANSWERED = "answered"
CONNECTED = "connected"
REFUSED = "refused"
RESET = "reset"
UNREACHABLE = "unreachable"
LOST = "lost"
UNTRUSTED = "untrusted"
NO_TLS = "no TLS"
# The hop at which an attempt ended.
AT_DNS = "dns"
AT_SERVICE = "service"  # kube-proxy's rules rejected or dropped it.
AT_EGRESS_POLICY = "egress-policy"
AT_INGRESS_POLICY = "ingress-policy"
AT_ROUTE = "route"  # No route leads to the address.
AT_NETWORK = "network"  # It was lost between two machines.
AT_INGRESS = "ingress"
AT_API_SERVER = "apiserver"
AT_POD = "pod"  # A Pod or a port of a node.
AT_CALLER = "caller"  # A server did not make a call, because its calls would never end.
LOOP_DETECTED = 508  # The HTTP status of such a call.


def kernel_of(node: str) -> str:
    """The endpoint of a node's kernel."""
    return f"net/{node}"


def containers_on(node: str) -> str:
    """The endpoint of a node's containers."""
    return f"podnet/{node}"


def program_of(namespace: str, pod: str) -> str:
    """The endpoint of an addon's program that handles the traffic of its Pod (a proxy, an ingress controller)."""
    return f"program/{namespace}/{pod}"


class CallChain(NamedTuple):
    """The calls that servers have made for one request of a client."""

    waiting: tuple[object, ...]  # Identifies each call that waits for its response, the earliest first.
    total: list[int]  # The number of all calls, which every tier shares.


class HttpCall(msgspec.Struct, frozen=True):
    """An HTTP request, with header names in lower case.

    With `tls`, the server calls `check` with its certificates before it handles the request (PEM; "" for an unknown
    self-generated one). If `check` returns a reason, the connection fails. Without `check` the client does not verify
    certificates, like `curl -k`.
    """

    method: str = "GET"
    path: str = "/"
    headers: dict[str, str] = {}
    body: bytes = b""
    tls: bool = False
    server_name: str = ""  # The requested host name (SNI), for a server with several certificates.
    check: Callable[[str], str] | None = None
    chain: CallChain | None = None  # Set if a server sends it while it handles a request.
    is_probe: bool = False  # Whether a probe has caused it, so that the server makes no `calls`.
    needs_only_server: bool = False  # Whether a response such as 404 counts as an open connection.
    client_certificates: str = ""  # The chain that the client presents with `tls`, as PEM.

    def distrust(self, certificates: str) -> str:
        """Why the client rejects a server with these certificates; "" if it accepts it."""
        return self.check(certificates) if self.check is not None else ""


class RequestPath(msgspec.Struct, frozen=True, omit_defaults=True):
    """The hops of a request, or of a lookup, which has no `port`. Objects are "namespace/name"."""

    node: str = ""  # The sender's node, or "outside".
    source: str = ""  # The sender's address.
    host: str = ""  # The name that was asked for, or else the address.
    address: str = ""
    port: int = 0
    path: str = ""
    uses_dns: bool = False
    entry: str = ""  # The node at which it entered the cluster.
    ingress: str = ""
    rule: str = ""
    service: str = ""
    target: str = ""  # The address after any translation.
    target_port: int = 0
    pod: str = ""  # The Pod that was reached.
    hop: str = ""  # Where it ended.
    status: str = ""  # What the sender saw: `HTTP 200`, `refused`, `NXDOMAIN`.
    has_failed: bool = False
    reason: str = ""
    waited_seconds: float = 0.0  # For a scenario's request that has timed out.
    is_call: bool = False  # Whether a server has sent it while it handled a request.
    call: RequestPath | None = None  # The server's call that made it fail.


class CallResult(NamedTuple):
    """The outcome of a call that a request of a scenario's traffic has caused, in any tier."""

    source: str
    host: str
    port: int
    path: str
    pod: str  # The Pod that has responded.
    failure: str  # Its `status`, if it has failed.


LazyPaths = list[Callable[[], RequestPath]]  # Heavy traffic computes the paths of only a sample of its requests.


class Connection(msgspec.Struct, frozen=True):
    """A new connection. `source` is the sender's address: a Pod, a node or an external client.

    `data` is the payload: an HttpCall, bytes (for UDP, one datagram), or nothing if the connection is only opened.
    """

    source: str
    destination: str
    port: int
    protocol: str = TCP
    data: HttpCall | bytes | None = None
    arrived: bool = False  # Whether it comes from another machine rather than from a local process.
    translated: bool = False  # Whether a node's rules have already translated its destination.
    loopback: bool = False  # Whether it was sent to 127.0.0.1. `destination` is still the address of the Pod.
    trace: bool = False  # Whether each hop is recorded.
    probing: bool = False  # Only a trace, which leaves no state in a kernel and no line in a container's log.
    hidden: bool = False  # Whether the picture and the log of failures omit it, because no user or program sent it.
    paths: LazyPaths | None = None  # Receives its path, for a sender that records the request itself.


class Hop(msgspec.Struct, frozen=True):
    """One hop of a connection. `at` is a location such as a node or "outside"; `details` are, for example, rules."""

    kind: str  # "dns", "rules", "node", "container", "answer", "lost".
    at: str
    text: str
    details: tuple[str, ...] = ()
    facts: dict[str, Any] = {}


class IngressRoute(msgspec.Struct, frozen=True):
    """The rule by which an Ingress controller proxied a request. Objects are "namespace/name"."""

    ingress: str
    service: str
    path: str  # The path that was sent to the backend.
    reply: Reply | None = None  # The outcome of a connection to the backend that got no response.
    rule: str = ""  # Its host and path.


class FailedCall(NamedTuple):
    """A connection or lookup that failed while the Pod `pod` ("namespace/name") on `node` handled a request."""

    node: str
    pod: str
    request: Connection | Name
    result: Reply | Addresses

    def last(self) -> FailedCall:
        """The call at which the failure began: this one, or one of a later tier."""
        further = self.result.failed_call if isinstance(self.result, Reply) else None
        return self if further is None else further.last()


class Reply(msgspec.Struct, frozen=True):
    """The outcome of a connection, and the address that answered."""

    outcome: str
    code: int = 0
    headers: dict[str, str] = {}
    body: bytes = b""
    reason: str = ""  # A description of the failure, if any.
    notice: str = ""  # A line for the user if the server's response is not simulated.
    certificates: str = ""  # The server's certificates, as PEM.
    source: str = ""  # The sender's address as the other side sees it.
    address: str = ""  # The final destination address.
    port: int = 0
    node: str = ""
    namespace: str = ""
    pod: str = ""
    container: str = ""
    hops: tuple[Hop, ...] = ()
    hop: str = AT_POD  # Where it ended.
    service: str = ""  # For a failure: "namespace/name" of the Service whose rules matched.
    route: IngressRoute | None = None
    failed_call: FailedCall | None = None  # Why the server responded with an error, or did not respond in time.
    call_seconds: float = 0.0  # How long the server waited for its calls.
    called: tuple[str, ...] = ()  # For a trace: "namespace/name" of the Pods that responded to calls, in all tiers.


def attach_reply(error: CancelledError, reply: Reply) -> None:
    """Tells a client that has stopped waiting how far its connection got."""
    error.args = (*error.args, reply)


def attached_reply(error: BaseException | None) -> Reply | None:
    """The latest reply that `attach_reply` has added to an error, if any."""
    last = error.args[-1] if error is not None and error.args else None
    return last if isinstance(last, Reply) else None


class Name(msgspec.Struct, frozen=True):
    """A DNS query from a process in a Pod or on a node, for addresses or other records.

    A name with a trailing dot is fully qualified. Any other is tried with the search path, by default that of a Pod.
    """

    name: str
    source: str
    namespace: str = "default"  # The Pod's namespace, which its resolver searches first.
    trace: bool = False
    type: str = "A"
    asks_cluster: bool = True  # If False, the Pod uses its node's DNS server, which cannot resolve Services.
    server: str = ""  # A DNS server to query instead of those in /etc/resolv.conf.
    searches: tuple[str, ...] | None = None
    dots: int = 5  # `ndots`: a name with at least this many dots is first tried without the search path.
    hidden: bool = False  # As in `Connection`.
    paths: LazyPaths | None = None  # As in `Connection`.
    is_query: bool = False  # Whether a DNS tool has sent it, so that no connection follows.


class Record(msgspec.Struct, frozen=True):
    """One resource record of a DNS server; `data` as dig prints it."""

    name: str
    type: str
    data: str
    ttl_seconds: int = 30


class Addresses(msgspec.Struct, frozen=True):
    """The result of a lookup: the addresses in order, or a `reason` if there are none."""

    addresses: tuple[str, ...] = ()
    full_name: str = ""
    reason: str = ""  # "NXDOMAIN", "SERVFAIL", or "timeout"; "" without addresses: the name has other records only.
    records: tuple[Record, ...] = ()  # The answer section. The other two sections follow.
    additional: tuple[Record, ...] = ()
    authority: tuple[Record, ...] = ()
    is_authoritative: bool = True  # False if the server forwarded the query.
    hops: tuple[Hop, ...] = ()
    unanswered: Reply | None = None  # After a timeout: what became of the query.
