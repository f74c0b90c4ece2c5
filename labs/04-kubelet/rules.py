"""The rules of the kubelet lab. They allow for a kubelet whose view of the Pods or the runtime is slightly stale."""

from datetime import datetime

from kubesim.api.resources import LEASES, NODES, PODS
from kubesim.api.stored import Object
from kubesim.labs import CriCall, RuleViolationError, Run, Write
from kubesim.runtime.cri import Container

from .instances import (
    back_off_left,
    back_off_seconds,
    container_names,
    instances_of,
    is_finished,
    is_running,
    is_same_image,
    key_of,
    label_of,
    phase_of,
    pod_with_uid,
    remember,
)

ROUNDING_SECONDS = 1  # Timestamps have no fractions of a second.
STOP_SECONDS_MIN = 2  # The real kubelet never uses a shorter timeout.
STALE_SECONDS = 10
# The keys of `run.state`.
HAD_SANDBOX = "had sandbox"  # The UIDs of the Pods in which a container has started.
NODE_OF = "node of"  # By process: the node that it runs on.
REPLACED_AT = "replaced at"  # By UID: when a Pod took the name of another one.
STOPPED = "stopped"  # The IDs of the containers that the kubelet has stopped.


def sandbox_is_needed(run: Run, call: CriCall) -> None:
    """A Pod of this node gets one sandbox."""
    pod = pod_with_uid(run, call.pod_uid)
    if call.method != "RunPodSandbox" or pod is None:
        return
    if (node := pod["spec"].get("nodeName", "no node")) != call.node:
        message = f"You created a sandbox for Pod {label_of(pod)} on {call.node}, but the Pod is bound to {node}."
        raise RuleViolationError("other-node", message)
    has_sandbox = any(each.ready for each in run.cluster.runtimes[call.node].pod_status(call.pod_uid).sandboxes)
    if has_sandbox or (call.pod_uid in run.state.get(HAD_SANDBOX, ()) and "deletionTimestamp" not in pod["metadata"]):
        raise second_sandbox(pod)


def second_sandbox(pod: Object) -> RuleViolationError:
    """Reports a Pod with more than one sandbox."""
    message = f"You created a second sandbox for Pod {label_of(pod)}. A Pod keeps one sandbox for all its containers."
    return RuleViolationError("started-twice", message)


def container_matches_spec(run: Run, call: CriCall) -> None:
    """A container runs in the sandbox of its Pod, with the name, image, command and args of the spec."""
    pod = pod_with_uid(run, call.pod_uid)
    if call.method != "StartContainer" or pod is None or call.container is None or call.container.spec is None:
        return
    sandboxes = [each for each in run.cluster.runtimes[call.node].pod_status(call.pod_uid).sandboxes if each.ready]
    if len(sandboxes) > 1:
        raise second_sandbox(pod)
    if (given := f"{sandboxes[0].namespace}/{sandboxes[0].name}") != key_of(pod):
        message = f"You created the sandbox of Pod {key_of(pod)} with the namespace and name {given}."
        raise RuleViolationError("wrong-sandbox", message)
    actual = call.container.spec
    what = f"container {actual.name} of Pod {label_of(pod)}"
    spec = next((each for each in pod["spec"]["containers"] if each["name"] == actual.name), None)
    if spec is None:
        raise RuleViolationError("wrong-container", f"You started {what}, but its spec has no container of that name.")
    if not is_same_image(run, call.node, actual.image, spec["image"]):
        message = f"You started {what} with the image {actual.image}. Its spec has {spec['image']}."
        raise RuleViolationError("wrong-container", message)
    command = spec.get("command", [])
    args = spec.get("args", [])
    # A command replaces the image's entrypoint. After it, the runtime only appends the args.
    if bool(actual.command) != bool(command) or [*actual.command, *actual.args] != [*command, *args]:
        message = (
            f"You started {what} with the command {list(actual.command)} and the args {list(actual.args)}. "
            f"Its spec has the command {command} and the args {args}."
        )
        raise RuleViolationError("wrong-container", message)


def start_is_allowed(run: Run, call: CriCall) -> None:
    """A container runs once, and follows the restart policy."""
    pod = pod_with_uid(run, call.pod_uid)
    if call.method != "StartContainer" or pod is None or call.container is None:
        return
    if instances := instances_of(run, pod, call.container.name):
        check_restart(run, pod, instances, call.container)
    remember(run, call.container)
    run.state.setdefault(HAD_SANDBOX, set()).add(call.pod_uid)


def check_restart(run: Run, pod: Object, instances: list[Container], container: Container) -> None:
    """Judges a container that has been started before."""
    what = f"container {container.name} of Pod {label_of(pod)}"
    previous = instances[-1]
    if is_running(instances):
        raise RuleViolationError("started-twice", f"You started {what}, but it is already running.")
    if previous.id in run.state.get(STOPPED, ()):
        raise RuleViolationError("not-terminated", f"You stopped {what} for its deletion, and then restarted it.")
    if is_finished(pod, instances):
        message = (
            f"You restarted {what} after it exited with code {previous.exit_code}. "
            f"The Pod's restartPolicy is {pod['spec']['restartPolicy']}."
        )
        raise RuleViolationError("restart-policy", message)
    if container.attempt != previous.attempt + 1:
        message = f"You restarted {what} with attempt {container.attempt}. The last attempt was {previous.attempt}."
        raise RuleViolationError("wrong-attempt", message)


