"""The kernel's OOM killer, which acts when a node runs out of memory between two eviction checks.

It kills the process with the highest score: its share of the node's memory plus the `oom_score_adj` that the kubelet
has set. The simulation predicts memory usage a few seconds ahead, and only while memory could run out.

Upstream: pkg/kubelet/oom, and the kernel's mm/oom_kill.c.
"""

import asyncio
from collections.abc import Callable, Iterable

from kubesim.api.quantity import BINARY_SI, format_quantity
from kubesim.kubelet.decisions import KubeletDecisions
from kubesim.kubelet.eviction.pod_usage import (
    oom_score_adjustment,
    system_memory,
)
from kubesim.kubelet.pod_state import PodState
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Container
from kubesim.sim import NANOSECONDS_PER_SECOND, Effect, Rule, Simulation, because

AHEAD_SECONDS = 10
OOM_KILLED = "OOMKilled"
EXIT_CODE_KILLED = 137


class OomKiller:
    """The OOM killer of one machine with `capacity` bytes of memory."""

    def __init__(
        self,
        sim: Simulation,
        runtime: ContainerRuntime,
        capacity: int,
        pods: Callable[[], Iterable[PodState]],
        warn: Callable[[str, str], None],
        decisions: KubeletDecisions,
    ) -> None:
        self._decisions = decisions
        self._sim = sim
        self._runtime = runtime
        self._capacity = capacity
        self._pods = pods
        self._warn = warn
        self._timer: asyncio.TimerHandle | None = None

    def stop(self) -> None:
        """Cancels the timer."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def predict_oom(self) -> None:
        """Sets a timer for the first of the next few seconds in which the node runs out of memory, if any."""
        self.stop()
        now_ns = self._sim.clock.now_ns()
        running = [container for _, container in self._running()]
        free = self._capacity - system_memory(self._capacity)
        for seconds in range(AHEAD_SECONDS + 1):
            when_ns = now_ns + seconds * NANOSECONDS_PER_SECOND
            if sum(self._runtime.memory_at(container, when_ns) for container in running) > free:
                self._timer = self._sim.loop.call_at_ns(when_ns, self._kill_one)
                return

    def _running(self) -> list[tuple[PodState, Container]]:
        return [(pod, each) for pod in self._pods() for each in self._runtime.pod_status(pod.uid).running()]

    def _kill_one(self) -> None:
        self._timer = None
        now_ns = self._sim.clock.now_ns()
        capacity = self._capacity
        running = self._running()
        if sum(self._runtime.memory_at(each, now_ns) for _, each in running) <= capacity - system_memory(capacity):
            self.predict_oom()  # Memory was freed since the prediction, but it may still run out.
            return

        def score(found: tuple[PodState, Container]) -> int:
            pod, container = found
            return (
                self._runtime.memory_at(container, now_ns)
                + oom_score_adjustment(pod, container.name, capacity) * capacity // 1000
            )

        pod, victim = max(running, key=score)
        pod.kills[victim.name] = (victim.id, "was OOMKilled because its node ran out of memory")
        decision = NODE_OUT_OF_MEMORY(
            part=victim.name,
            node=pod.spec.node_name,
            used=format_quantity((self._runtime.memory_at(victim, now_ns) >> 20 << 20) * 1000, BINARY_SI),
            adjustment=oom_score_adjustment(pod, victim.name, capacity),
        )
        process, pid = process_of(victim)
        with because("the kernel is out of memory"), self._decisions.record(pod, decision):
            self._warn("SystemOOM", f"System OOM encountered, victim process: {process}, pid: {pid}")
            self._runtime.kill(victim, EXIT_CODE_KILLED, OOM_KILLED)
        self.predict_oom()


NODE_OUT_OF_MEMORY = Rule(
    "kubelet.stop.node-out-of-memory",
    Effect.ACTS,
    brief="the node ran out of memory: container {part} is OOMKilled",
    text="{node} ran out of memory before the kubelet could evict a Pod, so the kernel killed container {part} of Pod "
    "{name}. It had the highest OOM score, with {used} in use and an oom_score_adj of {adjustment}.",
    remedy="Set memory limits on the node's Pods. A higher memory request lowers a container's oom_score_adj.",
    controlled_by="spec.containers[].resources",
)


def process_of(container: Container) -> tuple[str, int]:
    """The name and host PID of a container's main process."""
    argv = (*container.spec.command, *container.spec.args) if container.spec is not None else ()
    name = argv[0] if argv else container.image.rpartition("/")[2].partition(":")[0]
    return name.rpartition("/")[2][:15], 1000 + int(container.id[:4], 16)
