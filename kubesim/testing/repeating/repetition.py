"""Repeats one example: with other seeds in kubesim, and then on the real cluster."""

from __future__ import annotations

import textwrap
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

import pytest

from kubesim.client.kubeconfig import Access
from kubesim.interop.realcluster.drivers import Driver
from kubesim.interop.realcluster.errors import RealClusterError
from kubesim.interop.realcluster.session import Options
from kubesim.plurals import pluralize
from kubesim.private_names.hypothesis import OutOfChoicesError
from kubesim.sim.clock import wall_seconds
from kubesim.testing.counterexamples.naming import slug
from kubesim.testing.repeating.examples import Example, Recorded, steps_in
from kubesim.testing.repeating.needs import Needs
from kubesim.testing.repeating.portable_world import PortableWorld
from kubesim.testing.repeating.real_nodes import NodeLoad, by_test_name
from kubesim.testing.repeating.real_world import RealWorld
from kubesim.testing.repeating.rehearsal import Rehearsal
from kubesim.testing.repeating.reruns import Reruns
from kubesim.testing.repeating.runs import is_timeout, run_of
from kubesim.testing.repeating.steady_example import SECONDS_MAX, SteadySearch
from kubesim.testing.repeating.verdict import Failure, Judgement, Run, default_runs, judge, most_common_failure, tally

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


class Rehearsed(NamedTuple):
    """An example with its simulated runs."""

    example: Example
    printed: list[str]  # By Hypothesis, during the first run.
    first: Run  # The run for which the example was chosen.
    runs: list[Run]
    needs: Needs
    loads: dict[str, NodeLoad]  # Empty if `runs` have the test's own nodes.

    @property
    def share(self) -> float:
        """How often it fails as in its first run."""
        return tally(self.runs, self.first.failure).failed / len(self.runs)


class Repetition:
    """`lines` are the report so far, and `tell` is called with the progress."""

    def __init__(self, item: pytest.Function, reruns: Reruns, target: Target, tell: Callable[[str], None]) -> None:
        self.lines: list[str] = []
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

        def rehearse(seed: int, loads: dict[str, NodeLoad], expected: list[str]) -> tuple[Run, list[str]]:
            run, world, printed = self._run(recorded.example, lambda each: self._simulate(each, seed, loads), expected)
            assert isinstance(world, Rehearsal)
            try:
                needs.add(world)
            except RealClusterError as error:
                raise NotRunError(str(error)) from None
            return run, printed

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
        return Rehearsed(recorded.example, printed, first, runs, needs, loads)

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
        self._reruns.run(self._item, lambda each, _: self._simulate(each, search.seed, loads), call=search.run)
        if search.found is None or search.found == shrunk.example:
            return shrunk
        try:
            other = self._rehearse(Recorded(search.found, search.seed), failure, is_steady=True)
        except NotRunError:
            return shrunk
        if fits and other.share <= shrunk.share:
            return shrunk
        self._show(f"It {flaw}, so this one is used", other)
        return other

    def _run_on_cluster(self, chosen: Rehearsed) -> Judgement:
        target = self._target
        context = target.access.context
        found = chosen.first if chosen.first.failure is not None else None
        seconds = chosen.needs.seconds + SETUP_SECONDS + (30 if chosen.needs.has_cron_jobs else 0)
        runs_max = target.runs or default_runs(judge(found, chosen.runs, []).simulated)
        real: list[Run] = []

        def connect(options: dict[str, Any]) -> RealWorld:
            return RealWorld(target.access, target.options, chosen.needs, options.get("settle", True), self._tell)

        while True:
            number = len(real) + 1
            self._tell(f"run {number} of at most {runs_max} on {context}; it takes about {duration(seconds)}")
            began = wall_seconds()
            run, world, _ = self._run(chosen.example, connect, chosen.printed)
            assert isinstance(world, RealWorld)
            seconds = wall_seconds() - began
            real.append(run)
            judgement = judge(found, chosen.runs, real)
            self.lines.append(f"run {number} on {context} ({duration(seconds)}): {run.result}")
            self._tell(self.lines[-1])
            if judgement.exclusions[-1]:
                self.lines.append(f"  not counted: {judgement.exclusions[-1]}")
            if judgement.verdict.is_difference:
                self.lines += ["  its last events:", *(f"  {line}" for line in world.last_events())]
            if judgement.is_final or number == runs_max:
                return judgement

    def _simulate(self, options: dict[str, Any], seed: int, loads: dict[str, NodeLoad]) -> Rehearsal:
        may_disrupt = self._target.options.allow_disruption
        return Rehearsal(options | {"seed": seed}, self._target.driver, may_disrupt=may_disrupt, loads=loads)

    def _run(
        self, example: Example, open_world: Callable[[dict[str, Any]], PortableWorld], expected: list[str]
    ) -> tuple[Run, PortableWorld, list[str]]:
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
            raise NotRunError("the timeout of pytest-timeout has expired; `--timeout 0` disables it")
        if world.ending is None:
            raise NotRunError(f"its cluster does not start ({error!r})")
        steps = steps_in(expected)
        if isinstance(error, OutOfChoicesError) or (error is None and steps_in(printed)[: len(steps)] != steps):
            return Run(problem="a precondition or a draw led to other steps"), world, printed
        return run_of(error, world), world, printed

    def _show(self, label: str, rehearsed: Rehearsed) -> None:
        if rehearsed.example != Example():
            text = rehearsed.example.describe(self._item.originalname, rehearsed.printed)
            self.lines += textwrap.wrap(f"{label}: {text}", WIDTH, subsequent_indent="  ", break_on_hyphens=False)


def duration(seconds: float) -> str:
    """`80 s` or `7 minutes`."""
    return f"{seconds:.0f} s" if seconds < 150 else f"{seconds / 60:.0f} minutes"
