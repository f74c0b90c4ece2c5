"""Replaces or removes the general remedy of a rule, based on facts that its component does not consider."""

from collections.abc import Callable, Iterator, Mapping

from msgspec.structs import replace

from kubesim.api.conditions import is_active, is_ready
from kubesim.api.image_names import default_pull_policy
from kubesim.api.meta import controller_of, field
from kubesim.api.quantity import milli
from kubesim.api.stored import Stored
from kubesim.containers.profile import BEHAVIOUR_ANNOTATION
from kubesim.controllers.daemon_set.nodes import RESTORE_NODE
from kubesim.history.decision_text import describe_decision
from kubesim.runtime.processes import REQUEST_CPU_MILLISECONDS
from kubesim.sim import DecisionRecord, Effect
from kubesim.why.conclusion.relevance import NODE_RECOVERY, objects_of
from kubesim.why.decisions.blockers import autoscalers_of
from kubesim.why.decisions.standing import latest_decisions
from kubesim.why.facts.distribution import STAYS_ON_FAILED_NODE
from kubesim.why.facts.observations import requested
from kubesim.why.facts.ownership import is_controlled_by, matching_pods, owner_of
from kubesim.why.facts.selection import FOREIGN_PODS_REMEDY, scale_target
from kubesim.why.facts.state import ready_endpoints
from kubesim.why.outages.components import is_reconnecting, node_outage
from kubesim.why.past.history import History
from kubesim.why.past.related import pods_on
from kubesim.why.references.names import CONTAINERS
from kubesim.why.references.reference import fields_at, pod_fields
from kubesim.why.statement import Statement

SHUTDOWN_NS = 5 * 10**9  # A program that handles SIGTERM can need this long to exit.


def with_specific_remedies(past: History, reasons: list[Statement]) -> list[Statement]:
    """Adds such a fact after the decision that it explains, and uses its remedy instead if it has one."""
    result: list[Statement] = []
    for statement in _with_checked_first_steps(past, reasons):
        fact = _fact_about(past, statement.decision) if statement.decision else None
        if fact is None:
            result.append(statement if _remedy_applies(past, statement, reasons) else replace(statement, remedy=""))
        else:
            result += [
                replace(statement, remedy=fact.remedy or statement.remedy),
                Statement(fact.text, depth=statement.depth),
            ]
    return result


def _with_checked_first_steps(past: History, reasons: list[Statement]) -> Iterator[Statement]:
    """Compares the first step of the scheduler's remedy with the present, and adds the outage of its node.

    The deletion or the outage of a rejected node causes no new attempt, and the scheduler does not read Deployments.
    """
    texts = [each.text for each in reasons]
    for statement in reasons:
        record = statement.decision
        if record is None or not statement.remedy or not record.values.get("first_step"):
            yield statement
        elif not _first_step_applies(past, record):
            values = {**record.values, "first_step": "", "has_first_step": False}
            without_step = replace(record, decision=replace(record.decision, values=values))
            yield replace(statement, remedy=describe_decision(without_step).remedy)
        else:
            yield statement
            node = record.values["spare_node"]
            if node and (down := node_outage(past, node)) and not any(down.text in each for each in texts):
                texts.append(down.text)
                yield Statement(down.text, down.remedy, depth=statement.depth + 1)


def _first_step_applies(past: History, record: DecisionRecord) -> bool:
    if node := record.values["spare_node"]:
        return past.get("Node", node) is not None
    pod = past.get("Pod", record.subject.removeprefix("Pod "))
    return pod is not None and _waiting_rollout(past, pod) is not None


def _remedy_applies(past: History, statement: Statement, reasons: list[Statement]) -> bool:
    record = statement.decision
    if record is None:
        return True
    if statement.rule == "endpoints.no-selector":
        return not _works_without_selector(past, record)
    if statement.rule == "kubelet.container.stopping":
        return past.now_ns - record.time_ns >= SHUTDOWN_NS
    if statement.rule == "deletion.awaits-kubelet" and _is_stopping_normally(past, record):
        return False
    if statement.rule in NODE_RECOVERY:
        nodes = [each.removeprefix("Node ") for each in objects_of(statement) if each.startswith("Node ")]
        return not any(is_reconnecting(past, each) for each in nodes)
    if statement.rule == STAYS_ON_FAILED_NODE:  # The DaemonSet controller adds that toleration to every Pod.
        return not _is_of_daemon_set(past, record)
    if record.values.get("change") == RESTORE_NODE:  # The node's outage has a more specific remedy.
        return not any(each.is_cause and each.decision is None for each in reasons)
    return True


