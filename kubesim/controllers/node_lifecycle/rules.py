"""The rules of the node lifecycle controller."""

from kubesim.sim import Effect, Rule

# -- heartbeats ---------------------------------------------------------------------------------------

HEARTBEAT_OVERDUE = Rule(
    "node.heartbeat.overdue",
    Effect.WAITS,
    brief="heartbeat overdue: Ready=Unknown in {wait}",
    text="The heartbeat of Node {name} is overdue. The node controller allows a grace period of "
    "{grace_seconds:duration}, so it marks the node Ready=Unknown in {wait}.",
    remedy="A heartbeat from the kubelet restarts the grace period. Check that the node is powered on, and that its "
    "kubelet is running and can reach the API server.",
    controlled_by="--node-monitor-grace-period",
)
MARK_UNKNOWN = Rule(
    "node.heartbeat.grace-period-expired",
    Effect.ACTS,
    brief="no heartbeat for {grace_seconds:duration}",
    text="The node controller marked Node {name} Ready=Unknown, because it had received no heartbeat for the grace "
    "period of {grace_seconds:duration}.",
    controlled_by="--node-monitor-grace-period",
)
LEASE_CACHE_STALE = Rule(
    "node.heartbeat.lease-cache-stale",
    Effect.WAITS,
    brief="the controller's Lease cache is stale, so it checks no node",
    text="The node controller has seen no recent heartbeat of Node {name}, but its informer cache lacks the Lease "
    "that the API server has. It marks no node Ready=Unknown until the cache has caught up.",
    remedy="Wait for the controller manager to receive its watch events.",
)
LEASE_UNREADABLE = Rule(
    "node.heartbeat.lease-unreadable",
    Effect.WAITS,
    brief="cannot confirm that the Lease has expired",
    text="The grace period of Node {name} has expired, but the node controller marks a node Ready=Unknown only after "
    "reading its Lease from the API server. That request returned: {error}",
    remedy="Fix that error. The node controller retries at every check.",
    controlled_by="--node-monitor-period",
)
LEASE_NOT_LATER = Rule(
    "node.heartbeat.lease-not-later",
    Effect.WAITS,
    brief="the Lease has changed, but its renewTime is not later",
    text="The Lease of Node {name} has changed without a later renewTime, for example because the node's clock was set "
    "back. That is no heartbeat, but the node controller marks a node Ready=Unknown only if its Lease is unchanged.",
    remedy="The kubelet posts the node's status or a later renewTime. If the node is down, run `kubectl delete lease "
    "{name} -n kube-node-lease`.",
)
UNREACHABLE = Rule(
    "node.heartbeat.unreachable",
    Effect.WAITS,
    brief="Ready=Unknown until the kubelet reports again",
    text="Node {name} is Ready=Unknown, because its kubelet sent no heartbeat for {grace_seconds:duration} and has "
    "not posted a status since. The control plane cannot tell whether the node is down or only unreachable.",
    remedy="If the node cannot be started or reconnected to the API server, run `kubectl delete node {name}`.",
    controlled_by="--node-monitor-grace-period",
)
HEARTBEAT_ON_TIME = Rule(
    "node.heartbeat.on-time",
    Effect.SETTLED,
    brief="grace period restarted",
    text="The node controller has restarted the grace period of Node {name}, as it does with every heartbeat.",
    controlled_by="--node-monitor-grace-period",
)

# -- the Pods of a node -------------------------------------------------------------------------------

POD_NODE_OVERDUE = Rule(
    "node.pod.heartbeat-overdue",
    Effect.WAITS,
    brief="the heartbeat of Node {node} is overdue",
    text="Pod {name} is bound to Node {node}, whose heartbeat is overdue, so the Pod's status may be out of date. "
    "The node controller does nothing until the grace period has expired.",
    remedy="The kubelet of Node {node} sends a heartbeat, or the grace period expires.",
    controlled_by="--node-monitor-grace-period",
)
POD_NODE_NOT_READY = Rule(
    "node.pod.node-not-ready",
    Effect.WAITS,
    brief="Node {node} is Ready={ready}",
    text="Pod {name} is bound to Node {node}, which is Ready={ready}. A Pod never moves to another node: it can "
    "only be deleted and replaced.",
    remedy="Node {node} becomes Ready, or the Pod is evicted or deleted.",
)
POD_NODE_CLEARED = Rule(
    "node.pod.cleared",
    Effect.SETTLED,
    brief="no longer waiting for Node {node}",
    text="The node controller no longer waits for Node {node}, to which Pod {name} is bound.",
)
MARK_POD_NOT_READY = Rule(
    "node.pod-readiness.mark-not-ready",
    Effect.ACTS,
    brief="Node {node} is not ready, so its Pods are marked not ready",
    text="The node controller set Ready=False on Pod {name}, because Node {node} was not ready. Services stop "
    "sending traffic to such a Pod.",
)

