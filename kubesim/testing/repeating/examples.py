"""Records the examples of a search, and runs one again without searching."""

import inspect
import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from copy import deepcopy
from functools import wraps
from typing import Any, NamedTuple

import pytest
from hypothesis import currently_in_test_context, settings
from hypothesis.strategies import DataObject

from kubesim.cluster import SimCluster
from kubesim.private_names.hypothesis import as_given_test, choices_so_far, replaying
from kubesim.signatures import signature_of
from kubesim.testing.properties.races.timings import Timing
from kubesim.testing.repeating.activity import Activity
from kubesim.testing.test_run.world import World

__tracebackhide__ = True
STEPS_MAX = 1_000_000  # The choices of an example end its run.
SHORT_SECONDS = 300
STEP = re.compile(r"\bstate\.(?!teardown\()(\w+)\(")
FRAME = re.compile(r"state = |state\.teardown\(")


class Example(NamedTuple):
    """The inputs of one run. A plain test has none."""

    arguments: Mapping[str, Any] | None = None  # Those that `@given` has drawn. One from `st.data()` is `DataObject`.
    machine: Any = None  # The class of a state machine.
    choices: tuple[Any, ...] = ()  # What Hypothesis has chosen during the run: the steps, and the draws from `data`.

    def describe(self, name: str, printed: list[str]) -> str:
        """The example as Hypothesis would show it. `printed` are its lines from `run`."""
        if self.machine is not None:
            return "; ".join(line.replace("state.", "", 1) for line in printed if not FRAME.match(line))
        drawn = (f"{key}={value!r}" for key, value in (self.arguments or {}).items() if value is not DataObject)
        return "; ".join([f"{name}({', '.join(drawn)})", *printed])

    def run(self, item: pytest.Function, printed: list[str]) -> None:
        """Runs the example of a `@given` test or a state machine, and appends what Hypothesis prints."""
        if self.machine is not None:
            options = settings(self.machine.TestCase.settings, stateful_step_count=STEPS_MAX)
            test = as_given_test(self.machine, options, has_full_length=False)
            # True is the choice to stop, for a run that gets past the step in which the example failed.
            with replaying(test, (*self.choices, True), printed.append) as data:
                test.hypothesis.inner_test(data)
            return
        with replaying(item.obj, self.choices, printed.append) as data:
            drawn = {
                key: data if value is DataObject else value for key, value in deepcopy(self.arguments or {}).items()
            }
            item.obj.hypothesis.inner_test(**fixed_arguments(item), **drawn)


def steps_in(printed: list[str]) -> list[str]:
    """The names of the rules and invariants that a run has called."""
    return [found[1] for line in printed if (found := STEP.search(line))]


def fixed_arguments(item: pytest.Function) -> dict[str, Any]:
    """The arguments of a `@given` test that are not drawn: its fixtures, and the instance of its class."""
    names = list(signature_of(item.function).parameters)
    instance = {names.pop(0): item.instance} if inspect.ismethod(item.obj) else {}
    return instance | {name: item.funcargs[name] for name in names if name in item.funcargs}


@contextmanager
def around_examples(test: Any, around: Callable[[Callable[[], None], dict[str, Any]], None]) -> Iterator[None]:
    """Calls `around` for each example of a `@given` test, with the function that runs it, and with its arguments.

    `around` itself can call `Example.run`, which is not wrapped again.
    """
    inner = test.hypothesis.inner_test

    @wraps(inner)
    def example(*positional: Any, **named: Any) -> None:
        arguments = signature_of(inner).bind(*positional, **named).arguments
        test.hypothesis.inner_test = inner
        try:
            around(lambda: inner(*positional, **named), arguments)
        finally:
            test.hypothesis.inner_test = example

    test.hypothesis.inner_test = example
    try:
        yield
    finally:
        test.hypothesis.inner_test = inner


def drawn_arguments(item: pytest.Function, arguments: Mapping[str, Any]) -> dict[str, Any] | None:
    """A copy of the drawn arguments, which the test may modify. None if they cannot be copied."""
    fixed = fixed_arguments(item)
    drawn = {key: DataObject if isinstance(value, DataObject) else value for key, value in arguments.items()}
    try:
        return deepcopy({key: value for key, value in drawn.items() if key not in fixed})
    except Exception:  # The test must keep its result, whatever it draws.
        return None


class Recorded(NamedTuple):
    """An example, and the seed and the timing with which it ran."""

    example: Example
    seed: int
    timing: Timing


class Recorder:
    """Follows the runs of one test's search."""

    def __init__(self, item: pytest.Function, real_nodes: int) -> None:
        self.machine: type | None = None
        self.busiest: Recorded | None = None  # Of the examples that pass with ideal timing.
        self.has_cluster = False
        self.has_uncopied_arguments = False
        self._item = item
        self._real_nodes = real_nodes
        self._rank = (False, False, -1)
        self._arguments: Mapping[str, Any] | None = None
        self._choices_before = 0

    def run_example(self, run: Callable[[], None], arguments: dict[str, Any]) -> None:
        """Runs an example of a `@given` test."""
        self._arguments = drawn_arguments(self._item, arguments)
        self.has_uncopied_arguments |= self._arguments is None
        self._choices_before = len(choices_so_far())
        run()

    def open_world(self, options: dict[str, Any], machine: type | None) -> World:
        """A world that reports its example when it ends."""
        self.has_cluster = True
        self.machine = machine

        def recorded() -> Recorded:
            return Recorded(self._example(machine), options["seed"], options.get("timing", {}))

        return RecordedWorld(options, recorded, self._note_pass)

    def _example(self, machine: type | None) -> Example:
        choices = choices_so_far() if currently_in_test_context() else ()
        if machine is not None and choices:
            return Example(machine=machine, choices=choices)
        return Example(self._arguments, choices=choices[self._choices_before :])

    def _note_pass(self, recorded: Recorded, nodes: int, activity: Activity) -> None:
        rank = (nodes == self._real_nodes, activity.seconds <= SHORT_SECONDS, activity.changes)
        if rank > self._rank and not recorded.timing:
            self._rank = rank
            self.busiest = recorded


OnPass = Callable[[Recorded, int, Activity], None]  # With the number of nodes.


class RecordedWorld(World):
    """Attaches its example to the error of a failure, because Hypothesis raises that of the shrunk example."""

    def __init__(self, options: dict[str, Any], recorded: Callable[[], Recorded], on_pass: OnPass) -> None:
        super().__init__(options)
        self._recorded = recorded
        self._on_pass = on_pass
        self._activity: Activity | None = None

    @property
    def cluster(self) -> SimCluster:
        """The booted cluster."""
        cluster = super().cluster
        self._activity = self._activity or Activity(cluster.observer)
        return cluster

    def check(self, *, allows_faults: bool = False) -> None:
        """Also reports a run that passes."""
        super().check(allows_faults=allows_faults)
        if self._activity is not None:
            self._on_pass(self._recorded(), len(self.cluster.nodes), self._activity)

    def explain(self, error: BaseException, **named: Any) -> None:
        """Also attaches the example."""
        vars(error)["kubesim_example"] = self._recorded()
        super().explain(error, **named)
