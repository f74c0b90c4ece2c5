"""The Services and their Pods: selectors against labels, and target ports against open ports."""

from collections.abc import Mapping, Sequence
from difflib import SequenceMatcher

from kubesim.api.meta import field
from kubesim.api.services import selector_of
from kubesim.api.stored import Object
from kubesim.api.traffic import AT_INGRESS, AT_INGRESS_POLICY, AT_NETWORK, AT_POD
from kubesim.presentation.figures.cluster_state import WORKLOAD_KINDS, ClusterState, kind_of, node_of
from kubesim.presentation.figures.request_path.request_log import OUTSIDE, Request, namespace_of
from kubesim.presentation.figures.request_path.subject import (
    Subject,
    endpoints_of,
    first_with,
    is_controller,
    is_selected,
    labels_of,
    target_ports,
    used_port,
)
from kubesim.presentation.figures.request_path.trails import is_relayed, open_ports
from kubesim.presentation.figures.request_path.views import Backend, PodGroup, ServiceCard, Tag
from kubesim.presentation.picture.entries import app_of, is_of_system, short

GROUPS_MAX = 3
PODS_MAX = {1: 6, 2: 4, 3: 2}  # In a group, by the number of groups.
TAGS_MAX = 3
GROUP_TAGS_MAX = {1: 3, 2: 3, 3: 2}  # By the number of groups.
COMPARED_MAX = 50
GENERATED_LABELS = (
    "-hash",
    "/pod-name",
    "/pod-index",
    "controller-uid",
    "job-name",
    "-generation",
    "-completion-index",
)


