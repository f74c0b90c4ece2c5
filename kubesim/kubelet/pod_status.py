"""The status of a Pod as its kubelet writes it: phase, conditions, addresses, and how each container is. Pure.

A container's status is made from what the runtime has, what the API knew before (a runtime may have lost its records),
why the last start did not happen, and what the probes say.
Upstream: getPhase, generateAPIPodStatus and convertToAPIContainerStatuses in pkg/kubelet/kubelet_pods.go,
pkg/kubelet/status/generate.go, prober/prober_manager.go.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from types import MappingProxyType
from typing import Any, NamedTuple

from kubesim.api.views import Container as ContainerSpec
from kubesim.api.views import PodSpec
from kubesim.kubelet.pod_actions import is_sidecar, may_restart_all, restarts_after, restarts_all, should_start
from kubesim.kubelet.process_status import user_of
from kubesim.runtime.cri import Container, ContainerState, RuntimePod

Status = dict[str, Any]

PENDING = "Pending"
RUNNING = "Running"
SUCCEEDED = "Succeeded"
FAILED = "Failed"
TERMINAL = (SUCCEEDED, FAILED)
ALL_RESTARTING = "AllContainersRestarting"
OWNED_CONDITIONS = (
    "PodReadyToStartContainers", "Initialized", "Ready", "ContainersReady", "PodScheduled", "PodResizePending",
    "PodResizeInProgress",
    ALL_RESTARTING,
)  # fmt: skip
DISRUPTION_TARGET = "DisruptionTarget"
TERMINATION_BY_KUBELET = "TerminationByKubelet"
EXIT_CODE_LOST = 137
LOST_WHILE_RUNNING = "The container could not be located when the pod was deleted.  The container used to be Running"
RESTARTING = "RestartingAllContainers"
REMOVED = "The container is removed because RestartAllContainers in place"
LOST_AT_THE_END = "The container could not be located when the pod was terminated"


class Verdict(NamedTuple):
    """One condition before its date is known."""

    status: str
    reason: str = ""
    message: str = ""


TRUE = Verdict("True")
FALSE = Verdict("False")


class PodFacts(NamedTuple):
    """What a Pod's status depends on besides its containers."""

    containers: ContainerFacts
    generation: int
    old: Status  # The status in the API, or the last one that was written.
    host_ip: str
    start_time: str
    now: str
    failure: tuple[str, str] | None = None  # Reason and message of a Pod that was rejected or ran out of time.
    foreign: Sequence[Status] = ()  # The conditions that others wrote.
    disruption: str = ""  # Why the kubelet itself ended the Pod.
    resize: tuple[str, str] | None = None  # Why a resize has to wait.
    progress: tuple[str, str] | None = None  # A resize is carried out; what went wrong.
    allocated: Mapping[str, Any] = MappingProxyType({})  # `allocatedResources` and `resources` of the whole Pod.


def generate_status(facts: PodFacts) -> Status:
    """The whole status. What other components own in the old one (conditions, nominatedNodeName) is kept."""
    spec = facts.containers.spec
    runtime = facts.containers.runtime
    init = container_statuses(spec.init_containers, facts.containers, init=True)
    main = container_statuses(spec.containers, facts.containers, init=False)
    phase = pod_phase(spec, init, main, ended=facts.containers.ended)
    old_phase = facts.old.get("phase")
    if facts.failure is not None:
        phase = FAILED
    elif old_phase in TERMINAL:
        phase = old_phase
    elif facts.containers.ended and phase not in TERMINAL:
        phase = FAILED
    status = {name: value for name, value in facts.old.items() if name not in ("reason", "message")}
    status["observedGeneration"] = facts.generation
    status["phase"] = phase
    if facts.failure is not None:
        status["reason"], status["message"] = facts.failure
    else:
        status |= {name: facts.old[name] for name in ("reason", "message") if name in facts.old}
    sandbox = runtime.sandbox()
    networked = sandbox is not None and sandbox.ready
    # A Pod that is deleted before it ran is marked as failed after its conditions were made.
    never_ran = facts.containers.deleting and old_phase == PENDING and not any("containerID" in each for each in main)
    status["conditions"] = conditions(facts, PENDING if never_ran else phase, init, main, networked=networked)
    status["hostIP"] = facts.host_ip
    status["hostIPs"] = [{"ip": facts.host_ip}]
    if sandbox is not None and (networked or "podIP" in status):
        address = facts.host_ip if spec.host_network else sandbox.ip
        if address and networked:
            status["podIP"] = address
            status["podIPs"] = [{"ip": address}]
    status["startTime"] = facts.start_time
    if init:
        status["initContainerStatuses"] = init
    status["containerStatuses"] = main
    if spec.ephemeral_containers:
        ephemeral = container_statuses(spec.ephemeral_containers, facts.containers, init=False)
        for each in ephemeral:  # Nothing depends on them.
            each["ready"] = False
            del each["started"]
        status["ephemeralContainerStatuses"] = ephemeral
    status |= facts.allocated
    if facts.containers.ended:  # So is its cgroup.
        status["resources"] = {}
    status.setdefault("resources", {})
    return status


