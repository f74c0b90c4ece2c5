"""`simulate`: a decorator that makes a test of an operator out of a coroutine function.

    @simulate(operator=WebsiteController, explore="all")
    async def test_website(cluster, sites=Website.strategy()):
        await cluster.apply(*sites)
        await eventually(lambda c: c.all_ready(Website))

What comes out is an ordinary function, for any test framework. It plays the test once without faults, and then with
one fault or order after the other; see `kubesim.testing.faults`.
"""

from __future__ import annotations

import gc
import inspect
import os
import sys
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from functools import wraps
from importlib.metadata import entry_points
from pathlib import Path
from typing import Any, Literal, NamedTuple, NoReturn

import msgspec

from kubesim.api.resources import Resource
from kubesim.api.stored import Object
from kubesim.cluster import NotReachedError
from kubesim.kubectl.manifests import read_manifests
from kubesim.sim import collecting_rarely
from kubesim.sim.clock import computing_seconds
from kubesim.testing.coverage import COVERED, Coverage, coverage_of
from kubesim.testing.custom_kind import CustomKind, crd
from kubesim.testing.drawn import Drawn, drawn_between, with_periodic
from kubesim.testing.ending import compare
from kubesim.testing.errors import BrokenInvariantError, MistakeError
from kubesim.testing.failure_file import FailureFile, asked_for, asked_until, not_reproduced
from kubesim.testing.fault import AGAIN, DRAWS, GROWN, OTHER_AWAY, OTHER_SLOW, Fault, Faults, Seen
from kubesim.testing.faults import GROWING_SECONDS, Exploration, detours, everything
from kubesim.testing.play import LIFE, Baseline, Play, Run, Subject, simpler_lives
from kubesim.testing.programs import program
from kubesim.testing.story import as_text, last_lines
from kubesim.testing.sweep_runs import swept

SEED = 7
SECONDS = 10.0

Test = Callable[..., Awaitable[None]]


def simulate(
    *,
    operator: Callable[..., Any] | str | Sequence[str] = "controller-manager",
    explore: Exploration | Literal["all"] | None = None,
    kinds: Sequence[CustomKind | Object | str | Path] = (),
    rules: Sequence[Object] | str | Path = (),
    keeps: Sequence[Resource] | None = None,
    rests: bool | None = None,
    seconds: float = SECONDS,
    runs: int | None = None,
    examples: int = 3,
    **cluster: Any,
) -> Callable[[Test], Callable[..., None]]:
    """Tests `operator`: a Python command, or what is called with `(sim, client)` or `(client)` and has a `run`.

    `explore` says what may go wrong; "all" tries everything. The search takes `seconds` of real time, or `runs` runs.
    `kinds` are the custom kinds; those that `crd` has made in the test's module are known. `rules` are those of the
    operator's ClusterRole, or its file: then a request that they do not allow fails the test. With `keeps` only objects
    of these kinds may outlive what they were made for; with `rests` nothing may change once the work is done.
    `examples` is how many values each strategy gives. All else are arguments of SimCluster.
    """
    if not isinstance(explore, Exploration) and explore not in ("all", None):
        raise MistakeError(f'`explore` is "all" or families such as faults.late_events(), not {explore!r}')
    exploration = everything() if explore == "all" else explore
    allowed = rules_in(Path(rules)) if isinstance(rules, str | Path) else tuple(rules)
    options = {"seed": SEED, "behavior": "hollow", "without": ["leader-election"], **cluster}

    def decorate(test: Test) -> Callable[..., None]:
        parameters = inspect.signature(test).parameters
        strategies = {name: each.default for name, each in parameters.items() if is_strategy(each.default)}

        @wraps(test)
        def play(*arguments: Any, **fixtures: Any) -> None:
            __tracebackhide__ = True
            if "cluster" not in parameters and not any(each.kind is each.VAR_KEYWORD for each in parameters.values()):
                raise MistakeError(f"it has no parameter `cluster`: write `async def {test.__name__}(cluster)`")
            known = [each if isinstance(each, CustomKind) else crd(each) for each in kinds]
            known = known or [each for each in test.__globals__.values() if isinstance(each, CustomKind)]

            async def body(cluster: Any, **drawn: Any) -> None:
                work: object = test(*arguments, cluster=cluster, **fixtures, **drawn)
                if not inspect.isawaitable(work):
                    raise MistakeError(f"it is no coroutine function: write `async def {test.__name__}(cluster)`")
                await work

            subject = Subject(body, operator_of(operator), known, {**options, **swept()}, allowed, keeps, rests)
            carry_out(id_of(test), Search(subject, exploration, seconds, runs), strategies, examples)

        del play.__wrapped__
        fixtures = [each for name, each in parameters.items() if name != "cluster" and name not in strategies]
        vars(play).update(__signature__=inspect.Signature(fixtures), is_simulated=True)
        return play

    return decorate


