"""Runs all cases of one combination of settings. The page, `kubesim run` and `kubesim sweep` all show its outcome."""

from collections.abc import Mapping, Sequence
from functools import partial

import msgspec

from kubesim.scenario.experiment.charts import CaseCharts, case_charts, chart_window
from kubesim.scenario.experiment.measurements import Result, doubts_about, result_of
from kubesim.scenario.experiment.readings import Readings, Window
from kubesim.scenario.experiment.schema import Experiment
from kubesim.scenario.loading.load import RejectedError, load_scenario
from kubesim.scenario.loading.loaded import Loaded
from kubesim.scenario.running.runner import run_scenario
from kubesim.scenario.spec.parameters import CASE
from kubesim.sim import run
from kubesim.sim.doubts import Doubt


class Outcome(msgspec.Struct, frozen=True, omit_defaults=True):
    """A result for each measurement and the charts of each case, or the error with which Kubernetes rejects the run."""

    results: list[Result] = []
    cases: list[CaseCharts] = []
    rejection: str = ""
    doubts: list[Doubt] = []  # With one of them, a solution has no verdict.

    @property
    def is_solution(self) -> bool:
        """Whether all goals are met."""
        return not self.rejection and all(each.is_met for each in self.results)


def run_experiment(
    loaded: Loaded,
    settings: Sequence[str] = (),
    *,
    seed: int | None = None,
    known: Mapping[str, Readings] | None = None,
    cases: Sequence[str] = (),
) -> Outcome:
    """Runs each case on a new event loop, unless its readings are `known`. `settings` are further values of `--set`.

    With `cases`, the outcome covers only those.
    Raises ScenarioError if the file is wrong for these settings, and SimulationError if a run cannot finish.
    """
    results = {}
    charts = []
    doubts: list[Doubt] = []
    doubts_of_runs: list[Doubt] = []
    for case in cases or experiment_of(loaded).cases or [""]:
        try:
            varied = load_case(loaded, case, settings)
            readings = (known or {}).get(case) or _read(varied, seed)
        except RejectedError as error:
            return Outcome(rejection=error.reason)
        experiment = experiment_of(varied)
        window = Window(experiment.from_, varied.scenario.spec.until)
        for index, measurement in enumerate(experiment.measurements):
            if measurement.case == case:
                results[index] = result_of(measurement, readings, window)
                doubts += doubts_about(measurement, readings, window)
        doubts += readings.doubts
        doubts_of_runs += readings.doubts_of_run
        charts.append(case_charts(experiment, case, readings, chart_window(experiment, varied.scenario.spec)))
    if all(each.is_met for each in results.values()):
        doubts += doubts_of_runs
    return Outcome([results[index] for index in sorted(results)], charts, doubts=list(dict.fromkeys(doubts)))


def load_case(loaded: Loaded, case: str, settings: Sequence[str] = ()) -> Loaded:
    """Loads and validates the file again, with the steps of this case. Raises ScenarioError."""
    overrides = [*loaded.overrides, *settings, *([f"{CASE}={case}"] if case else [])]
    return load_scenario(loaded.path, overrides, consent=loaded.consent)


def experiment_of(loaded: Loaded) -> Experiment:
    """The experiment of a scenario that is known to have one."""
    assert loaded.experiment is not None, "the caller has checked that it is an experiment"
    return loaded.experiment


def _read(loaded: Loaded, seed: int | None) -> Readings:
    result = run(partial(run_scenario, loaded, lambda _: None, seed=seed))
    assert result.readings is not None, "the run of an experiment has a meter"
    return result.readings
