"""The figure of the scheduler: one Pod, the requests on each node, and each node's filter result or score."""

import re
from collections.abc import Sequence
from typing import Any, NamedTuple, override

from msgspec import Struct
from msgspec.structs import replace

from kubesim.api.conditions import has_terminated, is_active
from kubesim.api.meta import field
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Object
from kubesim.api.wire import ADDED, DELETED
from kubesim.history.moment_order import Moment
from kubesim.history.recording import ATTEMPT
from kubesim.history.recording.moments import Write
from kubesim.phrases import pluralize
from kubesim.presentation.figures.amounts import CPU, MEMORY, allocatable_of, format_amount, format_range
from kubesim.presentation.figures.cluster_state import ClusterState, PodView, View, key_of, node_of
from kubesim.presentation.figures.figure import Figure, Focus, Message
from kubesim.presentation.figures.node_views import describe_pods
from kubesim.presentation.figures.scheduling_rules import (
    FIT,
    INDEPENDENT_OF_PODS,
    classify,
    deciding_scores,
    describe_needs,
    pod_terms,
    required_labels,
)
from kubesim.presentation.picture.entries import AMOUNT_MAX, by_number, short, total_requests
from kubesim.presentation.picture.pods import OTHER_WORKLOAD
from kubesim.sim import Record

ROWS_MAX = 5
BEST_MAX = 2  # Feasible nodes, if there is no room for all nodes.
LABEL_MAX = 20  # Characters.
LETTER_SHARE_MIN = 0.115  # The part of the largest node that a Pod must request to be wide enough for its letter.
UNTOLERATED_TAINTS = re.compile(r"it has the taints? (.*), which the Pod does not tolerate")
KEY_PREFIX = re.compile(r"[\w.-]+/")
FILTERED_NODE_FIELDS = ("metadata.labels", "spec.taints", "spec.unschedulable", "status.allocatable")
FILTER_MARKS = ("resources", "node-affinity", "anti-affinity", "filter")
STAGES = (*FILTER_MARKS, "free-resources", "score")  # During an attempt, a mark hides the stages after it.
STAGED_SECONDS = 0.1  # Later, a node without a result would seem to have room for a Pod that stays Pending.


class Request(View, frozen=True):
    """A Pod, and its width as a share of the largest node that is shown."""

    pod: PodView
    share: float
    priority: int = 0


class NodeRow(View, frozen=True):
    """A node with the requests of its Pods, and what the latest attempt found."""

    key: str
    name: str
    labels: str  # Those that the Pod tests.
    limit: float  # Its allocatable amount, as a share.
    pods: list[Request]
    small: list[PodView]  # Pods that are too narrow for a letter.
    small_share: float  # Theirs, and that of system Pods.
    verdict: str = ""  # "feasible", or the mark of its rejection.
    heading: str = ""
    detail: str = ""
    scores: Sequence[int] = ()
    packed: Sequence[Request] | None = None  # With the mark `packed`: the Pods that bin packing would put here.


class Scheduling(View, frozen=True):
    """The state of the figure."""

    stage: str  # Queue, Filter, Score or Bind; "" without a Pod.
    subject: Request | None
    is_bound: bool
    lines: list[str]  # The Pod's request and rules.
    resource: str
    allocatable: str  # A range if the nodes differ.
    nodes: list[NodeRow]
    plugins: list[str]
    best_score: int
    footnote: str
    reach: float = 0  # The share up to which the rows need room for a Pod that does not fit.


class Result(NamedTuple):
    """What an attempt found for one node."""

    verdict: str
    heading: str = ""
    words: str = ""
    scores: Sequence[int] = ()


