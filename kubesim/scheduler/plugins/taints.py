"""Matches tolerations against taints, for several plugins.

Upstream: k8s.io/component-helpers/scheduling/corev1. Left out: the operators Lt and Gt, whose feature gate is disabled
by default.
"""

from collections.abc import Callable, Iterable

from kubesim.api.scheduling import tolerates
from kubesim.api.views import Taint, Toleration

NO_SCHEDULE = "NoSchedule"
PREFER_NO_SCHEDULE = "PreferNoSchedule"
NO_EXECUTE = "NoExecute"
UNSCHEDULABLE_TAINT = Taint(key="node.kubernetes.io/unschedulable", effect=NO_SCHEDULE)


def tolerates_any(tolerations: Iterable[Toleration], taint: Taint) -> bool:
    """Whether any of the tolerations matches the taint."""
    return any(tolerates(toleration, taint) for toleration in tolerations)


def find_matching_untolerated_taint(
    taints: Iterable[Taint], tolerations: Iterable[Toleration], effects: Callable[[str], bool]
) -> Taint | None:
    """The first untolerated taint whose effect passes `effects`."""
    for taint in taints:
        if effects(taint.effect) and not tolerates_any(tolerations, taint):
            return taint
    return None


def is_hard_effect(effect: str) -> bool:
    """Whether a taint with this effect prevents scheduling."""
    return effect in (NO_SCHEDULE, NO_EXECUTE)
