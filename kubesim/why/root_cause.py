"""The root cause of a problem. Two problems are the same if their root causes have the same identity."""

import msgspec

from kubesim.sim import DecisionRecord

SPEC = "spec"  # The aspect of an object whose spec does not fit the other objects.
NAME = "metadata.name"  # The aspect of an object that does not exist.
PERMISSIONS = "permissions"  # The aspect of a ServiceAccount whose request RBAC denies.
NODES = "Nodes"  # The subject if every node has the fault.


class RootCause(msgspec.Struct, frozen=True):
    """What has to change. A fact states only its identity, and `diagnosis.py` adds the rest."""

    subject: str  # `Secret default/db`, `Deployment default/web`, or a host or process that has a fault.
    aspect: str = SPEC  # A field of the subject, a rule that applies to it, or the verb of a fault.
    reference: str = ""  # The path of the field that refers to the subject, in the object that `decision` is about.
    distance: int = 0  # The number of failed requests and other objects between the explained one and the subject.
    text: str = ""
    remedy: str = ""
    crash: str = ""  # How a container exited after a request that failed for this cause. It may be unrelated.
    decision: DecisionRecord | None = None  # The decision to wait or to refuse that it leads to first.

    @property
    def identity(self) -> tuple[str, str]:
        """The object, and the rule or field."""
        return self.subject, self.aspect
