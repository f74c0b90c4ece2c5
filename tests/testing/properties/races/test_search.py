"""The second search, without a cluster: a test fails for certain inputs and latencies."""

import re

import hypothesis
import pytest
from hypothesis import assume, example, given, reproduce_failure, seed, settings
from hypothesis import strategies as st
from hypothesis.database import InMemoryExampleDatabase

from kubesim.testing.properties.races.search import search_twice, timing_of_example
from kubesim.testing.properties.races.timings import SUBJECTS
from tests.seeding import SEED, seeds

pytestmark = pytest.mark.property

PODS = ("controller-manager", "pods")
JOBS = ("controller-manager", "jobs")
BINDINGS = ("scheduler", "writes")
ALL = {PODS, JOBS, BINDINGS, ("scheduler", "pods"), ("kubelet/node-1", "pods"), ("kubelet/node-1", "writes")}


class Property:
    """`runs` has the input and the timing of each example."""

    def __init__(self, fails, subjects=ALL):
        self.fails = fails
        self.subjects = subjects
        self.runs = []

    def search(self, *decorators, **options):
        def run(own):
            @own
            @given(st.integers(0, 3))
            def test(size):
                self.runs.append((size, timing := timing_of_example()))
                assert not self.fails(size, timing)
                if (subjects := SUBJECTS.get()) is not None:
                    subjects.update(self.subjects)

            for decorator in decorators:
                test = decorator(test)
            test()

        has_examples = any(isinstance(each, example) for each in decorators)
        search_twice(run, settings(**options), has_explicit_examples=has_examples)

    def failure(self, *decorators, **options):
        with pytest.raises(AssertionError) as raised:
            self.search(*decorators, **options)
        return "\n".join(raised.value.__notes__)


def test_a_passing_property_gets_ideal_timing_then_each_watch_alone_then_mixtures():
    passing = Property(lambda *_: False)
    passing.search(seed(SEED))
    timings = [timing for _, timing in passing.runs]
    assert timings[:4] == [{}] * 4
    assert timings[4:8] == [{each: 1} for each in sorted(ALL) if each[1] != "writes"]
    assert len(timings) == 4 + 4 + 20


def test_the_second_search_has_at_most_max_examples():
    passing = Property(lambda *_: False)
    passing.search(seed(SEED), max_examples=3)
    assert len(passing.runs) == 3 + 3


def test_a_property_that_uses_no_watch_has_no_second_search():
    passing = Property(lambda *_: False, subjects=())
    passing.search(seed(SEED))
    assert len(passing.runs) == 4


def test_a_discarded_example_does_not_use_up_its_timing():
    picky = Property(lambda size, timing: assume(size == 2) and JOBS in timing)
    picky.failure(seed(SEED), max_examples=8)
    assert picky.runs[-1] == (2, {JOBS: 0.01})


def test_a_timing_with_which_every_example_is_rejected_does_not_end_the_search():
    stuck = Property(lambda _, timing: assume(JOBS not in timing) and PODS in timing)
    stuck.failure(seed(SEED))
    assert stuck.runs[-1] == (0, {PODS: 0.01})
    Property(lambda _, timing: not assume(not timing)).search(seed(SEED), max_examples=2)


def test_an_explicit_example_is_tried_with_each_watch():
    pinned = Property(lambda size, timing: size == 9 and PODS in timing)
    pinned.failure(example(9), seed(SEED))
    assert pinned.runs[-1] == (9, {PODS: 1})


def test_a_seed_gives_the_same_examples():
    first, second = (Property(lambda *_: False) for _ in range(2))
    first.search(seed(SEED))
    second.search(seed(SEED))
    assert first.runs == second.runs


@pytest.mark.parametrize("number", seeds(5))
def test_a_failure_shrinks_to_the_latencies_that_matter(number):
    """A timing gets one valid example. Without `assume`, one seed in about 150 would miss the failure."""
    racing = Property(lambda size, timing: assume(size >= 1) and timing.get(PODS, 0) >= 0.1)
    racing.failure(seed(number))
    assert racing.runs[-1] == (1, {PODS: 0.1})


def test_a_latency_that_only_one_input_needs_is_dropped_by_trying_other_inputs():
    def fails(size, timing):
        has_failed = any(len(each) > 1 and PODS in each for _, each in racing.runs)
        return PODS in timing and (len(timing) > 1 if size < 3 else has_failed and len(timing) == 1)

    racing = Property(fails)
    racing.failure(seed(0))
    assert racing.runs[-1] == (3, {PODS: 0.01})


def test_a_failure_that_needs_no_latency_shrinks_to_ideal_timing():
    calls = []

    def fails(size, timing):
        calls.extend(timing)
        return bool(calls) and size == 3

    rare = Property(fails)
    rare.failure(seed(0))
    assert rare.runs[-1] == (3, {})


def test_reproduce_failure_replays_the_race_at_once():
    racing = Property(lambda size, timing: size >= 1 and PODS in timing)
    blob = re.search(r"@reproduce_failure\('.*?', b'(.*?)'\)", racing.failure(seed(SEED), print_blob=True))[1]
    again = Property(racing.fails)
    with pytest.raises(AssertionError):
        again.search(reproduce_failure(hypothesis.__version__, blob.encode()))
    assert again.runs == [(1, {PODS: 0.01})]


def test_the_database_replays_a_race_even_if_other_watches_are_used_now():
    options = {"database": InMemoryExampleDatabase(), "derandomize": False}
    racing = Property(lambda _, timing: PODS in timing)
    racing.failure(**options)
    again = Property(racing.fails, subjects={("a", "secrets"), JOBS})
    again.failure(**options)
    assert again.runs[4] == (0, {PODS: 0.01})
    fixed = Property(lambda *_: False, subjects={("a", "secrets"), JOBS})
    fixed.search(**options)
    assert {("a", "secrets"): 1} in [timing for _, timing in fixed.runs]


def test_a_property_can_draw_after_its_timing():
    """Hypothesis mutates such an example, and requires that the same first choices are always followed by a draw."""
    timings = []

    def search(own):
        @seed(SEED)
        @own
        @given(st.data())
        def test(data):
            timings.append(timing_of_example())
            for _ in range(3):
                data.draw(st.lists(st.integers(0, 3)))
            if (subjects := SUBJECTS.get()) is not None:
                subjects.update(ALL)

        test()

    search_twice(search, settings(max_examples=30))
    assert all({each: 1} in timings for each in ALL if each[1] != "writes")
