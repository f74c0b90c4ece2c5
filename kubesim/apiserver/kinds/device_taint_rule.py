"""DeviceTaintRules: each adds a taint to the devices that it selects, without a change of their ResourceSlices.

Upstream: pkg/registry/resource/devicetaintrule, pkg/apis/resource/v1/defaults.go, printDeviceTaint.
Left out: the controller that evicts the Pods which use a tainted device.
"""

from collections.abc import Mapping
from typing import Any, ClassVar

from kubesim.api.durations import since
from kubesim.api.errors import FieldError
from kubesim.api.meta import with_fields
from kubesim.api.stored import Object
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.decoding import Decoder
from kubesim.apiserver.defaulting import always_serialized
from kubesim.apiserver.kinds.columns import AGE, NAME, Column, Moment, Printer, spec_of
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.kinds.resource_rules import validate_device_taint_rule
from kubesim.apiserver.registry.strategy import ClockedStrategy, reset_object_meta_for_status
from kubesim.apiserver.validation.common import validate_max_items
from kubesim.apiserver.validation.conditions import CONDITIONS, conditions_of, validate_conditions

CONDITIONS_MAX = 8


class DeviceTaintRuleDecoder(Decoder):
    """Sets the default of `timeAdded`, which needs the clock."""

    def decode(self, body: Any, context: RequestContext) -> Object:
        """Decodes the body of a create."""
        return _default_time_added(super().decode(body, context), context)

    def decode_update(self, wanted: Object, old: Object, context: RequestContext) -> Object:
        """Decodes the result of an update."""
        return _default_time_added(super().decode_update(wanted, old, context), context)


def _default_time_added(rule: Object, context: RequestContext) -> Object:
    if _taint(rule).get("timeAdded"):
        return rule
    return with_fields(rule, {"timeAdded": context.sim.clock.timestamp()}, "spec", "taint")


class DeviceTaintRuleStrategy(ClockedStrategy):
    """The strategy for DeviceTaintRules."""

    allow_unconditional_update: ClassVar[bool] = False
    reset_fields: ClassVar[Mapping[str, tuple[str, ...]]] = {"status": ("metadata",)}

    def prepare_for_update(self, obj: Object, old: Object) -> None:
        """A change of the effect restarts the time of tolerations, unless the client also changes `timeAdded`."""
        taint = _taint(obj)
        before = _taint(old)
        if taint.get("effect") != before.get("effect") and taint.get("timeAdded") == before.get("timeAdded"):
            obj["spec"] = with_fields(obj["spec"], {"timeAdded": self.now()}, "taint")
        super().prepare_for_update(obj, old)

    def prepare_for_status_update(self, obj: Object, old: Object) -> None:
        """A status update cannot change the metadata."""
        super().prepare_for_status_update(obj, old)
        reset_object_meta_for_status(obj, old)

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the selector and the taint."""
        return validate_device_taint_rule(spec_of(obj))

    def validate_status_update(self, obj: Object, old: Object) -> list[FieldError]:
        """Validates the conditions."""
        del old
        conditions = conditions_of(obj)
        return validate_conditions(conditions) + validate_max_items(CONDITIONS, conditions, CONDITIONS_MAX)


def _taint(rule: Object) -> Object:
    return spec_of(rule).get("taint") or {}


def _cells(rule: Object, now: Moment) -> list[Any]:
    taint = _taint(rule)
    return [taint.get("key", ""), taint.get("value", ""), taint.get("effect", ""), since(taint.get("timeAdded"), now)]


DEVICE_TAINT_RULE = Kind(
    always_serialized(status={}),
    DeviceTaintRuleStrategy,
    Printer((NAME, Column("Key"), Column("Value"), Column("Effect"), Column("TimeAdded"), AGE), _cells),
    DeviceTaintRuleDecoder,
)
