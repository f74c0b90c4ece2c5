"""Properties of the status that kubelets report."""

from collections.abc import Iterator

from kubesim.api.stored import Object
from kubesim.controllers import ALL_CONTROLLERS
from kubesim.sim.clock import parse_timestamp
from kubesim.testing.whole_cluster.generators.pods import PRE_STOP_SECONDS, flaw_of, is_generated
from kubesim.testing.whole_cluster.state import ApiObject
from kubesim.testing.whole_cluster.store_history import Write
from kubesim.testing.whole_cluster.tenant.objects import TENANT

BACK_OFF_SECONDS = 10
BACK_OFF_SECONDS_MAX = 300
KILLED = 137
KILL_SECONDS_MAX = 3  # A container gets 2 s even after a long hook, and timestamps are whole seconds.
CONTROLLERS = {each.service_account or each.name for each in ALL_CONTROLLERS}
GRACEFUL_DELETERS = {"scheduler", *CONTROLLERS} - {"pod-garbage-collector"}


def is_undisturbed(write: Write) -> bool:
    """Whether a Pod's node has never had a fault."""
    return not any(fault.affects(write.new.node) for fault in write.history.faults.faults)


def main_status(write: Write) -> Object | None:
    """The status of a generated Pod's main container, if the write is a report of it by the kubelet."""
    if write.new.kind != "Pod" or not write.by.startswith("kubelet/") or not is_generated(write.new):
        return None
    return next(iter(write.new.status.get("containerStatuses", ())), None)


def healthy_nodes(write: Write) -> Iterator[str]:
    """A node becomes NotReady only after a fault. As upstream, a clock that is set back suffices."""
    node = write.new
    if node.kind != "Node" or write.old is None or not write.old.has("Ready") or node.has("Ready"):
        return
    faults = (fault for fault in write.history.faults.faults if fault.matters_at(write.after.seconds))
    if write.is_reliable and not any(fault.affects(node.name) for fault in faults):
        yield f"{node} is no longer Ready: {node.condition('Ready').get('message')}"


def admission(write: Write) -> Iterator[str]:
    """A kubelet rejects a generated Pod only if it does not fit beside the Pods in the API."""
    pod = write.new
    if pod.kind != "Pod" or write.old is None or write.old.is_finished or not is_undisturbed(write):
        return
    if pod.status.get("reason") == "Evicted" and TENANT in write.history.namespaces:
        return  # As upstream, a node under pressure rejects Pods that fit. `tenant/pressure.py` checks that.
    is_rejected = is_generated(pod) and pod.status.get("message", "").startswith("Pod was rejected")
    bound = (view for view in write.views if (version := view.version_of(pod)) and version.node)
    if (
        is_rejected
        and write.is_reliable
        and not any(view.placement_problems(pod, pod.node, view.all_pods()) for view in bound)
    ):
        yield f"{pod} fits on {pod.node}: {pod.status['message']}"


def lifecycle(write: Write) -> Iterator[str]:
    """A finished Pod stays finished, its phase agrees with its containers, and init containers finish first."""
    pod = write.new
    if pod.kind != "Pod" or write.old is None:
        return
    phase = pod.status["phase"]
    # As upstream, a kubelet with a stale cache overwrites the phase that the Pod garbage collector has set.
    is_collected = write.old.condition("DisruptionTarget").get("reason") == "DeletionByPodGC"
    is_final = not is_collected or (write.is_reliable and is_undisturbed(write))
    if write.old.is_finished and is_final and phase != write.old.status["phase"]:
        yield f"{pod} was {write.old.status['phase']} and is now {phase}"
    if (main := main_status(write)) is None or write.old.is_finished:
        return
    exit_code = main["state"].get("terminated", {}).get("exitCode")
    if pod.is_finished and any("running" in each["state"] for each in pod.containers()):
        yield f"{pod} is {phase}, but a container is running"
    if phase == "Succeeded" and exit_code:
        yield f"{pod} succeeded with the exit code {exit_code}"
    if pod.is_finished and not pod.is_terminating and "reason" not in pod.status:  # A rejected Pod has a reason.
        policy = pod.spec["restartPolicy"]
        if policy == "Always" or (phase == "Failed" and (policy == "OnFailure" or exit_code == 0)):
            yield f"{pod} is {phase} with the restartPolicy {policy} and the exit code {exit_code}"
    setup = [each for each in pod.containers() if each["name"] == "setup"]
    if "running" in main["state"] and any("terminated" not in each["state"] for each in setup):
        yield f"{pod} started before its init container had finished"


def restarts(write: Write) -> Iterator[str]:
    """A container restarts only if it failed or lost its node, with back-off, and its restart count never decreases.

    The back-off is not checked on a node that has had a fault, or for a container that a probe restarts. The containers
    that are generated never run long enough for their back-off to expire.
    """
    pod = write.new
    if (main := main_status(write)) is None or write.old is None or write.is_removal:
        return
    count = main["restartCount"]
    if count < sum(each["restartCount"] for each in write.old.status.get("containerStatuses", ())):
        yield f"the restart count of {pod} decreased to {count}"
    if count and pod.spec["restartPolicy"] == "Never":
        yield f"{pod} was restarted despite its restartPolicy"
    was_killed = write.history.faults.has_had("crash", "stop", targets=(pod.node, f"runtime/{pod.node}"))
    if count and not was_killed and not keeps_failing(pod):
        yield f"the healthy container of {pod} was restarted"
    last = main["lastState"].get("terminated")
    # A container that exits at once is never reported as running.
    started = (main["state"].get("running") or main["state"].get("terminated", {})).get("startedAt")
    if last and started and is_undisturbed(write):
        waited = parse_timestamp(started) - parse_timestamp(last["finishedAt"])
        if "Probe" not in flaw_of(pod.spec) and waited < back_off_seconds(write, main) - 1:
            yield f"restart {count} of {pod} came after only {waited:.0f} s"
    if last and flaw_of(pod.spec) == "livenessProbe" and not pod.is_terminating and is_undisturbed(write):
        probe = pod.spec["containers"][0]["livenessProbe"]
        if run_seconds(last) < (probe["failureThreshold"] - 1) * probe["periodSeconds"] - 1:
            yield f"{pod} was restarted before its failureThreshold"


