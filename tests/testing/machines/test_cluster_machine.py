"""`ClusterMachine`: its seeds, its errors, and sweeps over it."""

import asyncio
import subprocess
import sys
from contextlib import closing, nullcontext
from pathlib import Path
from types import SimpleNamespace
from typing import ClassVar

import pytest
from hypothesis import assume, settings
from hypothesis import strategies as st
from hypothesis.stateful import initialize, invariant, rule

from kubesim.api.resources import PERSISTENT_VOLUME_CLAIMS
from kubesim.kubelet import NodeConfig
from kubesim.testing import ClusterMachine, checked_cluster, never
from kubesim.testing.checks import Violation
from kubesim.testing.operators.external_server import Server
from kubesim.testing.sweeps.runs import SWEEP
from kubesim.testing.test_run.errors import MistakeError
from kubesim.testing.test_run.world import World

STORAGE = ["default-storageclass", "storage-provisioner"]
CLAIM = {
    "apiVersion": "v1",
    "kind": "PersistentVolumeClaim",
    "metadata": {"name": "data"},
    "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
}
INCOMPLETE = (
    {"metadata": {"name": "a"}},
    {"kind": "ConfigMap", "metadata": {"name": "a"}},
    CLAIM | {"metadata": {"generateName": "a"}},
    CLAIM | {"metadata": None},
    "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}",
)


def run_rule(action, **cluster):
    @settings(stateful_step_count=1)
    class Machine(ClusterMachine):
        options: ClassVar = {"nodes": 1, **cluster}

        @rule()
        def act(self):
            action(self)

    Machine.run_seeds([3], shrink=False)


def test_the_cluster_is_checked_first_after_each_step_whatever_a_subclass_names_its_methods(monkeypatch):
    calls = []
    monkeypatch.setattr(World, "check_now", lambda _: calls.append("cluster"))

    @settings(stateful_step_count=1)
    class Machine(ClusterMachine):
        options: ClassVar = {"nodes": 1}

        @rule()
        def act(self):
            self.wait(0)
            calls.append("step")

        @invariant()
        def _all_is_well(self):
            calls.append("own")

        def _check_cluster(self): ...

    Machine.run_seeds([3], shrink=False)
    assert calls == ["own", "step", "cluster", "own"]


def test_a_seed_is_one_run_of_full_length_also_in_a_sweep(monkeypatch):
    drawn = []

    @settings(stateful_step_count=400)
    class Machine(ClusterMachine):
        @rule(number=st.integers(100, 103))
        def draw(self, number):
            drawn.append(number)

    Machine.run_seeds([1, 2])
    monkeypatch.setenv(SWEEP, '{"seed": 2}')
    Machine.run_seeds(range(9))
    Machine.TestCase().runTest()
    assert drawn[:400] != drawn[400:800] == drawn[800:1200] == drawn[1200:]
    assert set(drawn) == {100, 101, 102, 103}


def test_a_sweep_does_not_replace_the_seed_that_a_machine_chooses(monkeypatch):
    seeds = []
    monkeypatch.setenv(SWEEP, '{"seed": 5}')
    for options in ({}, {"seed": 9}):
        run_rule(lambda machine: seeds.append(machine.cluster.sim.chance.seed), **options)
    assert seeds == [5, 9]


def test_a_subclass_inherits_or_replaces_the_settings():
    @settings(stateful_step_count=3)
    class Base(ClusterMachine): ...

    class Same(Base): ...

    @settings(stateful_step_count=4)
    class Longer(Base): ...

    assert [each.TestCase.settings.stateful_step_count for each in (Base, Same, Longer)] == [3, 3, 4]


def test_discarded_runs_do_not_pass():
    with pytest.raises(MistakeError, match="discarded all"):
        run_rule(lambda _: assume(False))


def test_a_condition_starts_the_cluster_and_its_failure_shows_the_last_events():
    def act(machine):
        never(lambda cluster: cluster.pods(), "a Pod")
        machine.kubectl("run web --image=nginx")

    with pytest.raises(AssertionError, match=r"(?s)never a Pod.*seed 3; last events:.*Pod web.*run_seeds\(\[3\]\)"):
        run_rule(act)


