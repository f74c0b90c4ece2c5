"""The disruptions of an application: a rollout, a drain and a node crash.

They use kubectl and the fault injector exactly as the steps of a scenario do, so that a scenario can replay them.
"""

import math
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from copy import copy

import msgspec

from kubesim.api.errors import ApiError, NotFoundError, TooManyRequestsError
from kubesim.api.session import Session
from kubesim.api.wire import Request, Response, WatchStream
from kubesim.client.client import Client
from kubesim.cluster import SimCluster
from kubesim.kubectl import KubectlError
from kubesim.sim import Tasks
from kubesim.testing.applications.model.workloads import Workload


class Blocked(msgspec.Struct, frozen=True):
    """A rejected eviction. `seconds` is when it finally succeeded, or None if it never did."""

    pod: str
    message: str
    seconds: float | None


class Drain(msgspec.Struct, frozen=True):
    """The result of a drain. `error` is the message with which kubectl failed, or ""."""

    blocked: tuple[Blocked, ...]
    error: str


def rollout_command(workload: Workload) -> str:
    """The kubectl command that replaces the Pods of a workload, as any change of its Pod template would."""
    return f"rollout restart {workload.kind.lower()}/{workload.name} -n {workload.namespace}"


def drain_command(node: str, timeout_seconds: float) -> str:
    """The kubectl command that drains a node."""
    timeout = max(1, math.ceil(timeout_seconds))  # 0 would mean no timeout.
    return f"drain {node} --ignore-daemonsets --delete-emptydir-data --force --timeout={timeout}s"


async def drain_nodes(cluster: SimCluster, nodes: Sequence[str], timeout_seconds: float) -> Drain:
    """Drains nodes at the same time, and returns when their Pods are gone or kubectl has failed. They stay cordoned."""
    evictions = EvictionLog(cluster)
    kubectl = copy(cluster.kubectl)  # That of a test adds its commands to the counterexample.
    kubectl.client = Client(evictions, cluster.client.name, cluster.client.credential)
    errors: list[str] = []

    async def drain(node: str) -> None:
        try:
            await kubectl.run(drain_command(node, timeout_seconds))
        except (ApiError, KubectlError) as error:
            errors.append(str(error))

    if len(nodes) > 1:  # Otherwise an evicted Pod could move to a node that is about to be drained.
        await kubectl.run(f"cordon {' '.join(nodes)}")
    async with Tasks("drains") as tasks:
        for task in [tasks.spawn(drain(node), node) for node in nodes]:
            await task
    return Drain(evictions.blocked(), next(iter(errors), ""))


@contextmanager
def crashed(cluster: SimCluster, nodes: Sequence[str]) -> Iterator[None]:
    """Powers nodes off without notifying the control plane, and powers them on again after the block."""
    for node in nodes:
        cluster.faults.crash(node)
    yield
    for node in nodes:
        cluster.faults.restart(node)


class EvictionLog:
    """A transport to the API server that records which evictions are rejected, and when they succeed."""

    def __init__(self, cluster: SimCluster) -> None:
        self._transport = cluster.client.transport
        self._clock = cluster.sim.clock
        self._began = self._clock.now()
        self._rejections: dict[str, str] = {}
        self._evicted_after: dict[str, float] = {}

    def blocked(self) -> tuple[Blocked, ...]:
        """The Pods whose eviction was rejected at least once, each with the first message."""
        return tuple(Blocked(pod, message, self._evicted_after.get(pod)) for pod, message in self._rejections.items())

    async def request(self, request: Request) -> Response:
        """Sends a request."""
        if request.subresource != "eviction":
            return await self._transport.request(request)
        pod = f"{request.namespace}/{request.name}"
        seconds = round(self._clock.now() - self._began, 3)
        try:
            response = await self._transport.request(request)
        except NotFoundError:
            self._evicted_after[pod] = seconds
            raise
        except ApiError as error:
            self._rejections.setdefault(pod, _rejection_message(error))
            raise
        self._evicted_after[pod] = seconds
        return response

    async def watch(self, request: Request) -> WatchStream:
        """Starts a watch."""
        return await self._transport.watch(request)

    async def connect(self, request: Request) -> Session:
        """Opens a stream."""
        return await self._transport.connect(request)


def _rejection_message(error: ApiError) -> str:
    causes = (error.details or {}).get("causes") if isinstance(error, TooManyRequestsError) else None
    return " ".join([error.message, *(str(each.get("message", "")) for each in causes or ())])
