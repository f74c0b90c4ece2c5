"""Replays several scenarios on one cluster, at the same time where they do not disturb each other.

A replay mostly waits. Scenarios run together if they stay in their namespaces and their CPU requests fit. One that
affects the whole cluster or fills its nodes runs alone, after the others.
"""

import asyncio
import io
from collections.abc import Callable, Mapping, Sequence

import msgspec

from kubesim.client.kubeconfig import Access
from kubesim.cluster import NotReachedError
from kubesim.compare.real_cluster.errors import RealClusterError, UnavailableRegistryError, UnsuitableClusterError
from kubesim.compare.real_cluster.interruption import run_uninterrupted
from kubesim.compare.real_cluster.session import Options, Session
from kubesim.compare.real_cluster.settling import Predict
from kubesim.history.narration.events import Line, What
from kubesim.phrases import pluralize
from kubesim.scenario import Loaded, ScenarioError
from kubesim.sim import Simulation, Tasks

STAGGER_SECONDS = 7.0  # Most scenarios act on multiples of ten seconds, and a node starts containers one by one.
SHOWN_STYLES = ("step", "failed")


class Demand(msgspec.Struct, frozen=True):
    """What one replay occupies, and for how long."""

    name: str
    seconds: float
    milli_cpu: int
    runs_alone: bool


class Replayed(msgspec.Struct):
    """Why a scenario has no recordings, or why their times may be wrong."""

    skipped: str = ""  # Why this cluster cannot run it, in a few words.
    refusal: str = ""  # The same in full.
    error: str = ""  # Why its replay was aborted.
    stalls: list[str] = []  # One for each recording whose connection has stalled.


def next_to_start(waiting: Sequence[Demand], running: Sequence[Demand], free_milli_cpu: int) -> Demand | None:
    """The longest waiting replay that can start beside the running ones."""
    ordered = sorted(waiting, key=lambda demand: (demand.runs_alone, -demand.seconds))
    if not running:
        return next(iter(ordered), None)
    if any(demand.runs_alone for demand in running):
        return None
    used = sum(demand.milli_cpu for demand in running)
    for demand in ordered:
        fits = not demand.milli_cpu or not used or used + demand.milli_cpu <= free_milli_cpu
        if fits and not demand.runs_alone:
            return demand
    return None


class Batch:
    """The replays of several scenarios. `tell` receives the progress, each message only once.

    `save` receives each recording as soon as it is complete, with the name of its scenario.
    Without `reports_skips`, the caller reports why a scenario cannot run.
    """

    def __init__(
        self, sim: Simulation, access: Access, options: Options, scenarios: Mapping[str, Loaded],
        tell: Callable[[str], None], save: Callable[[str, bytes], None], predict: Predict | None = None,
        *, reports_skips: bool = True,
    ) -> None:  # fmt: skip
        self._sim = sim
        self._access = access
        self._options = options
        self._scenarios = scenarios
        self._print = tell
        self._save = save
        self._predict = predict
        self._reports_skips = reports_skips
        self._told: set[str] = set()
        self._running: list[Demand] = []
        self._finished = asyncio.Event()
        self._free_milli_cpu = 0
        self._registry_error: UnavailableRegistryError | None = None
        self.results = {name: Replayed() for name in scenarios}

    async def run(self, *, parallel: int, runs: int = 1) -> None:
        """Replays every scenario that the cluster can run. Raises RealClusterError if the cluster cannot be used."""
        waiting = await self._plan()
        total = len(waiting)
        tasks = Tasks("batch")
        try:
            while (waiting or self._running) and self._registry_error is None:
                demand = next_to_start(waiting, self._running, self._free_milli_cpu)
                if demand is None or len(self._running) >= parallel:
                    self._finished.clear()
                    await self._finished.wait()
                    continue
                waiting.remove(demand)
                self._running.append(demand)
                minutes = pluralize(round(demand.seconds * runs / 60) + 1, "minute")
                self._print(f"[{total - len(waiting)}/{total}] {demand.name}: starting; it takes about {minutes}")
                tasks.spawn(self._replay(demand, runs), demand.name)
                await asyncio.sleep(STAGGER_SECONDS)
        finally:
            await run_uninterrupted(tasks.stop())  # Each replay cleans up.
        if self._registry_error is not None:
            raise self._registry_error

    async def _plan(self) -> list[Demand]:
        """Checks all scenarios and pulls their images, before the first one starts."""
        demands = []
        planned = []
        async with Session(self._sim, self._access, self._options, self._tell_once) as session:
            await session.clean_leftovers()
            for name, loaded in self._scenarios.items():
                plan = await session.plan(loaded)
                try:
                    await session.check(plan)
                except UnsuitableClusterError as error:
                    self.results[name].skipped = error.summary
                    self.results[name].refusal = str(error)
                    if self._reports_skips:
                        self._print(f"{name}: skipped: {error}")
                    continue
                planned.append((loaded, plan))
                spec = loaded.scenario.spec
                runs_alone = bool(plan.disrupts) or spec.replay.free_cpu is not None
                demands.append(Demand(name, spec.until, plan.milli_cpu, runs_alone))
                self._free_milli_cpu = sum(node.free_milli_cpu for node in plan.real_nodes if node.is_schedulable)
            if len(planned) > 1:  # A single replay pulls its images itself.
                await session.pull_in_advance(planned)
        return demands

    async def _replay(self, demand: Demand, runs: int) -> None:
        result = self.results[demand.name]
        try:
            for _ in range(runs):
                self._save(demand.name, await self._record(demand.name))
            self._print(f"{demand.name}: finished")
        except UnavailableRegistryError as error:
            self._registry_error = error
        except (RealClusterError, ScenarioError, NotReachedError) as error:
            result.error = str(error)
            self._print(f"{demand.name}: aborted: {error}")
        finally:
            self._running.remove(demand)
            self._finished.set()

    async def _record(self, name: str) -> bytes:
        def show(line: Line) -> None:
            if line.style in SHOWN_STYLES or line.type is What.FAULT:
                self._print(f"{name}: at {line.seconds:.0f} s: {line.text}")

        # Each replay has a separate trace, because a recording includes the faults in it.
        sim = Simulation(int(self._sim.chance.uid().replace("-", ""), 16))
        sim.clock = self._sim.clock.of_a_machine()
        loaded = self._scenarios[name]
        recording = io.BytesIO()
        async with Session(sim, self._access, self._options, self._tell_once) as session:
            await session.retry_failed_cleanups()
            plan = await session.plan(loaded)
            await session.check(plan)
            for note in (*plan.warnings, *plan.adaptations):
                self._tell_once(f"{name}: {note}")
            await session.play(loaded, plan, show, trace_to=recording, predict=self._predict)
        if session.stall:
            self.results[name].stalls.append(session.stall)
        return recording.getvalue()

    def _tell_once(self, text: str) -> None:
        if text not in self._told:
            self._told.add(text)
            self._print(text)
