"""The eviction manager: looks every 10 s whether the node has enough memory, disk and processes, and acts if not.

It evicts one Pod at a time, waits until it is gone, and looks again at once. For disk it first removes images that
nothing runs from. Pods that write more than they may (emptyDir sizeLimit, limits of ephemeral-storage) go whatever the
node has left. Looking is only worth while when something could run out: as long as even the peaks of all containers fit
(`Risk`), there is no timer. The moments are those of a loop that began with the kubelet.

When memory runs out between two looks, the kernel kills the process with the highest score (`NodeMemory`): its share of
the memory, plus the oom_score_adj that the kubelet has set. The simulation looks ahead a few seconds at a time, and
only while memory could run out.

Upstream: pkg/kubelet/eviction/{eviction_manager,helpers}.go, pkg/kubelet/oom, the kernel's mm/oom_kill.c. Left out:
swap, a file system of its own for images, notification by the kernel (off by default), thresholds of processes per Pod.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Sequence

from kubesim.api.quantity import BINARY_SI, canonical_resource, format_quantity, value
from kubesim.api.views import Container as ContainerSpec
from kubesim.api.views import PodSpec
from kubesim.kubelet.node_config import NodeConfig
from kubesim.kubelet.pod_state import PodEvents, PodState, Stage, qos_class
from kubesim.kubelet.pod_usage import (
    BYTES_PER_FILE,
    BYTES_PER_INODE,
    SYSTEM_PROCESSES,
    PodUsage,
    container_amount,
    has_local_limit,
    is_critical,
    main_containers,
    oom_score_adjustment,
    pod_usage,
    ranked,
    system_memory,
)
from kubesim.kubelet.thresholds import (
    ALLOCATABLE_MEMORY,
    IMAGEFS,
    IMAGEFS_INODES,
    MEMORY,
    NODEFS,
    NODEFS_INODES,
    PIDS,
    Observation,
    Observations,
    Pressure,
    Threshold,
    by_eviction_priority,
)
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Container, ContainerState, CriError, Peak
from kubesim.sim import NANOSECONDS_PER_SECOND, Simulation, because

INTERVAL_NS = 10_000_000_000
CLEANUP_POLL_NS = 1_000_000_000
CLEANUP_NS_MAX = 30_000_000_000
HARD_GRACE_SECONDS = 1.0
TERMINATION_BY_KUBELET = "TerminationByKubelet"
MEMORY_PRESSURE_TAINT = "node.kubernetes.io/memory-pressure"

Kill = Callable[[PodState, tuple[str, str], float, str], None]
EVICTED = "Evicted"
AHEAD_SECONDS = 10
OOM_KILLED = "OOMKilled"
EXIT_CODE_KILLED = 137


class EvictionManager:
    """Watches over one node. `kill(pod, (reason, message), grace, disruption)` ends a Pod for good."""

    def __init__(
        self, sim: Simulation, runtime: ContainerRuntime, node: NodeConfig, events: PodEvents,
        pods: Callable[[], Iterable[PodState]], kill: Kill, say: Callable[[str, str], None],
        on_change: Callable[[], None], free_images: Callable[[int], int],
    ) -> None:  # fmt: skip
        self._sim = sim
        self._runtime = runtime
        self._node = node
        self._events = events
        self._pods = pods
        self._kill = kill
        self._say = say  # A warning about the node.
        self._on_change = on_change  # The node has other conditions now.
        self._free_images = free_images  # Removes unused images until so many bytes are free.
        capacity = node.capacity
        self._memory = value(capacity["memory"])
        self._disk = value(capacity.get("ephemeral-storage", "0"))
        configuration = node.configuration
        reserved = (configuration.kube_reserved, configuration.system_reserved)
        self._of_pods = self._memory - sum(value(each.get("memory", "0")) for each in reserved)
        self._pressure = Pressure(configuration)
        self._risk = Risk(
            runtime, self._memory, self._of_pods, self._disk, configuration.pid_max, self._pressure.thresholds
        )
        self._oom = NodeMemory(sim, runtime, self._memory, pods, say)
        self._began_ns = sim.clock.now_ns()
        self._timer: asyncio.TimerHandle | None = None
        self._victim: PodState | None = None
        self._victim_until_ns = 0
        self._unsubscribe: Callable[[], None] = lambda: None

    @property
    def conditions(self) -> tuple[str, ...]:
        """The node conditions of pressure that hold now."""
        return self._pressure.conditions

    # -- when to look -----------------------------------------------------------------------------------

    def start(self) -> None:
        """Watches from now on."""
        for uid in self._runtime.pods():
            for container in self._runtime.pod_status(uid).running():
                self._risk.add(container)
        self._unsubscribe = self._runtime.subscribe(self._changed)
        self._runtime.on_growth = self._grown
        self._look_later()

    def stop(self) -> None:
        """The kubelet ends."""
        self._unsubscribe()
        self._runtime.on_growth = lambda _: None
        self._oom.stop()
        if self._timer is not None:
            self._timer.cancel()

    def _changed(self, _pod_uid: str, container: Container) -> None:
        if container.state is ContainerState.RUNNING:
            self._risk.add(container)
            self._look_later()
            if self._risk.of_memory:
                self._oom.look_ahead()
        else:
            self._risk.remove(container)

    def _grown(self, container: Container) -> None:
        """A program has taken memory or disk that its behaviour did not foretell."""
        self._risk.remove(container)
        self._risk.add(container)
        if self._is_risky():
            self._changed(container.pod_uid, container)

    def _look_later(self) -> None:
        """At the next turn of the loop, if there is anything to look for."""
        if self._timer is not None or not (self._pressure.is_active or self._is_risky()):
            return
        now_ns = self._sim.clock.now_ns()
        wait_ns = INTERVAL_NS - (now_ns - self._began_ns) % INTERVAL_NS
        self._timer = self._sim.loop.call_at_ns(now_ns + wait_ns, self._look)

    def _is_risky(self) -> bool:
        return self._risk.is_any(system_memory(self._memory), self._runtime.disk.used_bytes(), SYSTEM_PROCESSES)

    def _look(self) -> None:
        self._timer = None
        now_ns = self._sim.clock.now_ns()
        victim = self._victim
        if victim is not None:
            if victim.stage is not Stage.FINISHED and not victim.gone and now_ns < self._victim_until_ns:
                self._timer = self._sim.loop.call_at_ns(now_ns + CLEANUP_POLL_NS, self._look)
                return
            self._victim = None
        with because(f"timer kubelet/eviction {self._node.name}"):
            self._victim = self._synchronize(now_ns)
        if self._victim is not None:
            self._victim_until_ns = now_ns + CLEANUP_NS_MAX
            self._timer = self._sim.loop.call_at_ns(now_ns + CLEANUP_POLL_NS, self._look)
        elif victim is not None:
            self._began_ns = now_ns  # The loop sleeps only when no Pod was evicted.
        self._look_later()
        if self._risk.of_memory:
            self._oom.look_ahead()

    # -- looking ----------------------------------------------------------------------------------------

    def _synchronize(self, now_ns: int) -> PodState | None:
        """Checks the thresholds once. Returns the evicted Pod, if any."""
        active = [pod for pod in self._pods() if pod.stage in (Stage.SYNC, Stage.TERMINATING) and not pod.rejection]
        usage = {pod: pod_usage(self._runtime, pod) for pod in active}
        seen = self._observe(usage)
        before = self.conditions
        thresholds = self._pressure.update(seen, now_ns)
        if self.conditions != before:
            self._on_change()
        candidates = [pod for pod in active if pod.stage is Stage.SYNC and pod.failure is None]
        if (over := self._evict_for_local_storage(candidates, usage)) is not None:
            return over
        if not thresholds:
            return None
        thresholds = by_eviction_priority(thresholds)
        worst = thresholds[0]
        self._say("EvictionThresholdMet", f"Attempting to reclaim {worst.resource}")
        if worst.resource in ("ephemeral-storage", "inodes") and self._remove_images(worst, usage):
            return None
        for pod in ranked(candidates, usage, worst.resource):
            if not is_critical(pod):
                message = eviction_message(worst.resource, pod.stored.name, pod.spec, usage[pod], thresholds, seen)
                self._evict(pod, message, self._grace_seconds(pod, worst), message)
                return pod
        return None

    def _observe(self, usage: dict[PodState, PodUsage]) -> dict[str, Observation]:
        pods_memory = sum(each.memory for each in usage.values())
        written = sum(each.disk for each in usage.values())
        memory = Observation(max(0, self._memory - system_memory(self._memory) - pods_memory), self._memory)
        pid_max = self._node.configuration.pid_max
        processes = SYSTEM_PROCESSES + sum(each.processes for each in usage.values())
        found = {
            MEMORY: memory,
            ALLOCATABLE_MEMORY: Observation(max(0, self._of_pods - pods_memory), self._of_pods),
            PIDS: Observation(max(0, pid_max - processes), pid_max),
        }
        if self._of_pods >= self._memory:
            del found[ALLOCATABLE_MEMORY]  # Nothing is reserved: what the node has left says it all.
        if self._disk:
            self._runtime.disk.container_bytes = written
            disk = Observation(self._runtime.disk.available_bytes(), self._disk)
            inodes = self._disk // BYTES_PER_INODE
            free = Observation(max(0, inodes - written // BYTES_PER_FILE), inodes)
            found |= {NODEFS: disk, IMAGEFS: disk, NODEFS_INODES: free, IMAGEFS_INODES: free}
        return found

    def _remove_images(self, threshold: Threshold, usage: dict[PodState, PodUsage]) -> bool:
        """Removes every image that no container is made of; whether that is enough."""
        try:
            self._free_images(self._disk)
        except CriError:
            return False
        seen = self._observe(usage)
        return not threshold.is_met(seen[threshold.signal], with_reclaim=True)

    # -- evicting ---------------------------------------------------------------------------------------

    def _evict_for_local_storage(self, pods: list[PodState], usage: dict[PodState, PodUsage]) -> PodState | None:
        """Pods that have written more than they may. Returns the last one that was evicted."""
        found = None
        for pod in pods:
            if has_local_limit(pod.spec) and usage[pod].disk and not is_critical(pod):
                message = local_storage_message(pod.spec, usage[pod])
                if message:
                    self._evict(pod, message, HARD_GRACE_SECONDS, "")
                    found = pod
        return found

    def _evict(self, pod: PodState, message: str, grace_seconds: float, disruption: str) -> None:
        self._events.warning(pod, "", EVICTED, message)
        self._kill(pod, (EVICTED, message), grace_seconds, disruption)

    def _grace_seconds(self, pod: PodState, threshold: Threshold) -> float:
        if threshold.is_hard:
            return HARD_GRACE_SECONDS
        longest = float(self._node.configuration.eviction_max_pod_grace_period)
        own = pod.spec.termination_grace_period_seconds
        return longest if own is None else min(longest, float(own))

    # -- letting Pods in --------------------------------------------------------------------------------

    def admit(self, pod: PodState) -> tuple[str, str] | None:
        """None, or reason and message why a node under pressure does not take a Pod."""
        conditions = self.conditions
        if not conditions or is_critical(pod):
            return None
        if conditions == ("MemoryPressure",):
            if qos_class(pod.spec) != "BestEffort":
                return None
            if any(_tolerates(each.key, each.operator, each.effect) for each in pod.spec.tolerations):
                return None
        return EVICTED, f"Pod was rejected: The node had condition: [{' '.join(conditions)}]. "


def _tolerates(key: str, operator: str, effect: str) -> bool:
    """Whether such a toleration is for memory pressure."""
    if effect not in ("", "NoSchedule"):
        return False
    return key == MEMORY_PRESSURE_TAINT or (not key and operator == "Exists")


def binary(amount: int) -> str:
    """Bytes as Go prints a quantity of format BinarySI."""
    return format_quantity(amount * 1000, BINARY_SI)


def eviction_message(
    resource: str, name: str, spec: PodSpec, usage: PodUsage, thresholds: Sequence[Threshold],
    observations: Observations,
) -> str:  # fmt: skip
    """Why the Pod `name` is evicted: what ran out, and which of its containers use more than they asked for."""
    message = f"The node was low on resource: {resource}. "
    threshold = next((each for each in thresholds if each.resource == resource), None)
    if threshold is not None:
        seen = observations[threshold.signal]
        wanted = threshold.amount if not threshold.amount.endswith("%") else binary(threshold.quantity(seen.capacity))
        available = binary(seen.available) if resource not in ("inodes", "pids") else str(seen.available)
        message += f"Threshold quantity: {wanted}, available: {available}. "
    whole = spec.resources.requests.get(resource) if resource == "memory" and spec.resources else None
    if whole is not None:
        message += f"Pod {name} was using {binary(usage.memory)}, request is {canonical_resource(whole)}, "
        message += f"has larger consumption of {resource}. "
    known = {each.name: each for each in main_containers(spec)}
    for used in usage.containers:
        amount = {"memory": used.memory, "ephemeral-storage": 0 if used.volume else used.disk}.get(resource)
        container = known.get(used.name)
        if amount is None or container is None or amount <= (container_amount(container, "requests", resource) or 0):
            continue
        message += (
            f"Container {used.name} was using {binary(amount)}, request is {_request(container, resource)}, "
            f"has larger consumption of {resource}. "
        )
    return message


def _request(container: ContainerSpec, resource: str) -> str:
    requests = container.resources.requests if container.resources else {}
    return canonical_resource(requests[resource]) if resource in requests else "0"


def local_storage_message(spec: PodSpec, usage: PodUsage) -> str:
    """Why a Pod is evicted for exceeding its own limit of local storage; "" if it is within it."""
    written: dict[str, int] = {}
    for used in usage.containers:
        written[used.volume] = written.get(used.volume, 0) + used.disk
    for volume in spec.volumes:
        limit = (volume.empty_dir or {}).get("sizeLimit")
        if limit is not None and _bytes(limit) and written.get(volume.name, 0) > _bytes(limit):
            return f'Usage of EmptyDir volume "{volume.name}" exceeds the limit "{canonical_resource(limit)}". '
    containers = main_containers(spec)
    limits = [container_amount(each, "limits", "ephemeral-storage") for each in containers]
    total = sum(limit or 0 for limit in limits)
    if any(limit is not None for limit in limits) and usage.disk > total:
        return f"Pod ephemeral local storage usage exceeds the total limit of containers {binary(total)}. "
    for container, limit in zip(containers, limits, strict=True):
        own = sum(each.disk for each in usage.containers if each.name == container.name and not each.volume)
        if limit is not None and own > limit:
            text = canonical_resource((container.resources.limits if container.resources else {})["ephemeral-storage"])
            return f'Container {container.name} exceeded its local ephemeral storage limit "{text}". '
    return ""


def _bytes(quantity: str | int) -> int:
    return value(quantity)


class Risk:
    """The peaks of the running containers of a node with so much memory (and so much of it for Pods), disk …."""

    def __init__(
        self, runtime: ContainerRuntime, memory: int, of_pods: int, disk: int, processes: int,
        thresholds: Sequence[Threshold],
    ) -> None:  # fmt: skip
        self._runtime = runtime
        kept = _most(thresholds, ("memory",), memory)
        self._memory = memory - kept
        self._of_pods = of_pods - kept
        self._disk = disk - _most(thresholds, ("ephemeral-storage", "inodes"), disk) if disk else 0
        self._processes = processes - _most(thresholds, ("pids",), processes)
        self._peaks: dict[str, Peak] = {}
        self._sums = [0, 0, 0]
        self._unbounded = [0, 0, 0]
        self._writers = 0
        self.of_memory = False

    def add(self, container: Container) -> None:
        """Adds the peaks of a container that has started."""
        if container.id not in self._peaks:
            peak = self._peaks[container.id] = self._runtime.container_peak(container)
            self._count(peak, 1)

    def remove(self, container: Container) -> None:
        """Subtracts the peaks of a container that has ended."""
        peak = self._peaks.pop(container.id, None)
        if peak is not None:
            self._count(peak, -1)

    def is_any(self, system_memory: int, disk_used: int, system_processes: int) -> bool:
        """Whether something could run out, if all used their most at once."""
        self.of_memory = bool(self._unbounded[0]) or (self._sums[0] > min(self._of_pods, self._memory - system_memory))
        return (
            self.of_memory
            or self._writers > 0
            or bool(self._disk and self._sums[1] + disk_used > self._disk)
            or bool(self._unbounded[2])
            or self._sums[2] + system_processes > self._processes
        )

    def _count(self, peak: Peak, sign: int) -> None:
        for place, most in enumerate(peak):
            if most is None:
                self._unbounded[place] += sign
            else:
                self._sums[place] += sign * most
        if peak.disk != 0:
            self._writers += sign


def _most(thresholds: Sequence[Threshold], resources: Sequence[str], capacity: int) -> int:
    """The largest amount that must stay available."""
    found = [each.quantity(capacity) for each in thresholds if each.resource in resources]
    return max(found, default=0)


class NodeMemory:
    """The memory of one machine, of `capacity` bytes."""

    def __init__(
        self, sim: Simulation, runtime: ContainerRuntime, capacity: int, pods: Callable[[], Iterable[PodState]],
        say: Callable[[str, str], None],
    ) -> None:  # fmt: skip
        self._sim = sim
        self._runtime = runtime
        self._capacity = capacity
        self._pods = pods
        self._say = say
        self._timer: asyncio.TimerHandle | None = None

    def stop(self) -> None:
        """Cancels the timer."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def look_ahead(self) -> None:
        """Finds the second, among the next ones, in which there is no memory left."""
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
            return

        def score(found: tuple[PodState, Container]) -> int:
            pod, container = found
            return (
                self._runtime.memory_at(container, now_ns)
                + oom_score_adjustment(pod, container.name, capacity) * capacity // 1000
            )

        _, victim = max(running, key=score)
        process, pid = process_of(victim)
        with because("the kernel is out of memory"):
            self._say("SystemOOM", f"System OOM encountered, victim process: {process}, pid: {pid}")
            self._runtime.kill(victim, EXIT_CODE_KILLED, OOM_KILLED)
        self.look_ahead()


def process_of(container: Container) -> tuple[str, int]:
    """Name and number of a container's process on its machine."""
    words = (*container.spec.command, *container.spec.args) if container.spec is not None else ()
    name = words[0] if words else container.image.rpartition("/")[2].partition(":")[0]
    return name.rpartition("/")[2][:15], 1000 + int(container.id[:4], 16)
