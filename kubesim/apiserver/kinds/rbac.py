"""Roles, and the bindings that grant them to users, groups and service accounts.

Upstream: pkg/apis/rbac/{v1/defaults.go,validation}, printRoleBinding.
"""

from typing import Any, ClassVar

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import IMMUTABLE, Problems, each, invalid, not_supported, required
from kubesim.api.validation.metadata import dns_subdomain, path_segment
from kubesim.apiserver.defaulting import always_serialized, fill_defaults, map_field_items, map_field_or_empty
from kubesim.apiserver.kinds.columns import AGE, NAME, Column, Moment, Printer, wide
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.apiserver.validation.common import validate_required_name
from kubesim.apiserver.validation.selectors import validate_label_selector

ROLE_KINDS = ("Role", "ClusterRole")
RBAC_GROUP = "rbac.authorization.k8s.io"
# The apiGroup of each kind of subject.
SUBJECT_GROUPS = {"ServiceAccount": "", "User": RBAC_GROUP, "Group": RBAC_GROUP}
SUBJECT_KINDS = ("User", "Group", "ServiceAccount")


def default_role_binding(obj: Object) -> Object:
    """Sets the defaults of a RoleBinding."""
    obj = map_field_or_empty(obj, "roleRef", lambda reference: fill_defaults(reference, {"apiGroup": RBAC_GROUP}))
    return map_field_items(obj, "subjects", _default_subject)


def _default_subject(subject: Object) -> Object:
    """Users and groups belong to the RBAC API group, ServiceAccounts to the core group."""
    return fill_defaults(subject, {"apiGroup": RBAC_GROUP}) if subject.get("kind") in ("User", "Group") else subject


class RbacStrategy(Strategy):
    """The rules that roles and bindings share."""

    allow_create_on_update: ClassVar[bool] = True

    def validate_name(self, name: str) -> Problems:
        """The name can be any path segment, such as `system:node`."""
        return path_segment(name)


class RoleStrategy(RbacStrategy):
    """The strategy for Roles and ClusterRoles."""

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the rules."""
        problems: list[FieldError] = []
        for index, rule in enumerate(obj.get("rules") or ()):
            path = f"rules[{index}]"
            if not rule.get("verbs"):
                problems.append(required(f"{path}.verbs"))
            if rule.get("nonResourceURLs"):
                if self.resource.namespaced:
                    message = "namespaced rules cannot apply to non-resource URLs"
                    problems.append(invalid(f"{path}.nonResourceURLs", rule["nonResourceURLs"], message))
                if rule.get("apiGroups") or rule.get("resources") or rule.get("resourceNames"):
                    message = "rules cannot apply to both regular resources and non-resource URLs"
                    problems.append(invalid(f"{path}.nonResourceURLs", rule["nonResourceURLs"], message))
                continue
            if not rule.get("apiGroups"):
                message = "resource rules must supply at least one api group"
                problems.append(required(f"{path}.apiGroups", message))
            if not rule.get("resources"):
                problems.append(required(f"{path}.resources", "resource rules must supply at least one resource"))
        aggregation: Object | None = obj.get("aggregationRule")
        if aggregation is not None and not aggregation.get("clusterRoleSelectors"):
            message = "at least one clusterRoleSelector required if aggregationRule is non-nil"
            problems.append(required("aggregationRule.clusterRoleSelectors", message))
        for index, selector in enumerate((aggregation or {}).get("clusterRoleSelectors") or ()):
            at = f"aggregationRule.clusterRoleSelectors[{index}]"
            if malformed := validate_label_selector(selector, at):
                problems += [*malformed, invalid(at, None, "invalid label selector.")]
        return problems


class RoleBindingStrategy(RbacStrategy):
    """The strategy for RoleBindings and ClusterRoleBindings."""

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the role reference and the subjects."""
        role: Object = obj.get("roleRef") or {}
        problems = []
        if role.get("apiGroup", RBAC_GROUP) not in ("", RBAC_GROUP):
            problems.append(not_supported("roleRef.apiGroup", role["apiGroup"], (RBAC_GROUP,)))
        kinds = ROLE_KINDS if self.resource.namespaced else ROLE_KINDS[1:]
        if role.get("kind") not in kinds:
            problems.append(not_supported("roleRef.kind", role.get("kind", ""), kinds))
        problems += validate_required_name("roleRef.name", role.get("name"), path_segment)
        for index, subject in enumerate(obj.get("subjects") or ()):
            problems += _validate_subject(subject, f"subjects[{index}]", namespaced=self.resource.namespaced)
        return problems

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The role cannot change."""
        problems = self.validate(obj)
        if obj.get("roleRef") != old.get("roleRef"):
            reference: Object = obj.get("roleRef") or {}
            # The internal type has no JSON tags, so the message shows the Go field names.
            printed = {"APIGroup": "apiGroup", "Kind": "kind", "Name": "name"}
            value = {name: reference.get(field, "") for name, field in printed.items()}
            problems.append(invalid("roleRef", value, IMMUTABLE))
        return problems


def _validate_subject(subject: Object, path: str, *, namespaced: bool) -> list[FieldError]:
    """Validates a subject. In a RoleBinding, a ServiceAccount defaults to the binding's namespace."""
    kind = subject.get("kind", "")
    problems = []
    if not subject.get("name"):
        problems.append(required(f"{path}.name"))
    elif kind == "ServiceAccount":
        problems += each(f"{path}.name", subject["name"], dns_subdomain(subject["name"]))
    if kind not in SUBJECT_GROUPS:
        problems.append(not_supported(f"{path}.kind", kind, tuple(SUBJECT_GROUPS)))
    elif subject.get("apiGroup") and subject["apiGroup"] != SUBJECT_GROUPS[kind]:
        problems.append(not_supported(f"{path}.apiGroup", subject["apiGroup"], (SUBJECT_GROUPS[kind],)))
    if kind == "ServiceAccount" and not namespaced and not subject.get("namespace"):
        problems.append(required(f"{path}.namespace"))
    return problems


def _binding_cells(binding: Object, _now: Moment) -> list[Any]:
    role = binding.get("roleRef") or {}
    names: dict[str, list[str]] = {kind: [] for kind in SUBJECT_KINDS}
    for subject in binding.get("subjects") or ():
        kind = subject.get("kind", "")
        name = subject.get("name", "")
        if kind == "ServiceAccount":
            name = f"{subject.get('namespace', '')}/{name}"
        names.setdefault(kind, []).append(name)
    texts = [", ".join(names[kind]) for kind in SUBJECT_KINDS]
    return [f"{role.get('kind', '')}/{role.get('name', '')}", *texts]


ROLE = Kind(always_serialized(rules=None), RoleStrategy)
ROLE_BINDING = Kind(
    default_role_binding,
    RoleBindingStrategy,
    Printer((NAME, Column("Role"), AGE, wide("Users"), wide("Groups"), wide("ServiceAccounts")), _binding_cells),
)
