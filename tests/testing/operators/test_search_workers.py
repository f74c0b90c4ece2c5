"""A search gives the same result with worker processes as without, and stays in one process if a test needs that."""

import os
import signal
import subprocess
import sys
from itertools import count
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from kubesim.api.errors import ApiError
from kubesim.system.processes import is_running
from kubesim.system.worker_pool import WorkerPool
from kubesim.testing import crd, eventually, faults, kopf_operator, simulate
from kubesim.testing.operators.fault_search.play import OperatorTest
from kubesim.testing.operators.fault_search.search import Search
from kubesim.testing.operators.fault_search.search_workers import requested_workers
from kubesim.testing.operators.fault_search.side_effects import EffectGuard, fingerprint
from kubesim.testing.test_run.errors import MistakeError
from tests.testing.operators.sites import DEFINITION, SiteController, site

pytestmark = pytest.mark.timeout(600)

ROOT = Path(__file__).parents[3]
KOPF_SITE = crd(ROOT / "examples" / "sites-crd.yaml")
OPTIONS = {"nodes": 1, "behavior": "hollow", "without": ["leader-election"]}
PARENT = "KUBESIM_TEST_PARENT"
REFUSALS = []
RETRIES = True


@pytest.fixture(autouse=True)
def started(tmp_path, monkeypatch):
    """The workers that a test has started. The search waits for them, so that it uses them on any machine."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("PYTEST_XDIST_WORKER", raising=False)
    monkeypatch.delenv("KUBESIM_WORKERS", raising=False)
    monkeypatch.setenv(PARENT, str(os.getpid()))
    monkeypatch.setattr("kubesim.testing.operators.fault_search.search_workers.usable_cpus", lambda: 2)
    monkeypatch.setattr("kubesim.testing.operators.fault_search.search_workers.is_traced", lambda: False)
    monkeypatch.setattr("kubesim.testing.operators.fault_search.search_workers.SECONDS_PER_WORKER", 1e-6)
    monkeypatch.setattr("kubesim.testing.operators.fault_search.search_workers.RUNS_AHEAD", 2)
    workers = []

    class WaitingPool(WorkerPool):
        def start_worker(self):
            workers.append(super().start_worker())
            return workers[-1]

        def receive(self, *, wait=True):
            return super().receive()

    monkeypatch.setattr("kubesim.testing.operators.fault_search.search_workers.WorkerPool", WaitingPool)
    yield workers
    REFUSALS.clear()
    assert not any(is_running(worker.pid) for worker in workers)


async def one_site(cluster):
    await cluster.apply(site("blog"))
    print("applied at", cluster.sim.clock.now())
    await cluster.run_for(10)


def searched(operator, workers, explore=None, runs=9, **options):
    subject = OperatorTest(one_site, operator, [crd(DEFINITION)], OPTIONS)
    search = Search(subject, explore or faults.refused_writes(), 0, runs, workers=workers, **options)
    search.find([{}])
    return search


@pytest.mark.parametrize("workers", [None, 3])
def test_a_passing_search_has_the_same_coverage_and_output(workers, capsys):
    alone = searched(SiteController, 1, faults.everything())
    output = capsys.readouterr()
    shared = searched(SiteController, workers, faults.everything())
    assert shared.runs_in_workers >= 2
    assert shared.coverage("test") == alone.coverage("test")
    assert capsys.readouterr() == output


class RetriesIfConfigured(SiteController):
    def retry(self, key):
        if RETRIES:
            super().retry(key)


class NeverRetries(SiteController):
    def retry(self, key):
        return


@simulate(operator=NeverRetries, explore="all", runs=14, kinds=[DEFINITION], nodes=1)
async def decorated(cluster, replicas):
    await cluster.apply(site("blog", replicas))
    await cluster.run_for(10)


def test_a_failing_test_has_the_same_report(monkeypatch, started):
    reports = []
    for workers in ("1", "2"):
        monkeypatch.setenv("KUBESIM_WORKERS", workers)
        with pytest.raises(AssertionError, match="found in run") as caught:
            decorated(replicas=2)
        reports.append(str(caught.value))
    assert len(started) == 1
    assert reports[0] == reports[1]


async def one_kopf_site(cluster):
    await cluster.apply(KOPF_SITE.object("blog", text="hello"))
    await eventually(lambda c: c.count(KOPF_SITE, characters=5) == 1, within=60)


def test_a_kopf_operator_runs_in_a_worker():
    subject = OperatorTest(one_kopf_site, kopf_operator(ROOT / "examples" / "kopf_sites.py"), [KOPF_SITE], OPTIONS)
    search = Search(subject, faults.everything(), 0, 7, workers=None)
    assert search.find([{}]) is None
    assert search.runs_in_workers >= 1


# -- tests that need their own process ----------------------------------------------------------------------


class CountsRefusals(SiteController):
    async def reconcile(self, key):
        try:
            await super().reconcile(key)
        except ApiError as error:
            if error.code == 500:
                self.note(key)
            raise

    def note(self, key):
        REFUSALS.append(key)


class LogsRefusals(CountsRefusals):
    def note(self, key):
        with Path("refusals.log").open("a") as file:
            file.write(f"{os.getpid()}\n")


def refusals_after_other_faults(_):
    yield from (faults.Fault("late events", 0, seconds) for seconds in (1, 2))
    yield from (faults.Fault("refuse", number) for number in (1, 2, 3))


def test_every_run_that_changes_a_variable_happens_in_this_process(started):
    searched(CountsRefusals, None, faults.Exploration(refusals_after_other_faults), runs=7)
    assert len(started) == 1
    assert len(REFUSALS) == 3


def test_every_run_that_writes_a_file_happens_in_this_process(started):
    searched(LogsRefusals, None, faults.Exploration(refusals_after_other_faults), runs=7)
    assert len(started) == 1
    assert Path("refusals.log").read_text().split() == [str(os.getpid())] * 3


def test_a_worker_does_not_run_a_test_without_its_patches(monkeypatch):
    monkeypatch.setitem(globals(), "RETRIES", False)
    search = searched(RetriesIfConfigured, 2, findings=1)
    assert search.findings
    assert search.runs_in_workers == 0
    assert "its variables have been changed since they were imported" in str(search.coverage("test"))


async def with_a_fixture(cluster, directory):
    await one_site(cluster)


def test_closures_and_fixtures_stay_in_this_process(started, tmp_path, capsys):
    async def closure(cluster):
        await one_site(cluster)

    decorate = simulate(operator=SiteController, explore="all", runs=4, kinds=[DEFINITION], workers=2, nodes=1)
    decorate(closure)()
    decorate(with_a_fixture)(directory=tmp_path)
    output = capsys.readouterr().out
    assert output.count("Fewer workers than requested, because the test cannot run in worker processes") == 2
    assert "it uses fixtures" in output
    assert not started


def test_a_short_search_starts_no_worker(started, monkeypatch):
    monkeypatch.setattr("kubesim.testing.operators.fault_search.search_workers.SECONDS_PER_WORKER", 1000)
    searched(SiteController, None, runs=4)
    assert not started


@pytest.mark.parametrize(
    ("value", "change"),
    [
        ({"calls": 0}, lambda value: value.update(calls=1)),
        (SimpleNamespace(seen=set()), lambda value: value.seen.add("a")),
        (count(), next),
        (Mock(), lambda value: value.notify()),
        (type("Counter", (), {"calls": 0}), lambda value: setattr(value, "calls", 1)),
    ],
)
def test_a_fingerprint_shows_the_usual_ways_of_counting(value, change):
    before = fingerprint([value])
    assert before is not None
    assert fingerprint([value]) == before
    change(value)
    assert fingerprint([value]) != before


@pytest.mark.parametrize("stand_in", [Mock(), one_site])
def test_a_fingerprint_shows_a_patch_of_a_library(stand_in, monkeypatch):
    before = fingerprint(subprocess)
    monkeypatch.setattr(subprocess, "getoutput", stand_in)
    assert fingerprint(subprocess) != before


@pytest.mark.parametrize("variable", ["PYTEST_XDIST_WORKER", "KUBESIM_SWEEP"])
def test_there_is_one_process_under_xdist_and_sweep(variable, monkeypatch):
    monkeypatch.setenv(variable, "{}")
    assert requested_workers(None) == requested_workers(4) == 1


def test_an_invalid_number_of_workers_is_a_setup_error():
    with pytest.raises(MistakeError, match="at least 1, not 0"):
        requested_workers(0)


# -- workers end --------------------------------------------------------------------------------------------


class KillsItsWorker(CountsRefusals):
    def note(self, key):
        if os.environ[PARENT] != str(os.getpid()):
            os.kill(os.getpid(), signal.SIGTERM)


def test_the_runs_of_a_dead_worker_are_repeated_in_this_process():
    coverage = searched(KillsItsWorker, 2).coverage("test")
    assert coverage.families == searched(SiteController, 1).coverage("test").families
    assert coverage.questions == ["Fewer workers than requested, because a worker process died"]


def test_ctrl_c_ends_the_workers(started):
    def interrupt(_):
        if started:
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        searched(SiteController, 2, on_progress=interrupt)
    assert not is_running(started[0].pid)


def test_a_busy_worker_ends_when_its_parent_is_killed():
    """The worker inherits the parent's standard error, so that pipe ends only when both have exited."""
    script = (
        "import time\n"
        "from kubesim.system.worker_pool import WorkerPool, pickled\n"
        "pool = WorkerPool(pickled(exec))\n"
        "pool.start_worker().submit(None, 'print(1, flush=True)\\nwhile True: pass')\n"
        "time.sleep(600)\n"
    )
    with subprocess.Popen([sys.executable, "-c", script], stderr=subprocess.PIPE, text=True) as parent:
        assert parent.stderr.readline() == "1\n"
        parent.kill()
        assert parent.stderr.read() == ""


def test_renaming_a_temporary_file_is_a_side_effect(monkeypatch):
    hooks = []
    monkeypatch.setattr("sys.addaudithook", hooks.append)
    EffectGuard()
    hooks[0]("tempfile.mkstemp", ("temporary",))
    with pytest.raises(PermissionError, match="writes shared"):
        hooks[0]("os.rename", ("temporary", "shared", -1, -1))
