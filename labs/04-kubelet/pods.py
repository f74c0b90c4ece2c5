"""Creates the Pods of the kubelet lab, and waits until the runtime and the API server show the expected state."""

from itertools import pairwise
from typing import Any

from kubesim.api.resources import NAMESPACES, PODS
from kubesim.api.stored import Object
from kubesim.labs import RuleViolationError, Run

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
)
from .node import DEADLINE_SECONDS, DELETED, own_node, wait_until_idle
from .rules import REPLACED_AT, ready_condition, restart_waits_for_back_off

PULL_RETRY_SECONDS = 300
MISSING_SECONDS_MIN = 60
MISSING_SECONDS_MAX = 1050  # Any delay that doubles without a limit has missed the deadline by then.
STEADY_RETRIES = 6  # A delay that doubles never fits so often into the time since the first pull.
REPORTED_BACK_OFF_SECONDS = 20  # A shorter delay may be over before the kubelet reports it.
MISSING_IMAGE = "nginx:next"
NGINX = {"name": "nginx", "image": "nginx"}
SLEEP = {"name": "sleep", "image": "busybox", "command": ["sleep"], "args": ["86400"]}  # It ignores SIGTERM.


async def create_pod(run: Run, label: str, *containers: Object, **spec: Any) -> Object:
    """Creates the Pod NAME or NAMESPACE/NAME on the student's node. `spec` has more fields of its spec."""
    details = [f"image {each['image']}" for each in containers]
    details += [f"{key} {value or 'empty'}" for key, value in spec.items()]
    run.note(f"creates Pod {label} ({', '.join(details)})")
    namespace, _, name = label.rpartition("/")
    if namespace and run.get(NAMESPACES, namespace) is None:
        await run.cluster.client.create(NAMESPACES, {"metadata": {"name": namespace}})
    pod = {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": name, "namespace": namespace or "default"},
        "spec": {"nodeName": own_node(run), "containers": list(containers), **spec},
    }
    return (await run.cluster.client.create(PODS, pod)).object


async def bind_pod(run: Run, pod: Object) -> None:
    """Binds a Pod to the student's node, as a scheduler does."""
    run.note(f"binds Pod {label_of(pod)} to {own_node(run)}")
    metadata = pod["metadata"]
    await run.cluster.client.bind(metadata["namespace"], metadata["name"], metadata["uid"], own_node(run))


async def delete_pod(run: Run, pod: Object, flags: str = "") -> None:
    """Deletes a Pod with kubectl, without waiting. A Pod that disappears immediately does so between two passes."""
    if "--force" in flags or stored_status(run, pod)["phase"] in ("Succeeded", "Failed"):
        await wait_until_idle(run)
    namespace = pod["metadata"]["namespace"]
    words = ["delete pod", pod["metadata"]["name"], "" if namespace == "default" else f"-n {namespace}", flags]
    run.state[DELETED][pod["metadata"]["name"]] = run.now
    await run.kubectl(" ".join(filter(None, [*words, "--wait=false"])))


async def replace_pod(run: Run, pod: Object) -> Object:
    """Deletes a Pod with force, and creates one with the same name and containers."""
    await delete_pod(run, pod, "--force")
    containers = [{key: each[key] for key in SLEEP if key in each} for each in pod["spec"]["containers"]]
    new = await create_pod(run, label_of(pod), *containers)
    run.state.setdefault(REPLACED_AT, {})[new["metadata"]["uid"]] = run.now
    return new


def exit_container(run: Run, pod: Object, name: str, code: int) -> None:
    """Makes the process of a running container exit."""
    run.note(f"makes container {name} of Pod {label_of(pod)} exit with code {code}")
    run.cluster.runtimes[own_node(run)].exit(instances_of(run, pod, name)[-1], code)


def publish_image(run: Run) -> None:
    """Pushes the missing image to its registry."""
    run.note(f"pushes the image {MISSING_IMAGE}")
    run.cluster.registries.publish(MISSING_IMAGE)


async def expect_started(
    run: Run, pod: Object, rule: str = "not-started", *, seconds: float = DEADLINE_SECONDS
) -> None:
    """Waits until each container has started."""

    def problem() -> str:
        waiting = [name for name in container_names(pod) if not instances_of(run, pod, name)]
        return f"container {waiting[0]} has not started" if waiting else ""

    await run.within(seconds, rule, f"you start the containers of Pod {label_of(pod)}", problem)


async def expect_restarted(run: Run, pod: Object, name: str, rule: str = "not-restarted") -> None:
    """Waits until a container runs again. The deadline begins when its back-off has ended."""
    instances = instances_of(run, pod, name)
    if is_running(instances):
        return
    expected = f"you restart container {name} of Pod {label_of(pod)}"
    if restart_waits_for_back_off in run.cri_rules and (delay := back_off_seconds(len(instances))):
        expected += f" (restart number {len(instances)} has a back-off of {delay} s)"

    def problem() -> str:
        return "" if is_running(instances_of(run, pod, name)) else "it is still exited"

    await run.within(round(max(0, back_off_left(run, instances))) + DEADLINE_SECONDS, rule, expected, problem)


async def expect_status(run: Run, pod: Object, rule: str = "status-outdated") -> None:
    """Waits until the Pod's status matches the runtime."""
    expected = f"the status of Pod {label_of(pod)} matches its containers"
    await run.within(DEADLINE_SECONDS, rule, expected, lambda: status_problem(run, pod))


