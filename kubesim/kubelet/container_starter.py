"""Starts one container: back-off, image, create, start, and the event for each.

What the kubelet cannot put together is CreateContainerConfigError, what the runtime refuses CreateContainerError, and
a program that does not start RunContainerError; of errors only the description is shown, without gRPC's frame.
Upstream: startContainer, doBackOff and verifyRunAsNonRoot in pkg/kubelet/kuberuntime.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from msgspec import structs

from kubesim.api.durations import go_duration
from kubesim.api.views import Container as ContainerSpec
from kubesim.api.views import LifecycleHandler
from kubesim.kubelet.back_off import BackOff
from kubesim.kubelet.container_environment import ConfigError, ContainerEnvironments, plugins_of, resolved
from kubesim.kubelet.container_killer import ContainerKiller
from kubesim.kubelet.hooks import HookRunner
from kubesim.kubelet.images import ImageManager, StartError
from kubesim.kubelet.pod_state import PodEvents, PodState
from kubesim.kubelet.volume_files import is_written
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Container, ContainerState, CriError
from kubesim.sim import NANOSECONDS_PER_SECOND, Simulation

Environment = Mapping[str, str]
RESYNC_NS = 70 * NANOSECONDS_PER_SECOND  # A real kubelet syncs every Pod after 60 to 90 s, and reports BackOff again.
# What a container has from the securityContext of its Pod.
OF_POD = (
    "runAsUser",
    "runAsGroup",
    "runAsNonRoot",
    "fsGroup",
    "supplementalGroups",
    "seccompProfile",
    "appArmorProfile",
)


class ContainerStarter:
    """Starts the containers of one kubelet's Pods, each as often as its back-off allows."""

    def __init__(
        self, sim: Simulation, runtime: ContainerRuntime, events: PodEvents, images: ImageManager,
        environments: ContainerEnvironments, hooks: HookRunner, killer: ContainerKiller,
    ) -> None:  # fmt: skip
        self._clock = sim.clock
        self._runtime = runtime
        self._events = events
        self._images = images
        self._environments = environments
        self._hooks = hooks
        self._killer = killer
        self._back_off = BackOff()

    async def start(self, pod: PodState, container: ContainerSpec, *, killed: bool = False) -> None:
        """Pulls, creates and starts one container; StartError if that cannot be now.

        `killed`: the kubelet has just killed it. Then the back-off counts from the end before that one, so a container
        that fails its liveness probe is started again at once as long as it lives longer than its back-off.
        """
        runtime_pod = self._runtime.pod_status(pod.uid)
        latest = runtime_pod.latest(container.name)
        self._check_back_off(pod, container, runtime_pod.previous(container.name) if killed else latest)
        try:
            for volume in image_volumes(pod, container):
                await self._images.ensure(pod, volume)
            await self._images.ensure(pod, container)
        except StartError as error:
            self._events.warning(pod, container.name, "Failed", f"Error: {error.reason}")
            raise
        environment = await self._configuration(pod, container)
        made = await self._create(pod, container, self._attempt(pod, container, latest), environment)
        self._events.normal(pod, container.name, "Created", "Container created")
        try:
            await self._runtime.start_container(made)
        except CriError as error:
            self._events.warning(pod, container.name, "Failed", f"Error: {error.description}")
            raise StartError("RunContainerError", error.description) from None
        self._events.normal(pod, container.name, "Started", "Container started")
        if container.lifecycle is not None and container.lifecycle.post_start is not None:
            await self._post_start(pod, container, made, container.lifecycle.post_start)

    async def _post_start(
        self, pod: PodState, container: ContainerSpec, made: Container, handler: LifecycleHandler
    ) -> None:
        """Runs the hook; a container whose hook fails is killed."""
        if self._runtime.is_hollow:
            return  # Nothing happens inside of a hollow node's containers.
        why = await self._hooks.run(pod, container, made, handler)
        if why:
            self._events.warning(pod, container.name, "FailedPostStartHook", "PostStartHook failed")
            await self._killer.kill(pod, made, "FailedPostStartHook", pod.grace_seconds)
            raise StartError("PostStartHookError", why)

    async def _configuration(self, pod: PodState, container: ContainerSpec) -> Environment | None:
        """The environment; StartError if a ConfigMap, Secret or key is missing."""
        if self._runtime.is_hollow:
            return None  # No program on a hollow node reads its environment.
        try:
            check_user(self._runtime, pod, container)
            return await self._environments.variables(pod.stored, pod.status, container)
        except ConfigError as error:
            raise self._misconfigured(pod, container, error) from None

    def _misconfigured(self, pod: PodState, container: ContainerSpec, error: ConfigError) -> StartError:
        self._events.warning(pod, container.name, "Failed", f"Error: {error}")
        return StartError("CreateContainerConfigError", str(error))

    async def _create(
        self, pod: PodState, container: ContainerSpec, attempt: int, environment: Environment | None
    ) -> Container:
        sandbox = self._runtime.pod_status(pod.uid).sandbox()
        assert sandbox is not None, "a container is started in a sandbox"
        annotations = pod.stored.object["metadata"].get("annotations") or {}
        volumes = pod.stored.object["spec"].get("volumes") or ()
        written = {each["name"] for each in volumes if is_written(each)}
        common = pod.stored.object["spec"].get("securityContext") or {}
        if shared := {name: common[name] for name in OF_POD if common.get(name) is not None}:
            container = structs.replace(container, security_context={**shared, **(container.security_context or {})})
        try:
            spec = resolved(container, environment, written) if environment is not None else container
        except ConfigError as error:
            raise self._misconfigured(pod, container, error) from None
        places = await self._environments.mounted(pod.stored, pod.status, spec) if environment is not None else {}
        mounted = await self._environments.decisive_files(pod.stored, pod.status, spec) if environment else {}
        try:
            return await self._runtime.create_container(
                sandbox, spec, attempt, annotations, environment, ends=is_meant_to_end(pod, container), places=places,
                mounted=mounted, plugins=plugins_of(volumes),
            )  # fmt: skip
        except CriError as error:
            self._events.warning(pod, container.name, "Failed", f"Error: {error.description}")
            raise StartError("CreateContainerError", error.description) from None

    def _attempt(self, pod: PodState, container: ContainerSpec, latest: Container | None) -> int:
        """The restart count of the next start: by the runtime, or by the API if the runtime has forgotten."""
        if latest is not None:
            return latest.attempt + 1
        field = "initContainerStatuses" if container in pod.spec.init_containers else "containerStatuses"
        for status in pod.status.get(field) or ():
            if status["name"] == container.name:
                count: int = status["restartCount"]
                return count
        return 0

    def _check_back_off(self, pod: PodState, container: ContainerSpec, latest: Container | None) -> None:
        """StartError CrashLoopBackOff if the container ended too short a time ago."""
        if latest is None or latest.state is not ContainerState.EXITED:
            return
        key = f"{pod.uid}/{container.name}"
        now_ns = self._clock.now_ns()
        wait_ns = self._back_off.remaining_ns(key, latest.finished_ns, now_ns)
        if wait_ns:
            delay = go_duration(self._back_off.delay_seconds(key))
            ended, due_ns = pod.back_offs.get(container.name, ("", 0))
            if ended != latest.id or now_ns >= due_ns:
                pod.back_offs[container.name] = (latest.id, due_ns := now_ns + RESYNC_NS)
                words = f"Back-off restarting failed container {container.name} in pod {pod.full_name}"
                self._events.warning(pod, container.name, "BackOff", words)
            message = f"back-off {delay} restarting failed container={container.name} pod={pod.full_name}"
            raise StartError("CrashLoopBackOff", message, retry_ns=min(wait_ns, due_ns - now_ns))
        self._back_off.next(key, latest.finished_ns, now_ns)

    def forget(self, pod: PodState) -> None:
        """The Pod is gone."""
        self._back_off.forget(f"{pod.uid}/")
        self._images.forget(pod)


def is_meant_to_end(pod: PodState, container: ContainerSpec) -> bool:
    """Whether a container has something to do and then ends: in a Job, a Helm hook, or before the others."""
    if any(each.name == container.name for each in pod.spec.init_containers):
        return container.restart_policy != "Always"
    metadata = pod.stored.object["metadata"]
    if "helm.sh/hook" in (metadata.get("annotations") or {}):
        return True
    return any(owner["kind"] == "Job" for owner in metadata.get("ownerReferences") or ())


def image_volumes(pod: PodState, container: ContainerSpec) -> list[ContainerSpec]:
    """What a container mounts that is an image: each as if a container without a name ran it."""
    mounted = {mount.name for mount in container.volume_mounts}
    sources = [volume.image for volume in pod.spec.volumes if volume.image and volume.name in mounted]
    return [ContainerSpec(image=each["reference"], image_pull_policy=each.get("pullPolicy", "")) for each in sources]


def check_user(runtime: ContainerRuntime, pod: PodState, container: ContainerSpec) -> None:
    """ConfigError if `runAsNonRoot` is set and the user is root or cannot be verified."""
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
