"""Validation of Pod updates: only a few fields of the spec are mutable.

Upstream: ValidatePodUpdate in pkg/apis/core/validation.
"""

from kubesim.api.equality import is_semantically_equal
from kubesim.api.errors import FieldError
from kubesim.api.meta import field
from kubesim.api.stored import Object
from kubesim.api.validation.field import forbidden, invalid, required
from kubesim.apiserver.validation.containers import validate_image_whitespace
from kubesim.apiserver.validation.go_pod import diff, internal_pod_spec, internal_struct
from kubesim.apiserver.validation.pod import DEADLINE_MAX
from kubesim.apiserver.validation.scheduling import REQUIRED

UPDATES_MAY_NOT = (
    "pod updates may not change fields other than `spec.containers[*].image`,`spec.initContainers[*].image`,"
    "`spec.activeDeadlineSeconds`,`spec.tolerations` (only additions to existing tolerations),"
    "`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)"
)
DEADLINE = "activeDeadlineSeconds"


def validate_pod_update(spec: Object, old: Object) -> list[FieldError]:
    """Validates an update of a Pod's spec from `old`."""
    problems: list[FieldError] = []
    for name in ("containers", "initContainers"):
        containers = spec.get(name) or []
        before = old.get(name) or []
        if len(containers) != len(before):
            return [*problems, forbidden(f"spec.{name}", "pod updates may not add or remove containers")]
        problems += [
            required(f"spec.{name}[{index}].image") for index, each in enumerate(containers) if not each.get("image")
        ]
        problems += validate_image_whitespace(containers, f"spec.{name}")
    errors, stop = _validate_active_deadline(spec.get(DEADLINE), old.get(DEADLINE))
    problems += errors
    if stop:
        return problems
    problems += _validate_tolerations(spec.get("tolerations") or [], old.get("tolerations") or [])
    problems += _validate_scheduling_gates(spec, old)
    munged = _revert_mutable_fields(spec, old)
    if old.get("schedulingGates"):
        problems += _validate_node_selector(spec, old) + _validate_node_affinity(spec, old)
        restore_field(munged, old, "nodeSelector")
        _revert_node_affinity(munged, old)
    if not is_semantically_equal(munged, old):
        problems.append(
            forbidden("spec", f"{UPDATES_MAY_NOT}\n{diff(internal_pod_spec(old), internal_pod_spec(munged))}")
        )
    return problems


def restore_field(spec: Object, old: Object, name: str) -> None:
    """Resets a field to its old value."""
    if name in old:
        spec[name] = old[name]
    else:
        spec.pop(name, None)


def _revert_mutable_fields(spec: Object, old: Object) -> Object:
    """Returns the spec with all mutable fields reset to their old values (upstream's `mungedPodSpec`)."""
    munged = {**spec}
    for name in ("tolerations", DEADLINE, "schedulingGates"):
        restore_field(munged, old, name)
    for name in ("containers", "initContainers"):
        if spec.get(name):
            pairs = zip(spec[name], old.get(name) or [], strict=True)
            munged[name] = [{**container, "image": before.get("image", "")} for container, before in pairs]
    if old.get("terminationGracePeriodSeconds", 0) < 0 and spec.get("terminationGracePeriodSeconds") == 1:
        munged["terminationGracePeriodSeconds"] = old["terminationGracePeriodSeconds"]
    return munged


def _validate_active_deadline(deadline: int | None, old: int | None) -> tuple[list[FieldError], bool]:
    at = f"spec.{DEADLINE}"
    if deadline is None:
        message = "must not update from a positive integer to nil value"
        return ([invalid(at, None, message)] if old is not None else []), False
    if not 0 <= deadline <= DEADLINE_MAX:
        return [invalid(at, deadline, f"must be between 0 and {DEADLINE_MAX}, inclusive")], True
    if old is not None and old < deadline:
        return [invalid(at, deadline, "must be less than or equal to previous value")], True
    return [], False


def _validate_tolerations(tolerations: list[Object], old: list[Object]) -> list[FieldError]:
    kept = [{**toleration, "tolerationSeconds": None} for toleration in tolerations]
    if all({**toleration, "tolerationSeconds": None} in kept for toleration in old):
        return []
    return [forbidden("spec.tolerations", "existing toleration can not be modified except its tolerationSeconds")]


def _validate_scheduling_gates(spec: Object, old: Object) -> list[FieldError]:
    before = {gate.get("name") or "" for gate in old.get("schedulingGates") or ()}
    indexes = {gate.get("name") or "": index for index, gate in enumerate(spec.get("schedulingGates") or ())}
    message = "only deletion is allowed, but found new scheduling gate '{}'"
    return [
        forbidden(f"spec.schedulingGates[{index}].name", message.format(name))
        for name, index in indexes.items()
        if name not in before
    ]


def _validate_node_selector(spec: Object, old: Object) -> list[FieldError]:
    """While a Pod has scheduling gates, entries can be added to its node selector."""
    selector = spec.get("nodeSelector") or {}
    before = old.get("nodeSelector") or {}
    if all(selector.get(key) == value for key, value in before.items()):
        return []
    message = "only additions to spec.nodeSelector are allowed (no mutations or deletions)"
    return [invalid("spec.nodeSelector", spec.get("nodeSelector"), message)]


def _validate_node_affinity(spec: Object, old: Object) -> list[FieldError]:
    """While a Pod has scheduling gates, requirements can be appended to its required node selector terms."""
    path = f"affinity.nodeAffinity.{REQUIRED}.nodeSelectorTerms"
    terms = field(spec, path) or []
    before = field(old, path) or []
    printed = [internal_struct(term, "NodeSelectorTerm") for term in terms]
    if before and len(terms) != len(before):
        message = "no additions/deletions to non-empty NodeSelectorTerms list are allowed"
        return [invalid(f"spec.{path}", printed or None, message)]
    return [
        invalid(f"spec.{path}[{index}]", printed[index], "only additions are allowed (no mutations or deletions)")
        for index, term in enumerate(before)
        if not _has_only_additions(terms[index], term)
    ]


def _has_only_additions(term: Object, old: Object) -> bool:
    names = ("matchExpressions", "matchFields")
    if not any(old.get(name) for name in names):  # An empty term matches no node, so an addition would widen it.
        return not any(term.get(name) for name in names)
    return all((term.get(name) or [])[: len(old[name])] == old[name] for name in names if old.get(name))


def _revert_node_affinity(spec: Object, old: Object) -> None:
    affinity = dict(spec.get("affinity") or {})
    before = old.get("affinity") or {}
    if affinity.get("nodeAffinity") == before.get("nodeAffinity"):
        return
    restore_field(affinity, before, "nodeAffinity")
    if affinity == before:
        restore_field(spec, old, "affinity")
    else:
        spec["affinity"] = affinity
