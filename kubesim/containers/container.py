"""The record of one container instance: its identity, its program and its state.

Only the node's container runtime changes it. Upstream: ContainerStatus in
k8s.io/cri-api/pkg/apis/runtime/v1/api.proto.
"""

from collections.abc import Callable, Mapping
from enum import Enum
from typing import Protocol

import msgspec

from kubesim.api.quantity import milli, value
from kubesim.api.views import Container as ContainerSpec
from kubesim.containers.behaviour import Behaviour
from kubesim.containers.entrypoint import MainProcess
from kubesim.containers.environment import Programs
from kubesim.containers.http_message import HttpAnswer, HttpRequest
from kubesim.containers.supplied_code import SkippedCode


class PythonWorkload(Protocol):
    """The interface of a container program that is written in Python (see `kubesim.containers.workload`)."""

    def is_ready(self, seconds: float, /) -> bool:
        """Whether startup and readiness probes succeed."""
        ...

    def is_alive(self, seconds: float, /) -> bool:
        """Whether liveness probes succeed."""
        ...

    def usage(self, seconds: float, /) -> tuple[int, int]:
        """Millicores and bytes of memory."""
        ...

    def answer(self, request: HttpRequest, seconds: float, /) -> HttpAnswer | None:
        """The response to a request; None uses the response of the behaviour or the image."""
        ...


class ContainerState(Enum):
    """The lifecycle state of a container."""

    CREATED = "created"
    RUNNING = "running"
    EXITED = "exited"


class Container(msgspec.Struct):
    """One container instance. Timestamps are RFC 3339; `finished_ns` is virtual time, used for back-off."""

    id: str
    name: str
    pod_uid: str
    sandbox_id: str
    attempt: int  # The restart count; 0 for the first instance.
    image: str  # As the runtime names it.
    image_ref: str  # With the digest.
    behaviour: Behaviour
    state: ContainerState = ContainerState.CREATED
    started_at: str = ""
    started_ns: int = 0
    finished_at: str = ""
    finished_ns: int = 0
    exit_code: int = 0
    reason: str = ""
    message: str = ""
    log_tail: tuple[str, ...] | None = None  # The end of its log, once the kubelet has asked for it.
    lost_with: str = ""  # "node" or "runtime", if the container ended because that went down.
    spec: ContainerSpec | None = None
    environment: Mapping[str, str] | None = None  # The variables at creation; None until they are needed.
    received_sigterm: bool = False
    requests: int = 0  # The number of requests served.
    http_responses: int = 0  # Unlike `requests`, this includes the responses to probes.
    # Recent CPU usage of requests and programs, by second.
    cpu_milliseconds: dict[int, float] = {}
    held_bytes: int = 0  # Memory allocated by simulated programs.
    cached_bytes: int = 0  # Memory used by their files in a tmpfs.
    is_growing: bool = False  # Whether simulated programs use enough memory or disk to be monitored.
    main: MainProcess = msgspec.field(default_factory=MainProcess)
    is_operator: bool = False  # Whether its program is not simulated and has a dedicated ServiceAccount.
    workload: PythonWorkload | None = None  # Its program, if it is written in Python.
    is_live: bool = False  # Process 1 runs step by step, because its exit cannot be predicted.
    is_assumed_healthy: bool = False  # Its commands, probes and hooks are not run (`Profile.assumes_healthy`).
    ends: bool = False  # Whether it is expected to exit: in a Job, an init container or a hook.
    explains_empty_log: bool = False  # Whether to log a notice if its program is not simulated.
    skipped_code: SkippedCode | None = None  # The first code of the user's that process 1 does not run.
    programs: Callable[[], Programs] = dict  # Its programs that are connected to the simulation, such as etcdctl.
    calls: tuple[str, ...] = ()  # What it calls before an HTTP response, unless that response has `calls`.
    lacks: str = ""  # The Service that it needs and cannot reach.
    pod_limits: Mapping[str, str | float] = {}  # These apply where the container has no limit.

    @property
    def makes_calls(self) -> bool:
        """Whether any of its HTTP responses needs a call."""
        return bool(self.calls) or any(answer.calls for answer in self.behaviour.http)

    def limit(self, resource: str) -> int | None:
        """The container's limit, or else the Pod's, in millicores or bytes; None if there is no limit."""
        resources = self.spec.resources if self.spec is not None else None
        own = resources.limits.get(resource) if resources is not None else None
        quantity = own if own is not None else self.pod_limits.get(resource)
        if quantity is None:
            return None
        return (milli(quantity) if resource == "cpu" else value(quantity)) or None  # A limit of 0 means no limit.