class Attempt(Struct, frozen=True):
    """The record of an attempt, and the number and time of its moment."""

    fields: Object = {}
    number: int = 0
    seconds: float = 0

    @property
    def insufficient(self) -> str:
        """CPU or memory if a node was rejected for lack of it; otherwise ""."""
        reasons = {each for entry in self.fields.get("table", {}).get("rejected", ()) for each in entry["reasons"]}
        return next((each for each in (CPU, MEMORY) if f"Insufficient {each}" in reasons), "")

    def results(self) -> tuple[list[str], dict[str, Result]]:
        """Returns the plugins that decide, and the results by node: first the chosen one, then by falling score."""
        table = self.fields.get("table", {})
        plugins, scores = deciding_scores(table)
        found = [Result("feasible", scores=each) for each in scores]
        found += [Result(*classify(each), each["words"]) for each in table.get("rejected", ())]
        results = {}
        if chosen := self.fields.get("chosen"):  # An entry names only its first nodes.
            results[f"Node {chosen}"] = found[0] if scores else Result("feasible")
        for entry, result in zip([*table.get("feasible", ()), *table.get("rejected", ())], found, strict=True):
            results |= {f"Node {name}": result for name in sorted(entry["nodes"], key=by_number)}
        return plugins, results


class SchedulerFigure(Figure):
    """Follows the Pod that was created or tried last, from the queue to its kubelet."""

    name = "scheduler"
    events = (ATTEMPT,)
    marks = ("nodes", "queue", *STAGES, "freed", "packed")

    def __init__(self, cluster: ClusterState) -> None:
        super().__init__(cluster)
        self._moments = 0
        self._current = ""
        self._has_scheduled = False
        self._attempts: dict[str, Attempt] = {}  # The latest one of each Pod.
        self._active: dict[str, Object] = {}  # The Pods whose requests count, including system Pods.
        self._queued: set[str] = set()  # Those of them that have passed the queue. The others are drawn in grey.
        self._freed: dict[str, int] = {}  # When a Pod last left each node, which makes earlier rejections obsolete.
        self._reconfigured: dict[str, int] = {}  # When a node's labels or taints last changed, which does so too.
        self._placed = 0  # When a Pod was last placed on any node.
        self._message: Message | None = None
        self._message_pod = ""

    @override
    def observe(self, moment: Moment) -> None:
        self._moments += 1
        self._message = None
        source = moment.source
        if isinstance(source, Record) and source.event == ATTEMPT:
            key = f"Pod {source.fields['pod']}"
            if key in self._active:
                self._attempts[key] = Attempt(source.fields, self._moments, moment.seconds)
                self._current = key if self.cluster.letter_of(key) else self._current
                self._placed = self._moments if "chosen" in source.fields else self._placed
        elif isinstance(source, Write) and source.change.kind == "Node" and _is_reconfigured(source):
            self._reconfigured[key_of(source)] = self._moments
        elif isinstance(source, Write) and source.change.kind == "Pod":
            self._message_pod = key_of(source)
            self._message = self._follow_pod(self._message_pod, source)

    def _follow_pod(self, key: str, write: Write) -> Message | None:
        """Notes the write of a Pod, and returns the message that belongs to it."""
        pod = write.change.object
        old = self._active.get(key)
        letter = self.cluster.letter_of(key)
        node = node_of(pod)
        if write.change.verb == DELETED or has_terminated(pod):
            self._active.pop(key, None)
            self._queued.discard(key)
            self._attempts.pop(key, None)
            if old is not None and node:
                self._freed[node] = self._moments
            # The scheduler does not watch terminated Pods, so it sees their termination as a deletion.
            return Message("watch", "watch", f"DELETED Pod {letter}") if old is not None else None
        self._active[key] = pod
        if old is None and node:
            self._placed = self._moments
        if write.change.initial:  # It was scheduled before the figure began to observe.
            self._queued.add(key)
        if pod["metadata"].get("deletionTimestamp"):
            self._attempts.pop(key, None)
            self._current = "" if key == self._current else self._current
            is_preempted = write.origin.by == "scheduler" and old and "deletionTimestamp" not in old["metadata"]
            return Message("request", "request", f"delete Pod {letter}") if is_preempted else None
        if write.change.verb == ADDED and letter and not node:
            self._current = key
            self._queued.add(key)
            self._has_scheduled = True
            return Message("watch", "watch", f"ADDED Pod {letter}")
        if old is not None and node and not node_of(old):
            self._current = key if letter and not self._attempts else self._current  # A real cluster has no attempts.
            label = f"bind {letter} to {short(node)}"
            return Message("request", "request", label if len(label) <= LABEL_MAX else f"bind {letter}")
        if write.origin.by == "scheduler" and not node and "message" in self._attempt_of(key).fields:
            return Message("request", "request", f"{letter}: Unschedulable")
        is_first_status = old is not None and "startTime" not in old.get("status", {})
        if is_first_status and "startTime" in pod.get("status", {}):
            return Message("kubelet", "watch", f"ADDED Pod {letter}", node)
        return None

    @override
    def messages(self, moment: Moment, focus: Focus) -> Sequence[Message]:
        key = self._message_pod
        is_leaving = key not in self._active or "deletionTimestamp" in self._active[key]["metadata"]
        is_shown = key == self._subject(focus) or (key in focus.objects and is_leaving)
        return (self._message,) if self._message and is_shown and focus.mark != "nodes" else ()

    @override
    def is_routine(self, moment: Moment) -> bool:
        return not self._has_scheduled

    def _is_obsolete(self, node: str, result: Result, attempt: Attempt) -> bool:
        if self._reconfigured.get(node, 0) > attempt.number:
            return True
        return self._freed.get(node, 0) >= attempt.number and result.heading not in INDEPENDENT_OF_PODS

    def _attempt_of(self, key: str) -> Attempt:
        return self._attempts.get(key) or Attempt()

    def _drawn_attempt(self, key: str) -> Attempt:
        """A successful attempt is not repeated, so its results are drawn only until a node or its Pods change."""
        attempt = self._attempt_of(key)
        if "chosen" not in attempt.fields:
            return attempt
        changed = max([self._placed, *self._freed.values(), *self._reconfigured.values()])
        return attempt if attempt.number >= changed else Attempt()

    def _subject(self, focus: Focus) -> str:
        """Returns the Pod that is drawn. A stop about a filter needs results, so it prefers a Pod that has them."""
        selected = self._selected_pod(focus)
        is_bound = node_of(self._active.get(selected, {}))
        if focus.mark in FILTER_MARKS and is_bound and not self._drawn_attempt(selected).number:
            pending = (key for key in self._attempts if self.cluster.letter_of(key) and not node_of(self._active[key]))
            return max(pending, key=lambda key: self._attempts[key].number, default=selected)
        return selected

    def _selected_pod(self, focus: Focus) -> str:
        """Returns the Pod that the stop names, or else the current one. A live figure falls back on a pending Pod."""
        active = (key for key in focus.objects if key in self._active)
        named = [key for key in active if key in self._attempts or not node_of(self._active[key])]
        if named and self._current not in named:
            return named[-1]
        if self._current in self._active:
            return self._current
        pending = (key for key, pod in self._active.items() if not node_of(pod) and is_active(pod))
        return next(filter(self.cluster.letter_of, pending), "") if focus.is_live else ""

    def _pods_by_node(self, subject: str) -> dict[str, list[str]]:
        """Like the scheduler's cache, it counts other Pods on their chosen node before the binding is stored."""
        by_node: dict[str, list[str]] = {}
        for key, pod in self._active.items():
            chosen = self._attempt_of(key).fields.get("chosen") if key != subject else None
            by_node.setdefault(node_of(pod) or (f"Node {chosen}" if chosen else ""), []).append(key)
        return by_node

    def _request(self, key: str, resource: str) -> int:
        return min(total_requests(self._active[key]["spec"], resource), AMOUNT_MAX)

    def _requested_resource(self, subject: str) -> str:
        """Returns what the Pod requests, or else what the user's other Pods request. CPU takes precedence."""
        for pods in ([subject] if subject else [], list(filter(self.cluster.letter_of, self._active))):
            for resource in (CPU, MEMORY):
                if any(self._request(key, resource) for key in pods):
                    return resource
        return CPU

    def _free(self, node: str, pods: Sequence[str], resource: str) -> int:
        requested = sum(self._request(key, resource) for key in pods)
        return max(0, allocatable_of(self.cluster.get(node) or {}, resource) - requested)

    def _choose_nodes(self, results: dict[str, Result], bound_to: str) -> list[str]:
        """Returns all nodes if there is room; otherwise the best two, and one for each reason for a rejection."""
        keys = self.cluster.node_keys()
        if len(keys) <= ROWS_MAX:
            return keys
        best = [key for key, each in results.items() if each.verdict == "feasible"][:BEST_MAX]
        examples = {each.heading: key for key, each in reversed(results.items()) if each.heading}
        chosen = [key for key in dict.fromkeys([bound_to, *best, *examples.values()]) if self.cluster.get(key)]
        return sorted(list(dict.fromkeys(chosen if results else chosen + keys))[:ROWS_MAX], key=by_number)

    @override
    def state(self, focus: Focus) -> Scheduling:
        subject = self._subject(focus)
        pod = self._active.get(subject, {})
        attempt = Attempt() if focus.mark in ("nodes", "packed") else self._drawn_attempt(subject)
        resource = attempt.insufficient or self._requested_resource(subject)
        plugins, results = attempt.results()
        shown = self._choose_nodes(results, node_of(pod))
        best_score = max((sum(each.scores) for each in results.values()), default=0)
        is_staged = focus.mark in STAGES and not node_of(pod) and self.cluster.now - attempt.seconds <= STAGED_SECONDS
        revealed = STAGES[: STAGES.index(focus.mark) + 1] if is_staged else STAGES
        plugins = plugins if "score" in revealed else plugins[: "free-resources" in revealed and FIT in plugins]
        if any(each.heading and each.verdict not in revealed for each in results.values()):
            results = {key: each for key, each in results.items() if each.verdict in revealed}
        if not node_of(pod):
            results = {key: each for key, each in results.items() if not self._is_obsolete(key, each, attempt)}
        sizes = [allocatable_of(self.cluster.get(key) or {}, resource) for key in shown] or [0]
        largest = max(sizes)
        by_node = self._pods_by_node(subject)
        rows = []
        for key in shown:
            pods = by_node.get(key, [])
            row = self._row(key, pods, subject, resource, largest or 1)
            if result := results.get(key):
                detail = self._explain(key, result, pods, subject, resource)
                scores = result.scores[: len(plugins)]
                row = replace(row, verdict=result.verdict, heading=result.heading, detail=detail, scores=scores)
            rows.append(row)
        if focus.mark == "packed":
            rows = self._with_packing(rows, subject, resource, largest or 1)
        request = self._request(subject, resource) if subject else 0
        return Scheduling(
            "Bind" if node_of(pod) else "Score" if plugins else "Filter" if attempt.number else "Queue" if pod else "",
            self._request_view(subject, resource, largest or 1) if subject else None,
            bool(node_of(pod)),
            describe_needs(self.cluster.letter_of(subject), request, resource, pod["spec"]) if subject else [],
            "CPU" if resource == CPU else "Memory",
            format_range(min(sizes), largest, resource),
            rows,
            plugins,
            best_score,
            self._footnote(attempt, len(shown), has_scores=bool(plugins)),
        )

    @override
    def with_common_layout(self, states: Sequence[Scheduling]) -> Sequence[Scheduling]:
        reaches = (
            sum(each.share for each in node.pods) + node.small_share + state.subject.share
            for state in states
            for node in state.nodes
            if state.subject and not state.is_bound and node.verdict
        )
        reach = round(max(reaches, default=0), 4)
        return [replace(state, reach=reach) for state in states]

    def _with_packing(self, rows: list[NodeRow], subject: str, resource: str, largest: int) -> list[NodeRow]:
        """Puts the drawn Pods, oldest first, on the fullest node that has room. Only the drawn resource counts."""
        drawn = {subject, *(each.pod.key for row in rows for each in row.pods)}
        by_node = self._pods_by_node(subject)
        fixed = {row.key: [key for key in by_node.get(row.key, ()) if key not in drawn] for row in rows}
        free = {node: self._free(node, pods, resource) for node, pods in fixed.items()}
        packed: dict[str, list[Request]] = {node: [] for node in free}
        for key in filter(drawn.__contains__, self._active):
            request = self._request(key, resource)
            if fitting := [node for node in free if free[node] >= request]:
                fullest = min(fitting, key=free.__getitem__)
                free[fullest] -= request
                packed[fullest].append(self._request_view(key, resource, largest))
        return [replace(row, packed=packed[row.key]) for row in rows]

    def _request_view(self, key: str, resource: str, largest: int) -> Request:
        view = self.cluster.pod_view(key)
        if key not in self._queued:
            view = replace(view, colour=OTHER_WORKLOAD)
        share = round(self._request(key, resource) / largest, 4)
        return Request(view, share, self._active[key]["spec"].get("priority") or 0)

    def _row(self, key: str, pods: Sequence[str], subject: str, resource: str, largest: int) -> NodeRow:
        node = self.cluster.get(key) or {}
        requests = [self._request_view(each, resource, largest) for each in pods]
        wide = [each for each in requests if each.share >= LETTER_SHARE_MIN and each.pod.letter]
        small = [each for each in requests if each not in wide]
        labels = node["metadata"].get("labels") or {}
        tested = required_labels(self._active[subject]["spec"])[0] if subject else ()
        return NodeRow(
            key,
            short(key),
            next((f"{each.rpartition('/')[2]}={labels[each]}" for each in tested if each in labels), ""),
            round(allocatable_of(node, resource) / largest, 4),
            wide,
            [each.pod for each in small if each.pod.letter],
            round(sum(each.share for each in small), 4),
        )

    def _explain(self, node: str, result: Result, pods: Sequence[str], subject: str, resource: str) -> str:
        """Shortens the recorded explanation of the usual rejections, using what the figure shows."""
        spec = self._active[subject]["spec"]
        free = self._free(node, pods, resource)
        if result.heading == f"Insufficient {resource}" and free < self._request(subject, resource):
            return f"only {format_amount(free, resource)} left"
        if result.verdict == "node-affinity" and (labels := required_labels(spec)[1]):
            return f"does not match {labels}"
        if result.verdict == "anti-affinity" and (letter := self._conflicting_letter(subject, pods)):
            return f"Pod {letter} is here"
        if taints := UNTOLERATED_TAINTS.fullmatch(result.words):
            return KEY_PREFIX.sub("", taints[1])
        return result.words.removeprefix("it has ").removeprefix("it is ")

    def _conflicting_letter(self, subject: str, pods: Sequence[str]) -> str:
        """Returns the letter of a Pod that the subject avoids in its own namespace, or ""."""
        namespace = self._active[subject]["metadata"].get("namespace")
        for term in pod_terms(self._active[subject]["spec"], "podAntiAffinity"):
            if term.get("namespaces") or term.get("namespaceSelector"):
                continue
            selector = label_selector(term.get("labelSelector"))
            for key in pods:
                metadata = self._active[key]["metadata"]
                if metadata.get("namespace") == namespace and selector.matches(metadata.get("labels")):
                    return self.cluster.letter_of(key)
        return ""

    def _footnote(self, attempt: Attempt, shown: int, *, has_scores: bool) -> str:
        fields = attempt.fields
        hidden = len(self.cluster.node_keys()) - shown
        sentences = [f"+{pluralize(hidden, 'node')}."] if hidden else []
        if hidden and "chosen" in fields and "feasible" in fields:
            sentences.append(f"Feasible: {fields['feasible']} of {fields['evaluated']} evaluated.")
        if has_scores and len(fields["table"]["feasible"]) == 1:
            sentences.append("All scores are equal, so the choice is random.")
        elif has_scores:
            sentences.append("Scores that are equal on all nodes are left out.")
        elif "message" in fields and (hidden or "table" not in fields):
            sentences.append(fields["message"].partition(". ")[0])
        return " ".join(sentences)

    @override
    def highlighted(self, focus: Focus) -> Sequence[str]:
        if focus.mark == "freed":
            return (max(self._freed, key=self._freed.__getitem__),) if self._freed else ()
        if focus.mark == "score" and (chosen := self._attempt_of(self._subject(focus)).fields.get("chosen")):
            return (f"Node {chosen}",)
        return (focus.mark,) if focus.mark else [key for key in focus.objects if self.cluster.get(key)] or ("queue",)

    @override
    def values(self, focus: Focus) -> dict[str, Any]:
        subject = self._subject(focus)
        attempt = self._attempt_of(subject)
        resource = attempt.insufficient or self._requested_resource(subject)
        by_node = self._pods_by_node(subject)
        free = {key: self._free(key, by_node.get(key, ()), resource) for key in self.cluster.node_keys()}
        values: dict[str, Any] = {"nodes": len(free), "total_free": format_amount(sum(free.values()), resource)}
        if not subject or not free:
            return values
        request = self._request(subject, resource)
        plugins, results = attempt.results()

        def nodes_with(verdict: str) -> list[str]:
            return sorted((short(key) for key, each in results.items() if each.verdict == verdict), key=by_number)

        points = {
            name: {short(key): each.scores[place] for key, each in results.items() if each.scores}
            for place, name in enumerate(plugins)
        }
        fit = points.get(FIT, {})
        short_of = [free.get(f"Node {name}", 0) for name in nodes_with("resources")]
        fullest = min(free, key=free.__getitem__)
        return values | {
            "request": format_amount(request, resource),
            "required_labels": required_labels(self._active[subject]["spec"])[1],
            "full_node": short(fullest) if free[fullest] < request else None,
            "short_nodes": nodes_with("resources"),
            "most_free": format_amount(max(short_of), resource) if short_of else None,
            "mismatched_nodes": nodes_with("node-affinity"),
            "occupied_nodes": nodes_with("anti-affinity"),
            "emptiest_nodes": [name for name, each in fit.items() if each == max(fit.values())],
            "image_nodes": [name for name, each in points.get("ImageLocality", {}).items() if each],
            "chosen": attempt.fields.get("chosen"),
            "only_node": attempt.fields.get("chosen") if attempt.fields.get("feasible") == 1 else None,
        }

    @override
    def describe(self, state: Scheduling, focus: Focus) -> str:
        sentences = [f"Stage: {state.stage}", *state.lines] if state.subject else ["No Pod is being scheduled"]
        for node in state.nodes:
            used = (sum(each.share for each in node.pods) + node.small_share) / (node.limit or 1)
            pods = describe_pods([*(each.pod for each in node.pods), *node.small])
            sentences.append(f"{node.name} has {pods}, with {used:.0%} of its {state.resource} requested")
            if node.packed is not None:
                sentences.append(f"With bin packing, it would have {pluralize(len(node.packed), 'Pod')}")
            if node.verdict:
                score = f", with {sum(node.scores)} points" if node.scores else ""
                sentences.append(f"{node.heading}: {node.detail}" if node.heading else f"It is feasible{score}")
        return f"{'. '.join(sentences)}. {state.footnote}".strip()


def _is_reconfigured(write: Write) -> bool:
    """Whether a write changes what the scheduler's filters read of a Node."""
    old = write.change.old
    new = write.change.object
    if old is None or write.change.verb == DELETED:
        return True
    return any(field(old.object, path) != field(new, path) for path in FILTERED_NODE_FIELDS)
