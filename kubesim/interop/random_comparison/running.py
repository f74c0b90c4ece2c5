"""Runs the steps of a case on a real or a simulated cluster, and lets the cluster settle after each one.

Steps have no fixed times, so a slow cluster only takes longer. A real step ends early once it matches the prediction.
"""

from __future__ import annotations

import asyncio
import gc
from collections.abc import Sequence

from msgspec.structs import replace

from kubesim.api.errors import ApiError
from kubesim.api.stored import Object
from kubesim.client.client import Client
from kubesim.client.observer import RECORDED, Change, Observer
from kubesim.cluster import ADMIN
from kubesim.interop.random_comparison.prediction import Prediction, StepResult, differences, predict
from kubesim.interop.random_comparison.state import KINDS, NAMESPACE, objects_of, state_of
from kubesim.interop.realcluster.renaming import RenamedTransport
from kubesim.kubectl import Kubectl, KubectlError
from kubesim.lessons.scenario import Loaded
from kubesim.lessons.scenario.nodes import cluster_of, nodes_of
from kubesim.lessons.scenario.staged_run import Stage
from kubesim.scheduler import SchedulerConfiguration
from kubesim.scheduler.config.configuration import Profile
from kubesim.sim import Tasks, run

MATCH_QUIET_SECONDS = 2.0  # Longer than the Job controller's batching, and than minReadySeconds in the cases.
CAREFUL_QUIET_SECONDS = 5.0
QUIET_SECONDS = 15.0  # Longer than the scheduler's maximum back-off.
STEP_SECONDS_MAX = 180.0


class UnsettledError(Exception):
    """A cluster was still changing, or a Pod still starting or stopping, at the time limit of a step."""


class StepRunner:
    """Runs commands on one cluster."""

    def __init__(self, client: Client, observer: Observer, loaded: Loaded) -> None:
        self._observer = observer
        self._clock = observer.sim.clock
        self._kubectl = Kubectl(client, loaded.folder)
        self._changed_at = 0.0
        observer.listen(self._on_change)

    async def run(self, line: str, prediction: Prediction | None = None, match_quiet_seconds: float = 0) -> StepResult:
        """Runs a command and waits until nothing changes. A state that matches the prediction needs less quiet time."""
        began = self._clock.now()
        error = await self._run_command(line)
        self._changed_at = returned = self._clock.now()
        while self._clock.now() - returned < STEP_SECONDS_MAX:
            changed_at = self._changed_at
            state = state_of(self._observer.latest)
            matches = prediction is not None and not differences(prediction, error, state)
            due = changed_at + (match_quiet_seconds if matches else QUIET_SECONDS)
            if self._clock.now() >= due and not self._pods_in_transition():
                return StepResult(error, state, changed_at - began)
            await asyncio.sleep(QUIET_SECONDS if prediction is None else match_quiet_seconds / 4)
        waiting = "".join(f"; Pod {pod} is still starting or stopping" for pod in self._pods_in_transition()[:1])
        raise UnsettledError(f"not settled {STEP_SECONDS_MAX:g} s after `kubectl {line}`{waiting}")

    async def _run_command(self, line: str) -> str:
        try:
            await self._kubectl.run(line, warn=lambda _: None)  # Generated steps may undo a paused rollout.
        except (ApiError, KubectlError) as error:
            return str(error)
        return ""

    def _on_change(self, change: Change) -> None:
        if change.kind in KINDS and change.new.namespace == NAMESPACE:
            self._changed_at = self._clock.now()

    def _pods_in_transition(self) -> list[str]:
        return [pod.name for pod in objects_of(self._observer.latest, "Pod") if _waits_for_kubelet(pod.object)]


def _waits_for_kubelet(pod: Object) -> bool:
    is_starting = pod.get("status", {}).get("phase") == "Pending"
    return bool(pod["spec"].get("nodeName")) and (is_starting or "deletionTimestamp" in pod["metadata"])


def commands_of(loaded: Loaded) -> list[str]:
    """The command of each step."""
    return [step.kubectl[0] for step in loaded.scenario.spec.steps]


async def run_predicted(
    stage: Stage, loaded: Loaded, predictions: Sequence[Prediction], *, careful: bool
) -> list[StepResult]:
    """Runs the predicted steps, up to and including the first that differs. `careful` waits longer after each."""
    runner = StepRunner(stage.client, stage.observer, loaded)
    results = []
    for line, prediction in zip(commands_of(loaded), predictions, strict=False):
        result = await runner.run(line, prediction, CAREFUL_QUIET_SECONDS if careful else MATCH_QUIET_SECONDS)
        results.append(result)
        if differences(prediction, result.error, result.state):
            break
    return results


def simulate(loaded: Loaded, runs: int) -> list[Prediction]:
    """Predicts the steps from several simulated runs, of which the first has the default settings."""
    predictions = predict([_simulate_once(loaded, number) for number in range(runs)])
    gc.collect()  # A finished cluster is cyclic garbage, and the command line disables automatic collection.
    return predictions


def _simulate_once(loaded: Loaded, number: int) -> list[StepResult]:
    """Later runs vary what kubesim cannot know about a real cluster.

    They shuffle simultaneous events, and delay kubectl's requests and the controllers' caches. They place Pods on any
    feasible node, because a real scheduler's scores depend on the Pods of other namespaces. They also rotate the nodes'
    names, because kubesim takes nodes in the order of their names where Kubernetes iterates over a map.
    """
    nodes = nodes_of(loaded.scenario)
    names = {node.name: nodes[(index + number) % len(nodes)].name for index, node in enumerate(nodes)}
    options: dict[str, object] = {"nodes": [replace(node, name=names[node.name]) for node in nodes]}
    if number:
        options |= {"scheduler": _scheduler_without_scores(), "without": ["leader-election"]}

    async def main() -> list[StepResult]:
        seed = loaded.scenario.spec.seed + number
        async with cluster_of(loaded.scenario, seed, loaded.folder, **options) as cluster, Tasks("stage") as tasks:
            transport = RenamedTransport(cluster.client.transport, names, NAMESPACE, "random", may_disrupt=True)
            client = Client(transport, "kubectl", credential=ADMIN)
            observer = Observer(cluster.sim, client, [resource for resource in RECORDED if resource.kind in KINDS])
            tasks.spawn(observer.run(), "observer")
            await observer.wait_synced()
            if number % 2:
                cluster.faults.late_events("controller-manager", 0.02)
            if number % 4 >= 2:
                cluster.sim.network.link(cluster.client.name, "apiserver").latency_seconds = 0.1
            runner = StepRunner(client, observer, loaded)
            return [await runner.run(line) for line in commands_of(loaded)]

    return run(main, permute_seed=number or None)


def _scheduler_without_scores() -> SchedulerConfiguration:
    plugins = tuple(replace(plugin, weight=0) for plugin in Profile().plugins)
    return SchedulerConfiguration(profiles=(Profile(plugins=plugins),))
