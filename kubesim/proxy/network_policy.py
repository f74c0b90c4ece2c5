"""Decides which connections NetworkPolicies allow, as a pure function of Pods and policies.

By default a Pod allows all traffic. Once a policy selects it for a direction, it is isolated in that direction: a
connection is allowed only if a rule of one of the selecting policies allows it. Both ends are checked, egress at the
source and ingress at the destination. Reply traffic is always allowed, and so are connections to a Pod from itself
(`policy_agent.py`) and from its node (`kernel.py`).

Upstream: the specification in k8s.io/api/networking/v1/types.go. In a real cluster the CNI plugin enforces it.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

import msgspec

from kubesim.api.selectors import label_selector
from kubesim.api.stored import Object
from kubesim.proxy.packet import in_cidr

INGRESS = "Ingress"
EGRESS = "Egress"
Rule = Mapping[str, Any]


class ConnectionEnd(msgspec.Struct, frozen=True):
    """One end of a connection: an IP address, and the Pod that has it, if any."""

    address: str
    pod: Object | None = None

    @property
    def namespace(self) -> str:
        """The Pod's namespace."""
        return str(self.pod["metadata"]["namespace"]) if self.pod is not None else ""

    @property
    def labels(self) -> Mapping[str, str]:
        """The Pod's labels."""
        return (self.pod["metadata"].get("labels") or {}) if self.pod is not None else {}


class ConnectionAttempt(msgspec.Struct, frozen=True):
    """A connection from `source` to `target`."""

    source: ConnectionEnd
    target: ConnectionEnd
    port: int
    protocol: str


def denial_reason(
    direction: str,
    attempt: ConnectionAttempt,
    policies: Sequence[Object],
    namespace_labels: Callable[[str], Mapping[str, str]],
) -> str:
    """Returns why the policies deny the connection in this direction, or "" if they allow it.

    `policies` are those in the namespace of the Pod being checked.
    """
    own = attempt.target if direction == INGRESS else attempt.source
    other = attempt.source if direction == INGRESS else attempt.target
    if own.pod is None or (own.pod.get("spec") or {}).get("hostNetwork"):
        return ""
    isolating = [policy for policy in policies if isolates(policy, direction, own)]
    for policy in isolating:
        for rule in policy["spec"].get(direction.lower()) or ():
            if is_port_allowed(rule, attempt) and _peer_allowed(rule, direction, other, own, namespace_labels):
                return ""
    if not isolating:
        return ""
    names = ", ".join(policy["metadata"]["name"] for policy in isolating)
    pod = own.pod["metadata"]["name"]
    verb = "accept" if direction == INGRESS else "open"
    return f"no {direction.lower()} rule of {names} lets {own.namespace}/{pod} {verb} this connection"


def isolates(policy: Object, direction: str, side: ConnectionEnd) -> bool:
    """Whether a policy selects a Pod for a direction."""
    spec = policy.get("spec") or {}
    types = spec.get("policyTypes") or ([INGRESS, EGRESS] if spec.get("egress") else [INGRESS])
    return direction in types and label_selector(spec.get("podSelector") or {}).matches(side.labels)


def is_port_allowed(rule: Rule, attempt: ConnectionAttempt) -> bool:
    """Whether the ports of a rule include that of a connection."""
    ports = rule.get("ports")
    return not ports or any(_is_port(port, attempt) for port in ports)


def _is_port(port: Mapping[str, Any], attempt: ConnectionAttempt) -> bool:
    if (port.get("protocol") or "TCP") != attempt.protocol:
        return False
    number_or_name = port.get("port")
    if number_or_name is None:
        return True
    if isinstance(number_or_name, str) and not number_or_name.isdigit():
        return attempt.port in _named_ports(attempt.target, number_or_name, attempt.protocol)
    return int(number_or_name) <= attempt.port <= int(port.get("endPort") or number_or_name)


def _named_ports(target: ConnectionEnd, name: str, protocol: str) -> list[int]:
    """The numbers of the destination Pod's container ports with this name."""
    if target.pod is None:
        return []
    spec = target.pod["spec"]
    sidecars = [each for each in spec.get("initContainers") or () if each.get("restartPolicy") == "Always"]
    return [
        port["containerPort"]
        for container in (*spec.get("containers", ()), *sidecars)
        for port in container.get("ports") or ()
        if port.get("name") == name and (port.get("protocol") or "TCP") == protocol
    ]


def _peer_allowed(
    rule: Rule,
    direction: str,
    other: ConnectionEnd,
    own: ConnectionEnd,
    namespace_labels: Callable[[str], Mapping[str, str]],
) -> bool:
    peers = rule.get("from" if direction == INGRESS else "to")
    return not peers or any(is_peer(peer, other, own, namespace_labels) for peer in peers)


def is_peer(
    peer: Mapping[str, Any],
    other: ConnectionEnd,
    own: ConnectionEnd,
    namespace_labels: Callable[[str], Mapping[str, str]],
) -> bool:
    """Whether an entry of `from` or `to` matches the other end of a connection."""
    if (block := peer.get("ipBlock")) is not None:
        return in_cidr(other.address, block["cidr"]) and not any(
            in_cidr(other.address, cidr) for cidr in block.get("except") or ()
        )
    if other.pod is None:
        return False
    namespace_selector = peer.get("namespaceSelector")
    pod_selector = peer.get("podSelector")
    if namespace_selector is None:
        if other.namespace != own.namespace:
            return False
    elif not label_selector(namespace_selector).matches(namespace_labels(other.namespace)):
        return False
    return pod_selector is None or label_selector(pod_selector).matches(other.labels)
