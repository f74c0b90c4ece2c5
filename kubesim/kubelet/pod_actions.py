"""Decides which containers of a Pod to start or kill: a pure function of its spec and the runtime's state.

The order is upstream's: first the sandbox, then the init containers one at a time, then all regular containers. A
sidecar (an init container that keeps running) only has to start before the next one does. An exited container is
restarted according to its restart policy; the caller applies the backoff. Ephemeral containers are started once. If an
exit code matches a RestartAllContainers rule, all containers restart in the same sandbox, including the init
containers.

Upstream: `computePodActions` in pkg/kubelet/kuberuntime/kuberuntime_manager.go. Left out: restarts for a resize of
the limits that a container inherits from its Pod.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kubesim.api.views import Container as ContainerSpec
from kubesim.api.views import PodSpec
from kubesim.kubelet.pod_resources import changed_resources
from kubesim.runtime.cri import Container, ContainerState, RuntimePod
from kubesim.sim import Decision, Effect, Rule

RESTART_ALL = "RestartAllContainers"


class Kill(NamedTuple):
    """A running container to kill, the message for its event, and the probe that failed, if any."""

    container: Container
    message: str
    probe: str = ""
    restarts: bool = True  # Whether it is restarted in the same sync.
    cause: str = ""  # For `PodState.kills`. A probe has stored its own.


class PodActions(NamedTuple):
    """The actions of one sync."""

    kill: tuple[Kill, ...] = ()
    create_sandbox: bool = False
    attempt: int = 0  # The sandbox's attempt number.
    start_init: tuple[ContainerSpec, ...] = ()
    start: tuple[ContainerSpec, ...] = ()
    kill_pod: bool = False  # Stop all remaining containers and the sandbox.
    reset: tuple[Container, ...] = ()  # For RestartAllContainers: kill and remove these, in order.
    waits: Decision | None = None  # What keeps the Pod from starting or from completing.


def compute_pod_actions(
    spec: PodSpec, runtime: RuntimePod, started: Mapping[str, bool], failed_probes: Mapping[str, str]
) -> PodActions:
    """Computes the next actions for a Pod.

    `started` has the result of each container's startup probe, if it has one. `failed_probes` maps container IDs to the
    kind of probe (liveness or startup) that failed.
    """
    sandbox = runtime.sandbox()
    if sandbox is None or not sandbox.ready:
        return _with_new_sandbox(spec, runtime)
    if restarts_all(spec, runtime):
        return PodActions(reset=_reset_order(spec, runtime))
    kills = tuple(_kills(spec, runtime, failed_probes))
    killed = {kill.container.name for kill in kills}
    restarted = {kill.container.name for kill in kills if kill.restarts}
    ephemeral = tuple(each for each in spec.ephemeral_containers if runtime.latest(each.name) is None)
    init = _next_init(spec, runtime, started, killed)
    if init is not None:
        rule = WAIT_FOR_SIDECAR if is_sidecar(init.container) else WAIT_FOR_INIT
        earlier = spec.init_containers[: spec.init_containers.index(init.container)]
        start_init = _sidecars_to_restart(earlier, runtime, killed)
        if init.must_start:
            start_init += (init.container,)
        return PodActions(kills, start_init=start_init, start=ephemeral, waits=rule(container=init.container.name))
    start = tuple(
        container
        for container in spec.containers
        if container.name in restarted or should_container_be_started(container, spec, runtime.latest(container.name))
    )
    sidecars = _sidecars_to_restart(spec.init_containers, runtime, killed)
    kept = [each.name for each in spec.containers if each.name not in killed and is_running(runtime.latest(each.name))]
    if not start and not kept:
        return PodActions(kill_pod=True)
    waits = None
    if len(start) + len(kept) < len(spec.containers):
        active = kept + [each.name for each in start]
        waits = WAIT_FOR_OTHERS(
            active=active, exited=[each.name for each in spec.containers if each.name not in active]
        )
    return PodActions(kills, start_init=sidecars, start=(*ephemeral, *start), waits=waits)


WAIT_FOR_INIT = Rule(
    "kubelet.pod.init-container",
    Effect.WAITS,
    brief="waiting for init container {container}",
    text="The regular containers of Pod {name} do not start until init container {container} has exited with code 0. "
    "The kubelet runs init containers one at a time.",
    remedy="`kubectl logs {name} -n {namespace} -c {container}` shows what the init container is doing. If it is meant "
    "to keep running, make it a sidecar with restartPolicy Always.",
    controlled_by="spec.initContainers",
)
WAIT_FOR_SIDECAR = Rule(
    "kubelet.pod.sidecar-starting",
    Effect.WAITS,
    brief="waiting for sidecar {container} to start",
    text="The regular containers of Pod {name} do not start until sidecar {container} is running and has passed its "
    "startup probe, if it has one.",
    remedy="`kubectl logs {name} -n {namespace} -c {container}` shows what the sidecar is doing.",
    controlled_by="spec.initContainers",
)
WAIT_FOR_OTHERS = Rule(
    "kubelet.pod.containers-remain",
    Effect.WAITS,
    brief="{exited:list} exited, {active:list} did not",
    text="In Pod {name}, {exited:?container|containers} {exited:list} exited and will not be restarted, but "
    "{active:list} {active:?has|have} not finished. A Pod completes only when all its regular containers have.",
    remedy="Make {active:list} exit too. A helper that never exits belongs in initContainers with restartPolicy "
    "Always: such a sidecar does not keep the Pod running.",
    controlled_by="spec.restartPolicy, spec.initContainers[].restartPolicy",
)


def _with_new_sandbox(spec: PodSpec, runtime: RuntimePod) -> PodActions:
    """The actions without a ready sandbox: create one, unless no container will run again."""
    attempt = runtime.sandboxes[-1].attempt + 1 if runtime.sandboxes else 0
    if attempt and spec.restart_policy == "Never" and runtime.containers:
        return PodActions(kill_pod=True)
    start = tuple(
        each for each in spec.containers if should_container_be_started(each, spec, runtime.latest(each.name))
    )
    if not start:
        return PodActions(kill_pod=True)
    if spec.init_containers:  # A new sandbox runs the init containers again.
        return PodActions(create_sandbox=True, attempt=attempt, start_init=spec.init_containers[:1])
    return PodActions(create_sandbox=True, attempt=attempt, start=start)


class NextInit(NamedTuple):
    """The init container that the Pod waits for, and whether to start it now."""

    container: ContainerSpec
    must_start: bool


def _next_init(spec: PodSpec, runtime: RuntimePod, started: Mapping[str, bool], killed: set[str]) -> NextInit | None:
    """The first incomplete init container, or None if initialization is complete."""
    sandbox = runtime.sandbox()
    assert sandbox is not None, "init containers need a sandbox"
    if has_initialized(spec, runtime):
        return None
    # Continue from the last one that was created: a sidecar that has crashed since then does not block it.
    reached = 0
    for index, container in enumerate(spec.init_containers):
        if _in_sandbox(runtime.latest(container.name), sandbox.id):
            reached = index
    for container in spec.init_containers[reached:]:
        latest = runtime.latest(container.name)
        if latest is None or latest.sandbox_id != sandbox.id or container.name in killed:
            return NextInit(container, must_start=True)
        if is_sidecar(container):
            if latest.state is not ContainerState.RUNNING:
                return NextInit(container, must_start=True)
            if not started.get(container.name, True):
                return NextInit(container, must_start=False)
        elif latest.state is ContainerState.RUNNING:
            return NextInit(container, must_start=False)
        elif latest.state is ContainerState.CREATED or latest.exit_code != 0:
            again = latest.state is ContainerState.CREATED or restarts_after(container, spec, latest.exit_code)
            return NextInit(container, must_start=again)
    return None


def has_initialized(spec: PodSpec, runtime: RuntimePod) -> bool:
    """Whether a regular container has been created in the Pod's latest sandbox."""
    sandbox = runtime.sandbox()
    return sandbox is not None and any(_in_sandbox(runtime.latest(each.name), sandbox.id) for each in spec.containers)


