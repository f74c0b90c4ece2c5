"""An error inside kubesim is no counterexample, but an error that reports the cluster's behaviour is one."""

import asyncio
import gc
from functools import partial
from pathlib import Path

import pytest
from hypothesis import Phase, example, given, settings
from hypothesis import strategies as st
from hypothesis.stateful import rule

from kubesim.api.meta import owner_reference
from kubesim.api.resources import PODS
from kubesim.client.informer import Informers
from kubesim.controllers.replica_set import ReplicaSetController
from kubesim.scenario import load_scenario
from kubesim.sim import Tasks, run
from kubesim.testing import ClusterMachine, checked_cluster, eventually, simulate
from kubesim.testing.test_run.errors import MistakeError


@pytest.fixture(autouse=True)
def _in_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def notes_of(action):
    @settings(phases=[Phase.explicit])
    @example(None)
    @given(st.none())
    def belief(_):
        async def main():
            async with checked_cluster(nodes=1) as cluster:
                await action(cluster)

        run(main)

    with pytest.raises(Exception) as failure:
        belief()
    return "\n".join(failure.value.__notes__)


@pytest.mark.parametrize(
    "action",
    [
        lambda c: c.get("jbos", "default/work"),
        lambda c: eventually(lambda c: c.count(PODS, running=True)),
        lambda c: c.kubectl(["get", "pods"]),
        lambda c: c.run_for("10s"),
        lambda c: c.faults.crash("node-9"),
    ],
)
def test_a_wrong_argument_saves_nothing(action):
    assert "raised inside kubesim" in notes_of(action)
    assert not Path(".kubesim").exists()


def test_the_crash_of_a_built_in_controller_saves_nothing(monkeypatch):
    class Web(ClusterMachine):
        @rule()
        def create(self):
            self.kubectl("create deployment web --image=nginx")

    monkeypatch.setattr(ReplicaSetController, "reconcile", None)
    with pytest.raises(TypeError, match="raised inside kubesim"):
        Web.run_seeds([0])
    assert not Path(".kubesim").exists()


def test_an_unknown_kind_leaves_no_coroutine_that_was_never_awaited(recwarn):
    assert "raised inside kubesim" in notes_of(lambda c: c.client.get("jbos", "work", "default"))
    gc.collect()
    assert not [each for each in recwarn if "never awaited" in str(each.message)]


async def crash():
    owner_reference(None)


async def crash_in_a_task():
    async with Tasks("workers") as tasks:
        tasks.spawn(crash(), "first")
        await asyncio.sleep(60)


def notes_with_component(main, action=lambda c: c.run_for(5)):
    class Component:
        run = staticmethod(main)

        def __init__(self, sim, client):
            self.informers = Informers(sim, client)

    async def add(cluster):
        cluster.add("custom", lambda client: Component(cluster.sim, client))
        await action(cluster)

    class Custom(ClusterMachine):
        @rule()
        def start(self):
            self.cluster.run(add(self.cluster))

    with pytest.raises((TypeError, AttributeError)) as failure:
        Custom.run_seeds([0])
    return "\n".join(failure.value.__notes__)


@pytest.mark.parametrize("main", [crash, crash_in_a_task])
def test_the_crash_of_a_custom_component_in_a_function_of_kubesim_is_saved(main):
    assert "The counterexample is saved" in notes_with_component(main)


def test_a_custom_component_does_not_turn_other_errors_into_findings():
    assert "raised inside kubesim" in notes_with_component(partial(asyncio.sleep, 60), lambda _: crash())
    assert "raised inside kubesim" in notes_with_component(partial(Tasks.stop, None))  # It has no frame of the user.


async def first_pod(cluster):
    return next(iter(cluster.all("po")))


async def wait_briefly(cluster):
    async with asyncio.timeout(1):
        await cluster.run_for(2)


@pytest.mark.parametrize(
    "action",
    [
        lambda c: c.client.get("pods", "web", "default"),
        lambda c: c.kubectl("get pod web"),
        lambda c: c.run_until(lambda: c.count("pods"), timeout_seconds=1),
        lambda c: eventually(lambda c: c.get("pods", "default/web").object),
        first_pod,
        wait_briefly,
    ],
)
def test_a_missing_object_or_a_timeout_is_saved(action):
    assert "The counterexample is saved" in notes_of(action)


def test_a_counterexample_has_the_kind_that_the_test_read_by_its_name():
    notes_of(lambda c: c.get("jobs", "default/work").object["failed"])
    found = load_scenario(Path(".kubesim/test_errors/belief/scenario.yaml")).scenario.spec.counterexample
    assert (found.read_objects, found.read_fields) == (["Job default/work"], ["failed"])


def test_a_fault_search_reports_an_unknown_field_as_a_mistake_in_the_test():
    @simulate(operator="controller-manager")
    async def test(cluster):
        await cluster.kubectl("create deployment web --image=nginx")
        await cluster.run_for(5)
        assert cluster.count("pods", running=True)

    with pytest.raises(MistakeError, match='unknown field "running"'):
        test()
    assert not Path(".kubesim").exists()


def test_a_setup_error_names_the_type_of_a_built_in_error():
    @simulate(operator="controller-manager")
    async def test(cluster):
        await cluster.client.update(PODS, {"spec": {}})

    with pytest.raises(MistakeError, match="test setup error: KeyError: 'metadata'"):
        test()
