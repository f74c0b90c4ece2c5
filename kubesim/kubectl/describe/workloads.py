"""Describes workloads, HorizontalPodAutoscalers and PodDisruptionBudgets."""

from collections import Counter

from kubesim.api.durations import since
from kubesim.api.meta import with_fields
from kubesim.api.stored import Object
from kubesim.kubectl.describe.lines import (
    NONE,
    UNSET,
    Context,
    Fields,
    Lines,
    controlled_by,
    controller,
    given,
    head,
    heading,
    indented,
    labels_and_annotations,
    labels_in_line,
    names,
    section,
    selector,
)
from kubesim.kubectl.describe.pod import pod_template
from kubesim.kubectl.describe.storage import claim_templates
from kubesim.kubectl.errors import quoted
from kubesim.sim.clock import parse_timestamp_ns

INDEXES_SHOWN = 50  # In characters, extended to the next comma.
PHASES = {"Running": "Running", "Pending": "Waiting", "Succeeded": "Succeeded", "Failed": "Failed"}
UNKNOWN = "<unknown>"


def deployment(obj: Fields, context: Context) -> Lines:
    """A Deployment and its ReplicaSets: the new one is the oldest that has its template."""
    spec = obj.spec
    status = obj.status
    yield from names(obj)
    yield f"CreationTimestamp:\t{context.date(obj.metadata.creationTimestamp)}"
    yield from labels_and_annotations(obj)
    yield f"Selector:\t{selector(spec.selector)}"
    yield (
        f"Replicas:\t{spec.replicas:d} desired | {status.updatedReplicas:d} updated | {status.replicas:d} total | "
        f"{status.availableReplicas:d} available | {status.unavailableReplicas:d} unavailable"
    )
    yield f"StrategyType:\t{spec.strategy.type}"
    yield f"MinReadySeconds:\t{spec.minReadySeconds:d}"
    if rolling := spec.strategy.rollingUpdate:
        yield f"RollingUpdateStrategy:\t{rolling.maxUnavailable} max unavailable, {rolling.maxSurge} max surge"
    yield from pod_template(spec.template, context)
    yield from _conditions(obj)
    if sets := sorted(_owned(obj, context.related["replicasets"]), key=lambda each: each.metadata.creationTimestamp):
        new = [each for each in sets if _without_hash(each) == _without_hash(obj)][:1]
        yield f"OldReplicaSets:\t{_replica_sets([each for each in sets if each not in new])}"
        yield f"NewReplicaSet:\t{_replica_sets(new)}"


def _without_hash(obj: Fields) -> Object:
    return with_fields(obj.spec.template.plain, {"pod-template-hash": None}, "metadata", "labels")


def _replica_sets(sets: list[Fields]) -> str:
    texts = (
        f"{each.metadata.name} ({each.status.replicas:d}/{each.spec.replicas:d} replicas created)" for each in sets
    )
    return ", ".join(texts) or NONE


def replica_set(obj: Fields, context: Context) -> Lines:
    """A ReplicaSet or a ReplicationController."""
    is_set = obj.kind == "ReplicaSet"
    yield from names(obj)
    yield f"Selector:\t{selector(obj.spec.selector) if is_set else labels_in_line(obj.spec.selector)}"
    yield from labels_and_annotations(obj)
    if is_set:
        yield from controlled_by(obj)
    yield f"Replicas:\t{obj.status.replicas:d} current / {obj.spec.replicas:d} desired"
    yield from _pods(obj, context)
    yield from _conditions(obj)


def stateful_set(obj: Fields, context: Context) -> Lines:
    """A StatefulSet."""
    spec = obj.spec
    yield from names(obj)
    yield f"CreationTimestamp:\t{context.date(obj.metadata.creationTimestamp)}"
    yield f"Selector:\t{selector(spec.selector)}"
    yield from labels_and_annotations(obj)
    yield from given(spec, serviceName="Service Name", podManagementPolicy="Pod Management Policy")
    yield f"Replicas:\t{spec.replicas:d} desired | {obj.status.replicas:d} total"
    yield f"Update Strategy:\t{spec.updateStrategy.type}"
    yield from indented(
        given(spec.updateStrategy.rollingUpdate, partition="Partition", maxUnavailable="MaxUnavailable")
    )
    if retention := spec.persistentVolumeClaimRetentionPolicy:
        yield "Persistent Volume Claim Retention Policy:"
        yield from indented(given(retention, whenDeleted="WhenDeleted", whenScaled="WhenScaled"))
    yield from _pods(obj, context)
    yield from claim_templates(spec.volumeClaimTemplates)