def operator_of(given: Callable[..., Any] | str | Sequence[str]) -> Callable[..., Any] | str:
    """A command, or a function without parameters, is a program; another word names a process of the cluster."""
    if callable(given):
        return program(given) if inspect.isfunction(given) and not inspect.signature(given).parameters else given
    if isinstance(given, str):
        is_command = " " in given or given.endswith(".py") or entry_points(group="console_scripts", name=given)
        return program(given) if is_command else given
    if not isinstance(given, list | tuple):
        raise MistakeError(f"`operator` is a class, a function or a command, not a {type(given).__name__}")
    return program(given)


def carry_out(name: str, search: Search, strategies: dict[str, Any], examples: int) -> None:
    """Searches, or plays the one run that `kubesim replay-test` asks for; fails the test or says what it covered."""
    __tracebackhide__ = True
    if (recorded := asked_for(name)) is not None:
        replay(recorded, search, strategies, examples)
        return
    with collecting_rarely():
        failure = search.find(drawn_from(strategies, examples))
    if failure is not None:
        fail(report(name, failure, search.runs), reason_of(failure))
    coverage = search.coverage(name)
    tell = COVERED.get(None)
    if tell is not None or coverage.families or coverage.questions:
        (tell or print)(coverage)


def replay(recorded: FailureFile, search: Search, strategies: dict[str, Any], examples: int) -> None:
    """Replays a failure file. If that run passes, a new search decides whether the operator is fixed.

    A passing run alone proves little: after a change to kubesim or the operator the same faults can miss the bug.
    """
    __tracebackhide__ = True
    replayed = search.play(recorded.faults, recorded.arguments)
    print("\n".join(as_text(line) for line in replayed.run.story.lines() if line.seconds <= asked_until()))
    outcome = replayed.run.failure or replayed.run.difference
    if outcome and describe(outcome) == recorded.reason:
        replayed = replayed._replace(reason=outcome)  # A search may only ask about it, but the file calls it a failure.
    if replayed.reason:
        fail(report(recorded.test, replayed, search.runs), reason_of(replayed))
    notice = not_reproduced(recorded, [step for _, step in replayed.run.steps])
    search = search.with_new_budget()
    with collecting_rarely():
        failure = search.find(drawn_from(strategies, examples))
    if failure is not None:
        found = report(recorded.test, failure, search.runs, file_suffix="-new")
        fail(f"{notice}\nThe test still fails. A new search found:\n{found}", reason_of(failure))
    print(notice)
    print(f"A new search of {search.runs} runs found no failure either.")
    print("If you have not fixed the operator, search again with a higher `seconds` or `runs`.")


def describe(reason: BaseException | str) -> str:
    """The reason of a failure as reports and failure files state it."""
    if isinstance(reason, str):
        return f"it ends otherwise than without faults:\n{reason}"
    text = str(reason) or type(reason).__name__
    return text if isinstance(reason, AssertionError) else f"{type(reason).__name__}: {text}"


