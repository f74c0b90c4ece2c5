"""Shared fixtures and helpers for the tests of a whole cluster."""

from collections.abc import Callable

import pytest

from kubesim.api.conditions import condition
from kubesim.api.resources import LEASES, NODES, PODS
from kubesim.api.stored import Object, Stored
from kubesim.cluster import SimCluster
from kubesim.history.recording import Change


class Story:
    """Records the changes in a cluster with their virtual times."""

    def __init__(self, cluster: SimCluster) -> None:
        self.cluster = cluster
        self.changes: list[Change] = []
        cluster.observer.listen(self.changes.append)

    def first(self, kind: str, name: str, holds: Callable[[Object], bool], *, since: float = 0.0) -> float:
        """The virtual second at which `holds` first became true for an object of this kind with a matching name."""
        for change in self.changes:
            seconds = change.time_ns / 1e9
            if change.kind == kind and name in change.new.name and seconds >= since and holds(change.object):
                return seconds
        raise AssertionError(f"that never happened to a {kind} {name}")

    def deleted(self, kind: str, *, since: float = 0.0) -> list[float]:
        """The times at which objects of a kind were deleted."""
        times = [change.time_ns / 1e9 for change in self.changes if (change.kind, change.verb) == (kind, "DELETED")]
        return [seconds for seconds in times if seconds >= since]

    def last_renewal(self, node: str) -> float:
        """When the node's Lease was last renewed."""
        return [
            change.time_ns / 1e9 for change in self.changes if change.resource is LEASES and change.new.name == node
        ][-1]

    def restarts(self) -> int:
        """The number of container restarts."""
        statuses = [pod.object["status"].get("containerStatuses") or () for pod in self.cluster.all(PODS)]
        return sum(status["restartCount"] for group in statuses for status in group)

    def pods_on(self, node: str) -> list[Stored]:
        """The Pods that are bound to a node, including terminating ones."""
        return [pod for pod in self.cluster.all(PODS) if pod.object["spec"].get("nodeName") == node]

    def ready(self, node: str) -> str:
        """The status of the node's Ready condition; "" if the Node does not exist."""
        stored = self.cluster.get(NODES, node)
        return str(condition(stored.object, "Ready")["status"]) if stored is not None else ""

    def taints(self, node: str) -> set[tuple[str, str]]:
        """The node's taints, as (key without its group, effect)."""
        stored = self.cluster.get(NODES, node)
        assert stored is not None
        return {(each["key"].rpartition("/")[2], each["effect"]) for each in stored.object["spec"].get("taints") or ()}


def is_ready_as(status: str) -> Callable[[Object], bool]:
    """Whether the Ready condition has this status."""
    return lambda obj: condition(obj, "Ready").get("status") == status


@pytest.fixture
def ready_as() -> Callable[[str], Callable[[Object], bool]]:
    return is_ready_as


@pytest.fixture
def story() -> type[Story]:
    """`story(cluster)` starts recording a cluster's changes."""
    return Story
