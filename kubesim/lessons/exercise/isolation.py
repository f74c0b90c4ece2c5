"""The goal `isolated`: searches for a connection that the NetworkPolicies allow, but the goal does not. Pure.

The search tries the existing Pods, possible new Pods in every namespace and in new ones, and IP addresses. It takes
their labels, addresses and ports from the policies, so that it finds whatever a rule admits. It sends no traffic.
"""

from collections.abc import Iterator, Mapping, Sequence
from ipaddress import ip_network
from typing import NamedTuple

from kubesim.api.resources import NAMESPACES, NETWORK_POLICIES, PODS
from kubesim.api.selectors import parse_label_selector
from kubesim.api.services import TERMINAL_PHASES
from kubesim.api.stored import Object
from kubesim.lessons.exercise.schema import Isolated, Peer, Pods
from kubesim.proxy.network_policy import (
    INGRESS,
    ConnectionAttempt,
    ConnectionEnd,
    is_peer,
    is_port_allowed,
    isolates,
)
from kubesim.scenario.judging.check import World

NAME_LABEL = "kubernetes.io/metadata.name"
OTHER = "other"  # The name of a new namespace, and the value of a label that may have any value.
NO_ADDRESS = "0.0.0.0"  # A Pod that does not exist yet has none.
OUTSIDE = "203.0.113.1"
PROTOCOLS = ("TCP", "UDP", "SCTP")

Labels = Mapping[str, str]


class Candidate(NamedTuple):
    """The other end of a connection. `is_new`: it is a Pod that could be created."""

    description: str
    end: ConnectionEnd
    namespace_labels: Labels
    is_new: bool = False


def first_breach(goal: Isolated, world: World) -> str:
    """Describes a connection that is allowed and should not be; "" if there is none."""
    protected = [end for end in running_pods(world) if is_selected(goal, end)]
    if not protected:
        words = ("there is no Pod", goal.pod, goal.selector and f"labeled {goal.selector}")
        return " ".join(filter(None, words)) + ("" if goal.namespace == "*" else f" in the namespace {goal.namespace}")
    return next((breach for own in protected for breach in breaches(goal, own, world)), "")


def breaches(goal: Isolated, own: ConnectionEnd, world: World) -> Iterator[str]:
    """Yields the connections of one Pod that the goal does not allow."""
    is_ingress = goal.direction == INGRESS
    verb = "connect" if is_ingress else "be reached"
    for rule in rules_for(own, goal.direction, world):
        peers = rule.get("from" if is_ingress else "to") or ()
        for other in candidates(goal, peers, world):
            if other.end == own or not admits(peers, other, own):
                continue
            allowed = [peer for peer in goal.except_ if is_excepted(peer, other, world)]
            if any(not peer.ports for peer in allowed):
                continue
            source, target = (other.end, own) if is_ingress else (own, other.end)
            for port, protocol in other_ports(rule, target, {port for peer in allowed for port in peer.ports}):
                if is_port_allowed(rule, ConnectionAttempt(source, target, port, protocol)):
                    yield f"{other.description} can {verb} on {protocol} port {port}"


def rules_for(own: ConnectionEnd, direction: str, world: World) -> list[Object]:
    """The rules that apply to a Pod. If no policy isolates it, that is one empty rule, which allows everything."""
    policies = [
        each.object for each in world.get(NETWORK_POLICIES.kind, {}).values() if each.namespace == own.namespace
    ]
    isolating = [policy for policy in policies if isolates(policy, direction, own)]
    if not isolating or (own.pod or {})["spec"].get("hostNetwork"):
        return [{}]
    return [rule for policy in isolating for rule in policy["spec"].get(direction.lower()) or ()]


def admits(peers: Sequence[Object], other: Candidate, own: ConnectionEnd) -> bool:
    """Whether the `from` or `to` of a rule matches the candidate."""
    if not peers:
        return True
    if other.is_new:  # Addresses are separate candidates.
        peers = [peer for peer in peers if "ipBlock" not in peer]
    return any(is_peer(peer, other.end, own, lambda _: other.namespace_labels) for peer in peers)