def report(name: str, failure: Failure, runs: int, file_suffix: str = "") -> str:
    """What was wrong, with which faults, what happened last, and how to see it again."""
    what = describe(failure.reason)
    lines = [what, f"with {' and '.join(map(str, failure.faults)) or 'no fault at all'}, found in run {runs}"]
    lines += [f"  {key} = {value!r}" for key, value in failure.arguments.items() if key != LIFE]
    lines += ["steps:", *(f"  {number}. {step}" for number, (_, step) in enumerate(failure.run.steps, 1))]
    lines += ["what happened last:", *map(as_text, last_lines(failure.run.story.lines()))]
    recorded = FailureFile(test=name, faults=failure.faults, arguments=dict(failure.arguments), reason=what)
    file = recorded.write(file_suffix)
    if file is not None:
        lines.append(f"play it again: kubesim replay-test {file}")
    return "\n".join(lines)


def fail(text: str, reason: BaseException | None) -> NoReturn:
    """The only frame of ours that pytest shows."""
    raise AssertionError(text) from reason


def reason_of(failure: Failure) -> BaseException | None:
    """The error, if its traceback leads to the operator or the test."""
    reason = failure.reason
    return None if isinstance(reason, str | BrokenInvariantError) else reason


def id_of(test: Test) -> str:
    """The id of a test: pytest's own if it runs, else made of its file and name."""
    running = os.environ.get("PYTEST_CURRENT_TEST", "").rpartition(" ")[0]
    if running:
        return running
    path = Path(test.__code__.co_filename)
    relative = path.relative_to(Path.cwd()) if path.is_relative_to(Path.cwd()) else path
    return f"{relative}::{test.__qualname__.replace('.', '::')}"


def is_strategy(value: object) -> bool:
    """Whether a parameter's default is a strategy of Hypothesis, which is not imported for that."""
    hypothesis = sys.modules.get("hypothesis.strategies")
    return hypothesis is not None and isinstance(value, hypothesis.SearchStrategy)


def drawn_from(strategies: dict[str, Any], count: int) -> list[Arguments]:
    """The same values in every run of the test."""
    if not strategies:
        return [{}]
    from hypothesis import HealthCheck, Phase, given, settings
    from hypothesis import strategies as st

    drawn: list[Arguments] = []

    @settings(
        max_examples=count, derandomize=True, database=None, deadline=None, phases=[Phase.generate],
        suppress_health_check=list(HealthCheck),
    )  # fmt: skip
    @given(st.fixed_dictionaries(strategies))
    def draw(arguments: Arguments) -> None:
        drawn.append(arguments)

    draw()
    return drawn


def rules_in(path: Path) -> tuple[Object, ...]:
    """The rules of all Roles and ClusterRoles in a file."""
    roles = [each.object for each in read_manifests(path) if each.object["kind"] in ("Role", "ClusterRole")]
    return tuple(rule for role in roles for rule in role.get("rules") or ())


# Searches for a run in which an operator fails: first one without faults, then faults, the cheapest first.
#
# Without faults the run must be well, and every run with faults must end as that one does. What differs between two
# runs that draw other random numbers is left out of that comparison. The first failure is shrunk to the fewest faults,
# objects and steps. The search ends when it has computed for `seconds`, or after `runs` runs.

SHRINKING_RUNS_MAX = 40
RUNS_BETWEEN_COLLECTIONS = 20
OTHER_DRAWS = (Fault(DRAWS, 1),)

Arguments = Mapping[str, Any]


class Failure(NamedTuple):
    """A run that failed. `reason` is an error or, if only the end was wrong, how it differs."""

    faults: Faults
    arguments: Arguments
    run: Run
    reason: BaseException | str


