"""Starts one container: checks its backoff, pulls the image, creates and starts it, and records an event for each step.

An invalid configuration results in CreateContainerConfigError, a failed creation in CreateContainerError, and a process
that cannot start in RunContainerError. Messages show only the description of a gRPC error.

Upstream: `startContainer`, `doBackOff` and `verifyRunAsNonRoot` in pkg/kubelet/kuberuntime.
"""

from collections.abc import Mapping
from typing import Any

from msgspec import structs

from kubesim.api.durations import go_duration
from kubesim.api.views import Container as ContainerSpec
from kubesim.api.views import LifecycleHandler
from kubesim.api.views.core_container import EphemeralContainer
from kubesim.kubelet.back_off import BackOff
from kubesim.kubelet.container.container_environment import (
    ConfigError,
    ContainerEnvironments,
    plugins_of,
    resolve_container_spec,
)
from kubesim.kubelet.container.container_killer import ContainerKiller
from kubesim.kubelet.container.hooks import HookRunner
from kubesim.kubelet.container.imported_errors import check_imported_error
from kubesim.kubelet.container.restart_reasons import back_off_decision, restart_decision
from kubesim.kubelet.decisions import CONTAINER_WAIT_ENDED, KubeletDecisions
from kubesim.kubelet.dependency_tracer import trace_read
from kubesim.kubelet.image.images import ImageManager, StartError
from kubesim.kubelet.pod_events import PodEvents
from kubesim.kubelet.pod_state import PodState
from kubesim.kubelet.volume.volume_files import is_read_only
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Container, ContainerState, CriError
from kubesim.sim import NANOSECONDS_PER_SECOND, Effect, Rule, Simulation

Environment = Mapping[str, str]
RESYNC_NS = 70 * NANOSECONDS_PER_SECOND  # A real kubelet resyncs each Pod every 60 to 90 s, and reports BackOff again.
# The fields that a container inherits from its Pod's securityContext.
POD_LEVEL_SECURITY_FIELDS = (
    "runAsUser",
    "runAsGroup",
    "runAsNonRoot",
    "fsGroup",
    "supplementalGroups",
    "supplementalGroupsPolicy",
    "seccompProfile",
    "appArmorProfile",
)


