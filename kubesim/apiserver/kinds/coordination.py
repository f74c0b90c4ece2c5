"""Leases, which are used for node heartbeats and leader election.

Upstream: pkg/registry/coordination/lease, printLease.
"""

from typing import Any, ClassVar

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import invalid
from kubesim.apiserver.defaulting import always_serialized
from kubesim.apiserver.kinds.columns import AGE, NAME, Column, Moment, Printer, spec_of
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy


class LeaseStrategy(Strategy):
    """The strategy for Leases."""

    disabled_fields: ClassVar[tuple[str, ...]] = ("spec.strategy", "spec.preferredHolder")  # CoordinatedLeaderElection
    allow_create_on_update: ClassVar[bool] = True
    allow_unconditional_update: ClassVar[bool] = False

    def validate(self, obj: Object) -> list[FieldError]:
        """The duration must be positive."""
        spec: Object = obj.get("spec") or {}
        problems = []
        duration = spec.get("leaseDurationSeconds")
        if duration is not None and duration <= 0:
            problems.append(invalid("spec.leaseDurationSeconds", duration, "must be greater than 0"))
        transitions = spec.get("leaseTransitions")
        if transitions is not None and transitions < 0:
            problems.append(invalid("spec.leaseTransitions", transitions, "must be greater than or equal to 0"))
        return problems


def _cells(lease: Object, _now: Moment) -> list[Any]:
    return [spec_of(lease).get("holderIdentity", "")]


LEASE = Kind(
    always_serialized(spec={}),
    LeaseStrategy,
    Printer((NAME, Column("Holder", field="LeaseSpec.holderIdentity"), AGE), _cells),
)
