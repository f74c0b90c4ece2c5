"""The figure `chart`: passes each moment to the histories of all subjects, and chooses the subject to draw."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple, override

from msgspec.structs import replace

from kubesim.api.traffic import CLIENT_REQUEST
from kubesim.history.moment_order import Moment
from kubesim.history.recording.moments import Write
from kubesim.presentation.figures.chart.budget import PDB, Budgets, before_verdict
from kubesim.presentation.figures.chart.capacity import Capacity
from kubesim.presentation.figures.chart.cards import REPLICATED_KINDS, Cards, namespace_of, sibling_of, title_of
from kubesim.presentation.figures.chart.description import describe_chart
from kubesim.presentation.figures.chart.memory import OOM_BACK_OFF, PLOTS_MAX, Memory
from kubesim.presentation.figures.chart.quota import QUOTA, REFUSALS, Quotas
from kubesim.presentation.figures.chart.replicas import HPA, Replicas
from kubesim.presentation.figures.chart.request_rate import RequestRate
from kubesim.presentation.figures.chart.views import Chart
from kubesim.presentation.figures.cluster_state import WORKLOAD_KINDS, ClusterState, View, key_of, kind_of
from kubesim.presentation.figures.drawn_parts import drawn_parts
from kubesim.presentation.figures.figure import Figure, Focus, Message
from kubesim.presentation.figures.targets import find_target, is_target
from kubesim.presentation.picture.entries import counts, short
from kubesim.runtime.cri import CONTAINER_MEMORY, NODE_MEMORY
from kubesim.sim import DecisionRecord, Record
from kubesim.sim.outages import OutageChange

TOPIC_OF_KIND = {HPA: "replicas", QUOTA: "quota", PDB: "budget"}
MEMORY_KINDS = ("Node", "Pod", *WORKLOAD_KINDS)
MAIN_PARTS = ("refused", "replicas", "memory", "nodes", "limit", "title")  # The first that is drawn is the default.
NEWS_MAX = 100


class Subject(NamedTuple):
    """What a chart is about: `replicas`, `memory`, `quota`, `budget` or `nodes`, and of which objects."""

    topic: str
    keys: Sequence[str] = ()


class ChartFigure(Figure):
    """Replicas, memory, a quota, a disruption budget or the size of the cluster, against their limits."""

    name = "chart"
    events = (CONTAINER_MEMORY, NODE_MEMORY, CLIENT_REQUEST)
    panels = ("memory", "replicas", "nodes", "requests")
    marks = (*panels, "load", "metric", "needed", "request", "limit", "threshold", "period", "refused", "unscheduled")

    def __init__(self, cluster: ClusterState) -> None:
        super().__init__(cluster)
        self._cards = Cards(cluster)
        self._replicas = Replicas(cluster, self._cards)
        self._memory = Memory(cluster, self._cards)
        self._quotas = Quotas(cluster, self._cards)
        self._budgets = Budgets(cluster, self._cards)
        self._capacity = Capacity(cluster, self._cards)
        self._histories = (self._replicas, self._memory, self._quotas, self._budgets, self._capacity)
        self._rates: dict[str, RequestRate] = {}  # By the name of the traffic.
        self._news: dict[str, Subject] = {}  # The subject of the latest decision about an object, the newest last.

    @override
    def observe(self, moment: Moment) -> None:
        source = moment.source
        if isinstance(source, Write):
            self._on_write(source)
        elif isinstance(source, DecisionRecord):
            self._on_decision(source)
        elif isinstance(source, Record):
            if source.event == CONTAINER_MEMORY:
                self._memory.runs.on_curve(source.fields)
            elif source.event == NODE_MEMORY:
                self._memory.on_thresholds(source.fields)
            elif source.event == CLIENT_REQUEST and "results" in source.fields:
                name = source.fields["traffic"]
                sample = (moment.seconds, source.fields["results"], source.fields["failures"])
                self._rates.setdefault(name, RequestRate(name, *sample)).add(*sample)
        elif isinstance(source, OutageChange):
            for name, state in source.states.items():
                if state == "stopped":
                    self._memory.runs.on_power_off(name)

    def _on_write(self, write: Write) -> None:
        if write.change.kind == "Event":
            self._budgets.evicted.clear()
            return
        key = key_of(write)
        obj = self.cluster.get(key)
        for history in self._histories:
            history.on_write(key, obj)
        if write.change.kind == "Pod":
            self._memory.runs.on_pod(key, write.change.object, is_deleted=obj is None)
            self._budgets.on_pod(key, write.change.object, write.origin.by, is_deleted=obj is None)
        if obj is None:
            self._cards.forget(key)

    def _on_decision(self, record: DecisionRecord) -> None:
        for history in self._histories:
            history.on_decision(record)
        if subject := _subject_of_decision(record, self.cluster):
            self._news.pop(record.subject, None)
            self._news[record.subject] = subject
            if len(self._news) > NEWS_MAX:
                del self._news[next(iter(self._news))]

    @override
    def is_routine(self, moment: Moment) -> bool:
        """The page pauses only for an eviction, so that the lines of a chart grow steadily."""
        return not self._budgets.evicted

    @override
    def messages(self, moment: Moment, focus: Focus) -> Sequence[Message]:
        source = moment.source
        if not isinstance(source, Write | DecisionRecord):
            return ()
        topic, keys = self._subject(focus)
        if topic == "quota" and isinstance(source, DecisionRecord):
            return self._quotas.messages(keys[0], source, focus)
        return self._budgets.messages(keys[0]) if topic == "budget" else ()

    @override
    def state_before_messages(self, focus: Focus) -> View | None:
        chart = self.state(focus)
        if chart.layout == "budget":
            return before_verdict(chart)
        return replace(chart, refusal=replace(chart.refusal, label="")) if chart.refusal else None

    @override
    def state(self, focus: Focus) -> Chart:
        topic, keys = self._subject(focus)
        if topic == "nodes":
            chart = self._capacity.chart(focus)
        elif not any(keys):
            return Chart("There is no workload yet.")
        elif topic == "memory":
            chart = self._memory.chart(keys, focus)
        elif self.cluster.get(keys[0]) is None:
            return Chart(f"{title_of(keys[0])} does not exist.")
        elif topic == "quota":
            return self._quotas.chart(keys[0], self._targets(focus), focus)
        elif topic == "budget":
            return self._budgets.chart(keys[0], focus)
        else:
            chart = self._replicas.chart(keys[0], focus)
        if "requests" in focus.shown and self._rates:
            rate = max(self._rates.values(), key=lambda each: each.failed_at)
            # The main plot is the first in a chart of memory, and the last in the others.
            kept = chart.plots[: PLOTS_MAX - 1] if topic == "memory" else chart.plots[1 - PLOTS_MAX :]
            return replace(chart, plots=[rate.plot(self.cluster.now), *kept])
        return chart

    def _targets(self, focus: Focus) -> list[str]:
        return [key for each in filter(is_target, focus.shown) for key in find_target(each, self.cluster.keys())]

    def _subject(self, focus: Focus) -> Subject:
        cluster = self.cluster
        targets = self._targets(focus)
        keys = targets or focus.objects
        if "nodes" in focus.shown:
            return Subject("nodes")
        if "replicas" in focus.shown:
            return Subject("replicas", [cluster.main_workload(map(self._replicas.target_of, keys))])
        candidates = self._candidates(targets, focus)
        if "requests" in focus.shown and self._rates and not targets:  # Quotas and PDBs have no time axis.
            candidates = (each for each in candidates if each.topic in self.panels)
        if "memory" not in focus.shown and (subject := next(candidates, None)):
            return subject
        keys = list(map(self._replicas.target_of, keys))
        owners = list(dict.fromkeys(cluster.workload_of(key) for key in keys if kind_of(key) in MEMORY_KINDS))
        owners = list(filter(cluster.get, owners)) or owners[:1] or [self._latest_workload()]
        may_show_replicas = focus.is_live and "memory" not in focus.shown and kind_of(owners[0]) in REPLICATED_KINDS
        if may_show_replicas and not any(map(self._memory.runs.has_changes, owners)):
            return Subject("replicas", owners)
        return Subject("memory", owners)

    def _latest_workload(self) -> str:
        """If the latest workload has been deleted, that of the newest Pod takes its place."""
        cluster = self.cluster
        if cluster.get(cluster.latest_workload):
            return cluster.latest_workload
        return cluster.workload_of(next(reversed(cluster.all("Pod")), cluster.latest_workload))

    def _candidates(self, targets: Sequence[str], focus: Focus) -> Iterator[Subject]:
        """Yields the subjects for a stop without a panel, the most specific first."""
        cluster = self.cluster
        keys = targets or focus.objects
        yield from (Subject(TOPIC_OF_KIND[kind_of(key)], [key]) for key in keys if kind_of(key) in TOPIC_OF_KIND)
        if not targets:
            yield from (self._news[key] for key in keys if key in self._news)
        if any(kind_of(key) == "Node" for key in targets):
            return
        for key in keys:
            if autoscaler := self._replicas.autoscaler_of(cluster.workload_of(key)):
                yield Subject("replicas", [autoscaler])
        if targets:
            return
        for key in keys:
            if budget := self._budgets.budget_of(key):
                yield Subject("budget", [budget])
            quotas = (each for each in cluster.all(QUOTA) if namespace_of(each) == namespace_of(key))
            yield from (Subject("quota", [each]) for each in quotas)
        if focus.is_live and any(kind_of(key) in MEMORY_KINDS for key in keys):
            return
        yield from (each for each in reversed(self._news.values()) if all(map(cluster.get, each.keys)))
        for kind, topic in TOPIC_OF_KIND.items():
            yield from (Subject(topic, [key]) for key in reversed(cluster.all(kind)))

    @override
    def with_common_layout(self, states: Sequence[Chart]) -> Sequence[View]:
        tops: dict[tuple[str, str, str], float] = {}
        places: dict[tuple[str, str], int] = {}
        for chart in states:
            places[_strip_of(chart)] = max(places.get(_strip_of(chart), 0), len(chart.cards))
            for plot in chart.plots:
                axis = (chart.key, plot.title, plot.unit)
                tops[axis] = max(tops.get(axis, 0), plot.top)
        result = []
        for chart in states:
            plots = [replace(plot, top=tops[chart.key, plot.title, plot.unit]) for plot in chart.plots]
            result.append(replace(chart, plots=plots, places=places[_strip_of(chart)]))
        return result

    @override
    def highlighted(self, focus: Focus) -> Sequence[str]:
        if focus.mark:
            return (focus.mark,)
        drawn = drawn_parts(self.state(focus), self.cluster.now)
        return [key for key in focus.objects if key in drawn] or [next(part for part in MAIN_PARTS if part in drawn)]

    @override
    def stands_for(self, part: str, focus: Focus) -> bool:
        _, keys = self._subject(focus)
        return any(key in focus.objects for key in (self.state(focus).key, *keys)) or super().stands_for(part, focus)

    @override
    def values(self, focus: Focus) -> dict[str, Any]:
        cluster = self.cluster
        values: dict[str, Any] = {"nodes": len(cluster.of_kind("Node"))}
        workload = cluster.main_workload(map(self._replicas.target_of, [*self._targets(focus), *focus.objects]))
        if (obj := cluster.get(workload)) is not None:
            values["ready"] = sum(cluster.pod_state(key) == "ready" for key in cluster.pods_of(workload))
            values["replicas"] = counts(kind_of(workload), obj)[1]
        return values

    @override
    def describe(self, state: Chart, focus: Focus) -> str:
        return describe_chart(state, self.cluster.now)


def focus_on(record: DecisionRecord, focus: Focus, cluster: ClusterState) -> Focus:
    """Returns a focus that has the subject of a decision, also in the frames before it."""
    subject = _subject_of_decision(record, cluster)
    if subject is None:
        return focus
    if subject.topic not in ChartFigure.panels:
        return replace(focus, objects=(*focus.objects, *subject.keys))
    nodes = [f"node/{short(key)}" for key in subject.keys if kind_of(key) == "Node"]
    return replace(focus, shown=(*focus.shown, *nodes, subject.topic))


def _subject_of_decision(record: DecisionRecord, cluster: ClusterState) -> Subject | None:
    rule = record.rule.id
    key = record.subject
    values = record.values
    if rule in ("hpa.scale", "hpa.scale-limited", "hpa.stabilized"):
        return Subject("replicas", [key])
    if rule in REFUSALS:
        return Subject("quota", [sibling_of(key, QUOTA, values["quota"])])
    if rule.startswith("eviction.") and "budget" in values:
        return Subject("budget", [sibling_of(key, PDB, values["budget"])])
    if rule.startswith("cluster-autoscaler.scale-"):
        return Subject("nodes")
    if rule == OOM_BACK_OFF:
        return Subject("memory", [cluster.workload_of(key)])
    if is_about_node_memory(rule, values):
        return Subject("memory", [f"Node {record.by.partition('/')[2]}"])
    return None


def is_about_node_memory(rule: str, values: Mapping[str, Any]) -> bool:
    """Whether a kubelet has decided something because its node lacks memory. The same rules apply to its disk."""
    return rule == "kubelet.stop.node-out-of-memory" or str(values.get("signal")).lower().endswith("memory.available")


def _strip_of(chart: Chart) -> tuple[str, str]:
    return chart.title, chart.cards[0].key if chart.cards else ""
