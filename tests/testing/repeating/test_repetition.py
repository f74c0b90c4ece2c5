"""The steps of a repetition, in virtual time. A simulated cluster without `late_events` stands for the real one."""

import contextlib
from pathlib import Path
from types import SimpleNamespace

import pytest

from kubesim.interop.realcluster.drivers import Driver
from kubesim.interop.realcluster.drivers.choosing import CONTAINERS
from kubesim.interop.realcluster.session import Options
from kubesim.lessons.scenario import load_scenario
from kubesim.testing.repeating import repetition
from kubesim.testing.repeating.examples import Example, Recorded
from kubesim.testing.repeating.limits import NotPortable
from kubesim.testing.repeating.races import DelayedRehearsal, UndelayedRehearsal
from kubesim.testing.repeating.reruns import Result
from kubesim.testing.repeating.verdict import NEEDS_DELAY, Verdict

DRIVER = Driver("k3d", CONTAINERS, {"network": "k3d"})


class FakeRealWorld(UndelayedRehearsal):
    is_interrupted = False

    def __init__(self, *_):
        super().__init__({"nodes": 1, "seed": 1}, DRIVER, may_disrupt=False)

    def last_events(self):
        return []


class FakeReruns:
    def run(self, item, open_world, call):
        with contextlib.closing(open_world({"nodes": 1}, None)) as world:
            try:
                world.run(item.function(world.cluster, world))
            except (Exception, NotPortable) as error:
                return Result([], error)
        return Result([], None)


@pytest.fixture(autouse=True)
def _without_real_cluster(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(repetition, "RealWorld", FakeRealWorld)


def repeat(test):
    """The judgement and the notes for a test that has passed in kubesim."""
    item = SimpleNamespace(name=test.__name__, function=test)
    target = repetition.Target(SimpleNamespace(context="real"), Options(), DRIVER, seeds=1, runs=None)
    repeating = repetition.Repetition(item, FakeReruns(), target, lambda _: None)
    return repeating.run(Recorded(Example(), 1), None), "\n".join(repeating.notes)


def test_a_test_that_passes_only_because_of_its_delay_is_undecided():
    async def test(cluster, _):
        cluster.faults.late_events("scheduler", 10000)
        await cluster.kubectl("run web --image=nginx")
        await cluster.run_for(30)
        assert cluster.count("pods", phase="Pending") == 1

    judgement, _ = repeat(test)
    assert (judgement.verdict, judgement.sentence) == (Verdict.UNDECIDED, f"{NEEDS_DELAY}.")
    assert judgement.simulated.failed == judgement.real.failed == 0  # Otherwise the test is marked as failed.


def test_a_failure_that_has_nothing_to_do_with_the_delay_is_a_difference():
    async def test(cluster, world):
        cluster.faults.late_events("scheduler", 1)
        assert not isinstance(world, FakeRealWorld)

    judgement, notes = repeat(test)
    assert judgement.verdict is Verdict.ONLY_REAL
    assert notes == "With late watch events, kubesim does not fail in this way either."


@pytest.mark.parametrize("ends_delay", [False, True])
def test_a_race_is_found_and_saved(ends_delay):
    async def test(cluster, world):
        if ends_delay:
            cluster.faults.late_events("scheduler", 0)
        await cluster.kubectl("run web --image=nginx")
        await cluster.run_for(0.05)
        is_scheduled = "nodeName" in cluster.pods()[0].object["spec"] and not isinstance(world, FakeRealWorld)
        await cluster.run_for(60)
        assert is_scheduled

    judgement, notes = repeat(test)
    assert judgement.verdict is Verdict.ONLY_REAL
    assert "A race may be the cause: kubesim fails in the same way with seed=1000" in notes
    (saved,) = Path().glob(".kubesim/*/*/scenario.yaml")
    assert load_scenario(saved).scenario.spec.steps[0].fault.late_events == "scheduler"


def test_further_runs_follow_one_that_is_not_counted():
    real_results = [True, False, True]

    async def test(cluster, world):
        await cluster.kubectl("run web --image=nginx")
        assert not isinstance(world, FakeRealWorld) or real_results.pop()

    judgement, _ = repeat(test)
    assert [bool(each) for each in judgement.exclusions] == [False, True, False]


def test_the_search_for_a_race_says_if_no_run_counts():
    async def test(cluster, world):
        if isinstance(world, DelayedRehearsal):
            await cluster.kubectl("get namespaces")
        assert not isinstance(world, FakeRealWorld)

    assert repeat(test)[1].startswith("The search for a race has no result")


def test_an_expired_timeout_ends_the_search_for_a_race_and_keeps_the_verdict(monkeypatch):
    delayed = []

    async def test(_, world):
        if isinstance(world, DelayedRehearsal):
            delayed.append(world)
            raise TimeoutError
        assert not isinstance(world, FakeRealWorld)

    monkeypatch.setattr(repetition, "is_timeout", lambda error: isinstance(error, TimeoutError))
    judgement, notes = repeat(test)
    assert (judgement.verdict, len(delayed)) == (Verdict.ONLY_REAL, 1)
    assert notes.startswith("The search for a race is incomplete: the timeout of pytest-timeout has expired")
