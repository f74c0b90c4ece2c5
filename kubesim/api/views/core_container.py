"""The spec and status of containers.

Security contexts and resize policies stay dicts. Upstream: k8s.io/api/core/v1/types.go.
"""

from typing import Any

from msgspec import field

from kubesim.api.views.base import IntOrString, Quantity, View


class ContainerPort(View, frozen=True):
    """A port that the container listens on."""

    name: str = ""
    container_port: int = 0
    host_ip: str = ""
    host_port: int = 0
    protocol: str = ""


class EnvFromSource(View, frozen=True):
    """A ConfigMap or Secret whose every key becomes a variable."""

    config_map_ref: dict[str, Any] | None = None
    prefix: str = ""
    secret_ref: dict[str, Any] | None = None


class EnvVar(View, frozen=True):
    """One environment variable."""

    name: str = ""
    value: str = ""
    value_from: dict[str, Any] | None = None


class ResourceClaim(View, frozen=True):
    """A resource claim of the Pod that this container uses."""

    name: str = ""
    request: str = ""


class ResourceRequirements(View, frozen=True):
    """The requests and limits of a container."""

    claims: tuple[ResourceClaim, ...] = ()
    limits: dict[str, Quantity] = field(default_factory=dict)
    requests: dict[str, Quantity] = field(default_factory=dict)


class VolumeMount(View, frozen=True):
    """Where a volume of the Pod appears in the container."""

    name: str = ""
    mount_path: str = ""
    mount_propagation: str = ""
    read_only: bool = False
    recursive_read_only: str = ""
    sub_path: str = ""
    sub_path_expr: str = ""


class ContainerStateWaiting(View, frozen=True):
    """The container has not started yet or is waiting to restart; `reason` says why."""

    message: str = ""
    reason: str = ""


class ContainerStateRunning(View, frozen=True):
    """The container is running."""

    started_at: str = ""


class ContainerStateTerminated(View, frozen=True):
    """The container has terminated: its exit code, reason and times."""

    container_id: str = ""
    exit_code: int = 0
    finished_at: str | None = ""  # Both times are null for a container that was lost with its node.
    message: str = ""
    reason: str = ""
    signal: int = 0
    started_at: str | None = ""


class ContainerState(View, frozen=True):
    """Exactly one of the three is set."""

    running: ContainerStateRunning | None = None
    terminated: ContainerStateTerminated | None = None
    waiting: ContainerStateWaiting | None = None


class ContainerStatus(View, frozen=True):
    """The current and previous state of a container, and its restart count."""

    name: str = ""
    allocated_resources: dict[str, Quantity] = field(default_factory=dict)
    allocated_resources_status: tuple[dict[str, Any], ...] = ()
    container_id: str = ""
    image: str = ""
    image_id: str = ""
    last_state: ContainerState | None = None
    ready: bool = False
    resources: ResourceRequirements | None = None
    restart_count: int = 0
    started: bool | None = None
    state: ContainerState | None = None
    stop_signal: str = ""
    user: dict[str, Any] | None = None
    volume_mounts: tuple[dict[str, Any], ...] = ()


# Probes and lifecycle hooks of containers.
#
# Upstream: k8s.io/api/core/v1/types.go.


class ExecAction(View, frozen=True):
    """Runs a command in the container; exit code 0 is success."""

    command: tuple[str, ...] = ()


class HTTPHeader(View, frozen=True):
    """One header of a request."""

    name: str = ""
    value: str = ""


class HTTPGetAction(View, frozen=True):
    """Sends an HTTP GET request; status 200 to 399 is success."""

    host: str = ""
    http_headers: tuple[HTTPHeader, ...] = ()
    path: str = ""
    port: IntOrString | None = None
    scheme: str = ""


class TCPSocketAction(View, frozen=True):
    """Opens a TCP connection, and succeeds if it is accepted."""

    host: str = ""
    port: IntOrString | None = None


class GRPCAction(View, frozen=True):
    """Calls the gRPC health service."""

    port: int = 0
    service: str = ""


class SleepAction(View, frozen=True):
    """Waits for a number of seconds."""

    seconds: int = 0


class Probe(View, frozen=True):
    """A periodic health check, with thresholds for success and failure."""

    exec: ExecAction | None = None
    failure_threshold: int = 0
    grpc: GRPCAction | None = None
    http_get: HTTPGetAction | None = None
    initial_delay_seconds: int = 0
    period_seconds: int = 0
    success_threshold: int = 0
    tcp_socket: TCPSocketAction | None = None
    termination_grace_period_seconds: int | None = None
    timeout_seconds: int = 0


class LifecycleHandler(View, frozen=True):
    """The action of a lifecycle hook."""

    exec: ExecAction | None = None
    http_get: HTTPGetAction | None = None
    sleep: SleepAction | None = None
    tcp_socket: TCPSocketAction | None = None


class Lifecycle(View, frozen=True):
    """The postStart and preStop hooks."""

    post_start: LifecycleHandler | None = None
    pre_stop: LifecycleHandler | None = None
    stop_signal: str = ""


class Container(View, frozen=True):
    """One container to run; as an init container with restartPolicy Always it is a sidecar."""

    name: str = ""
    args: tuple[str, ...] = ()
    command: tuple[str, ...] = ()
    env: tuple[EnvVar, ...] = ()
    env_from: tuple[EnvFromSource, ...] = ()
    image: str = ""
    image_pull_policy: str = ""
    lifecycle: Lifecycle | None = None
    liveness_probe: Probe | None = None
    ports: tuple[ContainerPort, ...] = ()
    readiness_probe: Probe | None = None
    resize_policy: tuple[dict[str, Any], ...] = ()
    resources: ResourceRequirements | None = None
    restart_policy: str = ""
    restart_policy_rules: tuple[dict[str, Any], ...] = ()
    security_context: dict[str, Any] | None = None
    startup_probe: Probe | None = None
    stdin: bool = False
    stdin_once: bool = False
    termination_message_path: str = ""
    termination_message_policy: str = ""
    tty: bool = False
    volume_devices: tuple[dict[str, Any], ...] = ()
    volume_mounts: tuple[VolumeMount, ...] = ()
    working_dir: str = ""


class EphemeralContainer(Container, frozen=True):
    """A container added to a running Pod for debugging."""

    target_container_name: str = ""
