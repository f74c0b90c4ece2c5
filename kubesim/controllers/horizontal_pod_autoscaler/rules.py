"""The rules of the HPA controller.

Each decision is recorded about both the HPA and its scale target, so the texts name them explicitly.
"""

from kubesim.sim import Effect, Rule

KEEPS = "HorizontalPodAutoscaler {hpa} keeps {target} at {current:#replica}"
SCALES = "HorizontalPodAutoscaler {hpa} decided to scale {target} from {current} to {replicas:#replica}"
DOES_NOT_SCALE = "HorizontalPodAutoscaler {hpa} does not scale {target}, because "
MEASURED = "{metric} is at {usage} with a target of {target_value}"
ARITHMETIC = "{pods} \N{MULTIPLICATION SIGN} {usage} / {target_value} = {exact:.2f}, rounded up to {recommended}"
SEVERAL = "{metrics:?| This is the highest recommendation of the HPA's metrics.}"
ADJUSTED = (
    "{is_adjusted:? The measured value is {measured}, but {assumed:#Pod} {assumed:?is|are} unready or without metrics, "
    "and counted conservatively.|}"
)
CONTAINERS = "{is_split:? The metric covers {containers:?only container|the containers} {containers:list}.|}"
COVERAGE = CONTAINERS + ADJUSTED
DETAILS = COVERAGE + SEVERAL
FROM_ZERO = "{is_zero:? At 0 replicas, the formula counts one Pod.|}"
FORMULA = ". For {metric}, the formula is Pods times usage divided by target: " + ARITHMETIC + "." + FROM_ZERO + DETAILS
RECOMMENDS = ", although " + MEASURED + " and recommends {recommended}"
OWNS_REPLICAS = "The HPA overwrites manual changes to the replicas; change its metrics or its replica range instead."
ONE_CONTAINER = "To scale on the usage of container {busiest} alone, use a ContainerResource metric."
WAIT_FOR_PODS = "The HPA needs ready Pods that report metrics. If some stay unready, ask `kubesim why` about {target}."
CHANGE_METRICS = "{is_hidden:?" + ONE_CONTAINER + "|" + OWNS_REPLICAS + "}"

