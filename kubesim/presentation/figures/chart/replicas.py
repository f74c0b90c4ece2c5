"""The chart of a workload's replicas, below the metrics of its HorizontalPodAutoscaler."""

from collections import defaultdict
from collections.abc import Iterator
from itertools import pairwise

from msgspec.structs import replace

from kubesim.api.quantity import milli
from kubesim.api.stored import Object
from kubesim.phrases import format_duration
from kubesim.presentation.figures.chart.cards import REPLICATED_KINDS, Cards, sibling_of, title_of
from kubesim.presentation.figures.chart.history import MEBIBYTE, Steps, plot_of
from kubesim.presentation.figures.chart.views import Band, Chart, Plot
from kubesim.presentation.figures.cluster_state import ClusterState, kind_of
from kubesim.presentation.figures.figure import Focus
from kubesim.presentation.figures.timers import timer_of
from kubesim.presentation.picture.entries import counts
from kubesim.sim import DecisionRecord

HPA = "HorizontalPodAutoscaler"
METRIC_PLOTS_MAX = 2
LAG_SECONDS = 4  # The ready Pods get a line if too few have been ready for this long.


class Metric:
    """The history of one metric of an HPA."""

    def __init__(self, name: str) -> None:
        self._name = name
        self._field = ""
        self._has_total = False
        self._target = Steps()
        self._current = Steps()
        self._total = Steps()  # Of a metric that the HPA divides by the number of replicas.
        self._lost: float | None = None  # Since then, the HPA has no value.

    def update(self, now: float, spec: Object, status: Object) -> None:
        """Records the target in the metric's spec, and its value in the HPA's status."""
        target = _source_of(spec).get("target") or {}
        self._field = next((each for each in ("averageUtilization", "averageValue") if each in target), "value")
        self._has_total = spec.get("type") in ("External", "Object") and self._field == "averageValue"
        self._target.set(now, self._amount(target))
        reported = (each for each in status.get("currentMetrics") or () if _name_of(each) == self._name)
        current = _source_of(next(reported, {})).get("current") or {}
        if self._field not in current:
            self._lost = now if self._lost is None else self._lost
            return
        self.measure(now, str(current[self._field]), status.get("currentReplicas", 0))

    def measure(self, now: float, quantity: str, replicas: int) -> None:
        """Records a value, such as `62%` or `37500m`."""
        amount = self._amount({self._field: quantity.removesuffix("%")})
        self._lost = None
        self._current.set(now, amount)
        if self._has_total:
            total = amount * max(replicas, 1)  # At 0 replicas, the HPA reports the total.
            self._total.set(now, float(f"{total:.3g}"))  # The HPA has rounded the average.

    def plots(self, *, with_total: bool) -> Iterator[Plot]:
        """Yields the plot of the value against its target, after that of the total."""
        unit = self._unit()
        has_total = with_total and bool(self._total.points)
        if has_total:
            total = replace(self._total.series("total", "area", "pod-3", "load", unit), end=self._lost)
            yield plot_of(self._name, [total], unit, is_minor=True)
        part = "" if has_total else "load"
        current = replace(self._current.series("measured", "area", "pod-3", part, unit), end=self._lost)
        target = self._target.series("target", "dashed", "text", "metric", unit)
        title = self._name if self._field == "value" else f"{self._name} per Pod"
        yield plot_of(title, [current, target], unit, is_minor=True)

    def _unit(self) -> str:
        if self._field == "averageUtilization":
            return "%"
        return "Mi" if self._name == "memory" else ""

    def _amount(self, values: Object) -> float:
        amount = milli(values.get(self._field, 0)) / 1000
        return round(amount / MEBIBYTE) if self._unit() == "Mi" else amount


