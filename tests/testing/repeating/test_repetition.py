"""The steps of a repetition, in virtual time. A simulated cluster with its own timing stands for the real one."""

import contextlib
from pathlib import Path
from types import SimpleNamespace

import pytest

from kubesim.compare.real_cluster.drivers import Driver
from kubesim.compare.real_cluster.drivers.choosing import CONTAINERS
from kubesim.compare.real_cluster.session import Options
from kubesim.scenario import load_scenario, run_scenario
from kubesim.sim import run
from kubesim.testing.repeating import repetition
from kubesim.testing.repeating.examples import Example, Recorded
from kubesim.testing.repeating.limits import NotPortable
from kubesim.testing.repeating.races import find_race
from kubesim.testing.repeating.rehearsal import Rehearsal, Setting
from kubesim.testing.repeating.reruns import Result
from kubesim.testing.repeating.verdict import Verdict

DRIVER = Driver("k3d", CONTAINERS, {"network": "k3d"})
CONTROLLERS = ("controller-manager", "pods")
SCHEDULER = ("scheduler", "pods")


class FakeRealWorld(Rehearsal):
    """Has the latencies `late` without a limit, and ignores the test's own."""

    is_interrupted = False
    late = ()

    def __init__(self, *_):
        super().__init__({"nodes": 1}, DRIVER, Setting(1, {}, {}), may_disrupt=False)

    def last_events(self):
        return []

    def _begin_test(self, cluster):
        cluster.faults.delay_events = None
        for name, kind in self.late:
            self.simulated.faults.late_events(name, 3, only=kind)


class FakeReruns:
    def __init__(self, options):
        self.options = {"nodes": 1, **options}

    def run(self, item, open_world, call):
        with contextlib.closing(open_world(self.options, None)) as world:
            try:
                world.run(item.function(world.cluster, world))
            except (Exception, NotPortable) as error:
                return Result([], error)
        return Result([], None)


@pytest.fixture
def repeat(tmp_path, monkeypatch):
    """Returns the judgement and the notes for a test that has passed in kubesim."""

    def repeat(test, *, late=(), **options):
        monkeypatch.setattr(FakeRealWorld, "late", late)
        item = SimpleNamespace(name=test.__name__, function=test)
        target = repetition.Target(SimpleNamespace(context="real"), Options(), DRIVER, seeds=1, runs=None)
        repeating = repetition.Repetition(item, FakeReruns(options), target, lambda _: None)
        return repeating.run(Recorded(Example(), 1, {}), None), "\n".join(repeating.notes)

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(repetition, "RealWorld", FakeRealWorld)
    return repeat


async def replace_pod(cluster, _):
    await cluster.kubectl("create quota one --hard=pods=1")
    await cluster.run_for(5)
    await cluster.kubectl("run old --image=nginx")
    await cluster.run_for(10)
    await cluster.kubectl("delete pod old")
    await cluster.kubectl("run new --image=nginx")


def test_a_command_that_is_refused_because_of_a_stale_cache_confirms_a_race_which_is_saved(repeat):
    judgement, notes = repeat(replace_pod, late=[CONTROLLERS])
    assert (judgement.verdict, judgement.real.failed) == (Verdict.CONFIRMED, 1)
    assert "In kubesim, controller-manager saw changes to Pods" in judgement.sentence
    loaded = load_scenario(Path(notes.partition("kubesim run ")[2].split()[0], "scenario.yaml"))
    fault = loaded.scenario.spec.steps[0].fault
    assert (fault.late_events, fault.only) == CONTROLLERS
    assert run(lambda: run_scenario(loaded, lambda _: None)).has_failed


def test_no_race_is_searched_for_if_the_test_forbids_it(repeat):
    judgement, notes = repeat(replace_pod, late=[CONTROLLERS], races=False)
    assert (judgement.verdict, judgement.real.runs, notes) == (Verdict.UNDECIDED, 0, "")


def test_a_slow_real_cluster_is_not_counted_although_latencies_cause_the_same_failure(repeat):
    failed = []

    async def test(cluster, world):
        await cluster.kubectl("run web --image=nginx")
        await cluster.run_for(0.05)
        if "nodeName" not in cluster.pods()[0].object["spec"]:
            failed.append(type(world))
            raise AssertionError

    judgement, notes = repeat(test, late=[SCHEDULER])
    assert Rehearsal in failed
    assert (judgement.verdict, judgement.real.runs) == (Verdict.UNDECIDED, 0)
    assert notes == "A search for a race in kubesim has not reproduced this failure."


def test_the_verdict_names_a_delay_of_the_test_that_only_kubesim_has(repeat):
    async def test(cluster, _):
        cluster.faults.late_events("scheduler", 10000)
        await cluster.kubectl("run web --image=nginx")
        await cluster.run_for(30)
        assert cluster.count("pods", phase="Pending") == 1

    judgement, _ = repeat(test, races=False)
    assert judgement.verdict is Verdict.ONLY_REAL
    assert judgement.sentence.endswith("`late_events`, which does nothing on a real cluster.")


def test_further_runs_follow_one_that_is_not_counted(repeat):
    real_results = [True, False, True]

    async def test(cluster, world):
        await cluster.kubectl("run web --image=nginx")
        assert not isinstance(world, FakeRealWorld) or real_results.pop()

    judgement, _ = repeat(test, races=False)
    assert [bool(each) for each in judgement.exclusions] == [False, True, False]


def test_an_expired_timeout_ends_the_search_for_a_race_and_keeps_the_verdict(repeat, monkeypatch):
    delayed = []

    async def test(cluster, world):
        if world.setting.timing:
            delayed.append(world)
            raise TimeoutError
        await cluster.kubectl("run web --image=nginx")
        await cluster.run_for(30)
        assert not isinstance(world, FakeRealWorld)

    monkeypatch.setattr(repetition, "is_timeout", lambda error: isinstance(error, TimeoutError))
    judgement, notes = repeat(test)
    assert (judgement.verdict, len(delayed)) == (Verdict.ONLY_REAL, 1)
    assert notes.startswith("The search for a race is incomplete: the timeout of pytest-timeout has expired")


def test_a_race_has_only_the_shortest_latencies_that_it_needs():
    needed = {CONTROLLERS: 0.1, SCHEDULER: 0.01}
    subjects = [*needed, *((f"kubelet/node-{number}", "pods") for number in range(9))]

    def reproduces(setting):
        return all(setting.timing.get(subject, 0) >= seconds for subject, seconds in needed.items())

    assert find_race(subjects, {}, reproduces).timing == needed