class Search:
    """Plays a subject again and again; `runs` counts how often."""

    def __init__(self, subject: Subject, exploration: Exploration | None, seconds: float, runs: int | None) -> None:
        self._subject = subject
        self._exploration = exploration
        self._seconds = seconds
        self._ends_at = computing_seconds() + seconds
        self._runs_max = runs
        self._baselines: dict[str, Baseline] = {}  # By arguments.
        self._tried: list[tuple[Seen, list[Faults]]] = []  # For each example.
        self._questions: dict[str, str] = {}  # By what they are about.
        self.runs = 0

    def with_new_budget(self) -> Search:
        """The same search, with none of its time or runs used."""
        return Search(self._subject, self._exploration, self._seconds, self._runs_max)

    def find(self, examples: Sequence[Arguments]) -> Failure | None:
        """The smallest failure that was found, or None."""
        searches = [self._explore(arguments) for arguments in examples]
        while searches:
            for search in tuple(searches):
                failure = next(search, None)
                if failure is not None and failure.reason:
                    return self._shrunk(failure)
                if failure is None:
                    searches.remove(search)
                if self._is_over():
                    return None
        return None

    def play(self, faults: Sequence[Fault], arguments: Arguments) -> Failure:
        """Plays certain faults, and if they need it the runs without faults to compare with."""
        without = self._without(arguments).run
        if without.failure is not None or not faults:
            return Failure((), arguments, without, without.failure or "")
        return self._with(tuple(faults), arguments)

    def coverage(self, test: str) -> Coverage:
        """What has been tried, and what is left."""
        return coverage_of(
            test, self.runs, self._exploration or Exploration(), self._tried, list(self._questions.values())
        )

    def _explore(self, arguments: Arguments) -> Iterator[Failure]:
        """One run after the other; those that are well have an empty reason."""
        without = self._without(arguments).run
        tried: list[Faults] = []
        self._tried.append((without.seen, tried))
        yield Failure((), arguments, without, without.failure or "")
        if self._exploration is not None:
            for faults in self._exploration.faults_of(without.seen):
                tried.append(faults)
                yield self._with(faults, arguments)

    def _without(self, arguments: Arguments) -> Baseline:
        """The baseline of these arguments. What it shows of the operator's purpose becomes a question."""
        key = repr(arguments)
        if key in self._baselines:
            return self._baselines[key]
        baseline, change = self._learn(arguments)
        if change and not self._subject.is_slow and not baseline.run.is_restless:
            self._subject = self._subject._replace(is_slow=True)  # Its work may only not have been done yet.
            baseline, change = self._learn(arguments)
        run = baseline.run
        if self._subject.rests and change:
            failure = BrokenInvariantError(f"it does not rest; minutes later:\n{change}")
            baseline = baseline._replace(run=run._replace(failure=failure))
        if self._subject.rests is None and (change or run.is_restless):
            what = first_line(change) or "the cluster is never quiet"
            self._questions["rests"] = f"Is it meant to go on when its work is done ({what})? If not: rests=True"
        if run.left:
            self._questions["keeps"] = f"Is {run.left[0].text}, meant to stay? If not: keeps=[]"
        self._baselines[key] = baseline
        return baseline

    def _learn(self, arguments: Arguments) -> tuple[Baseline, str]:
        """Plays without faults, and if that is well once more: to see what is drawn, and what changes long after."""
        run = self._play((), arguments)
        if run.failure is not None or (self._exploration is None and not self._subject.rests):
            return Baseline(run, Drawn()), ""
        other = self._play(OTHER_DRAWS, arguments)
        drawn = with_periodic(drawn_between(run.ending, other.ending), other.ending, other.later)
        return Baseline(run, drawn), compare(other.ending, other.later, Drawn())

    def _with(self, faults: Faults, arguments: Arguments) -> Failure:
        without = self._without(arguments)
        run = self._play(faults, arguments, without)
        others = [fault for fault in faults if fault.verb in (OTHER_AWAY, OTHER_SLOW)]
        if run.difference and others:
            # The test has waited longer, and a schedule has gone on meanwhile: compare with a run that only waits.
            waited = self._play(tuple(msgspec.structs.replace(fault, name="") for fault in others), arguments)
            run = self._play(faults, arguments, without._replace(run=waited))
        reason = run.failure or run.difference
        is_asking = self._exploration is not None and detours.__name__ in self._exploration.asking
        if reason and is_asking and may_be_meant(faults, run, without.run):
            question = f"Is it meant to end otherwise with {faults[0]} ({first_line(str(reason))})?"
            self._questions.setdefault("detours", f"{question} If not: explore=faults.everything() | faults.detours()")
            reason = ""
        elif run.difference and is_asking and self._depends_on_first_size(arguments):
            # The fault may have kept it from seeing the first size. That is a detour, too: judge it without growth.
            return self._with(faults, {**arguments, LIFE: {**arguments.get(LIFE, {}), "grows": False}})
        return Failure(faults, arguments, run, reason)

    def _depends_on_first_size(self, arguments: Arguments) -> bool:
        """Whether an object of the usual life grows, and the operator ends otherwise if it began even smaller."""
        without = self._without(arguments)
        if not without.run.has_usual_life or not arguments.get(LIFE, {}).get("grows", True):
            return False
        sized = [step.number for step in without.run.seen.steps if step.makes_a_size]
        return bool(sized and self._play((Fault(GROWN, sized[0], GROWING_SECONDS),), arguments, without).difference)

    def _shrunk(self, failure: Failure) -> Failure:
        """Leaves out one fault, object or step after the other, as long as it fails."""
        limit = self.runs + SHRINKING_RUNS_MAX
        is_smaller = True
        while is_smaller and self.runs < limit:
            is_smaller = False
            for faults, arguments in smaller(failure):
                found = self.play(faults, arguments)
                if found.reason and type(found.reason) is type(failure.reason):
                    failure = found
                    is_smaller = True
                    break
                if self.runs >= limit:
                    break
        return failure

    def _play(self, faults: Faults, arguments: Arguments, baseline: Baseline | None = None) -> Run:
        self.runs += 1
        if self.runs % RUNS_BETWEEN_COLLECTIONS == 0:
            gc.collect(1)  # A cluster is full of cycles. Between two runs they are all young, and all dead.
        return Play(self._subject, faults, arguments, baseline).run()

    def _is_over(self) -> bool:
        if self._runs_max is not None:
            return self.runs >= self._runs_max
        return computing_seconds() >= self._ends_at


