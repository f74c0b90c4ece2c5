"""Frees the built-in components of a test's cluster without the garbage collector.

A finished cluster is about 20,000 objects in reference cycles, and collecting them takes a fifth of a small example's
time. When the components have been emptied, reference counting frees most of these objects, several times faster.

A test can still read the cluster's objects, etcd, the trace, the container runtimes, and the components that it added.
"""

from __future__ import annotations

import sys
from collections.abc import Collection, Iterator
from contextlib import contextmanager

from kubesim.apiserver import ApiServer
from kubesim.controllers import ControllerManager
from kubesim.kubelet import Kubelet
from kubesim.scheduler import Scheduler
from kubesim.testing.tested_cluster import TestedCluster


@contextmanager
def disposing(cluster: TestedCluster) -> Iterator[None]:
    """Empties the components that are running now, after the block has stopped them and closed their loop."""
    processes = [name for host in cluster.faults.hosts.values() for name in host.processes]
    components = [cluster.running(name) for name in processes if name not in cluster.custom_components]
    servers = cluster.apiservers
    yield
    if sys.exception() is not None:
        return  # The test has failed, and a debugger may inspect them.
    cluster.observer.remove_listeners()
    for component in components:
        if isinstance(component, ControllerManager | Scheduler | Kubelet):
            _empty_component(component)
    for server in servers:
        _empty_server(server)


def _empty_component(component: ControllerManager | Scheduler | Kubelet) -> None:
    for _, informer in component.informers.all():
        _empty(informer)
    if isinstance(component, ControllerManager):
        for controller in component.controllers:
            _empty(controller.recorder)
            _empty(controller)
    _empty(component)


def _empty_server(server: ApiServer) -> None:
    """Keeps only what `ApiServer.all_latest` reads."""
    for registry in server.registries.values():
        _empty(registry.cache)
        _empty(registry.storage, keep=["latest"])
        _empty(registry, keep=["storage"])
    _empty(server.authorizer.index)
    _empty(server.authorizer)
    _empty(server, keep=["registries"])


def _empty(owner: object, keep: Collection[str] = ()) -> None:
    owner.__dict__ = {name: getattr(owner, name) for name in keep}
