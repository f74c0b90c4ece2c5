"""Invariants that are checked on every change while a cluster runs.

They use only what any client can see, so they also apply to a recording of a real cluster.
"""

from collections.abc import Callable
from typing import Protocol

import msgspec

from kubesim.api.conditions import condition
from kubesim.api.meta import controller_of, field
from kubesim.api.quantity import milli
from kubesim.api.resources import JOBS, NODES, PERSISTENT_VOLUME_CLAIMS, POD_DISRUPTION_BUDGETS, PODS
from kubesim.api.selectors import label_selector
from kubesim.api.services import TERMINAL_PHASES
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import DELETED, MODIFIED
from kubesim.cluster import SimCluster
from kubesim.history.recording import Change
from kubesim.sim import Origin
from kubesim.testing.checks import placement

SCHEDULER = "scheduler"


class Invariant(Protocol):
    """Receives every change in revision order, and reports violations."""

    name: str

    def see(self, change: Change) -> str | None:
        """Returns a description of the violation, or None."""
        ...


class BoundOnce:
    """A Pod is bound to a node once; it never moves."""

    name = "a Pod is never bound twice"

    def see(self, change: Change) -> str | None:
        """Compares the node before and after."""
        if change.resource is not PODS or change.old is None:
            return None
        before = node_of(change.old.object)
        after = node_of(change.object)
        if before and before != after and change.old.uid == change.new.uid:
            return f"it was on {before} and is now on {after or 'no node'}"
        return None


class RevisionsRise:
    """The resourceVersion of a watched object only increases."""

    name = "resourceVersions never go backwards for a watcher"

    def __init__(self) -> None:
        self._seen: dict[tuple[str, str], int] = {}

    def see(self, change: Change) -> str | None:
        """Compares with the last revision of the same object."""
        key = (change.resource.qualified, change.new.key)
        before = self._seen.get(key, 0)
        if change.old is not None and change.verb == MODIFIED:  # Changes of one instant are published in order.
            before = max(before, change.old.revision)
        self._seen[key] = change.revision
        if change.verb == DELETED and change.revision == before:
            return None  # A relist found the object missing and reported its last known state.
        if change.revision <= before:
            return f"revision {change.revision} came after {before}"
        return None


class GenerationRises:
    """metadata.generation counts the changes of a spec, so it never falls."""

    name = "generation never decreases"

    def see(self, change: Change) -> str | None:
        """Compares the generation before and after."""
        if change.old is None or change.old.uid != change.new.uid:
            return None
        before, after = (stored.object["metadata"].get("generation", 0) for stored in (change.old, change.new))
        return f"it was {before} and is now {after}" if after < before else None


class UidStays:
    """An object keeps its UID. Its name can be reused only after it has been deleted."""

    name = "a name is reused only after a deletion"

    def __init__(self) -> None:
        self._uids: dict[tuple[str, str], str] = {}

    def see(self, change: Change) -> str | None:
        """Compares with the last uid under the same name."""
        key = (change.resource.qualified, change.new.key)
        before = self._uids.pop(key, change.new.uid)
        if change.verb != DELETED:
            self._uids[key] = change.new.uid
        return f"uid {change.new.uid} took the place of {before}" if before != change.new.uid else None


