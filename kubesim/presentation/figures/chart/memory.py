"""The chart of memory: containers against their request and limit, and a node's Pods against its eviction threshold."""

from collections import deque
from collections.abc import Iterator, Sequence

from msgspec.structs import replace

from kubesim.api.conditions import condition
from kubesim.api.quantity import value
from kubesim.api.stored import Object
from kubesim.presentation.figures.chart.cards import UNSCHEDULED, Cards, title_of
from kubesim.presentation.figures.chart.container_runs import ContainerRuns, Run, rounded, sum_of
from kubesim.presentation.figures.chart.history import MEBIBYTE, Periods, Steps, plot_of
from kubesim.presentation.figures.chart.views import Band, Chart, Cross, Plot, Series
from kubesim.presentation.figures.cluster_state import ClusterState, kind_of
from kubesim.presentation.figures.figure import Focus
from kubesim.presentation.picture.entries import short
from kubesim.sim import DecisionRecord

OOM_BACK_OFF = "kubelet.container.crash-loop-oom"
PLOTS_MAX = 3
PODS_MAX = 4  # In a plot.
RUNS_MAX = 24  # In a plot.
BACK_OFFS_MAX = 50  # Of all Pods.


class Memory:
    """Follows the memory of all containers and nodes."""

    def __init__(self, cluster: ClusterState, cards: Cards) -> None:
        self.runs = ContainerRuns(cluster)
        self._cluster = cluster
        self._cards = cards
        self._nodes: dict[str, Object] = {}  # What each kubelet has recorded.
        self._pressure: dict[str, Periods] = {}
        self._back_offs: deque[tuple[str, Band]] = deque(maxlen=BACK_OFFS_MAX)

    def on_write(self, key: str, obj: Object | None) -> None:
        """Processes the change or deletion of an object."""
        now = self._cluster.now
        if obj is None:
            self._nodes.pop(key, None)
            self._pressure.pop(key, None)
            for index, (pod, band) in enumerate(list(self._back_offs)):
                if pod == key:
                    self._back_offs[index] = (pod, replace(band, end=min(now, band.end or now)))
        elif kind_of(key) == "Node":
            is_true = condition(obj, "MemoryPressure").get("status") == "True"
            self._pressure.setdefault(key, Periods("MemoryPressure")).set(now, is_true=is_true)

    def on_decision(self, record: DecisionRecord) -> None:
        """Processes a decision."""
        if record.rule.id == OOM_BACK_OFF and record.until_ns:
            self._back_offs.append((record.subject, Band("back-off", self._cluster.now, record.until_ns / 1e9)))

    def on_thresholds(self, fields: Object) -> None:
        """Processes the record of a node's eviction threshold."""
        self._nodes[f"Node {fields['node']}"] = fields

    def chart(self, keys: Sequence[str], focus: Focus) -> Chart:
        """Returns the plots of nodes and workloads. The first is the largest."""
        runs = self.runs.all()
        nodes = [key for key in keys if kind_of(key) == "Node"][:PLOTS_MAX]
        workloads = [key for key in keys if kind_of(key) != "Node"][:PLOTS_MAX]
        plots = [plot for key in nodes for plot in self._node_plots(key, runs, workloads, focus)]
        plots += [plot for key in workloads for plot in self._container_plots(key, runs, focus)]
        plots = plots or [Plot(f"{title_of(keys[0])}: no data", 0, "Mi")]
        plots[1:] = [replace(plot, is_minor=True) for plot in plots[1:PLOTS_MAX]]
        if nodes:
            cards = [self._cards.unscheduled(focus), *(self._cards.node(key, focus) for key in nodes)]
        else:
            cards = [self._cards.workload(key, focus) for key in workloads]
            cards += [self._cards.unscheduled(focus)] if focus.mark == UNSCHEDULED else []
        return Chart("Memory", plots=plots, cards=cards)

    def _container_plots(self, workload: str, all_runs: Sequence[Run], focus: Focus) -> Iterator[Plot]:
        own = [run for run in all_runs if workload in (run.workload, run.pod)]
        pods = _choose_pods(own, focus)
        names = dict.fromkeys(run.container for run in sorted(own, key=lambda run: (not run.failure, bool(run.end))))
        for name in names:
            runs = [run for run in own if run.container == name and run.pod in pods][-RUNS_MAX:]
            series = [replace(self._series_of(run), points=rounded(run.points), slope=run.slope) for run in runs]
            title = title_of(workload) + (f", container {name}" if len(names) > 1 else "")
            if others := len({run.pod for run in own if run.end is None}.difference(pods)):
                title += f" (+{others} not drawn)"
            bands = [band for pod, band in self._back_offs if pod in pods and any(run.failure for run in runs)]
            plot = plot_of(title, [*series, *self._limits(runs)], "Mi", bands)
            crosses = [Cross(run.failure, rounded(run.points)[-1]) for run in runs if run.failure]
            yield _capped(replace(plot, crosses=crosses), max((self._memory_of(run.node) for run in runs), default=0))

    def _series_of(self, run: Run) -> Series:
        colour = f"pod-{self._cluster.colour_of(run.pod)}"
        return Series(f"Pod {run.letter}", (), "area", colour, "memory", end=run.end, letter=run.letter)

    def _limits(self, runs: Sequence[Run]) -> Iterator[Series]:
        """Yields the limit and request of the newest container at each time. A leak without a limit fills its node."""
        requests = Steps()
        limits = Steps()
        for seconds, request, limit in sorted(each for run in runs for each in run.resources):
            requests.set(seconds, round(request, 1))
            limits.set(seconds, round(limit, 1))
        if any(limit for _, limit in limits.points):
            series = limits.series("limit", "limit", "failed", "limit", "Mi")
            yield series if limits.value else replace(series, label="", end=limits.points[-1][0])
        elif runs and (runs[-1].slope or runs[-1].failure) and self._cluster.get(runs[-1].node):
            yield self._capacity(runs[-1].node, runs[0].points[0][0])
        if requests.value:
            yield requests.series("request", "reserved", "quiet", "request", "Mi")

    def _memory_of(self, node: str) -> int:
        status = (self._cluster.get(node) or {}).get("status") or {}
        return value((status.get("capacity") or {}).get("memory", 0)) // MEBIBYTE

    def _capacity(self, node: str, since: float) -> Series:
        capacity = self._memory_of(node)
        return Series(f"node: {capacity}Mi", [(since, capacity)], "limit", "quiet")

    def _node_plots(self, node: str, all_runs: Sequence[Run], plotted: Sequence[str], focus: Focus) -> Iterator[Plot]:
        """Yields the plot of a node. The Pods of the `plotted` workloads have their labels in other plots."""
        runs = [run for run in all_runs if run.node == node]
        if not runs or node not in self._pressure:
            return
        recorded = self._nodes.get(node, {})
        start = (runs[0].points[0][0], recorded.get("system", 0) / MEBIBYTE)
        pods = _choose_pods(runs, focus)
        below = [run for run in runs if run.pod not in pods]
        points, slope = sum_of(below, start)
        label = "others" if any(run.letter for run in below) else "system"
        series = [Series(label if recorded or below else "", points, "stacked", "pod-0", slope=slope)]
        crosses = []
        for pod in pods:
            own = [run for run in runs if run.pod == pod]
            below += own
            points, slope = sum_of(below, start)
            layer = replace(self._series_of(own[-1]), points=points, slope=slope, style="stacked", end=None)
            has_label = any(run.end is None and run.workload not in plotted for run in own)
            series.append(layer if has_label else replace(layer, label=""))
            for run in own:
                ends = [point for point in points if run.failure and point[0] == round(run.points[-1][0], 3)]
                crosses += [Cross(f"{run.letter} {run.failure}", point) for point in ends[:1]]
        series.append(self._capacity(node, start[0]))
        if threshold := recorded.get("threshold"):
            line = rounded([(start[0], threshold / MEBIBYTE)])
            series.append(Series(f"evict at {line[0][1]:.0f}Mi", line, "limit", "failed", "threshold"))
        plot = plot_of(f"All Pods on {short(node)}", series, "Mi", self._pressure[node].bands)
        yield _capped(replace(plot, crosses=crosses), self._memory_of(node))


