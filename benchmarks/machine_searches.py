"""The CPU time of a state machine's whole search, summed over five seeds: for three false machines, and a true one.

A false machine's time includes shrinking, and saving the counterexample.
"""

import re
import sys
from contextlib import chdir, redirect_stdout
from tempfile import TemporaryDirectory
from typing import Any, ClassVar

from hypothesis import seed, settings
from hypothesis import strategies as st
from hypothesis.stateful import initialize, invariant, rule

from benchmarks.measure import Figure, cpu_seconds
from kubesim.testing import ClusterMachine

SEEDS = range(1, 6)
NODES = st.sampled_from(("node-1", "node-2"))
STEP = re.compile(r"^state\.(?!deploy|teardown|holds)\w+\(", re.MULTILINE)


def false_machines() -> list[Figure]:
    """Machines that fail after several steps: with simple arguments, with a list, and only in a race."""
    return [figure for machine in (Placement, Outage, Removal) for figure in measure(machine, is_true=False)]


def true_machine() -> list[Figure]:
    """A machine with the default settings that passes both searches."""
    return measure(Ordinals, is_true=True)


def measure(machine: type[ClusterMachine], *, is_true: bool) -> list[Figure]:
    with TemporaryDirectory() as directory, chdir(directory), redirect_stdout(sys.stderr):
        search(WarmUp, 0)
        started = cpu_seconds()
        lengths = [search(machine, number) for number in SEEDS]
        seconds = cpu_seconds() - started
    name = machine.__name__
    refuted = [length for length in lengths if length is not None]
    if bool(refuted) == is_true:
        raise SystemExit(f"{name} was refuted with {len(refuted)} seeds")
    time = Figure(f"{name}: {len(SEEDS)} searches", seconds, "CPU s", note=f"{len(refuted)} refuted")
    if is_true:
        return [time]
    return [time, Figure(f"{name}: a counterexample", sum(refuted) / len(refuted), "steps", note=str(lengths))]


def search(machine: type[ClusterMachine], number: int) -> int | None:
    """The number of steps of the counterexample, if there is one."""
    seeded: Any = seed(number)(type(machine.__name__, (machine,), {"__module__": __name__}))
    seeded.TestCase.settings = settings(machine.TestCase.settings, database=None)
    try:
        seeded.TestCase().runTest()
    except AssertionError as error:
        return len(STEP.findall("\n".join(error.__notes__)))
    return None


class Shop(ClusterMachine):
    options: ClassVar = {"nodes": 2}

    @initialize()
    def deploy(self) -> None:
        assert self.kubectl("create deployment shop --image=nginx:1.27 --replicas=2")
        self.wait(15)

    @rule(seconds=st.integers(0, 20))
    def pass_time(self, seconds: int) -> None:
        self.wait(seconds)


@settings(stateful_step_count=1)
class WarmUp(Shop):
    """Fails at once. It imports what a search needs, and lets Hypothesis parse those modules for constants."""

    def finish(self) -> None:
        assert not self.cluster.pods()


class Placement(Shop):
    @rule(node=NODES)
    def cordon(self, node: str) -> None:
        assert self.kubectl(f"cordon {node}")

    @rule(node=NODES)
    def uncordon(self, node: str) -> None:
        assert self.kubectl(f"uncordon {node}")

    @rule(replicas=st.integers(1, 5))
    def scale(self, replicas: int) -> None:
        assert self.kubectl(f"scale deployment/shop --replicas={replicas}")

    @invariant()
    def holds(self) -> None:
        """At most one Pod waits for a node."""
        assert sum(not pod.object["spec"].get("nodeName") for pod in self.cluster.pods()) <= 1


@settings(stateful_step_count=20)
class Outage(Shop):
    @rule(nodes=st.lists(NODES, unique=True))
    def cut_off(self, nodes: list[str]) -> None:
        for node in nodes:
            self.fault("partition", node, "control-plane")

    @rule(version=st.integers(0, 9))
    def annotate(self, version: int) -> None:
        assert self.kubectl(f"annotate deployment/shop version={version} --overwrite")

    @invariant()
    def holds(self) -> None:
        """One Pod is ready."""
        assert self.cluster.count("pods", ready=True) >= 1


@settings(stateful_step_count=6)
class Removal(Shop):
    @rule(index=st.integers(0, 1))
    def replace_pod(self, index: int) -> None:
        """Scaling down removes the Pod with the lowest deletion cost."""
        victim = self.cluster.pods()[index].name
        assert self.kubectl(f"annotate pod {victim} controller.kubernetes.io/pod-deletion-cost=-1")
        assert self.kubectl("scale deployment/shop --replicas=1")
        self.wait(10)
        assert victim not in [pod.name for pod in self.cluster.pods()]
        assert self.kubectl("scale deployment/shop --replicas=2")
        self.wait(15)


class Ordinals(ClusterMachine):
    options: ClassVar = {"nodes": 2}

    @initialize()
    def deploy(self) -> None:
        labels = {"app": "queue"}
        template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "queue", "image": "nginx:1.27"}]}}
        spec = {"serviceName": "queue", "selector": {"matchLabels": labels}, "template": template}
        assert self.apply({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "queue"}, "spec": spec})

    @rule(replicas=st.integers(0, 3))
    def scale(self, replicas: int) -> None:
        assert self.kubectl(f"scale statefulset/queue --replicas={replicas}")

    @rule(node=NODES, tier=st.sampled_from(("fast", "slow")))
    def label(self, node: str, tier: str) -> None:
        assert self.kubectl(f"label node {node} tier={tier} --overwrite")

    @rule(ordinal=st.integers(0, 2))
    def delete_pod(self, ordinal: int) -> None:
        assert self.kubectl(f"delete pod queue-{ordinal} --ignore-not-found --wait=false")

    @rule(seconds=st.integers(0, 10))
    def pass_time(self, seconds: int) -> None:
        self.wait(seconds)

    @invariant()
    def holds(self) -> None:
        """Each Pod has one of three names."""
        assert {pod.name for pod in self.cluster.pods()} <= {"queue-0", "queue-1", "queue-2"}
