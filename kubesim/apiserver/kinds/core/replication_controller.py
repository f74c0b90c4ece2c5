"""ReplicationControllers: the predecessors of ReplicaSets, which select by a plain map of labels.

Upstream: pkg/apis/core/{v1/defaults.go,validation}, pkg/registry/core/replicationcontroller.
"""

from collections.abc import Mapping, Sequence
from typing import Any, ClassVar

from kubesim.api.errors import FieldError
from kubesim.api.meta import field, with_fields
from kubesim.api.selectors import equality_selector
from kubesim.api.stored import Object
from kubesim.api.validation.field import invalid, required
from kubesim.apiserver.defaulting import add_missing_fields, fill_defaults, map_field, map_field_or_empty
from kubesim.apiserver.kinds.apps.workload import (
    MISMATCH,
    TEMPLATE,
    WorkloadStrategy,
    replicas_cells,
    validate_nonnegative_field,
    validate_pod_template_spec_for_workload,
)
from kubesim.apiserver.kinds.columns import AGE, CONTAINERS, IMAGES, NAME, NONE, Column, Moment, Printer, spec_of, wide
from kubesim.apiserver.kinds.core.pod_defaults import default_template
from kubesim.apiserver.kinds.kind import Kind


def default_replication_controller(obj: Object) -> Object:
    """Sets the defaults of a ReplicationController. The selector and labels default to the template's labels."""
    labels = field(obj, "spec.template.metadata.labels")

    def spec(part: Object) -> Object:
        part = fill_defaults(map_field(part, "template", default_template), {"replicas": 1})
        return part if part.get("selector") or not labels else {**part, "selector": labels}

    obj = map_field_or_empty(add_missing_fields(obj, {"status": {"replicas": 0}}), "spec", spec)
    if labels and not field(obj, "metadata.labels"):
        obj = with_fields(obj, {"labels": labels}, "metadata")
    return obj


class ReplicationControllerStrategy(WorkloadStrategy):
    """The strategy for ReplicationControllers."""

    has_fixed_selector: ClassVar[bool] = False
    orphans_by_default: ClassVar[bool] = True

    def warnings_on_update(self, obj: Object, old: Object) -> Sequence[str]:
        """For this kind, upstream warns about the old template instead of the new one."""
        return super().warnings_on_update({**obj, "spec": old.get("spec")}, old)

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the same fields as for a ReplicaSet, in upstream's order for this kind."""
        spec: Object = obj.get("spec") or {}
        selector: Mapping[str, str] = spec.get("selector") or {}
        problems = validate_nonnegative_field(spec, "minReadySeconds")
        if not selector:
            problems.append(required("spec.selector"))
        problems += validate_nonnegative_field(spec, "replicas")
        template: Object | None = spec.get("template")
        if template is None:
            return [*problems, required(TEMPLATE)]
        labels = (template.get("metadata") or {}).get("labels")
        if selector and not equality_selector(selector).matches(labels):
            problems.append(invalid(f"{TEMPLATE}.metadata.labels", labels, MISMATCH))
        return problems + validate_pod_template_spec_for_workload(template, "ReplicationController")


def _cells(controller: Object, _now: Moment) -> list[Any]:
    return [*replicas_cells(controller), str(equality_selector(spec_of(controller).get("selector") or {})) or NONE]


REPLICATION_CONTROLLER = Kind(
    default_replication_controller,
    ReplicationControllerStrategy,
    Printer(
        (
            NAME,
            Column("Desired", "integer", field="ReplicationControllerSpec.replicas"),
            Column("Current", "integer", field="ReplicationControllerStatus.replicas"),
            Column("Ready", "integer", field="ReplicationControllerStatus.readyReplicas"),
            AGE,
            CONTAINERS,
            IMAGES,
            wide("Selector", field="ReplicationControllerSpec.selector"),
        ),
        _cells,
    ),
)
