"""The faults of a run so far. Properties need them to tell a wrong decision from one based on a stale cache."""

import math
from collections.abc import Collection
from dataclasses import dataclass

from kubesim.sim.trace import Record

RECONNECT_SECONDS = 120  # A connection times out after 45 s, and an informer backs off for at most 60 s.
REPAIRS = {
    "crash": "restart",
    "stop": "restart",
    "pause": "resume",
    "fill": "free",
    "corrupt": "wipe",
    "partition": "repair",
    "hold": "repair",
    "slow": "repair",
    "drop": "repair",
    "skew": "skew",
    "lag": "lag",
}


@dataclass
class LoggedFault:
    """A fault, and the virtual seconds at which it was injected and repaired."""

    verb: str
    targets: tuple[str, ...]  # A host or a process, or the two ends of a link.
    seconds: float  # Of a skew or a lag.
    begin: float
    end: float = math.inf

    def affects(self, node: str) -> bool:
        """Whether it concerns a node or one of its processes."""
        return any(target.rpartition("/")[2] == node for target in self.targets)

    def matters_at(self, seconds: float) -> bool:
        """Whether it is present at that time, or components may not have recovered from it yet."""
        return self.begin <= seconds <= self.end + RECONNECT_SECONDS


class FaultLog:
    """Follows the fault records of the trace, so it also knows the faults that a subclass injects."""

    def __init__(self, nodes: Collection[str]) -> None:
        self.faults: list[LoggedFault] = []
        self._nodes = nodes

    def see(self, record: Record) -> None:
        """An observer of the trace."""
        if record.event != "fault":
            return
        fields = record.fields
        now = record.time_ns / 1e9
        targets = tuple(fields[key] for key in ("name", "target") if key in fields)
        for fault in self.present():
            if REPAIRS[fault.verb] == fields["verb"] and {*fault.targets} == {*targets}:
                fault.end = now
        if fields["verb"] in REPAIRS and fields.get("seconds") != 0:
            self.faults.append(LoggedFault(fields["verb"], targets, fields.get("seconds", 0), now))

    def present(self) -> list[LoggedFault]:
        """The faults that have not been repaired."""
        return [fault for fault in self.faults if fault.end == math.inf]

    def has_had(self, *verbs: str, targets: Collection[str] = ()) -> bool:
        """Whether one of these faults has ever been injected; with `targets`, into one of them."""
        return any(each.verb in verbs and (not targets or each.targets[0] in targets) for each in self.faults)

    def is_reliable(self, seconds: float) -> bool:
        """Whether the control plane's requests arrive at once at that time. Its caches may still lag."""
        return not any(fault.matters_at(seconds) for fault in self._of_control_plane())

    def caches_current_at(self, seconds: float) -> float:
        """The time up to which the control plane's caches are certainly current at `seconds`."""
        for fault in reversed(self._of_control_plane()):
            if fault.matters_at(seconds):
                seconds = fault.begin
        lags = (fault.seconds for fault in self.faults if fault.verb == "lag" and fault.matters_at(seconds))
        return seconds - 2 * max(lags, default=0)  # A batch of events may first wait for the previous one.

    def _of_control_plane(self) -> list[LoggedFault]:
        return [each for each in self.faults if each.verb != "lag" and not any(map(each.affects, self._nodes))]
