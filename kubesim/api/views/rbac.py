"""Aggregated ClusterRoles.

Upstream: k8s.io/api/rbac/v1/types.go.
"""

from kubesim.api.views.base import View
from kubesim.api.views.meta import ApiObject, LabelSelector


class AggregationRule(View, frozen=True):
    """Selects the ClusterRoles whose rules are combined."""

    cluster_role_selectors: tuple[LabelSelector, ...] = ()


class ClusterRole(ApiObject, frozen=True):
    """Permissions for all namespaces; its rules are read as plain objects."""

    aggregation_rule: AggregationRule | None = None
