"""Runs disruptions on one cluster, repairs them, and records every action as a step of a scenario."""

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress

from kubesim.api.conditions import is_ready
from kubesim.api.resources import HORIZONTAL_POD_AUTOSCALERS, JOBS, NODES, PODS
from kubesim.api.stored import Object, Stored
from kubesim.cluster import NotReachedError
from kubesim.cluster.waiting import OwnCondition
from kubesim.flags.delays import extra_delays
from kubesim.flags.extra_config import ExtraConfig
from kubesim.history.recording import Change
from kubesim.kubectl.errors import FAILURES
from kubesim.phrases import format_duration, join_names
from kubesim.testing.applications.model.disruptions import crashed, drain_command, drain_nodes, rollout_command
from kubesim.testing.applications.model.findings import Disruption, DisruptionKind, Finding, FindingKind
from kubesim.testing.applications.model.monitor import OutageMonitor
from kubesim.testing.applications.model.workloads import (
    RESOURCES,
    Workload,
    annotated_start_seconds,
    can_roll_out,
    current,
    desired_replicas,
    is_complete,
    pod_template,
    pods_by_workload,
    target_of,
    workload_of,
)
from kubesim.testing.applications.searching import jobs
from kubesim.testing.applications.searching.application import (
    Application,
    ApplicationError,
    inspect_application,
    is_tested,
)
from kubesim.testing.applications.searching.inspection import CRASH_NOTICED_SECONDS, Inspector, TimedCluster
from kubesim.testing.applications.searching.placement import placement_of

CRASH_SECONDS = 600  # Enough to notice the crash (50 s), evict the Pods (300 s) and start their replacements.
CORDON_SECONDS = 300
JOB_SECONDS = 600  # Enough for Jobs that wait for each other because of a quota.
PROGRESS_DEADLINE_SECONDS = 600  # The default of a Deployment.
UPGRADE_SECONDS = 30  # How long the upgrade of a drained node takes.
CALM_SECONDS = 20  # More than one period of the HorizontalPodAutoscaler.
PROBES = ("startupProbe", "readinessProbe")


def describe_repairs(flags: ExtraConfig) -> str:
    """The assumption about how long a disruption lasts."""
    extra = extra_delays(flags)
    crash = format_duration(CRASH_SECONDS + extra.detection + extra.toleration)
    return (
        f"Only one thing fails at a time. A node is back as soon as its Pods are replaced, and at the latest {crash} "
        f"after a crash or {format_duration(CORDON_SECONDS)} after a drain. A node upgrade drains the next node after "
        f"{format_duration(UPGRADE_SECONDS)}."
    )


