"""The cards beside a chart: a workload or nodes, with their Pods."""

from collections.abc import Sequence

from msgspec.structs import replace

from kubesim.phrases import pluralize
from kubesim.presentation.figures.chart.views import Card
from kubesim.presentation.figures.cluster_state import ClusterState, kind_of, node_of
from kubesim.presentation.figures.figure import Focus
from kubesim.presentation.figures.node_views import RUNNING, PodPlaces, machine_state, status_of, taint_of
from kubesim.presentation.figures.timers import timer_of
from kubesim.presentation.picture.entries import counts, short

PODS_MAX = 14  # On a card.
NODES_MAX = 3
UNSCHEDULED = "unscheduled"
REPLICATED_KINDS = ("Deployment", "StatefulSet", "ReplicaSet", "ReplicationController")


class Cards:
    """Builds cards, on which Pods keep their places."""

    def __init__(self, cluster: ClusterState) -> None:
        self._cluster = cluster
        self._places: dict[str, PodPlaces] = {}

    def forget(self, key: str) -> None:
        """Drops the places of a deleted object."""
        self._places.pop(key, None)

    def workload(self, key: str, focus: Focus) -> Card:
        """Returns a workload's card, with an empty place for each replica that does not exist."""
        cluster = self._cluster
        pods = cluster.pods_of(key)
        card = self._card(key, title_of(key), pods, focus)
        if (workload := cluster.get(key)) is None:
            return replace(card, state="absent", remark="does not exist")
        if kind_of(key) in REPLICATED_KINDS:
            card = replace(card, missing_pods=max(0, counts(kind_of(key), workload)[1] - len(pods)))
        stopped = [pod for pod in card.pods if pod and pod.state == "stopped"]
        if not stopped:
            return card
        return replace(card, state="failed", remark=stopped[-1].caption, timer=timer_of(cluster, stopped[-1].key))

    def nodes(self, important: Sequence[str], focus: Focus, places: int = NODES_MAX + 1) -> list[Card]:
        """Returns the cards of the nodes. If they need more places, the last card counts the rest."""
        cluster = self._cluster
        keys = cluster.node_keys()
        named = [node_of(cluster.get(key) or {}) or key for key in (*focus.objects, *important)]
        existing = set(keys)
        count = places if len(keys) <= places else places - 1
        shown = [key for key in dict.fromkeys([*named, *keys]) if key in existing][:count]
        cards = [self.node(key, focus) for key in keys if key in shown]
        if others := len(keys) - len(shown):
            pods = [key for key, pod in cluster.all("Pod").items() if node_of(pod) not in ("", *shown)]
            cards.append(self._card("others", f"+{pluralize(others, 'node')}", pods, focus))
        return cards

    def node(self, key: str, focus: Focus) -> Card:
        """Returns a node's card."""
        cluster = self._cluster
        card = self._card(key, short(key), self._pods_on(key), focus)
        if (node := cluster.get(key)) is None:
            return replace(card, state="absent", remark="does not exist")
        card = replace(card, timer=None if focus.is_asking else timer_of(cluster, key))
        if (machine := machine_state(cluster, key)) != RUNNING:
            return replace(card, state="failed", remark=machine)
        if (node.get("spec") or {}).get("unschedulable"):
            return replace(card, state="cordoned", remark="cordoned")
        if (status := status_of(cluster, key)) != "Ready":
            return replace(card, state="failed", remark=status)
        if taint := taint_of(cluster, key, "NoSchedule") or taint_of(cluster, key, "NoExecute"):
            return replace(card, state="tainted", remark=f"taint: {taint}")
        return card

    def unscheduled(self, focus: Focus) -> Card:
        """Returns the card of the Pods without a node."""
        return replace(self._card(UNSCHEDULED, "Without a node", self._pods_on(""), focus), state="absent")

    def _pods_on(self, node: str) -> list[str]:
        return [key for key, pod in self._cluster.all("Pod").items() if node_of(pod) == node]

    def _card(self, key: str, title: str, pods: Sequence[str], focus: Focus) -> Card:
        views = list(map(self._cluster.pod_view, pods))
        places = self._places.setdefault(key, PodPlaces(PODS_MAX)).assign("", views, focus.objects)
        while places and places[-1] is None:
            places.pop()
        return Card(key, title, places, len(pods) - sum(map(bool, places)))


def title_of(key: str) -> str:
    """`Deployment web` for `Deployment default/web`."""
    return f"{kind_of(key)} {short(key)}"


def sibling_of(key: str, kind: str, name: str) -> str:
    """Returns the key of another object in the same namespace."""
    return f"{kind} {namespace_of(key)}/{name}"


def namespace_of(key: str) -> str:
    """`default` for `Pod default/web`."""
    return key.partition(" ")[2].rpartition("/")[0]
