"""The chart of a cluster's size: what all Pods request against what all nodes offer, and the number of nodes."""

from collections import Counter, defaultdict

from msgspec.structs import replace

from kubesim.api.quantity import milli
from kubesim.api.quota.amounts import pod_requests, texts
from kubesim.api.services import TERMINAL_PHASES
from kubesim.api.stored import Object
from kubesim.presentation.figures.chart.cards import NODES_MAX, Cards
from kubesim.presentation.figures.chart.history import MEBIBYTE, Periods, Steps, plot_of
from kubesim.presentation.figures.chart.views import Card, Chart, Plot
from kubesim.presentation.figures.cluster_state import ClusterState, kind_of, node_of
from kubesim.presentation.figures.figure import Focus
from kubesim.sim import DecisionRecord

# The title and the unit of a resource, and the thousandths in that unit.
RESOURCES = {"cpu": ("CPU", "", 1000), "memory": ("Memory", "Gi", 1000 * 1024 * MEBIBYTE)}
Amounts = dict[tuple[str, str], int]  # Thousandths, by resource and sum.


class Capacity:
    """Keeps the sums over all Pods and nodes, and follows the Cluster Autoscaler."""

    def __init__(self, cluster: ClusterState, cards: Cards) -> None:
        self._cluster = cluster
        self._cards = cards
        self._amounts: dict[str, Amounts] = {}
        self._sums: Counter[tuple[str, str]] = Counter()
        self._steps: defaultdict[tuple[str, str], Steps] = defaultdict(Steps)
        self._nodes = Steps()
        self._target = Steps()  # Includes the nodes that are booting.
        self._booting = 0
        self._ordered_ns = -1
        self._unneeded: dict[str, None] = {}
        self._boots = Periods("booting")
        self._waits = Periods("unneeded")

    def on_write(self, key: str, obj: Object | None) -> None:
        """Processes the change or deletion of an object."""
        if kind_of(key) not in ("Pod", "Node"):
            return
        is_new = key not in self._amounts
        before = self._amounts.pop(key, {})
        after: Amounts = {}
        if obj is None:
            self._unneeded.pop(key, None)
        else:
            after = self._amounts[key] = _amounts_of(key, obj)
        if before != after:
            self._sums.subtract(before)
            self._sums.update(after)
            for name, total in self._sums.items():
                self._steps[name].set(self._cluster.now, round(total / RESOURCES[name[0]][2], 2))
        if kind_of(key) == "Node":
            if is_new and self._booting:
                self._booting -= 1
            self._count_nodes()

    def on_decision(self, record: DecisionRecord) -> None:
        """Processes a decision. One scale-up is recorded for each Pod that it helps."""
        rule = record.rule.id
        if rule == "cluster-autoscaler.scale-up.add-nodes" and record.time_ns != self._ordered_ns:
            self._ordered_ns = record.time_ns
            self._booting += record.values["nodes"]
        elif rule == "cluster-autoscaler.scale-down.unneeded":
            self._unneeded[record.subject] = None
        elif rule.startswith("cluster-autoscaler.scale-down."):
            self._unneeded.pop(record.subject, None)
        else:
            return
        self._count_nodes()

    def chart(self, focus: Focus) -> Chart:
        """Returns the chart, for the resource that has been the scarcest."""
        ordered = f"+{self._booting} ordered" if self._booting else ""
        series = [
            replace(self._target.series("", "dashed", "waiting", "needed"), label=ordered),
            self._nodes.series("nodes", "line", "text", "nodes"),
        ]
        bands = [*self._boots.bands, *(() if focus.is_asking else self._waits.bands)]
        plots = [self._plot(max(RESOURCES, key=self._scarcity)), plot_of("Nodes", series, bands=bands)]
        cards = self._cards.nodes(list(self._unneeded), focus, NODES_MAX)
        for index in range(min(self._booting, NODES_MAX - len(cards))):
            cards.append(Card(f"booting-{index}", "New node", remark="booting", state="absent"))
        return Chart("Cluster size", plots=plots, cards=[self._cards.unscheduled(focus), *cards])

    def _count_nodes(self) -> None:
        now = self._cluster.now
        self._nodes.set(now, len(self._cluster.of_kind("Node")))
        self._target.set(now, self._nodes.value + self._booting)
        self._boots.set(now, is_true=self._booting > 0)
        self._waits.set(now, is_true=bool(self._unneeded))

    def _scarcity(self, resource: str) -> float:
        peak = max((amount for _, amount in self._steps[resource, "requested"].points), default=0)
        return peak / (self._steps[resource, "allocatable"].value or 1)

    def _plot(self, resource: str) -> Plot:
        title, unit, _ = RESOURCES[resource]
        scheduled = self._steps[resource, "scheduled"]
        requested = self._steps[resource, "requested"]
        missing = round(requested.value - scheduled.value, 2)
        pending = f"Pending: {missing:g}{unit}"
        series = [
            scheduled.series("scheduled", "stacked", "running", "request", unit),
            replace(requested.series("", "stacked", "failed", "unscheduled"), label=pending),
            self._steps[resource, "allocatable"].series("allocatable", "limit", "text", "limit", unit),
        ]
        return plot_of(f"{title} requests of all Pods", series, unit)


def _amounts_of(key: str, obj: Object) -> Amounts:
    status = obj.get("status") or {}
    if kind_of(key) == "Node":
        return {(name, "allocatable"): milli((status.get("allocatable") or {}).get(name, 0)) for name in RESOURCES}
    if status.get("phase") in TERMINAL_PHASES:
        return {}
    requests = texts(pod_requests(obj))
    amounts = {}
    for name in RESOURCES:
        amounts[name, "requested"] = milli(requests.get(name, 0))
        amounts[name, "scheduled"] = amounts[name, "requested"] if node_of(obj) else 0
    return amounts