def daemon_set(obj: Fields, context: Context) -> Lines:
    """A DaemonSet."""
    status = obj.status
    yield from names(obj)
    yield f"Selector:\t{selector(obj.spec.selector)}"
    yield f"Node-Selector:\t{labels_in_line(obj.spec.template.spec.nodeSelector)}"
    yield from labels_and_annotations(obj)
    yield f"Desired Number of Nodes Scheduled: {status.desiredNumberScheduled:d}"
    yield f"Current Number of Nodes Scheduled: {status.currentNumberScheduled:d}"
    yield f"Number of Nodes Scheduled with Up-to-date Pods: {status.updatedNumberScheduled:d}"
    yield f"Number of Nodes Scheduled with Available Pods: {status.numberAvailable:d}"
    yield f"Number of Nodes Misscheduled: {status.numberMisscheduled:d}"
    yield from _pods(obj, context)


def _owned(owner: Fields, objects: list[Fields]) -> list[Fields]:
    return [each for each in objects if controller(each).uid == owner.metadata.uid]


def _pods(obj: Fields, context: Context) -> Lines:
    if "pods" in context.refused:
        yield f"Pods Status:\terror in fetching pods: {context.refused['pods']}"
    else:
        phases = Counter(pod.status.phase for pod in _owned(obj, context.related["pods"]))
        yield "Pods Status:\t" + " / ".join(f"{phases[phase]} {word}" for phase, word in PHASES.items())
    yield from pod_template(obj.spec.template, context)


def _conditions(obj: Fields) -> Lines:
    if rows := [f"{each.type} \t{each.status}\t{each.reason}" for each in obj.status.conditions]:
        yield from section("Conditions", [*heading("Type", "Status", "Reason"), *rows])


def job(obj: Fields, context: Context) -> Lines:
    """A Job."""
    spec = obj.spec
    status = obj.status
    yield from names(obj)
    yield f"Selector:\t{selector(spec.selector, '')}"
    yield from labels_and_annotations(obj)
    yield from controlled_by(obj)
    yield from given(spec, parallelism="Parallelism")
    yield f"Completions:\t{spec.get('completions')}"
    yield from given(spec, completionMode="Completion Mode", suspend="Suspend", backoffLimit="Backoff Limit")
    yield from given(spec, ttlSecondsAfterFinished="TTL Seconds After Finished")
    if status.startTime:
        yield f"Start Time:\t{context.date(status.startTime)}"
    if status.completionTime:
        yield f"Completed At:\t{context.date(status.completionTime)}"
    if status.startTime and status.completionTime:
        yield f"Duration:\t{since(status.startTime, parse_timestamp_ns(status.completionTime))}"
    yield from _deadline(spec)
    ready = f" ({status.ready} Ready)" if "ready" in status else ""
    yield f"Pods Statuses:\t{status.active:d} Active{ready} / {status.succeeded:d} Succeeded / {status.failed:d} Failed"
    if spec.completionMode == "Indexed":
        indexes = status.completedIndexes or NONE
        end = indexes.find(",", INDEXES_SHOWN) + 1
        yield f"Completed Indexes:\t{indexes[:end] + '...' if end else indexes}"
    yield from pod_template(spec.template, context)


def cron_job(obj: Fields, context: Context) -> Lines:
    """A CronJob."""
    spec = obj.spec
    made = obj.spec.jobTemplate.spec
    last = obj.status.lastScheduleTime
    yield from head(obj)
    yield from given(spec, schedule="Schedule", concurrencyPolicy="Concurrency Policy")
    yield f"Suspend:\t{spec.get('suspend')}"
    yield f"Time Zone:\t{spec.get('timeZone')}"
    yield f"Successful Job History Limit:\t{spec.get('successfulJobsHistoryLimit')}"
    yield f"Failed Job History Limit:\t{spec.get('failedJobsHistoryLimit')}"
    deadline = spec.get("startingDeadlineSeconds")
    yield f"Starting Deadline Seconds:\t{deadline}{'s' * (deadline != UNSET)}"
    yield f"Selector:\t{selector(made.selector, UNSET)}"
    yield f"Parallelism:\t{made.get('parallelism')}"
    yield f"Completions:\t{made.get('completions')}"
    yield from _deadline(made)
    yield from pod_template(made.template, context)
    yield f"Last Schedule Time:\t{context.date(last) if last else UNSET}"
    yield f"Active Jobs:\t{', '.join(str(each.name) for each in obj.status.active) or NONE}"