SCALE = Rule(
    "hpa.scale",
    Effect.ACTS,
    brief="the metric is at {usage} and its target is {target_value}, which needs {recommended:#replica}",
    text=SCALES + FORMULA,
    remedy=CHANGE_METRICS,
    controlled_by="spec.metrics",
)
SCALE_LIMITED = Rule(
    "hpa.scale-limited",
    Effect.ACTS,
    brief="the metric needs {recommended:#replica}, but {limit} {limits:?makes|make} it {replicas}",
    text=SCALES
    + ". The metric {metric} was at {usage} with a target of {target_value} and recommended {recommended}, but "
    "{changes}." + COVERAGE,
    remedy=OWNS_REPLICAS,
    controlled_by="spec.minReplicas, spec.maxReplicas, spec.behavior",
)
OUT_OF_RANGE = Rule(
    "hpa.out-of-range",
    Effect.ACTS,
    brief="the replicas must be between {min_replicas} and {max_replicas}",
    text=SCALES
    + " without reading metrics, because the count must be between minReplicas {min_replicas} and maxReplicas "
    "{max_replicas}.",
    remedy=OWNS_REPLICAS,
    controlled_by="spec.minReplicas, spec.maxReplicas",
)
STEADY = Rule(
    "hpa.steady",
    Effect.SETTLED,
    brief="the metric is at {usage} and its target is {target_value}, which still needs {recommended:#replica}",
    text=KEEPS + FORMULA,
    remedy=CHANGE_METRICS,
    controlled_by="spec.metrics",
)
TOLERANCE = Rule(
    "hpa.tolerance",
    Effect.SETTLED,
    brief="the metric is close enough to its target",
    text=KEEPS
    + ", because "
    + MEASURED
    + ". The ratio {ratio:.2f} is within the tolerance of {tolerance:percent}."
    + DETAILS,
    remedy="{is_adjusted:?" + WAIT_FOR_PODS + " |}" + CHANGE_METRICS,
    controlled_by="spec.behavior.scaleUp.tolerance, spec.behavior.scaleDown.tolerance",
)
UNCERTAIN = Rule(
    "hpa.uncertain",
    Effect.WAITS,
    brief="no scaling while {assumed:#Pod} {assumed:?is|are} unready or without metrics",
    text=KEEPS
    + ", although "
    + MEASURED
    + ". {assumed:#Pod} {assumed:?is|are} unready or without metrics, and a conservative estimate does not confirm a "
    "change in that direction.",
    remedy="The HPA acts once those Pods are ready and report metrics.",
    controlled_by="--horizontal-pod-autoscaler-cpu-initialization-period",
)
STABILIZED = Rule(
    "hpa.stabilized",
    Effect.WAITS,
    brief="the metric needs {recommended:#replica}; the stabilization window ends in {wait}",
    text=KEEPS
    + RECOMMENDS
    + ". To prevent flapping, it scales only when all recommendations in the stabilization window of "
    "{window_seconds:duration} agree on the direction. If the metric stays as it is, that is in {wait}.",
    remedy="Wait, or lower stabilizationWindowSeconds in the HPA's spec.behavior.",
    controlled_by="stabilizationWindowSeconds in spec.behavior.scaleDown and spec.behavior.scaleUp",
)
RATE_LIMITED = Rule(
    "hpa.rate-limited",
    Effect.WAITS,
    brief="the metric needs {recommended:#replica}, but the scaling policies allow no change yet",
    text=KEEPS + RECOMMENDS + ", because its {direction} policies allow no change now.",
    remedy="Wait for the policy's period to pass, or change the HPA's spec.behavior.{direction}. With selectPolicy "
    "Disabled, the HPA never scales in that direction.{is_zero:? From 0 replicas, a Percent policy allows no Pod.|}",
    controlled_by="spec.behavior",
)
AT_MAXIMUM = Rule(
    "hpa.max-replicas",
    Effect.REFUSES,
    brief="the metric needs {recommended:#replica}, but maxReplicas is {current}",
    text=KEEPS + RECOMMENDS + ", because maxReplicas is {current}." + COVERAGE,
    remedy="Raise the HPA's spec.maxReplicas.",
    controlled_by="spec.maxReplicas",
)
AT_MINIMUM = Rule(
    "hpa.min-replicas",
    Effect.SETTLED,
    brief="the metric needs {recommended:#replica}, but minReplicas is {current}",
    text=KEEPS + RECOMMENDS + ", because minReplicas is {current}." + COVERAGE,
    remedy="{can_lower:?Lower the HPA's spec.minReplicas; with its metrics, the minimum is {lowest}.{is_hidden:? |}|}"
    "{is_hidden:?" + ONE_CONTAINER + "|}",
    controlled_by="spec.minReplicas",
)
AT_ZERO = Rule(
    "hpa.at-zero",
    Effect.SETTLED,
    brief="the metric is at {usage}, which needs no replicas",
    text=KEEPS
    + ", because minReplicas is 0 and "
    + MEASURED
    + ". The HPA scaled the target to zero itself, so it scales up again when the metric rises above 0.",
    remedy="To keep a Pod running, raise the HPA's spec.minReplicas.",
    controlled_by="spec.minReplicas, spec.metrics",
)
DISABLED = Rule(
    "hpa.disabled",
    Effect.REFUSES,
    brief="autoscaling is off while the target has 0 replicas",
    text=DOES_NOT_SCALE + "the target has 0 replicas, which disables autoscaling. An HPA scales up from zero only if "
    "it scaled the target to zero itself (the condition ScaledToZero).",
    remedy="Scale {target} to at least 1 replica.",
    controlled_by="the target's spec.replicas",
)
METRICS_FAILED = Rule(
    "hpa.metrics-failed",
    Effect.WAITS,
    brief="cannot scale: {failed} of {metrics:#metric} {failed:?is|are} unavailable",
    text=DOES_NOT_SCALE
    + "it cannot compute {failed} of {metrics:#metric}.{metrics:?| While a metric fails, the others can cause a "
    "scale-up but no scale-down.} The error: {error}",
    remedy="Make the metric available, or remove it from spec.metrics. Resource metrics need ready Pods that "
    "metrics-server has scraped; other metrics need a metrics adapter. The HPA retries at every sync.",
    controlled_by="spec.metrics",
)
MISSING_REQUEST = Rule(
    "hpa.missing-request",
    Effect.WAITS,
    brief="cannot scale: container {container} has no {resource} request",
    text=DOES_NOT_SCALE + "container {container} of Pod {pod} has no {resource} request. Utilization is usage divided "
    "by the request, so the metric is unknown.",
    remedy="Set resources.requests.{resource} on every container of the Pod template, including sidecars, or use a "
    "target of the type AverageValue.",
    controlled_by="spec.metrics, the containers' resources.requests",
)
NO_METRICS_API = Rule(
    "hpa.no-metrics-api",
    Effect.WAITS,
    brief="cannot scale: the resource metrics API is missing",
    text=DOES_NOT_SCALE + "the cluster does not serve the resource metrics API (metrics.k8s.io), which metrics-server "
    "provides.",
    remedy="Install metrics-server: `kubesim addons enable metrics-server`.",
)
INVALID_SELECTOR = Rule(
    "hpa.invalid-selector",
    Effect.REFUSES,
    brief="the target's selector is missing or ambiguous",
    text=DOES_NOT_SCALE + "it cannot tell which Pods are the target's alone: {error}.",
    remedy="Give the target a selector that matches only its own Pods, and use one HPA per target.",
    controlled_by="spec.scaleTargetRef, the target's spec.selector",
)
SCALE_FAILED = Rule(
    "hpa.scale-failed",
    Effect.WAITS,
    brief="cannot {verb} the target's scale",
    text=DOES_NOT_SCALE + "its last attempt to {verb} the scale subresource returned: {error}",
    remedy="Check the apiVersion, kind and name in spec.scaleTargetRef, and fix that error. The HPA retries at "
    "every sync.",
    controlled_by="spec.scaleTargetRef",
)
STALE_CACHE = Rule(
    "hpa.stale-cache",
    Effect.WAITS,
    brief="the controller's cache is behind",
    text=DOES_NOT_SCALE + "the controller's informer cache does not contain its last update of the HPA's status yet.",
    remedy="Wait for the controller manager to receive its watch events. The HPA retries at every sync.",
)
RELEASED = Rule(
    "hpa.released",
    Effect.SETTLED,
    brief="no longer autoscaled by {hpa}",
    text="HorizontalPodAutoscaler {hpa} no longer scales {target}: it was deleted or given another target, and left "
    "the replicas unchanged.",
)
