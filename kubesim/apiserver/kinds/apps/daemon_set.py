"""DaemonSets: one Pod on every eligible node.

The API server keeps the template generation in an annotation, which clients cannot change.
Upstream: pkg/apis/apps/{v1/defaults.go,validation}, pkg/registry/apps/daemonset, printDaemonSet.
"""

from collections.abc import Sequence
from typing import Any, ClassVar

from kubesim.api.equality import is_semantically_equal
from kubesim.api.errors import FieldError
from kubesim.api.meta import with_fields
from kubesim.api.selectors import label_selector
from kubesim.api.services import TEMPLATE_GENERATION
from kubesim.api.stored import Object
from kubesim.api.validation.field import Struct, invalid, not_supported, required
from kubesim.apiserver.defaulting import add_missing_fields, fill_defaults, fill_unset, map_field_or_empty
from kubesim.apiserver.kinds.apps.workload import (
    EMPTY,
    MISMATCH,
    ON_DELETE,
    ROLLING,
    ROLLING_BY_DEFAULT,
    TEMPLATE,
    WorkloadStrategy,
    is_not_more_than_100_percent,
    is_zero_or_invalid,
    validate_nonnegative_field,
    validate_pod_template_spec_for_workload,
    validate_positive_int_or_percent,
)
from kubesim.apiserver.kinds.columns import (
    AGE,
    CONTAINERS,
    IMAGES,
    NAME,
    Column,
    Moment,
    Printer,
    labels_text,
    selector_text,
    spec_of,
    status_of,
    wide,
)
from kubesim.apiserver.kinds.core.pod_defaults import default_template
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.validation.selectors import is_empty, selector_as_go_struct, validate_label_selector


def default_daemon_set(obj: Object) -> Object:
    """Sets the defaults of a DaemonSet."""
    counts = ("currentNumberScheduled", "numberMisscheduled", "desiredNumberScheduled", "numberReady")
    # Upstream's conversion always adds the annotation, so the client owns it in managedFields.
    if TEMPLATE_GENERATION not in ((obj.get("metadata") or {}).get("annotations") or {}):
        obj = with_fields(obj, {TEMPLATE_GENERATION: "0"}, "metadata", "annotations")
    return map_field_or_empty(add_missing_fields(obj, {"status": dict.fromkeys(counts, 0)}), "spec", _default_spec)


def _default_spec(spec: Object) -> Object:
    spec = map_field_or_empty(fill_defaults(spec, {"revisionHistoryLimit": 10}), "template", default_template)
    return map_field_or_empty(spec, "updateStrategy", _default_strategy)


def _default_strategy(strategy: Object) -> Object:
    strategy = fill_defaults(strategy, ROLLING_BY_DEFAULT)
    if strategy["type"] != "RollingUpdate":
        return strategy
    return map_field_or_empty(
        strategy, "rollingUpdate", lambda part: fill_unset(part, {"maxUnavailable": 1, "maxSurge": 0})
    )


