"""A node as the figures of the whole cluster and of a node failure show it, and the choice of the nodes to show."""

from collections import Counter
from collections.abc import Sequence

from kubesim.api.conditions import condition
from kubesim.phrases import pluralize
from kubesim.presentation.figures.cluster_state import ClusterState, PodView, node_of
from kubesim.presentation.figures.figure import Places
from kubesim.presentation.picture.entries import by_number, short

STATUS_WORDS = {"True": "Ready", "False": "NotReady"}
RUNNING = "running"
POWERED_OFF = "powered off"
SHUTTING_DOWN = "shutting down"
FAILURE_TAINTS = ("unreachable", "not-ready")


def status_of(cluster: ClusterState, key: str) -> str:
    """Returns a node's status in the API: `Ready`, `NotReady` or `Unknown`."""
    return STATUS_WORDS.get(condition(cluster.get(key) or {}, "Ready").get("status", ""), "Unknown")


def machine_state(cluster: ClusterState, key: str) -> str:
    """Returns what is true of a node's machine, whatever the API says."""
    name = short(key)
    if name in cluster.stopped:
        return SHUTTING_DOWN if cluster.outages.states[name] == "stopping" else POWERED_OFF
    if f"kubelet/{name}" in cluster.stopped:
        return "kubelet stopped"
    return "partitioned" if cluster.is_partitioned(f"kubelet/{name}", "apiserver") else RUNNING


def taint_of(cluster: ClusterState, key: str, effect: str) -> str:
    """Returns the short name of a node's taint with an effect, preferably that of a failure; "" if it has none."""
    taints = ((cluster.get(key) or {}).get("spec") or {}).get("taints") or ()
    names: list[str] = [each["key"].rpartition("/")[2] for each in taints if each["effect"] == effect]
    return max(names, key=lambda name: name in FAILURE_TAINTS, default="")


class NodeSelection:
    """Chooses the nodes that a stop is about, and then unhealthy ones. The last place summarises the rest."""

    def __init__(self, cluster: ClusterState, capacity: int) -> None:
        self._cluster = cluster
        self._capacity = capacity
        self._places = Places(capacity - 1)

    def choose(
        self, objects: Sequence[str], busy: Sequence[str] = (), *, is_sorted: bool = False
    ) -> tuple[list[str], list[str]]:
        """Returns the nodes to show, and the lines of the summary of all others. `busy` ones precede the rest.

        Unless `is_sorted`, a node keeps its place when another one is replaced.
        """
        cluster = self._cluster
        keys = cluster.node_keys()
        if len(keys) <= self._capacity:
            return keys, []
        named = [node_of(pod) if key.startswith("Pod ") and (pod := cluster.get(key)) else key for key in objects]
        statuses = {key: _summary_state(cluster, key) for key in keys}
        unhealthy = [key for key in keys if statuses[key] != "Ready"]
        shown = list(filter(None, self._places.assign(keys, [*named, *unhealthy, *busy])))
        if is_sorted:
            shown.sort(key=by_number)
        others = {key: status for key, status in statuses.items() if key not in shown}
        pods = sum(node_of(pod) in others for pod in cluster.all("Pod").values())
        counts = [f"{count} {status}" for status, count in sorted(Counter(others.values()).items())]
        return shown, [f"+{pluralize(len(others), 'node')}", *counts, pluralize(pods, "Pod")]


def _summary_state(cluster: ClusterState, key: str) -> str:
    """A failed node is not counted as Ready, even if the API still shows it so."""
    status = status_of(cluster, key)
    machine = machine_state(cluster, key)
    return machine if status == "Ready" and machine != RUNNING else status


class PodPlaces:
    """Gives the Pods of each node, or of any other group, places that they keep."""

    def __init__(self, capacity: int) -> None:
        self._capacity = capacity
        self._places: dict[str, Places] = {}

    def assign(self, group: str, pods: Sequence[PodView], named: Sequence[str]) -> list[PodView | None]:
        """Returns the Pod in each place. Those in `named` come first, and then those that are not ready."""
        views = {pod.key: pod for pod in pods}
        important = [*named, *(pod.key for pod in pods if pod.state not in ("ready", "completed"))]
        places = self._places.setdefault(group, Places(self._capacity)).assign(list(views), important)
        return [views[key] if key else None for key in places]


def describe_pods(pods: Sequence[PodView | None], hidden: int = 0) -> str:
    """`Pod A (Ready), Pod B (Pending)`, for a text alternative."""
    words = [f"Pod {pod.letter} ({pod.caption})" for pod in pods if pod]
    return ", ".join([*words, f"{hidden} more"] if hidden else words) or "no Pods"