def _capped(plot: Plot, capacity: float) -> Plot:
    """A fast leak has exceeded its node's memory when the simulated OOM killer acts. Its line ends at the capacity."""
    if not capacity:
        return plot
    crosses = sorted(plot.crosses, key=lambda cross: cross.point)  # The page labels the last one.
    killed = {cross.point: (cross.point[0], min(capacity, cross.point[1])) for cross in plot.crosses}
    return replace(
        plot,
        top=min(plot.top, capacity),
        series=[replace(each, points=[killed.get(point, point) for point in each.points]) for each in plot.series],
        crosses=[replace(each, point=killed[each.point]) for each in crosses],
    )


def _choose_pods(runs: Sequence[Run], focus: Focus) -> list[str]:
    """Returns, oldest first, the Pods that a stop names, that grow or have failed, or else that use the most."""

    def rank(run: Run) -> tuple[bool, bool, bool, float]:
        is_growing = run.end is None and (run.slope > 0 or run.points[-1][1] > run.points[0][1])
        return run.pod in focus.objects, is_growing or bool(run.failure), run.end is None, run.end or run.points[-1][1]

    ranked = dict.fromkeys(run.pod for run in sorted(runs, key=rank, reverse=True) if run.letter)
    chosen = list(ranked)[:PODS_MAX]
    return list(dict.fromkeys(run.pod for run in runs if run.pod in chosen))