class ContainerStarter:
    """Starts the containers of one kubelet's Pods, subject to their restart backoff."""

    def __init__(
        self,
        sim: Simulation,
        runtime: ContainerRuntime,
        events: PodEvents,
        images: ImageManager,
        environments: ContainerEnvironments,
        hooks: HookRunner,
        killer: ContainerKiller,
        decisions: KubeletDecisions,
    ) -> None:
        self._decisions = decisions
        self._clock = sim.clock
        self._trace = sim.trace
        self._runtime = runtime
        self._events = events
        self._images = images
        self._environments = environments
        self._hooks = hooks
        self._killer = killer
        self._back_off = BackOff()

    async def start_container(self, pod: PodState, container: ContainerSpec, *, killed: bool = False) -> None:
        """Pulls the image, then creates and starts the container. Raises StartError if that is not possible now.

        `killed` means that the kubelet has just killed the container. The backoff then counts from the previous exit,
        so a container that fails its liveness probe restarts immediately if it ran for longer than its backoff.
        """
        runtime_pod = self._runtime.pod_status(pod.uid)
        latest = runtime_pod.latest(container.name)
        self._do_back_off(pod, container, runtime_pod.previous(container.name) if killed else latest)
        if latest is not None and latest.state is ContainerState.EXITED:
            sandbox = runtime_pod.sandbox()
            has_new_sandbox = sandbox is not None and sandbox.id != latest.sandbox_id
            self._decisions.resolve(pod, CONTAINER_WAIT_ENDED(part=container.name))
            decision = restart_decision(self._runtime, pod, container, latest, has_new_sandbox=has_new_sandbox)
            self._decisions.record(pod, decision)
        try:
            for volume in image_volumes(pod, container):
                await self._images.ensure_image_exists(pod, volume, container.name)
            await self._images.ensure_image_exists(pod, container, container.name)
        except StartError as error:
            self._events.warning(pod, container.name, "Failed", f"Error: {error.reason}")
            raise
        environment = await self._make_environment(pod, container)
        check_imported_error(pod, container)
        created = await self._create(pod, container, self._attempt(pod, container, latest), environment)
        self._events.normal(pod, container.name, "Created", "Container created")
        try:
            await self._runtime.start_container(created)
        except CriError as error:
            self._events.warning(pod, container.name, "Failed", f"Error: {error.description}")
            raise runtime_error("RunContainerError", container, error) from None
        self._events.normal(pod, container.name, "Started", "Container started")
        if container.lifecycle is not None and container.lifecycle.post_start is not None:
            await self._post_start(pod, container, created, container.lifecycle.post_start)

    async def _post_start(
        self, pod: PodState, container: ContainerSpec, created: Container, handler: LifecycleHandler
    ) -> None:
        """Runs the postStart hook, and kills the container if the hook fails."""
        if self._runtime.is_hollow:
            return  # Containers on a hollow node run no processes.
        if created.state is ContainerState.RUNNING:
            self._decisions.record(pod, POST_START(part=container.name))
        try:
            why = await self._hooks.run(pod, container, created, handler)
        finally:
            self._decisions.resolve(pod, POST_START_ENDED(part=container.name))
        if why:
            pod.kills[container.name] = (created.id, f"was killed because its postStart hook failed ({why})")
            self._events.warning(pod, container.name, "FailedPostStartHook", "PostStartHook failed")
            await self._killer.kill_container(pod, created, "FailedPostStartHook", pod.grace_seconds)
            decision = START_FAILED(part=container.name, reason="PostStartHookError", error=why)
            raise StartError("PostStartHookError", why, decision)

    async def _make_environment(self, pod: PodState, container: ContainerSpec) -> Environment | None:
        """Resolves the environment variables. Raises StartError if the container's configuration is invalid."""
        if self._runtime.is_hollow:
            return None  # No program on a hollow node reads its environment.
        try:
            verify_target_container(self._runtime, pod, container)
            environment = await self._environments.make_environment_variables(pod.stored, pod.status, container)
            verify_run_as_non_root(self._runtime, pod, container)
        except ConfigError as error:
            trace_read(self._trace, pod, "environment", container.name, "failed")
            raise self._config_error(pod, container, error) from None
        if container.env or container.env_from or any(mount.sub_path for mount in container.volume_mounts):
            trace_read(self._trace, pod, "environment", container.name, "done")
        return environment

    def _config_error(self, pod: PodState, container: ContainerSpec, error: ConfigError) -> StartError:
        self._events.warning(pod, container.name, "Failed", f"Error: {error}")
        if error.source:
            decision = MISSING_CONFIG(part=container.name, error=str(error), waits_for=[error.source])
        else:
            decision = INVALID_CONFIG(part=container.name, error=str(error))
        return StartError("CreateContainerConfigError", str(error), decision)

    async def _create(
        self, pod: PodState, container: ContainerSpec, attempt: int, environment: Environment | None
    ) -> Container:
        sandbox = self._runtime.pod_status(pod.uid).sandbox()
        assert sandbox is not None, "a container is started in a sandbox"
        annotations = pod.stored.object["metadata"].get("annotations") or {}
        volumes = pod.stored.object["spec"].get("volumes") or ()
        read_only = {each["name"] for each in volumes if is_read_only(each)}
        common = pod.stored.object["spec"].get("securityContext") or {}
        if shared := {name: common[name] for name in POD_LEVEL_SECURITY_FIELDS if common.get(name) is not None}:
            container = structs.replace(container, security_context={**shared, **(container.security_context or {})})
        try:
            spec = resolve_container_spec(container, environment, read_only) if environment is not None else container
        except ConfigError as error:
            raise self._config_error(pod, container, error) from None
        if environment is not None:
            environment = self._environments.with_runtime_variables(pod.stored, spec, environment)
        places = await self._environments.mount_volumes(pod.stored, pod.status, spec) if environment is not None else {}
        mounted = await self._environments.startup_files(pod.stored, pod.status, spec) if environment else {}
        try:
            return await self._runtime.create_container(
                sandbox,
                spec,
                attempt,
                annotations,
                environment,
                ends=runs_to_completion(pod, container, is_hollow=self._runtime.is_hollow),
                places=places,
                mounted=mounted,
                plugins=plugins_of(volumes),
            )
        except CriError as error:
            self._events.warning(pod, container.name, "Failed", f"Error: {error.description}")
            raise runtime_error("CreateContainerError", container, error) from None

    def _attempt(self, pod: PodState, container: ContainerSpec, latest: Container | None) -> int:
        """The restart count for the next start: from the runtime, or from the Pod's status if it has no record."""
        if latest is not None:
            return latest.attempt + 1
        field = "initContainerStatuses" if container in pod.spec.init_containers else "containerStatuses"
        for status in pod.status.get(field) or ():
            if status["name"] == container.name:
                count: int = status["restartCount"]
                return count
        return 0

    def _do_back_off(self, pod: PodState, container: ContainerSpec, latest: Container | None) -> None:
        """Raises StartError with the reason CrashLoopBackOff if the container exited too recently."""
        if latest is None or latest.state is not ContainerState.EXITED:
            return
        key = f"{pod.uid}/{container.name}/{container.image}/{container.resources}"  # A change resets the backoff.
        now_ns = self._clock.now_ns()
        self._back_off.drop_expired(key, now_ns)
        wait_ns = self._back_off.remaining_ns(key, latest.finished_ns, now_ns)
        if wait_ns:
            delay = go_duration(self._back_off.delay_seconds(key))
            ended, due_ns = pod.back_offs.get(container.name, ("", 0))
            if ended != latest.id or now_ns >= due_ns:
                pod.back_offs[container.name] = (latest.id, due_ns := now_ns + RESYNC_NS)
                event_message = f"Back-off restarting failed container {container.name} in pod {pod.full_name}"
                self._events.warning(pod, container.name, "BackOff", event_message)
            message = f"back-off {delay} restarting failed container={container.name} pod={pod.full_name}"
            exited = self._runtime.pod_status(pod.uid).latest(container.name) or latest
            wait_seconds = wait_ns / NANOSECONDS_PER_SECOND
            decision = back_off_decision(self._runtime, pod, exited, self._back_off.delay_seconds(key), wait_seconds)
            raise StartError("CrashLoopBackOff", message, decision, retry_ns=min(wait_ns, due_ns - now_ns))
        self._back_off.next(key, latest.finished_ns, now_ns)

    def forget(self, pod: PodState) -> None:
        """Drops the backoff state of a deleted Pod."""
        self._back_off.forget(f"{pod.uid}/")
        self._images.forget(pod)


