"""The figure of a Service: its endpoints in the API, one node's forwarding rules, and the packets that pass them."""

from collections import Counter
from collections.abc import Collection, Sequence
from typing import Any, override

from msgspec.structs import replace

from kubesim.api.conditions import has_terminated
from kubesim.api.services import is_endpoint_ready, selects
from kubesim.api.stored import Object
from kubesim.api.traffic import PACKET, PROXY_CURRENT, PROXY_RULES, PROXY_STALE
from kubesim.api.wire import DELETED
from kubesim.client.connection import SILENCE_SECONDS_MAX
from kubesim.history.moment_order import Moment
from kubesim.history.narration.events import Line, name_of
from kubesim.history.recording.moments import Write
from kubesim.phrases import pluralize
from kubesim.presentation.figures.cluster_state import ClusterState, PodView, View, key_of, kind_of, node_of
from kubesim.presentation.figures.figure import Figure, Focus, Frame, Message, MessageKind, Places
from kubesim.presentation.picture.entries import app_of, by_number, is_of_system, short, slice_of
from kubesim.presentation.picture.pods import OTHER_WORKLOAD
from kubesim.presentation.picture.services import service_entry
from kubesim.proxy.packet import number_of
from kubesim.sim import Record

ENDPOINTS_MAX = 4
RULES_MAX = 4
LOCAL_PODS_MAX = 3
REMOTE_PODS_MAX = 5
PART_OF_KIND = {"Service": "service", "EndpointSlice": "endpoints"}
DELETED_MAX = 200  # Deleted Pods that are remembered, because a stale rule can lead to one.
API_SERVICE = "Service default/kubernetes"


class Endpoint(View, frozen=True):
    """An address in an EndpointSlice or in a rule, with the Pod that it was written for."""

    ip: str
    pod: PodView | None
    is_stale: bool = False


class Backend(View, frozen=True):
    """A Pod on its node, with the results of the latest connections to it."""

    ip: str
    pod: PodView
    result: str
    is_failed: bool
    is_unselected: bool = False


class Host(View, frozen=True):
    """A node with some of the Service's Pods."""

    key: str
    name: str
    pods: list[Backend | None]


class Forwarding(View, frozen=True):
    """The state of the figure."""

    service: str  # Its key; "" if there is none.
    name: str
    address: str
    endpoints: list[Endpoint | None]
    endpoint_count: int | None  # None without an EndpointSlice.
    home: Host  # The client's node.
    client: PodView | None
    client_name: str
    proxy: str  # connected, disconnected or stopped.
    rule_address: str  # "" if the node has no rules for the Service.
    rules: list[Endpoint | None]
    rule_count: int
    is_even: bool  # Each rule is equally likely.
    is_stale: bool
    hosts: list[Host]
    hidden_pods: int
    results: list[str]


