"""How a state machine's runs are drawn and shrunk. These machines start no cluster."""

import re
import sys
from itertools import pairwise

import pytest
from hypothesis import Phase, reproduce_failure, seed, settings, target
from hypothesis import strategies as st
from hypothesis.database import InMemoryExampleDatabase
from hypothesis.internal.conjecture.engine import ConjectureRunner
from hypothesis.internal.conjecture.shrinker import Shrinker
from hypothesis.stateful import Bundle, consumes, initialize, invariant, precondition, rule

from kubesim.private_names import UnsupportedVersionWarning
from kubesim.testing import ClusterMachine
from kubesim.testing.properties.races.timings import SUBJECTS

SHRINKER = "hypothesis.internal.conjecture.shrinker"
CHANGED = "kubesim cannot shorten the search of a state machine with hypothesis"
RUNS = []  # The steps of each run of the last search.


class Waiting(ClusterMachine):
    def __init__(self):
        super().__init__()
        self.steps = []
        RUNS.append(self.steps)

    @rule(seconds=st.integers(0, 60))
    def pass_time(self, seconds):
        self.steps.append(seconds)


class Outage(Waiting):
    """A node that is down for 50 s loses three replicas."""

    replicas = 1
    crashed_at = None

    @rule(replicas=st.integers(0, 5))
    def scale(self, replicas):
        self.steps.append(f"scale {replicas}")
        self.replicas = replicas

    @precondition(lambda self: self.crashed_at is None)
    @rule()
    def crash(self):
        self.steps.append("crash")
        self.crashed_at = len(self.steps)

    @precondition(lambda self: self.crashed_at is not None)
    @rule()
    def restart(self):
        self.steps.append("restart")
        seconds = sum(step for step in self.steps[self.crashed_at :] if isinstance(step, int))
        self.crashed_at = None
        assert seconds < 50 or self.replicas < 3


SHORTEST_OUTAGE = {"scale 3", "crash", 50, "restart"}


def search(machine, number=0, decorate=lambda each: each, **options):
    RUNS.clear()
    seeded = seed(number)(decorate(settings(**options)(type(machine.__name__, (machine,), {}))))
    seeded.TestCase().runTest()


def printed_steps(machine, number=0, **options):
    with pytest.raises(AssertionError) as raised:
        search(machine, number, **options)
    notes = "\n".join(raised.value.__notes__)
    assert CHANGED not in notes
    return re.findall(r"state\.(?!teardown|holds)(.*)", notes)


def count_near_copies():
    """The runs in which most steps equal those of the run before. The first runs are mostly zeros."""
    return sum(sum(a == b for a, b in zip(*pair, strict=False)) > 25 for pair in pairwise(RUNS[10:]))


def test_runs_are_independent():
    search(Waiting)
    assert count_near_copies() == 0


@pytest.mark.parametrize(
    ("options", "count"),
    [({}, 40), ({"stateful_step_count": 5}, 40), ({"max_examples": 7}, 7), ({"max_examples": 100}, 100)],
)
def test_a_machine_has_40_runs_unless_it_sets_their_number(options, count):
    search(Waiting, **options)
    assert len(RUNS) == count


def test_a_seed_gives_the_same_search():
    searches = []
    for number in (1, 1, 2):
        printed_steps(Outage, number)
        searches.append(list(RUNS))
    assert searches[0] == searches[1] != searches[2]


@pytest.mark.parametrize("number", range(3))
def test_shrinking_deletes_steps_first_and_merges_waits(number):
    assert len(printed_steps(Outage, number)) == 4
    assert set(RUNS[-1]) == SHORTEST_OUTAGE
    assert len(RUNS) < 120  # Hypothesis' own search needs several hundred.


def test_run_seeds_shrinks_in_the_same_way():
    RUNS.clear()
    with pytest.raises(AssertionError):
        Outage.run_seeds(range(20))
    assert set(RUNS[-1]) == SHORTEST_OUTAGE
    assert len(RUNS) < 120


@pytest.mark.parametrize(
    ("strategy", "fails", "simplest"),
    [
        (st.integers(-90, 5), lambda value: value < -17, -18),
        (st.integers(30, 900), lambda value: value > 411, 412),
        (st.integers(), lambda value: value > 10**6, 10**6 + 1),
        (st.floats(0, 100), lambda value: value > 6.5, 7.0),
        (st.text("abc"), lambda value: "c" in value, "c"),
        (st.lists(st.integers(0, 9)), lambda value: 9 in value, [9]),
        (st.dictionaries(st.text("abc", max_size=1), st.booleans()), lambda value: "c" in value, {"c": False}),
        (st.tuples(st.booleans(), st.booleans()), lambda value: value[1], (False, True)),
    ],
)
def test_an_argument_is_shrunk(strategy, fails, simplest):
    class Machine(Waiting):
        @rule(value=strategy)
        def act(self, value):
            assert not fails(value)

    assert printed_steps(Machine) == [f"act(value={simplest!r})"]


