"""Keeps the latest requests of each client, with the objects that had their addresses at the time."""

from collections import deque
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from itertools import pairwise, takewhile
from typing import Any, NamedTuple

import msgspec

from kubesim.api import meta
from kubesim.api.attempts import NO_PROCESS
from kubesim.api.dependency_records import NETWORK_KINDS, REFERENCED_OBJECTS
from kubesim.api.services import TERMINAL_PHASES, balancer_addresses, service_of_slice
from kubesim.api.stored import Object
from kubesim.api.traffic import (
    AT_API_SERVER,
    CLIENT_REQUEST,
    LOST,
    PROGRAM_REQUEST,
    SAMPLE_WINDOW_SECONDS,
    CallResult,
    RequestPath,
)
from kubesim.api.wire import DELETED
from kubesim.history.moment_order import Moment
from kubesim.history.recording.moments import Write
from kubesim.presentation.figures.client_requests import Result
from kubesim.presentation.figures.cluster_state import ClusterState, key_of, kind_of
from kubesim.presentation.figures.request_path.result_rows import RESULTS_MAX, Place, RecordLimits, ResultLog
from kubesim.presentation.picture.entries import is_of_system
from kubesim.sim import Record

OUTSIDE = "outside"
DNS_SERVICE = "Service kube-system/kube-dns"
TIMED_OUT = "timed out"
HISTORIES_MAX = 32
TRAVEL_PERIOD_SECONDS = 5  # Of a steady stream of requests, one travels in this time.
USUAL_PORTS = (0, 80)


class Request(NamedTuple):
    """A request with the keys of the objects on its path. The path is empty if it was not recorded."""

    path: RequestPath
    result: Result
    service: str
    pod: str
    node: str  # The node whose port it was sent to.
    number: int = 0  # That of its `Place`.


@dataclass
class FlowHistory:
    """The latest requests of a client to a destination."""

    client: str
    to: str
    number: int
    requests: deque[Request] = field(default_factory=lambda: deque(maxlen=RESULTS_MAX))
    results: ResultLog = field(default_factory=ResultLog)  # It also has the calls whose paths were not recorded.
    has_newer_result: bool = False  # Such a call has followed the last change of an object on its path.
    call_result: Result | None = None  # Of the last call of `traffic`, unless a path has been recorded since.
    current_count: int = 0  # This many were sent since an object on their path has changed.
    actor: str = ""  # `traffic/NAME`.
    seconds: float = 0.0
    travelled_seconds: float = 0.0
    cause: FlowHistory | None = None  # The calls at which the latest failure began, if that was in a later tier.

    @property
    def latest(self) -> Request:
        """The newest request."""
        return self.requests[-1]

    def current(self) -> list[Request]:
        """Returns the requests whose paths still apply, newest first."""
        return [each for each in list(reversed(self.requests))[: self.current_count] if each.path.hop]

    def like_last_result(self) -> list[Request]:
        """Returns the requests that ended like the last call, whose own path may not have been recorded."""
        last = self.call_result
        if last is None or not self.current_count:
            return []
        similar = [each for each in self.current() if each.result.failure == last.failure]
        # A success shows that an older path to the same Pod still applies.
        candidates = similar if last.failure else reversed(self.requests)
        return [each for each in candidates if each.result == last and each.path.hop] or similar


