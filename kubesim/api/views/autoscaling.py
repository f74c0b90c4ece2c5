"""Horizontal Pod autoscalers (autoscaling/v2) and the subresource `scale` (autoscaling/v1).

Upstream: k8s.io/api/autoscaling/{v1,v2}/types.go.
"""

from kubesim.api.views.base import Quantity, View
from kubesim.api.views.meta import ApiObject, LabelSelector


class CrossVersionObjectReference(View, frozen=True):
    """A reference to an object of any kind in the HorizontalPodAutoscaler's namespace."""

    api_version: str = ""
    kind: str = ""
    name: str = ""


class HPAScalingPolicy(View, frozen=True):
    """The largest change in a period: a number of Pods or a percentage."""

    type: str = ""
    period_seconds: int = 0
    value: int = 0


class HPAScalingRules(View, frozen=True):
    """The rules for scaling in one direction."""

    policies: tuple[HPAScalingPolicy, ...] = ()
    select_policy: str = ""
    stabilization_window_seconds: int | None = None
    tolerance: Quantity | None = None


class HorizontalPodAutoscalerBehavior(View, frozen=True):
    """The rules for scaling up and down."""

    scale_down: HPAScalingRules | None = None
    scale_up: HPAScalingRules | None = None


class MetricTarget(View, frozen=True):
    """The target of a metric: a total value, an average per Pod, or a percentage of the Pods' requests."""

    type: str = ""
    average_utilization: int | None = None
    average_value: Quantity | None = None
    value: Quantity | None = None


class MetricIdentifier(View, frozen=True):
    """The name of a metric, and a selector of its series."""

    name: str = ""
    selector: LabelSelector | None = None


class ResourceMetricSource(View, frozen=True):
    """The cpu or memory of all containers."""

    name: str = ""
    target: MetricTarget = MetricTarget()


class ContainerResourceMetricSource(View, frozen=True):
    """The cpu or memory of one container of each Pod."""

    name: str = ""
    container: str = ""
    target: MetricTarget = MetricTarget()


class PodsMetricSource(View, frozen=True):
    """A custom metric of each Pod."""

    metric: MetricIdentifier = MetricIdentifier()
    target: MetricTarget = MetricTarget()


class ObjectMetricSource(View, frozen=True):
    """A custom metric of one object."""

    described_object: CrossVersionObjectReference = CrossVersionObjectReference()
    metric: MetricIdentifier = MetricIdentifier()
    target: MetricTarget = MetricTarget()


class ExternalMetricSource(View, frozen=True):
    """A metric of something outside the cluster."""

    metric: MetricIdentifier = MetricIdentifier()
    target: MetricTarget = MetricTarget()


class MetricSpec(View, frozen=True):
    """One metric; `type` says which of the others is set."""

    type: str = ""
    container_resource: ContainerResourceMetricSource | None = None
    external: ExternalMetricSource | None = None
    object: ObjectMetricSource | None = None
    pods: PodsMetricSource | None = None
    resource: ResourceMetricSource | None = None


class HorizontalPodAutoscalerSpec(View, frozen=True):
    """The scale target, the minimum and maximum replicas, and the metrics."""

    behavior: HorizontalPodAutoscalerBehavior | None = None
    max_replicas: int = 0
    metrics: tuple[MetricSpec, ...] = ()
    min_replicas: int | None = None
    scale_target_ref: CrossVersionObjectReference = CrossVersionObjectReference()


class HorizontalPodAutoscalerStatus(View, frozen=True):
    """The current and desired number of replicas."""

    current_replicas: int = 0
    desired_replicas: int = 0


class HorizontalPodAutoscaler(ApiObject, frozen=True):
    """Scales a workload by metrics."""

    spec: HorizontalPodAutoscalerSpec = HorizontalPodAutoscalerSpec()
    status: HorizontalPodAutoscalerStatus = HorizontalPodAutoscalerStatus()


class ScaleSpec(View, frozen=True):
    """The desired number of replicas."""

    replicas: int = 0


class ScaleStatus(View, frozen=True):
    """The current number of replicas, and the selector of their Pods as a string."""

    replicas: int = 0
    selector: str = ""


class Scale(ApiObject, frozen=True):
    """The scale subresource, through which any workload with replicas is scaled."""

    spec: ScaleSpec = ScaleSpec()
    status: ScaleStatus = ScaleStatus()
