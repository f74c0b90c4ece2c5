"""Finds the objects that Pods wait for, but that do not exist. The figure `dependencies` has the details."""

from collections.abc import Collection, Iterator, Sequence

from msgspec.structs import replace

from kubesim.api.meta import field
from kubesim.history.moment_order import Moment
from kubesim.presentation.figures.cluster_state import WORKLOAD_KINDS, ClusterState, kind_of
from kubesim.presentation.figures.dependencies.objects import ReferencedObjects
from kubesim.presentation.figures.dependencies.pod_history import PodHistories
from kubesim.presentation.figures.object_facts import Fact, Subject
from kubesim.presentation.figures.whole_cluster.views import ObjectCard
from kubesim.presentation.picture.entries import counts, short


class MissingObjects:
    """Follows what Pods refer to."""

    def __init__(self, cluster: ClusterState) -> None:
        self._cluster = cluster
        self._objects = ReferencedObjects(cluster)
        self._pods = PodHistories()

    def observe(self, moment: Moment) -> None:
        """Processes the next moment."""
        self._objects.observe(moment)
        self._pods.observe(moment)

    def find(self) -> dict[str, list[str]]:
        """Returns the Pods and workloads that need each missing object."""
        needed: dict[str, dict[str, None]] = {}
        for target, key in (*self._needs_of_pods(), *self._service_accounts()):
            needed.setdefault(target, {})[key] = None
        return {target: list(keys) for target, keys in needed.items() if self._objects.presence(target) == "missing"}

    def with_needs(self, card: ObjectCard, waiting: Sequence[str], drawn: Collection[str]) -> ObjectCard:
        """Adds what waits for an object to its card. The first stands for all of them if none is drawn."""
        if not waiting:
            return card
        fact = Fact("needed by", ", ".join(map(short, waiting)))
        if kind_of(waiting[0]) == "Pod":
            fact = Subject(self._cluster, card.key, {}).pods_fact(fact.label, waiting)
        return replace(card, facts=[fact], needed_by=[key for key in waiting if key in drawn] or waiting[:1])

    def _needs_of_pods(self) -> Iterator[tuple[str, str]]:
        for pod in self._pods.by_key.values():
            if pod.blocked_by and not pod.object["metadata"].get("deletionTimestamp"):
                yield from ((each.target, pod.key) for each in pod.needs(pod.blocked_by) if not each.is_optional)

    def _service_accounts(self) -> Iterator[tuple[str, str]]:
        """Admission rejects a Pod whose ServiceAccount is missing, so it is the workload that waits."""
        for kind in WORKLOAD_KINDS:
            for key, workload in self._cluster.all(kind).items():
                name = field(workload, "spec.template.spec.serviceAccountName")
                if not name:
                    continue
                actual, desired = counts(kind, workload)
                if actual < desired:
                    yield f"ServiceAccount {workload['metadata']['namespace']}/{name}", self._cluster.workload_of(key)
