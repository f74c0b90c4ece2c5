"""Deadlines: what happens to an object next if nothing else changes, and when."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple, Protocol

from kubesim.api.resources import LEASES
from kubesim.api.services import NODE_LEASE_NAMESPACE
from kubesim.api.stored import Object, Stored
from kubesim.history.narration.events import What, name_of
from kubesim.history.narration.meaning import BACK_OFF
from kubesim.history.narration.narrator import HEARTBEAT_OVERDUE_SECONDS, grace_period_end_ns, last_monitor_run_ns
from kubesim.history.narration.words import (
    format_line,
)
from kubesim.history.observed_cluster import ObservedCluster
from kubesim.history.recording import condition
from kubesim.sim.clock import parse_timestamp_ns


class ClusterView(Protocol):
    """The data needed to compute deadlines, from a history or from a running cluster."""

    looked_ns: int  # The time of any run of the node monitor.

    @property
    def now_ns(self) -> int:
        """Virtual time."""
        ...

    def get(self, kind: str, key: str) -> Stored | None:
        """Returns an object as it is at `now_ns`."""
        ...

    def seconds_of(self, date: str) -> float:
        """Converts a timestamp in an object to virtual seconds."""
        ...

    def renewed_seconds(self, node: str) -> float | None:
        """The time of a node's last heartbeat."""
        ...


class Deadline(NamedTuple):
    """An upcoming event, the virtual second at which it is due, and the object that it affects."""

    seconds: float
    text: str
    object: str = ""  # `Pod default/web-1`, `Node node-1`.
    revision: int = 0  # The revision that the deadline was computed from.


def deadlines_of(world: ClusterView, obj: Object) -> list[Deadline]:
    """Returns the deadlines of one object, earliest first."""
    kind = obj.get("kind")
    found: Iterator[Deadline] = iter(())
    if kind == "Node":
        found = of_node(world, obj)
    elif kind == "Pod":
        found = of_pod(world, obj)
    elif kind == "Deployment":
        found = of_deployment(world, obj)
    elif kind == "Job":
        found = of_job(world, obj)
    now = world.now_ns / 1e9
    name = name_of(str(kind), obj["metadata"]["name"], obj["metadata"].get("namespace", ""))
    revision = int(obj["metadata"].get("resourceVersion", 0))
    return sorted(
        each if each.object else each._replace(object=name, revision=revision) for each in found if each.seconds > now
    )


def of_node(world: ClusterView, node: Object) -> Iterator[Deadline]:
    """When a node without heartbeats is marked Ready=Unknown."""
    name = node["metadata"]["name"]
    renewed = world.renewed_seconds(name)
    if renewed is None or world.now_ns / 1e9 - renewed < HEARTBEAT_OVERDUE_SECONDS:
        return
    if condition(node, "Ready").get("status") == "True":
        due = grace_period_end_ns(round(renewed * 1e9), world.looked_ns) / 1e9
        text = format_line(What.LOSS_DUE, node=name)
        yield Deadline(due, text, f"Node {name}", int(node["metadata"].get("resourceVersion", 0)))


def of_pod(world: ClusterView, pod: Object) -> Iterator[Deadline]:
    """When a Pod is evicted, or its containers are killed or restarted."""
    metadata = pod["metadata"]
    spec = pod.get("spec") or {}
    node = world.get("Node", spec.get("nodeName", ""))
    if "deletionTimestamp" in metadata:
        yield Deadline(
            world.seconds_of(metadata["deletionTimestamp"]), "its containers are killed if they are still running"
        )
        return
    if node is not None:
        yield from of_node(world, node.object)
        yield from eviction(world, pod, node.object)
    for entry in (pod.get("status") or {}).get("containerStatuses") or ():
        message = ((entry.get("state") or {}).get("waiting") or {}).get("message", "")
        ended = ((entry.get("lastState") or {}).get("terminated") or {}).get("finishedAt")
        if ended and (found := BACK_OFF.search(message)):
            due = world.seconds_of(ended) + go_seconds(found[1])
            yield Deadline(due, f"its container {entry['name']} is restarted")