class WithinCapacity:
    """The scheduler never exceeds a node's allocatable resources or number of Pods.

    It may not know yet of a Pod that was resized or bypassed it, in the instant of its decision or after a fault.
    """

    name = "the scheduler never binds beyond the capacity that it knew"

    def __init__(self, origin: Callable[[int], Origin | None], has_gaps: Callable[[], bool]) -> None:
        self._origin = origin
        self._has_gaps = has_gaps
        self._bypassed_ns: dict[str, int] = {}  # Node -> when another writer last changed the requests on it.
        self._capacity: dict[str, dict[str, int]] = {}
        self._used: dict[str, dict[str, int]] = {}  # Node -> resource -> thousandths requested by living Pods.
        self._counted: dict[str, tuple[str, dict[str, int]]] = {}  # Pod's key -> (node, its requests).

    def see(self, change: Change) -> str | None:
        """Tracks the requests on each node, and reports a binding that exceeds its allocatable resources."""
        if change.resource is NODES:
            allocatable = (change.object.get("status") or {}).get("allocatable") or {}
            self._capacity[change.new.name] = {name: milli(quantity) for name, quantity in allocatable.items()}
            return None
        if change.resource is not PODS:
            return None
        was = self._counted.pop(change.new.key, None)
        if was is not None:
            self._count(*was, sign=-1)
        node = node_of(change.object)
        if not node or change.verb == DELETED or (change.object.get("status") or {}).get("phase") in TERMINAL_PHASES:
            return None
        is_same = change.old is not None and change.old.object["spec"] == change.object["spec"]
        requests = was[1] if was and is_same else requests_of(change.object)
        self._counted[change.new.key] = (node, requests)
        self._count(node, requests)
        origin = self._origin(change.revision)
        if origin is None or was == (node, requests):
            return None
        if origin.by != SCHEDULER:
            self._bypassed_ns[node] = origin.time_ns
            return None
        problem = self._check_capacity(node, requests)
        return problem if problem and self._knew_requests(node, origin) else None

    def _knew_requests(self, node: str, binding: Origin) -> bool:
        if node not in self._bypassed_ns:
            return True
        decided_ns = binding.decision.time_ns if binding.decision else binding.time_ns
        return self._bypassed_ns[node] < decided_ns and not self._has_gaps()

    def _count(self, node: str, requests: dict[str, int], sign: int = 1) -> None:
        used = self._used.setdefault(node, {})
        for name, amount in requests.items():
            used[name] = used.get(name, 0) + sign * amount

    def _check_capacity(self, node: str, requests: dict[str, int]) -> str | None:
        capacity = self._capacity.get(node, {})
        for name in requests:
            used = self._used[node][name]
            if used > capacity.get(name, 0):
                return f"{node} has {capacity.get(name, 0)} milli-units of {name}, but {used} are requested"
        return None


class Watching:
    """Checks every change against all invariants, and collects the violations.

    `runs(node, uid)` tells whether a Pod's containers are actually running on a node, `has_gaps` whether Pod changes
    may have been missed or delayed, and `is_restored` whether etcd was restored from a snapshot.
    """

    def __init__(
        self,
        origin: Callable[[int], Origin | None],
        runs: Callable[[str, str], bool] = lambda _node, _uid: False,
        has_gaps: Callable[[], bool] = lambda: False,
        is_restored: Callable[[], bool] = lambda: False,
    ) -> None:
        self.invariants: tuple[Invariant, ...] = (
            BoundOnce(),
            RevisionsRise(),
            GenerationRises(),
            UidStays(),
            WithinCapacity(origin, has_gaps),
            JobsCountOnce(origin, has_gaps),
            EvictionsKeepBudgets(),
            VolumesHaveOneClaim(),
            IdentitiesRunOnce(origin, runs),
        )
        self.violations: list[Violation] = []
        self._is_restored = is_restored

    @classmethod
    def of(cls, cluster: SimCluster) -> Watching:
        """Creates a checker that also uses the internal state of a simulated cluster."""

        def runs(node: str, uid: str) -> bool:
            runtime = cluster.runtimes.get(node)
            return runtime is not None and bool(runtime.pod_status(uid).running())

        def has_gaps() -> bool:
            has_relisted = len(cluster.observer.informers.of(PODS).gaps) > 1  # The first gap is the initial list.
            return has_relisted or any(record.event == "fault" for record in cluster.sim.trace.records)

        return cls(cluster.sim.trace.origins.get, runs, has_gaps, lambda: was_restored(cluster))

    def see(self, change: Change) -> None:
        """A listener for an Observer."""
        for invariant in self.invariants:
            text = invariant.see(change)
            if text is not None and not (isinstance(invariant, UNDONE_BY_RESTORE) and self._is_restored()):
                about = f"{change.kind} {change.new.key}"
                self.violations.append(Violation(change.time_ns / 1e9, invariant.name, about, text))


def was_restored(cluster: SimCluster) -> bool:
    """Whether etcd has been restored from a snapshot."""
    return any(record.event == "etcd_restored" for record in cluster.sim.trace.records)


def node_of(pod: Object) -> str:
    """spec.nodeName."""
    node: str = (pod.get("spec") or {}).get("nodeName", "")
    return node


def requests_of(pod: Object) -> dict[str, int]:
    """The Pod's effective requests in milli-units, plus one Pod slot. A request of zero always fits."""
    requests = placement.requests(pod["spec"])
    return {name: int(amount * 1000) for name, amount in requests.items() if amount} | {"pods": 1000}


# Invariants of Jobs, PodDisruptionBudgets, volumes and StatefulSets, checked on every change.
#
# Each tracks only the kinds that it needs, so any other change costs one comparison.

