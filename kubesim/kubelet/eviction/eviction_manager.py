"""Node-pressure eviction: evicts Pods when the node is low on memory, disk space or process IDs.

The eviction manager checks its thresholds every 10 s. It evicts one Pod at a time, waits until the Pod is cleaned up,
and then checks again immediately. For disk pressure it removes unused images first. Pods that exceed an emptyDir
`sizeLimit` or an ephemeral-storage limit are evicted regardless of node pressure.

No timer runs while no resource can run out (`pressure_risk.py`). When checks resume, they fall on the same times as
those of a loop that started with the kubelet. `oom_killer.py` handles memory that runs out between two checks.

Upstream: pkg/kubelet/eviction/eviction_manager.go and helpers.go. Left out: swap, a separate image filesystem, kernel
memcg notifications (disabled by default), per-Pod PID limits, and the annotations of the event Evicted.
"""

import asyncio
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from kubesim.api.node_records import EVICTION_RANKING
from kubesim.api.quantity import BINARY_SI, canonical_resource, format_quantity, value
from kubesim.api.scheduling import tolerates
from kubesim.api.views import Container as ContainerSpec
from kubesim.api.views import PodSpec, Taint
from kubesim.kubelet.decisions import KubeletDecisions
from kubesim.kubelet.eviction import eviction_rules
from kubesim.kubelet.eviction.oom_killer import OomKiller
from kubesim.kubelet.eviction.pod_usage import (
    BYTES_PER_FILE,
    BYTES_PER_INODE,
    SYSTEM_PROCESSES,
    PodUsage,
    container_amount,
    eviction_rank,
    is_critical,
    pod_usage,
    rank_for_eviction,
    system_memory,
    usage_and_request,
)
from kubesim.kubelet.eviction.pressure_risk import PressureRisk
from kubesim.kubelet.eviction.thresholds import (
    ALLOCATABLE_MEMORY,
    CONDITIONS,
    IMAGEFS,
    IMAGEFS_INODES,
    INTERVAL_NS,
    MEMORY,
    NODEFS,
    NODEFS_INODES,
    PIDS,
    Observation,
    Observations,
    Pressure,
    Threshold,
    by_eviction_priority,
    thresholds_met,
)
from kubesim.kubelet.node_config import NodeConfig
from kubesim.kubelet.pod_actions import is_sidecar
from kubesim.kubelet.pod_events import PodEvents
from kubesim.kubelet.pod_resources import ephemeral_storage_limit, qos_class
from kubesim.kubelet.pod_state import PodState, Rejection, Stage
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import NODE_MEMORY, Container, ContainerState
from kubesim.sim import NANOSECONDS_PER_SECOND, Decision, Simulation, because

CLEANUP_POLL_NS = 1_000_000_000
CLEANUP_NS_MAX = 30_000_000_000
HARD_GRACE_SECONDS = 1.0
MEMORY_PRESSURE_TAINT = Taint(key="node.kubernetes.io/memory-pressure", effect="NoSchedule")

Kill = Callable[[PodState, tuple[str, str], float, str, Decision], None]
EVICTED = "Evicted"


