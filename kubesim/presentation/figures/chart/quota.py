"""The chart of a ResourceQuota: for each resource, the Pods that use it are stacked below its hard limit."""

import re
from collections.abc import Mapping, Sequence

from kubesim.api.conditions import condition, has_terminated
from kubesim.api.quantity import milli
from kubesim.api.quota.amounts import texts
from kubesim.api.quota.evaluator import selectors_of
from kubesim.api.quota.usage import PodEvaluator
from kubesim.api.stored import Object
from kubesim.presentation.figures.chart.cards import Cards, namespace_of, sibling_of, title_of
from kubesim.presentation.figures.chart.history import MEBIBYTE
from kubesim.presentation.figures.chart.views import Block, Card, Chart, Column, Plot, Refusal
from kubesim.presentation.figures.cluster_state import WORKLOAD_KINDS, ClusterState, kind_of
from kubesim.presentation.figures.figure import Focus, Message
from kubesim.presentation.figures.timers import timer_of
from kubesim.presentation.picture.entries import owner_of, short
from kubesim.sim import DecisionRecord

QUOTA = "ResourceQuota"
REFUSALS = ("admission.quota-exceeded", "admission.quota-unspecified")
FORBIDDEN = "403 Forbidden"
FAILURE = "ReplicaFailure"
CLIENT = "client"
RESOURCES_MAX = 2
PODS_MAX = 12  # In a column.
BYTES = re.compile("memory|storage$|hugepages")


