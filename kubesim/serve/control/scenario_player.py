"""Runs a scenario's steps on a served cluster, one scenario at a time, and logs the narration.

Step times are relative to the start of the scenario. It runs against the cluster's current state, so it may fail unless
the cluster was created with `kubesim start --scenario`.

Once a dashboard has requested the lesson, the cluster pauses at each question until the clock is resumed or stepped.
"""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

from kubesim.api.errors import ConflictError
from kubesim.cluster import NotReachedError, SimCluster
from kubesim.history.narration.events import Line
from kubesim.history.recording.moments import FAULT
from kubesim.presentation.picture.layout import announce_figure
from kubesim.scenario import Loaded, ScenarioError
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.scenario.setup.boot_addons import ADDONS_SECONDS
from kubesim.scenario.spec.questions import Question
from kubesim.serve.workspace.suggestions import experiment_invitation, experiment_settings, invitation, repairs
from kubesim.sim import SimulationError, Tasks, UnknownTargetError
from kubesim.web.markdown import render, render_line, render_question

LINES_MAX = 200
ENDINGS = {
    "lesson": "The lesson is over. The cluster keeps running, so you can experiment with it.",
    "experiment": "The experiment's steps and its traffic have ended. The cluster keeps running.",
}
ROUNDING_SECONDS = 0.001  # A stop's time is rounded, so its own step may begin a moment later.
OF_THE_AUTHOR = ("say", "step", "output", "met", "failed")  # The dashboard's narration shows the other styles.


class Player:
    """Runs scenarios on one cluster; `pause` stops its clock."""

    def __init__(self, cluster: SimCluster, pause: Callable[[], Awaitable[object]], log: Callable[..., None]) -> None:
        self.is_watched: Callable[[], bool] = lambda: self._was_shown  # Whether to pause at questions.
        self._was_shown = False
        self._cluster = cluster
        self._pause = pause
        self._log = log
        self._playing = ""
        self._sheet: dict[str, Any] = {}
        self._invitation: dict[str, Any] = {}  # Replaces the sheet once the student has the cluster.
        self._kind = "lesson"
        self._step_lock = asyncio.Lock()

    def sheet(self) -> dict[str, Any]:
        """The last scenario for the dashboard: its title, description, lines, pending question and final message."""
        self._was_shown = bool(self._sheet)
        if self._invitation and "invitation" not in self._invitation["prose"]:  # The last step has had its effect.
            self._invitation["prose"]["invitation"] = render(invitation(self._cluster, self._kind))
        sheet = self._invitation or self._sheet
        if self._invitation or sheet.get("end"):  # No later step will end the faults.
            return sheet | {"repairs": list(repairs(self._cluster))}
        return sheet

    async def play(self, loaded: Loaded, *, shows_stops: bool = True) -> dict[str, Any]:
        """Runs a scenario and returns each expectation's result. Raises ConflictError while another is running."""
        name = loaded.scenario.metadata.name
        if self._playing:
            raise ConflictError(f'the scenario "{self._playing}" is still running; only one can run at a time')
        self._playing = name
        self._kind = kind_of(loaded)
        self._invitation = {}
        self._sheet = self._new_sheet(loaded)
        if loaded.experiment is not None:
            self._sheet["prose"]["invitation"] = render(experiment_invitation(loaded))
        try:
            self._log("scenario_begins", scenario=name)
            run = ScenarioRun(loaded, self._log_line, cluster=self._cluster)
            run.wait_for_answer = self._wait_for_answer
            run.step_lock = self._step_lock
            if shows_stops and loaded.scenario.spec.narrates_stops:
                from kubesim.scenario.teaching.commentary import LiveCommentary  # It imports the figures.

                result = await LiveCommentary(loaded, self._log_line).play(run)
            else:
                result = await run.play()
            self._log("scenario_ends", scenario=name, ok=not result.has_failed)
        finally:
            self._playing = ""
            self._sheet["end"] = ENDINGS[self._kind]
        expectations = [{"expectation": entry.text, "verdict": entry.verdict.value} for entry in result.judged]
        held = not result.has_failed
        return {"scenario": name, "held": held, "seconds": round(result.seconds, 3), "expectations": expectations}

    async def play_first(self, loaded: Loaded, *, shows_stops: bool = True) -> None:
        """Runs the scenario that a cluster was started with. A failure is only logged."""
        announce_figure(self._cluster.sim.trace, "cluster")
        try:
            await self.play(loaded, shows_stops=shows_stops)
        except (ScenarioError, NotReachedError, SimulationError, UnknownTargetError) as error:
            self._sheet["end"] = f"The {kind_of(loaded)} stopped: {error}"
            self._log("scenario_failed", scenario=loaded.scenario.metadata.name, error=str(error))

    async def play_for(self, loaded: Loaded, seconds: float) -> None:
        """Runs the first `seconds` of a lesson, and then hands the cluster over. A step that has begun is finished.

        An experiment continues, because its settings only have an effect under its faults and its traffic.
        """
        if loaded.experiment is not None:
            await self.play_first(loaded)
            return
        async with Tasks("lesson") as tasks:
            tasks.spawn(self.play_first(loaded, shows_stops=False), "steps")
            await asyncio.sleep(seconds)
            self.hand_over(loaded)
            await asyncio.sleep(ROUNDING_SECONDS)
            async with self._step_lock:
                await tasks.stop()

    def hand_over(self, loaded: Loaded) -> None:
        """Replaces the lesson's lines with suggestions for the student."""
        self._invitation = self._new_sheet(loaded)
        self._kind = kind_of(loaded)

    def _new_sheet(self, loaded: Loaded) -> dict[str, Any]:
        spec = loaded.scenario.spec
        prose = {"about": render(spec.about)}
        if loaded.experiment is not None:
            prose["settings"] = render(experiment_settings(loaded))
        return {
            "began": self._cluster.sim.clock.timestamp(),
            "title": spec.title,
            "about": spec.about,
            "prose": prose,
            "lines": [],
            "question": None,
            "end": "",
        }

    async def _wait_for_answer(self, question: Question) -> None:
        if self.is_watched() and not self._invitation:
            self._sheet["question"] = render_question(question.as_data())
            await self._pause()
            await asyncio.sleep(1e-6)  # Returns once the clock runs again.
            self._sheet["question"] = None

    def _log_line(self, line: Line) -> None:
        is_unannounced_fault = line.style == "fault" and self._kind == "experiment"  # A lesson's text describes it.
        if (line.style in OF_THE_AUTHOR and not line.due) or is_unannounced_fault or line.actor.startswith("traffic/"):
            text = describe_fault(line) if is_unannounced_fault else line.text
            shown = render_line({"style": line.style, "text": text, "seconds": line.seconds})
            self._sheet["lines"] = [*self._sheet["lines"][-LINES_MAX:], shown]
        self._log("scenario", seconds=round(line.seconds, 3), who=line.actor or "-", text=line.text)


def describe_fault(line: Line) -> str:
    """A fault or a recovery as a sentence. Its cause can be a step of the experiment, or the user."""
    if line.headline:
        return line.headline
    return f"Fault injection: {line.text}." if line.actor == FAULT else f"{line.actor}: {line.text}."


def seconds_to_reach(loaded: Loaded, seconds: float) -> float:
    """How long a booted cluster has to run a lesson until its recording's time is `seconds`."""
    spec = loaded.scenario.spec
    return min(max(seconds, 0), spec.until) + (ADDONS_SECONDS if spec.cluster.addons else 0)


def kind_of(loaded: Loaded) -> str:
    """What the texts call a scenario."""
    return "lesson" if loaded.experiment is None else "experiment"
