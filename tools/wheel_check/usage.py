"""What a new user does first. pytest runs a copy of this file outside the checkout, without our configuration.

Each test imports kubesim itself, so that a name that does not load fails only the tests that use it.
"""

import json
import pkgutil
import subprocess
import sys
import sysconfig
import warnings
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from hypothesis.stateful import initialize, invariant, rule


def test_kubesim_is_imported_from_the_wheel():
    for package in ("kubesim", "kubesim_fidelity"):
        assert Path(pkgutil.resolve_name(package).__file__).is_relative_to(sysconfig.get_path("purelib"))


def test_warnings_reach_the_log_of_deprecations():
    assert warnings.showwarning.__module__ == "sitecustomize"


def test_every_documented_name_can_be_imported():
    names = json.loads(Path("names.json").read_text(encoding="utf-8"))
    assert names
    for name in names:
        assert pkgutil.resolve_name(name) is not None, name


def test_a_lesson_runs_in_an_empty_directory_and_leaves_it_empty(tmp_path):
    command = [Path(sys.executable).with_name("kubesim"), "run", "node-failure", "--no-ask"]
    printed = subprocess.run(command, cwd=tmp_path, stdout=subprocess.PIPE, text=True, check=True).stdout
    assert "8 of 8 expectations met" in printed
    assert list(tmp_path.iterdir()) == []


@settings(max_examples=3)
@given(replicas=st.integers(1, 3))
async def test_each_example_of_given_gets_a_new_cluster(cluster, replicas):
    await cluster.kubectl.run(f"create deployment web --image=nginx --replicas={replicas}")
    await cluster.settle()
    assert len(cluster.pods()) == replicas


@pytest.fixture
def web_machine():
    from kubesim.testing import ClusterMachine

    @settings(max_examples=2, stateful_step_count=3)
    class Web(ClusterMachine):
        runs = 0

        @initialize()
        def deploy(self):
            type(self).runs += 1
            assert self.kubectl("create deployment web --image=nginx")

        @rule(replicas=st.integers(0, 4), seconds=st.integers(0, 30))
        def scale(self, replicas, seconds):
            assert self.kubectl(f"scale deployment/web --replicas={replicas}")
            self.wait(seconds)

        @invariant()
        def at_most_four_pods(self):
            assert len(self.cluster.pods()) <= 4

    return Web


def test_a_decorated_state_machine_runs(web_machine):
    case = web_machine.TestCase()
    case.debug()
    assert case.settings.max_examples == 2
    assert web_machine.runs > 0


def test_a_decorated_subclass_of_a_decorated_state_machine_runs_with_its_own_settings(web_machine):
    @settings(max_examples=1, stateful_step_count=2)
    class ShortWeb(web_machine):
        pass

    case = ShortWeb.TestCase()
    case.debug()
    assert (case.settings.max_examples, web_machine.TestCase.settings.max_examples) == (1, 2)
    assert ShortWeb.runs > 0


def test_hypothesis_loads_the_plugin_and_its_shrinker_fits():
    from kubesim.testing import ClusterMachine

    @settings(max_examples=100, stateful_step_count=3)
    class Counter(ClusterMachine):
        runs = 0
        limit = 1000

        def finish(self):
            Counter.runs += 1

        @rule(number=st.integers(0, 1000))
        def draw(self, number):
            assert number <= self.limit

    Counter.TestCase().debug()
    assert Counter.runs == 100  # Only the plugin sees that this default was set.
    Counter.limit = 500
    with pytest.raises(AssertionError, match="number=501") as raised:
        Counter.TestCase().debug()
    assert "kubesim cannot" not in "".join(raised.value.__notes__)


def test_a_seed_of_the_whole_cluster_machine_passes():
    from kubesim.testing import WholeClusterMachine

    WholeClusterMachine.run_seeds([1], shrink=False)
