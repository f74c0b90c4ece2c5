"""RuntimeClass: copies overhead, node selector and tolerations of a Pod's RuntimeClass into the Pod.

Upstream: plugin/pkg/admission/runtimeclass.
"""

import math
from typing import Any

from kubesim.api.errors import ApiError
from kubesim.api.meta import with_fields
from kubesim.api.quota import amounts, equal
from kubesim.api.resources import PODS, RUNTIME_CLASSES
from kubesim.api.stored import Object
from kubesim.apiserver.admission.plugin import CREATE, AdmissionPlugin, Attributes, Target
from kubesim.apiserver.explanation import Explanation
from kubesim.sim import Effect, Rule


class RuntimeClass(AdmissionPlugin):
    """Adds overhead, node selector and tolerations."""

    name = "RuntimeClass"

    def handles(self, target: Target) -> bool:
        """New Pods."""
        return target == (CREATE, PODS, "")

    def mutate(self, attributes: Attributes) -> Object:
        """Copies the RuntimeClass's fields into the Pod."""
        obj = attributes.obj
        spec = obj.get("spec") or {}
        name = spec.get("runtimeClassName")
        if name is None:
            return obj
        if not name:
            raise ApiError("resource name may not be empty")
        found = self.lookup(RUNTIME_CLASSES, name, "")
        if found is None:
            explanation = Explanation(MISSING(runtime_class=name), (f"RuntimeClass {name}",))
            raise attributes.refuse(f'pod rejected: RuntimeClass "{name}" not found', explanation)
        changes: dict[str, Any] = {}
        overhead = (found.object.get("overhead") or {}).get("podFixed")
        if overhead:
            if spec.get("overhead") and not equal(amounts(spec["overhead"]), amounts(overhead)):
                raise attributes.refuse("pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead")
            changes["overhead"] = overhead
        if found.object.get("scheduling") is not None:
            changes |= _scheduling(attributes, spec, found.object["scheduling"])
        return with_fields(obj, changes, "spec") if changes else obj

    def validate(self, attributes: Attributes) -> None:
        """A Pod's overhead must be that of its RuntimeClass."""
        spec = attributes.obj.get("spec") or {}
        if not spec.get("overhead"):
            return
        found = self.lookup(RUNTIME_CLASSES, spec.get("runtimeClassName") or "", "")
        if found is None or not found.object.get("overhead"):
            raise attributes.refuse(
                "pod rejected: Pod Overhead set without corresponding RuntimeClass defined Overhead"
            )


def _scheduling(attributes: Attributes, spec: Object, scheduling: Object) -> dict[str, Any]:
    changes: dict[str, Any] = {}
    selector = scheduling.get("nodeSelector") or {}
    present = spec.get("nodeSelector") or {}
    for key, value in selector.items():
        if present.get(key, value) != value:
            ours = f"runtimeClass.scheduling.nodeSelector[{key}] = {value}"
            theirs = f"pod.spec.nodeSelector[{key}] = {present[key]}"
            raise attributes.refuse(f"conflict: {ours}; {theirs}")
    if selector:
        changes["nodeSelector"] = {**present, **selector}
    if tolerations := _merge_tolerations([*(spec.get("tolerations") or ()), *(scheduling.get("tolerations") or ())]):
        changes["tolerations"] = tolerations
    return changes


def _merge_tolerations(tolerations: list[Object]) -> list[Object]:
    """Drops duplicates, and each toleration that another one includes."""
    merged: list[Object] = []
    for index, toleration in enumerate(tolerations):
        others = [*merged, *tolerations[index + 1 :]]
        is_included = any(other != toleration and _is_superset(other, toleration) for other in others)
        if not is_included and toleration not in merged:
            merged.append(toleration)
    return merged


def _is_superset(wide: Object, narrow: Object) -> bool:
    exists = wide.get("operator") == "Exists"
    matches_all_keys = exists and not wide.get("key")
    if not matches_all_keys and wide.get("key") != narrow.get("key"):
        return False
    if wide.get("effect") not in (None, narrow.get("effect")):
        return False
    if wide.get("tolerationSeconds", math.inf) < narrow.get("tolerationSeconds", math.inf):
        return False
    return exists or (narrow.get("operator") == "Equal" and narrow.get("value") == wide.get("value"))


MISSING = Rule(
    "admission.runtime-class-missing",
    Effect.REFUSES,
    brief="RuntimeClass {runtime_class} did not exist",
    text="The API server rejected a request to {verb} {target}, because RuntimeClass {runtime_class} did not exist.",
    remedy="Create RuntimeClass {runtime_class}, or remove runtimeClassName.",
    controlled_by="spec.runtimeClassName",
)
