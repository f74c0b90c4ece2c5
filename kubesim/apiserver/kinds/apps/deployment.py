"""Deployments: they replace the Pods of one template by those of the next.

Upstream: pkg/apis/apps/{v1/defaults.go,validation}, pkg/registry/apps/deployment, printDeployment.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, ClassVar

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import Struct, forbidden, invalid, not_supported, required
from kubesim.apiserver.defaulting import add_missing_fields, fill_defaults, map_field_or_empty
from kubesim.apiserver.kinds.apps.workload import (
    ROLLING_BY_DEFAULT,
    WorkloadStrategy,
    int_or_percent,
    is_nothing,
    not_more_than_all,
    not_negative,
    validate_selected_template,
)
from kubesim.apiserver.kinds.columns import (
    AGE,
    CONTAINERS,
    IMAGES,
    NAME,
    Column,
    Kind,
    Moment,
    Printer,
    selector_words,
    spec_of,
    status_of,
    wide,
)
from kubesim.apiserver.kinds.core.pod_defaults import default_template

_DEFAULTS = {"replicas": 1, "revisionHistoryLimit": 10, "progressDeadlineSeconds": 600}
_QUARTER = {"maxUnavailable": "25%", "maxSurge": "25%"}
STRATEGY_TYPES = ("Recreate", "RollingUpdate")


def default_deployment(obj: Object) -> Object:
    """A Deployment."""
    return map_field_or_empty(add_missing_fields(obj, {"status": {}}), "spec", _default_spec)


def _default_spec(spec: Object) -> Object:
    return map_field_or_empty(
        map_field_or_empty(fill_defaults(spec, _DEFAULTS), "template", default_template), "strategy", _default_strategy
    )


def _default_strategy(strategy: Object) -> Object:
    strategy = fill_defaults(strategy, ROLLING_BY_DEFAULT)
    if strategy["type"] != "RollingUpdate":
        return strategy
    return map_field_or_empty(strategy, "rollingUpdate", lambda part: fill_defaults(part, _QUARTER))


class DeploymentStrategy(WorkloadStrategy):
    """A Deployment is newer also when its annotations are."""

    reset_fields: ClassVar[Mapping[str, tuple[str, ...]]] = {"status": ("metadata.labels",)}

    def is_new_generation(self, obj: Object, old: Object) -> bool:
        """Annotations count: the controller copies them to the ReplicaSets."""
        annotations, before = (o["metadata"].get("annotations") or {} for o in (obj, old))
        return super().is_new_generation(obj, old) or annotations != before

    def validate(self, obj: Object) -> list[FieldError]:
        """Replicas, selector, template, and how they are rolled out."""
        spec: Object = obj.get("spec") or {}
        problems = not_negative(spec, "replicas") + validate_selected_template(spec, "ReplicaSet")
        problems += _rollout(spec.get("strategy") or {}, "spec.strategy")
        for name in ("minReadySeconds", "revisionHistoryLimit", "progressDeadlineSeconds"):
            problems += not_negative(spec, name)
        deadline = spec.get("progressDeadlineSeconds")
        ready = spec.get("minReadySeconds", 0)
        if deadline is not None and deadline <= ready:
            words = "must be greater than minReadySeconds"
            problems.append(invalid("spec.progressDeadlineSeconds", deadline, words))
        return problems


def _rollout(strategy: Object, path: str) -> list[FieldError]:
    kind = strategy.get("type")
    rolling = strategy.get("rollingUpdate")
    if kind == "Recreate":
        words = "may not be specified when strategy `type` is 'Recreate'"
        return [forbidden(f"{path}.rollingUpdate", words)] if rolling is not None else []
    if kind != "RollingUpdate":
        shown = Struct(Type=kind or "", RollingUpdate=_shown_rolling(rolling))
        return [not_supported(path, shown, STRATEGY_TYPES)]
    if rolling is None:
        return [required(f"{path}.rollingUpdate", "this should be defaulted and never be nil")]
    return _rolling_update(rolling, f"{path}.rollingUpdate")


def _shown_rolling(rolling: Object | None) -> Object | None:
    if rolling is None:
        return None
    return {"MaxUnavailable": rolling.get("maxUnavailable", 0), "MaxSurge": rolling.get("maxSurge", 0)}


def _rolling_update(rolling: Object, path: str) -> list[FieldError]:
    unavailable = rolling.get("maxUnavailable", 0)
    surge = rolling.get("maxSurge", 0)
    problems = int_or_percent(unavailable, f"{path}.maxUnavailable") + int_or_percent(surge, f"{path}.maxSurge")
    if is_nothing(unavailable) and is_nothing(surge):
        words = "may not be 0 when `maxSurge` is 0"
        problems.append(invalid(f"{path}.maxUnavailable", unavailable, words))
    return problems + not_more_than_all(unavailable, f"{path}.maxUnavailable")


def _cells(deployment: Object, _now: Moment) -> list[Any]:
    spec = spec_of(deployment)
    status = status_of(deployment)
    return [
        f"{status.get('readyReplicas', 0)}/{spec.get('replicas', 0)}",
        status.get("updatedReplicas", 0),
        status.get("availableReplicas", 0),
        selector_words(spec.get("selector")),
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
