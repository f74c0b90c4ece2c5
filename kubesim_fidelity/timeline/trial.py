"""Reads one recording, replays it and compares the result."""

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import msgspec

from kubesim.api.stored import Object
from kubesim.history.compare import Comparison, compare_timelines
from kubesim.history.recording import ordered_outcome, read_recording
from kubesim.sim import run
from kubesim_fidelity.timeline.player import KNOWN_FIELDS, Opener, emulated, play_timeline
from kubesim_fidelity.timeline.steps import TimelineError

OUTPUT_SHOWN = 160


class Trial(msgspec.Struct, frozen=True):
    """The result for one recording. `notes` are remarks besides the differences."""

    name: str
    seed: int
    comparison: Comparison
    notes: tuple[str, ...]
    unplayed: int  # Steps that could not be played.
    played: tuple[Object, ...] = ()  # The lines of our own recording.

    @property
    def agrees(self) -> bool:
        """Whether every step was replayed and nothing differs."""
        return self.comparison.agrees and not self.unplayed

    @property
    def distance(self) -> int:
        """How much does not agree."""
        verdicts = self.comparison.verdicts
        return sum(each.standing != "agrees" for each in verdicts) + len(self.comparison.settled) + self.unplayed


def read_timeline(path: Path) -> list[Object]:
    """The lines of a recording, or a TimelineError that says what is wrong with it."""
    try:
        lines = list(read_recording(path))
    except (OSError, EOFError, ValueError) as error:
        why = getattr(error, "strerror", None) or error
        raise TimelineError(f"{path} cannot be read as a recording: {why}") from None
    scenario = scenario_of(lines)
    if scenario is None:
        raise TimelineError(f"{path} is not a timeline recording: its first line has no scenario under `meta`")
    for key, kind in (("name", str), ("steps", list), ("until", (int, float))):
        if not isinstance(scenario.get(key), kind):
            raise TimelineError(f"{path}: the scenario's `{key}` is missing or of the wrong type")
    if not all(isinstance(step, dict) and isinstance(step.get("at"), int | float) for step in scenario["steps"]):
        raise TimelineError(f"{path}: every step of the scenario needs a time, `at`, in seconds")
    return lines


def scenario_of(lines: Sequence[Any]) -> Object | None:
    """The scenario in the first line."""
    meta = lines[0].get("meta") if lines and isinstance(lines[0], dict) else None
    scenario = meta.get("scenario") if isinstance(meta, dict) else None
    return scenario if isinstance(scenario, dict) else None


def attempt(lines: Sequence[Object], seed: int, opener: Opener = emulated) -> Trial:
    """Replays a recording in a new simulation. If the replay fails, all recorded changes count as missing."""
    scenario = lines[0]["meta"]["scenario"]
    try:
        played = run(lambda: play_timeline(lines, seed=seed, opener=opener))
    except Exception as error:  # Whatever it was, the other recordings are played.
        nothing = [lines[0], {"t": 0.0, "end": True}]
        comparison = compare_timelines(ordered_outcome(lines), ordered_outcome(nothing))
        note = f"the replay failed: {type(error).__name__}: {error}"
        return Trial(scenario["name"], seed, comparison, (note,), len(scenario["steps"]))
    comparison = compare_timelines(ordered_outcome(lines), ordered_outcome(played))
    unplayed = sum(bool(line.get("unplayed")) for line in played)
    return Trial(scenario["name"], seed, comparison, tuple(notes_on(scenario, lines, played)), unplayed, tuple(played))


def best_attempt(lines: Sequence[Object], seeds: Sequence[int], opener: Opener = emulated) -> Trial:
    """The first replay that matches, or else the closest one."""
    best: Trial | None = None
    for seed in seeds:
        trial = attempt(lines, seed, opener)
        if best is None or trial.distance < best.distance:
            best = trial
        if best.agrees:
            break
    assert best is not None, "there is at least one seed"
    return best


def notes_on(scenario: Object, recorded: Sequence[Object], played: Sequence[Object]) -> Iterator[str]:
    """Unknown fields, steps that could not be played, and commands with another exit code."""
    for name in sorted(scenario.keys() - KNOWN_FIELDS):
        yield f"the unknown scenario field {name!r} was ignored"
    codes = {line["n"]: line["exit"] for line in recorded if "exit" in line}
    for line in played:
        if "exit" not in line:
            continue
        said = " ".join(line["output"].split())[:OUTPUT_SHOWN]
        if line.get("unplayed"):
            yield f"step {line['n']} was not replayed: {said}"
        elif line["exit"] != codes.get(line["n"], line["exit"]):
            yield f"step {line['n']} exited with {line['exit']}, but in the recording with {codes[line['n']]}: {said}"
