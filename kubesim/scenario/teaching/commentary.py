"""Adds the sentences and questions of a scenario's stops to its narration, while it runs."""

import asyncio
from collections import deque
from collections.abc import Callable
from contextlib import suppress

from kubesim.api.stored import Object
from kubesim.history.moment_order import LINE_DELAY_SECONDS
from kubesim.history.narration.events import Line
from kubesim.presentation.stops.commentary import count_lines_before
from kubesim.presentation.stops.selection import SAME_INSTANT_SECONDS
from kubesim.scenario.loading.loaded import Loaded
from kubesim.scenario.running.result import RunResult
from kubesim.scenario.running.staged_run import StagedRun
from kubesim.scenario.spec.questions import Question
from kubesim.scenario.teaching.live_stops import LiveStops
from kubesim.sim import Tasks

UPDATE_SECONDS = 0.25  # Of virtual time.
# On a served cluster, work takes time. Stops are written for instants, so rows that follow closely get the same time.
INSTANT_GAP_SECONDS = 0.05
INSTANT_SECONDS_MAX = 0.3


class OrderedCommentary(LiveStops):
    """For a terminal. It delays the narration, so that `tell` gets each stop at its place.

    If the run `is_paced`, lines wait only briefly. A stop with `all` then follows the last line of its step.
    """

    def __init__(self, loaded: Loaded, tell: Callable[[Line], None], *, is_paced: bool = False) -> None:
        super().__init__(loaded, awaits_decisions=False)
        self._tell = tell
        self._is_paced = is_paced
        self._held: deque[Line] = deque()
        self._updated = 0.0

    def add(self, row: Object) -> None:
        """Processes the next row."""
        super().add(row)
        if self._is_paced and "meta" in row:
            self._update(asyncio.get_running_loop().time())

    def end(self) -> None:
        """Passes on the remaining stops and lines."""
        self._tell_stops(is_complete=True)
        self._tell_lines(len(self._held))

    def tell(self, line: Line) -> None:
        """Processes the next line of the narration."""
        self._held.append(line)
        if line.seconds >= self._updated + UPDATE_SECONDS:
            self._updated = line.seconds
            self._tell_stops(is_complete=False)
            if self.storyboard.lines:  # No further stop can precede these.
                self._tell_lines_before(self.storyboard.lines[-1].seconds)

    def _update(self, origin: float) -> None:
        loop = asyncio.get_running_loop()
        now = loop.time() - origin
        self.storyboard.advance(now)
        self._tell_stops(is_complete=False)
        self._tell_lines_before(now - LINE_DELAY_SECONDS - UPDATE_SECONDS)
        loop.call_later(UPDATE_SECONDS, self._update, origin)

    def _tell_lines_before(self, seconds: float) -> None:
        while self._held and self._held[0].seconds < seconds:
            self._tell(self._held.popleft())

    def _tell_lines(self, count: int) -> None:
        for _ in range(count):
            self._tell(self._held.popleft())

    def _tell_stops(self, *, is_complete: bool) -> None:
        for stop in self.storyboard.take(is_complete=is_complete):
            self._tell_lines(count_lines_before(stop, self._held))
            for line in self.lines_of(stop):
                self._tell(line)


class LiveCommentary(LiveStops):
    """For a served cluster. `tell` gets each stop as soon as it is certain, and always before the next step acts."""

    def __init__(self, loaded: Loaded, tell: Callable[[Line], None]) -> None:
        super().__init__(loaded, delay_seconds=0, awaits_decisions=False)
        self._tell = tell
        self._instant = 0.0  # The time of the current instant's first row.
        self._instant_end = 0.0
        self._has_rows = asyncio.Event()
        self._lock = asyncio.Lock()  # Held while a question waits for its answer.

    def add(self, row: Object) -> None:
        """Processes the next row."""
        super().add(row if row.get("initial") else self._at_its_instant(row))
        self._has_rows.set()
        if "step" in row:
            self.storyboard.advance(row["t"] + SAME_INSTANT_SECONDS / 2)  # This ends the previous step.

    def _at_its_instant(self, row: Object) -> Object:
        if "step" in row or "end" in row or row["t"] >= self._instant_end:
            self._instant = row["t"]
        self._instant_end = min(row["t"] + INSTANT_GAP_SECONDS, self._instant + INSTANT_SECONDS_MAX)
        if "line" in row:
            row = row | {"line": row["line"] | {"seconds": min(row["line"].get("seconds", 0), self._instant)}}
        return row | {"t": self._instant}

    async def play(self, run: StagedRun) -> RunResult:
        """Runs all steps and returns the verdicts."""
        run.viewer = self
        run.on_step = lambda: self._tell_stops(run)
        async with Tasks("commentary") as tasks:
            tasks.spawn(self._follow(run), "stops")
            result = await run.play()
            await self._tell_stops(run, is_complete=True)
        return result

    async def _follow(self, run: StagedRun) -> None:
        while True:
            due = self.storyboard.due
            with suppress(TimeoutError):
                async with asyncio.timeout(None if due is None else due - run.now):
                    await self._has_rows.wait()
            await asyncio.sleep(INSTANT_GAP_SECONDS)
            run.stage.observer.flush()
            if run.now >= self._instant_end:
                self._has_rows.clear()
                self.storyboard.advance(run.now)
            await self._tell_stops(run)

    async def _tell_stops(self, run: StagedRun, *, is_complete: bool = False) -> None:
        async with self._lock:
            for line in self.take_lines(is_complete=is_complete):
                self._tell(line)
                if line.ask is not None and run.wait_for_answer is not None:
                    await run.wait_for_answer(Question.model_validate(line.ask))
