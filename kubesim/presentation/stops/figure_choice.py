"""Chooses the figure that draws the moment of an automatic stop."""

from __future__ import annotations

from kubesim.presentation.figures.catalog import DEFAULT_FIGURE
from kubesim.presentation.figures.chart.figure import ChartFigure
from kubesim.presentation.figures.figure import Focus

# By figure: prefixes of rule identifiers and of other types of news. The longest prefix wins.
FIGURE_OF_NEWS: dict[str, tuple[str, ...]] = {
    "chart": (
        "hpa.scale", "hpa.stabilized", "hpa.rate-limited", "hpa.max-replicas", "hpa.min-replicas", "hpa.out-of-range",
        "admission.quota-exceeded", "admission.quota-unspecified", "resourcequota.", "eviction.granted-by-budget",
        "eviction.refused", "cluster-autoscaler.scale-", "kubelet.container.crash-loop-oom",
    ),
    "raft": ("raft.elected",),
}  # fmt: skip


def figure_for(type_: str) -> str:
    """Returns the name of the figure for a type of news."""
    matches = [(len(each), name) for name, types in FIGURE_OF_NEWS.items() for each in types if type_.startswith(each)]
    return max(matches)[1] if matches else DEFAULT_FIGURE


def figure_that_draws(name: str, focus: Focus) -> str:
    """The figure `chart` draws the panels `memory` and `replicas` of `cluster`, unless a stop marks a component."""
    has_chart = name == DEFAULT_FIGURE and ("memory" in focus.shown or "replicas" in focus.shown)
    return ChartFigure.name if has_chart and focus.mark in ("", *ChartFigure.marks) else name
