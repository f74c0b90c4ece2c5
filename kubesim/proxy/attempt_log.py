"""Records failed connections, requests and DNS lookups, so that `kubesim why` can start from a symptom.

The log is bounded. A failure that repeats is recorded once in `WINDOW_SECONDS`, and the first success after it is
recorded too. If the failure then returns, it is recorded once more.

Upstream has no counterpart; tools such as Cilium's Hubble record similar flows.
"""

from collections import Counter
from collections.abc import Callable, Mapping

import msgspec

from kubesim.api.attempts import Attempt, Failure, failed_connection, failed_lookup, is_failure
from kubesim.api.conditions import is_ready
from kubesim.api.services import TERMINAL_PHASES
from kubesim.api.stored import Stored
from kubesim.api.traffic import ATTEMPT_FAILED, PROGRAM_REQUEST, Addresses, Connection, HttpCall, Name, Reply
from kubesim.proxy.attempt_masking import Lookup, with_masked_calls, without_secrets
from kubesim.proxy.path_log import PathLog
from kubesim.sim import Record, Simulation

RECORDS_MAX = 400
WINDOW_SECONDS = 10
SOURCE_RECORDS_MAX = 10  # In one window, so that a load generator leaves room for a student's request.
WINDOW_RECORDS_MAX = 100
SEARCH_NS = 10**9  # While the clock follows real time, it advances between the queries of one lookup.

Key = tuple[str, str, int, str]  # The source address, the name or address, the port and the path.


