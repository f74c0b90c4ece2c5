"""The rules of the cluster-autoscaler."""

from kubesim.sim import Effect, Rule

# -- unschedulable Pods -------------------------------------------------------------------------------

SCALE_UP = Rule(
    "cluster-autoscaler.scale-up.add-nodes",
    Effect.ACTS,
    brief="a Pod fits on no node, so {nodes:#node} {nodes:?is|are} added",
    text="The cluster-autoscaler requested {nodes:#new node}, because Pod {name} was unschedulable and fits on a "
    "new node of the group.",
)
NODE_BOOTING = Rule(
    "cluster-autoscaler.scale-up.node-booting",
    Effect.WAITS,
    brief="a new node is starting",
    text="The cluster-autoscaler adds no further node for Pod {name}, because the Pod fits on a node of the group "
    "that is not Ready yet.",
    remedy="The scheduler tries the Pod again when that node is Ready.",
    controlled_by="bootTime in the ConfigMap cluster-autoscaler-node-group",
)
MAX_SIZE = Rule(
    "cluster-autoscaler.scale-up.max-size",
    Effect.REFUSES,
    brief="the node group is at its maximum of {size_max:#node}",
    text="The cluster-autoscaler adds no node for Pod {name}, because the node group has reached its maximum of "
    "{size_max:#node}.",
    remedy="Raise `max` in the ConfigMap cluster-autoscaler-node-group in kube-system.",
    controlled_by="max in the ConfigMap cluster-autoscaler-node-group",
)
WOULD_NOT_FIT = Rule(
    "cluster-autoscaler.scale-up.would-not-fit",
    Effect.REFUSES,
    brief="a new node would not help",
    text="The cluster-autoscaler adds no node for Pod {name}, because the Pod would not fit on a new node of the "
    "group either: {reason}.",
    remedy="Change the Pod's requests or constraints, or the node size in the ConfigMap cluster-autoscaler-node-group.",
    controlled_by="the Pod's requests, nodeSelector, affinity and tolerations",
)
NOT_PENDING = Rule(
    "cluster-autoscaler.scale-up.not-needed",
    Effect.SETTLED,
    brief="no longer unschedulable",
    text="Pod {name} is no longer unschedulable, so the cluster-autoscaler needs no node for it.",
)

# -- nodes of the group -------------------------------------------------------------------------------

NOT_CONSIDERED = Rule(
    "cluster-autoscaler.scale-down.not-considered",
    Effect.SETTLED,
    brief="the node stays, because it is starting or its scale-down is disabled",
    text="The cluster-autoscaler does not consider Node {name} for removal, because it is starting or has the "
    "annotation cluster-autoscaler.kubernetes.io/scale-down-disabled.",
)
UTILIZED = Rule(
    "cluster-autoscaler.scale-down.utilized",
    Effect.SETTLED,
    brief="the node stays, because Pods request {utilization:.0%} of it",
    text="The cluster-autoscaler keeps Node {name}, because its Pods request {utilization:.0%} of its CPU or "
    "memory. Only a node at or below {threshold:.0%} is removed; actual usage does not count.",
    controlled_by="--scale-down-utilization-threshold",
)
POD_BLOCKS = Rule(
    "cluster-autoscaler.scale-down.pod-blocks",
    Effect.WAITS,
    brief="{waits_for} must not be moved",
    text="The cluster-autoscaler does not remove Node {name}, because {waits_for} {reason}.",
    remedy='Delete that Pod, or give it the annotation `cluster-autoscaler.kubernetes.io/safe-to-evict: "true"`.',
    controlled_by="the annotation cluster-autoscaler.kubernetes.io/safe-to-evict",
)
PDB_BLOCKS = Rule(
    "cluster-autoscaler.scale-down.pdb-blocks",
    Effect.WAITS,
    brief="{waits_for} allows no eviction",
    text="The cluster-autoscaler does not remove Node {name}, because {waits_for} allows no eviction of Pod {pod}.",
    remedy="Add a replica, or change the PodDisruptionBudget so that it allows one disruption.",
    controlled_by="minAvailable or maxUnavailable of the PodDisruptionBudget",
)
NO_ROOM = Rule(
    "cluster-autoscaler.scale-down.no-room",
    Effect.SETTLED,
    brief="the node stays, because its Pods fit nowhere else",
    text="The cluster-autoscaler keeps Node {name}, because its Pods would not all fit on the other nodes.",
)
MIN_SIZE = Rule(
    "cluster-autoscaler.scale-down.min-size",
    Effect.REFUSES,
    brief="the node group is at its minimum of {size_min:#node}",
    text="The cluster-autoscaler keeps the unneeded Node {name}, because the node group has a minimum of "
    "{size_min:#node}.",
    remedy="Lower `min` in the ConfigMap cluster-autoscaler-node-group in kube-system.",
    controlled_by="min in the ConfigMap cluster-autoscaler-node-group",
)
UNNEEDED = Rule(
    "cluster-autoscaler.scale-down.unneeded",
    Effect.WAITS,
    brief="the node is not needed, and can be removed in {wait}",
    text="The cluster-autoscaler removes Node {name} in {wait} at the earliest. A node must be unneeded for "
    "{unneeded_seconds:duration}, and the last scale-up must be {delay_seconds:duration} ago.",
    remedy="Lower `unneededTime` and `delayAfterAdd` in the ConfigMap cluster-autoscaler-node-group to remove nodes "
    "sooner. A NotReady node must always be unneeded for 20 minutes.",
    controlled_by="unneededTime and delayAfterAdd in the ConfigMap cluster-autoscaler-node-group",
)
PAUSED = Rule(
    "cluster-autoscaler.scale-down.paused",
    Effect.WAITS,
    brief="no node is removed during a scale-up",
    text="The cluster-autoscaler does not remove Node {name} while a scale-up is in progress.",
    remedy="Scale-down resumes when the group's nodes are Ready or no Pod is unschedulable.",
)
REMOVE = Rule(
    "cluster-autoscaler.scale-down.remove",
    Effect.ACTS,
    brief="the node was not needed for {unneeded_seconds:duration}, so it is removed",
    text="The cluster-autoscaler decided to drain and delete Node {name}, because it had been unneeded for "
    "{unneeded_seconds:duration}: it was underused, and its Pods fit on other nodes.",
    controlled_by="unneededTime in the ConfigMap cluster-autoscaler-node-group",
)
EVICT = Rule(
    "cluster-autoscaler.drain.evict",
    Effect.ACTS,
    brief="evicted because Node {node} is being removed",
    text="The cluster-autoscaler requested the eviction of Pod {name}, because it was removing the underused Node "
    "{node}.",
)
