"""The rules that `eviction_manager.py` applies: which Pod is evicted and why, and which Pods are rejected.

Upstream: pkg/kubelet/eviction.
"""

from kubesim.sim import Effect, Rule

EVICTED_BECAUSE = (
    "The kubelet of {node} evicted Pod {name}, because {signal} was {available}, below the {hardness} eviction "
    "threshold of {threshold}. The Pod used {used} and requested {request} of {resource}. "
)
EVICTION_REMEDY = (
    "An evicted Pod stays Failed; only a controller can replace it. Set requests that cover the real usage, set "
    "limits, or use a higher PriorityClass. Node-pressure eviction ignores PodDisruptionBudgets."
)
EVICTION_FIELDS = "evictionHard, evictionSoft, spec.containers[].resources.requests, spec.priorityClassName"

EVICT_ONLY_CANDIDATE = Rule(
    "kubelet.termination.evicted-only-candidate",
    Effect.ACTS,
    brief="{signal} is below {threshold}, and only this Pod can be evicted",
    text=EVICTED_BECAUSE + "It was the only Pod on the node that could be evicted.",
    remedy=EVICTION_REMEDY,
    controlled_by=EVICTION_FIELDS,
)
EVICT_WITHOUT_STATS = Rule(
    "kubelet.termination.evicted-without-stats",
    Effect.ACTS,
    brief="{signal} is below {threshold}, and this Pod's usage is unknown",
    text=EVICTED_BECAUSE + "It ranked before Pod {runner_up}, because Pods without usage statistics come first.",
    remedy=EVICTION_REMEDY,
    controlled_by=EVICTION_FIELDS,
)
EVICT_ABOVE_REQUEST = Rule(
    "kubelet.termination.evicted-above-request",
    Effect.ACTS,
    brief="{signal} is below {threshold}, and this Pod uses more than it requests",
    text=EVICTED_BECAUSE + "It ranked first because it exceeded its request, and the next candidate, Pod {runner_up}, "
    "did not. This counts before priority.",
    remedy=EVICTION_REMEDY,
    controlled_by=EVICTION_FIELDS,
)
EVICT_LOWER_PRIORITY = Rule(
    "kubelet.termination.evicted-lower-priority",
    Effect.ACTS,
    brief="{signal} is below {threshold}, and this Pod has a lower priority",
    text=EVICTED_BECAUSE + "It ranked first because its priority of {priority} is lower than the {runner_up_priority} "
    "of the next candidate, Pod {runner_up}.",
    remedy=EVICTION_REMEDY,
    controlled_by=EVICTION_FIELDS,
)
EVICT_HIGHEST_USAGE = Rule(
    "kubelet.termination.evicted-highest-usage",
    Effect.ACTS,
    brief="{signal} is below {threshold}, and this Pod has the highest usage minus request",
    text=EVICTED_BECAUSE + "The next candidate, Pod {runner_up}, has the same priority, so usage minus request "
    "decided: no Pod of that priority had a higher value.",
    remedy=EVICTION_REMEDY,
    controlled_by=EVICTION_FIELDS,
)
# The rule for each position of `EvictionRank`, in which the first difference decides.
RANKING_RULES = (EVICT_WITHOUT_STATS, EVICT_ABOVE_REQUEST, EVICT_LOWER_PRIORITY, EVICT_HIGHEST_USAGE)
EVICT_FOR_LOCAL_STORAGE = Rule(
    "kubelet.termination.evicted-storage-limit",
    Effect.ACTS,
    brief="the Pod exceeded its local storage limit",
    text="The kubelet evicted Pod {name}, because it exceeded its own storage limit, whatever space the node had left: "
    "{message}",
    remedy="Raise the limit, write less, or write to a PersistentVolume.",
    controlled_by="spec.volumes[].emptyDir.sizeLimit, spec.containers[].resources.limits.ephemeral-storage",
)
REJECT_UNDER_PRESSURE = Rule(
    "kubelet.admission.node-pressure",
    Effect.REFUSES,
    brief="rejected: the node has {conditions:list}",
    text="The kubelet of {node} rejected Pod {name} with the reason Evicted before it ran, because the node had "
    "{conditions:list}. MemoryPressure alone rejects only BestEffort Pods; other pressure rejects all but critical "
    "Pods.",
    remedy="Create a new Pod on another node, or after the condition has cleared.",
    controlled_by="evictionHard, evictionSoft, evictionPressureTransitionPeriod",
)
