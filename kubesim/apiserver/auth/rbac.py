"""Role-based access control (RBAC): bindings grant the rules of roles to users, groups and ServiceAccounts.

The index holds all roles and bindings, and finds bindings by subject. A virtual run does not store the bootstrap policy
in etcd, so the index also holds that policy as `defaults`; a stored object with the same name overrides it.
Upstream: plugin/pkg/auth/authorizer/rbac, pkg/registry/rbac/validation/rule.go.
"""

from collections.abc import Iterable

import msgspec

from kubesim.api.policy_rule import (
    PolicyRule,
    rules_of,
)
from kubesim.api.resources import CLUSTER_ROLE_BINDINGS, CLUSTER_ROLES, ROLE_BINDINGS, ROLES, Resource
from kubesim.api.stored import Object
from kubesim.apiserver.auth.attributes import Attributes, Decision
from kubesim.apiserver.auth.policy import AGGREGATED, LABEL
from kubesim.apiserver.auth.users import SERVICE_ACCOUNT_PREFIX, User

RBAC_KINDS = (ROLES, ROLE_BINDINGS, CLUSTER_ROLES, CLUSTER_ROLE_BINDINGS)
BINDINGS = (ROLE_BINDINGS.plural, CLUSTER_ROLE_BINDINGS.plural)
GROUP_SUFFIX = "rbac.authorization.k8s.io"

Subject = tuple[str, str]  # (User, name), (Group, name) or (ServiceAccount, "namespace:name")
Key = tuple[str, str]  # (plural, "namespace/name" or "name")


class Grant(msgspec.Struct, frozen=True):
    """What one binding grants to a user: rules in a namespace ("" everywhere), or the error of a missing role."""

    namespace: str
    rules: tuple[PolicyRule, ...]
    source: str
    error: str = ""


class RbacIndex:
    """All roles and bindings. `generation` is incremented on every change, to invalidate cached permissions."""

    def __init__(self, defaults: Iterable[tuple[Resource, Object]] = ()) -> None:
        self.generation = 0
        self._defaults: dict[Key, Object] = {(resource.plural, key_of(obj)): obj for resource, obj in defaults}
        self._objects: dict[Key, Object] = {}
        self._rules: dict[Key, tuple[PolicyRule, ...]] = {}  # Parsed on first use.
        self._bindings: dict[Subject, dict[Key, Object]] = {}
        for key, obj in self._defaults.items():
            self._put(key, obj)

    def set(self, resource: Resource, key: str, obj: Object | None) -> None:
        """Stores an object, or removes it (None)."""
        full_key = (resource.plural, key)
        self._put(full_key, self._defaults.get(full_key) if obj is None else obj)

    def keys(self, resource: Resource) -> list[str]:
        """The keys of all objects of a resource, including the defaults."""
        return [key for plural, key in self._objects if plural == resource.plural]

    def grants(self, user: User) -> list[Grant]:
        """What bindings grant to a user, ClusterRoleBindings first."""
        return self.grants_of(subjects_of(user))

    def subjects(self) -> list[Subject]:
        """The subjects that have a binding, sorted."""
        return sorted(subject for subject, bindings in self._bindings.items() if bindings)

    def grants_of(self, subjects: Iterable[Subject]) -> list[Grant]:
        """What bindings grant to these subjects, ClusterRoleBindings first."""
        wanted = list(subjects)
        bindings = {key: binding for subject in wanted for key, binding in self._bindings.get(subject, {}).items()}
        return [self._grant(bindings[key], wanted) for key in sorted(bindings)]

    def role_rules(self, role_ref: Object, namespace: str) -> tuple[PolicyRule, ...] | None:
        """The rules of the role that a binding in a namespace refers to; None if there is no such role."""
        name = role_ref.get("name", "")
        if role_ref.get("kind") == "ClusterRole":
            return self._rules_of((CLUSTER_ROLES.plural, name))
        return self._rules_of((ROLES.plural, f"{namespace}/{name}"))

    def _put(self, key: Key, obj: Object | None) -> None:
        before = self._objects.pop(key, None)
        if before is obj and obj is not None:
            self._objects[key] = obj
            return
        self.generation += 1
        self._rules.pop(key, None)
        if key[0] == CLUSTER_ROLES.plural:
            for name in AGGREGATED:
                self._rules.pop((CLUSTER_ROLES.plural, name), None)
        if key[0] in BINDINGS and before is not None:
            for subject in bound_subjects(before):
                self._bindings[subject].pop(key, None)
        if key[0] in BINDINGS and obj is not None:
            for subject in bound_subjects(obj):
                self._bindings.setdefault(subject, {})[key] = obj
        if obj is not None:
            self._objects[key] = obj

    def _rules_of(self, key: Key) -> tuple[PolicyRule, ...] | None:
        rules = self._rules.get(key)
        if rules is None and (role := self._objects.get(key)) is not None:
            needs_aggregation = key[1] in AGGREGATED and role is self._defaults.get(key)
            rules = self._rules[key] = self._aggregated_rules(key[1]) if needs_aggregation else rules_of(role)
        return rules

    def _aggregated_rules(self, name: str) -> tuple[PolicyRule, ...]:
        """The rules of view, edit or admin. The aggregation controller cannot update a role that is not stored."""
        rules: list[PolicyRule] = []
        for role in sorted(self.keys(CLUSTER_ROLES)):
            key = (CLUSTER_ROLES.plural, role)
            if (self._objects[key]["metadata"].get("labels") or {}).get(LABEL + name) == "true":
                rules += self._rules_of(key) or ()
        return tuple(dict.fromkeys(rules))

    def _grant(self, binding: Object, subjects: list[Subject]) -> Grant:
        subject = next(each for each in bound_subjects(binding) if each in subjects)
        metadata = binding["metadata"]
        role_ref = binding["roleRef"]
        namespace: str = metadata.get("namespace", "")
        name = f"{metadata['name']}/{namespace}" if namespace else metadata["name"]
        kind = "RoleBinding" if namespace else "ClusterRoleBinding"
        rules = self.role_rules(role_ref, namespace)
        role = f'{role_ref["kind"]} "{role_ref["name"]}"'
        source = f'{kind} "{name}" of {role} to {describe_subject(subject)}'
        if rules is not None:
            return Grant(namespace, rules, source)
        return Grant(namespace, (), source, f'{role_ref["kind"].lower()}.{GROUP_SUFFIX} "{role_ref["name"]}" not found')


