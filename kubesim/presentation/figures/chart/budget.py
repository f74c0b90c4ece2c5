"""The chart of a PodDisruptionBudget: a column of its healthy Pods after each change, against their minimum."""

from collections import deque
from collections.abc import Sequence

from msgspec.structs import replace

from kubesim.api.conditions import condition, is_ready
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Object
from kubesim.phrases import pluralize
from kubesim.presentation.figures.chart.cards import Cards, namespace_of, sibling_of, title_of
from kubesim.presentation.figures.chart.views import Block, Chart, Column, Plot, Refusal, Verdict
from kubesim.presentation.figures.cluster_state import ClusterState, kind_of, node_of
from kubesim.presentation.figures.figure import Focus, Message
from kubesim.sim import DecisionRecord

PDB = "PodDisruptionBudget"
TOO_MANY_REQUESTS = "429 TooManyRequests"
DECISION_AGE_SECONDS_MAX = 1  # A live figure begins with the latest decisions, however old they are.
COLUMNS_MAX = 5
PODS_MAX = 12  # More Pods are one block.


class Budget:
    """The history of one PDB since its selector or its minimum last changed."""

    def __init__(self, cluster: ClusterState, key: str, obj: Object) -> None:
        self._cluster = cluster
        self._selector = label_selector(obj["spec"].get("selector"))
        self.settings = _settings_of(obj)
        self.client = ""
        self.node = ""  # Of the latest eviction.
        pods = cluster.of_kind("Pod").items()
        namespace = namespace_of(key)
        self.healthy = {name: None for name, pod in pods if namespace_of(name) == namespace and self.counts(pod)}
        self.columns: deque[Column] = deque(maxlen=COLUMNS_MAX)
        self.verdict: Verdict = ""  # Of the last column.
        self._change = "ready"
        self.add_column("ready")

    def selects(self, pod: Object) -> bool:
        """Whether the PDB covers a Pod of its namespace."""
        return self._selector.matches(pod["metadata"].get("labels"))

    def counts(self, pod: Object) -> bool:
        """Whether a Pod is covered and healthy."""
        return self.selects(pod) and is_ready(pod) and not pod["metadata"].get("deletionTimestamp")

    def add_column(self, change: str, pod: str = "", verdict: Verdict = "") -> None:
        """Adds the present Pods, with `pod` on top. Consecutive refusals or ready Pods share a column."""
        cluster = self._cluster
        if self.columns and change == self._change and change in ("ready", "refused"):
            self.columns.pop()
        has_block = bool(verdict) or pod in self.healthy
        if len(self.healthy) > PODS_MAX:
            count = len(self.healthy) - 1 if pod in self.healthy else len(self.healthy)
            label = f"{count} others" if has_block else f"{count} Pods"
            blocks = [Block(label, count, cluster.colour_of(next(iter(self.healthy))))]
        else:
            blocks = [self._block(key) for key in sorted(self.healthy, key=cluster.letter_of) if key != pod]
        blocks += [self._block(pod, verdict)] if has_block else []
        caption = f"{cluster.letter_of(pod)} {change}" if self.columns else f"{len(self.healthy)} ready"
        self.columns.append(Column(caption, blocks, cluster.now))
        self._change = change
        self.verdict = verdict

    def _block(self, key: str, verdict: Verdict = "") -> Block:
        return Block(self._cluster.letter_of(key), 1, self._cluster.colour_of(key), key, verdict)


