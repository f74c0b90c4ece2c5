"""RuntimeClasses: a container runtime handler, with the overhead and the nodes of its Pods.

Left out: an overhead below 1m is rounded up, where upstream keeps it.
Upstream: pkg/apis/node/validation, pkg/registry/node/runtimeclass, printRuntimeClass.
"""

from collections.abc import Sequence
from typing import Any, ClassVar

from kubesim.api.errors import FieldError
from kubesim.api.meta import field, with_fields
from kubesim.api.stored import Object
from kubesim.api.validation.field import duplicate
from kubesim.api.validation.metadata import validate_labels
from kubesim.apiserver.kinds.columns import AGE, NAME, Column, Moment, Printer
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.apiserver.validation import declarative
from kubesim.apiserver.validation.common import validate_required_name
from kubesim.apiserver.validation.container_resources import validate_resource_requirements
from kubesim.apiserver.validation.go_pod import internal_value
from kubesim.apiserver.validation.pod_warnings import NODE_LABELS
from kubesim.apiserver.validation.scheduling import validate_tolerations


class RuntimeClassStrategy(Strategy):
    """The strategy for RuntimeClasses."""

    allow_unconditional_update: ClassVar[bool] = False
    allow_create_on_update: ClassVar[bool] = True

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the handler, the overhead and the scheduling constraints."""
        problems = validate_required_name("handler", obj.get("handler"), declarative.short_name)
        problems += validate_resource_requirements({"limits": field(obj, "overhead.podFixed")}, "overhead")
        problems += validate_labels(field(obj, "scheduling.nodeSelector") or {}, "scheduling.nodeSelector")
        tolerations = field(obj, "scheduling.tolerations") or []
        problems += validate_tolerations(tolerations, "scheduling.tolerations")
        keys = [with_fields(toleration, {"tolerationSeconds": None}) for toleration in tolerations]
        return problems + [
            duplicate(f"scheduling.tolerations[{index}]", internal_value(toleration, "core.v1.Toleration"))
            for index, toleration in enumerate(tolerations)
            if keys[index] in keys[:index]
        ]

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The handler is immutable."""
        return self.validate(obj) + declarative.immutable("handler", obj.get("handler"), old.get("handler"))

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Warns about deprecated node labels."""
        keys = field(obj, "scheduling.nodeSelector") or ()
        return [f"scheduling.nodeSelector: {NODE_LABELS[key]}" for key in keys if key in NODE_LABELS]

    def warnings_on_update(self, obj: Object, old: Object) -> Sequence[str]:
        """Returns the same warnings as on create."""
        del old
        return self.warnings_on_create(obj)


def _cells(runtime_class: Object, _now: Moment) -> list[Any]:
    return [runtime_class.get("handler", "")]


RUNTIME_CLASS = Kind(
    strategy=RuntimeClassStrategy, printer=Printer((NAME, Column("Handler", field="RuntimeClass.handler"), AGE), _cells)
)