def test_mistyped_actions_are_errors_and_refused_ones_are_not():
    def act(machine):
        assert machine.kubectl("create deployment web --image=nginx")
        for command in (
            "scael deployment/web",
            "scale deployment/web --replica=3",
            "scale deployment/web --replicas=many",
            "scale deployment/web",
            "scale deploymnet/web --replicas=3",
            "apply -f absent.yaml",
            "rollout",
        ):
            with pytest.raises(MistakeError, match=command):
                machine.kubectl(command)
        for manifest in (CLAIM | {"kind": "Claim"}, CLAIM | {"spek": {}}, *INCOMPLETE):
            with pytest.raises(MistakeError):
                machine.apply(manifest)
        with pytest.raises(MistakeError, match="crash"):
            machine.fault("crahs", "node-1")
        with pytest.raises(MistakeError, match="already started"):
            machine.start(nodes=2)
        for command in ("delete pod absent", "rollout undo deployment/web", "drain node-9", "exec absent -- ls"):
            assert not machine.kubectl(command)
        machine.fault("crash", "apiserver")
        for command in ("get pods", "drain node-1 --timeout=5s", "describe pods", "set env deploy/web A=1"):
            assert not machine.kubectl(command)
        assert not machine.apply(CLAIM)
        assert machine.apply()

    run_rule(act, settle=False)


def test_an_async_rule_is_an_error():
    class Machine(ClusterMachine):
        @initialize()
        async def install(self): ...

        @rule()
        def rest(self): ...

    with pytest.raises(MistakeError, match="install cannot be async"):
        Machine.run_seeds([0])


