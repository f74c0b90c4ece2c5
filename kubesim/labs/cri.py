"""A blocking client of the Container Runtime Interface (CRI), for a kubelet that a student writes.

It has CRI's method names, with plain arguments instead of gRPC messages. It works only inside a lab.
Upstream: k8s.io/cri-api/pkg/apis/runtime/v1/api.proto.
"""

import asyncio
import os
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from datetime import datetime

import msgspec

from kubesim.api.views import Container as ContainerSpec
from kubesim.history.recording.moments import PROGRAM
from kubesim.labs.connection import REQUEST
from kubesim.labs.definition import CriCall
from kubesim.labs.errors import LabError, RuleViolationError
from kubesim.labs.run import apply_rules, current_run
from kubesim.runtime.cri import Container, ContainerState, CriError, Sandbox, SandboxConfig

__all__ = ["Client", "ContainerStatus", "CriError", "PodSandboxStatus"]


@dataclass(frozen=True)
class PodSandboxStatus:
    """A sandbox. `namespace`, `name` and `uid` identify its Pod. `state` is SANDBOX_READY or SANDBOX_NOTREADY."""

    id: str
    namespace: str
    name: str
    uid: str
    state: str
    ip: str


@dataclass(frozen=True)
class ContainerStatus:
    """One instance of a container. `state` is CONTAINER_CREATED, CONTAINER_RUNNING or CONTAINER_EXITED."""

    id: str
    pod_sandbox_id: str
    name: str
    attempt: int
    image: str
    image_ref: str
    state: str
    started_at: datetime | None
    finished_at: datetime | None
    exit_code: int
    reason: str