def eviction(world: ClusterView, pod: Object, node: Object) -> Iterator[Deadline]:
    """When a Pod's tolerations expire."""
    for taint in (node.get("spec") or {}).get("taints") or ():
        if taint["effect"] != "NoExecute" or not taint.get("timeAdded"):
            continue
        for toleration in (pod.get("spec") or {}).get("tolerations") or ():
            seconds = toleration.get("tolerationSeconds")
            if toleration.get("key") == taint["key"] and seconds is not None:
                due = world.seconds_of(taint["timeAdded"]) + seconds
                yield Deadline(due, f"it is evicted if the taint {taint['key']} remains")


def of_deployment(world: ClusterView, deployment: Object) -> Iterator[Deadline]:
    """When a Deployment's rollout exceeds its progress deadline."""
    progress = condition(deployment, "Progressing")
    seconds = deployment["spec"].get("progressDeadlineSeconds")
    is_under_way = progress.get("status") == "True" and progress.get("reason") != "NewReplicaSetAvailable"
    if seconds and is_under_way and progress.get("lastUpdateTime"):
        due = world.seconds_of(progress["lastUpdateTime"]) + seconds
        yield Deadline(due, "its rollout exceeds its progress deadline if it makes no progress")


def of_job(world: ClusterView, job: Object) -> Iterator[Deadline]:
    """When a Job exceeds its active deadline, or is deleted after its TTL."""
    spec = job.get("spec") or {}
    status = job.get("status") or {}
    if spec.get("activeDeadlineSeconds") and status.get("startTime") and not status.get("completionTime"):
        due = world.seconds_of(status["startTime"]) + spec["activeDeadlineSeconds"]
        yield Deadline(due, "it is terminated because its activeDeadlineSeconds expires")
    if "ttlSecondsAfterFinished" in spec and status.get("completionTime"):
        due = world.seconds_of(status["completionTime"]) + spec["ttlSecondsAfterFinished"]
        yield Deadline(due, "it is deleted because its ttlSecondsAfterFinished expires")


def go_seconds(duration: str) -> float:
    """Converts a Go duration such as `2m40s` to seconds."""
    units = {"h": 3600, "m": 60, "s": 1}
    total = 0.0
    digits = ""
    for letter in duration:
        if letter in units:
            total = total + float(digits or 0) * units[letter]
            digits = ""
        else:
            digits += letter
    return total


KINDS = ("Node", "Pod", "Deployment", "Job")


class LiveClusterView:
    """The `ClusterView` of a running cluster."""

    def __init__(self, cluster: ObservedCluster) -> None:
        self._cluster = cluster
        self.looked_ns = last_monitor_run_ns(cluster.sim.trace)

    @property
    def now_ns(self) -> int:
        """Virtual time."""
        return self._cluster.sim.clock.now_ns()

    def get(self, kind: str, key: str) -> Stored | None:
        """An object as it is now."""
        return self._cluster.observer.latest.get(kind, {}).get(key)

    def seconds_of(self, date: str) -> float:
        """Converts a timestamp in an object to virtual seconds."""
        clock = self._cluster.sim.clock
        return (parse_timestamp_ns(date) - clock.unix_ns() + clock.now_ns()) / 1e9

    def renewed_seconds(self, node: str) -> float | None:
        """The time of a node's last heartbeat."""
        lease = self.get(LEASES.kind, f"{NODE_LEASE_NAMESPACE}/{node}")
        date = None if lease is None else (lease.object.get("spec") or {}).get("renewTime")
        return self.seconds_of(date) if date else None


def deadlines(cluster: ObservedCluster) -> list[Deadline]:
    """Returns all deadlines in the cluster, earliest first."""
    present = LiveClusterView(cluster)
    latest = cluster.observer.latest
    there = [stored.object for kind in KINDS for stored in latest.get(kind, {}).values()]
    return sorted({each for obj in there for each in deadlines_of(present, obj)})


def heartbeats(cluster: ObservedCluster) -> dict[str, float]:
    """Node -> the virtual second of its last heartbeat."""
    present = LiveClusterView(cluster)
    renewed = {name: present.renewed_seconds(name) for name in sorted(cluster.observer.latest.get("Node", {}))}
    return {name: seconds for name, seconds in renewed.items() if seconds is not None}
