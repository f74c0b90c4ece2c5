"""Pods and PodTemplates.

A new Pod is always Pending. Its spec is immutable, except for images and a few other fields. Deletion is graceful: the
API server sets `deletionTimestamp`, and the kubelet removes the Pod after its containers have stopped. A Pod that is
unscheduled or has terminated is removed immediately.

The columns are in `pod_printer.py`. `pod_cache.py` is an optimization that can be skipped at a first reading.
Upstream: pkg/registry/core/{pod,podtemplate}/strategy.go, pkg/apis/core/helper/qos/qos.go.
"""

from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any, ClassVar

from kubesim.api.errors import FieldError
from kubesim.api.quantity import milli
from kubesim.api.resources import Resource
from kubesim.api.services import TERMINAL_PHASES
from kubesim.api.stored import Object
from kubesim.api.validation.field import IMMUTABLE, forbidden, invalid
from kubesim.api.wire import Request
from kubesim.apiserver.defaulting import fill_unset, map_field, map_field_items, map_field_or_empty
from kubesim.apiserver.kinds.columns import (
    NAME,
    Column,
    Moment,
    Printer,
    containers,
    labels_text,
    status_of,
)
from kubesim.apiserver.kinds.core.pod_cache import PodDecoder, PodSpecCache
from kubesim.apiserver.kinds.core.pod_defaults import default_pod, default_pod_spec, default_template
from kubesim.apiserver.kinds.core.pod_level_resources import default_pod_level_resources, is_pod_level_resources_set
from kubesim.apiserver.kinds.core.pod_printer import POD_PRINTER
from kubesim.apiserver.kinds.core.pod_status import (
    default_pod_ips,
    preserve_old_observed_generation,
    validate_pod_status_update,
)
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.disabled_fields import drop_disabled_fields
from kubesim.apiserver.registry.strategy import ClockedStrategy, Strategy, reset_field
from kubesim.apiserver.validation.pod import validate_pod_only_fields, validate_pod_spec, validate_pod_template_spec
from kubesim.apiserver.validation.pod_annotations import (
    validate_annotations_match_fields,
    validate_pod_annotations,
    validate_pod_annotations_update,
    with_app_armor_fields,
)
from kubesim.apiserver.validation.pod_update import validate_pod_update
from kubesim.apiserver.validation.pod_warnings import name_warnings, pod_warnings, template_warnings
from kubesim.sim import Clock

GATED = {
    "type": "PodScheduled",
    "status": "False",
    "reason": "SchedulingGated",
    "message": "Scheduling is blocked due to non-empty scheduling gates",
    "lastProbeTime": None,
}
GUARANTEED = "Guaranteed"
BURSTABLE = "Burstable"
BEST_EFFORT = "BestEffort"
QOS_RESOURCES = ("cpu", "memory")
# A status update that omits these fields does not remove them.
KEPT_IN_STATUS = ("qosClass", "resourceClaimStatuses", "extendedResourceClaimStatus")
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"


