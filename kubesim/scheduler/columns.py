"""The quick form of Filter and Score: verdicts and raw scores per shape of Pod, one column over all nodes.

Pods of one shape get the same answer from the same node as long as the node does not change. So the answers
are kept in arrays, and after a placement only one node has to be evaluated again, and only if the search reaches
it. What is left per Pod is a handful of array operations. This form is used from 65 nodes on, if numpy is installed.

A plugin that is `node_local` gives the answers by its own `filter` and `score`. PodTopologySpread and InterPodAffinity
look beyond one node and have a second implementation in `kubesim.scheduler.wide_columns`, so their `filter` is not
called here. Any other plugin that looks beyond one node leaves its whole profile to the readable form. A test holds
the two forms against each other.

Upstream has no such thing (v1.35's batching reuses the last Pod's ranking in a narrower case).
"""

from __future__ import annotations

import numpy as np

from kubesim.scheduler.evaluation import Evaluation
from kubesim.scheduler.framework.interface import (
    FilterPlugin,
    Plugin,
    PreFilterPlugin,
    PreScorePlugin,
    ScorePlugin,
)
from kubesim.scheduler.framework.runtime import Framework
from kubesim.scheduler.node_table import Integers, NodeTable, Places
from kubesim.scheduler.plugins.pod_volumes import has_restricted_volumes
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.shape_columns import (
    NOTHING_WIDE,
    ShapeColumns,
    WideView,
)
from kubesim.scheduler.snapshot import Snapshot
from kubesim.scheduler.wide_columns import columns_of

SHAPES_MIN = 64  # How many shapes are kept at least,
CELLS_MAX = 1_000_000  # and how many shapes times nodes otherwise: some 30 MB.


class ColumnStore:
    """The columns of the shapes that were scheduled last, for one profile."""

    def __init__(self, framework: Framework, snapshot: Snapshot) -> None:
        self._snapshot = snapshot
        self._table = NodeTable(snapshot)
        self._columns: dict[bytes, ShapeColumns] = {}
        kinds = (PreFilterPlugin, FilterPlugin, PreScorePlugin, ScorePlugin)
        deciding = [(plugin, weight) for plugin, weight in framework.weighted if isinstance(plugin, kinds)]
        wide = [(plugin, weight, columns_of(plugin)) for plugin, weight in deciding if not plugin.node_local]
        self._wide = [(plugin, weight, columns) for plugin, weight, columns in wide if columns is not None]
        # The first rejection counts, so a plugin that looks beyond one node must be asked after all that do not.
        filters = [plugin.node_local for plugin in framework.filters]
        self._usable = len(self._wide) == len(wide) and filters == sorted(filters, reverse=True)
        self._usable = self._usable and not framework.has_custom_points
        local: list[tuple[Plugin, int]] = [(plugin, weight) for plugin, weight in deciding if plugin.node_local]
        self._local = Framework(framework.profile, [(framework.queue_sort, 0), *local], framework.nominator)

    def evaluate(self, pod: PodInfo, start: int, wanted: int) -> Evaluation | None:
        """The same result as the readable form; None if only that form can evaluate this Pod."""
        spec = pod.pod.spec
        # A Pod that names its node or its own claims shares its verdicts with no other, so a column would not pay.
        if not self._usable or spec.node_name or has_restricted_volumes(pod):
            return None
        if len(self._local.nominator) and self._nominations_affect_topology(pod):
            return None
        wide = self._evaluate_wide(pod)
        if wide is None:
            return None
        columns = self._columns.pop(pod.shape.signature, None)
        # A node that comes or goes shifts the indices, and with them the meaning of every cell.
        if columns is None or columns.layout != self._snapshot.layout:
            columns = ShapeColumns(self._local, self._snapshot, pod)
        self._columns[pod.shape.signature] = columns  # The latest is last.
        if len(self._columns) > max(SHAPES_MIN, CELLS_MAX // len(self._snapshot)):
            del self._columns[next(iter(self._columns))]
        return columns.evaluate(pod, start, wanted, wide) if columns.usable else None

    def _nominations_affect_topology(self, pod: PodInfo) -> bool:
        """Whether nominated Pods could reject this one by more than the resources they take, e.g. by anti-affinity."""
        nominator = self._local.nominator
        if any(
            other.priority >= pod.priority and other.uid != pod.uid for other in nominator.with_anti_affinity.values()
        ):
            return True
        has_hard_constraints = any(columns.has_hard_constraints(pod) for _, _, columns in self._wide)
        return has_hard_constraints and any(nominator.competing_pods(pod, node) for node in nominator.by_node)

    def _evaluate_wide(self, pod: PodInfo) -> WideView | None:
        """Verdicts and scores of the plugins that look beyond one node; None if the node table is too big."""
        table = self._table
        applicable = [one for one in self._wide if one[2].applies_to(pod, table)]
        if not applicable:
            return NOTHING_WIDE
        table.sync()
        if table.is_too_big:
            return None
        layers = [
            (mask, status.by(plugin.name))
            for plugin, _, columns in applicable
            for mask, status in columns.layers(pod, table)
        ]

        def scores(feasible: Places) -> Integers:
            total: Integers = np.zeros(len(feasible), np.int64)
            for _, weight, columns in applicable:
                column = columns.scores(pod, table, feasible)
                if column is not None:
                    total += weight * column
            return total

        return WideView(layers, scores)
