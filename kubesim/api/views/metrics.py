"""What the resource metrics API (metrics.k8s.io) reports of Pods.

Upstream: k8s.io/metrics/pkg/apis/metrics/v1beta1/types.go.
"""

from msgspec import field

from kubesim.api.views.base import Quantity, View
from kubesim.api.views.meta import ApiObject


class ContainerMetrics(View, frozen=True):
    """The usage of one container."""

    name: str = ""
    usage: dict[str, Quantity] = field(default_factory=dict)


class PodMetrics(ApiObject, frozen=True):
    """The usage of a Pod's containers, averaged over the `window` before `timestamp`."""

    containers: tuple[ContainerMetrics, ...] = ()
    timestamp: str = ""
    window: str = ""