def restart_waits_for_back_off(run: Run, call: CriCall) -> None:
    """The delay between an exit and the restart doubles each time."""
    pod = pod_with_uid(run, call.pod_uid)
    if call.method != "StartContainer" or pod is None or call.container is None:
        return
    instances = instances_of(run, pod, call.container.name)
    if instances and (left := back_off_left(run, instances)) > ROUNDING_SECONDS:
        required = back_off_seconds(len(instances))
        message = (
            f"You restarted container {call.container.name} of Pod {label_of(pod)} {required - left:.0f} s after it "
            f"exited. The back-off before restart number {len(instances)} is {required} s."
        )
        raise RuleViolationError("back-off", message)


def stop_is_allowed(run: Run, call: CriCall) -> None:
    """Only the containers of a deleted Pod are stopped, and they get its grace period."""
    pod = pod_with_uid(run, call.pod_uid)
    if call.method != "StopContainer" or pod is None or call.container is None:
        return
    what = f"container {call.container.name} of Pod {label_of(pod)}"
    if not (grace_period_end := pod["metadata"].get("deletionTimestamp")):
        raise RuleViolationError("stopped-running-pod", f"You stopped {what}, but the Pod has not been deleted.")
    action = f"You gave {what} {call.timeout_seconds:g} s before SIGKILL."
    remaining = -seconds_since(run, grace_period_end)
    if call.timeout_seconds < remaining - ROUNDING_SECONDS:
        raise RuleViolationError("grace-period", f"{action} The Pod's grace period lasts another {remaining:.0f} s.")
    grace_period = pod["metadata"].get("deletionGracePeriodSeconds", 0)
    if call.timeout_seconds > max(grace_period, STOP_SECONDS_MIN) + ROUNDING_SECONDS:
        raise RuleViolationError("grace-period", f"{action} The Pod's grace period is only {grace_period} s.")
    run.state.setdefault(STOPPED, set()).add(call.container.id)


def writes_own_objects(run: Run, write: Write) -> None:
    """A kubelet changes only its own Node, Lease and Pods."""
    if write.before is None or write.resource not in (PODS, NODES, LEASES):
        return
    node = run.state[NODE_OF][write.program]
    owner = write.before["spec"].get("nodeName", "no node") if write.resource == PODS else write.name
    if owner != node:
        message = f"You changed {write.resource.kind} {write.name}, which belongs to {owner}. Your node is {node}."
        raise RuleViolationError("other-node", message)


def status_is_true(run: Run, write: Write) -> None:
    """A status claims nothing that has not happened yet."""
    pod = write.after
    if write.resource != PODS or write.subresource != "status" or pod is None:
        return
    replaced_at = run.state.get(REPLACED_AT, {}).get(pod["metadata"]["uid"], -STALE_SECONDS)
    if "deletionTimestamp" in pod["metadata"] or run.now < replaced_at + STALE_SECONDS:
        return
    phase = pod["status"].get("phase")
    actual = phase_of(run, pod)
    if phase not in ("Pending", actual) and (phase != "Running" or actual == "Pending"):
        message = f"You reported the phase {phase} for Pod {write.name}, but its containers make it {actual}."
        raise RuleViolationError("false-status", message)
    statuses = pod["status"].get("containerStatuses", ())
    running = [each["name"] for each in statuses if each.get("ready") or "running" in each.get("state", {})]
    for name in container_names(pod):
        if not instances_of(run, pod, name) and (name in running or ready_condition(pod) == "True"):
            claim = f"container {name} as running" if name in running else "Ready=True"
            message = f"You reported {claim} for Pod {write.name}, but {name} has not started."
            raise RuleViolationError("false-status", message)
    for each in statuses:
        count = each.get("restartCount", 0)
        if each["name"] in running and count > (restarts := len(instances_of(run, pod, each["name"])) - 1) >= 0:
            message = (
                f"You reported container {each['name']} of Pod {write.name} as running with restartCount {count}, "
                f"but the number of its restarts is {restarts}."
            )
            raise RuleViolationError("false-status", message)


def deletion_is_safe(run: Run, write: Write) -> None:
    """The kubelet removes a Pod only after a user has deleted it and its containers and its sandbox are gone."""
    pod = write.before
    if write.resource != PODS or write.verb != "delete" or pod is None:
        return
    if "deletionTimestamp" not in pod["metadata"]:
        raise RuleViolationError("deleted-too-early", f"You deleted Pod {write.name}, which has no deletionTimestamp.")
    running = [name for name in container_names(pod) if is_running(instances_of(run, pod, name))]
    if running and write.after is None:
        message = f"You removed Pod {write.name} from the API server while its container {running[0]} was running."
        raise RuleViolationError("deleted-too-early", message)
    runtime = run.cluster.runtimes[run.state[NODE_OF][write.program]]
    if write.after is None and runtime.pod_status(pod["metadata"]["uid"]).sandboxes:
        message = f"You removed Pod {write.name} from the API server before you removed its sandbox."
        raise RuleViolationError("deleted-too-early", message)


def ready_condition(pod_or_node: Object) -> str:
    """The status of the Ready condition."""
    conditions = pod_or_node["status"].get("conditions", ())
    return next((each["status"] for each in conditions if each["type"] == "Ready"), "missing")


def seconds_since(run: Run, timestamp: str) -> float:
    """The age of a timestamp; negative if it is in the future."""
    return run.cluster.sim.clock.unix_ns() / 1e9 - datetime.fromisoformat(timestamp).timestamp()