EVICTED = "EvictionByEvictionAPI"


class JobsCountOnce:
    """A Job's counts never decrease or exceed its finished Pods, and no Pod is counted twice.

    `has_gaps` tells whether the observer may have missed Pods because its watch broke.
    """

    name = "a Job counts each of its Pods once"

    def __init__(self, origin: Callable[[int], Origin | None], has_gaps: Callable[[], bool]) -> None:
        self._origin = origin
        self._has_gaps = has_gaps
        self._ended: dict[str, set[str]] = {}  # By the Job's uid: uids of Pods that ended or were asked to.
        self._counts: dict[str, tuple[int, int]] = {}  # The highest counts of successes and failures.
        self._edited: set[str] = set()  # The uids of Jobs whose counts come from stored data or another writer.

    def see(self, change: Change) -> str | None:
        """Tracks finished Pods, and checks each update of a Job's status."""
        if change.resource is PODS:
            owner = controller_of(change.object)
            if owner is not None and owner["kind"] == "Job" and (is_ended(change.object) or change.verb == DELETED):
                self._ended.setdefault(owner["uid"], set()).add(change.new.uid)
        elif change.resource is JOBS:
            if change.verb != DELETED:
                return self._compare(change)
            self._counts.pop(change.new.uid, None)
            self._ended.pop(change.new.uid, None)
        return None

    def _compare(self, change: Change) -> str | None:
        status: Object = change.object.get("status") or {}
        uncounted: Object = status.get("uncountedTerminatedPods") or {}
        waiting = [*(uncounted.get("succeeded") or ()), *(uncounted.get("failed") or ())]
        if len(set(waiting)) < len(waiting):
            return "a Pod is in uncountedTerminatedPods twice"
        counts = (status.get("succeeded", 0), status.get("failed", 0))
        ended = len(self._ended.get(change.new.uid, ()))
        origin = self._origin(change.revision)
        is_foreign = change.initial or (origin is not None and origin.by != "job-controller")
        if is_foreign and counts != self._counts.get(change.new.uid, (0, 0)):
            self._edited.add(change.new.uid)
        if sum(counts) + len(waiting) > ended and change.new.uid not in self._edited and not self._has_gaps():
            return f"{counts[0]} succeeded, {counts[1]} failed and {len(waiting)} to be counted of {ended} that ended"
        before = self._counts.get(change.new.uid, (0, 0))
        self._counts[change.new.uid] = counts
        is_elastic = change.object["spec"].get("completionMode") == "Indexed"  # With fewer indexes fewer count.
        if counts[1] < before[1] or (counts[0] < before[0] and not is_elastic):
            return f"succeeded and failed were {before} and are now {counts}"
        return None


class EvictionsKeepBudgets:
    """After an eviction, at least as many healthy Pods remain as the PodDisruptionBudget requires.

    As upstream, the API server trusts the budget's status. So a Pod counts until the controller has noticed its loss.
    """

    name = "an eviction never violates a PodDisruptionBudget"

    def __init__(self) -> None:
        self._pods: dict[str, Stored] = {}
        self._budgets: dict[str, Stored] = {}
        self._counted: dict[str, set[str]] = {}  # By budget: the UIDs of the healthy Pods when its count last changed.

    def see(self, change: Change) -> str | None:
        """Tracks Pods and PDBs, and checks each eviction."""
        if change.resource is POD_DISRUPTION_BUDGETS:
            keep(self._budgets, change)
            count = field(change.object, "status.currentHealthy")
            if change.old is None or field(change.old.object, "status.currentHealthy") != count:
                self._counted[change.new.key] = self._healthy_pods(change.new)
        elif change.resource is PODS:
            evicted = is_evicted(change.object) and not (change.old is not None and is_evicted(change.old.object))
            keep(self._pods, change)
            if evicted and change.old is not None and is_healthy(change.old.object):
                return self._check_eviction(change.new)
        return None

    def _healthy_pods(self, budget: Stored) -> set[str]:
        return {pod.uid for pod in self._pods.values() if is_healthy(pod.object) and covers(budget, pod)}

    def _check_eviction(self, evicted: Stored) -> str | None:
        for budget in self._budgets.values():
            if not covers(budget, evicted):
                continue
            counted = self._counted.get(budget.key, set())
            counted.discard(evicted.uid)
            healthy = len(counted | self._healthy_pods(budget))
            wanted = (budget.object.get("status") or {}).get("desiredHealthy", 0)
            if healthy < wanted:
                return f"{healthy} healthy Pods are left, but the PDB {budget.name} requires {wanted}"
        return None


