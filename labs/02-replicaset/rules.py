"""The rules for the Pods that a ReplicaSet controller creates and deletes."""

from kubesim.api.resources import PODS, REPLICA_SETS
from kubesim.api.stored import Object
from kubesim.labs import RuleViolationError, Run, Write

from .replica_sets import active_pods, belongs_to, controller_of, describe_pods, inactive_state, key_of


def pod_has_controller(run: Run, write: Write) -> None:
    """A new Pod names its ReplicaSet in an owner reference."""
    if (pod := created_pod(write)) is None:
        return
    controller = controller_of(pod)
    if controller is None:
        message = f"You created Pod {write.name} without an owner reference that has `controller: true`."
        raise RuleViolationError("owner-reference", message)
    owner = run.get(REPLICA_SETS, f"{write.namespace}/{controller['name']}")
    is_replica_set = (controller["apiVersion"], controller["kind"]) == ("apps/v1", "ReplicaSet")
    if not is_replica_set or owner is None or owner["metadata"]["uid"] != controller["uid"]:
        message = (
            f"The owner reference of Pod {write.name} names {controller['apiVersion']} {controller['kind']} "
            f"{controller['name']} with the uid {controller['uid']}. "
            f"That is not an apps/v1 ReplicaSet in the namespace {write.namespace}."
        )
        raise RuleViolationError("owner-reference", message)


def new_pod_is_needed(run: Run, write: Write) -> None:
    """A new Pod is a copy of the template of a ReplicaSet that had too few."""
    if (pod := created_pod(write)) is None:
        return
    replica_set = replica_set_of(run, pod)
    if replica_set is None:
        message = f"You created Pod {key_of(pod)}, but neither its owner reference nor its labels match a ReplicaSet."
        raise RuleViolationError("pod-template", message)
    key = key_of(replica_set)
    if field := differing_field(pod, replica_set["spec"]["template"]):
        message = f"You created Pod {write.name}, which differs from the template of ReplicaSet {key} in `{field}`."
        raise RuleViolationError("pod-template", message)
    if "deletionTimestamp" in replica_set["metadata"]:
        message = f"You created Pod {write.name}, although ReplicaSet {key} is being deleted."
        raise RuleViolationError("owner-deleted", message)
    if len(active_pods(run, key)) > replica_set["spec"]["replicas"]:
        raise wrong_count(run, "too-many-pods", f"You created Pod {write.name}", replica_set)


def deleted_pod_is_surplus(run: Run, write: Write) -> None:
    """An active Pod is only deleted if its ReplicaSet had too many."""
    if write.resource != PODS or write.before is None or inactive_state(write.before):
        return
    if write.verb != "delete" and write.subresource != "eviction":
        return
    replica_set = replica_set_of(run, write.before)
    if replica_set is None:
        raise RuleViolationError("too-few-pods", f"You deleted Pod {write.name}, which belongs to no ReplicaSet.")
    if len(active_pods(run, key_of(replica_set))) < replica_set["spec"]["replicas"]:
        raise wrong_count(run, "too-few-pods", f"You deleted Pod {write.name}", replica_set)


def created_pod(write: Write) -> Object | None:
    """The Pod that a write has created, if any."""
    return write.after if (write.resource, write.verb, write.subresource) == (PODS, "create", "") else None


def replica_set_of(run: Run, pod: Object) -> Object | None:
    """The ReplicaSet that a Pod belongs to."""
    return next((each for each in run.objects(REPLICA_SETS) if belongs_to(pod, each)), None)


def differing_field(pod: Object, template: Object) -> str:
    """What a Pod did not copy from its template, or "". Admission plugins add to the spec, so it is never equal."""
    if not contains(pod["metadata"].get("labels", {}), template["metadata"]["labels"]):
        return "labels"
    if len(pod["spec"]["containers"]) != len(template["spec"]["containers"]):
        return "containers"
    return next((name for name, value in template["spec"].items() if not contains(pod["spec"].get(name), value)), "")


def contains(whole: object, part: object) -> bool:
    """Whether a JSON value has all fields and list items of another."""
    if isinstance(whole, dict) and isinstance(part, dict):
        return all(contains(whole.get(name), value) for name, value in part.items())
    if isinstance(whole, list) and isinstance(part, list):
        return all(any(contains(each, item) for each in whole) for item in part)
    return whole == part or not (whole or part)


def wrong_count(run: Run, rule: str, action: str, replica_set: Object) -> RuleViolationError:
    """Reports a write that has moved a ReplicaSet away from its desired state."""
    key = key_of(replica_set)
    message = (
        f"{action}. ReplicaSet {key} has `replicas: {replica_set['spec']['replicas']}`, "
        f"and its active Pods are now {describe_pods(run, key)}."
    )
    if run.connection.delay_seconds.get(PODS):
        return RuleViolationError("stale-cache", f"{message} Your cache may not have shown your own writes yet.")
    return RuleViolationError(rule, message)