# -- NoExecute taints ---------------------------------------------------------------------------------

TAINT_QUEUED = Rule(
    "node.no-execute.rate-limited",
    Effect.WAITS,
    brief="the node gets the NoExecute taint in {wait}",
    text="Node {name} is not ready, and gets its NoExecute taint in {wait}. The node controller taints at most one "
    "node every {interval_seconds:duration} in this zone, and Pods are evicted only after that.",
    remedy="Wait for the node's turn. The node leaves the queue if it becomes Ready.",
    controlled_by="--node-eviction-rate, --secondary-node-eviction-rate",
)
ALL_NODES_NOT_READY = Rule(
    "node.no-execute.full-disruption",
    Effect.WAITS,
    brief="no node is Ready, so evictions are paused",
    text="The node controller does not evict the Pods of Node {name}, because no node is Ready. It assumes that "
    "the control plane has lost its network connection, and removes its NoExecute taints.",
    remedy="Evictions can resume when at least one node is Ready again.",
)
ZONE_DISRUPTED = Rule(
    "node.no-execute.partial-disruption",
    Effect.WAITS,
    brief="{not_ready} of {nodes} nodes are not ready, so evictions are paused",
    text="The node controller does not taint Node {name} to evict its Pods, because {not_ready} of the {nodes} "
    "nodes in its zone are not ready. From {threshold:percent} on, it stops evictions in a zone of up to "
    "{large_size} nodes.",
    remedy="Evictions resume when less than {threshold:percent} of the zone's nodes, or at most two of them, are not "
    "ready.",
    controlled_by="--unhealthy-zone-threshold, --large-cluster-size-threshold",
)
RATE_IS_ZERO = Rule(
    "node.no-execute.rate-zero",
    Effect.WAITS,
    brief="{flag} is 0, so evictions are paused",
    text="The node controller does not taint Node {name} to evict its Pods, because {flag} is 0.",
    remedy="Start the controller manager with a higher {flag}.",
    controlled_by="--node-eviction-rate, --secondary-node-eviction-rate",
)
ADD_NO_EXECUTE = Rule(
    "node.no-execute.add",
    Effect.ACTS,
    brief="the node is Ready={ready}, so it gets the NoExecute taint",
    text="The node controller added the taint {taint}:NoExecute to Node {name}, because the node was "
    "Ready={ready}. This taint evicts Pods when their tolerations expire.",
)
NODE_RECOVERED = Rule(
    "node.no-execute.recovered",
    Effect.ACTS,
    brief="the node is Ready again",
    text="Node {name} was Ready again, so the node controller decided to remove its NoExecute taint.",
)
NODE_REGISTERED = Rule(
    "node.no-execute.reset",
    Effect.ACTS,
    brief="monitoring starts, so any old NoExecute taint is removed",
    text="The node controller started to monitor Node {name}, and decided to remove any earlier not-ready or "
    "unreachable NoExecute taint. It queues the taint again if the node is not ready.",
)

# -- NoSchedule taints --------------------------------------------------------------------------------

CORDONED = Rule(
    "node.no-schedule.cordoned",
    Effect.WAITS,
    brief="cordoned, so it has a NoSchedule taint",
    text="Node {name} is cordoned, so it gets only new Pods that tolerate the taint "
    "node.kubernetes.io/unschedulable, such as DaemonSet Pods. Its existing Pods stay.",
    remedy="`kubectl uncordon {name}` makes the node schedulable.",
    controlled_by="spec.unschedulable",
)
CONDITION_TAINTS = Rule(
    "node.no-schedule.conditions",
    Effect.WAITS,
    brief="new Pods must tolerate {taints:list}",
    text="The node controller mirrors the conditions of Node {name} as the NoSchedule {taints:?taint|taints} "
    "{taints:list}. The node gets no new Pods without a matching toleration.",
    remedy="The node controller removes each taint when the node's condition returns to normal.",
    controlled_by="status.conditions",
)
SCHEDULABLE = Rule(
    "node.no-schedule.none",
    Effect.SETTLED,
    brief="healthy and not cordoned, so it needs no NoSchedule taint",
    text="Node {name} is not cordoned and its conditions report no problem, so the node controller keeps none of "
    "its own NoSchedule taints on it.",
)
