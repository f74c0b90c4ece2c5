"""Searches for the shortest sequences of disruptions that an application does not survive.

The search is breadth-first, so the first sequence that reveals a mistake is a shortest one. Each sequence runs on a new
cluster with the same seed. A sequence is extended only if its final placement is not symmetric to an earlier one.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial

import msgspec

from kubesim.api.stored import Object
from kubesim.sim import run
from kubesim.testing.applications.installing.selection import is_custom
from kubesim.testing.applications.installing.untested import may_cause_pods
from kubesim.testing.applications.model.findings import Disruption, DisruptionKind, Finding, FindingKind, Report
from kubesim.testing.applications.searching.application import Application, find_workloads
from kubesim.testing.applications.searching.environment import Environment
from kubesim.testing.applications.searching.placement import Placement, Signature, placement_of
from kubesim.testing.applications.searching.trial import Trial, describe_repairs

Disruptions = tuple[Disruption, ...]
# After this many writes, only sequences with a new situation are run. Unlike a time limit, this is deterministic.
WRITES_BUDGET = 10_000


class SearchOptions(msgspec.Struct, frozen=True):
    """What is tried, and what is tolerated."""

    depth: int = 2
    max_downtime_seconds: float = 0.0
    allows_single_replicas: bool = False
    quorums: Mapping[str, int | None] = {}  # By workload: how many Pods have to work; None for a majority.
    is_exhaustive: bool = False

    def tolerates(self, finding: Finding) -> bool:
        """Whether a finding is downtime within the limits."""
        is_allowed = finding.kind is FindingKind.SINGLE_REPLICA and self.allows_single_replicas
        return finding.seconds is not None and (is_allowed or finding.seconds <= self.max_downtime_seconds)


class Search:
    """One search. `objects` are the application's manifests; `on_sequence` is called before each sequence runs."""

    def __init__(
        self,
        environment: Environment,
        objects: Sequence[Object],
        options: SearchOptions,
        on_sequence: Callable[[Disruptions], None] = lambda _: None,
    ) -> None:
        self._environment = environment
        self._has_operators = any(is_custom(obj) and may_cause_pods(obj) for obj in objects)
        self._options = options
        self._on_sequence = on_sequence
        self.application = Application(())
        self._findings: list[Finding] = []
        self._notes: list[str] = []
        self._situations: set[Signature] = set()  # Only used for membership tests.
        self._sequences = 0
        self._skipped = 0
        self._writes = 0
        self._tolerated_seconds = 0.0

    def run(self) -> Report:
        """Returns every occurrence of a mistake. Raises ApplicationError if there is nothing to test."""
        self._on_sequence(())
        initial, has_started = run(self._start)
        if has_started:
            self._explore(initial)
        return Report(
            findings=self._findings,
            workloads=[each.subject for each in self.application.workloads],
            services=[f"Service {key}" for group in self.application.services for key in group.keys],
            nodes=len(initial.nodes),
            zones=len(initial.zones),
            sequences=self._sequences,
            skipped=self._skipped,
            tolerated_seconds=self._tolerated_seconds,
            notes=list(dict.fromkeys([*self._environment.installation.notes, *self.application.notes, *self._notes])),
            assumptions=[*self._environment.assumptions, describe_repairs(self._environment.flags)],
            warnings=list(self.application.warnings),
            untested=list(self._environment.installation.untested),
        )

    async def _start(self) -> tuple[Placement, bool]:
        """Installs the application once, to learn what it consists of and whether it starts."""
        objects = self._environment.installation.objects
        async with self._environment.started() as scenario_run:
            cluster = scenario_run.cluster
            self.application = Application(find_workloads(cluster, objects))
            trial = Trial(scenario_run, self.application)
            findings = await trial.start()
            findings += await trial.inspect(objects, self._options.quorums, has_operators=self._has_operators)
            findings += map(trial.inspector.of_mistake, self._environment.installation.mistakes)
            self.application = trial.application
            for finding in findings:
                self._add(finding)
            return placement_of(cluster), trial.is_complete

    def _explore(self, initial: Placement) -> None:
        frontier: list[tuple[Disruptions, Placement]] = [((), initial)]
        seen = {initial.signature}  # Only used for membership tests.
        for depth in range(1, self._options.depth + 1):
            reached = []
            for sequence in self._extensions(frontier):
                placement = self._try(sequence)
                if placement is not None and placement.signature not in seen:
                    seen.add(placement.signature)
                    reached.append((sequence, placement))
            frontier = reached
            nodes = initial.nodes_of(each for each in self.application.workloads if each.kind != "DaemonSet")
            if depth == 1 < self._options.depth and len(nodes) > 1:  # It counts as longer than one disruption.
                self._try((Disruption(DisruptionKind.NODE_UPGRADE, nodes),))

    def _extensions(self, frontier: list[tuple[Disruptions, Placement]]) -> Iterator[Disruptions]:
        """The sequences that are one disruption longer: first those with a new situation, then the others."""
        familiar = []
        for sequence, placement in frontier:
            for disruption in placement.disruptions(self.application):
                situations = set(placement.situations(self.application, disruption))
                if situations <= self._situations:
                    familiar.append((*sequence, disruption))
                else:
                    self._situations |= situations
                    yield (*sequence, disruption)
        for sequence in familiar:
            if self._options.is_exhaustive or self._writes < WRITES_BUDGET:
                yield sequence
            else:
                self._skipped += 1

    def _try(self, sequence: Disruptions) -> Placement | None:
        """Runs a sequence, and returns the placement in which it ends; None if the application does not recover."""
        self._on_sequence(sequence)
        self._sequences += 1
        return run(partial(self._run_trial, sequence))

    async def _run_trial(self, sequence: Disruptions) -> Placement | None:
        async with self._environment.started() as scenario_run:
            trial = Trial(scenario_run, self.application)
            await trial.start()
            for disruption in sequence[:-1]:
                await trial.disrupt(disruption)
            for finding in await trial.disrupt(sequence[-1]):
                self._add(finding)
            self._notes += trial.inspector.notes
            self._writes += trial.cluster.sim.decisions.revision
            return placement_of(trial.cluster) if trial.is_complete else None

    def _add(self, finding: Finding) -> None:
        if self._options.tolerates(finding):
            self._tolerated_seconds = max(self._tolerated_seconds, finding.seconds or 0)
        else:
            self._findings.append(finding)