def rejected_status(old: Status, generation: int, reason: str, message: str) -> Status:
    """The status of a Pod that was not let in: nothing of it ever ran."""
    return {**old, "observedGeneration": generation, "phase": FAILED, "reason": reason, "message": message}


def pod_phase(spec: PodSpec, init: Sequence[Status], main: Sequence[Status], *, ended: bool) -> str:
    """Where the Pod is in its life, from its containers."""
    waits_for_init = False
    for container, status in zip(spec.init_containers, init, strict=True):
        if is_sidecar(container):
            waits_for_init |= "waiting" in status["state"] and "terminated" not in status["lastState"]
            continue
        ended_with = last_end(status)
        if ended_with is not None and ended_with["exitCode"] != 0 and not _runs_again(container, spec, ended_with):
            return FAILED
        waits_for_init |= ended_with is None
    running = sum("running" in status["state"] for status in main)
    ends = [(each, end) for each, status in zip(spec.containers, main, strict=True) if (end := last_end(status))]
    if waits_for_init or running + len(ends) < len(main):
        return PENDING
    if running:
        return RUNNING
    if not ended and any(_runs_again(container, spec, end) for container, end in ends):
        return RUNNING
    return FAILED if any(end["exitCode"] for _, end in ends) else SUCCEEDED


def last_end(status: Status) -> Status | None:
    """How a container ended that does not run again yet; None for others."""
    state = status["state"]
    return state.get("terminated") or ("waiting" in state and status["lastState"].get("terminated")) or None


def _runs_again(container: ContainerSpec, spec: PodSpec, end: Status) -> bool:
    return end.get("reason") == RESTARTING or restarts_after(container, spec, end["exitCode"])


def conditions(
    facts: PodFacts, phase: str, init: Sequence[Status], main: Sequence[Status], *, networked: bool
) -> list[Status]:
    """The conditions: others' first, then the kubelet's own in upstream's order."""
    spec = facts.containers.spec
    containers_ready = containers_ready_condition(spec, init, main, phase)
    verdicts = {
        "PodReadyToStartContainers": TRUE if networked else FALSE,
        "Initialized": initialized_condition(spec, init, phase, facts.old),
        "Ready": ready_condition(spec, containers_ready, facts.foreign),
        "ContainersReady": containers_ready,
        "PodScheduled": TRUE,
    }
    old = {condition["type"]: condition for condition in facts.old.get("conditions") or ()}
    if may_restart_all(spec):
        verdicts[ALL_RESTARTING] = restarting_condition(facts.containers, phase)
    if facts.resize is not None:
        verdicts["PodResizePending"] = Verdict("True", *facts.resize)
    if facts.progress is not None:
        verdicts["PodResizeInProgress"] = Verdict("True", *facts.progress)
    if facts.disruption and facts.containers.ended:
        verdicts[DISRUPTION_TARGET] = Verdict("True", TERMINATION_BY_KUBELET, facts.disruption)
    return [each for each in facts.foreign if each["type"] not in verdicts] + [
        _condition(name, verdict, old.get(name), 0 if name == ALL_RESTARTING else facts.generation, facts.now)
        for name, verdict in verdicts.items()
    ]


def _condition(name: str, verdict: Verdict, old: Status | None, generation: int, now: str) -> Status:
    since = old["lastTransitionTime"] if old is not None and old["status"] == verdict.status else now
    condition: Status = {"type": name, "observedGeneration": generation} if generation else {"type": name}
    condition["status"] = verdict.status
    condition["lastProbeTime"] = None
    condition["lastTransitionTime"] = since
    if verdict.reason:
        condition["reason"] = verdict.reason
    if verdict.message:
        condition["message"] = verdict.message
    return condition


def containers_ready_condition(spec: PodSpec, init: Sequence[Status], main: Sequence[Status], phase: str) -> Verdict:
    """Whether all containers and sidecars are ready."""
    if phase == SUCCEEDED:
        return Verdict("False", "PodCompleted")
    if phase == FAILED:
        return Verdict("False", "PodFailed")
    sidecars = [status for container, status in zip(spec.init_containers, init, strict=True) if is_sidecar(container)]
    unready = [status["name"] for status in (*sidecars, *main) if not status["ready"]]
    if unready:
        return Verdict("False", "ContainersNotReady", f"containers with unready status: [{' '.join(unready)}]")
    return TRUE


