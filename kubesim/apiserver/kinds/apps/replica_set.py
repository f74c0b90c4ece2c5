"""ReplicaSets: a desired number of Pods from one template.

Upstream: pkg/apis/apps/{v1/defaults.go,validation}, pkg/registry/apps/replicaset, printReplicaSet.
"""

from typing import Any

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.apiserver.defaulting import add_missing_fields, fill_defaults, map_field_or_empty
from kubesim.apiserver.kinds.apps.workload import (
    WorkloadStrategy,
    replicas_cells,
    validate_nonnegative_field,
    validate_selector_and_template,
)
from kubesim.apiserver.kinds.columns import (
    AGE,
    CONTAINERS,
    IMAGES,
    NAME,
    Column,
    Moment,
    Printer,
    selector_text,
    spec_of,
    wide,
)
from kubesim.apiserver.kinds.core.pod_defaults import default_template
from kubesim.apiserver.kinds.kind import Kind


def default_replica_set(obj: Object) -> Object:
    """Sets the defaults of a ReplicaSet."""

    def spec(part: Object) -> Object:
        return map_field_or_empty(fill_defaults(part, {"replicas": 1}), "template", default_template)

    return map_field_or_empty(add_missing_fields(obj, {"status": {"replicas": 0}}), "spec", spec)


class ReplicaSetStrategy(WorkloadStrategy):
    """The strategy for ReplicaSets."""

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the replicas, and that the selector matches the template."""
        spec: Object = obj.get("spec") or {}
        problems = validate_nonnegative_field(spec, "replicas") + validate_nonnegative_field(spec, "minReadySeconds")
        return problems + validate_selector_and_template(spec)


def _cells(replica_set: Object, _now: Moment) -> list[Any]:
    return [*replicas_cells(replica_set), selector_text(spec_of(replica_set).get("selector"))]


REPLICA_SET = Kind(
    default_replica_set,
    ReplicaSetStrategy,
    Printer(
        (
            NAME,
            Column("Desired", "integer", field="ReplicaSetSpec.replicas"),
            Column("Current", "integer", field="ReplicaSetStatus.replicas"),
            Column("Ready", "integer", field="ReplicaSetStatus.readyReplicas"),
            AGE,
            CONTAINERS,
            IMAGES,
            wide("Selector", field="ReplicaSetSpec.selector"),
        ),
        _cells,
    ),
)
