"""Tracks which replica of an operator is the leader, from the Leases that the replicas write."""

from collections.abc import Callable

from kubesim.api.resources import Resource
from kubesim.api.stored import Stored
from kubesim.testing.test_run.errors import BrokenInvariantError


def is_kopf_peering(resource: Resource) -> bool:
    """Whether a resource is kopf's equivalent of a Lease, in which each process records its identity and heartbeats."""
    return resource.plural in ("kopfpeerings", "clusterkopfpeerings")


class Leadership:
    """Calls `fail` if a former leader writes after another replica has taken over."""

    def __init__(self, fail: Callable[[BrokenInvariantError], None]) -> None:
        self._fail = fail
        self._leaders: dict[str, str] = {}  # Lease -> the replica that wrote it last.
        self._former: dict[str, set[str]] = {}  # Lease -> all replicas that have ever held it.

    @property
    def is_used(self) -> bool:
        """Whether the operator elects a leader at all."""
        return bool(self._leaders)

    def wrote(self, replica: str, lease: Stored) -> None:
        """A replica has taken, renewed or given back a Lease."""
        if (lease.object.get("spec") or {}).get("holderIdentity"):
            self._leaders[lease.key] = replica
            self._former.setdefault(lease.key, set()).add(replica)

    def check(self, replica: str, what: str) -> None:
        """A replica is about to write something else."""
        for key, leader in self._leaders.items():
            if replica != leader and replica in self._former[key]:
                self._fail(
                    BrokenInvariantError(f"{replica} writes ({what}) although {leader} has taken over the Lease {key}")
                )