class Budgets:
    """Follows all PDBs. `evicted` has the PDB and the Pod of an eviction request in the latest write or decision."""

    def __init__(self, cluster: ClusterState, cards: Cards) -> None:
        self._cluster = cluster
        self._cards = cards
        self._budgets: dict[str, dict[str, Budget]] = {}  # By namespace and key.
        self.evicted: dict[str, str] = {}

    def on_write(self, key: str, obj: Object | None) -> None:
        """Processes the change or deletion of an object."""
        self.evicted = {}
        if kind_of(key) != PDB:
            return
        budgets = self._budgets.setdefault(namespace_of(key), {})
        if obj is None:
            budgets.pop(key, None)
        elif key not in budgets or budgets[key].settings != _settings_of(obj):
            budgets[key] = Budget(self._cluster, key, obj)
        if not budgets:
            del self._budgets[namespace_of(key)]

    def on_pod(self, key: str, pod: Object, by: str, *, is_deleted: bool) -> None:
        """Adds a column if a Pod has become healthy, or is no longer healthy."""
        for name, budget in self._beside(key).items():
            is_healthy = not is_deleted and budget.counts(pod)
            if is_healthy == (key in budget.healthy):
                continue
            if is_healthy:
                budget.healthy[key] = None
                budget.add_column("ready", key)
                continue
            del budget.healthy[key]
            if condition(pod, "DisruptionTarget").get("reason") == "EvictionByEvictionAPI":
                self._add_eviction(name, key, by, "granted")
            elif is_deleted or pod["metadata"].get("deletionTimestamp"):
                budget.add_column("deleted", key)
            else:
                budget.add_column("unready" if budget.selects(pod) else "relabelled", key)

    def on_decision(self, record: DecisionRecord) -> None:
        """Adds a column if the eviction of a healthy Pod is refused."""
        self.evicted = {}
        is_new = self._cluster.now - record.time_ns / 1e9 <= DECISION_AGE_SECONDS_MAX
        if record.rule.id == "eviction.refused" and is_new:
            name = sibling_of(record.subject, PDB, record.values.get("budget", ""))
            if (budget := self._beside(name).get(name)) and record.subject in budget.healthy:
                self._add_eviction(name, record.subject, record.values.get("client", ""), "refused")

    def budget_of(self, key: str) -> str:
        """Returns the key of a PDB that covers a Pod, or ""."""
        pod = self._cluster.get(key) if kind_of(key) == "Pod" else None
        return next((name for name, budget in self._beside(key).items() if pod and budget.selects(pod)), "")

    def messages(self, key: str) -> Sequence[Message]:
        """Returns the messages of the eviction that has just been granted or refused."""
        if key not in self.evicted:
            return ()
        label = f"evict Pod {self._cluster.letter_of(self.evicted[key])}"
        budget = self._beside(key)[key]
        request = Message("budget", "request", label)
        error = Message("budget", "error", TOO_MANY_REQUESTS)
        return (request, error) if budget.verdict == "refused" else (request,)

    def chart(self, key: str, focus: Focus) -> Chart:
        """Returns the chart of an existing PDB."""
        budget = self._beside(key)[key]
        minimum = budget.settings[1]
        status = (self._cluster.get(key) or {}).get("status") or {}
        allowed = min(len(budget.healthy) - minimum, status.get("disruptionsAllowed", 0))
        plot = Plot(
            "Healthy Pods",
            max(minimum, *(sum(block.amount for block in column.blocks) for column in budget.columns)),
            columns=list(budget.columns),
            limit=minimum,
            limit_label=f"minimum: {minimum}" if status.get("observedGeneration") else "minimum: ?",
            room_label=f"{pluralize(allowed, 'disruption')} allowed" if allowed > 0 else "",
        )
        cards = self._cards.nodes([budget.node], focus)
        refusal = Refusal(TOO_MANY_REQUESTS, "") if budget.verdict == "refused" else None
        return Chart(title_of(key), "budget", key, [plot], cards, client=budget.client, refusal=refusal)

    def _beside(self, key: str) -> dict[str, Budget]:
        return self._budgets.get(namespace_of(key), {})

    def _add_eviction(self, key: str, pod: str, client: str, verdict: Verdict) -> None:
        budget = self._beside(key)[key]
        budget.client = client or "client"
        budget.node = node_of(self._cluster.get(pod) or {})
        budget.add_column("evicted" if verdict == "granted" else "refused", pod, verdict)
        self.evicted[key] = pod


def before_verdict(chart: Chart) -> Chart:
    """Returns a chart as it is while the eviction request of its last column travels."""
    (plot,) = chart.plots
    *earlier, column = plot.columns
    *below, block = column.blocks
    column = replace(column, caption="", blocks=[*below, replace(block, verdict="")])
    cards = []
    for card in chart.cards:
        pods = [
            replace(pod, state="ready", caption="Ready") if pod and pod.key == block.key else pod for pod in card.pods
        ]
        cards.append(replace(card, pods=pods))
    return replace(chart, plots=[replace(plot, columns=[*earlier, column], room_label="")], cards=cards, refusal=None)


def _settings_of(budget: Object) -> tuple[Object | None, int]:
    return budget["spec"].get("selector"), (budget.get("status") or {}).get("desiredHealthy", 0)