def ready_condition(spec: PodSpec, containers_ready: Verdict, foreign: Sequence[Status]) -> Verdict:
    """ContainersReady and every readiness gate."""
    if containers_ready.status != "True" or not spec.readiness_gates:
        return containers_ready
    known = {condition["type"]: condition["status"] for condition in foreign}
    messages = []
    for gate in spec.readiness_gates:
        name = gate.condition_type
        if name not in known:
            messages.append(f'corresponding condition of pod readiness gate "{name}" does not exist.')
        elif known[name] != "True":
            messages.append(f'the status of pod readiness gate "{name}" is not "True", but {known[name]}')
    return Verdict("False", "ReadinessGatesNotReady", ", ".join(messages)) if messages else TRUE


def restarting_condition(containers: ContainerFacts, phase: str) -> Verdict:
    """Whether a container's end has all of them begin anew, and they are not removed yet."""
    if phase in TERMINAL:
        return Verdict("False", "PodCompleted" if phase == SUCCEEDED else "PodFailed")
    if restarts_all(containers.spec, containers.runtime):
        return Verdict("True", "RestartAllContainersStarted", "container exited with restart policy rule")
    return FALSE


def is_restarting(status: Status) -> bool:
    """Whether a Pod's status says that all its containers begin anew."""
    return any(each["type"] == ALL_RESTARTING and each["status"] == "True" for each in status.get("conditions") or ())


def initialized_condition(spec: PodSpec, init: Sequence[Status], phase: str, old: Mapping[str, Any]) -> Verdict:
    """Whether all init containers have succeeded (sidecars: have started)."""
    if phase == SUCCEEDED:
        return Verdict("True", "PodCompleted")
    if any(
        condition["type"] == "Initialized" and condition["status"] == "True"
        for condition in old.get("conditions") or ()
    ):
        return TRUE  # Once initialised, a Pod stays so until its sandbox is made anew.
    incomplete = [
        status["name"]
        for container, status in zip(spec.init_containers, init, strict=True)
        if not _is_through(container, status)
    ]
    if not incomplete:
        return TRUE
    return Verdict("False", "ContainersNotInitialized", f"containers with incomplete status: [{' '.join(incomplete)}]")


def _is_through(container: ContainerSpec, status: Status) -> bool:
    return bool(status["started"]) if is_sidecar(container) else bool(status["ready"])


class ContainerFacts(NamedTuple):
    """What the status of a Pod's containers depends on."""

    spec: PodSpec
    runtime: RuntimePod
    runtime_name: str  # The scheme of container ids.
    old: Mapping[str, Status]  # The statuses in the API, by container name.
    reasons: Mapping[str, tuple[str, str]]  # Why a container does not start: (reason, message).
    ready: Mapping[str, bool]  # Readiness by container name; absent: no such probe.
    started: Mapping[str, bool]  # The same for startup probes.
    deleting: bool
    ended: bool  # Everything was stopped; nothing will be started.
    always_ready: bool = False  # A hollow node does not probe: containers that have not ended are ready.
    restarting: bool = False  # Whatever is not there was removed to begin anew.


def container_statuses(containers: Sequence[ContainerSpec], facts: ContainerFacts, *, init: bool) -> list[Status]:
    """The statuses of `containers`, in order."""
    return [_status(container, facts, init=init) for container in containers]


def _status(container: ContainerSpec, facts: ContainerFacts, *, init: bool) -> Status:
    name = container.name
    latest = facts.runtime.latest(name)
    old = facts.old.get(name)
    status: Status = {"name": name}
    if latest is not None and latest.state is not ContainerState.CREATED:
        state = _state(latest, facts.runtime_name)
        last = _last_state(facts.runtime.previous(name), old, latest, facts.runtime_name)
        restart_count = latest.attempt
    else:
        state, last, restart_count = _state_without_runtime(facts, old, latest)
    ephemeral = any(each is container for each in facts.spec.ephemeral_containers)
    starts = latest is None if ephemeral else should_start(container, facts.spec, latest)
    if (reason := facts.reasons.get(name)) and not facts.ended and starts:
        if "terminated" in state:
            last = state
        state = {"waiting": {"reason": reason[0], "message": reason[1]} if reason[1] else {"reason": reason[0]}}
    if facts.ended and "terminated" not in state and counts_as_lost(container, facts):
        state = {"terminated": lost(LOST_AT_THE_END)}
    running = "running" in state
    started = running and facts.started.get(name, True)
    status["state"] = state
    status["lastState"] = last
    if init and not is_sidecar(container):
        status["ready"] = state.get("terminated", {}).get("exitCode") == 0
    else:
        unprobed = facts.always_ready and "terminated" not in state and name not in facts.reasons
        status["ready"] = unprobed or (started and facts.ready.get(name, True))
    status["restartCount"] = restart_count
    status["image"] = latest.image if latest is not None else container.image
    status["imageID"] = latest.image_ref if latest is not None else ""
    if latest is not None:
        status["containerID"] = f"{facts.runtime_name}://{latest.id}"
    status["started"] = started
    if container.lifecycle is not None and container.lifecycle.stop_signal:
        status["stopSignal"] = container.lifecycle.stop_signal
    _add_resources(status, container, latest)
    if latest is not None and latest.spec is not None and not facts.always_ready:
        user, group, groups = user_of(latest.main.known, latest.spec.security_context or {})
        status["user"] = {"linux": {"uid": user, "gid": group, "supplementalGroups": sorted({group, *groups})}}
    return status