class Grants:
    """The permissions of one user, cached until a role or binding changes."""

    def __init__(self, grants: list[Grant]) -> None:
        self._grants = grants
        self._cache: dict[tuple[str, str, str, str, str], frozenset[str] | None] = {}

    def names(self, verb: str, group: str, resource: str, subresource: str, namespace: str) -> frozenset[str] | None:
        """Returns the resourceNames for which such a request is allowed, or None if it is allowed for all names."""
        key = (verb, group, resource, subresource, namespace)
        try:
            return self._cache[key]
        except KeyError:
            names = self._cache[key] = self._names(*key)
            return names

    def _names(self, verb: str, group: str, resource: str, subresource: str, namespace: str) -> frozenset[str] | None:
        what = f"{resource}/{subresource}" if subresource else resource
        names: set[str] = set()
        for grant in self._grants:
            if grant.namespace and grant.namespace != namespace:
                continue
            for rule in grant.rules:
                if rule.allows_resource(verb, group, what, subresource):
                    if not rule.names:
                        return None
                    names.update(rule.names)
        return frozenset(names)

    def decide(self, attributes: Attributes) -> Decision:
        """Returns the decision. Its reason names the binding that allows the request, or any missing roles."""
        verb, namespace, group, _, subresource, name, path = attributes
        for grant in self._grants:
            if grant.namespace and grant.namespace != namespace:
                continue
            if any(
                rule.allows_path(verb, path) if path else rule.allows(verb, group, attributes.what, subresource, name)
                for rule in grant.rules
            ):
                return Decision(True, f"RBAC: allowed by {grant.source}")
        errors = self.errors(namespace)
        if not errors:
            return Decision(False)
        return Decision(False, f"RBAC: {join_errors(errors)}")

    def errors(self, namespace: str) -> list[str]:
        """The errors of bindings in a namespace that refer to a missing role."""
        found = [grant.error for grant in self._grants if grant.error and grant.namespace in ("", namespace)]
        return list(dict.fromkeys(found))

    def rules(self, namespace: str) -> list[PolicyRule]:
        """All rules that apply in a namespace."""
        return [rule for grant in self._grants if grant.namespace in ("", namespace) for rule in grant.rules]


def join_errors(errors: list[str]) -> str:
    """Formats errors as one message. Several are listed in brackets."""
    return errors[0] if len(errors) == 1 else f"[{', '.join(errors)}]"


def subjects_of(user: User) -> list[Subject]:
    """The subjects that a user matches."""
    found: list[Subject] = [("User", user.name), *(("Group", group) for group in user.groups)]
    if user.name.startswith(SERVICE_ACCOUNT_PREFIX):
        found.append(("ServiceAccount", user.name.removeprefix(SERVICE_ACCOUNT_PREFIX)))
    return found


def bound_subjects(binding: Object) -> list[Subject]:
    """The subjects of a binding."""
    own: str = binding["metadata"].get("namespace", "")
    found = []
    for subject in binding.get("subjects") or ():
        kind = subject.get("kind", "")
        name = subject.get("name", "")
        if kind == "ServiceAccount":
            name = f"{subject.get('namespace') or own}:{name}"
        found.append((kind, name))
    return found


def describe_subject(subject: Subject) -> str:
    """`User "joe"`, `ServiceAccount "bot/default"`."""
    kind, name = subject
    if kind == "ServiceAccount":
        namespace, _, account = name.partition(":")
        name = f"{account}/{namespace}"
    return f'{kind} "{name}"'


def key_of(obj: Object) -> str:
    """namespace/name, or name."""
    metadata = obj["metadata"]
    return f"{metadata['namespace']}/{metadata['name']}" if metadata.get("namespace") else str(metadata["name"])
