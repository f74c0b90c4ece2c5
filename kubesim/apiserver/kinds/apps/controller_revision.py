"""ControllerRevisions: the revision history of StatefulSets and DaemonSets.

Left out: upstream compares `data` as bytes, so it rejects an update that reorders the keys.
Upstream: pkg/registry/apps/controllerrevision, pkg/apis/apps/validation, printControllerRevision.
"""

from typing import Any

from kubesim.api.errors import FieldError
from kubesim.api.meta import controller_of
from kubesim.api.stored import Object
from kubesim.api.validation.field import IMMUTABLE, invalid, not_negative, required
from kubesim.apiserver.kinds.columns import AGE, NAME, NONE, Column, Moment, Printer
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy


class ControllerRevisionStrategy(Strategy):
    """The strategy for ControllerRevisions: the data is immutable, the revision number is not."""

    def validate(self, obj: Object) -> list[FieldError]:
        """The revision must not be negative."""
        return not_negative("revision", obj.get("revision"))

    def validate_create(self, obj: Object) -> list[FieldError]:
        """The data must be an object."""
        if obj.get("data") is None:
            return [required("data", "data is mandatory")]
        return [] if isinstance(obj["data"], dict) else [required("data", "data must be a valid JSON object")]

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The data is immutable."""
        problems = self.validate(obj)
        if obj.get("data") != old.get("data"):
            problems.append(invalid("data", obj.get("data"), IMMUTABLE))
        return problems


def _cells(revision: Object, _now: Moment) -> list[Any]:
    owner = controller_of(revision)
    controller = NONE
    if owner is not None:
        group = owner.get("apiVersion", "").rpartition("/")[0]
        kind = owner.get("kind", "").lower()
        controller = f"{kind}.{group}/{owner.get('name', '')}" if group else f"{kind}/{owner.get('name', '')}"
    return [controller, revision.get("revision", 0)]


CONTROLLER_REVISION = Kind(
    strategy=ControllerRevisionStrategy,
    printer=Printer(
        (
            NAME,
            Column("Controller", description="Controller of the object"),
            Column("Revision", field="ControllerRevision.revision"),
            AGE,
        ),
        _cells,
    ),
)