def _deadline(spec: Fields) -> Lines:
    if "activeDeadlineSeconds" in spec:
        yield f"Active Deadline Seconds:\t{spec.activeDeadlineSeconds}s"


def disruption_budget(obj: Fields, _: Context) -> Lines:
    """A PodDisruptionBudget."""
    yield from names(obj)
    yield from given(obj.spec, minAvailable="Min available", maxUnavailable="Max unavailable")
    yield f"Selector:\t{selector(obj.spec.selector) if 'selector' in obj.spec else UNSET}"
    yield "Status:"
    yield f"    Allowed disruptions:\t{obj.status.disruptionsAllowed:d}"
    yield f"    Current:\t{obj.status.currentHealthy:d}"
    yield f"    Desired:\t{obj.status.desiredHealthy:d}"
    yield f"    Total:\t{obj.status.expectedPods:d}"


def autoscaler(obj: Fields, context: Context) -> Lines:
    """A HorizontalPodAutoscaler of autoscaling/v2."""
    spec = obj.spec
    status = obj.status
    target = obj.spec.scaleTargetRef
    yield from head(obj)
    yield f"CreationTimestamp:\t{context.date(obj.metadata.creationTimestamp)}"
    yield f"Reference:\t{target.kind}/{target.name}"
    yield "Metrics:\t( current / target )"
    measured = iter(status.currentMetrics)
    yield from indented(_metric(metric, next(measured, Fields({}))) for metric in spec.metrics)
    yield f"Min replicas:\t{spec.get('minReplicas')}"
    yield f"Max replicas:\t{spec.maxReplicas:d}"
    up = _scaling(spec.behavior.scaleUp)
    down = _scaling(spec.behavior.scaleDown)
    yield from section("Behavior", [*section("Scale Up", up), *section("Scale Down", down)])
    yield f"{target.kind} pods:\t{status.currentReplicas:d} current / {status.desiredReplicas:d} desired"
    if rows := [f"{each.type}\t{each.status}\t{each.reason}\t{each.message}" for each in status.conditions]:
        yield from section("Conditions", [*heading("Type", "Status", "Reason", "Message"), *rows])


def _metric(metric: Fields, measured: Fields) -> str:
    kind = metric.type[0].lower() + metric.type[1:]
    source = getattr(metric, kind)
    current = getattr(measured, kind).current
    target = source.target
    name = f'"{source.metric.name}"' if kind == "object" else quoted(str(source.metric.name))
    is_average = target.type == "AverageValue" if kind == "object" else "averageValue" in target
    field, words = ("averageValue", "(target average value)") if is_average else ("value", "(target value)")
    title = {
        "external": f"{name} {words}",
        "pods": f"{name} on pods",
        "object": f"{name} on {source.describedObject.kind}/{source.describedObject.name} {words}",
        "resource": f"resource {source.name} on pods",
        "containerResource": f'resource {source.name} of container "{source.container}" on pods',
    }[kind]
    if is_average or not title.startswith("resource"):
        unmeasured = "<nil>" if kind in measured and (kind, is_average) != ("external", True) else UNKNOWN
        return f"{title}:\t{current.get(field, unmeasured)} / {target.get(field, '<nil>')}"
    now = (
        f"{current.averageUtilization}% ({current.get('averageValue', '<nil>')})"
        if "averageUtilization" in current
        else UNKNOWN
    )
    return f"{title}  (as a percentage of request):\t{now} / {target.averageUtilization}%"


def _scaling(rules: Fields) -> Lines:
    if "stabilizationWindowSeconds" in rules:
        yield f"Stabilization Window: {rules.stabilizationWindowSeconds} seconds"
    if rules.policies:
        yield f"Select Policy: {rules.selectPolicy or 'Max'}"
        yield "Policies:"
    for each in rules.policies:
        yield f"  - Type: {each.type}\tValue: {each.value}\tPeriod: {each.periodSeconds} seconds"
