"""Completes a run: runs the other cases of an experiment, and adds the last stop to the recording."""

import io
from typing import TYPE_CHECKING

import click

from kubesim.api import json_codec
from kubesim.scenario import Loaded, RunResult, ScenarioError
from kubesim.sim import SimulationError

if TYPE_CHECKING:
    from kubesim.api.stored import Object
    from kubesim.scenario.experiment.outcomes import Outcome


def complete_run(loaded: Loaded, result: RunResult, recording: io.BytesIO | None) -> Outcome | None:
    """Adds an experiment's results or a scenario's doubts to the recording. Returns the outcome of an experiment."""
    outcome = None if loaded.experiment is None else _run_other_cases(loaded, result)
    if recording is not None and outcome is not None:
        from kubesim.scenario.experiment.summary import results_stop

        _add_last_stop(recording, results_stop(loaded, outcome))
    elif recording is not None and result.is_undecided:
        from kubesim.scenario.teaching.last_stop import no_verdict_stop

        _add_last_stop(recording, no_verdict_stop(result.doubts))
    return outcome


def _run_other_cases(loaded: Loaded, narrated: RunResult) -> Outcome:
    from kubesim.scenario.experiment.outcomes import run_experiment  # Most scenarios are no experiments.

    assert narrated.readings is not None, "the run of an experiment has a meter"
    try:
        outcome = run_experiment(loaded, seed=narrated.seed, known={loaded.case: narrated.readings})
    except ScenarioError as error:
        raise click.UsageError(str(error)) from None
    except SimulationError as error:
        raise click.ClickException(str(error)) from None
    if outcome.rejection:
        raise click.UsageError(f"Kubernetes rejects these settings in another case: {outcome.rejection}")
    return outcome


def _add_last_stop(recording: io.BytesIO, stop: Object) -> None:
    """Rewrites the last line. A counterexample keeps the stop that it has there."""
    start = recording.getvalue().rindex(b"\n", 0, -1) + 1
    recording.seek(start)
    end = json_codec.loads(recording.read())
    end.setdefault("stop", stop)
    recording.seek(start)
    recording.write(json_codec.dumps(end) + b"\n")
    recording.truncate()