def _is_stopping_normally(past: History, record: DecisionRecord) -> bool:
    """Whether a deleted Pod is within its grace period, on a node that works."""
    node = past.get("Node", record.values["node"])
    is_working = node is not None and is_ready(node.object) and not node_outage(past, node.name)
    return is_working and past.now_ns - record.time_ns <= record.values["grace"] * 10**9


def _is_of_daemon_set(past: History, record: DecisionRecord) -> bool:
    pod = past.last_state("Pod", record.subject.removeprefix("Pod "))
    owner = controller_of(pod.object) if pod else None
    return owner is not None and owner["kind"] == "DaemonSet"


def _works_without_selector(past: History, record: DecisionRecord) -> bool:
    """Whether a user or a program maintains the endpoints of a Service, as the API server does for its own."""
    service = past.get("Service", record.subject.partition(" ")[2])
    return service is not None and (service.key == "default/kubernetes" or bool(ready_endpoints(past, service.object)))


def _fact_about(past: History, record: DecisionRecord) -> Statement | None:
    kind, _, key = record.subject.partition(" ")
    stored = past.get(kind, key) if record.rule.id in FACTS else None
    if stored is not None and record.rule.topic == "hpa" and kind != "HorizontalPodAutoscaler":
        stored = next(autoscalers_of(past, stored), None)  # An HPA also records its decision for its target.
    return None if stored is None else FACTS[record.rule.id](past, stored, record)


def _present_image(_: History, pod: Stored, record: DecisionRecord) -> Statement | None:
    image = record.values["image"]
    specs = (each.value for each in pod_fields(pod, CONTAINERS) if each.value["name"] == record.decision.part)
    if not record.values.get("is_present") or all(each.get("imagePullPolicy") != "Always" for each in specs):
        return None
    default = " (the default for the tag latest)" if default_pull_policy(image) == "Always" else ""
    return Statement(
        f"The image {image} is already on {pod.object['spec']['nodeName']}, but imagePullPolicy is Always{default}, so "
        "the kubelet must ask the registry.",
        "Set imagePullPolicy to IfNotPresent to use the node's image, or make the image available in the registry "
        f"(`kubesim registry publish {image}`).",
    )


def _waiting_rollout(past: History, pod: Stored) -> tuple[Stored, Stored] | None:
    """The Deployment and the ReplicaSet of a new Pod, if maxUnavailable 0 keeps the old Pods until it is available."""
    replica_set = owner_of(past, pod)
    deployment = None if replica_set is None else owner_of(past, replica_set)
    if replica_set is None or deployment is None or deployment.object["kind"] != "Deployment":
        return None
    decisions = latest_decisions(past, f"Deployment {deployment.key}")
    waits = [each for each in decisions if each.rule.id == "deployment.rolling-update-waits"]
    if not waits or waits[0].values["max_unavailable"] or waits[0].values["replica_set"] != replica_set.name:
        return None
    return deployment, replica_set


def _surge_without_room(past: History, pod: Stored, record: DecisionRecord) -> Statement | None:
    """Reports a rolling update that keeps an old Pod until the new one runs, which needs that Pod's resources."""
    has_spare_node = past.get("Node", record.values.get("spare_node", "")) is not None
    if has_spare_node or (rollout := _waiting_rollout(past, pod)) is None:
        return None
    deployment, replica_set = rollout
    resource = record.values["resource"]
    for old in matching_pods(past, deployment):
        node = past.get("Node", field(old.object, "spec.nodeName") or "")
        if node is None or is_controlled_by(past, old, replica_set):
            continue
        others = [each for each in pods_on(past, node.name) if is_active(each.object) and each.uid != old.uid]
        allocatable = milli(node.object["status"]["allocatable"].get(resource, "0"))
        if requested([old], resource) and requested([pod, *others], resource) <= allocatable:
            return Statement(
                f"The old Pod {old.name} holds the {resource} that the new one needs, and with maxUnavailable 0 it is "
                "deleted only after a new Pod is available.",
                "Set maxUnavailable to 1 and maxSurge to 0 in spec.strategy.rollingUpdate, so that an old Pod is "
                f"deleted first. To keep all replicas available, lower the {resource} request instead. "
                f"{record.values.get('new_node', '')}".rstrip(),
            )
    return None


