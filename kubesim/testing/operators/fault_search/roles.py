"""Reads an operator's RBAC rules from its manifests."""

from pathlib import Path

from kubesim.api.meta import field
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Object
from kubesim.testing.operators.custom_kind import objects_in
from kubesim.testing.test_run.errors import MistakeError


def rules_in(path: Path) -> tuple[Object, ...]:
    """The rules of the roles in a file or a directory. If it has bindings, a role without one grants nothing."""
    objects = objects_in(path)
    roles = [each for each in objects if each["kind"] in ("Role", "ClusterRole")]
    bindings = [each for each in objects if each["kind"] in ("RoleBinding", "ClusterRoleBinding")]
    if bindings:
        bound = [role for role in roles if any(_refers_to(binding, role) for binding in bindings)]
        roles = [role for role in roles if role in bound or any(_aggregates(each, role) for each in bound)]
    rules = tuple(rule for role in roles for rule in role.get("rules") or ())
    if not rules:
        which = ", to which one of the bindings refers" if bindings else ""
        raise MistakeError(f"{path}: `rules` expects a Role or a ClusterRole with rules{which}")
    return rules


def _refers_to(binding: Object, role: Object) -> bool:
    is_same_kind: bool = field(binding, "roleRef.kind") == role["kind"]
    return is_same_kind and field(binding, "roleRef.name") == field(role, "metadata.name")


def _aggregates(whole: Object, part: Object) -> bool:
    selectors = field(whole, "aggregationRule.clusterRoleSelectors") or ()
    return any(label_selector(selector).matches(field(part, "metadata.labels")) for selector in selectors)
