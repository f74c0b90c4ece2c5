"""Repeats one example: with other seeds in kubesim, and then on the real cluster."""

import textwrap
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any, NamedTuple

import pytest

from kubesim.client.kubeconfig import Access
from kubesim.compare.real_cluster.drivers import Driver
from kubesim.compare.real_cluster.errors import RealClusterError
from kubesim.compare.real_cluster.session import Options
from kubesim.phrases import format_duration, pluralize
from kubesim.private_names.hypothesis import OutOfChoicesError
from kubesim.sim.clock import wall_seconds
from kubesim.testing.properties.counterexamples.naming import slug
from kubesim.testing.properties.races.timings import Timing
from kubesim.testing.repeating.examples import Example, Recorded, steps_in
from kubesim.testing.repeating.needs import Needs
from kubesim.testing.repeating.portable_world import PortableWorld
from kubesim.testing.repeating.races import Expected, SavedRehearsal, find_race
from kubesim.testing.repeating.real_nodes import NodeLoad, by_test_name
from kubesim.testing.repeating.real_world import RealWorld
from kubesim.testing.repeating.rehearsal import Rehearsal, Setting
from kubesim.testing.repeating.reruns import Reruns
from kubesim.testing.repeating.runs import is_timeout, run_of
from kubesim.testing.repeating.steady_example import SECONDS_MAX, SteadySearch
from kubesim.testing.repeating.verdict import (
    DEFAULT_RUNS,
    Failure,
    Judgement,
    Run,
    default_runs,
    judge,
    most_common_failure,
    reproduces,
    tally,
    why_undecidable,
)

FIRST_SEED = 1000
STEADY_SHARE = 0.9  # With 18 of 20 runs, three real runs can show a difference.
SETUP_SECONDS = 15
WIDTH = 116


class Target(NamedTuple):
    """The real cluster, and how often each side runs."""

    access: Access
    options: Options
    driver: Driver
    seeds: int
    runs: int | None  # The most runs on the real cluster, if the user has chosen.
    loads: Sequence[NodeLoad] = ()
    other_version: str = ""  # The cluster's version, if kubesim simulates another release.


class NotRunError(Exception):
    """The example cannot run on the real cluster. `place` is the line that is the cause, if there is one."""

    def __init__(self, reason: str, place: str = "") -> None:
        super().__init__(reason)
        self.place = place


class ExpiredError(NotRunError):
    """The timeout of pytest-timeout has expired. It expires only once, so further runs would have no limit."""


class Rehearsed(NamedTuple):
    """An example with its simulated runs."""

    example: Example
    printed: list[str]  # By Hypothesis, during the first run.
    first: Run  # The run for which the example was chosen.
    runs: list[Run]
    needs: Needs
    loads: dict[str, NodeLoad]  # Empty if `runs` have the test's own nodes.
    timing: Timing  # Of all these runs.

    @property
    def share(self) -> float:
        """How often it fails as in its first run."""
        return tally(self.runs, self.first.failure).failed / len(self.runs)

    @property
    def found(self) -> Run | None:
        """The first run, if it fails."""
        return None if self.first.failure is None else self.first


class Outcome(NamedTuple):
    """One run of an example."""

    run: Run
    world: PortableWorld
    printed: list[str]  # By Hypothesis.
    error: BaseException | None


