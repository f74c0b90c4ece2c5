"""The result of a plugin: a code, and reasons in kube-scheduler's wording.

`UNSCHEDULABLE` means that preemption may make the node feasible, and `UNSCHEDULABLE_AND_UNRESOLVABLE` that it cannot.
`SKIP` disables the plugin for the rest of the attempt. `WAIT`, from a Permit plugin, delays the binding.

Upstream: staging/src/k8s.io/kube-scheduler/framework/interface.go.
"""

from enum import Enum

import msgspec


class Code(Enum):
    """The outcomes of a plugin."""

    SUCCESS = "Success"
    ERROR = "Error"
    UNSCHEDULABLE = "Unschedulable"
    UNSCHEDULABLE_AND_UNRESOLVABLE = "UnschedulableAndUnresolvable"
    PENDING = "Pending"
    SKIP = "Skip"
    WAIT = "Wait"


REJECTIONS = (Code.UNSCHEDULABLE, Code.UNSCHEDULABLE_AND_UNRESOLVABLE, Code.PENDING)


class Status(msgspec.Struct, frozen=True):
    """A code, its reasons, and the name of the plugin that returned it, which the framework fills in."""

    code: Code
    reasons: tuple[str, ...] = ()
    plugin: str = ""

    @property
    def is_rejection(self) -> bool:
        """Whether the plugin rejected the Pod. An error is not a rejection."""
        return self.code in REJECTIONS

    @property
    def message(self) -> str:
        """The reasons joined into one string."""
        return ", ".join(self.reasons)

    def by(self, plugin: str) -> Status:
        """Returns this status with the plugin name set, unless it already has one."""
        return self if self.plugin else Status(self.code, self.reasons, plugin)


SUCCESS = Status(Code.SUCCESS)
SKIP = Status(Code.SKIP)
WAIT = Status(Code.WAIT)


def unschedulable(*reasons: str) -> Status:
    """A rejection that preemption may resolve."""
    return Status(Code.UNSCHEDULABLE, reasons)


def unresolvable(*reasons: str) -> Status:
    """A rejection that preemption cannot resolve."""
    return Status(Code.UNSCHEDULABLE_AND_UNRESOLVABLE, reasons)


def failed(reason: str) -> Status:
    """An internal error, as opposed to a rejection of the Pod."""
    return Status(Code.ERROR, (reason,))
