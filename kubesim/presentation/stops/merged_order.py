"""The moments of a recording as stops see them: in steps with automatic stops, a lasting outage is reported once."""

import math
from typing import override

from kubesim.history.moment_order import Moment, MomentOrder, StepStart
from kubesim.history.narration.events import Line
from kubesim.history.narration.traffic_outages import OutageMerger


class MergedOrder(MomentOrder):
    """Holds the moments after a recovery of the traffic until it has lasted. Written stops get every line at once."""

    def __init__(self, delay_seconds: float) -> None:
        super().__init__(delay_seconds)
        self.merges = True
        self._merger: OutageMerger[Moment] = OutageMerger()
        self._has_written_stops = False

    @override
    def take(self, now: float | None = None) -> list[Moment]:
        moments = super().take(now)
        if not self.merges:
            return moments
        for moment in moments:
            source = moment.source
            if isinstance(source, StepStart):
                self._has_written_stops = source.stops is not None
            self._merger.add(moment.seconds, moment, source if isinstance(source, Line) else None)
            if self._has_written_stops:
                self._merger.release()
        taken = self._merger.take(math.inf if now is None else now - self.delay_seconds)
        return [moment if line is None else Moment(moment.seconds, line) for moment, line in taken]

    def complete_until(self, now: float) -> float:
        """After `take`, the time before which it has returned all moments."""
        held = self._merger.held
        return now - self.delay_seconds if held is None else held[0]

    @property
    def is_holding(self) -> bool:
        """Whether a recovery delays the moments after it."""
        return self._merger.held is not None

    @property
    @override
    def due(self) -> float | None:
        held = self._merger.held
        times = (super().due, None if held is None else held[1] + self.delay_seconds)
        return min((each for each in times if each is not None), default=None)
