"""The `packet` step: opens connections from a Pod, a node or an external client, and reports the results."""

from __future__ import annotations

from typing import TYPE_CHECKING, Self

from pydantic import Field, model_validator

from kubesim.cluster import NotReachedError, SimCluster
from kubesim.lessons.scenario.model import Model

if TYPE_CHECKING:
    from kubesim.history.packet import PacketTrace


class PacketStep(Model):
    """Test connections. They run one after another, take no virtual time and have no side effects."""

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
    from kubesim.history.packet import trace_packet  # Most scenarios send none.

    traces = [await trace_packet(cluster, step.from_, step.to, step.namespace) for _ in range(step.times)]
    said = f"{step.from_} → {step.to}: {summary(traces)}"
    answered = sum(trace.arrived for trace in traces)
    if step.answered is not None and answered != step.answered:
        raise NotReachedError(f"{said}; {step.answered} of {step.times} should have been answered, not {answered}")
    return said


def summary(traces: list[PacketTrace]) -> str:
    """The verdict of a single trace, or the count of each verdict."""
    counts: dict[str, int] = {}
    for trace in traces:
        counts[trace.verdict] = counts.get(trace.verdict, 0) + 1
    if len(traces) == 1:
        return traces[0].verdict
    ordered = sorted(counts.items(), key=lambda each: -each[1])
    return "; ".join(f"{'once' if count == 1 else f'{count} times'} {verdict}" for verdict, count in ordered)
