"""The run of an experiment that a link names: checks its settings, and records it for "Watch this run"."""

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import NamedTuple

import msgspec

from kubesim.api import json_codec
from kubesim.api.consent import TRUSTED, Consent
from kubesim.api.stored import Object
from kubesim.cluster import NotReachedError
from kubesim.scenario import Loaded, ScenarioError, load_scenario, run_scenario
from kubesim.scenario.experiment.outcomes import run_experiment
from kubesim.scenario.experiment.readings import Readings
from kubesim.scenario.experiment.summary import results_stop
from kubesim.scenario.loading.load import RejectedError
from kubesim.scenario.spec.parameters import as_text
from kubesim.sim import SimulationError, run
from kubesim.web import data_of
from kubesim.web.manifests import manifests_of

Progress = Callable[[float], object]  # Receives the share of the run that has been simulated.
PROGRESS_STEP = 0.02


class RecordedRun(NamedTuple):
    """All data of the lesson player as JSON, and what the meter has read in the same run."""

    player_data: bytes
    readings: Readings


def load_run(path: Path, settings: Sequence[str], consent: Consent = TRUSTED) -> Loaded:
    """Loads an experiment with settings such as `grace=20s` and `case=power`. Raises ScenarioError.

    They come from a URL, so only the values that the page offers are accepted, and no other field of `--set`.
    """
    loaded = load_scenario(path, consent=consent)
    if loaded.experiment is None:
        raise ScenarioError(f"{loaded.scenario.metadata.name} is not an experiment")
    offered = [f"{name}={as_text(value)}" for name, each in loaded.parameters.items() for value in each.values]
    for setting in settings:
        if setting not in offered:
            raise ScenarioError(f'the experiment has no setting "{setting}"; choose from {", ".join(offered)}')
    return load_scenario(path, settings, consent=consent) if settings else loaded


class Rows:
    """Collects the rows of a recording, and reports how far it has come."""

    def __init__(self, until_seconds: float, progress: Progress) -> None:
        self.rows: list[Object] = []
        self._until_seconds = until_seconds
        self._progress = progress
        self._reported = 0.0

    def write(self, line: bytes, /) -> None:
        """Adds the next line of the recording."""
        row = json_codec.loads(line)
        self.rows.append(row)
        share = 0 if row.get("initial") else row["t"] / self._until_seconds
        if self._reported + PROGRESS_STEP <= share < 1:
            self._reported = share
            self._progress(share)


def record_run(
    path: Path, settings: Sequence[str], progress: Progress = lambda _: None, consent: Consent = TRUSTED
) -> bytes:
    """Returns all data of the lesson player as JSON. The last stop has the results. Raises ScenarioError."""
    try:
        return record_case(load_run(path, settings, consent), progress).player_data
    except RejectedError as error:
        raise ScenarioError(f"Kubernetes rejects these settings: {error.reason}") from None
    except (NotReachedError, SimulationError) as error:
        raise ScenarioError(str(error)) from None


def record_case(loaded: Loaded, progress: Progress = lambda _: None) -> RecordedRun:
    """Runs the case that an experiment is loaded with."""
    recording = Rows(loaded.scenario.spec.until, progress)
    result = run(lambda: run_scenario(loaded, lambda _: None, trace_to=recording))
    progress(1)
    assert result.readings is not None, "the run of an experiment has a meter"
    *rows, end = recording.rows
    outcome = run_experiment(loaded, known={loaded.case: result.readings}, cases=[loaded.case])
    data = data_of([*rows, end | {"stop": results_stop(loaded, outcome, [loaded.case])}])
    return RecordedRun(msgspec.json.encode(data | {"manifests": manifests_of(data["changes"])}), result.readings)