def test_the_arguments_of_initialize_and_the_draws_in_a_rule_are_shrunk():
    class Machine(Waiting):
        @initialize(nodes=st.integers(1, 50))
        def deploy(self, nodes):
            self.nodes = nodes

        @rule(data=st.data())
        def drain(self, data):
            self.steps.append(data.draw(st.integers(0, self.nodes)))
            assert self.steps[-1] < 7

    assert printed_steps(Machine)[0] == "deploy(nodes=7)"
    assert RUNS[-1] == [7]


def test_steps_that_share_a_bundle_are_kept():
    class Machine(Waiting):
        claims = Bundle("claims")

        @rule(target=claims, size=st.integers(0, 9))
        def create(self, size):
            return size

        @rule(size=consumes(claims))
        def delete(self, size):
            assert size < 5

    assert printed_steps(Machine) == ["create(size=5)", "delete(size=claims_0)"]


def test_a_machine_with_one_rule_that_fails_at_the_end_is_shrunk():
    class Machine(Waiting):
        def finish(self):
            assert sum(self.steps) < 80

    assert len(printed_steps(Machine)) == 2
    assert sum(RUNS[-1]) == 80
    assert len(RUNS) < 80


@pytest.mark.parametrize("number", range(4))
def test_a_step_is_deleted_together_with_its_reversal(number):
    class Machine(Waiting):
        is_up = True
        writes = 0

        @rule()
        def toggle(self):
            self.is_up = not self.is_up

        @precondition(lambda self: self.is_up)
        @rule()
        def write(self):
            self.writes += 1

        @invariant()
        def holds(self):
            assert self.is_up or self.writes < 5

    assert printed_steps(Machine, number) == [*["write()"] * 5, "toggle()"]


@pytest.mark.parametrize("number", range(8))
def test_a_step_and_its_reversal_are_deleted_around_a_step_that_is_needed(number):
    class Machine(Waiting):
        is_up = True
        writes = 0

        @rule()
        def toggle(self):
            self.is_up = not self.is_up

        @rule()
        def write(self):
            self.writes += 1
            assert not self.is_up or self.writes < 3

    assert printed_steps(Machine, number) == ["write()"] * 3


@pytest.mark.parametrize("number", range(4))
def test_one_large_float_replaces_several_small_ones(number):
    class Machine(ClusterMachine):
        total = 0

        @rule(seconds=st.floats(0, 10))
        def pass_time(self, seconds):
            self.total += seconds
            assert self.total < 10

    assert printed_steps(Machine, number) == ["pass_time(seconds=10.0)"]


@pytest.mark.parametrize("number", range(3))
@pytest.mark.parametrize(("seconds", "count"), [(170, 3), (350, 6), (590, 10)])
def test_a_long_time_takes_as_few_waits_as_possible(number, seconds, count):
    class Machine(Waiting):
        @invariant()
        def holds(self):
            assert sum(self.steps) < seconds

    assert len(printed_steps(Machine, number)) == count
    assert sum(RUNS[-1]) == seconds


def test_a_failure_that_needs_no_step_has_none():
    class Machine(Waiting):
        @initialize(nodes=st.integers(1, 50))
        def deploy(self, nodes):
            self.nodes = nodes

        def finish(self):
            assert self.nodes < 9

    assert printed_steps(Machine) == ["deploy(nodes=9)"]


def test_a_failure_in_a_precondition_is_shrunk():
    class Machine(Waiting):
        def is_short(self):
            assert sum(self.steps) < 30
            return True

        @precondition(is_short)
        @rule()
        def act(self): ...

    assert printed_steps(Machine) == ["pass_time(seconds=30)"]


def test_a_race_keeps_only_the_latencies_that_matter():
    needed = [("scheduler", "pods"), ("scheduler", "nodes")]

    class Machine(Waiting):
        @invariant()
        def holds(self):
            if (subjects := SUBJECTS.get()) is not None:
                subjects.update([*needed, *((f"kubelet/node-{number}", "pods") for number in range(9))])
            if sum(self.steps) >= 5 and set(needed) <= set(self._timing):
                timings.append(self._timing)
                raise AssertionError

    timings = []
    assert printed_steps(Machine, stateful_step_count=5) == ["pass_time(seconds=5)"]
    assert timings[-1] == dict.fromkeys(needed, 0.01)


