"""What the history reads of a running cluster. `SimCluster` provides it, and is built on top of this package."""

from __future__ import annotations

from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    from kubesim.api.resources import Resource
    from kubesim.api.stored import Stored
    from kubesim.client.client import Client
    from kubesim.etcd.balancer import Etcd
    from kubesim.history.recording.observer import Observer
    from kubesim.proxy import PodNetwork
    from kubesim.sim import Simulation


class ObservedCluster(Protocol):
    """A simulated cluster, as far as explanations and packet traces need it."""

    sim: Simulation
    etcd: Etcd
    client: Client
    observer: Observer
    pod_network: PodNetwork

    def get(self, resource: Resource, key: str) -> Stored | None:
        """The latest revision of an object, or None."""
        ...

    def all(self, resource: Resource) -> list[Stored]:
        """All objects of a kind, sorted by key."""
        ...
