"""Runs a scenario on a real cluster, with what that does differently: its traffic, and the node of a Pod."""

import asyncio
import math
from collections.abc import Awaitable, Callable, Sequence

from kubesim.compare.real_cluster.in_pod.client import ClientPod, RealLoad, RunView
from kubesim.compare.real_cluster.in_pod.senders import service_of, traffic_of
from kubesim.compare.real_cluster.plan import Plan
from kubesim.compare.real_cluster.stage import RealStage
from kubesim.history.narration.events import Line
from kubesim.history.recording import Change, Lines
from kubesim.scenario import Loaded, ScenarioError
from kubesim.scenario.judging.traffic_report import ONLY_STAND_INS, BaseLoad, describe_answers
from kubesim.scenario.running.staged_run import StagedRun
from kubesim.scenario.setup.pod_nodes import PodNodeError, PodNodes, PodReference, node_among
from kubesim.scenario.spec.schema import Fault, Spec, Step, Traffic
from kubesim.sim import Tasks
from kubesim.sim.doubts import Doubt

INSTANT_SECONDS = 0.001
HEAD_START_SECONDS = 2.0  # kube-proxy needs up to a second to add a new Service's endpoints.


class RealRun(StagedRun):
    """One replay. Call `prepare_traffic` before `play`."""

    records_requests = True

    def __init__(
        self, loaded: Loaded, plan: Plan, tell: Callable[[Line], None], stage: RealStage,
        inject: Callable[[Fault], Awaitable[None]], *, trace_to: Lines | None, everything: bool,
    ) -> None:  # fmt: skip
        super().__init__(loaded, tell, stage, inject, trace_to=trace_to, everything=everything)
        self._plan = plan
        self._pod_nodes = PodNodes(self._find_node)
        self._real_loads: list[RealLoad] = []
        self._labels: dict[str, dict[str, str]] = {}
        self._needs_head_start: list[RealLoad] = []
        self._planned_max = math.inf  # The scenario's time stops here until a step begins.

    async def prepare_traffic(
        self, pod_named: Callable[[str], ClientPod], real_namespace: Callable[[str], str]
    ) -> None:
        """Starts the client Pods, which then wait for their loads to begin."""
        spec = self.scenario.spec
        senders = self._plan.programs.senders
        view = RunView(lambda: self.now, self._planned_now, self._labels)
        for traffic in traffic_of(self.loaded):
            if spec.counterexample is None:
                load = RealLoad(traffic, spec.until, pod_named(traffic.name), view)
            else:
                load = RealLoad(until_the_end(traffic, spec), math.inf, pod_named(traffic.name), view)
            self._real_loads.append(load)
            load.skipped = senders.skipped.get(traffic.name, "")
            if not load.skipped and (service := service_of(self.loaded, traffic)):
                await load.prepare(
                    senders.nodes[traffic.name], f"{service.name}.{real_namespace(service.namespace)}.svc"
                )
        if spec.counterexample is not None:
            self._needs_head_start = [load for load in self._real_loads if not load.skipped]

    def _loads(self) -> Sequence[BaseLoad]:
        self._recording.callback(self.stage.observer.listen(self._note_labels, needs_heartbeats=False))
        return self._real_loads

    def _note_labels(self, change: Change) -> None:
        if change.kind == "Pod":
            self._labels[change.new.name] = change.new.object["metadata"].get("labels") or {}

    def _count(self, load: BaseLoad) -> None:
        if problem := self._client_problem(load):
            self.narrator.say("", problem, "warning")
            if load.traffic.has_expectations:
                self.stage.sim.trace.doubts.add(Doubt(problem, "repeat the run when its client works"))
        for index in sorted(load.unknown_answers):
            what = describe_answers(load.traffic.answers[index])
            self.narrator.say(load.actor, f"not checked: the requests that are {what}; {ONLY_STAND_INS}", "warning")
        super()._count(load)

    def client_problems(self) -> list[str]:
        """The loads whose clients have failed so far."""
        return list(filter(None, map(self._client_problem, self._real_loads)))

    def _client_problem(self, load: BaseLoad) -> str:
        """The plan has reported the loads that it skips."""
        has_failed = load.skipped and load.traffic.name in self._plan.programs.senders.nodes
        return f"the traffic {load.traffic.name} is skipped: {load.skipped}" if has_failed else ""

    def _planned_now(self) -> float:
        return min(self.now - self._delay_seconds, self._planned_max)

    async def _wait_until(self, due: float, number: int) -> None:
        self._planned_max = due - self._delay_seconds - INSTANT_SECONDS
        await super()._wait_until(due, number)
        if number < len(self.scenario.spec.steps):
            await self._let_loads_begin(self.scenario.spec.steps[number].at or 0)
        self._planned_max = math.inf

    async def _take(self, number: int, step: Step, tasks: Tasks) -> str:
        """Resolves the fault's target first, because a recording has its faults in its steps."""
        try:
            fault = self._pod_nodes.resolve(step.fault) if step.fault else None
        except PodNodeError as reason:
            where = self.loaded.locate("spec", "steps", number, "fault")
            raise ScenarioError(f"{where}: steps.{number}.fault: {reason}") from None
        if self.scenario.spec.counterexample is not None:  # Its test has started each later load after this step.
            self._planned_max = (step.at or 0) + INSTANT_SECONDS
        error = await super()._take(number, step.model_copy(update={"fault": fault}), tasks)
        self._planned_max = math.inf
        return error

    async def _let_loads_begin(self, planned_seconds: float) -> None:
        """Only a loss after the first response confirms a counterexample, so a load gets a head start on its step."""
        others = [load for load in self._needs_head_start if abs(load.traffic.at - planned_seconds) > INSTANT_SECONDS]
        if others != self._needs_head_start:
            self._needs_head_start = others
            self._planned_max = planned_seconds + INSTANT_SECONDS
            await asyncio.sleep(HEAD_START_SECONDS)
            self._delay_seconds += HEAD_START_SECONDS

    def _find_node(self, reference: PodReference) -> str:
        world = self.stage.observer.latest
        node = node_among(world.get("Pod", {}).values(), world.get("ReplicaSet", {}).get, reference)
        if node not in self._plan.nodes:
            raise PodNodeError(
                f"the Pod of {reference.kind}/{reference.name} runs on {node}, which a replay never stops"
            )
        return node


def until_the_end(traffic: Traffic, spec: Spec) -> Traffic:
    """A test's client that outlasts the last step keeps sending, because a real cluster takes longer for that step."""
    last = max(step.at or 0 for step in spec.steps)
    return traffic if (traffic.until or math.inf) < last else traffic.model_copy(update={"until": None})
