"""Plans a case from simulated trial runs: how long each step takes, and which moments the scenario expects.

The trials vary what kubesim cannot know about a real cluster. A moment that moves with that is not expected, and a case
ends before a step whose final state does.
"""

import asyncio
import gc
import math
from collections.abc import Sequence
from contextlib import suppress
from itertools import accumulate, count
from typing import Any, NamedTuple

from msgspec.structs import replace

from kubesim.api.errors import ApiError, NotFoundError
from kubesim.api.resources import DAEMON_SETS, JOBS, REPLICA_SETS, STATEFUL_SETS
from kubesim.client.client import Client
from kubesim.client.observer import RECORDED, Change, Observer
from kubesim.cluster import ADMIN, SimCluster
from kubesim.compare.random_scenarios.case import Case
from kubesim.compare.random_scenarios.moments import Moment, common_moments, moments_of
from kubesim.compare.random_scenarios.state import KINDS, NAMESPACE, state_of
from kubesim.compare.real_cluster.renaming import RenamedTransport
from kubesim.history.compare.settled_state import State as SettledState
from kubesim.history.compare.settled_state import settled_state
from kubesim.kubectl import Kubectl, KubectlError
from kubesim.scenario import Loaded
from kubesim.scenario.setup.nodes import cluster_of, nodes_of
from kubesim.sim import Tasks, run

TRIALS = 6
WATCH_SECONDS = 35  # Longer than the timers of a case, and than a Job's first two backoffs.
REST_SECONDS = 5  # Between the last change of a step and the next step.
CASE_SECONDS_MAX = 75


class Plan(NamedTuple):
    """A case as far as it can be compared."""

    case: Case
    durations_seconds: Sequence[int]  # Of each step.
    moments: Sequence[Moment] = ()


class TrialStep(NamedTuple):
    """One step of one trial."""

    busy_seconds: float  # Until the command had returned and the facts had stopped changing.
    moments: dict[Moment, float]
    state: SettledState  # At its end.


def plan_case(case: Case, loaded: Loaded) -> Plan:
    """Plans a case, of which `loaded` has the nodes and the manifests."""
    watched = run_trial(loaded, case, [WATCH_SECONDS] * len(case.steps), 0)
    durations = [math.ceil(step.busy_seconds) + REST_SECONDS for step in watched]
    planned = case.first_steps(sum(end <= CASE_SECONDS_MAX for end in accumulate(durations)))
    steps = list(zip(*(run_trial(loaded, planned, durations, number) for number in range(TRIALS)), strict=True))
    gc.collect()  # A finished cluster is cyclic garbage, and the command line disables automatic collection.
    is_race = [any(each.state != trials[0].state for each in trials) for trials in steps]
    planned = planned.first_steps([*is_race, True].index(True))
    kept = len(planned.steps)
    if is_race[kept - 1] and case.quota_pods:  # Even the step that applies the workloads depends on a retry.
        return plan_case(case.without_quota(), loaded)
    moments = [moment for trials in steps[:kept] for moment in common_moments([each.moments for each in trials])]
    return Plan(planned, durations[:kept], moments)


def run_trial(loaded: Loaded, case: Case, durations_seconds: Sequence[int], number: int) -> list[TrialStep]:
    """Trial 0 has the default settings. The others shuffle simultaneous events, and add delays.

    They also rotate the nodes' names, because kubesim takes nodes in the order of their names where Kubernetes iterates
    over a map.
    """
    nodes = nodes_of(loaded.scenario)
    names = {node.name: nodes[(index + number) % len(nodes)].name for index, node in enumerate(nodes)}
    options: dict[str, Any] = {"nodes": [replace(node, name=names[node.name]) for node in nodes]}
    if number:
        options["without"] = ["leader-election"]

    async def main() -> list[TrialStep]:
        seed = loaded.scenario.spec.seed + number
        async with cluster_of(loaded.scenario, seed, loaded.folder, **options) as cluster, Tasks("trial") as tasks:
            transport = RenamedTransport(cluster.client.transport, names, NAMESPACE, "random", may_disrupt=True)
            client = Client(transport, "kubectl", credential=ADMIN)
            observer = Observer(cluster.sim, client, [each for each in RECORDED if each.kind in (*KINDS, "Service")])
            tasks.spawn(observer.run(), "observer")
            await observer.wait_synced()
            _add_delays(cluster, number)
            if number == 1 and case.quota_pods:
                tasks.spawn(_trigger_syncs(client, observer), "syncs")
            await asyncio.sleep(number / TRIALS)  # Timers start from timestamps, which have whole seconds.
            kubectl = Kubectl(client, loaded.folder)
            return [
                await _run_step(kubectl, observer, step, line, durations_seconds[step])
                for step, line in enumerate(case.steps)
            ]

    return run(main, permute_seed=number or None)


def _add_delays(cluster: SimCluster, number: int) -> None:
    if number % 2:
        cluster.faults.late_events("controller-manager", 0.02)
    if number % 3 == 2:
        cluster.sim.network.link(cluster.client.name, "apiserver").latency_seconds = 0.1
    if number >= TRIALS // 2:
        cluster.faults.slow("controller-manager", "apiserver", 0.005 * number)


async def _trigger_syncs(client: Client, observer: Observer) -> None:
    """Keeps failed syncs from backing off. A real backoff depends on how many events the work queue has merged."""
    for second in count():
        await asyncio.sleep(1)
        patch = {"metadata": {"annotations": {"kubesim.dev/sync": str(second)}}}
        for resource in (REPLICA_SETS, STATEFUL_SETS, DAEMON_SETS, JOBS):
            for name in [stored.name for stored in observer.latest.get(resource.kind, {}).values()]:
                with suppress(NotFoundError):
                    await client.merge_patch(resource, name, patch, NAMESPACE)


async def _run_step(kubectl: Kubectl, observer: Observer, step: int, line: str, seconds: int) -> TrialStep:
    clock = observer.sim.clock
    began = clock.now()
    timeline = [(0.0, state_of(observer.latest))]

    def note(_: Change) -> None:
        if (state := state_of(observer.latest)) != timeline[-1][1]:
            timeline.append((clock.now() - began, state))

    stop_listening = observer.listen(note, needs_heartbeats=False)
    with suppress(ApiError, KubectlError):  # A command may fail, as long as it does so on both clusters.
        await kubectl.run(line)
    command_seconds = clock.now() - began
    await asyncio.sleep(max(0.0, seconds - command_seconds))
    stop_listening()
    busy_seconds = max(command_seconds, timeline[-1][0])
    return TrialStep(busy_seconds, moments_of(step, timeline, seconds), settled_state(observer.latest))
