"""Explains why a container exited, and why the kubelet restarts it now or after a backoff.

Upstream reports only the exit code and the reason, in the container's `lastState`.
"""

from typing import Any

from kubesim.api.quantity import BINARY_SI, format_quantity
from kubesim.api.views import Container as ContainerSpec
from kubesim.kubelet.eviction.oom_killer import OOM_KILLED
from kubesim.kubelet.pod_actions import matching_action
from kubesim.kubelet.pod_state import PodState
from kubesim.kubelet.sync_rules import POD_FAILED, POD_INTERRUPTED
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Container
from kubesim.sim import Decision, Effect, Rule

# Parts of a decision's `cause` by which its readers recognize it. Recordings store them, so they must not be reworded.
COULD_NOT_START = "could not start"
PROBE_FAILED = "probe failed"


def describe_exit(pod: PodState, container: Container) -> str:
    """How a container ended, as the predicate of a sentence: `exited with code 1`."""
    if cause := pod.kill_cause(container):
        return cause
    if container.lost_with:
        return f"{describe_loss(pod, container)} (exit code {container.exit_code})"
    if container.reason == OOM_KILLED:
        limit = container.limit("memory")
        detail = "" if limit is None else f" with a memory limit of {format_quantity(limit * 1000, BINARY_SI)}"
        return f"was OOMKilled (exit code {container.exit_code}){detail}"
    if container.reason == "StartError":
        return f"{COULD_NOT_START} ({container.message})"
    return f"exited with code {container.exit_code}"


def describe_loss(pod: PodState, container: Container) -> str:
    """How a container ended that was lost with its node or its container runtime, as the predicate of a sentence."""
    machine = f"node {pod.spec.node_name}"
    subject = machine if container.lost_with == "node" else f"the container runtime of {machine}"
    return f"ended because {subject} went down"


def last_log(runtime: ContainerRuntime, pod: PodState, exited: Container | None) -> dict[str, Any]:
    """The last lines of a container whose program has exited by itself, as the values `log` and `notice`."""
    if exited is None or exited.lost_with or exited.reason in (OOM_KILLED, "StartError") or pod.kill_cause(exited):
        return {}
    lines = list(runtime.log_tail(exited))
    values: dict[str, Any] = {}
    if lines and lines[0].startswith("kubesim:"):
        values["notice"] = lines.pop(0)
    if lines:
        values["log"] = lines
    return values


def lost_files(runtime: ContainerRuntime, pod: PodState, *containers: Container) -> dict[str, Any]:
    """The value `lost` of a decision: by container, what a Pod with a PVC has written outside its volumes."""
    if not any(each.persistent_volume_claim for each in pod.spec.volumes):
        return {}
    lost = {each.name: paths for each in containers if (paths := runtime.unsaved_files(each))}
    return {"lost": lost} if lost else {}


def failure_decision(
    runtime: ContainerRuntime, pod: PodState, spec: ContainerSpec, exited: Container | None, exit_code: int
) -> Decision:
    """The decision not to restart a container that has failed. `exited` is None if the runtime has lost it."""
    policy = spec.restart_policy or pod.spec.restart_policy
    cause = "is missing from the container runtime" if exited is None else describe_exit(pod, exited)
    is_lost = exited is None or (exited.lost_with and not pod.kill_cause(exited))
    rule = POD_INTERRUPTED if is_lost else POD_FAILED
    return rule(container=spec.name, exit_code=exit_code, cause=cause, policy=policy, **last_log(runtime, pod, exited))


def restart_decision(
    runtime: ContainerRuntime, pod: PodState, spec: ContainerSpec, exited: Container, *, has_new_sandbox: bool
) -> Decision:
    """The decision to restart a container now."""
    count = exited.attempt + 1
    facts = last_log(runtime, pod, exited) | lost_files(runtime, pod, exited)
    if has_new_sandbox:
        others = runtime.pod_status(pod.uid).containers
        lost = next((each for each in others if each.lost_with and each.sandbox_id == exited.sandbox_id), None)
        facts |= {} if lost is None else {"loss": describe_loss(pod, lost)}
        return RESTART_IN_NEW_SANDBOX(part=spec.name, count=count, cause=describe_exit(pod, exited), **facts)
    policy = f"restartPolicy is {spec.restart_policy or pod.spec.restart_policy or 'Always'}"
    if matching_action(spec, exited.exit_code):
        policy = "exit code matches its restartPolicyRules"
    elif exited.spec is not None and exited.spec.image != spec.image:
        policy = "definition has changed"
    cause = describe_exit(pod, exited)
    return RESTART(part=spec.name, count=count, cause=cause, exit_code=exited.exit_code, policy=policy, **facts)


