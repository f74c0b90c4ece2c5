"""The data types of the Container Runtime Interface (CRI), which a runtime reports to the kubelet.

`SimulatedRuntime` implements the calls (RunPodSandbox, CreateContainer, …). A runtime belongs to the node and not to
the kubelet, so containers survive a kubelet crash. Listeners are notified of state changes immediately, as with the
evented PLEG. Only the runtime modifies these objects.
Upstream: k8s.io/cri-api/pkg/apis/runtime/v1/api.proto.
"""

from collections.abc import Awaitable, Callable, Mapping
from types import MappingProxyType
from typing import NamedTuple

import msgspec

from kubesim.containers.capabilities import capabilities_of
from kubesim.containers.container import Container, ContainerState
from kubesim.containers.environment import (
    DIRECTORY,
    LINK,
    ContainerEnvironment,
    File,
    Folder,
    Programs,
    Resolver,
    generated_file,
)
from kubesim.containers.http_message import HttpAnswer, HttpRequest
from kubesim.containers.known_images import KnownImage
from kubesim.containers.process_status import id_map, process_status, user_of
from kubesim.containers.running_container import ExecError

__all__ = [
    "DIRECTORY", "LINK", "NOTHING", "NO_TLS_STATUS", "Container", "ContainerEnvironment", "ContainerState",
    "ContainerStats", "Credentials", "CriError", "ExecError", "ExecResult", "File", "HttpAnswer", "HttpRequest",
    "Image", "KnownImage", "Listener", "Peak", "ExecProbeResult", "ProbeResponse", "Programs", "Resolver", "RuntimePod",
    "DIRECTORY_BITS", "WORLD_WRITABLE", "WRITE_BITS", "Place", "Sandbox", "SandboxConfig", "generated_file",
    "capabilities_of", "id_map", "process_status", "user_of",
]  # fmt: skip
CONTAINER_MEMORY = "container_memory"  # The trace record of how a container's memory will change from now on.
NODE_MEMORY = "node_memory"  # The trace record of a node's use without Pods, and the use at which its kubelet evicts.
CPU_WINDOW_SECONDS = 15.0  # CPU usage is an average over this time, unless its reader chooses another.
NO_TLS_STATUS = -1  # The result of a TLS request to a port that does not serve TLS.
NO_HOST_STATUS = -2  # The result of a request to a name that does not resolve.
REGISTRY_UNAVAILABLE = "RegistryUnavailable"  # The prefix of a pull error if the registry is unreachable.
Listener = Callable[[str, Container], None]
EnvironmentOf = Callable[[str, Container], Awaitable[ContainerEnvironment | None]]


class SandboxConfig(msgspec.Struct, frozen=True):
    """The parameters of RunPodSandbox."""

    pod_uid: str
    namespace: str
    name: str
    attempt: int = 0
    host_network: bool = False
    limits: Mapping[str, str | float] = MappingProxyType({})  # The Pod-level limits.
    shares_processes: bool = False
    has_own_account: bool = False  # Whether the Pod uses a ServiceAccount other than `default`.
    memory_bytes: int = 0  # The memory limit of the Pod's cgroup; 0 means no limit.
    hostname: str = ""
    controller: tuple[str, str] | None = None  # The kind and name of the Pod's controller.


class Image(msgspec.Struct, frozen=True):
    """An image on the node: its full name, the reference by digest, and its size."""

    name: str
    ref: str
    size_bytes: int
    names: tuple[str, ...] = ()  # The names that the Node's status lists.


class Credentials(NamedTuple):
    """Registry credentials (AuthConfig)."""

    username: str
    password: str


class ExecResult(NamedTuple):
    """The exit code and output of a command (ExecSyncResponse)."""

    exit_code: int
    stdout: bytes
    stderr: bytes


class ExecProbeResult(NamedTuple):
    """The exit code, output and duration of an exec probe."""

    code: int
    output: str
    seconds: float
    error: str = ""  # The runtime's error message if the command cannot be run.
    is_waiting: bool = False  # The result is pending until the volumes are written or the container has caught up.


