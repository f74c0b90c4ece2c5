"""The interface through which this package reads a running cluster. `SimCluster` implements it."""

from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    from kubesim.api.resources import Resource
    from kubesim.api.stored import Stored
    from kubesim.client.client import Client
    from kubesim.client.observer import Observer
    from kubesim.etcd.balancer import Etcd
    from kubesim.proxy import PodNetwork
    from kubesim.sim import Simulation


class ObservedCluster(Protocol):
    """The parts of a simulated cluster that explanations and packet traces need."""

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
