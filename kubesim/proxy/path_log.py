"""Reports the hops of requests and lookups, while a figure needs them.

They are those that `attempt_log.py` records for a failure. Upstream has no counterpart.
"""

from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar

import msgspec
from msgspec.structs import replace

from kubesim.api.attempts import Attempt, failed_connection, failed_lookup, is_failure
from kubesim.api.traffic import (
    PROGRAM_REQUEST,
    REPEATS_MAX,
    SAMPLE_WINDOW_SECONDS,
    SOURCE_RECORDS_MAX,
    WINDOW_RECORDS_MAX,
    Addresses,
    CallResult,
    Connection,
    HttpCall,
    Name,
    Reply,
    RequestPath,
)
from kubesim.sim import Simulation

NAMES_MAX = 200
CALL_PERIOD_SECONDS = 2  # Of equal calls whose results a sender records, the hops are published this often.
CALL_PODS_MAX = 5  # So are those of the first call to each Pod in a window, for this many further Pods.

Masking = Callable[[Attempt], Attempt]
LazyCalls = list[Callable[[], CallResult]]
# A sender that records its request sets a list here, which receives the calls that the request causes.
CALLS: ContextVar[LazyCalls | None] = ContextVar("kubesim_calls", default=None)
_IS_UNDRAWN: ContextVar[bool] = ContextVar("kubesim_is_undrawn", default=False)


@contextmanager
def undrawn_requests() -> Iterator[None]:
    """Keeps the requests and lookups that the block causes out of the figures."""
    with _IS_UNDRAWN.set(True):
        yield


class PathLog:
    """Passes a path to the sender if that has asked for it, and otherwise publishes a sample as PROGRAM_REQUEST."""

    def __init__(self, sim: Simulation, without_secrets: Masking, without_pod_secrets: Masking) -> None:
        self._sim = sim
        self._without_secrets = without_secrets
        self._without_pod_secrets = without_pod_secrets  # For an attempt that names its Pod.
        self._names: dict[tuple[str, str], str] = {}  # By source and address: the name that was resolved to it.
        self._window = 0.0
        self._repeats: Counter[tuple[object, ...]] = Counter()
        self._counts: Counter[str] = Counter()  # By source address, in the current window.
        self._call_results: dict[tuple[object, ...], CallResult] = {}  # Of the current window. Masking is slow.
        self._called_pods: set[tuple[object, ...]] = set()  # Of the calls that were published in the current window.

    def note_connection(self, node: str, connection: Connection, reply: Reply, service: str, entry: str) -> None:
        """Notes a connection that the rules of the node `entry` have matched with a Service."""
        if connection.hidden or connection.loopback or (connection.probing and not connection.trace):
            return
        ends = (connection.source, connection.destination)
        is_http = isinstance(connection.data, HttpCall)
        name = self._names.get(ends, "") if is_http else self._names.pop(ends, "")
        call = connection.data if isinstance(connection.data, HttpCall) and connection.data.chain is not None else None

        def path() -> RequestPath:
            outcome = replace(reply, service=service or reply.service, body=b"")
            attempt = failed_connection(node, connection, outcome, "")
            if name and not is_http:
                attempt = replace(attempt, host=name)
            return replace(
                self._path_of(attempt, connection),
                has_failed=is_failure(reply),
                uses_dns=name == attempt.host,
                entry=entry if entry != node else "",
                rule=reply.route.rule if reply.route else "",
                is_call=call is not None,
            )

        key = (*ends, connection.port, reply.outcome, reply.code)
        if call is not None and (calls := CALLS.get()) is not None:
            calls.append(lambda: self._result_of(path, *key, name, call.path, reply.pod, reply.reason))
            if self._is_call_sampled(reply.pod, *key):
                self._sim.trace.publish(PROGRAM_REQUEST, hops=msgspec.to_builtins(path()), of_traffic=True)
        elif connection.paths is not None or self._is_sampled(*key):
            self._report(path, connection)

    def note_lookup(self, node: str, question: Name, found: Addresses) -> None:
        """Notes a lookup. One that succeeds is part of the next connection, unless it is a query of a DNS tool."""
        address = next(iter(found.addresses), "")
        if address == question.name:
            return
        if address and not question.is_query:
            self._names[question.source, address] = question.name
            if len(self._names) > NAMES_MAX:
                del self._names[next(iter(self._names))]
        elif question.paths is not None or self._is_sampled(question.source, question.name, found.reason):
            path = self._path_of(replace(failed_lookup(node, question, found, ""), address=address), question)
            status = "resolved" if address else path.status
            self._report(lambda: replace(path, status=status, has_failed=not address, uses_dns=True), question)

    def _result_of(self, path: Callable[[], RequestPath], *key: object) -> CallResult:
        if key not in self._call_results:
            hops = path()
            responder = "" if hops.reason else hops.pod
            failure = hops.status if hops.has_failed else ""
            self._call_results[key] = CallResult(hops.source, hops.host, hops.port, hops.path, responder, failure)
        return self._call_results[key]

    def _path_of(self, attempt: Attempt, message: Connection | Name) -> RequestPath:
        if message.paths is None:
            attempt = self._without_secrets(attempt)
        elif attempt.call is not None:
            attempt = replace(attempt, call=self._without_pod_secrets(attempt.call))
        return _hops_of(attempt)

    def _report(self, path: Callable[[], RequestPath], message: Connection | Name) -> None:
        if message.paths is None:
            self._sim.trace.publish(PROGRAM_REQUEST, hops=msgspec.to_builtins(path()))
        else:
            message.paths.append(path)

    def _is_call_sampled(self, pod: str, source: str, *call: object) -> bool:
        is_due = self._is_sampled(source, *call, self._sim.clock.now() // CALL_PERIOD_SECONDS, repeats_max=1)
        key = (pod, source, *call)
        if is_due or (key not in self._called_pods and self._is_sampled(source, *call, repeats_max=CALL_PODS_MAX)):
            self._called_pods.add(key)
            return True
        return False

    def _is_sampled(self, source: str, *request: object, repeats_max: int = REPEATS_MAX) -> bool:
        if _IS_UNDRAWN.get():
            return False
        window = self._sim.clock.now() // SAMPLE_WINDOW_SECONDS
        if window != self._window:
            self._window = window
            self._repeats.clear()
            self._counts.clear()
            self._call_results.clear()
            self._called_pods.clear()
        key = (source, *request)
        is_full = self._counts[source] >= SOURCE_RECORDS_MAX or self._counts.total() >= WINDOW_RECORDS_MAX
        if is_full or self._repeats[key] >= repeats_max:
            return False
        self._repeats[key] += 1
        self._counts[source] += 1
        return True


def _hops_of(attempt: Attempt) -> RequestPath:
    end = attempt.failure
    return RequestPath(
        node=attempt.node,
        source=attempt.source,
        host=attempt.host,
        status=attempt.status,
        hop=end.hop,
        reason=end.reason,
        address=attempt.address,
        port=attempt.port,
        path=attempt.path,
        ingress=attempt.ingress,
        service=end.service,
        pod=end.pod,
        target=end.address,
        target_port=end.port,
        call=None if attempt.call is None else _hops_of_call(attempt.call),
    )


def _hops_of_call(attempt: Attempt) -> RequestPath:
    return replace(_hops_of(attempt), has_failed=True, uses_dns=attempt.host != attempt.address, is_call=True)
