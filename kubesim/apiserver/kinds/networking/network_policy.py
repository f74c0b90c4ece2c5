"""NetworkPolicies: which traffic is allowed.

Left out: upstream increments the generation if an update has an empty list in place of an absent one.
Upstream: pkg/apis/networking/{v1/defaults.go,validation}, printNetworkPolicy.
"""

from collections.abc import Sequence
from typing import Any

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import each, forbidden, invalid, not_supported, port_name, port_number, required
from kubesim.apiserver.defaulting import fill_unset, map_field_items, map_field_or_empty
from kubesim.apiserver.kinds.columns import AGE, NAME, Column, Moment, Printer, selector_text, spec_of
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.apiserver.validation.addresses import get_warnings_for_cidr, parse_cidr, validate_cidr
from kubesim.apiserver.validation.selectors import validate_label_selector

DIRECTIONS = (("ingress", "from"), ("egress", "to"))
TYPES = ("Ingress", "Egress")
PROTOCOLS = ("TCP", "UDP", "SCTP")


def default_network_policy(obj: Object) -> Object:
    """Sets the defaults of a NetworkPolicy. `policyTypes` is Ingress, plus Egress if there are egress rules."""

    def spec(part: Object) -> Object:
        for direction in ("ingress", "egress"):
            part = map_field_items(part, direction, _default_rule)
        if not part.get("policyTypes"):
            part = {**part, "policyTypes": ["Ingress", "Egress"] if part.get("egress") else ["Ingress"]}
        return part

    return map_field_or_empty(obj, "spec", spec)


def _default_rule(rule: Object) -> Object:
    return map_field_items(rule, "ports", lambda port: fill_unset(port, {"protocol": "TCP"}))


class NetworkPolicyStrategy(Strategy):
    """The strategy for NetworkPolicies."""

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates selector, peers, ports and policy types."""
        return validate_network_policy(obj.get("spec") or {})

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Returns warnings about CIDRs that are not in canonical form."""
        found = []
        for direction, peers in DIRECTIONS:
            for index, rule in enumerate(spec_of(obj).get(direction) or ()):
                for number, peer in enumerate(rule.get(peers) or ()):
                    block = peer.get("ipBlock") or {}
                    at = f"spec.{direction}[{index}].{peers}[{number}].ipBlock"
                    found += get_warnings_for_cidr(block.get("cidr") or "", f"{at}.cidr")
                    for position, cidr in enumerate(block.get("except") or ()):
                        found += get_warnings_for_cidr(cidr, f"{at}.except[{position}]")
        return found

    def warnings_on_update(self, obj: Object, old: Object) -> Sequence[str]:
        """Returns the same warnings as on create."""
        del old
        return self.warnings_on_create(obj)


def validate_network_policy(spec: Object) -> list[FieldError]:
    """Validates the spec of a NetworkPolicy."""
    problems = validate_label_selector(spec.get("podSelector"), "spec.podSelector")
    for direction, peers in DIRECTIONS:
        for index, rule in enumerate(spec.get(direction) or ()):
            at = f"spec.{direction}[{index}]"
            for number, port in enumerate(rule.get("ports") or ()):
                problems += _validate_port(port, f"{at}.ports[{number}]")
            for number, peer in enumerate(rule.get(peers) or ()):
                problems += _validate_peer(peer, f"{at}.{peers}[{number}]")
    types = spec.get("policyTypes") or []
    if len(types) > len(TYPES):
        return [*problems, invalid("spec.policyTypes", types, "may not specify more than two policyTypes")]
    return problems + [
        not_supported(f"spec.policyTypes[{index}]", kind, TYPES)
        for index, kind in enumerate(types)
        if kind not in TYPES
    ]


def _validate_port(entry: Object, path: str) -> list[FieldError]:
    problems: list[FieldError] = []
    protocol = entry.get("protocol")
    port = entry.get("port")
    end = entry.get("endPort")
    if protocol not in (None, *PROTOCOLS):
        problems.append(not_supported(f"{path}.protocol", protocol, PROTOCOLS))
    at = f"{path}.endPort"
    if port is None:
        message = "may not be specified when `port` is not specified"
        return [*problems, invalid(at, end, message)] if end is not None else problems
    if isinstance(port, str):
        if end is not None:
            problems.append(invalid(at, end, "may not be specified when `port` is non-numeric"))
        return problems + each(f"{path}.port", port, port_name(port))
    problems += each(f"{path}.port", port, port_number(port))
    if end is not None:
        if end < port:
            problems.append(invalid(at, end, "must be greater than or equal to `port`"))
        problems += each(at, end, port_number(end))
    return problems


def _validate_peer(peer: Object, path: str) -> list[FieldError]:
    problems: list[FieldError] = []
    given = [name for name in ("podSelector", "namespaceSelector", "ipBlock") if peer.get(name) is not None]
    for name in given:
        at = f"{path}.{name}"
        problems += _validate_ip_block(peer[name], at) if name == "ipBlock" else validate_label_selector(peer[name], at)
    if not given:
        problems.append(required(path, "must specify a peer"))
    elif len(given) > 1 and "ipBlock" in given:
        problems.append(forbidden(path, "may not specify both ipBlock and another peer"))
    return problems


def _validate_ip_block(block: Object, path: str) -> list[FieldError]:
    text = block.get("cidr") or ""
    if not text:
        return [required(f"{path}.cidr")]
    problems = validate_cidr(text, f"{path}.cidr")
    whole = parse_cidr(text)
    if whole is None:
        return problems
    for index, text in enumerate(block.get("except") or ()):
        at = f"{path}.except[{index}]"
        problems += validate_cidr(text, at)
        part = parse_cidr(text)
        if part is None:
            continue
        is_within = part.version == whole.version and part.network_address in whole
        if not is_within or whole.prefixlen >= part.prefixlen:
            problems.append(invalid(at, text, "must be a strict subset of `cidr`"))
    return problems


def _cells(policy: Object, _now: Moment) -> list[Any]:
    return [selector_text(spec_of(policy).get("podSelector"))]


NETWORK_POLICY = Kind(
    default_network_policy,
    NetworkPolicyStrategy,
    Printer((NAME, Column("Pod-Selector", field="NetworkPolicySpec.podSelector"), AGE), _cells),
)
