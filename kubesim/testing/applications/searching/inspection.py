"""Turns what a trial observes into findings: a summary, the cause from `why`, the fix, and the steps that replay it."""

import math
from collections.abc import Iterator, Sequence
from typing import Protocol

from msgspec.structs import replace

from kubesim.api.conditions import condition
from kubesim.api.meta import field
from kubesim.api.resources import (
    HORIZONTAL_POD_AUTOSCALERS,
    JOBS,
    PERSISTENT_VOLUME_CLAIMS,
    POD_DISRUPTION_BUDGETS,
    PODS,
    SERVICES,
    Resource,
)
from kubesim.api.stored import Object, Stored
from kubesim.cluster import SimCluster
from kubesim.flags.delays import extra_delays
from kubesim.phrases import format_duration, join_names
from kubesim.sim.loop import nanoseconds
from kubesim.testing.applications.diagnosis import fixes
from kubesim.testing.applications.installing.node_pools import selects_only_zone
from kubesim.testing.applications.installing.webhooks import for_failed_webhook
from kubesim.testing.applications.model.disruptions import Drain
from kubesim.testing.applications.model.findings import (
    Disruption,
    DisruptionKind,
    Finding,
    FindingKind,
    Fix,
    Mistake,
    Replay,
)
from kubesim.testing.applications.model.monitor import Outage
from kubesim.testing.applications.model.ports import PodPorts, client_ports
from kubesim.testing.applications.model.start_time import describe_start_time
from kubesim.testing.applications.model.workloads import (
    RESOURCES,
    Workload,
    current,
    desired_replicas,
    pod_template,
    pod_templates,
    pods_by_workload,
    workload_of,
)
from kubesim.testing.applications.searching import downtime_fixes
from kubesim.testing.applications.searching.application import Application, ServiceGroup
from kubesim.testing.applications.searching.environment import format_time
from kubesim.testing.applications.searching.placement import Placement
from kubesim.why import ClusterHistory, why
from kubesim.why.conclusion.diagnosis import SYMPTOMS
from kubesim.why.root_cause import RootCause
from kubesim.why.statement import Statement

CAUSES_MAX = 3
CRASH_NOTICED_SECONDS = 60  # By then, the control plane has marked a crashed node as unreachable.
REQUESTS_PER_OUTAGE_MIN = 4
COUNTS = ("replicas", "updatedReplicas", "availableReplicas", "updatedNumberScheduled", "numberAvailable")
# These rules describe every rollout, so they explain no downtime.
ROUTINE = ("deployment.complete", "deployment.revision.", "statefulset.in-sync", *SYMPTOMS)
INCOMPLETE = {
    FindingKind.NOT_STARTED: "{} does not start",
    FindingKind.STUCK_ROLLOUT: "The rollout of {} is stuck",
    FindingKind.NOT_RECOVERED: "{} does not recover after the node is back",
}


class TimedCluster(Protocol):
    """A running scenario or test."""

    cluster: SimCluster

    @property
    def now(self) -> float:
        """The virtual seconds since it started."""
        ...