async def expect_pull_error(run: Run, pod: Object) -> None:
    """Waits until the status shows which container has the missing image."""
    name = next(each["name"] for each in pod["spec"]["containers"] if each["image"] == MISSING_IMAGE)

    def problem() -> str:
        return reason_problem(run, pod, name, "ErrImagePull", "ImagePullBackOff") or status_problem(run, pod)

    expected = f"the status of Pod {label_of(pod)} shows the failed pull"
    await run.within(DEADLINE_SECONDS, "pull-error", expected, problem)


async def expect_pull_retries(run: Run) -> None:
    """Checks the delays between failed pulls. It ends early if they do not grow, which keeps the stage fast."""
    pulls = [run.now]
    limit = PULL_RETRY_SECONDS + DEADLINE_SECONDS

    async def record(method: str, has_failed: bool) -> None:
        if method == "PullImage" and has_failed:
            pulls.append(run.now)

    run.after_cri_call.append(record)
    seconds: float = MISSING_SECONDS_MIN
    while run.now < pulls[0] + min(seconds, MISSING_SECONDS_MAX):
        await run.wait(5)
        longest = max(later - earlier for earlier, later in pairwise([*pulls, run.now]))
        if longest > limit:
            message = f"You did not repeat the failed pull of {MISSING_IMAGE} for {longest:.0f} s."
            raise RuleViolationError("pull-error", f"{message} The limit is {PULL_RETRY_SECONDS} s.")
        seconds = max(seconds, STEADY_RETRIES * longest)
    run.after_cri_call.remove(record)


async def expect_crash_loop(run: Run, pod: Object, name: str) -> None:
    """Waits until the status shows the back-off of a container that has just exited, if that is long enough."""
    delay = back_off_seconds(len(instances_of(run, pod, name)))
    if delay < REPORTED_BACK_OFF_SECONDS:
        return

    def problem() -> str:
        return reason_problem(run, pod, name, "CrashLoopBackOff") or status_problem(run, pod)

    expected = f"the status of Pod {label_of(pod)} shows the back-off of container {name}"
    await run.within(min(delay, DEADLINE_SECONDS), "status-outdated", expected, problem)


def stored_status(run: Run, pod: Object) -> Object:
    """The Pod's status in the API server."""
    status: Object = (run.get(PODS, key_of(pod)) or pod)["status"]
    return status


def entry_of(run: Run, pod: Object, name: str) -> Object:
    """A container's entry in containerStatuses. It is empty if there is none."""
    return next((each for each in stored_status(run, pod).get("containerStatuses", ()) if each["name"] == name), {})


def reason_problem(run: Run, pod: Object, name: str, *reasons: str) -> str:
    """Describes the problem if a container does not wait for one of these reasons."""
    reason = entry_of(run, pod, name).get("state", {}).get("waiting", {}).get("reason", "missing")
    return "" if reason in reasons else f"state.waiting.reason of container {name} is {reason} instead of {reasons[0]}"


def status_problem(run: Run, pod: Object) -> str:
    """The first difference between a Pod's status and its containers."""
    status = stored_status(run, pod)
    if status.get("phase") != (phase := phase_of(run, pod)):
        return f"its phase is {status.get('phase')} instead of {phase}"
    for spec in pod["spec"]["containers"]:
        if problem := container_problem(run, pod, spec):
            return problem
    is_ready = all(is_running(instances_of(run, pod, name)) for name in container_names(pod))
    if (condition := ready_condition({"status": status})) != str(is_ready):
        return f"its Ready condition is {condition} instead of {is_ready}"
    sandbox = run.cluster.runtimes[own_node(run)].pod_status(pod["metadata"]["uid"]).sandbox()
    if is_ready and sandbox is not None and status.get("podIP") != sandbox.ip:
        return f"its podIP is {status.get('podIP', 'missing')} instead of {sandbox.ip}"
    return ""


def container_problem(run: Run, pod: Object, spec: Object) -> str:
    """The first difference between a container and its entry in the Pod's status."""
    name = spec["name"]
    if not (status := entry_of(run, pod, name)):
        return f"containerStatuses has no entry for {name}"
    instances = instances_of(run, pod, name)
    state = status.get("state", {})
    expected = "running" if is_running(instances) else "waiting"
    if is_finished(pod, instances):
        expected = "terminated"
    if list(state) != [expected]:
        return f"the state of container {name} is {' and '.join(state) or 'empty'} instead of {expected}"
    if not is_same_image(run, own_node(run), status.get("image", ""), spec["image"]):
        return f"image of container {name} is {status.get('image') or 'empty'} instead of {spec['image']}"
    fields = [
        ("ready", status.get("ready", False), is_running(instances)),
        ("restartCount", status.get("restartCount", 0), max(0, len(instances) - 1)),
    ]
    if expected == "terminated":
        fields.append(("exitCode", state["terminated"].get("exitCode", 0), instances[-1].exit_code))
    for field, reported, actual in fields:
        if reported != actual:
            return f"{field} of container {name} is {reported} instead of {actual}"
    return ""


async def expect_removed(run: Run, pod: Object, rule: str, *, seconds: float = DEADLINE_SECONDS) -> None:
    """Waits until a deleted Pod is gone from the runtime and from the API server."""
    uid = pod["metadata"]["uid"]

    def problem() -> str:
        in_runtime = run.cluster.runtimes[own_node(run)].pod_status(uid)
        if running := in_runtime.running():
            return f"its container {running[0].name} is still running"
        if in_runtime.sandboxes:
            return "its sandbox still exists"
        is_stored = any(each["metadata"]["uid"] == uid for each in run.objects(PODS))
        return "the API server still has it as Terminating" if is_stored else ""

    await run.within(seconds, rule, f"you remove the deleted Pod {label_of(pod)}", problem)
