"""The rules of the DaemonSet controller."""

from kubesim.controllers.expectations import EXPECTATIONS_BRIEF, EXPECTATIONS_REMEDY, EXPECTATIONS_TEXT
from kubesim.sim import Effect, Rule

NODE_FIELDS = "spec.template.spec.nodeSelector, spec.template.spec.affinity, spec.template.spec.tolerations"
NODE_REMEDY = "To run a Pod there, {change}."
SELECTED = "DaemonSet {owner} selected Pod {name} on node {node} for deletion, because "

# -- which nodes are eligible -------------------------------------------------------------------------

ALL_ELIGIBLE = Rule(
    "daemonset.nodes.all-eligible",
    Effect.SETTLED,
    brief="every node is eligible for its Pod",
    text="At the last sync of DaemonSet {name}, every node was eligible for its Pod; the cluster had {nodes:#node}.",
    controlled_by=NODE_FIELDS,
)
SOME_EXCLUDED = Rule(
    "daemonset.nodes.some-excluded",
    Effect.SETTLED,
    brief="{eligible} of {nodes:#node} {eligible:?is|are} eligible for its Pod",
    text="DaemonSet {name} creates Pods on only {eligible} of {nodes:#node}. It excludes {excluded:list}.",
    remedy=NODE_REMEDY,
    controlled_by=NODE_FIELDS,
)
NONE_ELIGIBLE = Rule(
    "daemonset.nodes.none-eligible",
    Effect.REFUSES,
    brief="no node is eligible for its Pod",
    text="DaemonSet {name} creates no Pods, because no node is eligible. It excludes {excluded:list}.",
    remedy=NODE_REMEDY,
    controlled_by=NODE_FIELDS,
)

# -- the DaemonSet ------------------------------------------------------------------------------------

SYNC_NODES = Rule(
    "daemonset.sync-nodes",
    Effect.ACTS,
    brief="each eligible node needs one Pod: creates {create}, deletes {delete}",
    text="DaemonSet {name} needs one Pod on each eligible node and none elsewhere, so its controller decided to "
    "create {create:#Pod} and delete {delete}.",
    controlled_by=NODE_FIELDS,
)
ROLLING_UPDATE = Rule(
    "daemonset.rolling-update",
    Effect.ACTS,
    brief="the rolling update creates {create:#Pod} and deletes {delete} ({limit_field} is {limit})",
    text="The rolling update of DaemonSet {name} took a step to create {create:#Pod} and delete {delete}. "
    "{limit_field} is {limit}, and {used:#node} already counted against it.",
    controlled_by="spec.updateStrategy.rollingUpdate",
)
ROLLING_UPDATE_WAITS = Rule(
    "daemonset.rolling-update-waits",
    Effect.WAITS,
    brief="{outdated:#old Pod} must wait, because {limit_field} is {limit}",
    text="The rolling update of DaemonSet {name} is waiting with {outdated:#old Pod} left. {limit_field} is {limit}, "
    "and {used:#node} already {used:?counts|count} against it because a Pod there is missing or not available.",
    remedy="The update continues when a new Pod becomes available. If none can, fix the Pod template or the node, or "
    "raise {limit_field}.",
    controlled_by="spec.updateStrategy.rollingUpdate",
)
ON_DELETE = Rule(
    "daemonset.on-delete",
    Effect.WAITS,
    brief="OnDelete: waiting for a user to delete {outdated:#old Pod}",
    text="DaemonSet {name} has {outdated:#Pod} with an old template. Its update strategy is OnDelete, so the "
    "controller updates a Pod only after a user has deleted it.",
    remedy="Delete {waits_for}, or set spec.updateStrategy.type to RollingUpdate.",
    controlled_by="spec.updateStrategy.type",
)
FAILED_POD_BACK_OFF = Rule(
    "daemonset.back-off",
    Effect.WAITS,
    brief="waiting before it replaces {failed:#failed Pod}",
    text="DaemonSet {name} is backing off before it replaces {waits_for}, because its Pods have failed repeatedly on "
    "the same node. The delay doubles from 1 s up to 15 min.",
    remedy="Fix what makes the Pod fail. Deleting the failed Pod skips the delay.",
)
UNAVAILABLE = Rule(
    "daemonset.unavailable",
    Effect.WAITS,
    brief="{unavailable:#Pod} {unavailable:?is|are} not available",
    text="DaemonSet {name} has a Pod on each of its {eligible:#eligible node}, but {unavailable:#Pod} "
    "{unavailable:?is|are} terminating or not available. The controller replaces a Pod only when it has terminated or "
    "its template is old.",
    remedy="Wait for {waits_for}, or fix what keeps the Pod from becoming ready or terminating.",
    controlled_by="spec.minReadySeconds",
)
IN_SYNC = Rule(
    "daemonset.in-sync",
    Effect.SETTLED,
    brief="every eligible node has an available Pod",
    text="DaemonSet {name} has an available Pod on each eligible node, so there is nothing to reconcile. It has no "
    "replica count: the nodes determine the number of its Pods.",
)
EXPECTATIONS = Rule(
    "daemonset.expectations", Effect.WAITS, brief=EXPECTATIONS_BRIEF, text=EXPECTATIONS_TEXT, remedy=EXPECTATIONS_REMEDY
)
REQUEST_FAILED = Rule(
    "daemonset.request-failed",
    Effect.WAITS,
    brief="the Pods could not be updated",
    text="The last attempt to update the Pods or revisions of DaemonSet {name} failed. That attempt returned: {error}",
    remedy="Fix that error if it still applies. The controller notices the fix only at its next retry.",
)
BEING_DELETED = Rule(
    "daemonset.being-deleted",
    Effect.SETTLED,
    brief="being deleted, so it replaces no Pods",
    text="DaemonSet {name} is being deleted, so its controller no longer creates or deletes Pods.",
)

# -- why a Pod is deleted -----------------------------------------------------------------------------

NODE_INELIGIBLE = Rule(
    "daemonset.pod.node-ineligible",
    Effect.ACTS,
    brief="{node} is not eligible, so its Pod is deleted",
    text=SELECTED + "that node was not eligible: {reason}.",
    remedy=NODE_REMEDY,
    controlled_by=NODE_FIELDS,
)
POD_TERMINATED = Rule(
    "daemonset.pod.terminated",
    Effect.ACTS,
    brief="the Pod is {phase}, so it is replaced",
    text=SELECTED + "its phase was {phase}. A DaemonSet replaces every Pod that has terminated.",
)
POD_DUPLICATE = Rule(
    "daemonset.pod.duplicate",
    Effect.ACTS,
    brief="{node} already has a Pod of this DaemonSet",
    text=SELECTED + "the DaemonSet had another Pod for that node.",
)
POD_OUTDATED = Rule(
    "daemonset.pod.outdated",
    Effect.ACTS,
    brief="the Pod has an old template, so it is replaced",
    text=SELECTED + "it had an old Pod template and the rolling update had reached it.",
    controlled_by="spec.template, spec.updateStrategy",
)
