"""Groups the narration into chapters and folds routine steps, for a first reading.

Each `say` of a scenario starts a chapter. Routine steps are those of a healthy Pod: created, bound, image pulled,
running. Of such steps in quick succession only the last is shown, so a stuck Pod appears at the step where it is stuck.
Warnings, faults, verdicts and the actions of other components are never folded.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from kubesim.history.narration.events import Line

QUICK_SECONDS = 1.9  # Longer than a typical image pull.
HELD_MAX = 500
USUAL_ACTORS = (
    "scheduler", "kubelet", "deployment-controller", "replicaset-controller", "daemonset-controller",
    "endpoint-controller", "endpointslice-controller",
)  # fmt: skip
GO_BETWEENS = ("ReplicaSet", "Endpoints")  # The changes to their Pods and EndpointSlices already show the same.
FOLDED_KINDS = ("Pod", "EndpointSlice", *GO_BETWEENS)


class Chapters:
    """Filters the lines of a run and passes on the instructive ones. Actors in `unfold` are never folded."""

    def __init__(self, tell: Callable[[Line], None], unfold: Sequence[str] = ()) -> None:
        self.folded = 0
        self._tell = tell
        self._actors = [actor for actor in USUAL_ACTORS if actor not in unfold]
        self._held: list[Line] = []
        self._printed: dict[str, float] = {}  # The current command's output lines, each with its first time.
        self._number = 0

    def add(self, line: Line) -> None:
        """Processes the next line of the run."""
        self.advance(line.seconds)
        if line.style in ("say", "step", "ask", "fault"):
            self.flush()
            self._printed.clear()
        if line.style == "say":
            self._number += 1
            self._tell(line._replace(style="chapter", text=f"{self._number}. {line.text}"))
        elif self._is_printed_again(line):
            self.folded += 1
        elif self._held or self._is_routine(line):
            self._held.append(line)
        else:
            self._tell(line)

    def advance(self, seconds: float) -> None:
        """Advances the time. Buffered lines are flushed after a pause, or when the buffer is full."""
        if self._held and (seconds - self._held[-1].seconds > QUICK_SECONDS or len(self._held) >= HELD_MAX):
            self.flush()

    def flush(self) -> None:
        """Emits the buffered lines, except routine ones that a later line supersedes."""
        held = self._held
        self._held = []
        last = {name: index for index, line in enumerate(held) for name in line.objects}
        for index, line in enumerate(held):
            is_overtaken = all(last[name] > index or kind_of(name) in GO_BETWEENS for name in line.objects)
            if is_overtaken and self._is_routine(line):
                self.folded += 1
            else:
                self._tell(line)

    def _is_routine(self, line: Line) -> bool:
        is_usual = any(actor in line.actor for actor in self._actors)  # `kubelet/node-1`, `3 kubelets`.
        return line.style == "change" and is_usual and any(kind_of(name) in FOLDED_KINDS for name in line.objects)

    def _is_printed_again(self, line: Line) -> bool:
        """Whether a command that retries, such as drain, has already printed this line."""
        is_printed = line.style == "output" and not line.actor and not line.due
        return is_printed and self._printed.setdefault(line.text, line.seconds) < line.seconds


def kind_of(name: str) -> str:
    """`Pod` of `Pod default/web`."""
    return name.partition(" ")[0]