class RequestLog:
    """Follows the requests of a scenario and of programs in containers."""

    def __init__(self, cluster: ClusterState) -> None:
        self.travelling: FlowHistory | None = None  # Set if the latest moment is a request that is animated.
        self.extended: FlowHistory | None = None  # Set if it is any request.
        self._cluster = cluster
        self._histories: dict[tuple[str, str], FlowHistory] = {}
        self._owners: dict[str, str] = {}  # The Pod, Service or Node with each address.
        self._contacts: dict[str, set[str]] = {}  # By workload: the Services to which it has connected.
        self._count = 0
        self._limits = RecordLimits()
        self._totals: dict[str, int] = {}  # By the name of a traffic: the number of its results so far.
        self._rules: dict[str, list[Any]] = {}  # The spec and annotations of each Ingress and NetworkPolicy.
        self._rules_changed_seconds = 0.0

    def histories(self) -> list[FlowHistory]:
        """Returns the flows. The first is the last one that began, resumed or had a new outcome."""
        return list(reversed(self._histories.values()))

    def flow_of(self, path: RequestPath) -> FlowHistory | None:
        """Returns the flow to which a program's request belongs."""
        return self._histories.get(self._key_of(path))

    def has_connected(self, client: str, service: str) -> bool:
        """Whether a client, or another Pod of its workload, has connected to a Service."""
        return service in self._contacts.get(self._cluster.workload_of(client), ())

    def observe(self, moment: Moment) -> None:
        """Processes the next moment."""
        self.travelling = None
        self.extended = None
        source = moment.source
        if isinstance(source, Write):
            self._index_addresses(source)
            self._expire_paths(source)
        elif isinstance(source, Record) and source.event == REFERENCED_OBJECTS and source.fields["of"] in NETWORK_KINDS:
            self._compare_rules()
        elif isinstance(source, Record) and source.event in (CLIENT_REQUEST, PROGRAM_REQUEST):
            try:
                path = msgspec.convert(source.fields.get("hops", {}), RequestPath)
            except msgspec.ValidationError:  # Another release has written the recording.
                path = RequestPath()
            if source.event == CLIENT_REQUEST:
                self._add_scripted(path, source.fields)
            elif path.hop not in ("", AT_API_SERVER) and not is_of_system(self._client_of(path)):
                self._add_record_of_program(path, is_of_traffic="of_traffic" in source.fields)

    def _add_scripted(self, path: RequestPath, fields: Mapping[str, Any]) -> None:
        key = (fields["client"], fields["to"])
        if path.hop:
            client = self._client_of(path)
        else:
            path = RequestPath(host=fields["to"].partition("/")[0].partition(":")[0])
            client = self._histories[key].client if key in self._histories else self._client_named(fields["client"])
        if fields.get("number") == 1 and key in self._histories:
            self._histories[key].requests.clear()
            self._histories[key].results = ResultLog()
        request = self._request(path, client, fields["failure"], fields["pod"])
        history = self._add(key, client, fields["to"], request, has_results_of_calls="calls" in fields)
        history.actor = f"traffic/{fields.get('traffic', '')}"
        place = self._add_result(history)
        logs = [history.results, *self._add_calls(fields.get("calls", ()), place)]
        if "results" in fields:
            if fields["results"] > self._totals.get(history.actor, 0) + 1:
                for each in logs:
                    each.sampled_until_seconds = max(each.sampled_until_seconds, place.seconds)
            self._totals[history.actor] = fields["results"]

    def _add_result(self, history: FlowHistory) -> Place:
        place = Place(history.latest.number, history.seconds)
        history.results.add(place, history.latest.result)
        return place

    def _add_calls(self, calls: Sequence[Sequence[Any]], place: Place) -> list[ResultLog]:
        """Adds the results of the calls that a request has caused, and returns their logs."""
        cluster = self._cluster
        logs = []
        for call in map(CallResult._make, calls):
            path = RequestPath(source=call.source, host=call.host, port=call.port, path=call.path, is_call=True)
            if history := self.flow_of(path):
                pod = call.pod and f"Pod {call.pod}"
                failure = TIMED_OUT if call.failure == LOST else call.failure
                history.call_result = Result(cluster.letter_of(pod), cluster.colour_of(pod), failure)
                history.results.add(place, history.call_result)
                history.has_newer_result = not history.current_count
                logs.append(history.results)
        return logs

    def _add_record_of_program(self, path: RequestPath, *, is_of_traffic: bool) -> None:
        """The result of a call that `traffic` has caused follows in the record of its request."""
        history = self._add_of_program(path, has_results_of_calls=is_of_traffic)
        if history is None or is_of_traffic:
            return
        now = self._add_result(history).seconds
        for each in self._limits.add(now, path.source, history.results):
            each.sampled_until_seconds = now + SAMPLE_WINDOW_SECONDS

    def _key_of(self, path: RequestPath) -> tuple[str, str]:
        """The calls of all replicas of a server are one flow."""
        client = self._client_of(path)
        if not path.port:
            return client, f"lookup of {path.host}"
        return self._cluster.workload_of(client) if path.is_call else client, _destination_of(path)

    def _flow_of_last_call(self, call: RequestPath, *, has_result: bool) -> FlowHistory | None:
        """The network records only a sample of the calls, so the flow may lack this failure."""
        while call.call is not None:
            call = call.call
        known = self.flow_of(call)
        if known is None or not (known.current_count and known.latest.path.has_failed):
            added = self._add_of_program(call)
            if added and not (has_result and call.port):
                self._add_result(added)
        return self.flow_of(call)

    def _add_of_program(self, path: RequestPath, *, has_results_of_calls: bool = False) -> FlowHistory | None:
        client = self._client_of(path)
        to = _destination_of(path)
        key = self._key_of(path)
        if not path.port and (search := self._find_search(client, path)):
            key = search
            known = self._histories[key]
            if not known.latest.path.has_failed:
                return None
            known.requests.pop()
            known.results.entries.pop()
            if path.has_failed:
                to = _common_labels(known.to, to)
                path = msgspec.structs.replace(path, host=to)
        status = TIMED_OUT if path.status == LOST else path.status
        has_responded = path.pod and not path.reason
        responder = f"Pod {path.pod}" if has_responded else ""
        request = self._request(path, client, status if path.has_failed else "", responder)
        return self._add(key, client, to, request, has_results_of_calls=has_results_of_calls)

    def _find_search(self, client: str, query: RequestPath) -> tuple[str, str] | None:
        """Returns the key of the lookup that a query continues."""
        for key, history in reversed(self._histories.items()):
            if key[0] == client and history.seconds == self._cluster.now and _continues_search(history.latest, query):
                return key
        return None

    def _add(
        self, key: tuple[str, str], client: str, to: str, request: Request, *, has_results_of_calls: bool
    ) -> FlowHistory:
        call = request.path.call
        cause = self._flow_of_last_call(call, has_result=has_results_of_calls) if call else None
        self.travelling = None
        self._contacts.setdefault(self._cluster.workload_of(client), set()).add(request.service)
        now = self._cluster.now
        self._count += 1
        history = self._histories.setdefault(key, FlowHistory(client, to, self._count))
        is_new_outcome = all(each.result.failure != request.result.failure for each in history.requests)
        if is_new_outcome or now - history.seconds >= TRAVEL_PERIOD_SECONDS:
            self._histories[key] = self._histories.pop(key)
        if now - request.path.waited_seconds < self._rules_changed_seconds:
            request = request._replace(path=msgspec.structs.replace(request.path, hop=""))
        is_due = not history.current_count or now - history.travelled_seconds >= TRAVEL_PERIOD_SECONDS
        if request.path.hop and (is_new_outcome or is_due):
            history.travelled_seconds = now
            self.travelling = history
        self.extended = history
        history.client = client
        history.to = to
        if request.result.failure:
            history.cause = cause
        history.seconds = now
        history.requests.append(request._replace(number=self._count))
        history.has_newer_result = False
        history.call_result = None
        history.current_count = history.current_count + 1 if request.path.node else 0
        if len(self._histories) > HISTORIES_MAX:
            del self._histories[next(iter(self._histories))]
        return history

    def _request(self, path: RequestPath, client: str, failure: str, responder: str) -> Request:
        cluster = self._cluster
        result = Result(cluster.letter_of(responder), cluster.colour_of(responder), failure)
        if not path.port:
            named = _services_named(path.host, namespace_of(client) or "default")
            return Request(path, result, next(filter(cluster.get, named), ""), "", "")
        service = f"Service {path.service}" if path.service else self._owner(path.address, "Service")
        pod = f"Pod {path.pod}" if path.pod else self._owner(path.target, "Pod")
        node = f"Node {path.entry}" if path.entry else self._owner(path.address, "Node")
        if node and not service and is_of_system(pod) and path.reason.startswith(NO_PROCESS):
            pod = ""  # A closed port of a node has nothing to do with the Pods that share its address.
        return Request(path, result, service, pod, node)

    def _client_of(self, path: RequestPath) -> str:
        return OUTSIDE if path.node == OUTSIDE else self._owners.get(path.source, f"Node {path.node}")

    def _client_named(self, name: str) -> str:
        return next(filter(self._cluster.get, (f"Pod default/{name}", f"Pod {name}", f"Node {name}")), name)

    def _owner(self, address: str, kind: str) -> str:
        key = self._owners.get(address, "")
        return key if kind_of(key) == kind else ""

    def _index_addresses(self, write: Write) -> None:
        change = write.change
        if change.kind not in ("Pod", "Service", "Node"):
            return
        key = key_of(write)
        for address in _addresses(change.kind, (change.old or change.new).object):
            if self._owners.get(address) == key:
                del self._owners[address]
        if current := self._cluster.get(key):
            self._owners.update(dict.fromkeys(_addresses(change.kind, current), key))

    def _compare_rules(self) -> None:
        rules = {
            key: [obj.get("spec"), obj["metadata"].get("annotations")]
            for kind in NETWORK_KINDS
            for key, obj in self._cluster.of_kind(kind).items()
        }
        if rules == self._rules:
            return
        self._rules = rules
        self._rules_changed_seconds = self._cluster.now
        for history in self._histories.values():
            history.current_count = 0

    def _expire_paths(self, write: Write) -> None:
        change = write.change
        if change.kind in NETWORK_KINDS:
            self._compare_rules()
        elif change.kind == "Pod":
            key = key_of(write)
            metadata = change.object["metadata"]
            is_deleted = change.verb == DELETED or metadata.get("deletionTimestamp")
            has_new_labels = change.old and change.old.object["metadata"].get("labels") != metadata.get("labels")
            for history in self._histories.values():
                target = history.latest.pod
                if (is_deleted and key == target) or (has_new_labels and key in (history.client, target)):
                    history.current_count = 0
        elif change.kind == "Namespace" and change.old and self._cluster.of_kind("NetworkPolicy"):
            for history in self._histories.values():  # A namespaceSelector may match its new labels.
                if change.new.name in map(namespace_of, (history.client, history.latest.pod)):
                    history.current_count = 0
        elif change.kind in ("Service", "EndpointSlice"):
            service = next((f"Service {each}" for each in service_of_slice(change.new)), key_of(write))
            node_ports = [each.get("nodePort") for each in meta.field(change.object, "spec.ports") or ()]
            for history in self._histories.values():
                path = history.latest.path
                namespace = namespace_of(history.client) or change.new.namespace
                is_looked_up = path.uses_dns and service in (DNS_SERVICE, *_services_named(path.host, namespace))
                is_opened = history.latest.node and path.port in node_ports
                if service == history.latest.service or is_looked_up or is_opened:
                    history.current_count = 0


