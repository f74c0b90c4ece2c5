"""Adds the NetworkPolicies that isolate the drawn Pods, and compares their rules with the clients' labels."""

import re
from collections.abc import Iterator, Mapping, Sequence

from msgspec.structs import replace

from kubesim.api.meta import field
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Object
from kubesim.presentation.figures.cluster_state import ClusterState
from kubesim.presentation.figures.request_path.backends import label_tag, limited
from kubesim.presentation.figures.request_path.request_log import FlowHistory, namespace_of
from kubesim.presentation.figures.request_path.subject import labels_of
from kubesim.presentation.figures.request_path.trails import uses_ingress
from kubesim.presentation.figures.request_path.views import ClientCard, PathState, PolicyCard, Tag
from kubesim.presentation.picture.entries import short
from kubesim.proxy.network_policy import EGRESS, INGRESS, ConnectionEnd, is_peer, isolates

TAGS_MAX = 2
KEY_PREFIX = re.compile(r"[a-z][a-z0-9.-]*\.[a-z]+/")
PEERS = {INGRESS: "from", EGRESS: "to"}


def with_policies(cluster: ClusterState, state: PathState, flows: Sequence[FlowHistory]) -> PathState:
    """Returns the state with a card for each policy and direction that applies to its groups or clients."""
    servers = {each.key: each.backends[0].pod.key for each in state.groups if each.backends}
    clients = {each.key: each.key for each in state.clients if each.pod}
    controller = state.entry.controller if state.entry else None
    direct = [each.client for each in flows if each.client in clients and not uses_ingress(each.latest.path)]
    senders = [controller.key, *direct] if controller else list(clients)
    cards = []
    peers: list[Object] = []
    isolated: dict[str, list[str]] = {INGRESS: [], EGRESS: []}
    for key, policy in cluster.all("NetworkPolicy").items():
        for direction, own, others in ((INGRESS, servers, senders), (EGRESS, clients, list(servers.values()))):
            in_scope = (part for part, pod in own.items() if namespace_of(pod) == namespace_of(key))
            parts = [part for part in in_scope if isolates(policy, direction, _end(cluster, own[part]))]
            if not parts:
                continue
            rules = policy["spec"].get(direction.lower()) or ()
            tags = list(_allowed(cluster, rules, PEERS[direction], own[parts[0]], others))
            allows = limited(tags, TAGS_MAX, prefers_matches=True)  # One matching peer is enough.
            selects = Tag(_without_prefixes(str(label_selector(policy["spec"].get("podSelector") or {}))) or "all Pods")
            cards.append(PolicyCard(key, short(key), selects, f"allows {PEERS[direction]}", allows, parts))
            isolated[direction] += parts
            peers += [peer for rule in rules for peer in rule.get("from") or () if not controller]
    return replace(
        state,
        policies=cards,
        groups=[replace(each, is_isolated=each.is_isolated or each.key in isolated[INGRESS]) for each in state.groups],
        clients=[_client(cluster, each, peers, isolated[EGRESS]) for each in state.clients],
    )


def _allowed(
    cluster: ClusterState, rules: Sequence[Object], side: str, own: str, others: Sequence[str]
) -> Iterator[Tag]:
    """Yields the peers of rules, which match if one of the Pods `others` is such a peer, and their ports."""

    def namespace_labels(name: str) -> Mapping[str, str]:
        return labels_of(cluster, f"Namespace {name}")

    for rule in rules:
        if not rule.get(side):
            yield Tag("anywhere")
        for peer in rule.get(side) or ():
            matches = (is_peer(peer, _end(cluster, each), _end(cluster, own), namespace_labels) for each in others)
            yield Tag(_without_prefixes(describe_peer(peer)), any(matches) if others else None)
        if ports := [describe_port(each) for each in rule.get("ports") or ()]:
            yield Tag(f"on port {', '.join(dict.fromkeys(ports))}")


def _without_prefixes(selector: str) -> str:
    """`…/name=web` for `app.kubernetes.io/name=web`, as on the tags of Pods."""
    return KEY_PREFIX.sub("…/", selector)


def describe_port(port: Object) -> str:
    """`80`, `53/UDP`."""
    numbers = f"{port['port']}-{port['endPort']}" if port.get("endPort") else port.get("port", "any")
    return f"{numbers}/{port.get('protocol', 'TCP')}".removesuffix("/TCP")


def describe_peer(peer: Object) -> str:
    """`app=web in any namespace`."""
    if block := peer.get("ipBlock"):
        excepted = ", ".join(block.get("except") or ())
        return f"{block['cidr']} except {excepted}" if excepted else str(block["cidr"])
    pods = str(label_selector(peer.get("podSelector") or {}))
    if peer.get("namespaceSelector") is None:
        return pods or "its namespace"
    namespaces = str(label_selector(peer["namespaceSelector"])).removeprefix("kubernetes.io/metadata.name=")
    return f"{pods} in {namespaces or 'any namespace'}".lstrip()


def _client(cluster: ClusterState, card: ClientCard, peers: Sequence[Object], isolated: Sequence[str]) -> ClientCard:
    """Adds the labels that the closest podSelector asks for."""
    if not card.pod:
        return card
    labels = labels_of(cluster, card.key)
    selectors = (label_selector(each["podSelector"]) for each in peers if each.get("podSelector"))
    closest = max(selectors, key=lambda each: each.matches(labels), default=label_selector({}))
    tags = [label_tag(each.key, labels, matches=each.matches(labels)) for each in closest.requirements]
    return replace(card, tags=limited(tags, TAGS_MAX), is_isolated=card.is_isolated or card.key in isolated)


def _end(cluster: ClusterState, key: str) -> ConnectionEnd:
    pod = cluster.get(key)
    return ConnectionEnd(field(pod or {}, "status.podIP") or "", pod)