class EvictionManager:
    """Monitors one node. `kill(pod, (reason, message), grace, disruption, decision)` terminates a Pod."""

    def __init__(
        self,
        sim: Simulation,
        runtime: ContainerRuntime,
        node: NodeConfig,
        events: PodEvents,
        pods: Callable[[], Iterable[PodState]],
        kill: Kill,
        warn: Callable[[str, str], None],
        on_change: Callable[[], None],
        free_images: Callable[[int], int],
        decisions: KubeletDecisions,
    ) -> None:
        self._decisions = decisions
        self._sim = sim
        self._runtime = runtime
        self._node = node
        self._events = events
        self._pods = pods
        self._kill = kill
        self._warn = warn  # Records a Warning event for the node.
        self._on_change = on_change  # Called when the pressure conditions change.
        self._free_images = free_images  # Removes unused images to free the given number of bytes.
        capacity = node.capacity
        self._memory = value(capacity["memory"])
        self._disk = value(capacity.get("ephemeral-storage", "0"))
        configuration = node.configuration
        reserved = (configuration.kube_reserved, configuration.system_reserved)
        self._allocatable_memory = self._memory - sum(value(each.get("memory", "0")) for each in reserved)
        self._pressure = Pressure(configuration)
        self._risk = PressureRisk(
            runtime,
            self._memory,
            self._allocatable_memory,
            self._disk,
            configuration.pid_max,
            self._pressure.thresholds,
        )
        self._oom = OomKiller(sim, runtime, self._memory, pods, warn, decisions)
        self._began_ns = sim.clock.now_ns()
        self._timer: asyncio.TimerHandle | None = None
        self._victim: PodState | None = None
        self._victim_until_ns = 0
        self._unsubscribe: Callable[[], None] = lambda: None

    @property
    def conditions(self) -> tuple[str, ...]:
        """The pressure conditions that are currently true."""
        return self._pressure.conditions

    # -- scheduling the checks -------------------------------------------------------------------------

    def start(self) -> None:
        """Starts monitoring."""
        for condition in dict.fromkeys(CONDITIONS.values()):  # A restarted kubelet begins without any pressure.
            self._decisions.resolve_for_node(self._pressure.explain(condition, self._began_ns))
        for uid in self._runtime.pods():
            for container in self._runtime.pod_status(uid).running():
                self._risk.add(container)
        self._unsubscribe = self._runtime.subscribe(self._container_changed)
        self._runtime.on_growth = self._usage_grew
        self._schedule_monitoring()
        self._sim.trace.snapshots[f"memory/{self._node.name}"] = self._record_memory
        self._record_memory()

    def stop(self) -> None:
        """Stops monitoring."""
        self._unsubscribe()
        self._runtime.on_growth = lambda _: None
        self._sim.trace.snapshots.pop(f"memory/{self._node.name}", None)
        self._oom.stop()
        if self._timer is not None:
            self._timer.cancel()

    def _record_memory(self) -> None:
        """Records the memory use at which evictions begin, and that of each container, for a chart."""
        if NODE_MEMORY not in self._sim.trace.details:
            return
        system = system_memory(self._memory)
        allocatable = self._allocatable_memory
        thresholds = self._pressure.thresholds
        levels = [self._memory - each.quantity(self._memory) for each in thresholds if each.signal == MEMORY]
        reserves = [each.quantity(allocatable) for each in thresholds if each.signal == ALLOCATABLE_MEMORY]
        levels += [system + allocatable - reserve for reserve in reserves]
        self._sim.trace.publish(NODE_MEMORY, node=self._node.name, system=system, threshold=min(levels, default=0))
        for uid in self._runtime.pods():
            for container in self._runtime.pod_status(uid).running():
                self._runtime.record_memory(container)

    def _container_changed(self, _pod_uid: str, container: Container) -> None:
        if container.state is ContainerState.RUNNING:
            self._risk.add(container)
            self._schedule_monitoring()
        else:
            self._risk.remove(container)

    def _usage_grew(self, container: Container) -> None:
        """Handles a container that was resized, or uses more memory or disk than its behaviour predicted."""
        self._risk.remove(container)
        self._risk.add(container)
        self._schedule_monitoring()

    def _schedule_monitoring(self) -> None:
        """Sets the timers of the next check and of the OOM killer, unless no threshold can be reached."""
        is_risky = self._risk.is_any(system_memory(self._memory), self._runtime.disk.used_bytes(), SYSTEM_PROCESSES)
        if self._timer is None and (is_risky or self._pressure.is_active):
            now_ns = self._sim.clock.now_ns()
            wait_ns = INTERVAL_NS - (now_ns - self._began_ns) % INTERVAL_NS
            self._timer = self._sim.loop.call_at_ns(now_ns + wait_ns, self._monitor)
        if self._risk.memory_at_risk:
            self._oom.predict_oom()

    def _monitor(self) -> None:
        self._timer = None
        now_ns = self._sim.clock.now_ns()
        victim = self._victim
        if victim is not None:
            if victim.stage is not Stage.FINISHED and not victim.gone and now_ns < self._victim_until_ns:
                self._timer = self._sim.loop.call_at_ns(now_ns + CLEANUP_POLL_NS, self._monitor)
                self._schedule_monitoring()
                return
            self._victim = None
        with because(f"timer kubelet/eviction {self._node.name}"):
            self._victim = self._synchronize(now_ns)
        if self._victim is not None:
            self._victim_until_ns = now_ns + round(self._victim.grace_seconds * NANOSECONDS_PER_SECOND) + CLEANUP_NS_MAX
            self._timer = self._sim.loop.call_at_ns(now_ns + CLEANUP_POLL_NS, self._monitor)
        elif victim is not None:
            self._began_ns = now_ns  # The loop sleeps only when no Pod was evicted.
        self._schedule_monitoring()

    # -- checking the thresholds -----------------------------------------------------------------------

    def _synchronize(self, now_ns: int) -> PodState | None:
        """Checks the thresholds once. Returns the evicted Pod, if any."""
        active = [pod for pod in self._pods() if pod.stage in (Stage.SYNC, Stage.TERMINATING) and not pod.rejection]
        usage = {pod: pod_usage(self._runtime, pod) for pod in active}
        observations = self._observe(usage)
        before = self.conditions
        thresholds = self._pressure.update(observations, now_ns)
        for condition in sorted({*before, *self.conditions}):
            self._decisions.record_for_node(self._pressure.explain(condition, now_ns))
        if self.conditions != before:
            self._on_change()
        if not self._runtime.is_up:
            return None
        candidates = [pod for pod in active if not pod.gone and (pod.stage is Stage.SYNC or usage[pod].processes)]
        if (over := self._local_storage_eviction(candidates, usage)) is not None:
            return over
        if not thresholds:
            return None
        thresholds = by_eviction_priority(thresholds)
        worst = thresholds[0]
        self._warn("EvictionThresholdMet", f"Attempting to reclaim {worst.resource}")
        if worst.resource in ("ephemeral-storage", "inodes") and self._reclaim_node_level_resources(usage):
            return None
        ranked = [pod for pod in rank_for_eviction(candidates, usage, worst.resource) if not is_critical(pod)]
        if not ranked:
            return None
        pod = ranked[0]
        message = eviction_message(worst.resource, pod.stored.name, pod.spec, usage[pod], thresholds, observations)
        decision = eviction_decision(ranked, usage, worst, observations[worst.signal])
        self._publish_ranking(ranked, usage, worst, observations[worst.signal])
        self._evict_pod(pod, message, self._grace_seconds(pod, worst), message, decision)
        return pod

    def _publish_ranking(
        self, ranked: Sequence[PodState], usage: dict[PodState, PodUsage], threshold: Threshold, observed: Observation
    ) -> None:
        """Publishes why the first Pod ranks before each other one. The decision compares it only with the second."""
        if EVICTION_RANKING in self._sim.trace.details:
            victim, *others = ranked
            rules = {each.uid: eviction_decision([victim, each], usage, threshold, observed).rule.id for each in others}
            self._sim.trace.publish(EVICTION_RANKING, pod_uid=victim.uid, rules=rules)

    def _observe(self, usage: dict[PodState, PodUsage]) -> dict[str, Observation]:
        pods_memory = sum(each.memory for each in usage.values())
        written = sum(each.disk for each in usage.values())
        memory = Observation(max(0, self._memory - system_memory(self._memory) - pods_memory), self._memory)
        pid_max = self._node.configuration.pid_max
        processes = SYSTEM_PROCESSES + sum(each.processes for each in usage.values())
        found = {
            MEMORY: memory,
            ALLOCATABLE_MEMORY: Observation(max(0, self._allocatable_memory - pods_memory), self._allocatable_memory),
            PIDS: Observation(max(0, pid_max - processes), pid_max),
        }
        if self._allocatable_memory >= self._memory:
            del found[ALLOCATABLE_MEMORY]  # Nothing is reserved, so the node-level signal covers this.
        if self._disk:
            self._runtime.disk.container_bytes = written
            disk = Observation(self._runtime.disk.available_bytes(), self._disk)
            inodes = self._disk // BYTES_PER_INODE
            free = Observation(max(0, inodes - written // BYTES_PER_FILE), inodes)
            found |= {NODEFS: disk, IMAGEFS: disk, NODEFS_INODES: free, IMAGEFS_INODES: free}
        return found

    def _reclaim_node_level_resources(self, usage: dict[PodState, PodUsage]) -> bool:
        """Removes all unused images, and returns whether that resolves the pressure."""
        self._free_images(self._disk)
        return not thresholds_met(self._pressure.thresholds, self._observe(usage), with_reclaim=True)

    # -- evicting ---------------------------------------------------------------------------------------

    def _local_storage_eviction(self, pods: list[PodState], usage: dict[PodState, PodUsage]) -> PodState | None:
        """Evicts the Pods that exceed their local storage limits. Returns the last one evicted."""
        found = None
        for pod in pods:
            if usage[pod].disk and not is_critical(pod):
                message = local_storage_message(pod.spec, usage[pod])
                if message:
                    decision = eviction_rules.EVICT_FOR_LOCAL_STORAGE(message=message.strip())
                    self._evict_pod(pod, message, HARD_GRACE_SECONDS, "", decision)
                    found = pod
        return found

    def _evict_pod(
        self, pod: PodState, message: str, grace_seconds: float, disruption: str, decision: Decision
    ) -> None:
        self._events.warning(pod, "", EVICTED, message)
        self._kill(pod, (EVICTED, message), grace_seconds, disruption, decision)

    def _grace_seconds(self, pod: PodState, threshold: Threshold) -> float:
        if threshold.is_hard:
            return HARD_GRACE_SECONDS
        longest = float(self._node.configuration.eviction_max_pod_grace_period)
        own = pod.spec.termination_grace_period_seconds
        return longest if own is None else min(longest, float(own))

    # -- admission -------------------------------------------------------------------------------------

    def admit(self, pod: PodState) -> Rejection | None:
        """Returns None, or why a node under pressure rejects the Pod."""
        conditions = self.conditions
        if not conditions or is_critical(pod):
            return None
        if conditions == ("MemoryPressure",):
            if qos_class(pod.spec) != "BestEffort":
                return None
            if any(tolerates(each, MEMORY_PRESSURE_TAINT) for each in pod.spec.tolerations):
                return None
        message = f"Pod was rejected: The node had condition: [{' '.join(conditions)}]. "
        decision = eviction_rules.REJECT_UNDER_PRESSURE(node=self._node.name, conditions=list(conditions))
        return Rejection(EVICTED, message, decision)


def eviction_decision(
    ranked: Sequence[PodState], usage: dict[PodState, PodUsage], threshold: Threshold, observed: Observation
) -> Decision:
    """Explains the eviction of the first Pod by the criterion that separates it from the second."""
    victim = ranked[0]
    resource = threshold.resource
    used, request = usage_and_request(victim, usage[victim], resource)
    format_usage = str if resource == "pids" else format_bytes
    values: dict[str, Any] = {
        "node": victim.spec.node_name,
        "signal": threshold.signal,
        "threshold": threshold.amount + (f" plus {threshold.min_reclaim} to reclaim" if threshold.min_reclaim else ""),
        "hardness": "hard" if threshold.is_hard else "soft",
        "available": str(observed.available) if resource == "inodes" else format_usage(observed.available),
        "resource": "ephemeral-storage" if resource == "inodes" else resource,
        "used": format_usage(used),
        "request": format_usage(request),
    }
    if len(ranked) == 1:
        return eviction_rules.EVICT_ONLY_CANDIDATE(**values)
    first, second = (eviction_rank(pod, usage[pod], resource) for pod in ranked[:2])
    deciding = (
        rule for rule, one, other in zip(eviction_rules.RANKING_RULES, first, second, strict=True) if one != other
    )
    rule = next(deciding, eviction_rules.EVICT_HIGHEST_USAGE)
    return rule(**values, priority=first.priority, runner_up=ranked[1].stored.name, runner_up_priority=second.priority)


def format_bytes(amount: int) -> str:
    """Formats bytes as a BinarySI quantity."""
    return format_quantity(amount * 1000, BINARY_SI)


def eviction_message(
    resource: str,
    name: str,
    spec: PodSpec,
    usage: PodUsage,
    thresholds: Sequence[Threshold],
    observations: Observations,
) -> str:
    """The eviction message: the exhausted resource, and the containers that use more than they request."""
    message = f"The node was low on resource: {resource}. "
    threshold = next((each for each in thresholds if each.resource == resource), None)
    if threshold is not None:
        observed = observations[threshold.signal]
        if threshold.amount.endswith("%"):
            wanted = format_bytes(threshold.quantity(observed.capacity))
        else:
            wanted = canonical_resource(threshold.amount)
        is_count = resource in ("inodes", "pids")
        available = format_quantity(observed.available * 1000) if is_count else format_bytes(observed.available)
        message += f"Threshold quantity: {wanted}, available: {available}. "
    pod_request = spec.resources.requests.get(resource) if resource == "memory" and spec.resources else None
    if pod_request is not None:
        message += f"Pod {name} was using {format_bytes(usage.memory)}, request is {canonical_resource(pod_request)}, "
        message += f"has larger consumption of {resource}. "
    known = {each.name: each for each in (*spec.containers, *spec.init_containers)}
    for used in usage.containers:
        amount = {"memory": used.memory, "ephemeral-storage": 0 if used.volume else used.disk}.get(resource)
        container = known.get(used.name)
        if amount is None or container is None or amount <= (container_amount(container, "requests", resource) or 0):
            continue
        message += (
            f"Container {used.name} was using {format_bytes(amount)}, request is {_request(container, resource)}, "
            f"has larger consumption of {resource}. "
        )
    return message


def _request(container: ContainerSpec, resource: str) -> str:
    requests = container.resources.requests if container.resources else {}
    return canonical_resource(requests[resource]) if resource in requests else "0"


def local_storage_message(spec: PodSpec, usage: PodUsage) -> str:
    """The eviction message for a Pod that exceeds a local storage limit, or "" if it does not."""
    written: dict[str, int] = {}
    for used in usage.containers:
        written[used.volume] = written.get(used.volume, 0) + used.disk
    for volume in spec.volumes:
        limit = (volume.empty_dir or {}).get("sizeLimit")
        if limit is not None and 0 < value(limit) < written.get(volume.name, 0):
            return f'Usage of EmptyDir volume "{volume.name}" exceeds the limit "{canonical_resource(limit)}". '
    total = ephemeral_storage_limit(spec)
    if total is not None and usage.disk > value(total):
        return f"Pod ephemeral local storage usage exceeds the total limit of containers {total}. "
    for container in (*spec.containers, *filter(is_sidecar, spec.init_containers)):
        limit = container_amount(container, "limits", "ephemeral-storage")
        own = sum(each.disk for each in usage.containers if each.name == container.name and not each.volume)
        if limit and own > limit:
            text = canonical_resource((container.resources.limits if container.resources else {})["ephemeral-storage"])
            return f'Container {container.name} exceeded its local ephemeral storage limit "{text}". '
    return ""