class Client:
    """The container runtime of the node that the program runs on. Threads can share it. Failed calls raise CriError."""

    def __init__(self) -> None:
        self._run = current_run()
        self._node = os.environ.get("NODE_NAME", "")
        self._process = os.environ["HOSTNAME"]
        if self._node not in self._run.cluster.runtimes:
            raise LabError(f"{self._process} has no container runtime, because it does not run on a node")
        self._runtime = self._run.cluster.runtimes[self._node]

    # -- images ---------------------------------------------------------------------------------------

    def pull_image(self, image: str) -> str:
        """Downloads an image, and returns its reference with the digest."""
        checked("image", image, str)
        return self._change(f"PullImage {image}", lambda: self._runtime.pull_image(image)).ref

    def image_status(self, image: str) -> str | None:
        """The reference of an image, or None if the node does not have it."""
        checked("image", image, str)
        found = self._run.call_blocking(lambda: self._runtime.image_status(image))
        return None if found is None else found.ref

    # -- sandboxes ------------------------------------------------------------------------------------

    def run_pod_sandbox(self, *, namespace: str, name: str, uid: str) -> str:
        """Creates the sandbox of a Pod, and returns its ID."""
        config = SandboxConfig(
            checked("uid", uid, str), checked("namespace", namespace, str), checked("name", name, str)
        )

        async def run_sandbox() -> str:
            self._judge(CriCall(self._node, "RunPodSandbox", uid))
            return (await self._runtime.run_pod_sandbox(config)).id

        return self._change(f"RunPodSandbox {name}", run_sandbox)

    def list_pod_sandbox(self) -> list[PodSandboxStatus]:
        """All sandboxes of the node. Those of one Pod are listed oldest first."""
        return self._run.call_blocking(lambda: [sandbox_status(each) for each in self._sandboxes()])

    def pod_sandbox_status(self, pod_sandbox_id: str) -> PodSandboxStatus:
        """The current status of a sandbox."""
        return self._run.call_blocking(lambda: sandbox_status(self._sandbox(pod_sandbox_id)))

    def stop_pod_sandbox(self, pod_sandbox_id: str) -> None:
        """Kills the containers that still run in a sandbox, and releases its IP address."""
        name = self._name_of(pod_sandbox_id)
        self._change(f"StopPodSandbox {name}", lambda: self._stop_sandbox(self._sandbox(pod_sandbox_id)))

    def remove_pod_sandbox(self, pod_sandbox_id: str) -> None:
        """Removes a sandbox and its containers, after stopping it if necessary. It may already be gone."""

        async def remove() -> None:
            for sandbox in self._sandboxes():
                if sandbox.id == pod_sandbox_id:
                    await self._stop_sandbox(sandbox)
                    if sandbox in self._sandboxes():  # Another thread may have removed it.
                        self._runtime.remove_pod_sandbox(sandbox)

        self._change(f"RemovePodSandbox {self._name_of(pod_sandbox_id)}", remove)

    # -- containers -----------------------------------------------------------------------------------

    def create_container(
        self,
        pod_sandbox_id: str,
        *,
        name: str,
        image: str,
        command: Sequence[str] | None = None,
        args: Sequence[str] | None = None,
        attempt: int = 0,
    ) -> str:
        """Creates a container from an image that the node has, and returns its ID. It is not started yet."""
        spec = ContainerSpec(
            name=checked("name", name, str),
            image=checked("image", image, str),
            command=checked("command", command or (), tuple[str, ...]),
            args=checked("args", args or (), tuple[str, ...]),
        )
        checked("attempt", attempt, int)

        async def create() -> str:
            sandbox = self._ready_sandbox(pod_sandbox_id)
            try:
                return (await self._runtime.create_container(sandbox, spec, attempt)).id
            except KeyError:
                self._sandbox(pod_sandbox_id)  # Raises NotFound if another thread has removed it.
                raise

        return self._change(f"CreateContainer {self._name_of(pod_sandbox_id)}/{name}", create)

    def start_container(self, container_id: str) -> None:
        """Starts a container. Each container can be started only once."""

        async def start() -> None:
            container = self._container(container_id)
            self._ready_sandbox(container.sandbox_id)
            if container.state is not ContainerState.CREATED:
                raise CriError("FailedPrecondition", f"container {container.name} is in {state_of(container)} state")
            self._judge(CriCall(self._node, "StartContainer", container.pod_uid, container))
            await self._runtime.start_container(container)

        self._change(f"StartContainer {self._name_of(container_id)}", start)

    def list_containers(self, pod_sandbox_id: str | None = None) -> list[ContainerStatus]:
        """The containers of the node or of one sandbox, also exited ones. Those of one Pod are listed oldest first."""
        checked("the ID", pod_sandbox_id or "", str)
        containers = self._run.call_blocking(lambda: [container_status(each) for each in self._containers()])
        return [each for each in containers if pod_sandbox_id in (None, each.pod_sandbox_id)]

    def container_status(self, container_id: str) -> ContainerStatus:
        """The current status of a container."""
        return self._run.call_blocking(lambda: container_status(self._container(container_id)))

    def stop_container(self, container_id: str, timeout: float) -> None:
        """Sends SIGTERM, and SIGKILL after `timeout` seconds. Blocks until the container has exited."""
        seconds = max(0.0, checked("timeout", timeout, float))
        summary = f"StopContainer {self._name_of(container_id)} with a timeout of {seconds:g} s"
        self._change(summary, lambda: self._stop(self._container(container_id), seconds))

    def remove_container(self, container_id: str) -> None:
        """Removes a container, after killing it if necessary. It may already be gone."""

        async def remove() -> None:
            for container in self._containers():
                if container.id == container_id:
                    await self._stop(container, 0)
                    if container in self._containers():  # Another thread may have removed it.
                        self._runtime.remove_container(container)

        self._change(f"RemoveContainer {self._name_of(container_id)}", remove)

    # -- in the program's thread ----------------------------------------------------------------------

    def _change[Value](self, summary: str, call: Callable[[], Awaitable[Value]]) -> Value:
        """Performs a call in the cluster, and shows it in the timeline. `summary` begins with the method."""
        location = self._run.caller_location()

        def record(text: str) -> None:
            self._run.cluster.sim.trace.emit(PROGRAM, name=self._process, text=f"{text}  [{location}]", style=REQUEST)

        async def run_hooks(*, has_failed: bool) -> None:
            for hook in tuple(self._run.after_cri_call):
                await hook(summary.partition(" ")[0], has_failed)

        async def perform() -> Value:
            record(summary)
            try:
                result = await call()
            except CriError as error:
                record(f"{summary} failed with {error.code}")
                await run_hooks(has_failed=True)
                raise
            await run_hooks(has_failed=False)
            return result

        return self._run.call_blocking(perform)

    def _name_of(self, identifier: str) -> str:
        """`POD` for a sandbox and `POD/CONTAINER` for a container."""
        checked("the ID", identifier, str)
        names = {each.id: each.name for each in self.list_pod_sandbox()}
        names |= {each.id: f"{names.get(each.pod_sandbox_id)}/{each.name}" for each in self.list_containers()}
        return names.get(identifier, identifier)

    # -- in the cluster -------------------------------------------------------------------------------

    def _judge(self, call: CriCall) -> None:
        try:
            apply_rules(self._run.cri_rules, self._run, call)
        except RuleViolationError:
            raise
        except Exception as error:  # An error in the lab, which the program must neither catch nor be blamed for.
            self._run.fail(error)
            raise asyncio.CancelledError from None

    async def _stop(self, container: Container, seconds: float) -> None:
        if container.state is ContainerState.RUNNING:
            self._judge(CriCall(self._node, "StopContainer", container.pod_uid, container, seconds))
            await self._runtime.stop_container(container, seconds)

    async def _stop_sandbox(self, sandbox: Sandbox) -> None:
        for container in self._containers():
            if container.sandbox_id == sandbox.id:
                await self._stop(container, 0)
        await self._runtime.stop_pod_sandbox(sandbox)

    def _sandboxes(self) -> list[Sandbox]:
        return [each for uid in self._runtime.pods() for each in self._runtime.pod_status(uid).sandboxes]

    def _containers(self) -> list[Container]:
        return [each for uid in self._runtime.pods() for each in self._runtime.pod_status(uid).containers]

    def _sandbox(self, pod_sandbox_id: str) -> Sandbox:
        for sandbox in self._sandboxes():
            if sandbox.id == pod_sandbox_id:
                return sandbox
        raise CriError("NotFound", f"there is no sandbox with the ID {pod_sandbox_id!r}")

    def _ready_sandbox(self, pod_sandbox_id: str) -> Sandbox:
        sandbox = self._sandbox(pod_sandbox_id)
        if not sandbox.ready:
            raise CriError("FailedPrecondition", f"the sandbox of Pod {sandbox.name} is stopped")
        return sandbox

    def _container(self, container_id: str) -> Container:
        for container in self._containers():
            if container.id == container_id:
                return container
        raise CriError("NotFound", f"there is no container with the ID {container_id!r}")


