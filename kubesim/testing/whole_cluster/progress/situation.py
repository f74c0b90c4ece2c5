"""What the properties of progress know about a cluster."""

from collections.abc import Collection, Iterator
from dataclasses import dataclass

from kubesim.cluster import SimCluster
from kubesim.testing.whole_cluster.generators.pods import flaw_of, is_generated
from kubesim.testing.whole_cluster.state import ApiObject, State
from kubesim.testing.whole_cluster.store_history import StoreHistory


@dataclass(frozen=True)
class Situation:
    """The objects in etcd, and the nodes that are still broken."""

    cluster: SimCluster
    state: State
    lost_nodes: Collection[str]
    history: StoreHistory

    def is_blocked(self, pod: ApiObject) -> bool:
        """Whether a Pod may never become ready, finish or be removed, so that its controller may wait forever."""
        if pod.node in self.lost_nodes:
            return True
        if not pod.is_active:
            return False
        if not is_generated(pod) and (not pod.is_ready or pod.controller.get("kind") == "Job"):
            return True
        return not pod.node or bool(flaw_of(pod.spec)) or self.lacks_claim(pod)

    def lacks_claim(self, pod: ApiObject) -> bool:
        """Whether a user has deleted one of a Pod's claims."""
        claims = (self.state.get("PersistentVolumeClaim", name) for name in pod.claims())
        return any(claim is None or claim.is_terminating for claim in claims)

    def workloads(self, *kinds: str) -> list[ApiObject]:
        """The objects of these kinds that are not being deleted."""
        return [obj for obj in self.state.all(*kinds) if not obj.is_terminating]

    def active_pods(self, owner: ApiObject) -> list[ApiObject]:
        """The Pods of a controller that are neither terminating nor finished."""
        return [pod for pod in self.state.owned(owner) if pod.is_active]


def wrong_counts(obj: ApiObject, **expected: int) -> Iterator[str]:
    """Describes the fields of a status that differ from the expected numbers."""
    for name, count in expected.items():
        if obj.status.get(name, 0) != count:
            yield f"{obj} has {name} {obj.status.get(name, 0)} instead of {count}"