class DaemonSetStrategy(WorkloadStrategy):
    """The strategy for DaemonSets. The template generation was a field in extensions/v1beta1."""

    warns_of_name: ClassVar[bool] = False

    def prepare_for_create(self, obj: Object) -> None:
        """Sets the template generation to 1, unless the client sent a higher one."""
        super().prepare_for_create(obj)
        _set_template_generation(obj, str(max(1, _template_generation(obj))))

    def prepare_for_update(self, obj: Object, old: Object) -> None:
        """Increments the template generation if the template changed. The client's value is ignored."""
        super().prepare_for_update(obj, old)
        before, after = ((o.get("spec") or {}).get("template") for o in (old, obj))
        generation = _template_generation(old)
        if not is_semantically_equal(before, after):
            generation += 1
        _set_template_generation(obj, str(generation))

    def prepare_for_status_update(self, obj: Object, old: Object) -> None:
        """A status update cannot change the template generation."""
        super().prepare_for_status_update(obj, old)
        if obj["metadata"].get("annotations") != old["metadata"].get("annotations"):
            _set_template_generation(obj, str(_template_generation(old)))

    def warnings_on_update(self, obj: Object, old: Object) -> Sequence[str]:
        """Returns warnings about the template, if it changed."""
        return () if _template_generation(obj) == _template_generation(old) else super().warnings_on_update(obj, old)

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the selector, the template and the update strategy."""
        spec: Object = obj.get("spec") or {}
        problems = _validate_selector(spec) + validate_pod_template_spec_for_workload(
            spec.get("template") or {}, "DaemonSet"
        )
        problems += validate_nonnegative_field(spec, "minReadySeconds")
        problems += _validate_update_strategy(spec.get("updateStrategy") or {})
        return problems + validate_nonnegative_field(spec, "revisionHistoryLimit")


def _template_generation(obj: Object) -> int:
    text = (obj["metadata"].get("annotations") or {}).get(TEMPLATE_GENERATION, "")
    return int(text) if text.isdecimal() else 0


def _set_template_generation(obj: Object, generation: str) -> None:
    annotations = obj["metadata"].get("annotations") or {}
    obj["metadata"]["annotations"] = {**annotations, TEMPLATE_GENERATION: generation}


def _validate_selector(spec: Object) -> list[FieldError]:
    selector: Object | None = spec.get("selector")
    labels = ((spec.get("template") or {}).get("metadata") or {}).get("labels")
    problems = validate_label_selector(selector, "spec.selector")
    if not problems and not label_selector(selector).matches(labels):
        problems.append(invalid(f"{TEMPLATE}.metadata.labels", labels, MISMATCH))
    if selector is not None and is_empty(selector):
        problems.append(invalid("spec.selector", selector_as_go_struct(selector), EMPTY.format("daemonset")))
    return problems


def _validate_update_strategy(strategy: Object) -> list[FieldError]:
    path = "spec.updateStrategy"
    kind = strategy.get("type", "")
    rolling = strategy.get("rollingUpdate")
    if kind == ON_DELETE:
        return []
    if kind != ROLLING:
        if rolling is not None:
            rolling = {"MaxUnavailable": rolling.get("maxUnavailable", 0), "MaxSurge": rolling.get("maxSurge", 0)}
        return [not_supported(path, Struct(Type=kind, RollingUpdate=rolling), (ROLLING, ON_DELETE))]
    if rolling is None:
        return [required(f"{path}.rollingUpdate")]
    values = {name: rolling.get(name, 0) for name in ("maxUnavailable", "maxSurge")}
    problems = []
    for check in (validate_positive_int_or_percent, is_not_more_than_100_percent):
        for name, value in values.items():
            problems += check(value, f"{path}.rollingUpdate.{name}")
    zeros = [is_zero_or_invalid(value) for value in values.values()]
    if not any(zeros):
        message = "may not be set when maxUnavailable is non-zero"
        problems.append(invalid(f"{path}.rollingUpdate.maxSurge", values["maxSurge"], message))
    if all(zeros):
        problems.append(required(f"{path}.rollingUpdate.maxUnavailable", "cannot be 0 when maxSurge is 0"))
    return problems


def _cells(daemon_set: Object, _now: Moment) -> list[Any]:
    spec = spec_of(daemon_set)
    status = status_of(daemon_set)
    counted = (
        "desiredNumberScheduled",
        "currentNumberScheduled",
        "numberReady",
        "updatedNumberScheduled",
        "numberAvailable",
    )
    pod_spec = (spec.get("template") or {}).get("spec") or {}
    return [
        *(status.get(name, 0) for name in counted),
        labels_text(pod_spec.get("nodeSelector")),
        selector_text(spec.get("selector")),
    ]


DAEMON_SET = Kind(
    default_daemon_set,
    DaemonSetStrategy,
    Printer(
        (
            NAME,
            Column("Desired", "integer", field="DaemonSetStatus.desiredNumberScheduled"),
            Column("Current", "integer", field="DaemonSetStatus.currentNumberScheduled"),
            Column("Ready", "integer", field="DaemonSetStatus.numberReady"),
            Column("Up-to-date", "integer", field="DaemonSetStatus.updatedNumberScheduled"),
            Column("Available", "integer", field="DaemonSetStatus.numberAvailable"),
            Column("Node Selector", field="PodSpec.nodeSelector"),
            AGE,
            CONTAINERS,
            IMAGES,
            wide("Selector", field="DaemonSetSpec.selector"),
        ),
        _cells,
    ),
)
