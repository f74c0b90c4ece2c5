"""Executes the runs of `kubesim sweep`: one scenario or test with many seeds and settings.

A run's result depends only on its seed and settings, so any process or machine can execute it. See
`kubesim.testing.sweeps.runs` for the workers and `kubesim.testing.sweeps.results` for the analysis.
"""

import io
from collections.abc import Sequence
from contextlib import redirect_stderr, redirect_stdout
from tempfile import TemporaryDirectory

from msgspec.structs import replace

from kubesim.cluster import NotReachedError
from kubesim.scenario import Loaded, ScenarioError, Verdict, find_scenario, load_scenario, run_scenario
from kubesim.scenario.experiment.measurements import goal_text
from kubesim.scenario.experiment.outcomes import experiment_of, run_experiment
from kubesim.scenario.loading.load import RejectedError
from kubesim.sim import SimulationError, run
from kubesim.sim.doubts import no_verdict
from kubesim.testing.sweeps.runs import Goal, Outcome, Planned


def is_test(target: str) -> bool:
    """Whether a target is a pytest node ID. Otherwise it is a scenario."""
    return "::" in target or target.endswith(".py")


def play(target: str, runs: Sequence[Planned]) -> list[Outcome]:
    """Executes runs sequentially in this process."""
    return play_test(target, runs) if is_test(target) else [play_scenario(target, each) for each in runs]


def play_scenario(target: str, planned: Planned) -> Outcome:
    """Runs a scenario. Its figures are the times at which its expectations were met."""
    try:
        loaded = load_scenario(find_scenario(target), overrides_of(planned))
    except RejectedError as error:
        return Outcome(seed=planned.seed, settings=planned.settings, skipped=error.reason)
    try:
        if loaded.experiment is not None:
            return play_experiment(loaded, planned)
        result = run(lambda: run_scenario(loaded, lambda _: None, seed=planned.seed))
    except (SimulationError, NotReachedError, ScenarioError) as error:
        return Outcome(seed=planned.seed, settings=planned.settings, failure=str(error))
    failed = [f"{entry.text}: {entry.seen}" for entry in result.judged if entry.verdict is not Verdict.MET]
    met = {
        entry.text: round(entry.at_seconds, 3)
        for entry in result.judged
        if entry.verdict is Verdict.MET and entry.at_seconds is not None
    }
    if loaded.variation.may_differ:
        note = f"with {' '.join(overrides_of(planned))}, a result differs from the lesson and is not counted as failed"
        warnings = tuple(f"{note}: {entry.text}" for entry in result.judged if entry.verdict is not Verdict.MET)
        return Outcome(seed=planned.seed, settings=planned.settings, figures=met, warnings=warnings)
    failure = "\n".join(failed)
    doubts = no_verdict(result.doubts) if result.is_undecided else ""
    return Outcome(seed=planned.seed, settings=planned.settings, failure=failure, figures=met, no_verdict=doubts)


def play_experiment(loaded: Loaded, planned: Planned) -> Outcome:
    """Runs all cases of an experiment. Its figures are its measurements. Rejected settings count as skipped."""
    outcome = run_experiment(loaded, seed=planned.seed)
    if outcome.rejection:
        return Outcome(seed=planned.seed, settings=planned.settings, skipped=outcome.rejection)
    results = list(zip(experiment_of(loaded).measurements, outcome.results, strict=True))
    figures = {each.title: result.value for each, result in results if result.value is not None}
    goals = {each.title: Goal(goal_text(each), each.limit, result.text, result.is_met) for each, result in results}
    measured = Outcome(seed=planned.seed, settings=planned.settings, figures=figures, goals=goals)
    if outcome.is_solution and outcome.doubts:
        return replace(measured, no_verdict=no_verdict(outcome.doubts))
    return replace(measured, warnings=tuple(map(str, outcome.doubts)))


def overrides_of(planned: Planned) -> list[str]:
    """The settings of a run as `--set` takes them."""
    return [f"{key}={value}" for key, value in planned.settings.items()]


def play_test(target: str, runs: Sequence[Planned]) -> list[Outcome]:
    """Runs a test in one pytest session. Its figures are the numbers that it passes to `record_property`."""
    import pytest

    from kubesim.testing.sweeps.pytest_session import Session

    session = Session(runs)
    output = io.StringIO()
    # Options such as --ff need the cache plugin, but a sweep must not use the project's cache.
    with TemporaryDirectory() as cache, redirect_stdout(output), redirect_stderr(output):
        pytest.main(["-q", "-o", f"cache_dir={cache}", "--capture=no", target], plugins=[session])
    if session.is_interrupted:
        raise KeyboardInterrupt
    if len(session.outcomes) < len(runs):
        raise ValueError(f"{target}: pytest cannot run this as one test\n{output.getvalue().strip()}")
    return session.outcomes