def test_a_rule_may_be_named_start_and_the_printed_steps_are_only_the_users(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    @settings(stateful_step_count=1)
    class Machine(ClusterMachine):
        options: ClassVar = {"nodes": 0}

        @rule()
        def start(self):
            assert self.kubectl("get pod absent")

    with pytest.raises(AssertionError) as raised:
        Machine.run_seeds([0])
    steps = [line for note in raised.value.__notes__ for line in note.splitlines() if line.startswith("state.")]
    assert steps == ["state.start()", "state.teardown()"]


def test_unknown_options_and_addons_are_errors():
    for options, text in (({"node": 2}, "nodes"), ({"addons": ["ingres"]}, "ingress"), ({"addons": "dns"}, "a list")):
        with pytest.raises(MistakeError, match=text):
            run_rule(lambda machine: machine.wait(1), **options)


async def bind_claim(cluster):
    await cluster.apply(CLAIM)
    await cluster.run_until(lambda: cluster.count(PERSISTENT_VOLUME_CLAIMS, phase="Bound") == 1)


@pytest.mark.cluster(nodes=1, addons=STORAGE)
async def test_the_fixture_takes_addons(cluster):
    await bind_claim(cluster)


async def test_checked_cluster_takes_addons():
    async with checked_cluster(nodes=1, addons=STORAGE) as cluster:
        await bind_claim(cluster)


def test_the_server_takes_addons(tmp_path):
    server = Server(tmp_path, nodes=1, addons=STORAGE)
    server.start()
    try:
        server.run(bind_claim(server.cluster))
    finally:
        server.stop()


def test_every_addon_passes_the_invariants():
    from kubesim.addons import ADDONS

    for name in ADDONS:
        with closing(World({"seed": 0, "addons": [name]})) as world:
            assert world.cluster.custom_components == []
            world.check()


SWEPT = """
from hypothesis import settings, strategies as st
from hypothesis.stateful import rule
from kubesim.kubelet import NodeConfig
from kubesim.testing import ClusterMachine

@settings(stateful_step_count=2, derandomize=True, phases=["generate", "shrink"])
class Small(ClusterMachine):
    @rule(replicas=st.integers(0, 3))
    def create(self, replicas):
        self.kubectl(f"create deployment web --image=nginx --replicas={replicas}")
        assert len(self.cluster.pods()) < 2

TestSmall = Small.TestCase
"""


def test_the_repeat_command_of_a_sweep_saves_the_counterexample(tmp_path):
    def shell(command):
        line = f"PATH={Path(sys.executable).parent}:$PATH; {command}"
        return subprocess.run(["sh", "-c", line], cwd=tmp_path, capture_output=True, text=True, check=False).stdout

    (tmp_path / "test_small.py").write_text(SWEPT)
    summary = shell("kubesim sweep test_small.py::TestSmall --seeds 8 --jobs 1")
    assert any(f"8 runs, {count} failed" in summary for count in range(1, 8)), summary
    assert not (tmp_path / ".kubesim/test_small").exists()
    assert "saved as a scenario" in shell(summary.partition("simplest: ")[2].splitlines()[0])
    assert "--replicas=2" in (tmp_path / ".kubesim/test_small/small-create/scenario.yaml").read_text()
    assert "saved as a scenario" in shell("pytest --hypothesis-profile=ci test_small.py")


@pytest.mark.parametrize("fault", [("crash", "apiserver"), ("partition", "node-1", "control-plane")])
def test_a_run_may_end_during_a_fault(fault):
    def act(machine):
        machine.fault(*fault)
        machine.kubectl("run web --image=nginx")

    run_rule(act)


def test_a_run_whose_faults_are_repaired_gets_the_checks_of_a_settled_cluster(monkeypatch):
    async def check_settled(_):
        return [Violation(0, "a stale cache", "scheduler", "")]

    def act(machine):
        machine.fault("pause", "scheduler")
        machine.fault("resume", "scheduler")

    monkeypatch.setattr("kubesim.testing.clusters.check_settled", check_settled)
    with pytest.raises(AssertionError, match="a stale cache"):
        run_rule(act)


def test_rollout_status_succeeds_only_if_the_rollout_finishes():
    def act(machine):
        assert not machine.kubectl("rollout status deployment/web")
        machine.kubectl("create deployment web --image=nginx")
        assert machine.kubectl("rollout status deployment/web")
        machine.kubectl("set resources deployment/web --requests=cpu=100")
        assert not machine.kubectl("rollout status deployment/web")

    run_rule(act, settle=False)


def test_a_refused_impersonation_is_no_mistake():
    def act(machine):
        assert not machine.kubectl("get pods --as=bob")

    run_rule(act, settle=False)


def test_an_unknown_target_is_a_mistake():
    with pytest.raises(MistakeError, match="node1"):
        run_rule(lambda machine: machine.fault("crash", "node1"))


def test_shrinking_keeps_the_property_that_the_seed_broke():
    @settings(stateful_step_count=1)
    class Machine(ClusterMachine):
        @rule(number=st.integers(0, 255))
        def draw(self, number):
            self.require("large" if number >= 3 else "small", [f"it is {number}."])

    with pytest.raises(AssertionError, match=r"large\nit is 3\."):
        Machine.run_seeds([1])


@pytest.mark.parametrize("container", ["nginx", "web"])
def test_a_command_that_never_succeeds_fails_the_test_unless_its_result_is_used(container):
    @settings(stateful_step_count=5, max_examples=10)
    class Machine(ClusterMachine):
        options: ClassVar = {"nodes": 0}

        @rule(tag=st.integers(20, 27))
        def roll_out(self, tag):
            self.kubectl("create deployment web --image=nginx")
            assert not self.kubectl("delete deployment absent")
            self.kubectl(f"set image deployment/web {container}=nginx:1.{tag}")

    refused = pytest.raises(
        MistakeError, match=r"test_cluster_machine.py:\d+: this command failed in all .*unable to find container"
    )
    with refused if container == "web" else nullcontext():
        Machine.TestCase().runTest()


def test_a_rule_can_add_a_component_and_a_node():
    def add(machine):
        async def create(client):
            await client.create("configmaps", {"metadata": {"name": "started"}}, "default")
            await asyncio.Event().wait()

        machine.cluster.add("mine", lambda client: SimpleNamespace(run=lambda: create(client)))
        machine.cluster.add_node(NodeConfig("extra"))
        machine.wait(20)
        seen.append((machine.cluster.get("configmaps", "started").name, machine.cluster.count("nodes", ready=True)))

    seen = []
    run_rule(add, settle=False)
    assert seen == [("started", 2)]