def back_off_decision(
    runtime: ContainerRuntime, pod: PodState, exited: Container, delay_seconds: float, wait_seconds: float
) -> Decision:
    """The decision to delay a restart. The rule, and so the remedy, depends on how the container ended."""
    if exited.reason == OOM_KILLED:
        rule = BACK_OFF_AFTER_OOM
    elif pod.kill_cause(exited):
        rule = BACK_OFF_AFTER_KILL
    elif exited.lost_with:
        rule = BACK_OFF_AFTER_LOSS
    elif exited.exit_code == 0:
        rule = BACK_OFF_AFTER_SUCCESS
    else:
        rule = BACK_OFF_AFTER_ERROR
    return rule(
        part=exited.name,
        cause=describe_exit(pod, exited),
        exit_code=exited.exit_code,
        restarts=exited.attempt,
        delay=delay_seconds,
        wait_seconds=wait_seconds,
        **last_log(runtime, pod, exited),
    )


RESTART = Rule(
    "kubelet.restart.after-exit",
    Effect.ACTS,
    brief="container {part} exited with code {exit_code}, so it is restarted",
    text="Container {part} of Pod {name} {cause}. Its {policy}, so the kubelet began restart number {count} in the "
    "same Pod.",
    controlled_by="spec.restartPolicy, spec.containers[].restartPolicy, spec.containers[].restartPolicyRules",
)
RESTART_IN_NEW_SANDBOX = Rule(
    "kubelet.restart.new-sandbox",
    Effect.ACTS,
    brief="restart container {part} in a new sandbox",
    text="Pod {name} had lost its sandbox, so the kubelet created a new one and began restart number {count} of "
    "container {part}, which {cause}.",
    controlled_by="spec.restartPolicy",
)
CRASH_LOOP = (
    "Container {part} of Pod {name} is in CrashLoopBackOff after {restarts:#restart}: it {cause}. The kubelet restarts "
    "it in {wait}; the backoff is {delay:duration} and doubles up to 5 min."
)
BACK_OFF_AFTER_ERROR = Rule(
    "kubelet.container.crash-loop",
    Effect.WAITS,
    brief="container {part}: CrashLoopBackOff, restart in {wait}",
    text=CRASH_LOOP,
    remedy="`kubectl logs {name} -n {namespace} -c {part} --previous` shows the output of the failed run.",
    controlled_by="spec.restartPolicy",
)
BACK_OFF_AFTER_SUCCESS = Rule(
    "kubelet.container.crash-loop-completed",
    Effect.WAITS,
    brief="container {part} keeps exiting with code 0: restart in {wait}",
    text=CRASH_LOOP + " With restartPolicy Always, the kubelet restarts a container even after it has succeeded.",
    remedy="Give the container a command that keeps running in the foreground. For a task that ends, use a Job.",
    controlled_by="spec.restartPolicy",
)
BACK_OFF_AFTER_OOM = Rule(
    "kubelet.container.crash-loop-oom",
    Effect.WAITS,
    brief="container {part} was OOMKilled: restart in {wait}",
    text=CRASH_LOOP,
    remedy="Reduce the program's memory usage, or raise the container's memory limit and request.",
    controlled_by="spec.containers[].resources.limits.memory",
)
BACK_OFF_AFTER_LOSS = Rule(
    "kubelet.container.crash-loop-interrupted",
    Effect.WAITS,
    brief="container {part} was interrupted: restart in {wait}",
    text=CRASH_LOOP,
    remedy="The program did not fail. Wait for the backoff to end.",
    controlled_by="spec.restartPolicy",
)
BACK_OFF_AFTER_KILL = Rule(
    "kubelet.container.crash-loop-killed",
    Effect.WAITS,
    brief="container {part} was killed by the kubelet: restart in {wait}",
    text=CRASH_LOOP,
    remedy="Fix the probe, hook or change that made the kubelet kill the container.",
    controlled_by="spec.containers[].livenessProbe, spec.containers[].startupProbe, spec.containers[].lifecycle",
)
