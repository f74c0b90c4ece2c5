"""Narrates one run at several levels of detail."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from kubesim.history.narration.events import Line
from kubesim.history.narration.narrator import Narrator
from kubesim.history.recording.moments import Moment
from kubesim.sim import Simulation


class Narrators:
    """Passes every call on to one live `Narrator` for each receiver of lines and its level of detail."""

    def __init__(self, levels: Iterable[tuple[Callable[[Line], None], str]], sim: Simulation) -> None:
        self._all = [Narrator(tell, how_much) for tell, how_much in levels]
        for narrator in self._all:
            narrator.go_live(sim)

    def start(self, origin_ns: int) -> None:
        """Sets the start of the run."""
        for narrator in self._all:
            narrator.start(origin_ns)

    def ingest(self, moment: Moment) -> None:
        """Processes the next moment."""
        for narrator in self._all:
            narrator.ingest(moment)

    def say(self, actor: str, text: str, style: str) -> None:
        """Emits a line immediately."""
        for narrator in self._all:
            narrator.say(actor, text, style)

    def verdict(self, text: str, style: str, kind: str = "") -> None:
        """Queues a verdict behind the pending lines."""
        for narrator in self._all:
            narrator.verdict(text, style, kind)

    def flush(self) -> None:
        """Emits all pending lines."""
        for narrator in self._all:
            narrator.flush()

    def end(self) -> None:
        """Ends the narration."""
        for narrator in self._all:
            narrator.end()