class VolumesHaveOneClaim:
    """A PersistentVolume is bound to at most one PVC."""

    name = "a volume is bound to one claim"

    def __init__(self) -> None:
        self._claims: dict[str, dict[str, None]] = {}  # Volume → keys of the claims that are bound to it.

    def see(self, change: Change) -> str | None:
        """Notes claims that are Bound."""
        if change.resource is not PERSISTENT_VOLUME_CLAIMS:
            return None
        key = change.new.key
        volume = change.object["spec"].get("volumeName", "")
        is_bound = (change.object.get("status") or {}).get("phase") == "Bound"
        if not volume:
            return None
        claims = self._claims.setdefault(volume, {})
        if change.verb == DELETED or not is_bound:
            claims.pop(key, None)
            return None
        claims[key] = None
        return f"{volume} is bound to {' and '.join(claims)}" if len(claims) > 1 else None


class IdentitiesRunOnce:
    """Two StatefulSet Pods with the same name never run at once, unless one was force-deleted.

    A kubelet deletes its Pod only after the containers have stopped. A force deletion skips that check.
    """

    name = "a StatefulSet's Pod runs once, unless it was force-deleted"

    def __init__(self, origin: Callable[[int], Origin | None], runs: Callable[[str, str], bool]) -> None:
        self._origin = origin
        self._runs = runs
        self._former: dict[str, list[tuple[str, str]]] = {}  # Pod's key → (node, uid) that its kubelet removed.

    def see(self, change: Change) -> str | None:
        """Tracks the Pods that kubelets deleted, and checks that they have stopped when a successor starts."""
        if change.resource is not PODS:
            return None
        owner = controller_of(change.object)
        if owner is None or owner["kind"] != "StatefulSet":
            return None
        key = change.new.key
        node = change.object["spec"].get("nodeName", "")
        if change.verb == DELETED:
            origin = self._origin(change.revision)
            if node and origin is not None and origin.by == f"kubelet/{node}":
                self._former[key] = [*self._former.get(key, ())[-3:], (node, change.new.uid)]
            return None
        is_new = change.old is None or phase_of(change.old.object) != "Running"
        if phase_of(change.object) == "Running" and is_new:
            for former_node, uid in self._former.get(key, ()):
                if uid != change.new.uid and self._runs(former_node, uid):
                    return f"it runs on {node}, and its predecessor still on {former_node}"
        return None


UNDONE_BY_RESTORE = (BoundOnce, RevisionsRise, GenerationRises, UidStays, JobsCountOnce)


def keep(known: dict[str, Stored], change: Change) -> None:
    """Applies a change to a cache of objects."""
    if change.verb == DELETED:
        known.pop(change.new.key, None)
    else:
        known[change.new.key] = change.new


def covers(budget: Stored, pod: Stored) -> bool:
    """Whether a PodDisruptionBudget selects a Pod."""
    selector = label_selector(budget.object["spec"].get("selector"))
    return budget.namespace == pod.namespace and selector.matches(labels_of(pod))


def labels_of(stored: Stored) -> dict[str, str]:
    """The labels, {} if there are none."""
    return stored.object["metadata"].get("labels") or {}


def phase_of(pod: Object) -> str:
    """status.phase."""
    return str((pod.get("status") or {}).get("phase", ""))


def is_ended(pod: Object) -> bool:
    """Whether a Pod is finished or terminating."""
    return phase_of(pod) in TERMINAL_PHASES or "deletionTimestamp" in pod["metadata"]


def is_healthy(pod: Object) -> bool:
    """Whether a Pod counts as healthy for a PDB: Ready and not being deleted."""
    is_leaving = "deletionTimestamp" in pod["metadata"] or is_evicted(pod)
    return not is_leaving and condition(pod, "Ready").get("status") == "True"


def is_evicted(pod: Object) -> bool:
    """Whether it was evicted through the API."""
    return condition(pod, "DisruptionTarget").get("reason") == EVICTED


class Violation(msgspec.Struct, frozen=True):
    """A violated invariant, with the virtual time, the object and the details."""

    seconds: float
    invariant: str
    about: str
    text: str

    def __str__(self) -> str:
        return f"{self.seconds:.3f} s: {self.invariant}: {self.about}: {self.text}"
