"""Runs the rounds of a drill. Each is a run of its scenario, of which only the question is used, or of a function."""

from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any, NamedTuple

from kubesim.cluster import NotReachedError
from kubesim.history.decision_text import describe_decision
from kubesim.presentation.figures.cluster_state import ClusterState
from kubesim.presentation.turns.turn import Turn, UnfairError
from kubesim.scenario.drills.functions import run_function
from kubesim.scenario.errors import ScenarioError
from kubesim.scenario.loading.load import load_scenario
from kubesim.scenario.loading.loaded import Loaded
from kubesim.scenario.loading.overrides import parameter_overrides
from kubesim.scenario.running.runner import run_scenario
from kubesim.scenario.spec.levels import SEED, FieldPath, Level
from kubesim.scenario.teaching.live_stops import LiveStops
from kubesim.sim import SimulationError, run


class Round(NamedTuple):
    """The question of one run. Its texts are Markdown."""

    question: str
    answer: str
    turns: Sequence[Turn]
    refutes: Sequence[str] = ()  # The misconceptions that lead to a wrong answer in this round.
    warnings: Sequence[str] = ()  # For its author.


def run_round(loaded: Loaded, level: int, path: FieldPath, values: dict[str, Any]) -> Round:
    """Raises ScenarioError with the round's line if it cannot run, or if its question is unfair."""
    field = ("levels", level, *path)
    written = loaded.scenario.spec.levels[level]
    try:
        played = _round_of_function(written, values[SEED]) if written.function else _question_of(loaded, values)
        return played._replace(refutes=written.refuted_by(path))
    except (ScenarioError, NotReachedError, SimulationError) as error:
        raise ScenarioError(f"{loaded.locate('spec', *field)}: {'.'.join(map(str, field))}: {error}") from None


def run_all_rounds(loaded: Loaded) -> list[list[Round]]:
    """The rounds of each level, after its example if it has one. Raises ScenarioError with the errors of all."""
    levels: list[list[Round]] = []
    errors = []
    for number, level in enumerate(loaded.scenario.spec.levels):
        levels.append([])
        for path, values in level.runs():
            try:
                levels[-1].append(run_round(loaded, number, path, values))
            except ScenarioError as error:
                errors.append(str(error))
    if errors:
        raise ScenarioError("\n".join(errors))
    return levels


def _round_of_function(level: Level, seed: int) -> Round:
    try:
        return Round(level.question, "", [run_function(level.function, seed)])
    except UnfairError as error:
        raise ScenarioError(f"the question is unfair, because {error}; use another seed") from None


def _question_of(loaded: Loaded, values: dict[str, Any]) -> Round:
    consent = loaded.consent._replace(warn=lambda _: None)
    variant = load_scenario(loaded.path, parameter_overrides(values), consent=consent)
    viewer = LiveStops(variant)
    run(partial(run_scenario, variant, lambda _: None, viewer=viewer))
    for stop in viewer.storyboard.take(is_complete=True):
        if stop.turns and stop.words.ask:
            warnings = list(_failed_pods(viewer.storyboard.cluster))
            return Round(stop.words.ask["question"], stop.words.ask.get("answer", ""), stop.turns, warnings=warnings)
    reasons = [each.reason.removeprefix("ask: ") for each in viewer.storyboard.omissions]
    raise ScenarioError("; ".join(reasons) or "the run has no question with `decide`")


def _failed_pods(cluster: ClusterState) -> Iterator[str]:
    """A figure omits a Pod that its kubelet has rejected or evicted, so the question is not the intended one."""
    for key, pod in cluster.of_kind("Pod").items():
        status = pod.get("status", {})
        if status.get("phase") == "Failed" and "reason" in status:
            rejections = [each for each in cluster.decisions(key) if each.rule.id.startswith("kubelet.admission.")]
            cause = describe_decision(rejections[-1]).text if rejections else status.get("message", status["reason"])
            yield f"Pod {pod['metadata']['name']} has failed, so the question may differ from yours. {cause}"
