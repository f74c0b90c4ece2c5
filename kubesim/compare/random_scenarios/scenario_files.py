"""Writes a case as a scenario: one that expects what kubesim does, or one that expects what the real cluster did."""

import math
from collections.abc import Iterator, Sequence
from itertools import accumulate
from pathlib import Path
from typing import NamedTuple

from kubesim.api.stored import Object
from kubesim.compare.random_scenarios.case import Case, manifests_of
from kubesim.compare.random_scenarios.state import State, check_of, state_of
from kubesim.compare.random_scenarios.trials import Plan
from kubesim.compare.scenarios.observing import MutableWorld, apply_change, end_of, outputs_of_steps
from kubesim.history.compare.expectation_rows import Row
from kubesim.history.narration.events import REFUSED
from kubesim.history.scenario_writer import files_of, scenario_named, write_files

PRINT_GENERATED_NAMES = ("drain", "delete pods", "delete replicasets")


class Evidence(NamedTuple):
    """How a real and a simulated run of a case differ."""

    real: Sequence[Object]  # The rows of the recording.
    simulated: Sequence[Object]
    rows: Sequence[Row]  # The expectations that differ.
    texts: Sequence[str]  # All differences.


def write_case(plan: Plan, nodes: Sequence[Object], folder: Path) -> Path:
    """Writes the scenario that is compared, and returns the path of scenario.yaml."""
    lines = plan.case.steps
    starts = [0, *accumulate(plan.durations_seconds)]
    steps = [{"at": f"{starts[step]}s", "kubectl": line, "mayFail": True} for step, line in enumerate(lines)]
    expect = [
        {"eventually": check_of(fact, value), **_window(starts[step], starts[step + 1]), "say": moment.text}
        for moment in plan.moments
        for step, fact, value in [moment]
    ]
    replay = {"sameOutput": [step for step, line in enumerate(lines) if not line.startswith(PRINT_GENERATED_NAMES)]}
    spec = {"title": "A random scenario", "replay": replay, "until": f"{starts[-1]}s", "steps": steps, "expect": expect}
    return _write(plan.case, nodes, folder, spec)


def write_difference(plan: Plan, nodes: Sequence[Object], folder: Path, evidence: Evidence) -> Path:
    """Writes a scenario that passes on the real cluster and fails in kubesim. Its steps have their real times."""
    starts = [round(row["t"], 1) for row in evidence.real if "step" in row]
    starts.append(math.ceil(end_of(evidence.real)))
    steps = []
    for start, line, output in zip(starts, plan.case.steps, outputs_of_steps(evidence.real), strict=False):
        step = {"at": f"{start:g}s", "kubectl": line}
        if REFUSED in output:
            step["refused"] = output.splitlines()[-1].rpartition(": ")[2]  # Without the generated names.
        steps.append(step)
    expect = [*_real_times(plan, starts, evidence.rows), *_real_states(starts, evidence)]
    about = "The differences:\n\n" + "".join(f"- {text}\n" for text in evidence.texts)
    spec = {"title": "A difference between kubesim and a real cluster", "about": about, "until": f"{starts[-1]}s"}
    return _write(plan.case, nodes, folder, {**spec, "steps": steps, "expect": expect})


def _real_times(plan: Plan, starts: Sequence[float], rows: Sequence[Row]) -> Iterator[Object]:
    """Each expectation has its limit halfway between the real and the simulated time of a moment."""
    by_text = {row.text: row for row in rows}
    for moment in plan.moments:
        if (row := by_text.get(moment.text)) is None:
            continue
        start, end = starts[moment.step : moment.step + 2]
        real, simulated = (side.at if side.is_met and side.at is not None else math.inf for side in (row.a, row.b))
        limit = round(min((real + simulated) / 2, end), 1)
        if limit <= start:  # One side had the value long before this step, so an earlier step shows the difference.
            continue
        window = _window(start, limit)
        check = check_of(moment.fact, moment.value)
        if real < simulated:
            yield {"eventually": check, **window, "say": f"{moment.text} as early as on the real cluster"}
        else:
            yield {"never": check, **window, "say": f"{moment.text} no earlier than on the real cluster"}


def _real_states(starts: Sequence[float], evidence: Evidence) -> Iterator[Object]:
    """The facts that differ at the end of the first step that has any."""
    states = zip(_states_after_steps(evidence.real), _states_after_steps(evidence.simulated), strict=False)
    for step, (real, simulated) in enumerate(states):
        facts = [fact for fact in sorted({*real, *simulated}) if real.get(fact) != simulated.get(fact)]
        for fact in facts:
            say = f"after step {step}, the {fact.text} is the same as on the real cluster"
            end = starts[step + 1]
            yield {"eventually": check_of(fact, real.get(fact)), **_window(end - 1, end), "say": say}
        if facts:
            return


def _states_after_steps(rows: Sequence[Object]) -> Iterator[State]:
    world: MutableWorld = {}
    for row in rows:
        if "step" in row and row["n"] > 0:
            yield state_of(world)
        apply_change(world, row)
    yield state_of(world)


def _window(from_seconds: float, by_seconds: float) -> Object:
    return {"from": f"{round(from_seconds, 1):g}s", "by": f"{round(by_seconds, 1):g}s"}


def _write(case: Case, nodes: Sequence[Object], folder: Path, spec: Object) -> Path:
    common = {"title": "", "replayable": True, "cluster": {"nodes": list(nodes)}}
    scenario = scenario_named(folder.name, common | spec, "compare random")
    manifests = {workload.file: manifests_of(workload) for workload in case.workloads}
    return write_files(files_of(scenario, manifests), folder)
