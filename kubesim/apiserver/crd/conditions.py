"""The conditions of a CustomResourceDefinition: whether its names are accepted, and its group approved. Pure.

If two CRDs in one group request the same plural, kind or short name, the later one has NamesAccepted=False until the
first is deleted. Groups of the Kubernetes project need an approval annotation.
Upstream: pkg/controller/{status,establish,apiapproval} and apihelpers in k8s.io/apiextensions-apiserver.
"""

from collections.abc import Iterable
from urllib.parse import urlsplit

from kubesim.api.conditions import condition
from kubesim.api.custom_resources import ESTABLISHED, NAMES_ACCEPTED, has_invalid_ca_bundle
from kubesim.api.errors import FieldError
from kubesim.api.meta import with_fields
from kubesim.api.stored import Object
from kubesim.api.validation.field import invalid, required
from kubesim.apiserver.crd.formats import is_uri

INITIAL_NAMES = "the initial names have been accepted"
ANNOTATION = "api-approved.kubernetes.io"
CONFORMANT = "KubernetesAPIApprovalPolicyConformant"
SEE = "see https://github.com/kubernetes/enhancements/pull/1111"
APPROVED = "ApprovedAnnotation"
BYPASSED = "UnapprovedAnnotation"
INVALID = "InvalidAnnotation"
MISSING = "MissingAnnotation"


def with_condition(definition: Object, kind: str, status: str, reason: str, message: str, now: str) -> Object:
    """Returns the CRD with a condition set. `lastTransitionTime` changes only with the status."""
    old = condition(definition, kind)
    since = old.get("lastTransitionTime") if old.get("status") == status else None
    result = {"type": kind, "status": status, "lastTransitionTime": since or now, "reason": reason, "message": message}
    result = {name: value for name, value in result.items() if value}
    if result == old:
        return definition
    conditions = (definition.get("status") or {}).get("conditions") or []
    if not old:
        conditions = [*conditions, result]
    else:
        conditions = [result if each.get("type") == kind else each for each in conditions]
    return with_fields(definition, {"conditions": conditions}, "status")


def with_accepted_names(definition: Object, others: Iterable[Object], now: str) -> Object:
    """Returns the CRD with its accepted names and conditions, given the `others` in its group."""
    names, kinds = _used_names(others)
    requested = definition["spec"]["names"]
    accepted = (definition.get("status") or {}).get("acceptedNames") or {}
    new = dict(accepted)
    status = "Unknown"
    reason = ""
    message = ""
    for field, taken in (
        ("plural", names),
        ("singular", names),
        ("shortNames", names),
        ("kind", kinds),
        ("listKind", kinds),
    ):
        error_message = _conflict(requested.get(field), accepted.get(field), taken)
        if error_message:
            status = "False"
            reason = f"{field[0].upper()}{field[1:]}Conflict"
            message = error_message
        else:
            new[field] = requested.get(field)
    new["categories"] = requested.get("categories")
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
    old = condition(definition, ESTABLISHED)
    if old.get("status") == "True":
        return definition
    if accepted and has_invalid_ca_bundle(definition):
        message = "The conversion webhook CABundle is invalid"
        return with_condition(definition, ESTABLISHED, "False", "InvalidCABundle", message, now)
    if accepted:
        return with_condition(definition, ESTABLISHED, "False", "Installing", INITIAL_NAMES, now)
    if not old:
        message = "not all names are accepted"
        return with_condition(definition, ESTABLISHED, "False", "NotAccepted", message, now)
    return definition


def mark_established(definition: Object, now: str) -> Object:
    """Returns the CRD with Established=True, after which it is served."""
    return with_condition(definition, ESTABLISHED, "True", "InitialNamesAccepted", INITIAL_NAMES, now)


def with_approval(definition: Object, now: str) -> Object:
    """Returns the CRD with the approval condition, if its group is protected."""
    condition = approval_condition(definition)
    return definition if condition is None else with_condition(definition, *condition, now)


def _used_names(others: Iterable[Object]) -> tuple[set[str], set[str]]:
    names: set[str] = set()
    kinds: set[str] = set()
    for other in others:
        accepted = (other.get("status") or {}).get("acceptedNames") or {}
        names.update(accepted.get(field) or "" for field in ("plural", "singular"))
        names.update(accepted.get("shortNames") or ())
        kinds.update(accepted.get(field) or "" for field in ("kind", "listKind"))
    return names - {""}, kinds - {""}


def _conflict(requested: str | list[str] | None, accepted: str | list[str] | None, taken: set[str]) -> str:
    requested = requested or ""
    if isinstance(requested, str):
        return f'"{requested}" is already in use' if requested and requested != accepted and requested in taken else ""
    own = accepted if isinstance(accepted, list) else []
    messages = [f'"{name}" is already in use' for name in requested if name not in own and name in taken]
    if len(messages) > 1:
        return f"[{', '.join(messages)}]"
    return messages[0] if messages else ""


def is_protected_community_group(group: str) -> bool:
    """Whether a group belongs to the Kubernetes project."""
    return any(group == domain or group.endswith(f".{domain}") for domain in ("k8s.io", "kubernetes.io"))


def get_api_approval_state(definition: Object) -> tuple[str, str]:
    """The state of the approval, and its message."""
    annotation = (definition["metadata"].get("annotations") or {}).get(ANNOTATION) or ""
    if not annotation:
        return MISSING, f'protected groups must have approval annotation "{ANNOTATION}", {SEE}'
    if annotation.startswith("unapproved"):
        return BYPASSED, f'not approved: "{annotation}"'
    if is_uri(annotation) and all(urlsplit(annotation)[:2]):  # It has a scheme and a host.
        return APPROVED, f"approved in {annotation}"
    message = 'with either a URL or a reason starting with "unapproved"'
    return INVALID, f'protected groups must have approval annotation "{ANNOTATION}" {message}, {SEE}'


def approval_condition(definition: Object) -> tuple[str, str, str, str] | None:
    """(type, status, reason, message) of the condition; None for a group that needs none."""
    if not is_protected_community_group(definition["spec"]["group"]):
        return None
    state, message = get_api_approval_state(definition)
    return CONFORMANT, "True" if state == APPROVED else "False", state, message


def validate_api_approval(definition: Object, old: Object | None) -> list[FieldError]:
    """Rejects a new CRD without approval. An existing one can still be updated."""
    if not is_protected_community_group(definition["spec"].get("group") or ""):
        return []
    state, message = get_api_approval_state(definition)
    if state in (APPROVED, BYPASSED) or (old is not None and get_api_approval_state(old)[0] == state):
        return []
    field = f"metadata.annotations[{ANNOTATION}]"
    if state == MISSING:
        return [required(field, message)]
    return [invalid(field, definition["metadata"]["annotations"][ANNOTATION], message)]
