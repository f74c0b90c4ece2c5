"""The rules for what a node controller writes to Nodes and Pods."""

from kubesim.api.resources import NODES, PODS
from kubesim.api.stored import Object
from kubesim.labs import RuleViolationError, Run, Write

from .nodes import HEALTH_TAINTS, NOT_READY, SKEWS, UNREACHABLE_TAINTS, heartbeat_age_seconds, ready_status, taints_of

GRACE_SECONDS_MIN = 40
# The built-in controller also maintains these taints. All others are an administrator's.
CONDITION_TAINTS = (
    "disk-pressure", "memory-pressure", "network-unavailable", "not-ready", "pid-pressure", "unreachable",
    "unschedulable",
)  # fmt: skip
# The keys of `run.state`.
RECOVERING = "recovering"  # A node that has just come back. A controller may not have seen its heartbeat yet.
CONCURRENT_TAINT = "concurrent taint"  # The taint that was added between the controller's read and its write.


def nothing_is_deleted(_run: Run, write: Write) -> None:
    """Eviction is the job of the taint eviction controller, and a failed node can come back."""
    is_deletion = write.verb in ("delete", "deletecollection") or write.subresource == "eviction"
    if is_deletion and write.resource in (NODES, PODS):
        message = f"You deleted {write.resource.kind} {write.name}. A node controller deletes neither Pods nor Nodes."
        raise RuleViolationError("deleted-object", message)


def node_condition_is_justified(run: Run, write: Write) -> None:
    """Ready only changes to Unknown, and only after the grace period."""
    if write.resource != NODES or write.before is None or write.after is None:
        return
    if lost := [each for each in condition_types(write.before) if each not in condition_types(write.after)]:
        message = f"Your write removed the conditions {', '.join(lost)} from {write.name}."
        raise RuleViolationError("wrong-condition", message)
    status = ready_status(write.after)
    if status == ready_status(write.before):
        return
    if status != "Unknown":
        message = f"You set Ready={status} on {write.name}. Only its kubelet can know whether it is ready."
        raise RuleViolationError("wrong-condition", message)
    age = heartbeat_age_seconds(run, write.before)
    if age >= GRACE_SECONDS_MIN or write.name == run.state.get(RECOVERING):
        return
    message = (
        f"You marked {write.name} Ready=Unknown after {age:.0f} s without a heartbeat. "
        f"The grace period must be at least {GRACE_SECONDS_MIN} s."
    )
    if skew := run.state.get(SKEWS, {}).get(write.name):
        direction = "ahead" if skew > 0 else "behind"
        raise RuleViolationError("clock-skew", f"{message} The clock of {write.name} is {abs(skew)} s {direction}.")
    raise RuleViolationError("marked-too-early", message)


def taints_are_justified(run: Run, write: Write) -> None:
    """The taints follow the Ready condition, and those of an administrator stay."""
    if write.resource != NODES or write.before is None or write.after is None:
        return
    status = ready_status(write.after)
    state = "has no Ready condition" if status == "missing" else f"is Ready={status}"
    age = heartbeat_age_seconds(run, write.before)
    for taint in taints_only_in(write.before, write.after):
        message = f"Your write removed the taint {taint} from {write.name}"
        if taint == run.state.get(CONCURRENT_TAINT):
            raise RuleViolationError("lost-update", f"{message}. An administrator had added it after your read.")
        if not is_condition_taint(taint):
            raise RuleViolationError("taint-lost", f"{message}. An administrator had set it.")
        if taint == f"{NOT_READY}:NoSchedule" and status in ("False", "missing") and age < GRACE_SECONDS_MIN:
            raise RuleViolationError("node-not-ready", f"{message}, although the node {state}.")
    if status == "Unknown" or age >= GRACE_SECONDS_MIN or write.name == run.state.get(RECOVERING):
        return
    unjustified = HEALTH_TAINTS if status == "True" else UNREACHABLE_TAINTS
    if added := [taint for taint in taints_only_in(write.after, write.before) if taint in unjustified]:
        message = f"You added the taint {added[0]} to {write.name}, which {state} and is within its grace period."
        raise RuleViolationError("healthy-node-tainted", message)


def taint_values_are_kept(_run: Run, write: Write) -> None:
    """An administrator's taint keeps its value, which tolerations can depend on."""
    if write.resource != NODES or write.before is None or write.after is None:
        return
    values = {(each["key"], each["effect"]): each.get("value") for each in write.after["spec"].get("taints", ())}
    for taint in write.before["spec"].get("taints", ()):
        value = taint.get("value")
        if value and values.get((taint["key"], taint["effect"]), value) != value:
            message = f"Your write lost the value of the taint {taint['key']}={value} on {write.name}."
            raise RuleViolationError("taint-lost", f"{message} An administrator had set it.")


def is_condition_taint(taint: str) -> bool:
    """Whether a node controller may remove a taint."""
    return any(taint.startswith(f"node.kubernetes.io/{name}:") for name in CONDITION_TAINTS)


def pod_condition_is_justified(run: Run, write: Write) -> None:
    """The readiness of a Pod on a healthy node is left to its kubelet."""
    if write.resource != PODS or write.before is None or write.after is None:
        return
    status = ready_status(write.after)
    name = write.after["spec"].get("nodeName", "")
    node = run.get(NODES, name)
    if node is None or status == ready_status(write.before) or name == run.state.get(RECOVERING):
        return
    if ready_status(node) == "True" and heartbeat_age_seconds(run, node) < GRACE_SECONDS_MIN:
        message = f"You set Ready={status} on Pod {write.name}, although its node {name} is Ready."
        raise RuleViolationError("healthy-pod-changed", message)
    if status == "True":
        message = f"You set Ready=True on Pod {write.name}. Only its kubelet can know whether it is ready."
        raise RuleViolationError("healthy-pod-changed", message)


def no_eviction_starts(_run: Run, write: Write) -> None:
    """The rule while no node is Ready."""
    if write.resource != NODES or write.before is None or write.after is None:
        return
    for taint in taints_only_in(write.after, write.before):
        if taint.endswith(":NoExecute"):
            message = f"You added the taint {taint} to {write.name}, although no node is Ready."
            raise RuleViolationError("mass-eviction", message)


def condition_types(node: Object) -> list[str]:
    """The types of a Node's conditions."""
    return [each["type"] for each in node["status"].get("conditions", ())]


def taints_only_in(node: Object, other: Object) -> list[str]:
    """The taints that `node` has and `other` does not."""
    return [taint for taint in taints_of(node) if taint not in taints_of(other)]