class Replicas:
    """Follows the replicas of all workloads, and the metrics and decisions of all HPAs."""

    def __init__(self, cluster: ClusterState, cards: Cards) -> None:
        self._cluster = cluster
        self._cards = cards
        self._steps: dict[str, defaultdict[str, Steps]] = {}  # By workload or HPA, and by name.
        self._metrics: dict[str, dict[str, Metric]] = {}
        self._windows: dict[str, Band] = {}

    def on_write(self, key: str, obj: Object | None) -> None:
        """Processes the change or deletion of an object."""
        now = self._cluster.now
        if obj is None:
            for known in (self._steps, self._metrics, self._windows):
                known.pop(key, None)
        elif kind_of(key) in REPLICATED_KINDS:
            steps = self._steps.setdefault(key, defaultdict(Steps))
            ready, desired = counts(kind_of(key), obj)
            steps["ready"].set(now, ready)
            steps["replicas"].set(now, desired)
        elif kind_of(key) == HPA:
            steps = self._steps.setdefault(key, defaultdict(Steps))
            steps["min"].set(now, obj["spec"].get("minReplicas", 1))
            steps["max"].set(now, obj["spec"]["maxReplicas"])
            before = self._metrics.get(key, {})
            specs: dict[str, Object] = {}
            for each in obj["spec"].get("metrics") or ():
                specs.setdefault(_name_of(each), each)  # Of several with one name, only the first is drawn.
            self._metrics[key] = {name: before.get(name) or Metric(name) for name in specs}
            for name, metric in self._metrics[key].items():
                metric.update(now, specs[name], obj.get("status") or {})

    def on_decision(self, record: DecisionRecord) -> None:
        """Processes a decision. A stabilization window stays in the chart if its end has caused scaling."""
        key = sibling_of(record.subject, HPA, record.values.get("hpa", "")) if record.rule.topic == "hpa" else ""
        if key not in self._metrics:
            return
        now = self._cluster.now
        values = record.values
        if "recommended" in values:
            self._steps[key]["needed"].set(now, values["recommended"])
        metrics = self._metrics[key]
        if values.get("metric") in metrics and values.get("metrics") == len(metrics) and not values.get("is_adjusted"):
            # A stop at this decision comes before the status that has its value.
            metrics[values["metric"]].measure(now, str(values["usage"]), values["current"])
        window = self._windows.get(key)
        if record.rule.id == "hpa.stabilized":
            seconds = values["window_seconds"]
            peak_of = "needed" if values["recommended"] < values["replicas"] else ""
            label = f"stabilization window: {format_duration(seconds)}"
            self._windows[key] = Band(label, seconds=seconds, peak_of=peak_of)
        elif window and window.end is None:
            del self._windows[key]
            change = values.get("replicas", 0) - values.get("current", 0)
            if change < 0 if window.peak_of else change > 0:
                self._windows[key] = replace(window, end=now, peak_of="")

    def autoscaler_of(self, workload: str) -> str:
        """Returns the key of a workload's HPA, or ""."""
        return next((key for key in self._metrics if self.target_of(key) == workload), "")

    def target_of(self, key: str) -> str:
        """Returns the workload that an HPA scales. Any other key is returned unchanged."""
        if key not in self._metrics or (autoscaler := self._cluster.get(key)) is None:
            return key
        reference = autoscaler["spec"]["scaleTargetRef"]
        kind = next((each for each in REPLICATED_KINDS if each.lower() == reference["kind"]), reference["kind"])
        return sibling_of(key, kind, reference["name"])

    def chart(self, key: str, focus: Focus) -> Chart:
        """Returns the chart of a workload or an HPA."""
        if key not in self._steps:
            return Chart(f"{title_of(key)} has no replicas.")
        workload = self.target_of(key)
        autoscaler = key if kind_of(key) == HPA else self.autoscaler_of(workload)
        steps = defaultdict(Steps, {**self._steps.get(workload, {}), **self._steps.get(autoscaler, {})})
        card = self._cards.workload(workload, focus)
        colour = f"pod-{next((pod.colour for pod in card.pods if pod), 1)}"
        ready = steps["ready"] if _has_lagged(steps["ready"], steps["replicas"], self._cluster.now) else Steps()
        series = [
            steps["max"].series("max", "limit", "quiet", "limit"),
            steps["replicas"].series("replicas", "line", colour, "replicas"),
            steps["needed"].series("needed", "dashed", "text", "needed"),
            ready.series("ready", "thin", colour),
            steps["min"].series("min", "limit", "quiet", "limit"),
        ]
        bands = []
        if autoscaler in self._windows and not focus.is_asking:
            bands = [self._windows[autoscaler]]
            card = replace(card, timer=timer_of(self._cluster, autoscaler) if bands[0].peak_of else None)
        metrics = list(self._metrics.get(autoscaler, {}).values())[:METRIC_PLOTS_MAX]
        plots = [plot for metric in metrics for plot in metric.plots(with_total=len(metrics) == 1)]
        plots.append(plot_of("Replicas", series, bands=bands))
        return Chart(title_of(autoscaler or workload), key=autoscaler or workload, plots=plots, cards=[card])


def _has_lagged(ready: Steps, replicas: Steps, now: float) -> bool:
    ready_at = dict(ready.points)
    desired_at = dict(replicas.points)
    actual = desired = lag = 0.0
    for begin, end in pairwise([*sorted(ready_at | desired_at), now]):
        actual = ready_at.get(begin, actual)
        desired = desired_at.get(begin, desired)
        is_known = begin >= ready.points[0][0]  # Its oldest steps may have been dropped.
        lag = lag + end - begin if is_known and actual < desired else 0
        if lag >= LAG_SECONDS:
            return True
    return False


def _source_of(metric: Object) -> Object:
    return next((each for each in metric.values() if isinstance(each, dict)), {})


def _name_of(metric: Object) -> str:
    source = _source_of(metric)
    return str((source.get("metric") or source).get("name", ""))