class Backends:
    """Computes the cards of the Services and the groups of Pods for one state."""

    def __init__(self, cluster: ClusterState, subject: Subject) -> None:
        self._cluster = cluster
        self._subject = subject
        self._endpoints = {key: endpoints_of(cluster, key) for key in subject.services}
        self._selector_keys = {name for key in subject.services for name in selector_of(cluster.get(key) or {})}
        self._outcomes: dict[str, Request] = {}  # The latest request that was sent to each Pod.
        for flow in sorted(subject.flows, key=lambda each: each.seconds):
            sent = (each for each in reversed(flow.current()) if each.path.hop in (AT_POD, AT_NETWORK))
            self._outcomes |= {each.pod: each for each in sent if each.pod and each is not subject.sending}
        shows_ports = subject.focus.mark not in ("selector", "endpoints")
        self._closed = [each for each in self._outcomes.values() if shows_ports and open_ports(each.path)]
        self._reached = [each.pod for each in subject.requests if each.path.hop != AT_INGRESS and cluster.get(each.pod)]
        self._members = self._group_members()
        important = [self._group_key(key) for key in (*self._reached, *subject.focus.objects)]
        self._shown = first_with(list(self._members), important, GROUPS_MAX)

    @property
    def hidden_pods(self) -> int:
        """The number of Pods in groups that have no place."""
        return sum(len(_pods(members)) for key, members in self._members.items() if key not in self._shown)

    def groups(self) -> list[PodGroup]:
        """Returns the groups, in the order of their Services."""
        return list(map(self._group, self._shown))

    def service(self, key: str, groups: Sequence[PodGroup]) -> ServiceCard:
        """Returns the card of a Service."""
        service = self._cluster.get(key)
        if service is None:
            return ServiceCard(key, short(key), is_missing=True)
        spec = service["spec"]
        endpoints = self._endpoints[key]
        drawn = [each.pod.key for group in groups for each in group.backends if each.pod.key in endpoints]
        # Without a ready endpoint, kube-proxy uses terminating ones.
        is_serving = any(each.service == key and each.pod in endpoints for each in self._subject.requests)
        address = spec.get("externalName") or spec.get("clusterIP", "")
        return ServiceCard(
            key,
            short(key),
            "headless" if address == "None" else address,
            self._ports(key, spec.get("ports") or ()),
            limited(self._selector(key), TAGS_MAX),
            [pod for pod in drawn if endpoints[pod]],
            [pod for pod in drawn if not endpoints[pod]],
            has_no_endpoints=not (any(endpoints.values()) or is_serving or spec.get("externalName")),
        )

    def _selector(self, service: str) -> list[Tag]:
        """Compares a selector with what it selects, or else with the other Pods of its namespace."""
        cluster = self._cluster
        keys = [each[0] for each in self._members.values() if namespace_of(each[0]) == namespace_of(service)]
        selected = [key for key in keys if is_selected(cluster, service, key)]
        labels = [labels_of(cluster, key) for key in _pods(selected or keys)]
        return [
            Tag(_text(name, value), any(each.get(name) == value for each in labels) if labels else None)
            for name, value in selector_of(cluster.get(service) or {}).items()
        ]

    def _ports(self, service: str, ports: Sequence[Object]) -> Tag | None:
        if not ports:
            return None
        cluster = self._cluster
        used = [used_port(cluster, each) for each in self._subject.requests if each.service == service]
        port = next(filter(None, used), ports[0])
        outcomes = [each for each in self._outcomes.values() if each.service == service]
        outcomes = [each for each in outcomes if len(ports) == 1 or used_port(cluster, each) == port]
        is_closed = outcomes and all(open_ports(each.path).startswith("listens") for each in outcomes)
        is_wrong = is_closed or (used and self._endpoints[service] and not target_ports(cluster, service, port))
        return Tag(f"{port['port']} → {port.get('targetPort', port['port'])}", False if is_wrong else None)

    def _group_members(self) -> dict[str, list[str]]:
        """Returns the Pods of each group. A named workload without Pods is the only member of its group."""
        cluster = self._cluster
        named = [key for key in self._subject.named if not is_of_system(key) and not is_controller(cluster, key)]
        workloads = [key for key in named if kind_of(key) in WORKLOAD_KINDS]
        keys = [pod for key in workloads for pod in cluster.pods_of(key) or [key]]
        for service, endpoints in self._endpoints.items():
            selected = [key for key in cluster.of_kind("Pod") if key in endpoints or is_selected(cluster, service, key)]
            if not (selected or workloads):
                selected = self._matching_workloads(service) or self._closest_pods(service)
            keys += selected
        members: dict[str, list[str]] = {}
        for key in dict.fromkeys([*keys, *self._reached]):
            members.setdefault(self._group_key(key), []).append(key)
        return members

    def _matching_workloads(self, service: str) -> list[str]:
        """Returns the workloads whose Pod template matches. The selector is then correct, even without Pods."""
        cluster = self._cluster
        keys = (key for kind in WORKLOAD_KINDS for key in cluster.of_kind(kind))
        return [key for key in keys if is_selected(cluster, service, key) and cluster.workload_of(key) == key]

    def _closest_pods(self, service: str) -> list[str]:
        """Returns the Pods whose labels are most similar to a selector that matches none."""
        cluster = self._cluster
        wanted = str(dict(selector_of(cluster.get(service) or {})))
        by_labels: dict[str, list[str]] = {}
        for key in cluster.all("Pod") if selector_of(cluster.get(service) or {}) else ():
            is_only_client = key in self._subject.clients and cluster.workload_of(key) == key
            if namespace_of(key) == namespace_of(service) and not is_only_client:
                by_labels.setdefault(str(self._labels(key)), []).append(key)
        compared = list(by_labels)[-COMPARED_MAX:]
        closest = max(compared, key=lambda each: SequenceMatcher(None, each, wanted).ratio(), default="")
        return by_labels.get(closest, [])

    def _labels(self, key: str) -> dict[str, str]:
        labels = sorted(labels_of(self._cluster, key).items())
        return {
            name: value for name, value in labels if name in self._selector_keys or not name.endswith(GENERATED_LABELS)
        }

    def _group_key(self, key: str) -> str:
        """The key does not change when the owner of a Pod is deleted."""
        pod = self._cluster.get(key) if kind_of(key) == "Pod" else None
        return " ".join([namespace_of(key), app_of(pod)[0] if pod else short(key), *self._labels(key).values()])

    def _group(self, key: str) -> PodGroup:
        cluster = self._cluster
        members = self._members[key]
        pods = _pods(members)
        count = PODS_MAX[len(self._shown)]
        unready = [pod for pod in pods if cluster.pod_state(pod) != "ready"][: count // 2]
        shown = first_with(pods, [*self._reached, *self._subject.focus.objects, *unready], count)
        return PodGroup(
            key,
            cluster.workload_of(members[0]),
            self._note(pods),
            self._tags(members[0]) if pods else (),
            list(map(self._backend, shown)),
            len(pods) - len(shown),
            next((open_ports(each.path) for each in self._closed if each.pod in shown), ""),
            any(each.path.hop == AT_INGRESS_POLICY and each.pod in shown for each in self._subject.requests),
        )

    def _note(self, keys: Sequence[str]) -> str:
        pods = list(filter(None, map(self._cluster.get, keys)))
        if not pods:
            return "no Pods"
        if OUTSIDE in self._subject.clients:
            notes = {f"on {short(node_of(pod))}" for pod in pods if node_of(pod)}
        else:
            containers = (each for pod in pods for each in (field(pod, "spec.containers") or ())[:1])
            notes = {each.get("image", "").rpartition("/")[2] for each in containers}
        return notes.pop() if len(notes) == 1 else ""

    def _tags(self, pod: str) -> list[Tag]:
        """Compares the labels of a Pod with the selector that they come closest to."""
        labels = self._labels(pod)
        services = [key for key in self._subject.services if namespace_of(key) == namespace_of(pod)]
        selectors = filter(None, (dict(selector_of(self._cluster.get(key) or {})) for key in services))
        selector = min(selectors, key=lambda each: len(each.items() - labels.items()), default={})
        tags = [label_tag(name, labels, matches=labels.get(name) == value) for name, value in selector.items()]
        others = [Tag(_text(name, value)) for name, value in labels.items() if name not in selector]
        return limited([*tags, *others], GROUP_TAGS_MAX[len(self._shown)])

    def _backend(self, key: str) -> Backend:
        view = self._cluster.pod_view(key)
        if (request := self._outcomes.get(key)) is None:
            return Backend(view)
        port = request.path.target_port if self._closed and request.path.hop == AT_POD else 0
        listens = open_ports(request.path)
        other = listens.rpartition(" ")[2]
        has_failed = bool(request.result.failure) and not is_relayed(request.path)
        return Backend(view, port, bool(listens), has_failed, other if other.isdigit() else "")


def label_tag(name: str, labels: Mapping[str, str], *, matches: bool) -> Tag:
    """Returns the tag of a label that a selector asks for."""
    return Tag(_text(name, labels[name]) if name in labels else f"no {name.rpartition('/')[2]}", matches)


def limited(tags: Sequence[Tag], count: int, *, prefers_matches: bool = False) -> list[Tag]:
    """Returns at most `count` tags. Of more, it keeps mismatches by default, and the last tag counts the rest."""
    if len(tags) <= count:
        return list(tags)
    kept = sorted(tags, key=lambda each: each.matches is not prefers_matches)[: count - 1]
    return [*kept, Tag(f"+{len(tags) - len(kept)} more")]


def _text(name: str, value: str) -> str:
    """`app=web`, and `…/name=web` for a key with a prefix."""
    return f"…/{name.rpartition('/')[2]}={value}" if "/" in name else f"{name}={value}"


def _pods(members: Sequence[str]) -> list[str]:
    return [key for key in members if kind_of(key) == "Pod"]