def candidates(goal: Isolated, peers: Sequence[Object], world: World) -> Iterator[Candidate]:
    """Yields the existing Pods, then new Pods, then addresses that belong to no Pod."""
    namespaces = {name: each.object["metadata"]["labels"] for name, each in sorted(world[NAMESPACES.kind].items())}
    pods = running_pods(world)
    for end in pods:
        yield Candidate(f"the Pod {end.namespace}/{name_of(end)}", end, namespaces.get(end.namespace, {}))
    places = [(f"the namespace {name}", labels) for name, labels in namespaces.items()]
    allowed = {label for peer in goal.except_ for label in namespaces.get(peer.namespace, {}).items()}
    places += [
        (f"a new namespace{with_labels(labels)}", {NAME_LABEL: f"{OTHER}-namespace", **labels})
        for labels in ({}, *(each for peer in peers for each in matching_labels(peer.get("namespaceSelector"))))
        # A selector cannot tell an allowed namespace from a new one with its labels.
        if labels.get(NAME_LABEL) not in namespaces and not allowed & labels.items()
    ]
    for labels in ({}, *(each for peer in peers for each in matching_labels(peer.get("podSelector")))):
        for place, namespace_labels in places:
            pod = {"metadata": {"name": "", "namespace": namespace_labels[NAME_LABEL], "labels": labels}, "spec": {}}
            description = f"a new Pod{with_labels(labels)} in {place}"
            yield Candidate(description, ConnectionEnd(NO_ADDRESS, pod), namespace_labels, is_new=True)
    for address in (OUTSIDE, *(each for peer in peers for each in edge_addresses(peer.get("ipBlock")))):
        if all(end.address != address for end in pods):
            yield Candidate(f"the address {address}", ConnectionEnd(address), {})


def matching_labels(selector: Object | None) -> list[Labels]:
    """Returns smallest sets of labels for a selector, in which every value of an `In` requirement occurs."""
    if not selector:
        return []
    expressions = selector.get("matchExpressions") or ()
    choices = [(each["key"], value) for each in expressions if each["operator"] == "In" for value in each["values"]]
    required = {each["key"]: OTHER for each in expressions if each["operator"] == "Exists"}
    required |= dict(choices) | (selector.get("matchLabels") or {})
    return [required, *({**required, key: value} for key, value in choices)]


def edge_addresses(block: Object | None) -> list[str]:
    """Returns the first and the last address of an ipBlock, and the neighbors of the ranges that it excepts."""
    if block is None:
        return []
    whole = ip_network(block["cidr"], strict=False)
    found = [whole[0], whole[-1]]
    for hole in (ip_network(cidr, strict=False) for cidr in block.get("except") or ()):
        if hole[0] != whole[0]:
            found.append(hole[0] - 1)
        if hole[-1] != whole[-1]:
            found.append(hole[-1] + 1)
    return list(map(str, found))


def other_ports(rule: Object, target: ConnectionEnd, allowed: set[int]) -> list[tuple[int, str]]:
    """The ports to try: those of the target and the rule, and the neighbors of the allowed ones."""
    spec = (target.pod or {}).get("spec", {})
    containers = (*spec.get("containers", ()), *spec.get("initContainers", ()))
    numbers = [port["containerPort"] for container in containers for port in container.get("ports") or ()]
    numbers += [port.get(name) for port in rule.get("ports") or () for name in ("port", "endPort")]
    numbers += [80, *(port + 1 for port in sorted(allowed))]
    return [(port, each) for each in PROTOCOLS for port in numbers if isinstance(port, int) and port not in allowed]


def is_excepted(peer: Peer, other: Candidate, world: World) -> bool:
    """Whether the goal allows the candidate. A policy cannot tell a named Pod from a new one with one of its labels."""
    if other.end.pod is None:
        return peer.namespace == "*" and not peer.pod and not peer.selector
    if not other.is_new or not peer.pod:
        return is_selected(peer, other.end)
    named = world[PODS.kind].get(f"{other.end.namespace}/{peer.pod}")
    if named is None or peer.namespace not in ("*", other.end.namespace):
        return False
    return bool(ConnectionEnd("", named.object).labels.items() & other.end.labels.items())


def is_selected(pods: Pods, end: ConnectionEnd) -> bool:
    """Whether a Pod has the namespace, the name and the labels."""
    is_named = pods.namespace in ("*", end.namespace) and pods.pod in ("", name_of(end))
    return is_named and parse_label_selector(pods.selector).matches(end.labels)


def running_pods(world: World) -> list[ConnectionEnd]:
    """The Pods that have not terminated, sorted by namespace and name."""
    pods = (stored.object for _, stored in sorted(world.get(PODS.kind, {}).items()))
    running = (pod for pod in pods if pod["status"].get("phase") not in TERMINAL_PHASES)
    return [ConnectionEnd(pod["status"].get("podIP") or NO_ADDRESS, pod) for pod in running]


def name_of(end: ConnectionEnd) -> str:
    """The name of the Pod."""
    return str(end.pod["metadata"]["name"]) if end.pod is not None else ""


def with_labels(labels: Labels) -> str:
    """Describes labels, as in ` labeled role=web`."""
    return f" labeled {','.join(map('='.join, labels.items()))}" if labels else ""