def _sidecars_to_restart(
    init: Sequence[ContainerSpec], runtime: RuntimePod, killed: set[str]
) -> tuple[ContainerSpec, ...]:
    sidecars = filter(is_sidecar, init)
    return tuple(each for each in sidecars if each.name in killed or not is_running(runtime.latest(each.name)))


def _in_sandbox(container: Container | None, sandbox_id: str) -> bool:
    return container is not None and container.sandbox_id == sandbox_id


def _kills(spec: PodSpec, runtime: RuntimePod, failed_probes: Mapping[str, str]) -> list[Kill]:
    """The running containers and sidecars whose probe failed or whose image or resources were changed."""
    kills = []
    sidecars = [each for each in spec.init_containers if is_sidecar(each)]
    for container in (*sidecars, *spec.containers):
        latest = runtime.latest(container.name)
        if latest is None or latest.spec is None or latest.state is not ContainerState.RUNNING:
            continue
        probe = failed_probes.get(latest.id, "")
        if latest.spec.image != container.image:
            why = "definition changed"
            cause = f"was killed because its image was changed to {container.image}"
            restarts = True
        elif probe:  # There is no exit code yet, so restart rules do not apply.
            why = f"failed {probe} probe"
            cause = ""
            restarts = (container.restart_policy or spec.restart_policy) != "Never"
        elif resize_requires_restart(latest.spec, container):
            cause = "was killed for a resize, because its resizePolicy is RestartContainer"
            kills.append(Kill(latest, f"Container {container.name} resize requires restart", cause=cause))
            continue
        else:
            continue
        if container in sidecars:
            kills.append(Kill(latest, f"Init container {container.name} {why}", probe, cause=cause))
        else:
            suffix = ", will be restarted" if restarts else ""
            kills.append(Kill(latest, f"Container {container.name} {why}{suffix}", probe, restarts, cause))
    return kills