class Trial:
    """One sequence of disruptions on a cluster to which the application has just been applied.

    With the `inspector` of an earlier trial on the same cluster, its replays include that trial's steps.
    """

    def __init__(
        self, scenario_run: TimedCluster, application: Application, inspector: Inspector | None = None
    ) -> None:
        self.cluster = scenario_run.cluster
        self.application = application
        self.is_complete = False  # Whether the application is in its desired state, so that the sequence can go on.
        self.inspector = inspector or Inspector(scenario_run)
        self._run = scenario_run
        self._objects = {each: current(self.cluster, each) for each in application.workloads}
        self._pod_seconds = max(map(_seconds_to_replace_pod, self._objects.values()))
        self._ready_pods: set[str] = set()  # The UIDs of the Pods that have ever been Ready.
        self._progress_at = 0.0
        self._changes = 0
        self._rejected_jobs: dict[Workload, Finding] = {}  # By CronJob.
        self.cluster.observer.listen(self._on_change, needs_heartbeats=False)

    async def start(self) -> list[Finding]:
        """Waits until the application runs, with the fewest replicas that its HorizontalPodAutoscalers allow.

        Then each CronJob runs once.
        """
        if commands := list(self._scale_down_commands()):
            await self._kubectl("The load is low, so the replicas are reduced to minReplicas.", commands)
        findings = await self.recover(FindingKind.NOT_STARTED)
        if self.is_complete:
            await self._run_jobs()
        return findings

    async def inspect(
        self, objects: Sequence[Object], quorums: Mapping[str, int | None], *, has_operators: bool
    ) -> list[Finding]:
        """Sets `application` after `start`, and returns the mistakes that show without a disruption.

        It does nothing if the application has not started. The arguments are those of `inspect_application`.
        """
        if not self.is_complete:
            return []
        self.application = inspect_application(self.cluster, objects, quorums, has_operators=has_operators)
        findings = [self.inspector.without_endpoints(each) for each in self.application.broken_services]
        findings += map(self.inspector.of_mistake, self.application.mistakes)
        stuck = {owner: self.inspector.stuck_job(owner, job) for owner, job in jobs.stuck_jobs(self.cluster).items()}
        failed = stuck | self._rejected_jobs
        return [*findings, *(each for owner, each in failed.items() if is_tested(owner.kind, owner.key, objects))]

    async def disrupt(self, disruption: Disruption) -> list[Finding]:
        """Runs a disruption and its repair, and returns what went wrong. Outages of any length are included."""
        self.inspector.begin(disruption, placement_of(self.cluster), self.application)
        services = [key for group in self.application.services for key in group.keys]
        with OutageMonitor(self.cluster, services, self.application.quorums) as monitor:
            if disruption.kind is DisruptionKind.ROLLOUT:
                findings = await self._roll_out()
            else:
                findings = await self._take_nodes_out(disruption)
                findings += await self.recover(FindingKind.NOT_RECOVERED)
        return [*findings, *self.inspector.downtime(monitor.outages)]

    def _scale_down_commands(self) -> Iterator[str]:
        for autoscaler in self.cluster.all(HORIZONTAL_POD_AUTOSCALERS):
            target = target_of(autoscaler)
            fewest = max(1, autoscaler.object["spec"]["minReplicas"])
            if target in self._objects and self._objects[target]["spec"].get("replicas", 0) > fewest:
                yield f"scale {target.kind.lower()}/{target.name} -n {target.namespace} --replicas={fewest}"

    async def _run_jobs(self) -> None:
        for cron_job, command in list(jobs.run_commands(self.cluster)):
            step = {"say": f"CronJob {cron_job.name} runs once.", "kubectl": command}
            await self.align()
            self.inspector.record(step)
            try:
                await self.cluster.kubectl.run(command)
            except FAILURES as error:
                step["refused"] = str(error).rpartition(": ")[2]
                self._rejected_jobs[cron_job] = self.inspector.rejected_job(cron_job, str(error))
            await self.cluster.run_for(1)  # The controllers have to see the Job first.
        if jobs.unfinished_jobs(self.cluster):
            await self._wait(lambda: not jobs.unfinished_jobs(self.cluster), JOB_SECONDS)
        if commands := list(jobs.hook_deletions(self.cluster)):
            await self._kubectl("The hooks that have succeeded are deleted, as their annotations request.", commands)
            await self.cluster.run_for(CALM_SECONDS)

    async def _roll_out(self) -> list[Finding]:
        commands = [rollout_command(each) for each, obj in self._objects.items() if can_roll_out(obj)]
        if commands:
            await self._kubectl("A rollout replaces the Pods, as any change of a Pod template would.", commands)
        return await self.recover(FindingKind.STUCK_ROLLOUT)

    async def _take_nodes_out(self, disruption: Disruption) -> list[Finding]:
        if disruption.kind in (DisruptionKind.CRASH, DisruptionKind.ZONE_LOSS):
            return await self._crash(disruption.nodes)
        findings = []
        for node in disruption.nodes:
            findings += await self._drain(node, waits=disruption.kind is DisruptionKind.DRAIN)
            if findings:
                break
        return findings

    async def _crash(self, nodes: Sequence[str]) -> list[Finding]:
        subject = f"{join_names(nodes)} {'is' if len(nodes) == 1 else 'are'}"
        await self.align()
        self.inspector.record({"say": f"{subject} powered off.", "fault": [{"crash": node} for node in nodes]})
        with crashed(self.cluster, nodes):
            extra = extra_delays(self.cluster.extra_config)
            await self.cluster.run_for(CRASH_NOTICED_SECONDS + extra.detection)
            findings = await self._wait_for_replacements(
                nodes, CRASH_SECONDS - CRASH_NOTICED_SECONDS + extra.toleration
            )
            await self.align()
            self.inspector.record({"say": f"{subject} powered on.", "fault": [{"restart": node} for node in nodes]})
        return findings

    async def _drain(self, node: str, *, waits: bool) -> list[Finding]:
        """Drains and uncordons a node. With `waits`, it stays cordoned until the evicted Pods are replaced."""
        stored = self.cluster.get(NODES, node)
        was_cordoned = stored is not None and stored.object["spec"].get("unschedulable")
        pods = placement_of(self.cluster).count(self.application.workloads, [node])
        timeout_seconds = PROGRESS_DEADLINE_SECONDS + pods * self._pod_seconds
        step = {"say": f"{node} is drained.", "kubectl": drain_command(node, timeout_seconds)}
        await self.align()
        self.inspector.record(step)
        drain = await drain_nodes(self.cluster, [node], timeout_seconds)
        findings = []
        if drain.error:
            step["refused"] = drain.error.rpartition(": ")[2].rstrip("]")
            findings = self.inspector.blocked_drain(node, drain)
        elif waits:
            findings = await self._wait_for_replacements([node], CORDON_SECONDS)
        else:
            await self.cluster.run_for(UPGRADE_SECONDS)
        if not was_cordoned:
            await self._kubectl(f"{node} is uncordoned.", [f"uncordon {node}"])
        return findings

    async def _wait_for_replacements(self, nodes: Sequence[str], seconds: float) -> list[Finding]:
        if await self._wait(lambda: self._runs_without(nodes), seconds):
            return []
        self.inspector.note_early_repair()
        return self.inspector.unschedulable_pods()

    async def recover(self, kind: FindingKind) -> list[Finding]:
        """Waits until all workloads are complete and stay so, or until none makes progress."""
        if await self._wait_while_progressing():
            calm_seconds = CALM_SECONDS + extra_delays(self.cluster.extra_config).polling
            await self.cluster.run_for(calm_seconds + self._longest_startup_seconds())
            await self._wait_while_progressing()
        incomplete = self._incomplete()
        self.is_complete = not incomplete
        return [self.inspector.incomplete(kind, each, self._objects[each]) for each in incomplete]

    async def _wait_while_progressing(self) -> bool:
        """Progress is a Pod that becomes Ready for the first time. Pods that are replaced forever do not count."""
        self._progress_at = self._run.now
        existing = sum(map(len, pods_by_workload(self.cluster).values()))
        desired = sum(map(desired_replicas, self._objects.values()))  # A StatefulSet creates one Pod at a time.
        for _ in range(2 + max(existing, desired)):
            seconds = self._progress_at + PROGRESS_DEADLINE_SECONDS + self._pod_seconds - self._run.now
            if seconds < 1:
                break
            if await self._wait(self._is_settled, seconds):
                return True
        return False

    async def _wait(self, holds: Callable[[], bool], seconds: float) -> bool:
        """Waits for a condition on Pods and workloads. It is not evaluated after other changes, such as heartbeats."""
        evaluated = -1

        def holds_after_change() -> bool:
            nonlocal evaluated
            if evaluated != self._changes and not holds():
                evaluated = self._changes
            return evaluated != self._changes

        await self.cluster.run_for(1)  # The controllers have to see the last action first.
        with suppress(NotReachedError):
            await self.cluster.run_until(
                OwnCondition(holds_after_change),
                timeout_seconds=seconds,
                stalled_seconds=seconds + 1,
                needs_heartbeats=False,
            )
            return True
        return False

    def _on_change(self, change: Change) -> None:
        if change.kind not in RESOURCES and change.resource is not JOBS:
            return
        self._changes += 1
        if change.resource is PODS and change.new.uid not in self._ready_pods and _is_ready(change.new):
            self._ready_pods.add(change.new.uid)
            if workload_of(self.cluster, change.new) in self._objects:
                self._progress_at = self._run.now

    def _incomplete(self) -> list[Workload]:
        found = {each: self.cluster.get(each.resource, each.key) for each in self._objects}
        return [each for each, stored in found.items() if stored is None or not is_complete(stored.object)]

    def _is_settled(self) -> bool:
        if self._incomplete():
            return False
        pods = pods_by_workload(self.cluster)
        return all(_is_ready(pod) for each in self._objects for pod in pods.get(each, ()))

    def _runs_without(self, nodes: Sequence[str]) -> bool:
        """Whether all workloads have their replicas on other nodes. A DaemonSet's Pods do not move."""
        pods = pods_by_workload(self.cluster)
        for workload in self._objects:
            stored = self.cluster.get(workload.resource, workload.key)
            ready = [pod for pod in pods.get(workload, ()) if _is_ready(pod)]
            elsewhere = sum(pod.object["spec"]["nodeName"] not in nodes for pod in ready)
            if stored is not None and workload.kind != "DaemonSet" and elsewhere < desired_replicas(stored.object):
                return False
        return True

    def _longest_startup_seconds(self) -> float:
        """Without a readiness probe, a Pod is Ready before its program has started."""
        pods = (runtime.pod_status(uid) for runtime in self.cluster.runtimes.values() for uid in runtime.pods())
        return max((each.behaviour.ready_after_seconds for pod in pods for each in pod.running()), default=0.0)

    async def _kubectl(self, say: str, commands: list[str]) -> None:
        await self.align()
        self.inspector.record({"say": say, "kubectl": commands})
        for command in commands:
            try:
                await self.cluster.kubectl.run(command)
            except FAILURES as error:
                raise ApplicationError(f"the test cannot run `kubectl {command}`: {error}") from None

    async def align(self) -> None:
        """Waits for a time that a scenario can state exactly, and at which no periodic task of the cluster runs."""
        await self.cluster.run_for(math.floor(self._run.now) + 1.25 - self._run.now)


def _is_ready(pod: Stored) -> bool:
    is_terminating = "deletionTimestamp" in pod.object["metadata"]
    return not is_terminating and is_ready(pod.object)


def _seconds_to_replace_pod(workload: Object) -> int:
    """How much longer than usual a workload's own settings allow the replacement of one Pod to take."""
    spec = pod_template(workload)["spec"]
    seconds = spec["terminationGracePeriodSeconds"] + workload["spec"].get("minReadySeconds", 0)
    for container in (*spec.get("initContainers", ()), *spec["containers"]):
        seconds += annotated_start_seconds(pod_template(workload), container)
        for probe in (container[name] for name in PROBES if name in container):
            seconds += probe.get("initialDelaySeconds", 0) + probe["periodSeconds"] * probe["successThreshold"]
    return int(seconds)
