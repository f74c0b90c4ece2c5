"""The fast path of Filter and Score: caches per-node results for each Pod shape in numpy arrays (columns).

Pods of the same shape get the same result from a node until that node changes. After a placement only one node has to
be evaluated again, and only if the search reaches it. The remaining work per Pod is a few array operations. The fast
path is used with 65 or more nodes, if numpy is installed.

`node_local` plugins fill the columns through their own `filter` and `score`. PodTopologySpread and InterPodAffinity
depend on other nodes too (they are "wide"), and have a second implementation in `kubesim.scheduler.wide_columns`. A
profile with any other wide plugin always uses the normal path. Tests check that both paths give the same results.

Upstream has no equivalent. Its opportunistic batching (v1.35) reuses the previous Pod's ranking in fewer cases.
"""

from kubesim.scheduler.evaluation import Evaluation
from kubesim.scheduler.framework.interface import (
    FilterPlugin,
    PermitPlugin,
    Plugin,
    PluginError,
    PostFilterPlugin,
    PreBindPlugin,
    PreFilterPlugin,
    PreScorePlugin,
    QueueSortPlugin,
    ReservePlugin,
    Scale,
    ScorePlugin,
)
from kubesim.scheduler.framework.runtime import Framework
from kubesim.scheduler.node_table import Integers, NodeTable, Places
from kubesim.scheduler.plugins.pod_volumes import has_restricted_volumes
from kubesim.scheduler.plugins.registry import is_built_in
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.shape_columns import (
    NOTHING_WIDE,
    ShapeColumns,
    WideView,
)
from kubesim.scheduler.snapshot import Snapshot
from kubesim.scheduler.wide_columns import columns_of

SHAPES_MIN = 64  # The cache holds at least this many shapes.
CELLS_MAX = 1_000_000  # Beyond that, shapes times nodes is limited to this: about 30 MB.
OTHER_POINTS = (
    QueueSortPlugin,
    PreFilterPlugin,
    PostFilterPlugin,
    PreScorePlugin,
    ReservePlugin,
    PermitPlugin,
    PreBindPlugin,
)


class ColumnStore:
    """The columns of the most recently scheduled Pod shapes of one profile."""

    def __init__(self, framework: Framework, snapshot: Snapshot) -> None:
        self._snapshot = snapshot
        self._table = NodeTable(snapshot)
        self._columns: dict[bytes, ShapeColumns] = {}
        kinds = (PreFilterPlugin, FilterPlugin, PreScorePlugin, ScorePlugin)
        deciding = [(plugin, weight) for plugin, weight in framework.weighted if isinstance(plugin, kinds)]
        wide = [(plugin, weight, columns_of(plugin)) for plugin, weight in deciding if not _is_cacheable(plugin)]
        self._wide = [(plugin, weight, columns) for plugin, weight, columns in wide if columns is not None]
        # The first rejection is the one reported. Wide plugins are applied last here, so they must also be last in the
        # profile.
        filters = [plugin.node_local for plugin in framework.filters]
        self._usable = len(self._wide) == len(wide) and filters == sorted(filters, reverse=True)
        self._usable = self._usable and not framework.has_custom_points
        local: list[tuple[Plugin, int]] = [(plugin, weight) for plugin, weight in deciding if _is_cacheable(plugin)]
        self._local = Framework(framework.profile, [(framework.queue_sort, 0), *local], framework.nominator)

    def evaluate(self, pod: PodInfo, start: int, wanted: int) -> Evaluation | None:
        """Returns the same result as the normal path, or None if this Pod needs the normal path."""
        spec = pod.pod.spec
        # With a node name or volumes, the results are specific to this Pod and cannot be shared.
        if not self._usable or spec.node_name or has_restricted_volumes(pod):
            return None
        if len(self._local.nominator) and self._nominations_affect_topology(pod):
            return None
        wide = self._evaluate_wide(pod)
        if wide is None:
            return None
        columns = self._columns.pop(pod.shape.signature, None)
        # Adding or removing a node shifts the indices, which invalidates all columns.
        if columns is None or columns.layout != self._snapshot.layout:
            columns = ShapeColumns(self._local, self._snapshot, pod)
        self._columns[pod.shape.signature] = columns  # Most recently used last.
        if len(self._columns) > max(SHAPES_MIN, CELLS_MAX // len(self._snapshot)):
            del self._columns[next(iter(self._columns))]
        try:
            return columns.evaluate(pod, start, wanted, wide) if columns.usable else None
        except PluginError:  # The columns are incomplete. The normal path reports the error.
            del self._columns[pod.shape.signature]
            return None

    def _nominations_affect_topology(self, pod: PodInfo) -> bool:
        """Whether nominated Pods can affect this Pod through affinity or topology spread, not only resources."""
        nominator = self._local.nominator
        if any(
            other.priority >= pod.priority and other.uid != pod.uid for other in nominator.with_anti_affinity.values()
        ):
            return True
        has_hard_constraints = any(columns.has_hard_constraints(pod) for _, _, columns in self._wide)
        return has_hard_constraints and any(nominator.competing_pods(pod, node) for node in nominator.by_node)

    def _evaluate_wide(self, pod: PodInfo) -> WideView | None:
        """The Filter results and scores of the wide plugins, or None if the node table is too large."""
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

        def scores(feasible: Places) -> dict[str, Integers]:
            return {
                plugin.name: weight * column
                for plugin, weight, columns in applicable
                if (column := columns.scores(pod, table, feasible)) is not None
            }

        return WideView(layers, scores)


def _is_cacheable(plugin: Plugin) -> bool:
    """Whether columns can hold the plugin's results. The fast path fills no cycle state for other extension points."""
    if is_built_in(plugin):
        return plugin.node_local
    if not plugin.node_local or isinstance(plugin, OTHER_POINTS):
        return False
    if isinstance(plugin, ScorePlugin) and plugin.scale is not Scale.OWN:  # The columns would not call `normalize`.
        return type(plugin).normalize is ScorePlugin.normalize
    return True
