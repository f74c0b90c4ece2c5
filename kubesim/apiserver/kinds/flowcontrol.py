"""The group flowcontrol.apiserver.k8s.io: API Priority and Fairness.

Left out: rejecting the annotation `flowcontrol.k8s.io/v1beta3-preserve-zero-concurrency-shares`.
Upstream: pkg/apis/flowcontrol/v1/defaults.go, printFlowSchema, printPriorityLevelConfiguration.
"""

from collections.abc import Mapping
from typing import Any, ClassVar

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.apiserver.defaulting import add_missing_fields, fill_defaults, map_field, map_field_or_empty
from kubesim.apiserver.kinds.columns import AGE, NAME, NONE, Column, Moment, Printer, spec_of, status_of
from kubesim.apiserver.kinds.flowcontrol_rules import validate_flow_schema, validate_priority_level
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy, reset_object_meta_for_status

_QUEUING = {"queues": 64, "handSize": 8, "queueLengthLimit": 50}


def default_flow_schema(obj: Object) -> Object:
    """Sets the defaults of a FlowSchema."""
    precedence = {"matchingPrecedence": 1000}
    return add_missing_fields(
        map_field_or_empty(obj, "spec", lambda spec: _fill_zeros(spec, precedence)), {"status": {}}
    )


def default_priority_level(obj: Object) -> Object:
    """Sets the defaults of a PriorityLevelConfiguration."""

    def limited(part: Object) -> Object:
        part = fill_defaults(part, {"nominalConcurrencyShares": 30, "lendablePercent": 0})
        return map_field(
            part, "limitResponse", lambda response: map_field(response, "queuing", lambda q: _fill_zeros(q, _QUEUING))
        )

    def spec(part: Object) -> Object:
        exempt = {"nominalConcurrencyShares": 0, "lendablePercent": 0}
        part = map_field(part, "exempt", lambda found: fill_defaults(found, exempt))
        return map_field(part, "limited", limited)

    return add_missing_fields(map_field_or_empty(obj, "spec", spec), {"status": {}})


def _fill_zeros(obj: Object, defaults: Object) -> Object:
    """Sets the defaults of numbers for which 0 means unset, as Go clients send it."""
    missing = {name: value for name, value in defaults.items() if not obj.get(name)}
    return {**obj, **missing} if missing else obj


class FlowControlStrategy(Strategy):
    """The rules that FlowSchemas and PriorityLevelConfigurations share."""

    reset_fields: ClassVar[Mapping[str, tuple[str, ...]]] = {"status": ("metadata",)}

    def prepare_for_status_update(self, obj: Object, old: Object) -> None:
        """A status update cannot change the metadata."""
        super().prepare_for_status_update(obj, old)
        reset_object_meta_for_status(obj, old)


class FlowSchemaStrategy(FlowControlStrategy):
    """The strategy for FlowSchemas."""

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the spec."""
        return validate_flow_schema(obj["metadata"].get("name", ""), spec_of(obj))


class PriorityLevelStrategy(FlowControlStrategy):
    """The strategy for PriorityLevelConfigurations."""

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the spec."""
        return validate_priority_level(obj["metadata"].get("name", ""), spec_of(obj))


def _flow_schema_cells(schema: Object, _now: Moment) -> list[Any]:
    spec = spec_of(schema)
    level = (spec.get("priorityLevelConfiguration") or {}).get("name", "")
    distinguisher = (spec.get("distinguisherMethod") or {}).get("type") or NONE
    dangling = "?"
    for condition in status_of(schema).get("conditions") or ():
        if condition.get("type", "") == "Dangling":
            dangling = condition.get("status", "")
    return [level, spec.get("matchingPrecedence", 0), distinguisher, dangling]


def _priority_level_cells(level: Object, _now: Moment) -> list[Any]:
    spec = spec_of(level)
    limited = spec.get("limited") or {}
    queuing = (limited.get("limitResponse") or {}).get("queuing") or {}
    shares = limited.get("nominalConcurrencyShares") if limited else None
    sizes = [queuing.get(name, NONE) for name in ("queues", "handSize", "queueLengthLimit")]
    return [spec.get("type", ""), NONE if shares is None else shares, *sizes]


FLOW_SCHEMA = Kind(
    default_flow_schema,
    strategy=FlowSchemaStrategy,
    printer=Printer(
        (
            NAME,
            Column("PriorityLevel"),
            Column("MatchingPrecedence"),
            Column("DistinguisherMethod"),
            AGE,
            Column("MissingPL"),
        ),
        _flow_schema_cells,
    ),
)
PRIORITY_LEVEL_CONFIGURATION = Kind(
    default_priority_level,
    strategy=PriorityLevelStrategy,
    printer=Printer(
        (
            NAME,
            Column("Type"),
            Column("NominalConcurrencyShares"),
            Column("Queues"),
            Column("HandSize"),
            Column("QueueLengthLimit"),
            AGE,
        ),
        _priority_level_cells,
    ),
)