class Inspector:
    """Examines the cluster of one trial. `notes` collects what is worth knowing, but is no mistake."""

    def __init__(self, scenario_run: TimedCluster) -> None:
        self.notes: list[str] = []
        self._run = scenario_run
        self._cluster = scenario_run.cluster
        self._steps: list[tuple[float, Object]] = []
        self._sequence: tuple[Disruption, ...] = ()
        self._early_repair_ns = 0
        # The state before the current disruption.
        self._application = Application(())
        self._placement = Placement(())
        self._objects: dict[Workload, Object] = {}
        self._budgets: list[Stored] = []

    def begin(self, disruption: Disruption, placement: Placement, application: Application) -> None:
        """Remembers the state before a disruption."""
        self._sequence += (disruption,)
        self._placement = placement
        self._application = application
        self._objects = {each: current(self._cluster, each) for each in application.workloads}
        self._budgets = self._cluster.all(POD_DISRUPTION_BUDGETS)

    def record(self, step: Object) -> None:
        """Adds the action that is about to be taken to the replay."""
        self._steps.append((self._run.now, step))

    def replay(self) -> Replay:
        """The steps so far, without expectations."""
        return Replay(tuple(self._steps), math.ceil(self._run.now + 1))

    def note_early_repair(self) -> None:
        """Notes that a node is about to come back although its Pods have not been replaced."""
        self._early_repair_ns = self._cluster.sim.clock.now_ns()

    def incomplete(self, kind: FindingKind, workload: Workload, obj: Object) -> Finding:
        """A workload that has stopped making progress. `obj` is any earlier state of it."""
        reasons, cause = self._explain(workload.resource, workload.key)
        stored = self._cluster.get(workload.resource, workload.key)
        check: Object = {"count": 0}
        if stored is not None and workload.resource is PODS:
            check = {"where": {"status.conditions[Ready].status": {"not": "True"}}}
        elif stored is not None:
            status = stored.object["status"]
            names = COUNTS[3:] if workload.kind == "DaemonSet" else COUNTS[:3]
            check = {"where": {f"status.{name}": status.get(name, {"exists": False}) for name in names}}
        fix = fix_for(self._cluster, workload, obj, cause, is_rollout=kind is FindingKind.STUCK_ROLLOUT)
        fix = for_failed_webhook(self._cluster, reasons) or fix
        summary = INCOMPLETE[kind].format(workload.subject)
        return self._finding(kind, workload.subject, summary, reasons, fix, _reference(workload) | check)

    def without_endpoints(self, service: str) -> Finding:
        """A Service that does not work although all workloads are complete."""
        subject = f"Service {service}"
        namespace, _, name = service.partition("/")
        check = {"get": f"endpoints/{name}", "namespace": namespace, "where": {"subsets": {"exists": False}}}
        reasons = self._reasons(SERVICES, service)
        fix = fixes.for_service(subject, reasons)
        return self._finding(FindingKind.NOT_STARTED, subject, f"{subject} has no endpoint", reasons, fix, check)

    def of_mistake(self, mistake: Mistake) -> Finding:
        """A mistake that the manifests show, such as a Service that sends requests to a port that does not exist."""
        cause = [Statement(mistake.cause)]
        finding = self._finding(mistake.kind, mistake.subject, mistake.summary, cause, mistake.fix, mistake.check)
        return replace(finding, replay=replace(finding.replay, shows_finding=False))

    def stuck_job(self, owner: Workload, job: Stored) -> Finding:
        """A Job without a Pod that runs or has succeeded. `owner` is its CronJob, or the Job itself."""
        reasons, cause = self._explain(JOBS, job.key)
        fix = fix_for(self._cluster, owner, job.object, cause)
        check = {"get": f"job/{job.name}", "namespace": job.namespace, "where": {"status.succeeded": {"exists": False}}}
        summary = f"{owner.subject} cannot run"
        return self._finding(FindingKind.NOT_STARTED, owner.subject, summary, reasons, fix, check)

    def rejected_job(self, cron_job: Workload, error: str) -> Finding:
        """A CronJob whose Job the API server has just rejected."""
        fix = Fix(cron_job.subject, "spec.jobTemplate", "Change it, or the quota or policy that rejects the Job.")
        summary = f"{cron_job.subject} cannot run"
        cause = [Statement(f"The API server rejected its Job: {error}.")]
        check = _reference(cron_job) | {"where": {"status.lastSuccessfulTime": {"exists": False}}}
        return self._finding(FindingKind.NOT_STARTED, cron_job.subject, summary, cause, fix, check)

    def blocked_drain(self, node: str, drain: Drain) -> list[Finding]:
        """One finding for each workload of the application whose Pods could not be evicted."""
        findings: dict[Workload, Finding] = {}
        for blocked in (each for each in drain.blocked if each.seconds is None):
            pod = self._cluster.get(PODS, blocked.pod)
            if pod is None or (workload := workload_of(self._cluster, pod)) in findings:
                continue
            if workload not in self._objects:
                self.notes.append(f"{workload.subject} blocks drains, but is not part of the application.")
                continue
            budgets = fixes.budgets_of(pod.object, pod.namespace, self._budgets)
            reasons = [each for each in self._reasons(PODS, pod.key) if each.rule.startswith("eviction.")][-1:]
            if (fix := fixes.for_budgets(budgets, self._objects[workload])) is None:  # It only waits for a replacement.
                blockers, cause = self._explain(workload.resource, workload.key)
                reasons += blockers
                fix = fix_for(self._cluster, workload, self._objects[workload], cause)
                fix = for_failed_webhook(self._cluster, reasons) or fix
            elif len(budgets) == 1:
                reasons += self._also_selected(budgets[0], workload)
                reasons += self._reasons(POD_DISRUPTION_BUDGETS, budgets[0].key)[:1]
            summary = f"{workload.subject} blocks the drain of {node}"
            check = {"get": f"pod/{pod.name}", "namespace": pod.namespace, "where": {"spec.nodeName": node}}
            kind = FindingKind.BLOCKED_DRAIN
            findings[workload] = self._finding(kind, workload.subject, summary, reasons, fix, check)
        return list(findings.values())

    def _also_selected(self, budget: Stored, workload: Workload) -> list[Statement]:
        templates = pod_templates(self._cluster).items()
        selected = [each for each, template in templates if fixes.budgets_of(template, each.namespace, [budget])]
        if not (others := [each.subject for each in selected if each != workload]):
            return []
        return [Statement(f"PodDisruptionBudget {budget.name} also selects the Pods of {join_names(others)}.")]

    def unschedulable_pods(self) -> list[Finding]:
        """One finding for each workload with a Pod that fits on none of the remaining nodes."""
        findings = []
        for workload, pods in pods_by_workload(self._cluster).items():
            pending = [pod for pod in pods if condition(pod.object, "PodScheduled").get("status") == "False"]
            if not pending or workload not in self._objects or workload.kind == "DaemonSet":
                continue
            pod = pending[0]
            reasons, cause = self._explain(PODS, pod.key)
            intent = fixes.intended_wait(reasons)
            lost_zones = self._placement.zones_within(self._sequence[-1].nodes)
            if any(selects_only_zone(pod.object, zone) for zone in lost_zones):
                intent = "it selects the zone that is lost"
            if intent:
                self.notes.append(f"A Pod of {workload.subject} is Pending while a node is unavailable: {intent}.")
                continue
            fix = fix_for(self._cluster, workload, self._objects[workload], cause)
            summary = f"A Pod of {workload.subject} cannot be scheduled on the remaining nodes"
            where = {"status.conditions[PodScheduled].status": "False"}
            check = {"get": f"pod/{pod.name}", "namespace": pod.namespace, "where": where}
            findings.append(self._finding(FindingKind.UNSCHEDULABLE, workload.subject, summary, reasons, fix, check))
        return findings

    def downtime(self, outages: Sequence[Outage]) -> Iterator[Finding]:
        """One finding for each group of Services and each quorum that was unavailable during the last disruption."""
        for group in self._application.services:
            by_service = [[each for each in outages if each.subject == f"Service {key}"] for key in group.keys]
            if worst := max(by_service, key=_total_seconds):
                services = tuple(each[0].subject for each in by_service if each)
                yield replace(self._outage(group, worst), services=services)
        for quorum in self._application.quorums:
            subject = quorum.workload.subject
            if own := [each for each in outages if each.subject == subject]:
                summary = f"{subject} has fewer than {quorum.members} working Pods for {self._duration(own)}"
                yield self._downtime(FindingKind.LOST_QUORUM, summary, own, [quorum.workload], quorum.members)

    def _outage(self, group: ServiceGroup, outages: list[Outage]) -> Finding:
        longest = max(outages, key=lambda outage: outage.seconds)
        workloads = (longest.is_partial and self._behind_port(group, longest)) or group.workloads
        where = f" on port {join_names(longest.ports)}" if longest.is_partial else ""
        summary = f"{longest.subject} has no endpoint that answers{where} for {self._duration(outages)}"
        pods = self._placement.count(workloads, self._placement.nodes_of(workloads))
        if pods == len(workloads):  # Also for a Service across single replicas, such as a gossip ring.
            return self._downtime(FindingKind.SINGLE_REPLICA, summary, outages, workloads[:1], 1)
        return self._downtime(FindingKind.OUTAGE, summary, outages, workloads, 1)

    def _behind_port(self, group: ServiceGroup, outage: Outage) -> tuple[Workload, ...]:
        """The workloads that serve the failed ports of a Service whose other ports answered."""
        service = self._cluster.get(SERVICES, outage.subject.removeprefix("Service "))
        ports = [] if service is None else [port for port in client_ports(service) if port["port"] in outage.ports]
        pods = {
            each: PodPorts(self._cluster, each.namespace, pod_template(self._objects[each])) for each in group.workloads
        }
        return tuple(each for each, pod in pods.items() if any(map(pod.servers, ports)))

    def _downtime(
        self, kind: FindingKind, summary: str, outages: list[Outage], workloads: Sequence[Workload], needed: int
    ) -> Finding:
        longest = max(outages, key=lambda outage: outage.seconds)
        workload = max(workloads, key=lambda each: desired_replicas(self._objects[each]))
        exposure = downtime_fixes.Exposure(
            workload,
            self._objects[workload],
            tuple(workloads),
            needed,
            self._sequence,
            self._placement,
            self._budgets,
            self._cluster.all(HORIZONTAL_POD_AUTOSCALERS),
            [
                (each, obj)
                for each, obj in self._objects.items()
                if each.namespace == workload.namespace and each not in workloads
            ],
            [each for each in self._cluster.all(PERSISTENT_VOLUME_CLAIMS) if each.namespace == workload.namespace],
            is_quorum=kind is FindingKind.LOST_QUORUM,
        )
        fix = downtime_fixes.for_downtime(exposure)
        cause = [downtime_fixes.describe_exposure(exposure, fix)]
        # The downtime after a crash is the time until the control plane reacts.
        is_crash = self._sequence[-1].kind in (DisruptionKind.CRASH, DisruptionKind.ZONE_LOSS)
        if kind is not FindingKind.SINGLE_REPLICA and not fix.field.endswith(downtime_fixes.READINESS_PROBE):
            moment_ns = longest.start_ns
            if is_crash:
                noticed_seconds = CRASH_NOTICED_SECONDS + extra_delays(self._cluster.extra_config).detection
                moment_ns = min(moment_ns + nanoseconds(noticed_seconds), longest.end_ns)
            reasons = self._reasons(workload.resource, workload.key, moment_ns)
            cause += _texts([each for each in reasons if not each.rule.startswith(ROUTINE)])[: CAUSES_MAX - 1]
        start = self._run.now - (self._cluster.sim.clock.now_ns() - longest.start_ns) / 1e9
        steps = sorted([*self._steps, (round(start, 3), {"say": f"{summary}."})], key=lambda step: round(step[0], 3))
        # The API shows a lost quorum unless Pods are Ready too early. Only requests show an outage.
        is_visible = kind is FindingKind.LOST_QUORUM and not fix.field.endswith(downtime_fixes.READINESS_PROBE)
        expect = (_too_few_ready(workload, needed, start),) if is_visible and workload.kind != "Pod" else ()
        traffic = self._traffic(longest, start)
        return Finding(
            kind=kind,
            subject=workload.subject if kind is FindingKind.SINGLE_REPLICA else longest.subject,
            summary=summary,
            sequence=self._sequence,
            cause=tuple(cause),
            fix=fix,
            replay=Replay(
                tuple(steps), math.ceil(self._run.now), expect, traffic, shows_finding=bool(expect or traffic)
            ),
            seconds=round(_total_seconds(outages), 3),
            longest_seconds=round(longest.seconds, 3),
            workloads=tuple(each.subject for each in workloads),
            assumption="" if is_crash else describe_start_time(self._cluster, workloads),
        )

    def _duration(self, outages: Sequence[Outage]) -> str:
        duration = format_duration(_total_seconds(outages))
        if len(outages) > 1:
            duration += " in total"
        if not outages[-1].is_over:
            return f"at least {duration}"
        if any(each.start_ns < self._early_repair_ns < each.end_ns for each in outages):
            return f"{duration}, until the node is back"
        return duration

    def _traffic(self, outage: Outage, start: float) -> tuple[Object, ...]:
        """Clients that send requests to a Service from shortly before its outage until shortly after it."""
        kind, _, key = outage.subject.partition(" ")
        service = self._cluster.get(SERVICES, key) if kind == "Service" else None
        if service is None or outage.is_inferred:
            return ()
        is_headless = service.object["spec"].get("clusterIP") == "None"
        ports = [each for each in field(service.object, "spec.ports") or () if each["protocol"] == "TCP"]
        ports = [each for each in ports if each["port"] in outage.ports or not outage.ports]
        if not ports:
            return ()
        port = ports[0]["targetPort"] if is_headless and isinstance(ports[0]["targetPort"], int) else ports[0]["port"]
        margin = min(10, 10 * outage.seconds)
        load = {
            "name": "clients",
            "to": f"{service.name}.{service.namespace}:{port}",
            "at": format_time(start - margin),
            "until": format_time(start + outage.seconds + margin),
            "rate": math.ceil(REQUESTS_PER_OUTAGE_MIN / outage.seconds),
            "failed": {"min": 1},
        }
        return (load,)

    def _finding(
        self, kind: FindingKind, subject: str, summary: str, reasons: list[Statement], fix: Fix, check: Object | None
    ) -> Finding:
        """A finding about the present state, which `check` confirms at the end of the replay."""
        expect = () if check is None else ({"inTheEnd": check, "say": summary},)
        replay = Replay(tuple(self._steps), self._run.now + 0.001, expect)
        cause = tuple(_texts(reasons)[:CAUSES_MAX])
        return Finding(
            kind=kind, subject=subject, summary=summary, sequence=self._sequence, cause=cause, fix=fix, replay=replay
        )

    def _reasons(self, resource: Resource, key: str, until_ns: int | None = None) -> list[Statement]:
        return self._explain(resource, key, until_ns)[0]

    def _explain(
        self, resource: Resource, key: str, until_ns: int | None = None
    ) -> tuple[list[Statement], RootCause | None]:
        answer = why(ClusterHistory(self._cluster, until_ns), resource, key, attempts=False)
        return ([], None) if answer is None else (answer.reasons, answer.cause)


