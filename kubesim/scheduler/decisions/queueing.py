"""The rules for a Pod whose nodes the scheduler does not evaluate: it is gated, ignored or backing off."""

from kubesim.sim import Effect, Rule

GATED = Rule(
    "scheduler.gated",
    Effect.WAITS,
    brief="waiting for the scheduling {gates:?gate|gates} {gates:list}",
    text="The scheduler does not try to place Pod {name}, because the Pod has the scheduling {gates:?gate|gates} "
    "{gates:list}.",
    remedy="Remove every entry of spec.schedulingGates. Usually the controller that added a gate removes it.",
    controlled_by="spec.schedulingGates",
)
PRE_ENQUEUE = Rule(
    "scheduler.pre-enqueue",
    Effect.WAITS,
    brief="{plugin} keeps the Pod out of the active queue",
    text="The scheduler does not try to place Pod {name}, because the PreEnqueue plugin {plugin} reported: {reason}.",
    remedy="Resolve what {plugin} reports. The scheduler checks again on that plugin's cluster events, and otherwise "
    "after about 5 minutes.",
)
OTHER_SCHEDULER = Rule(
    "scheduler.other-scheduler",
    Effect.WAITS,
    brief="ignored: schedulerName is {scheduler}",
    text="Pod {name} has schedulerName {scheduler}, and kube-scheduler serves only {profiles:list}, so it ignores the "
    "Pod and records no event. The Pod stays Pending until a scheduler named {scheduler} binds it.",
    remedy="Run a scheduler named {scheduler}, or create the Pod again without spec.schedulerName.",
    controlled_by="spec.schedulerName",
)
NOT_LEADER = Rule(
    "scheduler.not-leader",
    Effect.WAITS,
    brief="queued: the scheduler does not hold its Lease yet",
    text="The scheduler has queued Pod {name}, but schedules nothing until it holds the Lease "
    "kube-system/kube-scheduler.",
    remedy="After a restart, the previous leader's Lease must expire first, which takes its `leaseDurationSeconds`.",
    controlled_by="--leader-elect",
)
NODE_NAME = Rule(
    "scheduler.node-name",
    Effect.SETTLED,
    brief="spec.nodeName is {node}: the scheduler is skipped",
    text="Pod {name} was created with spec.nodeName {node}, which skips the scheduler and its checks of taints, "
    "cordons and free resources.",
    remedy="Use a nodeSelector or node affinity instead of nodeName to let the scheduler check the node.",
    controlled_by="spec.nodeName",
)
ALREADY_BOUND = Rule(
    "scheduler.already-bound",
    Effect.SETTLED,
    brief="already bound to {node}",
    text="The scheduler saw that Pod {name} has been bound to {node}, so there is nothing to schedule.",
)
TERMINATING = Rule(
    "scheduler.terminating",
    Effect.SETTLED,
    brief="skipped: the Pod is being deleted",
    text="The scheduler does not place Pod {name}, because the Pod is being deleted.",
)
NO_NODES = Rule(
    "scheduler.no-nodes",
    Effect.WAITS,
    brief="the cluster has no nodes",
    text="The scheduler cannot place Pod {name}, because the cluster had no nodes at the last attempt.",
    remedy="Add a node, or start a kubelet so that it registers its Node. The scheduler retries with back-off.",
)
BACK_OFF = Rule(
    "scheduler.back-off",
    Effect.WAITS,
    brief="{failures:#attempt} failed; the next is in {wait}",
    text="The scheduler is backing off and retries Pod {name} in {wait}, because {failures:#attempt} in a row ended in "
    "an error. The last one was: {error}",
    remedy="Fix that error if it still applies. The delay doubles with each error, up to 10 s by default.",
    controlled_by="podInitialBackoffSeconds, podMaxBackoffSeconds",
)
RESERVATION_REJECTED = Rule(
    "scheduler.reservation-rejected",
    Effect.WAITS,
    brief="{plugins:list} rejected the selected node",
    text="The scheduler selected a node for Pod {name}, but the plugin {plugins:list} then rejected the Pod: {error}",
    remedy="Resolve what the plugin reports. The scheduler retries on that plugin's cluster events, and otherwise "
    "after about 5 minutes.",
)
