"""Deployments: declarative rollouts of Pod templates.

Upstream: pkg/apis/apps/{v1/defaults.go,validation}, pkg/registry/apps/deployment, printDeployment.
"""

from collections.abc import Mapping
from typing import Any, ClassVar

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import Struct, forbidden, invalid, not_supported, required
from kubesim.apiserver.defaulting import add_missing_fields, fill_defaults, fill_unset, map_field_or_empty
from kubesim.apiserver.kinds.apps.workload import (
    ROLLING_BY_DEFAULT,
    WorkloadStrategy,
    is_not_more_than_100_percent,
    is_zero_or_invalid,
    validate_nonnegative_field,
    validate_positive_int_or_percent,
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
    status_of,
    wide,
)
from kubesim.apiserver.kinds.core.pod_defaults import default_template
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import reset_field

_DEFAULTS = {"replicas": 1, "revisionHistoryLimit": 10, "progressDeadlineSeconds": 600}
_ROLLING_UPDATE_DEFAULTS = {"maxUnavailable": "25%", "maxSurge": "25%"}
STRATEGY_TYPES = ("Recreate", "RollingUpdate")


def default_deployment(obj: Object) -> Object:
    """Sets the defaults of a Deployment."""
    return map_field_or_empty(add_missing_fields(obj, {"status": {}}), "spec", _default_spec)


def _default_spec(spec: Object) -> Object:
    return map_field_or_empty(
        map_field_or_empty(fill_defaults(spec, _DEFAULTS), "template", default_template), "strategy", _default_strategy
    )


def _default_strategy(strategy: Object) -> Object:
    strategy = fill_defaults(strategy, ROLLING_BY_DEFAULT)
    if strategy["type"] != "RollingUpdate":
        return strategy
    return map_field_or_empty(strategy, "rollingUpdate", lambda part: fill_unset(part, _ROLLING_UPDATE_DEFAULTS))


class DeploymentStrategy(WorkloadStrategy):
    """The strategy for Deployments."""

    reset_fields: ClassVar[Mapping[str, tuple[str, ...]]] = {"status": ("metadata.labels",)}
    replica_subsets: ClassVar[tuple[str, ...]] = ("updatedReplicas", "readyReplicas", "availableReplicas")

    def prepare_for_status_update(self, obj: Object, old: Object) -> None:
        """A status update cannot change the labels."""
        super().prepare_for_status_update(obj, old)
        reset_field(obj["metadata"], old["metadata"], "labels")

    def is_new_generation(self, obj: Object, old: Object) -> bool:
        """A change of annotations also increments the generation, because the controller copies them to ReplicaSets."""
        annotations, before = (o["metadata"].get("annotations") or {} for o in (obj, old))
        return super().is_new_generation(obj, old) or annotations != before

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the replicas, the selector, the template and the rollout strategy."""
        spec: Object = obj.get("spec") or {}
        problems = validate_nonnegative_field(spec, "replicas") + validate_selector_and_template(spec)
        problems += _validate_deployment_strategy(spec.get("strategy") or {}, "spec.strategy")
        for name in ("minReadySeconds", "revisionHistoryLimit", "progressDeadlineSeconds"):
            problems += validate_nonnegative_field(spec, name)
        deadline = spec.get("progressDeadlineSeconds")
        ready = spec.get("minReadySeconds", 0)
        if deadline is not None and deadline <= ready:
            message = "must be greater than minReadySeconds"
            problems.append(invalid("spec.progressDeadlineSeconds", deadline, message))
        return problems


def _validate_deployment_strategy(strategy: Object, path: str) -> list[FieldError]:
    kind = strategy.get("type")
    rolling = strategy.get("rollingUpdate")
    if kind == "Recreate":
        message = "may not be specified when strategy `type` is 'Recreate'"
        return [forbidden(f"{path}.rollingUpdate", message)] if rolling is not None else []
    if kind != "RollingUpdate":
        printed = Struct(Type=kind or "", RollingUpdate=_rolling_update_as_go_struct(rolling))
        return [not_supported(path, printed, STRATEGY_TYPES)]
    if rolling is None:
        return [required(f"{path}.rollingUpdate", "this should be defaulted and never be nil")]
    return _validate_rolling_update_deployment(rolling, f"{path}.rollingUpdate")


def _rolling_update_as_go_struct(rolling: Object | None) -> Object | None:
    if rolling is None:
        return None
    return {"MaxUnavailable": rolling.get("maxUnavailable", 0), "MaxSurge": rolling.get("maxSurge", 0)}


def _validate_rolling_update_deployment(rolling: Object, path: str) -> list[FieldError]:
    unavailable = rolling.get("maxUnavailable", 0)
    surge = rolling.get("maxSurge", 0)
    problems = validate_positive_int_or_percent(
        unavailable, f"{path}.maxUnavailable"
    ) + validate_positive_int_or_percent(surge, f"{path}.maxSurge")
    if is_zero_or_invalid(unavailable) and is_zero_or_invalid(surge):
        message = "may not be 0 when `maxSurge` is 0"
        problems.append(invalid(f"{path}.maxUnavailable", unavailable, message))
    return problems + is_not_more_than_100_percent(unavailable, f"{path}.maxUnavailable")


def _cells(deployment: Object, _now: Moment) -> list[Any]:
    spec = spec_of(deployment)
    status = status_of(deployment)
    return [
        f"{status.get('readyReplicas', 0)}/{spec.get('replicas', 0)}",
        status.get("updatedReplicas", 0),
        status.get("availableReplicas", 0),
        selector_text(spec.get("selector")),
    ]


DEPLOYMENT = Kind(
    default_deployment,
    DeploymentStrategy,
    Printer(
        (
            NAME,
            Column("Ready", description="Number of the pod with ready state"),
            Column("Up-to-date", field="DeploymentStatus.updatedReplicas"),
            Column("Available", field="DeploymentStatus.availableReplicas"),
            AGE,
            CONTAINERS,
            IMAGES,
            wide("Selector", field="DeploymentSpec.selector"),
        ),
        _cells,
    ),
)