class PodStrategy(ClockedStrategy):
    """The strategy for Pods."""

    reset_fields: ClassVar[Mapping[str, tuple[str, ...]]] = {
        "status": ("metadata.deletionTimestamp", "metadata.ownerReferences")
    }
    returns_deleted: ClassVar[bool] = True
    pod_spec: ClassVar[str] = "spec"
    disabled_fields: ClassVar[tuple[str, ...]] = (
        "status.nodeAllocatableResourceClaimStatuses",  # DRANodeAllocatableResources
        "status.volumeHealth",  # CSIVolumeHealth
    )

    def __init__(self, resource: Resource, clock: Clock | None = None) -> None:
        super().__init__(resource, clock)
        self._spec_cache = PodSpecCache()

    def prepare_for_create(self, obj: Object) -> None:
        """Sets the phase to Pending, the Pod-level resources and the QoS class."""
        super().prepare_for_create(obj)
        spec = obj.get("spec") or {}
        if "resources" in spec:  # After admission, which can change the containers' resources.
            spec = obj["spec"] = default_pod_level_resources(spec)
        qos = self._spec_cache.qos_class(spec, lambda: compute_pod_qos(spec))
        obj["status"] = {"phase": "Pending", "qosClass": qos}
        if spec.get("schedulingGates"):
            obj["status"]["conditions"] = [{**GATED, "lastTransitionTime": self.now()}]
        if spec.get("affinity") or spec.get("topologySpreadConstraints"):
            obj["spec"] = merge_label_keys(spec, obj["metadata"].get("labels") or {})
        if spec and obj["metadata"].get("annotations"):
            obj["spec"] = with_app_armor_fields(obj["spec"], obj["metadata"]["annotations"])

    def prepare_for_update(self, obj: Object, old: Object) -> None:
        """Keeps the Pod-level resources if the update omits them."""
        if "resources" in old["spec"]:
            obj["spec"] = fill_unset(obj["spec"], {"resources": old["spec"]["resources"]})
        super().prepare_for_update(obj, old)

    def prepare_for_status_update(self, obj: Object, old: Object) -> None:
        """Reverts changes to the owner references, and keeps the fields in `KEPT_IN_STATUS`."""
        super().prepare_for_status_update(obj, old)
        reset_field(obj["metadata"], old["metadata"], "ownerReferences")
        status = obj.get("status") or {}
        before = old.get("status") or {}
        for name in KEPT_IN_STATUS:
            if name in before and not status.get(name):
                status = obj["status"] = {**status, name: before[name]}

    def has_disabled_fields(self, obj: Object) -> bool:
        """Searches each distinct spec only once."""
        return self._spec_cache.has_disabled_fields(obj["spec"], partial(super().has_disabled_fields, obj))

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the spec of a new Pod. Ephemeral containers can only be added later."""
        spec = obj.get("spec") or {}
        name = obj["metadata"].get("name") or ""
        if not name:
            return self._validate_new_spec(spec, name)
        return self._spec_cache.validate(spec, lambda: self._validate_new_spec(spec, name))

    def _validate_new_spec(self, spec: Object, name: str) -> list[FieldError]:
        problems = validate_pod_spec(spec, "spec", name) + validate_pod_only_fields(spec)
        if spec.get("ephemeralContainers"):
            problems.append(forbidden("spec.ephemeralContainers", "cannot be set on create"))
        if spec.get("nodeName") and spec.get("schedulingGates"):
            message = "cannot be set until all schedulingGates have been cleared"
            problems.append(forbidden("spec.nodeName", message))
        return problems

    def validate_create(self, obj: Object) -> list[FieldError]:
        """Validates the annotations that Kubernetes interprets."""
        annotations = obj["metadata"].get("annotations")
        if not annotations:
            return []
        spec = obj.get("spec") or {}
        problems = validate_pod_annotations(annotations, spec, "metadata.annotations")
        return problems + validate_annotations_match_fields(annotations, spec, "spec")

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Returns warnings about the name and the spec."""
        spec = obj.get("spec") or {}
        metadata = obj["metadata"]
        found = name_warnings(metadata["name"], "the Pod's hostname")
        if metadata.get("annotations"):
            return found + pod_warnings(spec, metadata)
        return found + self._spec_cache.warnings(spec, lambda: pod_warnings(spec, metadata))

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """Only a few fields may change."""
        spec = obj.get("spec") or {}
        before = old.get("spec") or {}
        annotations = obj["metadata"].get("annotations") or {}
        old_annotations = old["metadata"].get("annotations") or {}
        problems: list[FieldError] = []
        if annotations != old_annotations:
            problems += validate_pod_annotations_update(annotations, old_annotations, spec)
        if spec is before or spec == before:
            return problems
        problems += validate_pod_spec(spec, "spec", old["metadata"]["name"]) + validate_pod_only_fields(spec)
        return problems + validate_pod_update(spec, default_pod_spec(before))  # Earlier releases set fewer defaults.

    def validate_status_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The QoS class is immutable."""
        qos, before = ((o.get("status") or {}).get("qosClass") for o in (obj, old))
        return [invalid("status.qosClass", qos, IMMUTABLE)] if qos != before and before else []

    def default_client_status(self, obj: Object, old: Object) -> None:
        """Keeps `podIP` and `podIPs` consistent, and keeps omitted observed generations."""
        obj["status"] = preserve_old_observed_generation(default_pod_ips(status_of(obj)), status_of(old))

    def validate_client_write(self, request: Request, obj: Object, old: Object | None) -> list[FieldError]:
        """Validates a status update."""
        if old is None or request.subresource != "status":
            return []
        annotations = obj["metadata"].get("annotations") or {}
        problems = validate_pod_annotations_update(annotations, old["metadata"].get("annotations") or {}, old["spec"])
        return problems + validate_pod_status_update(status_of(obj), status_of(old), old["spec"])

    def graceful_period_seconds(self, obj: Object, requested: int | None) -> int | None:
        """Returns the requested grace period or that of the spec; 0 for an unscheduled or terminated Pod."""
        spec: Object = obj.get("spec") or {}
        if not spec.get("nodeName") or (obj.get("status") or {}).get("phase") in TERMINAL_PHASES:
            return 0
        period: int = spec.get("terminationGracePeriodSeconds", 0) if requested is None else requested
        return period if period >= 0 else 1


def compute_pod_qos(spec: Object) -> str:
    """Returns the QoS class: Guaranteed if CPU and memory requests equal their limits, BestEffort if none is set.

    Pod-level resources take precedence over those of the containers.
    """
    holders = (*(spec.get("containers") or ()), *(spec.get("initContainers") or ()))
    if is_pod_level_resources_set(spec):
        holders = (spec,)
    classes = {_resource_qos(holder.get("resources") or {}, name) for holder in holders for name in QOS_RESOURCES}
    if classes <= {BEST_EFFORT}:
        return BEST_EFFORT
    return GUARANTEED if classes == {GUARANTEED} else BURSTABLE


def _resource_qos(resources: Object, name: str) -> str:
    request = milli((resources.get("requests") or {}).get(name, 0))
    limit = milli((resources.get("limits") or {}).get(name, 0))
    if request != limit:
        return BURSTABLE
    return GUARANTEED if limit else BEST_EFFORT


def merge_label_keys(spec: Object, labels: dict[str, str]) -> Object:
    """Adds `matchLabelKeys` and `mismatchLabelKeys` to their selectors. Returns the same spec if there are none."""

    def term(one: Object) -> Object:
        return _merge_term_label_keys(one, labels)

    def affinity(kind: Object) -> Object:
        kind = map_field_items(kind, REQUIRED, term)
        return map_field_items(kind, PREFERRED, lambda weighted: map_field(weighted, "podAffinityTerm", term))

    def affinities(both: Object) -> Object:
        return map_field(map_field(both, "podAffinity", affinity), "podAntiAffinity", affinity)

    return map_field_items(map_field(spec, "affinity", affinities), "topologySpreadConstraints", term)


def _merge_term_label_keys(term: Object, labels: dict[str, str]) -> Object:
    selector: Any = term.get("labelSelector")
    keys = [("In", key) for key in term.get("matchLabelKeys") or ()]
    keys += [("NotIn", key) for key in term.get("mismatchLabelKeys") or ()]
    added = [{"key": key, "operator": operator, "values": [labels[key]]} for operator, key in keys if key in labels]
    if selector is None or not added:
        return term
    expressions = [*(selector.get("matchExpressions") or ()), *added]
    return {**term, "labelSelector": {**selector, "matchExpressions": expressions}}


def default_pod_template(obj: Object) -> Object:
    """Sets the defaults of a PodTemplate."""
    return map_field_or_empty(obj, "template", default_template)


class PodTemplateStrategy(Strategy):
    """The strategy for PodTemplates."""

    returns_deleted: ClassVar[bool] = True
    pod_spec: ClassVar[str] = "template.spec"

    def prepare_for_update(self, obj: Object, old: Object) -> None:
        """Drops disabled fields, and increments the generation if the template changed. This kind has no `spec`."""
        drop_disabled_fields(obj, old, self._disabled)
        if obj.get("template") != old.get("template"):
            obj["metadata"]["generation"] = old["metadata"].get("generation", 0) + 1

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the template."""
        return validate_pod_template_spec(obj.get("template") or {}, "template")

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """Validates the template only if it changed."""
        return [] if obj.get("template") is old.get("template") else self.validate(obj)

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Returns warnings about the template."""
        return template_warnings(obj.get("template") or {}, "template")

    def warnings_on_update(self, obj: Object, old: Object) -> Sequence[str]:
        """Returns warnings about the template, if it changed."""
        return () if obj.get("template") == old.get("template") else self.warnings_on_create(obj)


def _template_cells(template: Object, _now: Moment) -> list[Any]:
    labels = ((template.get("template") or {}).get("metadata") or {}).get("labels") or {}
    return [labels_text(labels)]


POD = Kind(default_pod, PodStrategy, POD_PRINTER, PodDecoder)
POD_TEMPLATE = Kind(
    default_pod_template,
    PodTemplateStrategy,
    Printer(
        (
            NAME,
            *containers("template.spec", priority=0),
            Column("Pod Labels", description="The labels for the pod template."),
        ),
        _template_cells,
    ),
)