class ServiceFigure(Figure):
    """Follows the Service that changed or was used last, on the node of the latest packet or kube-proxy fault."""

    name = "service"
    events = (PROXY_RULES, PACKET, PROXY_STALE, PROXY_CURRENT)
    marks = ("service", "endpoints", "pods", "proxy", "rules", "match", "dnat", "target", "results")

    def __init__(self, cluster: ClusterState) -> None:
        super().__init__(cluster)
        self._places: dict[str, Places] = {}
        self._service = ""
        self._node = ""
        self._shared: dict[str, Object | None] = {}  # The rules of all connected nodes, by "namespace/name".
        self._own: dict[str, tuple[float, Object]] = {}  # By node: since when it has had no update, and its rules.
        self._has_relisted = False
        self._deleted: dict[str, Object] = {}
        self._packet: Object = {}
        self._packet_seconds = 0.0
        self._results: Counter[tuple[str, str]] = Counter()  # Of one instant's packets, by endpoint and failure.

    @override
    def observe(self, moment: Moment) -> None:
        source = moment.source
        if isinstance(source, Write):
            self._follow_write(source)
        elif isinstance(source, Record) and source.event == PROXY_RULES:
            self._follow_rules(source.fields)
        elif isinstance(source, Record) and source.event == PACKET:
            fields = source.fields
            is_same_way = all(fields[name] == self._packet.get(name) for name in ("node", "source", "destination"))
            if not is_same_way or moment.seconds != self._packet_seconds:
                self._results.clear()
            self._results[fields["endpoint"], fields["failure"]] += 1
            self._packet = fields
            self._packet_seconds = moment.seconds
            self._service = service_of(fields)
            self._node = fields["node"]
        elif isinstance(source, Line) and source.verb:
            for end in (source.target, source.peer):
                if end.startswith("kube-proxy/"):
                    self._node = end.removeprefix("kube-proxy/")
                    self._results.clear()

    def _follow_write(self, write: Write) -> None:
        change = write.change
        if change.kind == "Pod" and change.verb == DELETED:
            self._deleted[key_of(write)] = change.object
            if len(self._deleted) > DELETED_MAX:
                del self._deleted[next(iter(self._deleted))]
        elif change.kind in ("Service", "EndpointSlice") and change.verb != DELETED:
            key = key_of(write) if change.kind == "Service" else slice_of(change.object).service
            if key != API_SERVICE and not is_of_system(key):
                self._service = key
                self._results.clear()

    def _follow_rules(self, fields: Object) -> None:
        node, services = fields.get("node"), fields["services"]
        self._has_relisted = False
        if fields.get("complete"):
            self._shared = dict(services)
            self._own = {}
        elif not node:
            self._shared |= services
        elif services is not None:
            self._own[node] = self.cluster.now, services
        else:
            since, _ = self._own.pop(node, (self.cluster.now, {}))
            self._has_relisted = self.cluster.now - since > SILENCE_SECONDS_MAX
        if not node or node == self._node:
            self._results.clear()

    def _chosen(self, focus: Focus) -> tuple[str, str]:
        """Returns the key of the Service and the name of the node to show."""
        cluster = self.cluster
        services = [*(key for key in self.subjects(focus, self._service) if kind_of(key) == "Service"), self._service]
        service = next((key for key in services if cluster.get(key)), None)
        service = service or next((key for key in cluster.all("Service") if key != API_SERVICE), "")
        node = self._node if cluster.get(f"Node {self._node}") else short(next(iter(cluster.node_keys()), ""))
        return service, node

    def _is_gone(self, pod: str) -> bool:
        return pod in self._deleted and not self.cluster.get(pod)

    def _rules(self, service: str, node: str) -> Object:
        """Returns a node's rules for a Service, with `isStale` on them and on each endpoint that is out of date."""
        name = service.partition(" ")[2]
        current = self._shared.get(name)
        own = self._own[node][1].get(name) if node in self._own else current
        rules = service_entry(name, own, current) if own else {"clusterIP": "", "count": 0, "endpoints": []}
        return rules | {"isStale": own != current}

    @override
    def messages(self, moment: Moment, focus: Focus) -> Sequence[Message]:
        source = moment.source
        if not isinstance(source, Record) or source.event not in (PACKET, PROXY_RULES):
            return ()
        service, node = self._chosen(focus)
        fields = source.fields
        if source.event == PACKET:
            is_shown = service_of(fields) == service and focus.mark != "dnat"
            return self._packet_messages()[: 1 if focus.mark == "match" else 2] if is_shown else ()
        is_update = "node" not in fields and service.partition(" ")[2] in fields["services"]
        if node in self._own or fields.get("complete") or not (is_update or fields.get("node") == node) or not service:
            return ()
        rules = self._rules(service, node)
        letters = [self.cluster.letter_of(pod_key(service, each["pod"])) for each in rules["endpoints"]]
        is_short = 0 < len(letters) < ENDPOINTS_MAX and all(letters)
        label = f"endpoints {', '.join(sorted(letters))}" if is_short else pluralize(rules["count"], "endpoint")
        kind: MessageKind = "response" if self._has_relisted else "watch"
        return Message("watch", kind, label), Message("write", "request", "write rules")

    def _packet_messages(self) -> list[Message]:
        packet = self._packet
        sent = Message("send", "packet", f"to {packet['destination']}")
        if not packet["endpoint"]:
            return [sent, Message("forward", "lost", packet["failure"])]
        kind: MessageKind = "packet" if packet["arrived"] else "lost"
        return [sent, Message("forward", kind, f"to {packet['endpoint']}", packet["endpoint"])]

    @override
    def state_before_messages(self, focus: Focus) -> Forwarding | None:
        """A packet can come from another node than the one that was shown."""
        return self._state(focus, self._earlier_results()) if self._results else None

    def _earlier_results(self) -> Counter[tuple[str, str]]:
        return self._results - Counter([(self._packet["endpoint"], self._packet["failure"])])

    @override
    def closing_frames(self, focus: Focus) -> Sequence[Frame]:
        is_shown = focus.mark == "dnat" and self._results
        return [Frame(self.cluster.now, self.state(focus), self._packet_messages())] if is_shown else []

    @override
    def state(self, focus: Focus) -> Forwarding:
        return self._state(focus, Counter() if focus.mark in ("match", "dnat") else self._results)

    def _state(self, focus: Focus, results: Counter[tuple[str, str]]) -> Forwarding:
        service, node = self._chosen(focus)
        spec = (self.cluster.get(service) or {}).get("spec") or {}
        packet = self._packet if self._results and service_of(self._packet) == service else {}
        results = results if packet else Counter()
        rules = self._rules(service, node)
        targets = {each["ip"]: pod_key(service, each["pod"]) for each in rules["endpoints"]}
        if packet.get("endpoint") and packet["endpoint"] not in targets:  # A record lists only the first rules.
            targets[packet["endpoint"]] = pod_key(service, packet["endpoint_pod"])
        stale = {each["ip"] for each in rules["endpoints"] if each.get("isStale")}
        stale |= {ip for ip, key in targets.items() if self._is_gone(key)}
        ready = self._ready_endpoints(service)
        backends = self._backends(service, targets)
        client, client_name = self._client(node, backends, has_service=bool(service))
        others = self._unselected(service, backends, client) if focus.is_live else {}
        backends |= others
        hosts = self._hosts(backends, others if service else (), f"Node {node}", packet.get("endpoint", ""), results)
        return Forwarding(
            service,
            short(service),
            spec.get("clusterIP", ""),
            self._endpoints("slice", ENDPOINTS_MAX, ready, "", set()),
            len(ready) if self._slices(service) else None,
            hosts[0],
            client,
            client_name,
            self._proxy_state(node),
            rules["clusterIP"],
            self._endpoints("rules", RULES_MAX, targets, packet.get("endpoint", ""), stale),
            rules["count"],
            not rules.get("dependsOnNode") and spec.get("sessionAffinity") != "ClientIP",
            rules["isStale"] or bool(stale),
            hosts[1:],
            len(backends) - sum(bool(each) for host in hosts for each in host.pods),
            describe_results(results),
        )

    def _slices(self, service: str) -> list[Object]:
        return [each for each in self.cluster.of_kind("EndpointSlice").values() if slice_of(each).service == service]

    def _ready_endpoints(self, service: str) -> dict[str, str]:
        """Returns the key of the Pod for each ready address in the Service's EndpointSlices."""
        return {
            endpoint["addresses"][0]: pod_key(service, (endpoint.get("targetRef") or {}).get("name", ""))
            for each in self._slices(service)
            for endpoint in each.get("endpoints") or ()
            if is_endpoint_ready(endpoint) and endpoint.get("addresses")
        }

    def _assign(self, group: str, capacity: int, keys: Sequence[str], important: Sequence[str]) -> list[str | None]:
        """Returns stable places, without the empty ones at the end."""
        places = list(self._places.setdefault(group, Places(capacity)).assign(keys, important))
        while places and places[-1] is None:
            places.pop()
        return places

    def _endpoints(
        self, group: str, capacity: int, pods: dict[str, str], chosen: str, stale: set[str]
    ) -> list[Endpoint | None]:
        def copy_of(key: str) -> PodView | None:
            pod = self.cluster.get(key) or self._deleted.get(key)
            return replace(self.cluster.pod_view(key, pod), state="ready", caption="endpoint") if pod else None

        places = self._assign(group, capacity, sorted(pods, key=by_number), [chosen])
        return [Endpoint(ip, copy_of(pods[ip]), ip in stale) if ip else None for ip in places]

    def _backends(self, service: str, targets: dict[str, str]) -> dict[str, tuple[str, str]]:
        """Returns the address and node of each Pod that the Service selects, or that a rule names."""
        obj = self.cluster.get(service) or {}
        found = {
            key: (ip_of(pod), node_of(pod))
            for key, pod in self.cluster.all("Pod").items()
            if selects(obj, pod["metadata"]["namespace"], pod["metadata"].get("labels"))
            if node_of(pod) and not has_terminated(pod)
        }
        used = {ip for ip, _ in found.values()}
        for ip, key in targets.items():
            if ip not in used and (pod := self.cluster.get(key) or self._deleted.get(key)):
                found.setdefault(key, (ip, node_of(pod)))
        return found

    def _unselected(
        self, service: str, backends: Collection[str], client: PodView | None
    ) -> dict[str, tuple[str, str]]:
        """Returns the address and node of the namespace's other Pods, which a student may want to add."""
        return {
            key: (ip_of(pod), node_of(pod))
            for key, pod in self.cluster.all("Pod").items()
            if key not in backends and (not service or key == pod_key(service, short(key)))
            if node_of(pod) and not has_terminated(pod) and not (client and key == client.key)
        }

    def _hosts(
        self,
        backends: dict[str, tuple[str, str]],
        unselected: Collection[str],
        home: str,
        chosen: str,
        results: Counter[tuple[str, str]],
    ) -> list[Host]:
        """Returns the client's node, and then the other nodes of the Pods that there is room for."""

        def backend(key: str) -> Backend:
            ip = backends[key][0]
            view = self.cluster.pod_view(key, self.cluster.get(key) or self._deleted[key])
            view = view if self.cluster.get(key) else replace(view, state="stopped", caption="deleted")
            own = Counter({each: count for each, count in results.items() if ip and each[0] == ip})
            return Backend(
                ip, view, ", ".join(describe_results(own)), any(failure for _, failure in own), key in unselected
            )

        important = [key for key, (ip, _) in backends.items() if ip and ip == chosen]
        important += [key for key in backends if self.cluster.get(key)][: REMOTE_PODS_MAX - 1]
        remote = [key for key, (_, node) in backends.items() if node != home]
        by_node = {home: [key for key, (_, node) in backends.items() if node == home]}
        shown = set(self._assign("remote", REMOTE_PODS_MAX, remote, important))
        for key in filter(shown.__contains__, remote):
            by_node.setdefault(backends[key][1], []).append(key)
        places = {
            node: self._assign(
                f"{node} {node == home}", LOCAL_PODS_MAX if node == home else REMOTE_PODS_MAX, keys, important
            )
            for node, keys in by_node.items()
        }
        others = sorted(set(places) - {home}, key=by_number)
        if sum(len(places[node]) for node in others) > REMOTE_PODS_MAX:
            places |= {node: [key for key in places[node] if key] for node in others}
        return [
            Host(node, short(node), [backend(key) if key else None for key in places[node]]) for node in (home, *others)
        ]

    def _client(self, node: str, backends: dict[str, Any], *, has_service: bool) -> tuple[PodView | None, str]:
        """Returns the sender of the node's latest packet; before that, a Pod on the node that could be a client."""
        source = self._packet["source"] if self._packet.get("node") == node else ""
        for key, pod in self.cluster.all("Pod").items():
            is_sender = ip_of(pod) == source if source else has_service and key not in backends and ip_of(pod)
            if is_sender and node_of(pod) == f"Node {node}" and not has_terminated(pod):
                return replace(self.cluster.pod_view(key), colour=OTHER_WORKLOAD), app_of(pod)[0]
        return None, "local client" if number_of(source) >= 0 else source  # Another node, or "outside".

    def _proxy_state(self, node: str) -> str:
        cluster = self.cluster
        if cluster.is_down(f"kube-proxy/{node}"):
            return "stopped"
        is_cut = node in self._own or cluster.is_partitioned(f"kube-proxy/{node}", "apiserver")
        return "disconnected" if is_cut else "connected"

    @override
    def highlighted(self, focus: Focus) -> Sequence[str]:
        if focus.mark in ("dnat", "target") and self._packet:
            return (f"{focus.mark} {self._packet.get('endpoint')}",)
        if focus.mark:
            return (focus.mark,)
        return [PART_OF_KIND.get(kind_of(key), key) for key in focus.objects]

    @override
    def stands_for(self, part: str, focus: Focus) -> bool:
        if part == PART_OF_KIND["Service"]:
            return self._chosen(focus)[0] in focus.objects
        return part == PART_OF_KIND["EndpointSlice"] or super().stands_for(part, focus)

    @override
    def values(self, focus: Focus) -> dict[str, Any]:
        service, node = self._chosen(focus)
        rules = self._rules(service, node)
        ready = self._ready_endpoints(service)
        named = {ip: key if short(key) else ip for ip, key in ready.items()}  # An endpoint need not be a Pod.
        known = {each["ip"] for each in rules["endpoints"]}
        failed = sum(count for (_, failure), count in self._results.items() if failure)
        target = self._packet.get("endpoint_pod")
        is_stale = {pod_key(service, each["pod"]): each.get("isStale") for each in rules["endpoints"]}
        client = self._client(node, self._backends(service, {}), has_service=bool(service))[0]
        return {
            "service": short(service),
            "address": ((self.cluster.get(service) or {}).get("spec") or {}).get("clusterIP"),
            "endpoints": len(ready),
            "ready_pods": sorted(named.values(), key=self.cluster.letter_of),
            "client_node": node,
            "client": client and client.key,
            "rules": rules["count"],
            "stale_pods": [key for key in is_stale if is_stale[key] or self._is_gone(key)],
            "missing_pods": [key for ip, key in named.items() if ip not in known and len(known) == rules["count"]],
            "target": target and pod_key(service, target),
            "sent": self._results.total() or None,
            "failed": failed,
            "reached": len({endpoint for endpoint, failure in self._results if not failure}),
        }

    @override
    def describe(self, state: Forwarding, focus: Focus) -> str:
        if not state.service:
            return "There is no Service."
        rules = [
            f"{each.ip}{f' (Pod {each.pod.letter})' if each.pod else ''}{', out of date' if each.is_stale else ''}"
            for each in filter(None, state.rules)
        ]
        endpoints = pluralize(state.endpoint_count or 0, "ready endpoint")
        address = "no cluster IP" if state.address in ("", "None") else f"the address {state.address}"
        sentences = [
            f"Service {state.name} has {address} and {endpoints}",
            f"kube-proxy on {state.home.name} is {state.proxy}",
            f"Its rules lead to {'; '.join(rules)}" if rules else "No rule leads to a Pod",
        ]
        for host in (state.home, *state.hosts):
            for each in filter(None, host.pods):
                result = "not selected" if each.is_unselected else each.result
                facts = ", ".join(filter(None, (each.ip, each.pod.caption, result)))
                sentences.append(f"Pod {each.pod.letter} on {host.name}: {facts}")
        return f"{'. '.join(sentences)}."


def service_of(fields: Object) -> str:
    """Returns the key of the Service that a record names."""
    return name_of("Service", fields["name"], fields["namespace"])


def pod_key(service: str, name: str) -> str:
    """Returns the key of a Pod in the namespace of a Service."""
    return name_of("Pod", name, service.partition(" ")[2].partition("/")[0])


def ip_of(pod: Object) -> str:
    """Returns a Pod's address; "" if it has none."""
    return str((pod.get("status") or {}).get("podIP", ""))


def describe_results(results: Counter[tuple[str, str]]) -> list[str]:
    """`6 answered`, `4 timed out`."""
    totals = Counter[str]()
    for (_, failure), count in results.items():
        totals[failure] += count
    words = {failure: f"with {failure}" if failure.startswith("HTTP") else failure or "answered" for failure in totals}
    return [f"{count} {words[failure]}" for failure, count in sorted(totals.items())]
