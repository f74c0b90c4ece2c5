"""Tracks the heartbeats of a node, and decides when to mark it Ready=Unknown. No I/O.

A kubelet sends two kinds of heartbeat: it renews its Lease every 10 s, and it posts the node status every 5 minutes or
after a change. If neither arrives for 50 s, the node's conditions are set to Unknown. These times are the defaults.

The timestamps in a heartbeat come from the node's clock, which may be wrong. So the controller only checks whether a
timestamp has changed, and measures the time since that change with its own clock.
Upstream: nodeHealthData and tryUpdateNodeHealth in pkg/controller/nodelifecycle.
"""

from kubesim.api.meta import with_fields
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Node
from kubesim.controllers.node_lifecycle.rules import LEASE_NOT_LATER
from kubesim.controllers.node_lifecycle.zones import EXCLUDED_LABEL, get_zone_key
from kubesim.flags.configuration import (
    OVERDUE_INTERVALS,
    RENEW_FRACTION,
    HeartbeatConfiguration,
    NodeLifecycleConfiguration,
)
from kubesim.sim import NANOSECONDS_PER_SECOND, Decision
from kubesim.sim.clock import parse_timestamp_ns

DEFAULT_LEASE_SECONDS = HeartbeatConfiguration().lease_duration_seconds

READY = "Ready"
# NetworkUnavailable is not listed, because the kubelet does not own that condition.
KUBELET_CONDITIONS = (READY, "MemoryPressure", "DiskPressure", "PIDPressure")


class NodeHealth:
    """The last observed state of one node, and the time of its last heartbeat."""

    __slots__ = (
        "config",
        "grace_seconds",
        "heartbeat",
        "is_counted",
        "is_settled",
        "lease",
        "lease_changed_ns",
        "lease_key",
        "lease_seconds",
        "node",
        "objection",
        "probe_ns",
        "ready",
        "renew_time",
        "renewal_revision",
        "zone",
    )

    def __init__(self, node: Stored, probe_ns: int, config: NodeLifecycleConfiguration) -> None:
        self.config = config
        self.node = node
        self.lease: Stored | None = None
        self.lease_key = f"kube-node-lease/{node.name}"
        self.lease_seconds = DEFAULT_LEASE_SECONDS
        self.renew_time: str | None = None  # The latest renewTime of the Lease since the last status heartbeat.
        self.renewal_revision = 0  # The revision of the last Lease that counted as a heartbeat.
        self.lease_changed_ns = 0  # When a new version of the Lease was observed, also one that is no heartbeat.
        self.objection: Decision | None = None  # Why the last check did not rely on the cached Lease.
        self.heartbeat: str | None = None  # The Ready condition's lastHeartbeatTime, or None without that condition.
        self.ready = ""  # The Ready condition's status: "True", "False" or "Unknown".
        self.probe_ns = probe_ns  # When the last heartbeat was observed, by the controller's clock.
        self.grace_seconds = self.config.monitor_grace_period
        self.zone = ""
        self.is_counted = True  # Whether the node counts towards the state of its zone.
        self.is_settled = False  # The node was ready and on time at the last check and has not changed since.

    @property
    def deadline_ns(self) -> int:
        """The time at which the node is marked Ready=Unknown, unless another heartbeat arrives."""
        return self.probe_ns + round(self.grace_seconds * NANOSECONDS_PER_SECOND)

    @property
    def overdue_seconds(self) -> float:
        """The time within which a healthy kubelet renews this node's Lease."""
        return self.lease_seconds * RENEW_FRACTION * OVERDUE_INTERVALS

    @property
    def is_unreachable(self) -> bool:
        """Whether the node has been marked Ready=Unknown."""
        return self.ready == "Unknown" and self.heartbeat is not None

    @property
    def has_expired(self) -> bool:
        """Whether the grace period is over, and further checks change nothing until the node or its Lease changes."""
        return self.is_unreachable or (self.objection is not None and self.objection.rule is LEASE_NOT_LATER)

    def is_catching_up(self, now_ns: int) -> bool:
        """Whether the node still renews its Lease with a clock that was set back, so a renewal will count again."""
        is_renewing = now_ns - self.lease_changed_ns < round(self.overdue_seconds * NANOSECONDS_PER_SECOND)
        return is_renewing and self.objection is not None and self.objection.rule is LEASE_NOT_LATER

    def is_overdue(self, now_ns: int) -> bool:
        """Whether the node has missed a heartbeat, or its grace period has expired even earlier."""
        return now_ns - self.probe_ns >= round(min(self.overdue_seconds, self.grace_seconds) * NANOSECONDS_PER_SECOND)

    def is_still_healthy(self, lease: Stored | None, now_ns: int) -> bool:
        """Whether the node is ready, unchanged and not overdue. Observes the Lease if it has changed."""
        if not self.is_settled:
            return False
        if lease is not self.lease:
            self.observe_lease(lease, now_ns)
        return not self.is_overdue(now_ns)

    def observe_lease(self, lease: Stored | None, now_ns: int) -> None:
        """Records the node's Lease. A later renewTime counts as a heartbeat."""
        if lease is not self.lease:
            self.lease_changed_ns = now_ns
        self.lease = lease
        if lease is None:
            return
        # Read the raw dict: building a view for every heartbeat would be slow.
        spec = lease.object["spec"]
        self.lease_seconds = spec.get("leaseDurationSeconds") or DEFAULT_LEASE_SECONDS
        renew_time: str = spec.get("renewTime") or ""
        if self.renew_time is None or is_later(renew_time, self.renew_time):
            self.renew_time = renew_time
            self.renewal_revision = lease.revision
            self.probe_ns = now_ns
        elif lease.revision < self.renewal_revision:  # An etcd restore has undone the last renewals.
            self.renewal_revision = lease.revision

    def observe_node(self, node: Stored, now_ns: int) -> None:
        """Records the node's status. A changed lastHeartbeatTime counts as a heartbeat."""
        self.node = node
        view = node.view(Node)
        self.zone = get_zone_key(view)
        self.is_counted = EXCLUDED_LABEL not in view.metadata.labels
        ready = next((condition for condition in view.status.conditions if condition.type == READY), None)
        if ready is None:
            self.ready = "Unknown"
            self.heartbeat = None
            self.grace_seconds = self.config.startup_grace_period
            return
        if ready.last_heartbeat_time != self.heartbeat:
            self.probe_ns = now_ns
            self.renew_time = None  # The node's clock may have been set back.
        self.ready = ready.status
        self.heartbeat = ready.last_heartbeat_time
        self.grace_seconds = self.config.monitor_grace_period

    def observe_own_write(self, node: Stored) -> None:
        """Records the status that the controller has written, which is not a heartbeat."""
        renew_time = self.renew_time
        self.observe_node(node, self.probe_ns)
        self.renew_time = renew_time


