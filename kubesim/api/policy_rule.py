"""A PolicyRule of a role: which requests it allows, and whether a set of rules covers another.

Upstream: pkg/apis/rbac/v1/evaluation_helpers.go, k8s.io/component-helpers/auth/rbac/validation/policy_comparator.go.
"""

import json
from collections.abc import Iterable, Sequence

import msgspec

from kubesim.api.stored import Object

ALL = "*"


class PolicyRule(msgspec.Struct, frozen=True):
    """A PolicyRule. Empty `names` means every name."""

    verbs: tuple[str, ...] = ()
    groups: tuple[str, ...] = ()
    resources: tuple[str, ...] = ()
    names: tuple[str, ...] = ()
    urls: tuple[str, ...] = ()

    def allows_resource(self, verb: str, group: str, what: str, subresource: str) -> bool:
        """Whether the rule matches, ignoring resourceNames. `what` is a resource such as "pods" or "pods/log"."""
        resources = self.resources
        if not (what in resources or ALL in resources or (subresource and f"{ALL}/{subresource}" in resources)):
            return False
        return (verb in self.verbs or ALL in self.verbs) and (group in self.groups or ALL in self.groups)

    def allows(self, verb: str, group: str, what: str, subresource: str, name: str) -> bool:
        """Whether the rule allows a request for a named object."""
        return self.allows_resource(verb, group, what, subresource) and (not self.names or name in self.names)

    def allows_path(self, verb: str, path: str) -> bool:
        """Whether the rule allows a non-resource URL. A trailing `*` matches any suffix."""
        return (ALL in self.verbs or verb in self.verbs) and any(url_covers(url, path) for url in self.urls)

    def covers(self, other: PolicyRule) -> bool:
        """Whether this rule allows all that the other one allows."""
        return (
            (ALL in self.verbs or has_all(self.verbs, other.verbs))
            and (ALL in self.groups or has_all(self.groups, other.groups))
            and all(resource_covered(self.resources, resource) for resource in other.resources)
            and all(any(url_covers(url, wanted) for url in self.urls) for wanted in other.urls)
            and (not self.names or bool(other.names and has_all(self.names, other.names)))
        )

    def __str__(self) -> str:
        parts = (
            ("APIGroups", self.groups), ("Resources", self.resources), ("NonResourceURLs", self.urls),
            ("ResourceNames", self.names), ("Verbs", self.verbs),
        )  # fmt: skip
        return "{" + ", ".join(f"{name}:{quote_slice(values)}" for name, values in parts if values) + "}"


def rules_of(role: Object) -> tuple[PolicyRule, ...]:
    """The rules of a Role or ClusterRole."""
    return tuple(rule_of(rule) for rule in role.get("rules") or ())


def rule_of(rule: Object) -> PolicyRule:
    """Parses a PolicyRule."""
    names = ("verbs", "apiGroups", "resources", "resourceNames", "nonResourceURLs")
    return PolicyRule(*(tuple(rule.get(name) or ()) for name in names))


def object_of(rule: PolicyRule) -> Object:
    """A rule as an object of the authorization API."""
    names = ("verbs", "apiGroups", "resources", "resourceNames", "nonResourceURLs")
    values = (rule.verbs, rule.groups, rule.resources, rule.names, rule.urls)
    return {name: list(value) for name, value in zip(names, values, strict=True) if value}


def quote_slice(values: Iterable[str]) -> str:
    """Strings as Go's %q shows a slice: `["a" "b"]`."""
    return "[" + " ".join(json.dumps(value, ensure_ascii=False) for value in values) + "]"


def url_covers(pattern: str, path: str) -> bool:
    """`/healthz/*` covers `/healthz/etcd`, `*` everything."""
    return pattern in (ALL, path) or (pattern.endswith(ALL) and path.startswith(pattern.rstrip(ALL)))


def has_all(holder: Sequence[str], wanted: Sequence[str]) -> bool:
    """Whether `holder` contains all of `wanted`."""
    return all(value in holder for value in wanted)


def resource_covered(holder: Sequence[str], resource: str) -> bool:
    """`*` covers all, `*/scale` every `…/scale`."""
    if ALL in holder or resource in holder:
        return True
    _, slash, subresource = resource.partition("/")
    return bool(slash) and f"{ALL}/{subresource}" in holder


def uncovered_rules(held: Sequence[PolicyRule], wanted: Iterable[PolicyRule]) -> list[PolicyRule]:
    """Returns the permissions in `wanted` that `held` does not cover, as one rule per verb and resource."""
    atoms = [atom for rule in wanted for atom in breakdown_rule(rule)]
    return [atom for atom in atoms if not any(rule.covers(atom) for rule in held)]


def breakdown_rule(rule: PolicyRule) -> list[PolicyRule]:
    """Splits a rule into rules that each have one verb and one resource or URL."""
    atoms = [
        PolicyRule((verb,), (group,), (resource,), names)
        for group in rule.groups
        for resource in rule.resources
        for verb in rule.verbs
        for names in each_name(rule)
    ]
    return atoms + [PolicyRule((verb,), urls=(url,)) for url in rule.urls for verb in rule.verbs]


def each_name(rule: PolicyRule) -> list[tuple[str, ...]]:
    """Returns each resourceName as a tuple of one, or one empty tuple if the rule applies to all names."""
    return [(name,) for name in rule.names] or [()]


def compact_rules(rules: Iterable[PolicyRule]) -> list[PolicyRule]:
    """Merges rules that differ only in their verbs."""
    simple: dict[tuple[tuple[str, ...], tuple[str, ...], tuple[str, ...]], PolicyRule] = {}
    others = []
    for rule in rules:
        if rule.urls:
            others.append(rule)
            continue
        key = (rule.groups, rule.resources, rule.names)
        before = simple.get(key)
        simple[key] = rule if before is None else msgspec.structs.replace(before, verbs=(*before.verbs, *rule.verbs))
    return [*others, *simple.values()]
