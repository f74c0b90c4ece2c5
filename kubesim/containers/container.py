"""What is known of one start of one container: who it is, what it runs, and how far it has come.

Only the runtime of its machine changes it. Upstream: ContainerStatus in k8s.io/cri-api/pkg/apis/runtime/v1/api.proto.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum
from typing import Protocol

from kubesim.api.quantity import milli, value
from kubesim.api.views import Container as ContainerSpec
from kubesim.containers.behaviour import Behaviour
from kubesim.containers.entrypoint import Main
from kubesim.containers.http_message import HttpAnswer, HttpRequest


class WrittenProgram(Protocol):
    """What a container runs if its program is written in Python (see `kubesim.containers.workload`)."""

    def is_ready(self, seconds: float, /) -> bool:
        """Whether startup and readiness probes succeed."""
        ...

    def is_alive(self, seconds: float, /) -> bool:
        """Whether liveness probes succeed."""
        ...

    def usage(self, seconds: float, /) -> tuple[int, int]:
        """Thousandths of a core and bytes of memory."""
        ...

    def answer(self, request: HttpRequest, seconds: float, /) -> HttpAnswer | None:
        """What it answers to a request; None: what its behaviour or its image answers."""
        ...


class ContainerState(Enum):
    """Where a container is in its life."""

    CREATED = "created"
    RUNNING = "running"
    EXITED = "exited"


@dataclass(slots=True)
class Container:
    """One start of one container. Dates are RFC 3339; `finished_ns` counts virtual time, for back-offs."""

    id: str
    name: str
    pod_uid: str
    sandbox_id: str
    attempt: int  # 0 for the first; the restart count.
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
    spec: ContainerSpec | None = None
    environment: Mapping[str, str] | None = None  # What it was made with; None: it was not needed yet.
    requests: int = 0  # How many it has answered.
    cpu_milliseconds: dict[int, float] = field(default_factory=dict)  # By second, lately: for requests and programs.
    held_bytes: int = 0  # Memory that played programs hold …
    cached_bytes: int = 0  # … and that their files in a tmpfs take.
    is_growing: bool = False  # Whether played programs have taken memory or disk that is worth a look.
    main: Main = field(default_factory=Main)
    is_operator: bool = False  # Whether its program is not played and has a ServiceAccount of its own.
    workload: WrittenProgram | None = None  # Its program, if it is written in Python.
    is_live: bool = False  # Process 1 is run step by step, since its end depends on what it meets.
    ends: bool = False  # Whether it is meant to end: in a Job, an init container or a hook.
    explains_empty_log: bool = False  # Whether its log says so if its program is not simulated.
    lacks: str = ""  # The Service that it needs and cannot reach.
    pod_limits: Mapping[str, str | float] = field(default_factory=dict)  # Hold where it has no limit of its own.

    def limit(self, resource: str) -> int | None:
        """Its limit, or that of its Pod: thousandths of a core, or bytes; None: as much as there is."""
        resources = self.spec.resources if self.spec is not None else None
        own = resources.limits.get(resource) if resources is not None else None
        quantity = own if own is not None else self.pod_limits.get(resource)
        if quantity is None:
            return None
        return (milli(quantity) if resource == "cpu" else value(quantity)) or None  # A limit of 0 is none.
