"""The `packet` step: opens connections from a Pod, a node or an external client, and reports the results."""

from http import HTTPStatus
from typing import TYPE_CHECKING, Self

import msgspec
from pydantic import Field, model_validator

from kubesim.api.traffic import CLIENT_REQUEST, LOST, LazyPaths
from kubesim.cluster import NotReachedError, SimCluster
from kubesim.scenario.spec.model import Model
from kubesim.sim import Trace

if TYPE_CHECKING:
    from kubesim.why.network.packet import PacketTrace

RECORDED_MAX = 10
TIMED_OUT = "timed out"
NO_NAME = "name not found"
FAILURES = {LOST: TIMED_OUT, "unresolved": NO_NAME}


class PacketStep(Model):
    """Test connections. They run one after another, take no virtual time and have no side effects.

    The network needs a moment to apply a command's change, so test it in a later step, with `after: 2s`.
    """

    from_: str = Field(alias="from", description="A Pod (NAME or NAMESPACE/NAME), a node, or `outside`.")
    to: str = Field(description="A Service, pod/NAME, a node, a name or an address, optionally with :PORT.")
    namespace: str = Field("default", description="The namespace of Pods and Services named without one.")
    times: int = Field(1, ge=1, le=1000, description="The number of connections.")
    answered: int | None = Field(None, ge=0, description="How many must get a response; default: any.")

    @model_validator(mode="after")
    def _possible(self) -> Self:
        if self.answered is not None and self.answered > self.times:
            raise ValueError(f"no more than {self.times} can be answered")
        return self


async def send(cluster: SimCluster, step: PacketStep) -> str:
    """Sends the requests and summarizes the results.

    Raises NotReachedError if the number of responses is not the expected one, and ValueError if the sender or the
    target does not exist.
    """
    from kubesim.why.network.packet import trace_packet  # Most scenarios send none.

    paths: list[LazyPaths] = [[] for _ in range(step.times)]
    traces = [await trace_packet(cluster, step.from_, step.to, step.namespace, paths=each) for each in paths]
    _record(cluster.sim.trace, step, traces, paths)
    said = f"{step.from_} → {step.to}: {summary(traces)}"
    answered = sum(trace.arrived for trace in traces)
    if step.answered is not None and answered != step.answered:
        raise NotReachedError(f"{said}; {step.answered} of {step.times} should have been answered, not {answered}")
    return said


def _record(trace: Trace, step: PacketStep, packets: list[PacketTrace], paths: list[LazyPaths]) -> None:
    if CLIENT_REQUEST not in trace.details:
        return
    for number, packet in enumerate(packets[:RECORDED_MAX], 1):
        http_error = f"HTTP {packet.code}" if packet.code >= HTTPStatus.BAD_REQUEST else ""
        failure = http_error if packet.arrived else FAILURES.get(packet.outcome, packet.outcome)
        pod = packet.pod and f"Pod {packet.pod}"
        hops = hops_field(paths[number - 1])
        trace.emit(
            CLIENT_REQUEST, client=step.from_, to=short_url(step.to), pod=pod, failure=failure, number=number, **hops
        )


def hops_field(paths: LazyPaths, waited_seconds: float = 0.0) -> dict[str, object]:
    """The field `hops` of a request's record, if the network has reported its path."""
    if not paths:
        return {}
    path = paths[-1]()
    if waited_seconds:
        path = msgspec.structs.replace(path, waited_seconds=waited_seconds)
    return {"hops": msgspec.to_builtins(path)}


def short_url(url: str) -> str:
    """`web` for `http://web/`."""
    return url.removeprefix("http://").removesuffix("/")


def summary(traces: list[PacketTrace]) -> str:
    """The verdict of a single trace, or the count of each verdict."""
    counts: dict[str, int] = {}
    for trace in traces:
        counts[trace.verdict] = counts.get(trace.verdict, 0) + 1
    if len(traces) == 1:
        return traces[0].verdict
    ordered = sorted(counts.items(), key=lambda each: -each[1])
    return "; ".join(f"{'once' if count == 1 else f'{count} times'} {verdict}" for verdict, count in ordered)
