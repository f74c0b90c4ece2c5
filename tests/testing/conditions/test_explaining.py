"""A broken condition shows the values that broke it, and the line of the test."""

import inspect
from functools import partial

import pytest

from kubesim.cluster import NotReachedError
from kubesim.sim import run
from kubesim.testing import always, checked_cluster, eventually, leads_to, never, until
from kubesim.testing.conditions.operands import describe_operands

NUMBERS = [1, 2, 5, 7]


def has_few(numbers, most=2):
    """Has a docstring, and several statements."""
    if not numbers:
        return True
    count = len(numbers)
    return count <= most


class Limit:
    most = 3

    def holds(self):
        return len(NUMBERS) <= self.most


@pytest.mark.parametrize(
    ("declare", "observation"),
    [
        (lambda c: always(lambda c: c.count("pods") == 0), "c.count('pods') was 1 at 0:02.000"),
        (lambda c: never(lambda c: c.pods()), "c.pods() was [default/web] at 0:02.000"),
        (lambda c: eventually(lambda c: c.count("pods") > 1, 5), "c.count('pods') was 1 at 0:05.000"),
        (lambda c: until(lambda c: not c.count("pods"), lambda _: False), "c.count('pods') was 1 at 0:02.000"),
        (lambda c: until(lambda _: True, lambda c: c.count("pods") > 1, 5), "c.count('pods') was 1 at 0:05.000"),
        (lambda c: leads_to(lambda c: c.pods(), lambda c: c.count("pods") > 1, 5), "c.count('pods') was 1 at 0:07.000"),
        (lambda c: c.run_until(lambda: len(c.pods()) > 1, timeout_seconds=5), "len(c.pods()) was 1 at 0:05.000"),
        (lambda c: always(eval("lambda c: not c.pods()")), "the condition was false at 0:02.000"),
    ],
)
def test_a_failure_has_the_value_the_time_and_the_line(declare, observation):
    async def main():
        async with checked_cluster(nodes=0) as cluster:
            loop = cluster.sim.loop
            loop.call_later(2, lambda: loop.create_task(cluster.kubectl.run("run web --image=nginx")))
            if inspect.isawaitable(wait := declare(cluster)):
                await wait
            await cluster.run_for(10)

    with pytest.raises((AssertionError, NotReachedError)) as failure:
        run(main)
    shown, line = failure.value.__notes__
    assert shown == observation
    awaiting = main.__code__.co_firstlineno + 5
    assert line.rpartition("/")[2] in [
        f"test_explaining.py:{number}" for number in (declare.__code__.co_firstlineno, awaiting)
    ]


@pytest.mark.parametrize(
    ("condition", "clauses"),
    [
        (lambda: 0 < len(NUMBERS) < max(NUMBERS) - 4, ["len(NUMBERS) was 4", "max(NUMBERS) - 4 was 3"]),
        (lambda: NUMBERS[0] == 2 and NUMBERS[9], ["NUMBERS[0] was 1"]),
        (lambda: all(each < 3 for each in NUMBERS), ["each was 1, then 2, then 5"]),
        (lambda: min(NUMBERS, key=lambda each: -each) == 1, ["min(NUMBERS, key=lambda each: -each) was 7"]),
        (lambda: not list(range(99)), ["list(range(99)) was [0, 1, 2, 3, 4, 5, ...]"]),
        (lambda: not object(), ["object() was <object object>"]),
        (partial(has_few, NUMBERS), ["numbers was [1, 2, 5, 7]", "count was 4", "most was 2"]),
        (Limit().holds, ["len(NUMBERS) was 4", "self.most was 3"]),
        (bool, []),
    ],
)
def test_the_operands_that_were_evaluated_are_shown(condition, clauses):
    assert describe_operands(condition, result=False) == clauses


def test_a_condition_whose_result_changes_shows_no_values():
    results = [True, False]

    def holds():
        return results.pop()

    assert not holds()
    assert describe_operands(holds, result=False) == []


def test_the_variables_of_a_closure_are_read_but_not_changed():
    calls = 0

    def holds():
        nonlocal calls
        calls += 1
        return calls > 5

    assert describe_operands(holds, result=False) == ["calls was 1"]
    assert calls == 0
