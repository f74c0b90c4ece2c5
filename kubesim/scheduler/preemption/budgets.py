"""Finds the victims whose eviction would violate a PodDisruptionBudget (PDB). Preemption avoids them if it can.

Upstream: `FilterVictimsWithPDBViolation` in pkg/scheduler/framework/preemption.
"""

from collections.abc import Iterable, Sequence

from kubesim.api.selectors import Selector, label_selector
from kubesim.api.stored import Stored
from kubesim.api.views import PodDisruptionBudget
from kubesim.scheduler.pod_info import PodInfo


class Budget:
    """The fields of a PodDisruptionBudget that preemption reads."""

    __slots__ = ("allowed", "disrupted", "name", "namespace", "selector")

    def __init__(self, budget: PodDisruptionBudget, selector: Selector) -> None:
        self.name = budget.metadata.name
        self.namespace = budget.metadata.namespace
        self.selector = selector
        self.allowed = budget.status.disruptions_allowed
        self.disrupted = budget.status.disrupted_pods  # Evictions that the PDB has already counted.

    def covers(self, pod: PodInfo) -> bool:
        """Whether evicting the Pod counts against this budget."""
        return (
            self.namespace == pod.namespace
            and self.selector.matches(pod.pod.metadata.labels)
            and pod.name not in self.disrupted
        )


def read_budgets(stored: Iterable[Stored]) -> list[Budget]:
    """Reads the PDBs, except those with an empty or invalid selector."""
    budgets = []
    for each in stored:
        view = each.view(PodDisruptionBudget)
        try:
            selector = label_selector(view.spec.selector)
        except ValueError:
            continue
        if not selector.empty and not selector.nothing:
            budgets.append(Budget(view, selector))
    return budgets


def filter_victims_with_pdb_violation(
    pods: Sequence[PodInfo], budgets: Sequence[Budget]
) -> tuple[list[PodInfo], list[PodInfo]]:
    """Splits Pods into those whose eviction, in this order, would violate a PDB, and the others."""
    left = [budget.allowed for budget in budgets]
    violating: list[PodInfo] = []
    others: list[PodInfo] = []
    for pod in pods:
        is_violated = False
        for number, budget in enumerate(budgets if pod.pod.metadata.labels else ()):
            if budget.covers(pod):
                left[number] -= 1
                is_violated = left[number] < 0
                if is_violated:
                    break  # As upstream, the Pod does not count against its remaining PDBs.
        if is_violated:
            violating.append(pod)
        else:
            others.append(pod)
    return violating, others
