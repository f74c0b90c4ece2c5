"""The order in which `kubesim course open` runs the combinations of an experiment, and its workers."""

from contextlib import closing
from pathlib import Path
from threading import Event

import pytest

from kubesim.scenario import ScenarioError, load_scenario
from kubesim.site.builder.experiments import Combination, combinations_of
from kubesim.site.course_server.outcomes import Backlog, OutcomeWorkers, neighbours_of
from tests.e2e.support.visitor import patiently
from tests.serve.tiny_experiment import tiny as tiny

A, B, C, D = (Combination(Path(), "", key, ()) for key in "abcd")


def started(backlog: Backlog) -> list[Combination]:
    return list(iter(backlog.start_next, None))


def test_neighbours_differ_in_one_setting_and_the_nearest_are_first() -> None:
    keys = [f"{first}-{second}" for first in range(2) for second in range(4)]
    assert neighbours_of("0-3", keys) == ["0-2", "1-3", "0-1", "0-0"]


def test_the_latest_request_is_first_and_nothing_runs_twice() -> None:
    backlog = Backlog(workers=9)
    backlog.prepare([A, B])
    for each in (C, B, D, C):
        backlog.request(each)
    assert started(backlog) == [C, D, B, A]
    backlog.request(A)
    backlog.prepare([B])
    assert started(backlog) == []


def test_neighbours_leave_a_worker_for_a_request_which_replaces_them() -> None:
    backlog = Backlog(workers=2)
    backlog.prepare([A, B])
    assert started(backlog) == [A]
    backlog.request(C)
    backlog.prepare([D])
    assert started(backlog) == [C]
    backlog.running.clear()
    assert started(backlog) == [D]


def test_neighbours_are_prepared_also_without_a_writable_cache(tiny: Path, tmp_path: Path) -> None:
    (tmp_path / "cache").write_text("not a directory")
    every = list(combinations_of(load_scenario(tiny)).values())
    with closing(OutcomeWorkers()) as workers:
        workers.prepare(every)
        patiently(lambda: len(workers.known(every)) == 3)


def run_forever(combination: Combination) -> None:
    combination.path.with_name("started").touch()
    Event().wait()


def test_closing_ends_a_request_without_waiting_for_its_run(tiny: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("kubesim.site.builder.experiments.compute_outcome", run_forever)
    with closing(OutcomeWorkers()) as workers:
        answer = workers.request(combinations_of(load_scenario(tiny))["0"])
        patiently(tiny.with_name("started").exists)
    with pytest.raises(ScenarioError, match="the server has stopped"):
        answer.result()