def fix_for(
    cluster: SimCluster, workload: Workload, obj: Object, cause: RootCause | None, *, is_rollout: bool = False
) -> Fix:
    """The fix for a blocked workload. If it waits for the Pod of another one, the fix is for that one."""
    kind, _, key = cause.decision.subject.partition(" ") if cause and cause.decision else ("", "", "")
    resource = RESOURCES.get(kind) if cause and cause.distance else None
    blocked = resource and cluster.get(resource, key)
    if blocked and (other := workload_of(cluster, blocked)) != workload:
        return fixes.for_cause(other, current(cluster, other), cause)
    return fixes.for_cause(workload, obj, cause, is_rollout=is_rollout)


def _reference(workload: Workload) -> Object:
    """The fields with which a scenario's check names a workload."""
    return {"get": f"{workload.kind.lower()}/{workload.name}", "namespace": workload.namespace}


def _too_few_ready(workload: Workload, needed: int, start: float) -> Object:
    count = "status.numberReady" if workload.kind == "DaemonSet" else "status.readyReplicas"
    where = {"anyOf": [{count: {"below": needed}}, {count: {"exists": False}}]}
    say = f"Fewer than {needed} Pods of {workload.subject} are Ready"
    if needed == 1:
        say = f"No Pod of {workload.subject} is Ready"
    return {"eventually": {**_reference(workload), "where": where}, "from": format_time(start), "say": say}


def _texts(reasons: Sequence[Statement]) -> list[str]:
    """The sentences of a cause. If one rule applies to several Pods, only the first is described."""
    telling = [each for each in reasons if not each.rule.startswith(SYMPTOMS)]
    first_pods: dict[str, str] = {}  # By rule.
    texts = []
    for each in telling or reasons:
        subject = "" if each.decision is None else each.decision.subject
        is_repeated = subject.startswith("Pod ") and first_pods.setdefault(each.rule, subject) != subject
        if not is_repeated and not _is_about_sibling(each, telling) and not each.is_repetition:
            texts.append(each.text)
    return texts


def _is_about_sibling(fact: Statement, reasons: Sequence[Statement]) -> bool:
    """Whether it only quotes the status or an Event of a Pod, while a decision explains why another Pod waits."""
    decisions = (each.decision for each in reasons if each.is_blocking and each.depth == fact.depth)
    pods = [each.subject.rpartition("/")[2] for each in decisions if each and each.subject.startswith("Pod ")]
    return fact.decision is None and fact.depth > 0 and bool(pods) and not any(name in fact.text for name in pods)


def _total_seconds(outages: Sequence[Outage]) -> float:
    return sum(each.seconds for each in outages)
