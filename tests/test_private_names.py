"""A changed private name of a library breaks only its feature. tests/test_tidy.py searches for new uses."""

import ast
import asyncio
import importlib
import sys
from contextlib import closing
from enum import Enum
from types import SimpleNamespace

import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st
from hypothesis.stateful import rule

from kubesim.private_names import UnsupportedVersionError, UnsupportedVersionWarning, operator_libraries
from kubesim.private_names.grpclib import protocol_factory
from kubesim.private_names.hypothesis import (
    Choices,
    changed_settings,
    functions_of_steps,
    has_explicit_examples,
    postpone_initializers,
)
from kubesim.private_names.pytest import is_overridden, unreported_runner
from kubesim.testing import ClusterMachine
from kubesim.testing.test_run.world import World
from tests.private_names import definitions, foreign_names, inherited_private_names
from tests.seeding import run_state_machine, seeded


def test_the_search_finds_each_form():
    code = """
from _pytest.runner import runtestprotocol
from grpclib.events import _Dispatch, listen
import kr8s._api
_applied: bool
cls._applied = self._ours = getattr(test, "_settings")
sys.modules["kopf._core.actions"], time.__name__
"""
    nodes = list(ast.walk(ast.parse(code)))
    assert sorted(foreign_names(nodes, set(definitions(nodes)))) == [
        "_applied", "_pytest.runner.runtestprotocol", "_settings", "grpclib.events._Dispatch", "kopf._core.actions",
        "kr8s._api",
    ]  # fmt: skip


def test_the_search_finds_an_inherited_name():
    class Reorders(ClusterMachine):
        def clear(self):
            self._initialize_rules_to_run = []

    assert inherited_private_names(Reorders) == {"_initialize_rules_to_run"}


@settings(stateful_step_count=1)
class Idle(ClusterMachine):
    @rule()
    def idle(self): ...


def test_a_state_machine_without_a_name_for_seeds_can_still_search(monkeypatch):
    original = importlib.import_module("hypothesis.stateful").get_state_machine_test

    def renamed(machine, *, settings, _flaky_state=None, **named):
        if _flaky_state is None:
            raise TypeError("unexpected keyword argument '_min_steps'")
        return original(machine, settings=settings, _flaky_state=_flaky_state, **named)

    monkeypatch.setattr("hypothesis.stateful.get_state_machine_test", renamed)
    with pytest.raises(
        UnsupportedVersionError, match=r"cannot run a state machine with a fixed seed with hypothesis 6\."
    ):
        Idle.run_seeds([1])
    run_state_machine(Idle, max_examples=1)


def test_a_failure_says_why_its_counterexample_was_not_saved(monkeypatch):
    @settings(phases=[Phase.generate])
    @given(st.none())
    def fails(_):
        with closing(World({"seed": 0, "nodes": 1})) as world:
            _ = world.cluster
            error = AssertionError("the property")
            world.explain(error)
            raise error

    monkeypatch.delattr("hypothesis.control.current_build_context")
    with pytest.raises(AssertionError, match=r"(?s)the property.*last events.*cannot save a counterexample"):
        seeded(fails)()


def test_a_renamed_list_of_explicit_examples_does_not_skip_their_races(monkeypatch):
    test = given(st.none())(lambda value: None)
    assert not has_explicit_examples(test)
    monkeypatch.setattr("hypothesis.example.__call__", lambda _, test: test)
    with pytest.raises(UnsupportedVersionError, match="search for races with hypothesis"):
        has_explicit_examples(test)


@pytest.mark.parametrize("outcome", ["has_passed", "has_failed", "was_rejected"])
def test_a_renamed_status_of_an_example_is_reported(monkeypatch, outcome):
    examples = []
    seeded(given(st.none())(lambda _: examples.append(Choices())))()
    assert getattr(examples[0], outcome) == (outcome == "has_passed")
    monkeypatch.setattr("hypothesis.internal.conjecture.data.Status", Enum("Status", "RENAMED"))
    with pytest.raises(UnsupportedVersionError, match="search for races with hypothesis"):
        getattr(examples[0], outcome)


def test_a_test_still_runs_without_the_optional_names_of_hypothesis():
    changed = SimpleNamespace()
    with pytest.warns(UnsupportedVersionWarning, match="disable the deadline"), changed_settings(changed, settings):
        pass
    with pytest.warns(UnsupportedVersionWarning, match="async"):
        assert functions_of_steps(changed) == []
    with pytest.warns(UnsupportedVersionWarning, match="@initialize"):
        postpone_initializers(changed, first="create_cluster")()


def test_without_the_name_of_pytest_no_fixture_counts_as_overridden():
    with pytest.warns(UnsupportedVersionWarning, match="overridden fixture with pytest"):
        assert not is_overridden(SimpleNamespace(argname="prepared"), SimpleNamespace())


def test_an_error_of_the_test_is_not_blamed_on_hypothesis():
    test = given(st.none())(lambda value: None)
    with pytest.raises(AttributeError, match="mine"), changed_settings(test, settings):
        raise AttributeError("mine")


def test_a_sweep_and_the_grpc_server_name_their_library(monkeypatch):
    monkeypatch.delattr("_pytest.runner.runtestprotocol")
    monkeypatch.delattr("grpclib.events._DispatchServerEvents")
    with pytest.raises(UnsupportedVersionError, match="many seeds with pytest"):
        unreported_runner()
    with pytest.raises(UnsupportedVersionError, match="gRPC API with grpclib"):
        protocol_factory({})


async def test_a_changed_library_of_an_operator_is_reported(monkeypatch):
    monkeypatch.setitem(sys.modules, "kubernetes.client.configuration", SimpleNamespace(Configuration=object))
    with pytest.raises(UnsupportedVersionError, match="own kubeconfig with kubernetes"):
        operator_libraries.default_configurations()

    monkeypatch.setitem(sys.modules, "kr8s", SimpleNamespace(api=None))
    monkeypatch.delitem(sys.modules, "kr8s._api", raising=False)
    with pytest.warns(UnsupportedVersionWarning, match="with kr8s"):
        operator_libraries.drop_cached_threads(asyncio.get_running_loop())

    monkeypatch.setitem(sys.modules, "kopf", SimpleNamespace(on=None))
    monkeypatch.setitem(sys.modules, "kopf._core.actions.execution", SimpleNamespace())
    with pytest.warns(UnsupportedVersionWarning, match="failures of handlers with kopf"):
        assert "invoke_handler" not in operator_libraries.kopf_functions()