def _foreign_pod(past: History, autoscaler: Stored, record: DecisionRecord) -> Statement | None:
    target = scale_target(past, autoscaler)
    pod = past.get("Pod", f"{autoscaler.namespace}/{record.values['pod']}")
    if target is None or pod is None or is_controlled_by(past, pod, target):
        return None
    return Statement(
        f"Pod {pod.name} does not belong to {target.object['kind']} {target.name}, but matches its selector. An HPA "
        "needs the requests of all matching Pods, even of finished ones.",
        FOREIGN_PODS_REMEDY
        if is_active(pod.object)
        else f"Delete the finished Pod {pod.name}, or give it other labels.",
    )


def _counted_surge(past: History, autoscaler: Stored, record: DecisionRecord) -> Statement | None:
    """Reports a recommendation that exceeds maxReplicas only because a rollout has added Pods."""
    target = scale_target(past, autoscaler)
    is_per_pod = all(each["type"] not in ("Object", "External") for each in autoscaler.object["spec"]["metrics"])
    if target is None or not is_per_pod:
        return None
    pods = [pod for pod in matching_pods(past, target) if is_active(pod.object) and is_ready(pod.object)]
    revisions = {pod.metadata.labels.get("pod-template-hash") for pod in pods if is_controlled_by(past, pod, target)}
    replicas = record.values["current"]
    if len(revisions) < 2 or not replicas < record.values["recommended"] <= len(pods):
        return None
    return Statement(
        f"During the rollout of Deployment {target.name}, the HPA counts the Pods of {len(revisions)} ReplicaSets, so "
        f"its recommendation comes from {len(pods)} Pods, not from {replicas}.",
        "Wait until the rollout is complete, or lower its maxSurge. A higher maxReplicas only lets the HPA add more "
        "Pods.",
    )


def _at_maximum(past: History, autoscaler: Stored, record: DecisionRecord) -> Statement | None:
    return _counted_surge(past, autoscaler, record) or _assumed_load(past, autoscaler, record)


def _assumed_load(past: History, autoscaler: Stored, record: DecisionRecord) -> Statement | None:
    target = scale_target(past, autoscaler)
    resources = fields_at(autoscaler.object, "spec.metrics[].resource|containerResource.name")
    if target is None or past.inspection is None or all(each.value != "cpu" for each in resources):
        return None
    pods = past.inspection.assumed_load
    if record.rule.id == "hpa.stabilized":  # The window can still have the recommendations for an earlier load.
        pods = [*pods, *past.inspection.earlier_load]
    if not any(is_controlled_by(past, pod, target) for pod in pods):
        return None
    text = (
        f"kubesim assumes that a request to these Pods costs {REQUEST_CPU_MILLISECONDS} ms of CPU time. The real "
        "program may use much more or less."
    )
    remedy = (
        f'To set the cost, add the annotation `{BEHAVIOUR_ANNOTATION}: \'{{"requestCpu": "20ms"}}\'` to the Pod '
        "template; see `kubesim manual reference/containers#capacity`."
    )
    return Statement(text, remedy) if record.rule.effect is Effect.SETTLED else Statement(f"{text} {remedy}")


FACTS: Mapping[str, Callable[[History, Stored, DecisionRecord], Statement | None]] = {
    "kubelet.container.image-pull-back-off": _present_image,
    "kubelet.container.pulling-again": _present_image,
    "scheduler.insufficient-resources": _surge_without_room,
    "hpa.missing-request": _foreign_pod,
    "hpa.max-replicas": _at_maximum,
    "hpa.min-replicas": _assumed_load,
    "hpa.scale": _assumed_load,
    "hpa.scale-limited": _assumed_load,
    "hpa.stabilized": _assumed_load,
    "hpa.steady": _assumed_load,
    "hpa.tolerance": _assumed_load,
}
