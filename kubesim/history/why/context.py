"""Facts that users ask about although nothing is blocked, such as a Pod that came back after its deletion."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice, takewhile

from kubesim.api.conditions import condition
from kubesim.api.meta import controller_of, field
from kubesim.api.services import TERMINAL_PHASES
from kubesim.api.stored import Stored
from kubesim.history.decision_text import format_list
from kubesim.history.imported import Source
from kubesim.history.narration.events import What
from kubesim.history.why.blockers import autoscalers_of
from kubesim.history.why.past import History
from kubesim.history.why.standing import action_statement, is_unobserved
from kubesim.history.why.statement import Statement, age
from kubesim.sim import Effect, subject_name

RECENT_NS = 600 * 10**9
ACTIONS_MAX = 3
ACTING_KINDS = ("Deployment", "CronJob")  # Their actions change other objects, so their own changes do not show them.
HISTORY_LIMITS = ("successfulJobsHistoryLimit", "failedJobsHistoryLimit")
AFFINITIES = {"nodeAffinity": "node affinity", "podAffinity": "Pod affinity", "podAntiAffinity": "Pod anti-affinity"}


def preferences(pod: Stored) -> Iterator[Statement]:
    """Reports the scheduling constraints of a bound Pod that are not requirements."""
    soft = [
        f"preferred {words}"
        for name, words in AFFINITIES.items()
        if field(pod.object, f"spec.affinity.{name}.preferredDuringSchedulingIgnoredDuringExecution")
    ]
    constraints = field(pod.object, "spec.topologySpreadConstraints") or ()
    if any(each.get("whenUnsatisfiable") == "ScheduleAnyway" for each in constraints):
        soft.append("a topology spread constraint with ScheduleAnyway")
    if soft and field(pod.object, "spec.nodeName"):
        yield Statement(
            f"Pod {pod.name} has {format_list(soft)}. Such a preference affects a node's score, but excludes no node.",
            "To enforce a preference, use requiredDuringSchedulingIgnoredDuringExecution for affinity, or "
            "whenUnsatisfiable: DoNotSchedule for topology spread.",
        )


def ignored_cordon(past: History, pod: Stored) -> Iterator[Statement]:
    """Reports that a DaemonSet's Pod is on a cordoned node."""
    node = past.get("Node", field(pod.object, "spec.nodeName") or "")
    is_daemon = (controller_of(pod.object) or {}).get("kind") == "DaemonSet"
    if is_daemon and node is not None and field(node.object, "spec.unschedulable"):
        yield Statement(
            f"Node {node.name} is cordoned, but that does not affect Pod {pod.name}: the Pods of a DaemonSet tolerate "
            "the taint node.kubernetes.io/unschedulable.",
            "To keep a DaemonSet off a node, give the node a custom taint, or give the DaemonSet a nodeSelector.",
        )


def replacement(past: History, pod: Stored) -> Iterator[Statement]:
    """Reports that the owner of a Pod that is gone has created another one since the deletion."""
    owner = controller_of(pod.object)
    deletion = [each for each in past.life(subject_name(pod)) if "deletionTimestamp" in each.change.object["metadata"]]
    if owner is None or not deletion:
        return
    for other in past.living("Pod", naming=owner["uid"]):
        is_newer = past.get("Pod", other.key, deletion[-1].change.revision) is None
        if is_newer and (controller_of(other.object) or {}).get("uid") == owner["uid"]:
            stored_owner = past.get(owner["kind"], f"{pod.namespace}/{owner['name']}")
            workload = (stored_owner and controller_of(stored_owner.object)) or owner
            yield Statement(
                f"Pod {pod.name} was owned by {owner['kind']} {owner['name']}, which then created Pod {other.name}.",
                f"A controller replaces its Pods. To remove them for good, change or delete {workload['kind']} "
                f"{workload['name']}.",
            )
            return


def no_replacement(past: History, pod: Stored) -> Iterator[Statement]:
    """Reports that a Pod that is gone never had an owner. `pod` is its last state."""
    is_static = "kubernetes.io/config.mirror" in pod.metadata.annotations
    was_owned = any(each.change.new.metadata.owner_references for each in past.life(subject_name(pod)))
    if past.has_decisions and not was_owned and not is_static:
        yield Statement(
            f"Pod {pod.name} had no owner, so no built-in controller creates it again.",
            "To have a Pod replaced, run it from a Deployment, a StatefulSet or a Job.",
        )


