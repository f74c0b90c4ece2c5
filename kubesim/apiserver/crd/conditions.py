"""The conditions of a CustomResourceDefinition: whether its names are accepted, and its group approved. Pure.

If two definitions in one group want the same plural, kind or short name, the later one gets NamesAccepted=False until
the first is deleted. Groups of the Kubernetes community need an approval, which is an annotation.
Upstream: pkg/controller/{status,establish,apiapproval} and apihelpers in k8s.io/apiextensions-apiserver.
"""

from __future__ import annotations

from collections.abc import Iterable
from urllib.parse import urlsplit

from kubesim.api.custom_resources import ESTABLISHED, NAMES_ACCEPTED, condition_of
from kubesim.api.errors import FieldError
from kubesim.api.meta import with_fields
from kubesim.api.stored import Object
from kubesim.api.validation.field import invalid, required

INITIAL_NAMES = "the initial names have been accepted"
ANNOTATION = "api-approved.kubernetes.io"
CONFORMANT = "KubernetesAPIApprovalPolicyConformant"
SEE = "see https://github.com/kubernetes/enhancements/pull/1111"
APPROVED = "ApprovedAnnotation"
BYPASSED = "UnapprovedAnnotation"
INVALID = "InvalidAnnotation"
MISSING = "MissingAnnotation"


def with_condition(definition: Object, kind: str, status: str, reason: str, message: str, now: str) -> Object:
    """The definition with a condition set; the date is kept while the status is."""
    old = condition_of(definition, kind)
    since = old["lastTransitionTime"] if old is not None and old.get("status") == status else now
    made = {"type": kind, "status": status, "lastTransitionTime": since, "reason": reason, "message": message}
    made = {name: value for name, value in made.items() if value}
    if made == old:
        return definition
    conditions = (definition.get("status") or {}).get("conditions") or []
    if old is None:
        conditions = [*conditions, made]
    else:
        conditions = [made if condition.get("type") == kind else condition for condition in conditions]
    return with_fields(definition, {"conditions": conditions}, "status")


def with_names(definition: Object, others: Iterable[Object], now: str) -> Object:
    """The definition with its accepted names, given the `others` of its group, and with the conditions."""
    names, kinds = _taken(others)
    wanted = definition["spec"]["names"]
    accepted = (definition.get("status") or {}).get("acceptedNames") or {}
    new = dict(accepted)
    status = "Unknown"
    reason = ""
    message = ""
    for field, taken in (("plural", names), ("singular", names), ("shortNames", names), ("kind", kinds),
                         ("listKind", kinds)):  # fmt: skip
        complaint = _conflict(wanted.get(field), accepted.get(field), taken)
        if complaint:
            status = "False"
            reason = f"{field[0].upper()}{field[1:]}Conflict"
            message = complaint
        else:
            new[field] = wanted.get(field)
    new["categories"] = wanted.get("categories")
    if status == "Unknown":
        status = "True"
        reason = "NoConflicts"
        message = "no conflicts found"
    new = {name: value for name, value in new.items() if value or name in ("plural", "kind")}
    if new != accepted:
        definition = with_fields(definition, {"acceptedNames": new}, "status")
    definition = with_condition(definition, NAMES_ACCEPTED, status, reason, message, now)
    return _with_established(definition, accepted=status == "True", now=now)


def _with_established(definition: Object, *, accepted: bool, now: str) -> Object:
    """Established starts as False; once True it stays True."""
    old = condition_of(definition, ESTABLISHED)
    if old is not None and old.get("status") == "True":
        return definition
    if accepted:
        return with_condition(definition, ESTABLISHED, "False", "Installing", INITIAL_NAMES, now)
    if old is None:
        words = "not all names are accepted"
        return with_condition(definition, ESTABLISHED, "False", "NotAccepted", words, now)
    return definition


def established(definition: Object, now: str) -> Object:
    """The definition, served from now on."""
    return with_condition(definition, ESTABLISHED, "True", "InitialNamesAccepted", INITIAL_NAMES, now)


def with_approval(definition: Object, now: str) -> Object:
    """The definition with the condition that a group of the Kubernetes community must have."""
    condition = approval_condition(definition)
    return definition if condition is None else with_condition(definition, *condition, now)


def _taken(others: Iterable[Object]) -> tuple[set[str], set[str]]:
    names: set[str] = set()
    kinds: set[str] = set()
    for other in others:
        accepted = (other.get("status") or {}).get("acceptedNames") or {}
        names.update(accepted.get(field) or "" for field in ("plural", "singular"))
        names.update(accepted.get("shortNames") or ())
        kinds.update(accepted.get(field) or "" for field in ("kind", "listKind"))
    return names - {""}, kinds - {""}


def _conflict(wanted: str | list[str] | None, accepted: str | list[str] | None, taken: set[str]) -> str:
    wanted = wanted or ""
    if isinstance(wanted, str):
        return f'"{wanted}" is already in use' if wanted and wanted != accepted and wanted in taken else ""
    own = accepted if isinstance(accepted, list) else []
    complaints = [f'"{name}" is already in use' for name in wanted if name not in own and name in taken]
    return complaints[0] if len(complaints) == 1 else f"[{', '.join(complaints)}]" if complaints else ""


def is_protected(group: str) -> bool:
    """Whether a group belongs to the community."""
    return any(group == domain or group.endswith(f".{domain}") for domain in ("k8s.io", "kubernetes.io"))


def approval_of(definition: Object) -> tuple[str, str]:
    """The state of the approval, and its message."""
    annotation = (definition["metadata"].get("annotations") or {}).get(ANNOTATION) or ""
    if not annotation:
        return MISSING, f'protected groups must have approval annotation "{ANNOTATION}", {SEE}'
    if annotation.startswith("unapproved"):
        return BYPASSED, f'not approved: "{annotation}"'
    url = urlsplit(annotation)
    if url.scheme and url.netloc:
        return APPROVED, f"approved in {annotation}"
    words = 'with either a URL or a reason starting with "unapproved"'
    return INVALID, f'protected groups must have approval annotation "{ANNOTATION}" {words}, {SEE}'


def approval_condition(definition: Object) -> tuple[str, str, str, str] | None:
    """(type, status, reason, message) of the condition; None for a group that needs none."""
    if not is_protected(definition["spec"]["group"]):
        return None
    state, words = approval_of(definition)
    return CONFORMANT, "True" if state == APPROVED else "False", state, words


def approval_problems(definition: Object, old: Object | None) -> list[FieldError]:
    """A new definition without approval is refused; an existing one can be changed."""
    if not is_protected(definition["spec"].get("group") or ""):
        return []
    state, words = approval_of(definition)
    if state in (APPROVED, BYPASSED) or (old is not None and approval_of(old)[0] == state):
        return []
    field = f"metadata.annotations[{ANNOTATION}]"
    if state == MISSING:
        return [required(field, words)]
    return [invalid(field, definition["metadata"]["annotations"][ANNOTATION], words)]
