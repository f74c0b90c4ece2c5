"""Generated cases: other numbers of replicas, and other nodes that fail."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from random import Random

from kubesim.api.resources import DEPLOYMENTS
from kubesim.labs import Run, Step, Workload

from .components import start_components
from .deployment import active_pods, create_deployment, expect_available, names_of
from .nodes import expect_no_taints, power_off, power_on

NODES = ("node-1", "node-2", "node-3")
INITIAL_REPLICAS = 3
POWERED_OFF = "powered off"  # The key of `run.state` for the node that is down.
SHRINK_RUNS = 6


class Change(Step):
    """A step of this lab."""

    async def apply(self, run: Run) -> None:
        """Changes the cluster."""
        raise NotImplementedError


@dataclass(frozen=True)
class Scale(Change):
    """A user scales the Deployment."""

    replicas: int

    def __str__(self) -> str:
        return f"scale Deployment web to {self.replicas}"

    async def apply(self, run: Run) -> None:
        """Uses kubectl."""
        await run.kubectl(f"scale deployment web --replicas={self.replicas}")


@dataclass(frozen=True)
class DeletePods(Change):
    """A user deletes the first Pods of the list."""

    count: int

    def __str__(self) -> str:
        return f"delete {self.count} of the Pods"

    async def apply(self, run: Run) -> None:
        """Uses kubectl."""
        for pod in active_pods(run)[: self.count]:
            await run.kubectl(f"delete pod {names_of([pod])} --wait=false")


@dataclass(frozen=True)
class PowerOff(Change):
    """A node fails."""

    node: str

    def __str__(self) -> str:
        return f"power off {self.node}"

    async def apply(self, run: Run) -> None:
        """Only one node is down at a time."""
        if POWERED_OFF not in run.state:
            run.state[POWERED_OFF] = self.node
            await power_off(run, self.node)


@dataclass(frozen=True)
class PowerOn(Change):
    """The failed node comes back."""

    def __str__(self) -> str:
        return "power the node on again"

    async def apply(self, run: Run) -> None:
        """Does nothing if all nodes are up."""
        if POWERED_OFF in run.state:
            await power_on(run, run.state.pop(POWERED_OFF))


def scaling(random: Random) -> Iterator[Change]:
    """The Deployment grows and shrinks, and Pods are deleted."""
    for replicas in random.sample([1, 2, 4, 5, 7, 8], 2):
        yield Scale(replicas)
        yield DeletePods(random.randint(1, min(replicas, 2)))


def failure(random: Random) -> Iterator[Change]:
    """Another node than in the fixed example fails, and the Deployment is scaled while it is down."""
    before, after = random.sample([2, 4, 5, 7], 2)
    yield Scale(before)
    yield PowerOff(random.choice(["node-1", "node-3"]))
    yield Scale(after)


def recovery(random: Random) -> Iterator[Change]:
    """A node fails and comes back twice."""
    node = random.choice(NODES)
    for replicas in random.sample([2, 4, 5], 2):
        yield PowerOff(node)
        yield PowerOn()
        yield Scale(replicas)


async def run_case(labs: Sequence[str], run: Run, changes: Sequence[Change]) -> None:
    """Starts the solutions of `labs`, or all. After each change, the Deployment must become available again."""
    await start_components(run, *labs)
    await expect_no_taints(run)
    await create_deployment(run, INITIAL_REPLICAS)
    await expect_available(run, INITIAL_REPLICAS)
    for change in changes:
        await change.apply(run)
        await expect_available(run, run.objects(DEPLOYMENTS)[0]["spec"]["replicas"])


SCALING = Workload(scaling, partial(run_case, ("scheduler", "replicaset")), shrink_runs=SHRINK_RUNS)
FAILURE = Workload(failure, partial(run_case, ()), shrink_runs=SHRINK_RUNS)
RECOVERY = Workload(recovery, partial(run_case, ()), shrink_runs=SHRINK_RUNS)
