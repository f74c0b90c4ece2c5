"""Runs scenarios from the library with all invariants checked."""

import io
from dataclasses import dataclass
from difflib import unified_diff
from functools import cache
from typing import Any

import pytest

from kubesim.cli.shared.timeline import Timeline
from kubesim.history.narration.events import Line
from kubesim.history.narration.traffic_outages import merge_outages
from kubesim.history.recording import decode_lines
from kubesim.scenario import RunResult, find_scenario, load_scenario
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.scenario.running.staged_run import HEARTBEAT_RUN_SECONDS_MAX
from kubesim.scenario.teaching.commentary import OrderedCommentary
from kubesim.sim import run as run_on_virtual_time
from kubesim.testing.checks import Violation, Watching, check_settled
from tests.shared_recordings import shared_recording

QUIET_SECONDS = 25


@dataclass(frozen=True)
class Played:
    """The result of a finished run."""

    result: RunResult
    lines: list[Line]
    trace: bytes
    violations: list[Violation]
    story: list[Line]  # The lines and the stops.

    @property
    def recording(self) -> list[dict[str, Any]]:
        return list(decode_lines(self.trace.splitlines()))

    @property
    def failures(self) -> list[str]:
        return [f"{entry.text}: {entry.seen}" for entry in self.result.judged if entry.verdict.value != "met"]


def play(name: str, seed: int | None = None, permute_seed: int | None = None) -> Played:
    """Runs a scenario, and caches the result per process and effective seed."""
    return _play(name, load_scenario(find_scenario(name)).scenario.spec.seed if seed is None else seed, permute_seed)


@cache
def _play(name: str, seed: int, permute_seed: int | None) -> Played:
    loaded, lines, trace = load_scenario(find_scenario(name)), [], io.BytesIO()
    story: list[Line] = []
    commentary = OrderedCommentary(loaded, story.append)

    def tell(line: Line) -> None:
        lines.append(line)
        commentary.tell(line)

    async def main() -> tuple[RunResult, list[Violation]]:
        run = ScenarioRun(loaded, tell, seed=seed, trace_to=trace)
        run.viewer = commentary
        watching = Watching.of(run.cluster)
        run.cluster.observer.listen(watching.see)
        async with run.cluster:
            result = await run.play()
            await run.cluster.settle(QUIET_SECONDS)
            return result, [*watching.violations, *await check_settled(run.cluster)]

    result, violations = run_on_virtual_time(main, permute_seed=permute_seed)
    commentary.end()
    # In a longer lesson, checking the invariants can change which idle time is skipped.
    if permute_seed is None and loaded.scenario.spec.until <= HEARTBEAT_RUN_SECONDS_MAX:
        is_same = shared_recording(name, seed, trace.getvalue) == trace.getvalue()
        assert is_same, f"an earlier run of {name} with seed {seed} has a different recording"
    return Played(result, lines, trace.getvalue(), violations, story)


def check_lesson(name: str, config: pytest.Config) -> None:
    """Checks a lesson's expectations, the cluster's invariants, and the narration.txt beside the lesson."""
    played = play(name)
    assert played.result.ok, played.failures
    assert not played.violations, played.violations
    path = find_scenario(name).with_name("narration.txt")
    text = narration(name, played.story)
    if config.getoption("--write-narrations"):
        path.write_text(text, encoding="utf-8")
    pinned = path.read_text(encoding="utf-8")
    difference = unified_diff(pinned.splitlines(), text.splitlines(), "narration.txt", "current", lineterm="")
    assert text == pinned, "\n".join(["", *difference])


def narration(name: str, lines: list[Any]) -> str:
    """What `kubesim run NAME --tell story` writes into a file, except for the last line."""
    out, scenario = io.StringIO(), load_scenario(find_scenario(name)).scenario
    timeline = Timeline(out)
    timeline.title(scenario, scenario.spec.seed)
    for line in merge_outages(lines):
        timeline.show_line(line)
    return out.getvalue()
