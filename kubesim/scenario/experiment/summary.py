"""What a run of an experiment ends with, in the terminal and on a page: its measurements, goals and verdict."""

from collections.abc import Sequence
from typing import NamedTuple

from kubesim.api.stored import Object
from kubesim.scenario.experiment.measurements import goal_text
from kubesim.scenario.experiment.outcomes import Outcome, experiment_of
from kubesim.scenario.experiment.schema import Experiment
from kubesim.scenario.experiment.settings import shown_settings
from kubesim.scenario.loading.loaded import Loaded
from kubesim.scenario.teaching.last_stop import describe_doubts


class Reading(NamedTuple):
    """A measurement in words."""

    title: str
    value: str
    goal: str
    is_met: bool


def results_stop(loaded: Loaded, outcome: Outcome, cases: Sequence[str] = ()) -> Object:
    """The last stop of a recording. `cases` are those of `run_experiment`."""
    experiment = experiment_of(loaded)
    tables = []
    for case, readings in readings_by_case(experiment, outcome, cases).items():
        heading = experiment.cases.get(case, "Measurements")
        is_marked = case == loaded.case and len(outcome.cases) > 1
        rows = [
            {"title": each.title, "value": each.value, "goal": each.goal, "isMet": each.is_met} for each in readings
        ]
        tables.append({"heading": f"{heading} (this run)" if is_marked else heading, "rows": rows})
    settings = shown_settings(loaded.parameters, loaded.choices)
    rows = [{"title": each.title, "value": each.label(loaded.choices[name])} for name, each in settings.items()]
    tables.append({"heading": "Settings", "rows": rows})
    is_partial = len(outcome.cases) < len(experiment.cases)
    say = f"**{verdict_of(outcome, is_partial=is_partial)}.**" if outcome.results else "This case has no measurement."
    return {"title": "Results", "say": say, "note": describe_doubts(outcome.doubts), "tables": tables}


def verdict_of(outcome: Outcome, *, is_partial: bool = False) -> str:
    """A sentence without its period. An outcome `is_partial` if it lacks a case."""
    scope = " of this case" if is_partial else ""
    if not outcome.is_solution:
        return f"Goals{scope} met: {sum(each.is_met for each in outcome.results)} of {len(outcome.results)}"
    return f"No verdict, although all goals{scope} are met" if outcome.doubts else f"All goals{scope} are met"


def readings_by_case(experiment: Experiment, outcome: Outcome, cases: Sequence[str] = ()) -> dict[str, list[Reading]]:
    """An experiment without cases has the case ""."""
    found: dict[str, list[Reading]] = {case: [] for case in cases or experiment.cases or [""]}
    measurements = [each for each in experiment.measurements if each.case in found]
    for measurement, result in zip(measurements, outcome.results, strict=True):
        found[measurement.case].append(Reading(measurement.title, result.text, goal_text(measurement), result.is_met))
    return found