# The rest of a probe that has to wait for a program or for the network. It begins when it is called.
type Deferred[Result] = Callable[[], Awaitable[Result]]


class ProbeResponse(NamedTuple):
    """A container's response to a probe and its latency; `is_up` is whether it listens yet."""

    failed: bool
    seconds: float
    is_up: bool


class ContainerStats(NamedTuple):
    """A container's current resource usage. `disk_volume` is where it writes; "" is its writable layer."""

    cpu_milli: int
    memory_bytes: int
    disk_bytes: int
    disk_volume: str
    processes: int


class Peak(NamedTuple):
    """The upper bound of a container's resource usage; None means unbounded."""

    memory: int | None
    disk: int | None
    processes: int | None


class CriError(Exception):
    """A failed CRI call, with gRPC's message: `rpc error: code = NotFound desc = …`."""

    def __init__(self, code: str, description: str) -> None:
        super().__init__(f"rpc error: code = {code} desc = {description}")
        self.code = code
        self.description = description  # The message without gRPC's prefix, which the kubelet sometimes omits.
        self.refusal = ""  # If a registry refused a pull: the `kind` of its `Refusal`. The real CRI has only the text.


class Sandbox(msgspec.Struct):
    """A Pod's network and IPC namespaces, kept alive by the pause container."""

    id: str
    pod_uid: str
    attempt: int
    ip: str
    ready: bool = True
    namespace: str = ""  # The Pod's namespace.
    name: str = ""
    limits: Mapping[str, str | float] = {}  # The Pod-level limits.
    created_ns: int = 0  # In virtual time.
    shares_processes: bool = False
    has_own_account: bool = False
    hostname: str = ""  # If it is empty, the Pod's name is used.
    controller: tuple[str, str] | None = None


# The data of `subPath` mounts: by Pod UID and container, and then by the Pod UID, kind and name of their source.
SubPathData = dict[tuple[str, str], dict[tuple[str, str, str], Mapping[str, bytes]]]
WORLD_WRITABLE = File(mode=0o777)
# The permission bits that `fsGroup` adds.
WRITE_BITS = 0o660
DIRECTORY_BITS = 0o2110


class Place(msgspec.Struct, frozen=True):
    """Where a volume that outlives its Pod is stored."""

    location: str  # A host path, or the name of a network disk.
    root: File | None = None  # Its root directory, which is created if it is missing.
    fs_group: int | None = None  # The group that gets its files when it is mounted.
    is_file: bool = False  # Whether it is a single file, which is created if it is missing.


class RuntimePod(msgspec.Struct):
    """The sandboxes and containers of one Pod, oldest first."""

    sandboxes: list[Sandbox] = []
    containers: list[Container] = []
    volumes: dict[str, Folder] = {}  # The files that containers wrote, by volume.
    places: dict[str, str] = {}  # The locations of volumes stored outside the Pod.

    def sandbox(self) -> Sandbox | None:
        """The latest sandbox."""
        return self.sandboxes[-1] if self.sandboxes else None

    def latest(self, name: str) -> Container | None:
        """The latest instance of the container called `name`."""
        for container in reversed(self.containers):
            if container.name == name:
                return container
        return None

    def previous(self, name: str) -> Container | None:
        """The previous instance of the container called `name`."""
        starts = [container for container in self.containers if container.name == name]
        return starts[-2] if len(starts) > 1 else None

    def running(self) -> list[Container]:
        """The running containers."""
        return [container for container in self.containers if container.state is ContainerState.RUNNING]

    def is_finished(self) -> bool:
        """Whether its sandbox has been stopped and no container runs."""
        return not self.running() and not any(sandbox.ready for sandbox in self.sandboxes)

    def copy(self) -> RuntimePod:
        """Returns a copy that can be changed independently."""
        return RuntimePod(
            [msgspec.structs.replace(sandbox) for sandbox in self.sandboxes],
            [msgspec.structs.replace(container) for container in self.containers],
            {name: dict(files) for name, files in self.volumes.items()},
            dict(self.places),
        )


NOTHING = RuntimePod()
