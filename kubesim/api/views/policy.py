"""PodDisruptionBudgets, which limit how many Pods of a set may be evicted at a time.

Upstream: k8s.io/api/policy/v1/types.go.
"""

from msgspec import field

from kubesim.api.views.base import IntOrString, View
from kubesim.api.views.meta import ApiObject, LabelSelector


class PodDisruptionBudgetSpec(View, frozen=True):
    """Selects Pods, and says how many must stay available."""

    max_unavailable: IntOrString | None = None
    min_available: IntOrString | None = None
    selector: LabelSelector | None = None


class PodDisruptionBudgetStatus(View, frozen=True):
    """The number of healthy Pods and of allowed disruptions."""

    disrupted_pods: dict[str, str] = field(default_factory=dict)
    disruptions_allowed: int = 0


class PodDisruptionBudget(ApiObject, frozen=True):
    """Limits voluntary evictions."""

    spec: PodDisruptionBudgetSpec = PodDisruptionBudgetSpec()
    status: PodDisruptionBudgetStatus = PodDisruptionBudgetStatus()