def runtime_error(reason: str, container: ContainerSpec, error: CriError) -> StartError:
    """The error for a container that the runtime could not create or start."""
    decision = START_FAILED(part=container.name, reason=reason, error=error.description)
    return StartError(reason, error.description, decision)


def runs_to_completion(pod: PodState, container: ContainerSpec, *, is_hollow: bool = False) -> bool:
    """Whether a container is expected to exit: an init container or, except on a hollow node, one of a Job or hook."""
    if any(each.name == container.name for each in pod.spec.init_containers):
        return container.restart_policy != "Always"
    if is_hollow or isinstance(container, EphemeralContainer):
        return False
    metadata = pod.stored.object["metadata"]
    if "helm.sh/hook" in (metadata.get("annotations") or {}):
        return True
    return any(owner["kind"] == "Job" for owner in metadata.get("ownerReferences") or ())


def image_volumes(pod: PodState, container: ContainerSpec) -> list[ContainerSpec]:
    """The image volumes that a container mounts, each as an unnamed container spec for the image manager."""
    mounted = {mount.name for mount in container.volume_mounts}
    sources = [volume.image for volume in pod.spec.volumes if volume.image and volume.name in mounted]
    return [ContainerSpec(image=each["reference"], image_pull_policy=each.get("pullPolicy", "")) for each in sources]