class Quotas:
    """Follows the latest request that each quota has refused."""

    def __init__(self, cluster: ClusterState, cards: Cards) -> None:
        self._cluster = cluster
        self._cards = cards
        self._refusals: dict[str, DecisionRecord] = {}

    def on_write(self, key: str, obj: Object | None) -> None:
        """Processes the change or deletion of an object."""
        if obj is None:
            self._refusals.pop(key, None)

    def on_decision(self, record: DecisionRecord) -> None:
        """Processes a decision."""
        if record.rule.id in REFUSALS:
            self._refusals[sibling_of(record.subject, QUOTA, record.values["quota"])] = record

    def messages(self, key: str, record: DecisionRecord, focus: Focus) -> Sequence[Message]:
        """Returns a refused request and its error, also when a controller has repeated it."""
        refusal = self._refusal(key, focus)
        if refusal is None or record.subject != refusal.subject:
            return ()
        if record is not refusal and (record.rule.id != "workqueue.back-off" or record.time_ns == refusal.time_ns):
            return ()
        return Message("quota", "request", refusal.values.get("verb", "create")), Message("quota", "error", FORBIDDEN)

    def chart(self, key: str, targets: Sequence[str], focus: Focus) -> Chart:
        """Returns the chart of an existing quota, with the resources that have refused a request or are the fullest."""
        quota = self._cluster.get(key) or {}
        hard = (quota.get("spec") or {}).get("hard") or {}
        if not hard:
            return Chart(f"{title_of(key)} has no limits.")
        used = (quota.get("status") or {}).get("used") or {}
        record = self._refusal(key, focus)
        refused = _refused_blocks(record, hard, used) if record else {}
        ranked = sorted(hard, key=lambda name: (name not in refused, -_share(used.get(name, 0), hard[name])))
        names = sorted(ranked[:RESOURCES_MAX])
        usage = self._usage_of_pods(key, quota)
        plots = [self._plot(name, hard[name], used.get(name, "0"), usage, refused.get(name)) for name in names]
        cards = self._workload_cards(key, [*([record.subject] if record else []), *targets], focus)
        title = f"{title_of(key)} in namespace {namespace_of(key)}"
        title += f" ({len(names)} of {len(hard)} limits)" if len(hard) > len(names) else ""
        if not record or not refused:
            return Chart(title, "quota", key, plots, cards)
        sender = record.subject
        if all(card.key != sender for card in cards):
            sender = CLIENT
            cards.append(Card(CLIENT, record.values.get("client") or CLIENT))
        return Chart(title, "quota", key, plots, cards, refusal=Refusal(FORBIDDEN, sender, names.index(ranked[0])))

    def _refusal(self, key: str, focus: Focus) -> DecisionRecord | None:
        """Returns the latest refusal while it applies. A question hides one that only a controller has seen."""
        record = self._refusals.get(key)
        if record is None or self._cluster.decision(record.subject, record.rule.topic) != record:
            return None
        return None if focus.is_asking and self._cluster.get(record.subject) else record

    def _usage_of_pods(self, key: str, quota: Object) -> dict[str, dict[str, str]]:
        evaluator = PodEvaluator()
        scopes = selectors_of(quota["spec"])
        namespace = namespace_of(key)
        pods = [
            (name, pod)
            for name, pod in self._cluster.all("Pod").items()
            if namespace_of(name) == namespace
            and not has_terminated(pod)
            and all(evaluator.in_scope(scope, pod) for scope in scopes)
        ]
        return {name: texts(evaluator.usage(pod, 0)) for name, pod in pods[:PODS_MAX]}

    def _plot(
        self, name: str, hard: str, used: str, usage: Mapping[str, Mapping[str, str]], refused: Block | None
    ) -> Plot:
        """The column is as high as the quota's status says. What no drawn Pod accounts for is one block."""
        cluster = self._cluster
        left = milli(used)
        blocks = []
        for key, amounts in usage.items():
            if 0 < (amount := milli(amounts.get(name, 0))) <= left:
                pod = cluster.pod_view(key)
                blocks.append(Block(pod.letter, _scaled(name, amount), pod.colour, key, "", pod.state != "ready"))
                left -= amount
        if left:
            blocks.append(Block("others" if len(blocks) == PODS_MAX else "", _scaled(name, left)))
        blocks += [refused] if refused else []
        limit = _scaled(name, milli(hard))
        return Plot(
            name,
            max(limit, round(sum(block.amount for block in blocks), 3)),
            "Mi" if BYTES.search(name) else "",
            columns=[Column(f"{used} of {hard} used", blocks)],
            limit=limit,
            limit_label=f"limit: {hard}",
            room_label="free" if milli(used) < milli(hard) else "",
        )

    def _workload_cards(self, quota: str, keys: Sequence[str], focus: Focus) -> list[Card]:
        """Returns the cards of a workload and of the ReplicaSet that fails to create its Pods."""
        cluster = self._cluster
        workload = cluster.main_workload(filter(cluster.get, [*keys, *focus.objects]))
        if kind_of(workload) not in WORKLOAD_KINDS or namespace_of(workload) != namespace_of(quota):
            return []
        cards = [self._cards.workload(workload, focus)]
        if focus.is_asking:
            return cards
        owned = [key for key, each in cluster.all("ReplicaSet").items() if owner_of(each) == workload]
        failing = [key for key in owned if condition(cluster.get(key) or {}, FAILURE).get("status") == "True"]
        for key in [*failing, *(key for key in owned if key in keys)][-1:]:
            remark = FAILURE if key in failing else ""
            cards.append(Card(key, title_of(key), remark=remark, state="failed", timer=timer_of(cluster, key)))
        return cards


def _refused_blocks(record: DecisionRecord, hard: Object, used: Object) -> dict[str, Block]:
    """Returns the refused object for each resource that it does not specify, or that still has no room for it."""
    if "problem" in record.values:
        names = re.findall(r"(\S+) for:", record.values["problem"])
        labels = {name: "no limit" if name.startswith("limits.") else "no request" for name in names if name in hard}
        return {name: Block(label, 0, verdict="refused") for name, label in labels.items()}
    label = "new Pod" if record.values.get("target", "").startswith("a new Pod") else short(record.subject)
    return {
        name: Block(label, _scaled(name, milli(amount)), verdict="refused")
        for name, amount in re.findall(r"([^,= ]+)=([^, ]+)", record.values["requested"])
        if name in hard and milli(used.get(name, 0)) + milli(amount) > milli(hard[name])
    }


def _share(used: str, hard: str) -> float:
    return milli(used) / max(1, milli(hard))


def _scaled(name: str, thousandths: int) -> float:
    return thousandths / 1000 / (MEBIBYTE if BYTES.search(name) else 1)