class Repetition:
    """`lines` are the report so far, `notes` follow the verdict, and `tell` is called with the progress."""

    def __init__(self, item: pytest.Function, reruns: Reruns, target: Target, tell: Callable[[str], None]) -> None:
        self.lines: list[str] = []
        self.notes: list[str] = []
        self._item = item
        self._reruns = reruns
        self._target = target
        self._tell = tell

    def run(self, recorded: Recorded, failure: Failure | None) -> Judgement:
        """`failure` is that of the search. Raises NotRunError, or KeyboardInterrupt after the cleanup."""
        self._tell(f"repeating it in kubesim with {pluralize(self._target.seeds, 'other seed')}")
        chosen = self._rehearse(recorded, failure)
        self._show("example" if failure or recorded.example == Example() else "busiest example", chosen)
        if chosen.first.failure is not None and chosen.example != Example():
            chosen = self._prefer_steady(chosen, chosen.first.failure)
        seeded = {recorded.seed: chosen.first} if failure else dict(enumerate(chosen.runs, FIRST_SEED))
        if shown := most_common_failure(list(seeded.values())):
            seed = next(seed for seed, run in seeded.items() if run.failure is shown)
            self.lines.append(f"in kubesim{'' if failure else f', with seed={seed}'}: {shown.message}")
        return self._run_on_cluster(chosen)

    def _rehearse(self, recorded: Recorded, failure: Failure | None, *, is_steady: bool = False) -> Rehearsed:
        """The search ran on the test's own nodes, and that for a steady example on nodes like the real ones."""
        needs = Needs(slug(self._item.name.removeprefix("test_"))[:40].strip("-"))
        rehearse = partial(self._rehearse_once, recorded, needs)
        first, printed = rehearse(recorded.seed, {}, [])
        loads = {}
        if not needs.fills_nodes and len(needs.nodes) == len(self._target.loads):
            loads = by_test_name(self._target.loads, {operation.node for operation in needs.faults})
        if is_steady:
            first, printed = rehearse(recorded.seed, loads, [])
        is_same = failure.is_like(first.failure) if failure and first.failure else failure is first.failure
        if first.problem or not is_same:
            result = first.problem or first.result
            raise NotRunError(f"its result changes when kubesim repeats it with the limits of a real run ({result})")
        runs = [rehearse(FIRST_SEED + number, loads, printed)[0] for number in range(self._target.seeds)]
        return Rehearsed(recorded.example, printed, first, runs, needs, loads, recorded.timing)

    def _rehearse_once(
        self, recorded: Recorded, needs: Needs, seed: int, loads: dict[str, NodeLoad], expected: list[str]
    ) -> tuple[Run, list[str]]:
        open_world = partial(self._simulate, Setting(seed, loads, recorded.timing))
        run, world, printed, _ = self._run(recorded.example, open_world, expected)
        assert isinstance(world, Rehearsal)
        try:
            needs.add(world)
        except RealClusterError as error:
            raise NotRunError(str(error)) from None
        return run, printed

    def _prefer_steady(self, shrunk: Rehearsed, failure: Failure) -> Rehearsed:
        """Replaces an example that depends on chance, or in which a state machine has drawn another number of nodes."""
        nodes = len(shrunk.needs.nodes)
        fits = shrunk.example.machine is None or nodes == len(self._target.loads)
        if fits and shrunk.share >= STEADY_SHARE:
            return shrunk
        flaw = f"fails in only {tally(shrunk.runs, failure)} in kubesim" if fits else f"has {pluralize(nodes, 'node')}"
        self._tell(f"it {flaw}; searching up to {SECONDS_MAX} s for a better example")
        loads = shrunk.loads if fits else by_test_name(self._target.loads, ())
        search = SteadySearch(self._item, shrunk.example.machine, failure)

        def open_world(options: dict[str, Any], _: type | None) -> Rehearsal:
            return self._simulate(Setting(search.seed, loads, shrunk.timing), options)

        self._reruns.run(self._item, open_world, call=search.run)
        if search.found is None or search.found == shrunk.example:
            return shrunk
        try:
            other = self._rehearse(Recorded(search.found, search.seed, shrunk.timing), failure, is_steady=True)
        except NotRunError:
            return shrunk
        is_merely_slow = other.first.ending.is_slow and not shrunk.first.ending.is_slow
        if is_merely_slow or (fits and other.share <= shrunk.share):
            return shrunk
        self._show(f"It {flaw}, so this one is used", other)
        return other

    def _run_on_cluster(self, chosen: Rehearsed) -> Judgement:
        target = self._target
        context = target.access.context
        seconds = chosen.needs.seconds + SETUP_SECONDS + (30 if chosen.needs.has_cron_jobs else 0)
        real: list[Run] = []
        if undecidable := why_undecidable(chosen.found, chosen.runs):
            self._tell(f"a real run will probably not decide: {undecidable}")

        def connect(options: dict[str, Any]) -> RealWorld:
            return RealWorld(target.access, target.options, chosen.needs, options.get("settle", True), self._tell)

        while True:
            number = len(real) + 1
            estimate = format_duration(seconds)
            self._tell(f"run {number} of at most {self._runs_max(chosen)} on {context}; it takes about {estimate}")
            began = wall_seconds()
            run, world, *_ = self._run(chosen.example, connect, chosen.printed)
            assert isinstance(world, RealWorld)
            seconds = wall_seconds() - began
            real.append(run)
            self._report(f"run {number} on {context} ({format_duration(seconds)}): {run.result}")
            below_run = len(self.lines)
            self._note_failed_pulls(chosen.needs, world.activity.missing_images)
            judgement = judge(chosen.found or self._search_race(chosen, real), chosen.runs, real)
            if exclusion := judgement.exclusions[-1]:
                self.lines.insert(below_run, f"  not counted: {exclusion}")
            if judgement.verdict.is_difference:
                self.lines += ["  its last events:", *(f"  {line}" for line in world.last_events())]
            if judgement.is_final:
                return judgement
            if target.runs is None and undecidable:
                self.notes.append("Further real runs would probably end in the same way; --kubesim-runs N tries them.")
                return judgement
            if number >= self._runs_max(chosen):
                return judgement

    def _runs_max(self, chosen: Rehearsed) -> int:
        if self._target.runs is not None:
            return self._target.runs
        if why_undecidable(chosen.found, chosen.runs):
            return 1
        if chosen.first.ending.delay:  # No number of passing runs would decide.
            return DEFAULT_RUNS
        return default_runs(judge(chosen.found, chosen.runs, []).simulated)

    def _note_failed_pulls(self, needs: Needs, missing: Sequence[str]) -> None:
        """Names the images that only the real cluster could not pull, such as private ones."""
        if images := [image for image in missing if image in needs.pulled_images]:
            needs.pulled_images.difference_update(images)  # Each is reported once.
            context = self._target.access.context
            self.notes.append(f"{context} could not pull {', '.join(images)}, unlike kubesim, so the runs may differ.")

    def _search_race(self, chosen: Rehearsed, real: Sequence[Run]) -> Run | None:
        """A run with latencies that fails like the last real run, if that failure is new and no seed has failed."""
        *earlier, last = real
        is_new = last.failure is not None and not any(each.fails_as(last.failure) for each in earlier)
        if not is_new or not chosen.needs.subjects or most_common_failure(chosen.runs):
            return None
        self._tell("searching for a race in kubesim")
        races: list[Outcome] = []

        def is_reproduced(setting: Setting) -> bool:
            try:
                outcome = self._run(chosen.example, partial(self._simulate, setting), chosen.printed)
            except ExpiredError:
                raise
            except NotRunError:  # With the latencies, the test has done something that a real run does not offer.
                return False
            if is_same := reproduces(outcome.run, last):
                races.append(outcome)
            return is_same

        try:
            if (setting := find_race(chosen.needs.subjects, chosen.loads, is_reproduced)) is None:
                self.notes.append("A search for a race in kubesim has not reproduced this failure.")
                return None
            return self._save_race(chosen, setting, races[-1])
        except NotRunError as reason:
            self.notes.append(f"The search for a race is incomplete: {reason}.")
            return None

    def _save_race(self, chosen: Rehearsed, setting: Setting, race: Outcome) -> Run:
        assert race.error is not None
        expected = Expected(self._item.function, race.error, chosen.example.machine, self._item.name.partition("[")[2])
        open_world = partial(self._simulate, setting, kind=partial(SavedRehearsal, expected=expected))
        again, world, *_ = self._run(chosen.example, open_world, chosen.printed)
        assert isinstance(world, SavedRehearsal)
        self.lines.append(
            f"in kubesim, with seed={setting.seed}{' and a delay' if setting.timing else ''}: {race.run.result}"
        )
        self.notes += world.saved.splitlines() if again.fails_as(race.run.failure) else ()
        return race.run

    def _simulate(
        self, setting: Setting, options: dict[str, Any], kind: Callable[..., Rehearsal] = Rehearsal
    ) -> Rehearsal:
        return kind(options, self._target.driver, setting, may_disrupt=self._target.options.allow_disruption)

    def _run(
        self, example: Example, open_world: Callable[[dict[str, Any]], PortableWorld], expected: list[str]
    ) -> Outcome:
        """Runs the example once. `expected` is what Hypothesis printed during its first run."""
        worlds: list[PortableWorld] = []
        printed: list[str] = []

        def open_once(options: dict[str, Any], _: type | None) -> PortableWorld:
            if worlds:
                worlds[0].refuse("it uses more than one cluster")
            worlds.append(open_world(options))
            return worlds[0]

        def call(run_test: Callable[[], None]) -> None:
            run_test() if example == Example() else example.run(self._item, printed)

        error = self._reruns.run(self._item, open_once, call=call).error
        if not worlds:
            raise NotRunError(f"it cannot be run again ({error!r})")
        world = worlds[0]
        if isinstance(world, RealWorld) and world.is_interrupted:
            raise KeyboardInterrupt
        if world.refusal:
            raise NotRunError(world.refusal, world.refused_at)
        if error is not None and is_timeout(error):
            raise ExpiredError("the timeout of pytest-timeout has expired; `--timeout 0` disables it")
        if world.ending is None:
            raise NotRunError(f"its cluster does not start ({error!r})")
        steps = steps_in(expected)
        if isinstance(error, OutOfChoicesError) or (error is None and steps_in(printed)[: len(steps)] != steps):
            return Outcome(Run(problem="a precondition or a draw led to other steps"), world, printed, error)
        return Outcome(run_of(error, world), world, printed, error)

    def _report(self, line: str) -> None:
        self.lines.append(line)
        self._tell(line)

    def _show(self, label: str, rehearsed: Rehearsed) -> None:
        if rehearsed.example != Example():
            text = rehearsed.example.describe(self._item.originalname, rehearsed.printed)
            self.lines += textwrap.wrap(f"{label}: {text}", WIDTH, subsequent_indent="  ", break_on_hyphens=False)