def namespace_of(key: str) -> str:
    """`default` for `Pod default/web`."""
    return key.partition(" ")[2].rpartition("/")[0]


def _destination_of(path: RequestPath) -> str:
    port = "" if path.port in USUAL_PORTS else f":{path.port}"
    return f"{path.host}{port}{path.path.removesuffix('/')}"


def _services_named(host: str, namespace: str) -> list[str]:
    """The Services that a name can belong to, for a client in a namespace: `db`, `db.shop` or `db-0.db`."""
    labels = [*host.rstrip(".").split("."), namespace][:3]
    return [f"Service {scope}/{name}" for name, scope in pairwise(labels)]


def _continues_search(previous: Request, path: RequestPath) -> bool:
    """nslookup sends a query for each domain of the search path. They count as one lookup.

    So do separate lookups at the same instant, if their names have the same first label.
    """
    is_related = bool(_common_labels(previous.path.host, path.host))
    return is_related and not previous.path.port and previous.path.host != path.host


def _common_labels(name: str, other: str) -> str:
    """`web` for `web.svc.cluster.local` and `web.cluster.local`."""
    pairs = zip(name.split("."), other.split("."), strict=False)
    return ".".join(label for label, _ in takewhile(lambda pair: pair[0] == pair[1], pairs))


def _addresses(kind: str, obj: Object) -> list[str]:
    spec = obj.get("spec") or {}
    if kind == "Node":
        found = [each.get("address") for each in meta.field(obj, "status.addresses") or ()]
    elif kind == "Service":
        found = [spec.get("clusterIP"), *balancer_addresses(obj)]
    elif spec.get("hostNetwork") or meta.field(obj, "status.phase") in TERMINAL_PHASES:
        found = []
    else:
        found = [meta.field(obj, "status.podIP")]
    return list(filter(None, found))