def may_be_meant(faults: Faults, run: Run, without: Run) -> bool:
    """Whether a detour may rightly have led elsewhere: a request that is carried out once, a history that is kept.

    It may not if the operator raises, or leaves nothing of a first object and then makes nothing for the second.
    """
    taken = {fault.verb for fault in faults} & {AGAIN, GROWN}
    if run.failure is not None:
        return bool(taken) and isinstance(run.failure, AssertionError | NotReachedError)
    forgets = taken == {AGAIN} and not without.left and run.ending.keys() < without.ending.keys()
    return bool(taken) and not forgets


def first_line(text: str) -> str:
    """Of a difference or an error."""
    return text.strip().partition("\n")[0]


def smaller(failure: Failure) -> Iterator[tuple[Faults, Arguments]]:
    """The same with one fault less, one item less in one of the test's lists, or less in its usual life."""
    if len(failure.faults) > 1:
        for number in range(len(failure.faults)):
            yield (*failure.faults[:number], *failure.faults[number + 1 :]), failure.arguments
    for name, value in failure.arguments.items():
        if isinstance(value, list) and len(value) > 1:
            for number in range(len(value)):
                yield failure.faults, {**failure.arguments, name: [*value[:number], *value[number + 1 :]]}
    if failure.run.has_usual_life:
        for life in simpler_lives(failure.arguments.get(LIFE) or {}):
            yield from ((faults, {**failure.arguments, LIFE: life}) for faults in earlier(failure.faults))


def earlier(faults: Faults) -> Iterator[Faults]:
    """The same faults, and a lone one also at an earlier write or step: with fewer objects there are fewer of them."""
    yield faults
    if len(faults) == 1:
        (fault,) = faults
        for number in range(fault.number - 1, 0, -1):
            yield (msgspec.structs.replace(fault, number=number),)
