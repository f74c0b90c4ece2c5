"""Collects the items and links of one state, starting with the nodes and their Pods."""

from collections.abc import Sequence

from kubesim.phrases import pluralize
from kubesim.presentation.figures.cluster_state import ClusterState, kind_of, node_of
from kubesim.presentation.figures.dependencies.objects import ReferencedObjects
from kubesim.presentation.figures.dependencies.pod_history import PodHistory
from kubesim.presentation.figures.dependencies.references import containers_of, statuses_of
from kubesim.presentation.figures.dependencies.views import Entry, Item, Link, LinkState
from kubesim.presentation.figures.figure import Focus
from kubesim.presentation.figures.node_views import POWERED_OFF, RUNNING, machine_state, status_of
from kubesim.presentation.figures.timers import timer_of
from kubesim.presentation.picture.entries import app_of, by_number, reason_of, short

SOURCES = "sources"
WAITING: tuple[LinkState, str] = ("waiting", "waits for the retry")  # The cause of the last failure is gone.
SEVERITY: tuple[LinkState, ...] = ("idle", "works", "waiting", "pulling", "stale", "broken")


class Diagram:
    """`pods` are the Pods to draw, and `named` the keys of the objects that the stop shows or selects."""

    def __init__(
        self,
        cluster: ClusterState,
        objects: ReferencedObjects,
        focus: Focus,
        pods: Sequence[PodHistory],
        named: Sequence[str],
    ) -> None:
        self.cluster = cluster
        self.objects = objects
        self.focus = focus
        self.pods = pods
        self.named = named
        self.nodes: list[str] = []
        self.items: dict[str, Item] = {}
        self.links: dict[tuple[str, str], Link] = {}
        self.hidden: list[str] = []

    def add(self, item: Item) -> None:
        """Adds an item. If two Pods share it, it exists as soon as it does for one of them."""
        known = self.items.get(item.key)
        if known is None or known.presence != "present":
            self.items[item.key] = item

    def add_object(self, key: str, shape: str, entries: Sequence[Entry] = (), row: str = SOURCES) -> None:
        """Adds an API object, which may be missing."""
        self.add(Item(key, shape, row, self.name_of(key), kind_of(key), self.objects.presence(key), entries=entries))

    def name_of(self, key: str) -> str:
        """Returns an object's name, with its namespace if a Pod of the diagram is in another one."""
        path = key.partition(" ")[2]
        namespace, _, name = path.rpartition("/")
        return name if all(pod.object["metadata"].get("namespace") == namespace for pod in self.pods) else path

    def link(self, start: str, end: str, state: LinkState, reason: str = "") -> None:
        """Adds a link. If two Pods share it, it has the worse state."""
        known = self.links.get((start, end))
        if known is None or SEVERITY.index(state) > SEVERITY.index(known.state):
            self.links[start, end] = Link(start, end, state, reason)

    def count_hidden(self, count: int, noun: str) -> None:
        """Notes what has no room."""
        if count > 0:
            self.hidden.append(f"+{pluralize(count, noun)}")

    def add_nodes(self, nodes_max: int, important: Sequence[str]) -> None:
        """Adds the Pods with their nodes, and other nodes if there is room."""
        existing = self.cluster.node_keys()
        used = filter(None, (node_of(pod.object) for pod in self.pods))
        self.nodes = sorted(list(dict.fromkeys([*used, *important, *existing]))[:nodes_max], key=by_number)
        self.count_hidden(len(set(existing).difference(self.nodes)), "node")
        for key in self.nodes:
            machine = machine_state(self.cluster, key)
            words = [each for each in (machine, status_of(self.cluster, key)) if each not in (RUNNING, "Ready")]
            is_off = machine == POWERED_OFF or key not in existing
            self.add(Item(key, "node", "nodes", short(key), "", "missing" if is_off else "present", ", ".join(words)))
        for pod in self.pods:
            self._add_pod(pod)

    def is_off(self, node: str) -> bool:
        """Whether a node is powered off."""
        return node in self.items and self.items[node].presence == "missing"

    def _add_pod(self, pod: PodHistory) -> None:
        view = self.cluster.pod_view(pod.key)
        node = node_of(pod.object)
        waiting = reason_of(pod.object.get("status") or {}) if view.state == "starting" else ""
        is_running = any("running" in (each.get("state") or ()) for each in statuses_of(pod.object).values())
        count = len(containers_of(pod.object))
        container = Entry("container" if count == 1 else f"{count} containers", not is_running or self.is_off(node))
        name = short(pod.key) if view.suffix == short(pod.key) else app_of(pod.object)[0]
        timer = timer_of(self.cluster, pod.key)
        self.items[pod.key] = Item(
            pod.key,
            "pod",
            f"pods {node}",
            name,
            note=waiting or view.caption,
            entries=[container],
            pod=view,
            timer=timer if timer and timer.label == "eviction" else None,
        )