def counts_as_lost(container: ContainerSpec, facts: ContainerFacts) -> bool:
    """Whether a container that has no end when its Pod has ended counts as failed.

    Containers that were never started, because an init container before them failed, stay waiting.
    """
    init = facts.spec.init_containers
    later = init[init.index(container) :] if container in init else facts.spec.containers
    if not init or any(_has_started(each.name, facts) for each in later):
        return True
    if container in init:
        return container is init[0]
    last = facts.runtime.latest(init[-1].name)
    return last is not None and last.state is ContainerState.EXITED and last.exit_code == 0


def _has_started(name: str, facts: ContainerFacts) -> bool:
    latest = facts.runtime.latest(name)
    old = facts.old.get(name) or {}
    was_started = "waiting" not in old.get("state", {"waiting": {}}) or "terminated" in old.get("lastState", {})
    return was_started or (latest is not None and latest.state is not ContainerState.CREATED)


def _add_resources(status: Status, container: ContainerSpec, latest: Container | None) -> None:
    """What the container was allocated and, if it runs, what it has now; and where its volumes are."""
    resources = container.resources
    if resources is not None and resources.requests:
        status["allocatedResources"] = resources.requests
    if latest is not None:
        if latest.state is ContainerState.RUNNING and latest.spec is not None:
            resources = latest.spec.resources
        parts = () if resources is None else (("limits", resources.limits), ("requests", resources.requests))
        status["resources"] = {name: values for name, values in parts if values}
    if container.volume_mounts:
        status["volumeMounts"] = [
            {"name": mount.name, "mountPath": mount.mount_path}
            | ({"readOnly": True, "recursiveReadOnly": "Disabled"} if mount.read_only else {})
            for mount in container.volume_mounts
        ]


def _state(container: Container, runtime_name: str) -> Status:
    """`state` of a container that the runtime has."""
    if container.state is ContainerState.RUNNING:
        return {"running": {"startedAt": container.started_at}}
    terminated: Status = {"exitCode": container.exit_code}
    if container.reason:
        terminated["reason"] = container.reason
    if container.message:
        terminated["message"] = container.message
    terminated["startedAt"] = container.started_at
    terminated["finishedAt"] = container.finished_at
    terminated["containerID"] = f"{runtime_name}://{container.id}"
    return {"terminated": terminated}


def _last_state(previous: Container | None, old: Status | None, latest: Container, runtime_name: str) -> Status:
    """How the start before ended: by the runtime, or by the API if the runtime has forgotten."""
    if previous is not None and previous.state is ContainerState.EXITED:
        return _state(previous, runtime_name)
    return old["lastState"] if old is not None and latest.attempt > 0 else {}


def _state_without_runtime(
    facts: ContainerFacts, old: Status | None, created: Container | None
) -> tuple[Status, Status, int]:
    """`state`, `lastState` and restart count of a container that the runtime has not, or only just made."""
    waiting = {"waiting": {"reason": "PodInitializing" if facts.spec.init_containers else "ContainerCreating"}}
    if old is None:
        return waiting, {}, created.attempt if created is not None else 0
    state = old["state"]
    last = old["lastState"]
    count = old["restartCount"]
    if facts.restarting and created is None and "waiting" not in state:
        return (
            {"waiting": {"reason": RESTARTING, "message": REMOVED}},
            {"terminated": lost(REMOVED, RESTARTING)},
            count + 1,
        )
    if created is not None:
        previous = facts.runtime.previous(created.name)
        if previous is not None and previous.state is ContainerState.EXITED:
            last = _state(previous, facts.runtime_name)
            state = last if "running" not in state else state
        return (state if "terminated" in state else waiting), last, count
    if "terminated" in state:
        return state, last, count
    if "running" in state:
        return waiting, {"terminated": lost(LOST_WHILE_RUNNING)}, count if facts.deleting else count + 1
    return waiting, last, count


def lost(message: str, reason: str = "ContainerStatusUnknown") -> Status:
    """`terminated` of a container whose end was not recorded (ContainerStatusUnknown)."""
    return {
        "exitCode": EXIT_CODE_LOST,
        "reason": reason,
        "message": message,
        "startedAt": None,
        "finishedAt": None,
    }