def test_the_database_and_reproduce_failure_replay_the_shrunk_run():
    @settings(derandomize=False, database=InMemoryExampleDatabase(), print_blob=True)
    class Machine(Waiting):
        @invariant()
        def holds(self):
            assert sum(self.steps) < 30

    with pytest.raises(AssertionError) as raised:
        Machine.TestCase().runTest()
    RUNS.clear()
    with pytest.raises(AssertionError):
        Machine.TestCase().runTest()
    assert RUNS == [[30], [30]]
    version, blob = re.search(r"@reproduce_failure\('(.*)', b'(.*)'\)", "\n".join(raised.value.__notes__)).groups()
    with pytest.raises(AssertionError):
        search(Machine, decorate=reproduce_failure(version, blob.encode()))
    assert RUNS == [[30]]


def test_a_machine_can_use_target_and_the_phase_explain():
    class Machine(Waiting):
        def finish(self):
            target(sum(self.steps))
            assert sum(self.steps) < 235

    assert len(printed_steps(Machine, stateful_step_count=4, max_examples=200, phases=list(Phase))) == 4


def test_only_the_first_failure_is_reported_unless_the_machine_asks_for_all():
    class Machine(Waiting):
        @invariant()
        def holds(self):
            assert self.steps[:1] != [0]
            assert not self.steps

    assert printed_steps(Machine) == ["pass_time(seconds=0)"]
    with pytest.raises(ExceptionGroup, match="2 distinct failures"):
        search(Machine, report_multiple_bugs=True)


def test_hypothesis_is_unchanged_after_a_search():
    before = [ConjectureRunner.generate_mutations_from, Shrinker.shrink]
    printed_steps(Outage)
    assert [ConjectureRunner.generate_mutations_from, Shrinker.shrink] == before


# -- a changed Hypothesis -------------------------------------------------------------------------------------


class Long(Waiting):
    @invariant()
    def holds(self):
        assert max(self.steps, default=0) < 30


def remove_a_module(monkeypatch):
    monkeypatch.setitem(sys.modules, SHRINKER, None)


def return_a_value(monkeypatch):
    def shrink(self, own=Shrinker.shrink) -> int:
        own(self)
        return self.shrinks

    monkeypatch.setattr(Shrinker, "shrink", shrink)


@pytest.mark.parametrize("change", [remove_a_module, return_a_value])
def test_without_a_name_hypothesis_searches_as_usual_and_a_pass_has_a_warning(monkeypatch, change):
    change(monkeypatch)
    with pytest.warns(UnsupportedVersionWarning, match=CHANGED):
        search(Waiting)
    assert len(RUNS) == 100
    assert count_near_copies() > 30


def change_a_signature(monkeypatch):
    """Only Hypothesis knows the new signature."""
    own = Shrinker.consider_new_nodes

    def consider_new_nodes(self, nodes):
        if sys._getframe(1).f_globals["__name__"] != SHRINKER:
            raise TypeError("missing 1 required positional argument")
        return own(self, nodes)

    monkeypatch.setattr(Shrinker, "consider_new_nodes", consider_new_nodes)


def change_the_choices(monkeypatch):
    monkeypatch.setattr("kubesim.private_names.hypothesis_shrinker._simplest", lambda node: [][0])


@pytest.mark.parametrize("change", [remove_a_module, return_a_value, change_a_signature, change_the_choices])
def test_with_a_changed_hypothesis_a_failure_is_still_shrunk_and_has_a_note(monkeypatch, change):
    change(monkeypatch)
    with pytest.raises(AssertionError, match=CHANGED):
        search(Long, stateful_step_count=5)
    assert RUNS[-1] == [30]


def test_hypothesis_shrinks_a_run_whose_steps_have_another_label(monkeypatch):
    monkeypatch.setattr("kubesim.private_names.hypothesis_shrinker.RULE_LABEL", 1)
    assert printed_steps(Long, stateful_step_count=5) == ["pass_time(seconds=30)"]


def test_the_replaced_methods_can_get_new_parameters(monkeypatch):
    def shrink(self, initial, *arguments):
        self.generate_mutations_from(initial, "new", newer=1)
        self.new_shrinker(initial, *arguments).shrink("new", newer=1)

    monkeypatch.setattr(ConjectureRunner, "shrink", shrink)
    assert printed_steps(Long) == ["pass_time(seconds=30)"]


@pytest.mark.parametrize(
    ("act", "expected"),
    [(lambda: Bundle.do_draw(None, None), AttributeError), (lambda: pytest.skip("mine"), pytest.skip.Exception)],
)
def test_an_error_of_the_test_during_shrinking_is_not_blamed_on_hypothesis(act, expected):
    """Hypothesis ends its search at a skip, and at an error from its own code."""

    class Machine(Waiting):
        @invariant()
        def holds(self):
            if self.steps == [29]:
                act()
            assert max(self.steps, default=0) < 30

    with pytest.raises(expected) as raised:
        search(Machine, stateful_step_count=5)
    assert CHANGED not in "".join(getattr(raised.value, "__notes__", ()))
