"""The overview of a cluster that `kubesim top`, the web page and the SVG figures share.

`PictureBuilder` processes changes and narration lines and makes every decision that needs knowledge of Kubernetes: the
state of each Pod and node, the running countdowns, the number of ready Pods, and the headline of an idle cluster. A
picture is a table of entries keyed by object name. Each row lists the entries that it replaces in `shows`
(null: removed) and has a sequence number in `turn`. A viewer only collects entries; the highest `turn` wins.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping
from itertools import islice

import msgspec
from msgspec.structs import replace

from kubesim.api.conditions import condition, has_terminated
from kubesim.api.stored import Object
from kubesim.flags.extra_config import DEFAULTS, ExtraConfig
from kubesim.history.narration.events import What, name_of
from kubesim.history.recording import Change
from kubesim.history.recording.outages import is_cut
from kubesim.phrases import format_duration, pluralize
from kubesim.presentation.picture.beats import are_alike, is_news
from kubesim.presentation.picture.entries import (
    WHOLE,
    ClusterSummary,
    Countdown,
    Entry,
    Headline,
    Node,
    Part,
    Pod,
    Service,
    Slice,
    Workload,
    by_number,
    counts,
    is_of_system,
    node_of,
    owner_of,
    short,
    slice_of,
)
from kubesim.presentation.picture.pods import PodIdentities, pod_entry
from kubesim.presentation.picture.revisions import REVISION_KINDS, Revisions
from kubesim.sim.outages import OutageChange, Outages

SCALED = ("Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "ReplicationController")  # With desired Pods.
WORKLOADS = (*SCALED, "Job", "CronJob")
APISERVER = "Service default/kubernetes"
BROKEN_MAX = 3  # The maximum number of problems in a headline.


class PictureBuilder:
    """Maintains the current picture."""

    def __init__(self, flags: ExtraConfig = DEFAULTS, *, keeps_cards: bool = False) -> None:
        self._keeps_cards = keeps_cards  # See `ClusterState.keeps_cards`.
        self._overdue_seconds = flags.kubelet.overdue_seconds
        self._entries: dict[str, Entry] = {}
        self._new: dict[str, Entry | None] = {}
        self._turn = 0
        self._objects: dict[str, Object] = {}  # Nodes and Pods, whose entries also depend on other state.
        self._revisions = Revisions()
        self._identities = PodIdentities()
        self._outages = Outages()
        self._waits: dict[str, Countdown] = {}
        self._beat: Object | None = None  # The last line that started a beat; see `is_news`.
        # Indexes that are updated with the entries, so that the cost of a change does not depend on the cluster's size.
        self._on: dict[str, dict[str, Pod]] = {}
        self._signs: dict[str, dict[str, Pod]] = defaultdict(dict)
        self._troubled: dict[str, Node] = {}
        self._served: Counter[str] = Counter()
        self._scores: dict[str, tuple[int, int]] = {}
        self._workloads: dict[str, tuple[int, int]] = {}  # The ready and desired Pods that each reports.
        self._lagging: dict[str, None] = {}  # Those of SCALED that report too few.
        self._ready = self._wanted = 0

    def change(self, change: Change) -> Object:
        """Processes the next change, and returns the fields to add to its row."""
        kind = change.kind
        namespace = change.new.namespace
        key = name_of(kind, change.new.name, namespace)
        obj = None if change.verb == "DELETED" else change.object
        if (is_of_system(key) and kind != "Pod") or key == APISERVER:
            return {}
        if obj is None:
            self._identities.remove(key)
        elif change.verb == "ADDED":
            self._identities.add(key, obj)
        for pod in self._revisions.update(key, obj) if kind in REVISION_KINDS else ():
            self._pod(pod)
        if kind in ("Node", "Pod"):
            self._objects[key] = change.object
            if obj is None:
                del self._objects[key]
            (self._node if kind == "Node" else self._pod)(key)
        elif kind == "Service":
            is_external_name = (change.object.get("spec") or {}).get("type") == "ExternalName"
            self._put(key, None if obj is None else Service(is_external_name))
        elif kind == "EndpointSlice":
            new = None if obj is None else slice_of(obj)
            if isinstance(old := self._put(key, new), Slice):
                for pod in old.pods:
                    if left := self._served.pop(pod) - 1:
                        self._served[pod] = left
            self._served.update(() if new is None else new.pods)
        elif kind in WORKLOADS:
            self._workload(kind, key, obj)
        return self._shown() if self._new or kind in WORKLOADS else {}

    def line(self, line: Object) -> Object:
        """Processes the next line, and returns it with its `nodes`, `isLike` (similar to the last one) and `shows`."""
        what = line.get("type")
        target = line.get("target", "")
        ends = (target, line.get("peer", ""))
        seconds = line.get("seconds", 0.0)
        named = [*line.get("nodes", ()), line.get("actor", "").partition("kubelet/")[2], *ends]
        keys = dict.fromkeys([*line.get("objects", ()), *(f"Node {name}" for name in named)])
        nodes = [key for key in keys if key.startswith("Node ") and key in self._objects]
        for key in () if line.get("revisions") else nodes:
            if what == What.LOSS_DUE:
                self._waits[key] = Countdown("silence", seconds - self._overdue_seconds, line["due"])
            elif what == What.EVICTION_DUE and (key not in self._waits or line["due"] < self._waits[key].due):
                self._waits[key] = Countdown("toleration", seconds, line["due"])
            elif what == What.HEARTBEAT_RESUMED:
                self._waits.pop(key, None)
            self._node(key)
        is_like = self._beat is not None and are_alike(line, self._beat)
        if is_news(line) and not is_like:
            self._beat = line
        return line | {"nodes": [] if line.get("due") else nodes, "isLike": is_like} | self._shown()

    def outages(self, change: OutageChange) -> Object:
        """Processes the next change of the outages, and returns the fields to add to its row."""
        self._outages.apply(change)
        keys = [f"Node {name}" for name in change.states]
        if change.cut or change.restored:
            keys = [key for key in self._objects if key.startswith("Node ")]
        for key in keys:
            self._node(key)
        return self._shown()

    def _workload(self, kind: str, key: str, obj: Object | None) -> None:
        score = (0, 0) if obj is None else counts(kind, obj)
        owner_kind = owner_of(obj).partition(" ")[0] if obj else ""
        self._put(key, None if obj is None or owner_kind in WORKLOADS else Workload(*score))
        is_counted = kind in SCALED and owner_kind != "Deployment"
        self._score(key, (0, score[1] if is_counted else 0))
        self._workloads[key] = score
        self._lagging.pop(key, None)
        if obj is None:
            del self._workloads[key]
        elif kind in SCALED and score[0] < score[1]:
            self._lagging[key] = None

    def _node(self, key: str) -> None:
        obj = self._objects.get(key)
        old = self._entries.get(key)
        wait = self._waits.pop(key, None)
        self._troubled.pop(key, None)
        if obj is None:
            self._put(key, None)
            return
        is_partitioned = is_cut(self._outages, f"kubelet/{short(key)}", "apiserver")
        node = node_of(obj, has_power=self._has_power(short(key)), is_cut=is_partitioned)
        if wait is not None:
            is_untainted = isinstance(old, Node) and old.evicts and not node.evicts
            evictable = (pod for pod in self._users_pods(key) if not pod.owner.startswith("DaemonSet "))
            staying = any(pod.state not in ("terminating", "completed") for pod in evictable)
            if node.ready != "Unknown" if wait.why == "silence" else staying and not is_untainted:
                self._waits[key] = wait
                node = replace(node, wait=wait)
        self._put(key, node)
        if node.wait or node.sign != "running":
            self._troubled[key] = node
        if not isinstance(old, Node) or old.has_power != node.has_power:
            for pod in list(self._on.get(key, ())):
                self._pod(pod)

    def _pod(self, key: str) -> None:
        obj = self._objects.get(key)
        revision = self._revisions.track_pod(key, obj)
        pod = None
        if obj is not None:
            has_power = self._has_power((obj.get("spec") or {}).get("nodeName", ""))
            pod = pod_entry(key, obj, self._identities, revision=revision, has_power=has_power)
        if isinstance(old := self._put(key, pod), Pod):
            self._on[old.node].pop(key)
            self._signs[old.sign].pop(key, None)
        if obj is None or pod is None:
            self._score(key, (0, 0))
            return
        self._on.setdefault(pod.node, {})[key] = pod
        if is_of_system(key):
            return  # System Pods are shown only on request and are not counted.
        self._signs[pod.sign][key] = pod
        is_over = pod.state in ("terminating", "completed") or (pod.owner and has_terminated(obj))
        is_wanted = not is_over and pod.owner.partition(" ")[0] not in SCALED  # Otherwise its workload counts it.
        self._score(key, (int(pod.state == "ready"), int(is_wanted)))
        if pod.state == "terminating" and pod != old and pod.node in self._waits:
            if condition(obj, "DisruptionTarget").get("reason") == "DeletionByTaintManager":
                del self._waits[pod.node]  # The toleration has expired, even if another Pod stays.
            self._node(pod.node)

    def _has_power(self, node: str) -> bool:
        return self._outages.states.get(node) in (None, "stopping")

    def _users_pods(self, node: str) -> list[Pod]:
        return [pod for key, pod in self._on.get(node, {}).items() if not is_of_system(key)]

    def _score(self, key: str, score: tuple[int, int]) -> None:
        ready, wanted = self._scores.pop(key, (0, 0))
        self._ready += score[0] - ready
        self._wanted += score[1] - wanted
        if any(score):
            self._scores[key] = score

    def _put(self, key: str, entry: Entry | None) -> Entry | None:
        """Replaces an entry and returns the old one."""
        old = self._entries.pop(key, None)
        if entry is not None:
            self._entries[key] = entry
        if entry != old:
            self._new[key] = entry
        return old

    def _shown(self) -> Object:
        off = []
        for name, state in sorted(self._outages.states.items()):
            if f"Node {name}" in self._objects:
                off.append(f"Node {name}")
            elif state != "removed":
                off.append(name)
        headline = self._waiting() or self._resting(off)
        has_rows = self._identities.has_many_workloads and not self._keeps_cards
        self._put(WHOLE, ClusterSummary(self._ready, self._wanted, off, headline, has_rows))
        new = self._new
        self._new = {}
        self._turn += 1
        return {"shows": msgspec.to_builtins(new), "turn": self._turn} if new else {}

    def _waiting(self) -> Headline | None:
        """Returns the headline for a cluster that is waiting for a timeout, or None."""
        for why, words in (("silence", self._silence), ("toleration", self._toleration)):
            if waits := {key: wait for key, wait in self._waits.items() if wait.why == why}:
                return words(list(waits), min(waits.values(), key=lambda wait: wait.due))
        if dead := [key for key, node in self._troubled.items() if node.sign == "believed"]:
            what = f"{name_nodes(dead, 'is', 'are')} powered off, and the control plane has not noticed yet."
            return Headline(what, "A Node shows as Ready until the node controller notices the missing heartbeats.")
        return None

    def _silence(self, nodes: list[str], wait: Countdown) -> Headline:
        whom = "it" if len(nodes) == 1 else "the first"
        counting = f"sent no heartbeat for {{since}}; in {{left}} {whom} is marked Ready=Unknown."
        why = "A failed node cannot report its failure. The control plane only sees missing heartbeats."
        if dead := self._signs["believed"]:
            shows, receives = ("shows", "receives") if len(dead) == 1 else ("show", "receive")
            sent = f" and {receives} requests" * all(self._served[key] for key in dead)
            why = f"Until then {pluralize(len(dead), 'failed Pod')} still {shows} as Ready{sent}."
        what = f"{name_nodes(nodes, 'has', 'have')} stopped sending heartbeats, and the control plane is waiting."
        return Headline(what, why, f"{name_nodes(nodes, 'has', 'have')} {counting}", wait)

    def _toleration(self, nodes: list[str], wait: Countdown) -> Headline:
        limit = format_duration(round(wait.due - wait.begin))
        whose = "its Pods are" if len(nodes) == 1 else "the first Pods are"
        state = "unreachable"
        why = f"Pods tolerate an unreachable node for {limit}, in case it recovers."
        if self._troubled[nodes[0]].ready != "Unknown":
            state = "tainted"
            why = f"Pods tolerate the taint for {limit}."
        lost = f"{name_nodes(nodes, 'is', 'are')} {state}"
        return Headline(f"{lost}; after {limit} {whose} evicted.", why, f"{lost}; in {{left}} {whose} evicted.", wait)

    def _resting(self, off: list[str]) -> Headline:
        """Returns the headline for a cluster without a countdown. Problems that need attention come first."""
        failed = islice(self._signs["failed"].items(), BROKEN_MAX + 1)
        found = sorted(f"Pod {short(key)}: {pod.caption}" for key, pod in failed)
        for key in off:
            state = "shutting down" if self._has_power(short(key)) else "powered off"
            found.append(f"{short(key)} is {state}" if key in self._objects else f"{key} is not running")
        found += sorted(f"{short(key)} is not Ready" for key, node in self._troubled.items() if node.has_power)
        broken = f"{'; '.join(found[:BROKEN_MAX])}{' …' * (len(found) > BROKEN_MAX)}." if found else ""
        ready = self._ready
        wanted = self._wanted
        stuck = len(self._signs["ending"])
        if not wanted and (broken or self._workloads or any(self._signs.values())):
            return Headline(broken, "" if broken else "Nothing has changed since then.")
        if not wanted:
            what = "The cluster has no workloads."
            return Headline(what, "Create one with `kubectl create deployment web --image=nginx --replicas=3`.")
        if ready < wanted:
            queued = f"{pluralize(count, 'Pod')} not scheduled." if (count := len(self._on.get("", ()))) else ""
            return Headline(f"{ready} of {pluralize(wanted, 'Pod')} ready.", broken or queued)
        all_ = "The Pod is" if wanted == 1 else f"All {wanted} Pods are"
        if broken:
            return Headline(f"{all_} ready, but the cluster has a problem.", broken)
        why = "The actual state matches the desired state, so there is nothing to reconcile."
        if ready > wanted:  # As in a rollout that is paused, or waits for minReadySeconds.
            why = f"The cluster has {pluralize(ready - wanted, 'more ready Pod')} than desired."
        if stuck:
            are = "is" if stuck == 1 else "are"
            why = f"{pluralize(stuck, 'old Pod')} {are} still Terminating, waiting for a kubelet or a finalizer."
        if lagging := next(iter(self._lagging), ""):  # Such as the new ReplicaSet of a stuck rollout.
            ready, wanted = self._workloads[lagging]
            why = f"{lagging.partition(' ')[0]} {short(lagging)} reports {ready} of {pluralize(wanted, 'Pod')} ready."
        return Headline(f"{all_} ready.", why)


class Picture:
    """The picture at one moment: the initial entries, updated by the given changes and lines."""

    def __init__(self, first: Mapping[str, Object], rows: Iterable[Object] = ()) -> None:
        self.shown = dict(first)
        for row in sorted((row for row in rows if "shows" in row), key=lambda row: row["turn"]):
            show(self.shown, row["shows"])
        self._entries = msgspec.convert(self.shown, dict[str, Entry])
        self.whole = self._all(ClusterSummary).get(WHOLE, ClusterSummary())
        self.nodes = dict(sorted(self._all(Node).items(), key=lambda item: by_number(item[0])))
        self.pods = {key: pod for key, pod in self._all(Pod).items() if not is_of_system(key)}
        self.workloads = self._all(Workload)
        self.services = dict.fromkeys(self._all(Service), 0)  # The number of ready endpoints of each Service.
        for each in self._all(Slice).values():
            if each.service in self.services:
                self.services[each.service] += len(each.pods)
        self.on: dict[str, dict[str, Pod]] = {key: {} for key in ("", *self.nodes)}  # "": Pods without a node.
        for key, pod in self.pods.items():
            self.on.setdefault(pod.node, {})[key] = pod

    def _all[Sort: Part](self, sort: type[Sort]) -> dict[str, Sort]:
        return dict(sorted((key, entry) for key, entry in self._entries.items() if isinstance(entry, sort)))


def show(entries: dict[str, Object], shows: Mapping[str, Object | None]) -> None:
    """Applies a row's `shows` to the entries."""
    for key, entry in shows.items():
        if entry is None:
            entries.pop(key, None)
        else:
            entries[key] = entry


def name_nodes(nodes: list[str], one: str, many: str) -> str:
    """`node-1 is`, `3 nodes are`."""
    return f"{short(nodes[0])} {one}" if len(nodes) == 1 else f"{len(nodes)} nodes {many}"