def retention(past: History, pod: Stored) -> Iterator[Statement]:
    """Reports what keeps the finished Pod of a Job."""
    owner = controller_of(pod.object) or {}
    job = past.get("Job", f"{pod.namespace}/{owner['name']}") if owner.get("kind") == "Job" else None
    if job is None or field(pod.object, "status.phase") not in TERMINAL_PHASES:
        return
    text = f"A Job does not delete its finished Pods, so Pod {pod.name} is kept with Job {job.name}."
    remedy = f"Delete Job {job.name}, or set ttlSecondsAfterFinished in the Job."
    parent = controller_of(job.object) or {}
    if parent.get("kind") == "CronJob" and (cron_job := past.get("CronJob", f"{pod.namespace}/{parent['name']}")):
        limits = [f"{name} {field(cron_job.object, f'spec.{name}')}" for name in HISTORY_LIMITS]
        text += f" CronJob {cron_job.name} keeps its latest finished Jobs: {format_list(limits)}."
        remedy = "Lower the CronJob's history limits, or set ttlSecondsAfterFinished in its Job template."
    yield Statement(text, remedy)


def earlier_actions(past: History, stored: Stored | None) -> list[Statement]:
    """Returns what a workload's controller has recently done, newest first. Later decisions have replaced these."""
    if stored is None or stored.object["kind"] not in ACTING_KINDS or past.source is Source.SNAPSHOT:
        return []
    records = [each for each in past.decisions(subject_name(stored)) if each.uid == stored.uid]
    recent = takewhile(lambda each: past.now_ns - each.time_ns < RECENT_NS, reversed(records))
    actions = islice((each for each in recent if each.rule.effect is Effect.ACTS), ACTIONS_MAX)
    return [action_statement(past, each, records) for each in actions]


def late_run(past: History, leading: Statement) -> list[Statement]:
    """Reports the last run of an idle CronJob, if it has recently started outside the schedule."""
    if leading.decision is None or leading.rule != "cronjob.next-run":
        return []
    cron_job = past.get("CronJob", leading.decision.subject.partition(" ")[2])
    return [
        each for each in earlier_actions(past, cron_job)[:1] if each.decision and each.decision.values.get("is_late")
    ]


def no_progress_deadline(stored: Stored) -> Iterator[Statement]:
    """Reports that a Deployment lacks replicas outside of a rollout."""
    if stored.object["kind"] != "Deployment" or is_unobserved(stored.object):
        return
    is_rolled_out = condition(stored.object, "Progressing").get("reason") == "NewReplicaSetAvailable"
    if is_rolled_out and field(stored.object, "status.unavailableReplicas"):
        yield Statement(
            f"The last rollout of Deployment {stored.name} is complete, so progressDeadlineSeconds does not apply. "
            "Neither scaling nor a failing Pod starts a rollout."
        )


def manual_scaling(past: History, target: Stored) -> Iterator[Statement]:
    """Reports that a client has recently set the replicas of an object that an HPA scales."""
    autoscaler = next(autoscalers_of(past, target), None)
    if autoscaler is None or not past.has_decisions:
        return
    for write in takewhile(lambda each: past.now_ns - each.time_ns < RECENT_NS, past.life(subject_name(target))):
        change = past.meaning_of(write)
        is_manual = change.decision is None and any(fact.what is What.SCALED for fact in change.facts)
        if is_manual and past.get("HorizontalPodAutoscaler", autoscaler.key, write.change.revision) is not None:
            yield Statement(
                f"{age(write.time_ns, past.now_ns).capitalize()}, {change.by} set spec.replicas of "
                f"{target.object['kind']} {target.name} to {field(write.change.object, 'spec.replicas')}, although "
                f"HorizontalPodAutoscaler {autoscaler.name} manages that field. Each overwrites the other's value.",
                "Remove spec.replicas from the manifest, and change the HPA's minReplicas instead of scaling by hand.",
            )
            return
