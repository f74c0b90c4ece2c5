"""The runs of an experiment that a site publishes."""

import gzip
import json
from collections.abc import Iterator, Sequence
from pathlib import Path
from types import SimpleNamespace

import pytest

from kubesim.scenario import load_scenario
from kubesim.scenario.experiment import outcomes
from kubesim.site.browser.experiment_runs import record_run
from kubesim.site.builder import published_runs
from kubesim.site.builder.experiments import Combination, combinations_of, compute_outcome
from kubesim.site.builder.files import experiment_files
from kubesim.site.builder.published_runs import record_combination
from kubesim.site.builder.steps import PublishedStep
from tests.serve.tiny_experiment import store_outcome
from tests.serve.tiny_experiment import tiny as tiny
from tests.site.browser.page import EXPERIMENT

FILE = EXPERIMENT / "scenario.yaml"


def test_one_run_gives_the_recording_and_the_outcome(tiny: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    combination = combinations_of(load_scenario(tiny))["0"]
    with monkeypatch.context() as patch:
        patch.setattr(outcomes, "run_scenario", pytest.fail)
        recordings = record_combination(combination)
    assert gzip.decompress(recordings[""]) == record_run(tiny, combination.settings)
    assert combination.cache_entry().load() == compute_outcome(combination)


@pytest.mark.usefixtures("tiny")
def test_rejected_settings_have_no_recording() -> None:
    assert record_combination(combinations_of(load_scenario(FILE))["0"]) == {}


@pytest.mark.parametrize(("runs_max", "published"), [(6, "012"), (5, "12")])
@pytest.mark.usefixtures("tiny")
def test_a_large_experiment_publishes_only_its_initial_and_solving_runs_and_records_each_once(
    monkeypatch: pytest.MonkeyPatch, runs_max: int, published: str
) -> None:
    recorded = []

    def replies_to(_: object, tasks: Sequence[Combination]) -> Iterator[SimpleNamespace]:
        for task in tasks:
            recorded.append(task.key)
            yield SimpleNamespace(task=task, error=None, result={"calm": b"", "down": task.key.encode()})

    monkeypatch.setattr(published_runs, "replies_to", replies_to)
    for key, rejection in {"0": "invalid", "1": "invalid", "2": ""}.items():
        store_outcome(FILE, key, outcomes.Outcome(rejection=rejection))
    step = PublishedStep("experiment/small", FILE, FILE)
    files = experiment_files(step, lambda _: None, pytest.fail, runs_max)
    paths = json.loads(files.offline["experiment-small.json"])["runs"]
    assert sorted(paths.values()) == sorted(files.on_demand)
    assert len(paths) == 2 * len(published)
    assert files.on_demand[paths["replicas=2&case=down"]] == b"2"
    assert experiment_files(step, pytest.fail, pytest.fail, runs_max) == files
    assert recorded == list(published)