def new_node_health(node: Stored, now_ns: int, unix_offset_ns: int, config: NodeLifecycleConfiguration) -> NodeHealth:
    """Starts tracking a node. If it has never posted a status, its grace period starts at its creation."""
    health = NodeHealth(node, now_ns, config)
    health.zone = get_zone_key(node.view(Node))
    conditions = node.view(Node).status.conditions
    if not any(condition.type == READY for condition in conditions):
        health.probe_ns = parse_timestamp_ns(node.view(Node).metadata.creation_timestamp) - unix_offset_ns
    return health


def plan_node_health(health: NodeHealth, now_ns: int, timestamp: str) -> Object | None:
    """Returns the node with Unknown conditions if its grace period has expired, or None if no update is needed."""
    if now_ns < health.deadline_ns or health.is_unreachable:
        return None
    return with_unknown_conditions(health.node.object, timestamp)


def with_unknown_conditions(node: Object, timestamp: str) -> Object:
    """Returns a copy of the node with all conditions that the kubelet owns set to Unknown."""
    conditions: list[Object] = list((node.get("status") or {}).get("conditions") or ())
    for type_ in KUBELET_CONDITIONS:
        index = next((i for i, condition in enumerate(conditions) if condition["type"] == type_), None)
        if index is None:
            conditions.append(_never_posted_condition(node, type_, timestamp))
        elif conditions[index]["status"] != "Unknown":
            conditions[index] = conditions[index] | {
                "status": "Unknown",
                "lastTransitionTime": timestamp,
                "reason": "NodeStatusUnknown",
                "message": "Kubelet stopped posting node status.",
            }
    return with_fields(node, {"conditions": conditions}, "status")


def _never_posted_condition(node: Object, type_: str, timestamp: str) -> Object:
    return {
        "type": type_,
        "status": "Unknown",
        "lastHeartbeatTime": node["metadata"]["creationTimestamp"],
        "lastTransitionTime": timestamp,
        "reason": "NodeStatusNeverUpdated",
        "message": "Kubelet never posted node status.",
    }


def is_later(a: str, b: str) -> bool:
    """Whether timestamp `a` is after `b`. Timestamps in the same format are compared as strings, which is faster."""
    if len(a) == len(b):
        return a > b
    return bool(a) and (not b or parse_timestamp_ns(a) > parse_timestamp_ns(b))
