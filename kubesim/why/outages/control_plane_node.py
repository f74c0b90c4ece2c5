"""Explains the mirror Pods of the control plane: a broken manifest, and components that outlive their node."""

from kubesim.api.meta import field
from kubesim.api.services import MIRROR_POD
from kubesim.api.stored import Stored
from kubesim.history.narration.words import SEPARATE_CONTROL_PLANE
from kubesim.why.facts.state import labels_of
from kubesim.why.outages.components import api_outage, broken_manifest
from kubesim.why.past.active_faults import POWER_OFF
from kubesim.why.past.history import History
from kubesim.why.past.related import pods_on
from kubesim.why.statement import Statement


def with_separate_control_plane(past: History, stored: Stored, reasons: list[Statement]) -> list[Statement]:
    """Adds the difference from a real cluster to the reasons of such a node, or of one of those Pods."""
    if stored.object["kind"] == "Node":
        is_concerned = _is_powered_off(past, stored.name) and any(map(_is_component, pods_on(past, stored.name)))
    else:
        is_concerned = _is_component(stored) and _is_powered_off(past, field(stored.object, "spec.nodeName"))
    if not is_concerned or not past.has_decisions or api_outage(past):
        return reasons
    return [*reasons[:1], Statement(SEPARATE_CONTROL_PLANE), *reasons[1:]]


def with_manifest(past: History, stored: Stored, reasons: list[Statement]) -> list[Statement]:
    """Puts the manifest first if it keeps the component of a mirror Pod from running."""
    process = labels_of(stored.object).get("component", "").removeprefix("kube-")
    found = broken_manifest(past, process) if _is_component(stored) else None
    return reasons if found is None else [found, *reasons]


def _is_component(stored: Stored) -> bool:
    is_mirror = MIRROR_POD in (stored.object["metadata"].get("annotations") or {})
    return is_mirror and labels_of(stored.object).get("tier") == "control-plane"


def _is_powered_off(past: History, node: str) -> bool:
    halts = past.active_faults.halts(f"kubelet/{node}")
    return any(each.fields["name"] == node and each.fields["verb"] in POWER_OFF for each in halts)