class AttemptLog:
    """Appends ATTEMPT_FAILED records to `trace.attempts`."""

    def __init__(self, sim: Simulation) -> None:
        self.pods: Callable[[], Mapping[str, Stored]] = dict  # Returns the cluster's Pods, by key.
        self.get: Lookup = lambda _resource, _key: None  # Returns any object of the cluster.
        self._sim = sim
        self._paths = PathLog(sim, self._without_secrets, lambda attempt: without_secrets(attempt, self.get))
        self._failing: dict[Key, Attempt] = {}  # The latest failures that no success has followed.
        self._resolved = ("", "", 0)  # The source, the first label and the time of the latest successful lookup.
        self._failed = ("", "", 0)  # The same for the latest failed one.
        self._window = 0.0
        self._recorded: set[tuple[Key, str, bool]] = set()  # In the current window. Only used for membership tests.
        self._recovered: set[Key] = set()  # The same for connections that have succeeded after a failure.
        self._counts: Counter[str] = Counter()  # By source address, in the current window.

    def note_connection(
        self, node: str, connection: Connection, reply: Reply, service: str = "", entry: str = ""
    ) -> None:
        """Notes the outcome of a connection that a process on `node`, or a client "outside", has opened."""
        if connection.paths is not None or PROGRAM_REQUEST in self._sim.trace.details:
            self._paths.note_connection(node, connection, reply, service, entry)
        has_failed = is_failure(reply)
        if not (has_failed or self._failing) or connection.hidden or (connection.probing and not connection.trace):
            return
        call = connection.data
        path = f"{call.headers.get('host', '')}{call.path}" if isinstance(call, HttpCall) else ""
        key = (connection.source, connection.destination, connection.port, path)
        if not has_failed:
            if key in self._failing and not self._has_bypassed(self._failing[key].failure, reply):
                self._note_success(key)
                self._recovered.add(key)
        elif self._has_room(key, _status_of(reply)):
            self._note_failure(key, failed_connection(node, connection, reply, self._pod_at(connection.source)))

    def note_lookup(self, node: str, question: Name, found: Addresses) -> None:
        """Notes the outcome of a lookup.

        nslookup sends a query for each domain of the search path. They count as one lookup, which succeeds if any does.
        """
        if question.hidden or question.type != "A":
            return
        label = question.name.partition(".")[0]
        is_query = question.name.endswith(".")
        key = (question.source, label if is_query else question.name, 0, "")
        search = (question.source, label, self._sim.clock.now_ns())
        is_resolved = is_query and _is_same_search(self._resolved, search)
        needs_path = question.paths is not None or PROGRAM_REQUEST in self._sim.trace.details
        if needs_path and (found.addresses or not is_resolved):
            self._paths.note_lookup(node, question, found)
        if found.addresses:
            self._resolved = search
            if key in self._failing and (
                self._failing[key].host == question.name.rstrip(".") or _is_same_search(self._failed, search)
            ):
                self._note_success(key)
        elif not is_resolved and self._has_room(key, found.reason):
            self._failed = search
            pod = self._pod_at(question.source, question.namespace)
            self._note_failure(key, failed_lookup(node, question, found, pod))

    def _has_bypassed(self, failure: Failure, reply: Reply) -> bool:
        """Whether a success only went to another Pod of the same Service, while the Pod that failed is still ready."""
        is_same_target = reply.port == failure.port and (reply.route is None or reply.route.service == failure.service)
        if not failure.service or not is_same_target or failure.pod == f"{reply.namespace}/{reply.pod}":
            return False
        pod = self.pods().get(failure.pod)
        return pod is not None and is_ready(pod.object) and not pod.metadata.deletion_timestamp

    def _has_room(self, key: Key, status: str) -> bool:
        window = self._sim.clock.now() // WINDOW_SECONDS
        if window != self._window:
            self._window = window
            self._recorded.clear()
            self._recovered.clear()
            self._counts.clear()
        is_full = self._counts[key[0]] >= SOURCE_RECORDS_MAX or len(self._recorded) >= WINDOW_RECORDS_MAX
        failure = (key, status, key in self._recovered)
        if is_full or failure in self._recorded:
            return False
        self._recorded.add(failure)
        self._counts[key[0]] += 1
        return True

    def _note_failure(self, key: Key, attempt: Attempt) -> None:
        self._failing.pop(key, None)
        self._failing[key] = attempt
        if len(self._failing) > RECORDS_MAX:
            del self._failing[next(iter(self._failing))]
        self._append(attempt)

    def _note_success(self, key: Key) -> None:
        if (attempt := self._failing.pop(key, None)) is not None:
            self._append(msgspec.structs.replace(attempt, has_recovered=True))

    def _append(self, attempt: Attempt) -> None:
        trace = self._sim.trace
        if attempt.pod:
            masked = without_secrets(attempt, self.get)
        else:
            masked = msgspec.structs.replace(self._without_secrets(attempt), pod="")
        record = trace.publish(ATTEMPT_FAILED, **msgspec.to_builtins(masked))
        if len(trace.attempts) >= RECORDS_MAX:
            trace.attempts = _without_repeats(trace.attempts)[-RECORDS_MAX // 2 :]
        trace.attempts.append(record)

    def _without_secrets(self, attempt: Attempt) -> Attempt:
        """Masks an attempt whose sender is known only by its address, which host-network Pods share."""
        attempt = with_masked_calls(attempt, self.get)
        for key, pod in self.pods().items():
            if (pod.object.get("status") or {}).get("podIP") == attempt.source:
                attempt = without_secrets(msgspec.structs.replace(attempt, pod=key), self.get)
        return attempt

    def _pod_at(self, address: str, host_namespace: str = "") -> str:
        """The key of the Pod with an address. Host-network Pods share one, so only their namespace tells them apart."""
        found = [
            key
            for key, pod in self.pods().items()
            if (status := pod.object.get("status") or {}).get("podIP") == address
            and status.get("phase") not in TERMINAL_PHASES
            and (not pod.object["spec"].get("hostNetwork") or pod.namespace == host_namespace)
        ]
        return found[0] if len(found) == 1 else ""


def _status_of(reply: Reply) -> str:
    """Tells failures apart, also those that a server's calls turn into the same error."""
    further = reply.failed_call.result if reply.failed_call is not None else None
    return f"{reply.outcome} {reply.code}" + (f" {_status_of(further)}" if isinstance(further, Reply) else "")


def _is_same_search(earlier: tuple[str, str, int], query: tuple[str, str, int]) -> bool:
    return earlier[:2] == query[:2] and query[2] - earlier[2] < SEARCH_NS


def _without_repeats(records: list[Record]) -> list[Record]:
    """Keeps the latest failure and the latest recovery of each source and target, in their order."""
    latest: dict[tuple[object, ...], Record] = {}
    for record in records:
        key = tuple(map(record.fields.get, ("source", "host", "port", "path", "has_recovered")))
        latest.pop(key, None)
        latest[key] = record
    return list(latest.values())