def back_off_seconds(write: Write, main: Object) -> int:
    """How long the latest restart of the main container had to wait. The first one is immediate."""
    earlier_restarts: int = main["restartCount"] - restarts_before_reset(write, main) - 1
    if earlier_restarts < 1:
        return 0
    doubled: int = BACK_OFF_SECONDS * 2 ** (earlier_restarts - 1)
    return min(doubled, BACK_OFF_SECONDS_MAX)


def restarts_before_reset(write: Write, main: Object) -> int:
    """The restart count of the main container when its back-off was last reset; 0 if it never was.

    As in Kubernetes, a container with a new image or new resources starts with a new back-off. Its status shows when
    the kubelet applied the change, which can be long after the spec was written.
    """
    later = main
    for state in reversed(write.history.since(0)):
        pod = state.version_of(write.new)
        earlier: Object = next(iter(pod.status.get("containerStatuses", ())), {}) if pod else {}
        if "containerID" not in earlier:
            break
        count: int = later["restartCount"]
        if any(earlier.get(name) != later.get(name) for name in ("allocatedResources", "resources")):
            return count
        if earlier["image"] != later["image"]:
            # The status shows the new image only after the restart that uses it. A first run starts no back-off.
            return max(count - 1, 1)
        later = earlier
    return 0


def keeps_failing(pod: ApiObject) -> bool:
    """Whether the main container exits or is killed again and again."""
    script = pod.spec["containers"][0].get("command", [""])[-1]
    return flaw_of(pod.spec) in ("exits", "livenessProbe", "startupProbe") or script.endswith("exit 1")


def run_seconds(terminated: Object) -> float:
    """How long a container ran."""
    return parse_timestamp(terminated["finishedAt"]) - parse_timestamp(terminated["startedAt"])


def readiness(write: Write) -> Iterator[str]:
    """A Pod is Ready only if its container runs, and its probes have succeeded after their initial delay."""
    pod = write.new
    if (main := main_status(write)) is None or not pod.has("Ready") or not write.request.endswith("/status"):
        return
    flaw = flaw_of(pod.spec)
    if "running" not in main["state"] or flaw in ("readinessProbe", "startupProbe"):
        yield f"{pod} is Ready, although its container is {next(iter(main['state']))} and has the flaw {flaw!r}"
    elif is_undisturbed(write) and not main["restartCount"]:
        started = parse_timestamp(main["state"]["running"]["startedAt"])
        waited = parse_timestamp(pod.condition("Ready")["lastTransitionTime"]) - started
        if waited < pod.spec["containers"][0].get("readinessProbe", {}).get("initialDelaySeconds", 0) - 1:
            yield f"{pod} was Ready after {waited:.0f} s, before its initialDelaySeconds"


def termination(write: Write) -> Iterator[str]:
    """A kubelet removes a Pod only after its containers have stopped, and a server gets the time to stop."""
    pod = write.new
    if pod.kind != "Pod" or write.old is None or not pod.node:
        return
    grace = pod.spec["terminationGracePeriodSeconds"]
    is_graceful = write.by in GRACEFUL_DELETERS or write.by.startswith("kubelet/")
    granted = pod.get("metadata.deletionGracePeriodSeconds", 0)
    if write.deletes("Pod") and write.old.is_ready and is_graceful and granted != grace:
        yield f"{write.by} deleted {pod} without its grace period"
    if write.is_removal and write.by.startswith("kubelet/") and write.request == "delete pods" and not pod.is_finished:
        yield f"{pod} was removed in the phase {pod.status['phase']}"
    main = main_status(write)
    if main is None or not granted or not is_undisturbed(write):
        return
    ended = main["state"].get("terminated")
    if ended and ended.get("startedAt") and not flaw_of(pod.spec) and not write.history.faults.has_had("skew"):
        yield from stop_problems(write, ended)


def stop_problems(write: Write, ended: Object) -> Iterator[str]:
    """A container is stopped after its preStop hook, and is killed only at the end of its grace period."""
    pod = write.new
    grace = pod.metadata["deletionGracePeriodSeconds"]
    seconds = parse_timestamp(ended["finishedAt"]) - parse_timestamp(pod.metadata["deletionTimestamp"]) + grace
    promised = 0 if pod.status.get("reason") == "Evicted" else grace  # Node pressure shortens the grace period.
    if "lifecycle" in pod.spec["containers"][0] and seconds < min(promised, PRE_STOP_SECONDS):
        yield f"{pod} was stopped after {seconds:.0f} s, before its preStop hook had finished"
    if ended["exitCode"] == KILLED and seconds < promised - 1:
        yield f"{pod} was killed after {seconds:.0f} s of its grace period of {grace} s"
    if write.is_reliable and seconds > grace + KILL_SECONDS_MAX:
        yield f"{pod} ran for {seconds:.0f} s with a grace period of {grace} s"