def checked[Value](name: str, value: object, expected: type[Value]) -> Value:
    """Rejects an argument of the wrong type before it reaches the runtime."""
    try:
        return msgspec.convert(value, expected)
    except msgspec.ValidationError as error:
        raise TypeError(f"invalid value for {name}: {error}") from None


def state_of(container: Container) -> str:
    """CRI's name for the state of a container."""
    return f"CONTAINER_{container.state.name}"


def sandbox_status(sandbox: Sandbox) -> PodSandboxStatus:
    """A snapshot of a sandbox."""
    state = "SANDBOX_READY" if sandbox.ready else "SANDBOX_NOTREADY"
    return PodSandboxStatus(sandbox.id, sandbox.namespace, sandbox.name, sandbox.pod_uid, state, sandbox.ip)


def container_status(container: Container) -> ContainerStatus:
    """A snapshot of a container."""
    return ContainerStatus(
        id=container.id,
        pod_sandbox_id=container.sandbox_id,
        name=container.name,
        attempt=container.attempt,
        image=container.image,
        image_ref=container.image_ref,
        state=state_of(container),
        started_at=datetime.fromisoformat(container.started_at) if container.started_at else None,
        finished_at=datetime.fromisoformat(container.finished_at) if container.finished_at else None,
        exit_code=container.exit_code,
        reason=container.reason,
    )