def restarts_all(spec: PodSpec, runtime: RuntimePod) -> bool:
    """Whether a container has exited with a code that matches a RestartAllContainers rule."""
    ruled = [each for each in (*spec.init_containers, *spec.containers) if each.restart_policy_rules]
    sandbox = runtime.sandbox() if ruled else None
    return sandbox is not None and any(
        _in_sandbox(runtime.latest(each.name), sandbox.id) and _triggers_restart_all(each, runtime.latest(each.name))
        for each in ruled
    )


def may_restart_all(spec: PodSpec) -> bool:
    """Whether any container has a RestartAllContainers rule."""
    containers = (*spec.init_containers, *spec.containers)
    return any(rule["action"] == RESTART_ALL for each in containers for rule in each.restart_policy_rules)


def _triggers_restart_all(container: ContainerSpec, latest: Container | None) -> bool:
    if latest is None or latest.state is not ContainerState.EXITED:
        return False
    return matching_action(container, latest.exit_code) == RESTART_ALL


def _reset_order(spec: PodSpec, runtime: RuntimePod) -> tuple[Container, ...]:
    """All containers, with those that triggered the restart last, so that it resumes after a kubelet crash."""
    named = {each.name: each for each in (*spec.containers, *spec.init_containers)}
    found = [each for name in named for each in runtime.containers if each.name == name]
    return tuple(sorted(found, key=lambda each: _triggers_restart_all(named[each.name], each)))


def resize_requires_restart(before: ContainerSpec, after: ContainerSpec) -> bool:
    """Whether a resource whose `resizePolicy` is RestartContainer has changed."""
    if not after.resize_policy:
        return False
    changed = changed_resources(before, after)
    return any(
        each["restartPolicy"] == "RestartContainer" and each["resourceName"] in changed for each in after.resize_policy
    )


def should_container_be_started(container: ContainerSpec, spec: PodSpec, latest: Container | None) -> bool:
    """Whether a container must be started or restarted."""
    if latest is None or latest.state is ContainerState.CREATED:
        return True
    if latest.state is ContainerState.RUNNING:
        return False
    return restarts_after(container, spec, latest.exit_code)


def restarts_after(container: ContainerSpec, spec: PodSpec, code: int) -> bool:
    """Whether a container restarts after exit code `code`: by its rules, else its own policy, else the Pod's."""
    if matching_action(container, code):
        return True
    policy = container.restart_policy or spec.restart_policy
    return policy in ("Always", "") or (policy == "OnFailure" and code != 0)


def matching_action(container: ContainerSpec, code: int) -> str:
    """The action of the first restart rule that matches the exit code (Restart or RestartAllContainers), or ""."""
    for rule in container.restart_policy_rules:
        wanted = rule.get("exitCodes") or {}
        if (code in (wanted.get("values") or ())) == (wanted.get("operator") == "In"):
            return str(rule["action"])
    return ""


def is_sidecar(container: ContainerSpec) -> bool:
    """Whether an init container is a sidecar, which keeps running alongside the regular containers."""
    return container.restart_policy == "Always"


def is_running(container: Container | None) -> bool:
    """Whether the container exists and is running."""
    return container is not None and container.state is ContainerState.RUNNING
