"""The last stage: a Deployment is scaled while the store and the API servers fail."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from random import Random

from kubesim.api.resources import PODS
from kubesim.labs import Run, Step

from .adapter import StoreClient

DEADLINE_SECONDS = 60
CRASH = "your store crashes"
DISCONNECT = "the watches are disconnected"
COMPACT = "the watches are disconnected and the history is compacted"
CRASH_BOTH = "your store and an API server crash"


@dataclass(frozen=True)
class Scale(Step):
    """A change of the Deployment during one of the faults above."""

    replicas: int
    fault: str

    def __str__(self) -> str:
        return f"scale Deployment web to {self.replicas} while {self.fault}"

    async def apply(self, run: Run) -> None:
        """Injects the fault, and waits for the Pods."""
        client: StoreClient = run.state["client"]
        disconnects = self.fault in (DISCONNECT, COMPACT)
        if disconnects:
            run.note_fault("disconnect the watches")
            client.disconnect_watches()
        await run.kubectl(f"scale deployment web --replicas={self.replicas}")
        if self.fault == COMPACT:
            run.note_fault("compact the history")
            client.store.compact(client.store.model.revision)
        if self.fault == CRASH_BOTH:
            run.cluster.faults.crash("apiserver-1")
        if disconnects:
            await run.wait(2)
            client.resume_watches()
        else:
            run.note_fault("crash my-store")
            await client.crash(3)
        if self.fault == CRASH_BOTH:
            run.cluster.faults.restart("apiserver-1")
        await expect_pods(run, self.replicas)


def generate(random: Random) -> Iterator[Scale]:
    """Three faults in any order."""
    for replicas in random.sample(range(1, 5), 3):
        yield Scale(replicas, random.choice([CRASH, DISCONNECT, COMPACT, CRASH_BOTH]))


async def run_case(run: Run, steps: Sequence[Scale]) -> None:
    """Creates the Deployment, and scales it."""
    await run.kubectl("create deployment web --image=nginx --replicas=0")
    for step in steps:
        await step.apply(run)


async def expect_pods(run: Run, count: int) -> None:
    """Waits until exactly `count` Pods exist, and all are Running."""

    def problem() -> str:
        phases = [pod["status"]["phase"] for pod in run.objects(PODS) if pod["metadata"]["namespace"] == "default"]
        return "" if phases == ["Running"] * count else f"the phases of the Pods are {phases}"

    await run.within(DEADLINE_SECONDS, "cluster-stuck", f"Deployment web has {count} running Pods", problem)
