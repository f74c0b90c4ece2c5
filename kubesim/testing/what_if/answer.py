"""The results of what-if questions: which Pods moved where, which could not, and why."""

import msgspec

from kubesim.testing.applications.model.disruptions import Blocked


class Move(msgspec.Struct, frozen=True):
    """A Pod that was added, removed or replaced. A field is empty if there is no such Pod."""

    owner: str  # `default/ReplicaSet/web-…`, or the Pod itself if it has no owner.
    pod: str = ""
    node: str = ""  # Where it ran before.
    successor: str = ""
    to_node: str = ""
    state: str = ""  # Ready, a phase, or without a replacement also gone, Terminating or FailedCreate.
    seconds: float | None = None  # The time from the change until Ready.
    why: str = ""

    @property
    def is_good(self) -> bool:
        """Whether the Pod ended up Ready, gone or Succeeded."""
        return self.state in ("Ready", "gone", "Succeeded")


class NotRunning(msgspec.Struct, frozen=True):
    """A Pod that was not Ready before the change. `pod` is empty if its owner could not create it."""

    owner: str
    pod: str
    state: str
    why: str


class Answer(msgspec.Struct, frozen=True):
    """The outcome of a change in the simulated copy."""

    question: str
    moves: tuple[Move, ...]
    blocked: tuple[Blocked, ...] = ()
    notes: tuple[str, ...] = ()
    not_running: tuple[NotRunning, ...] = ()
    no_pods: bool = False  # The application had no Pods, so the change says nothing about it.

    @property
    def seconds(self) -> float:
        """How long it took until the last affected Pod was Ready."""
        return max((move.seconds for move in self.moves if move.seconds is not None), default=0.0)

    @property
    def ok(self) -> bool:
        """Whether the application was running, and every affected Pod was placed."""
        if self.not_running or self.no_pods:
            return False
        return all(move.is_good for move in self.moves) and all(each.seconds is not None for each in self.blocked)


class Capacity(msgspec.Struct, frozen=True):
    """How many instances of a Pod fit, on which nodes, and why the next one does not."""

    what: str
    wanted: int | None  # None: as many as fit.
    fitting: int
    by_node: dict[str, int]
    limit: str  # Why the next one does not fit; "" if none was tried.
    not_running: tuple[NotRunning, ...] = ()

    @property
    def ok(self) -> bool:
        """Whether the cluster's Pods were running, and the requested instances fit; by default, at least one."""
        return not self.not_running and self.fitting >= (1 if self.wanted is None else self.wanted)