def verify_target_container(runtime: ContainerRuntime, pod: PodState, container: ContainerSpec) -> None:
    """Raises ConfigError if the target of an ephemeral container has not been created yet."""
    target = container.target_container_name if isinstance(container, EphemeralContainer) else ""
    if target and runtime.pod_status(pod.uid).latest(target) is None:
        raise ConfigError(f"unable to find target container {target}")


def verify_run_as_non_root(runtime: ContainerRuntime, pod: PodState, container: ContainerSpec) -> None:
    """Raises ConfigError if `runAsNonRoot` is set and the user is root or cannot be verified."""
    context: dict[str, Any] = {
        **(pod.stored.object["spec"].get("securityContext") or {}),
        **(container.security_context or {}),
    }
    if not context.get("runAsNonRoot"):
        return
    where = f'(pod: "{pod.full_name}", container: {container.name})'
    user = context.get("runAsUser")
    if user is not None:
        if user == 0:
            raise ConfigError(f"container's runAsUser breaks non-root policy {where}")
        return
    name = runtime.image_user(container.image).partition(":")[0]
    if name == "0":
        raise ConfigError(f"container has runAsNonRoot and image will run as root {where}")
    if name and not name.isdigit():
        raise ConfigError(
            f"container has runAsNonRoot and image has non-numeric user ({name}), "
            f"cannot verify user is non-root {where}"
        )


MISSING_CONFIG = Rule(
    "kubelet.container.missing-config",
    Effect.WAITS,
    brief="container {part} needs {waits_for}",
    text="Container {part} of Pod {name} cannot start (CreateContainerConfigError), because its environment needs "
    "{waits_for}. The last attempt failed: {error}. The kubelet retries every 10 s.",
    remedy="Correct the reference, or provide {waits_for} with the required keys in namespace {namespace}.",
    controlled_by="spec.containers[].env, spec.containers[].envFrom",
)
INVALID_CONFIG = Rule(
    "kubelet.container.invalid-config",
    Effect.WAITS,
    brief="container {part}: its configuration is invalid",
    text="Container {part} of Pod {name} cannot start (CreateContainerConfigError): {error}. The kubelet retries every "
    "10 s.",
    remedy="Fix what the error names. For runAsNonRoot, set runAsUser to a number other than 0, or use an image with "
    "such a user.",
    controlled_by="spec.containers[].securityContext, spec.containers[].env, spec.containers[].volumeMounts",
)
START_FAILED = Rule(
    "kubelet.container.start-failed",
    Effect.WAITS,
    brief="container {part} failed to start ({reason})",
    text="Container {part} of Pod {name} failed to start ({reason}): {error}",
    remedy="Fix the command, mount or hook that the error names.",
    controlled_by="spec.containers[].command, spec.containers[].lifecycle.postStart",
)
POST_START = Rule(
    "kubelet.post-start.running",
    Effect.WAITS,
    brief="container {part}: running its postStart hook",
    text="The kubelet waits for the postStart hook of container {part} of Pod {name}. It does not start the Pod's "
    "next containers until the hook has returned.",
    remedy="Wait for the hook. It has no timeout, so a hook that never returns must be fixed in the manifest.",
    controlled_by="spec.containers[].lifecycle.postStart",
)
POST_START_ENDED = Rule(
    "kubelet.post-start.ended",
    Effect.SETTLED,
    brief="container {part}: postStart hook ended",
    text="The postStart hook of container {part} of Pod {name} has ended.",
)
