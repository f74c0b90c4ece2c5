"""The figure itself: its state, its messages, and its values and text alternative."""

from collections.abc import Iterator, Sequence
from typing import Any, cast, override

from msgspec.structs import replace

from kubesim.api.conditions import condition
from kubesim.api.node_records import CONTAINER_PROBED, CONTAINER_STARTED, NODE_RECORDS
from kubesim.api.traffic import CLIENT_REQUEST
from kubesim.api.wire import ADDED, DELETED
from kubesim.history.moment_order import Moment
from kubesim.history.recording.moments import Write
from kubesim.phrases import pluralize
from kubesim.presentation.figures.cluster_state import WORKLOAD_KINDS, ClusterState, key_of, kind_of, node_of
from kubesim.presentation.figures.figure import Figure, Focus, Frame, Message
from kubesim.presentation.figures.kubelet.api_lanes import api_groups
from kubesim.presentation.figures.kubelet.client_lanes import REQUESTS, ClientLanes
from kubesim.presentation.figures.kubelet.cluster_history import ClusterHistory
from kubesim.presentation.figures.kubelet.container_history import PRE_STOP, STOPPING
from kubesim.presentation.figures.kubelet.job_lanes import job_groups, time_of_day
from kubesim.presentation.figures.kubelet.layout import choose_period, common_layout, with_rows
from kubesim.presentation.figures.kubelet.node_lanes import lane_key, node_groups
from kubesim.presentation.figures.kubelet.subject import API, choose_subject
from kubesim.presentation.figures.kubelet.views import Lane, Timeline
from kubesim.presentation.figures.node_views import RUNNING, machine_state
from kubesim.presentation.picture.entries import counts, owner_of, short
from kubesim.presentation.picture.pods import state_of
from kubesim.sim import DecisionRecord, Record

LANE_MARKS = ("run", "probes", "signal", "exit", "back-off", "deadline", "start-time", "policy", "rule", "plan")


class Report(Message, frozen=True):
    """A message between a kubelet and the API server. The page removes it soon after the time at which it was sent."""

    sent: float = 0.0


class KubeletFigure(Figure):
    """Draws what happens to containers and Jobs over time."""

    name = "kubelet"
    events = (*NODE_RECORDS, CLIENT_REQUEST)
    marks = ("kubelet", "runtime", "manifest", "outage", "schedule", API, REQUESTS, *LANE_MARKS)
    panels = (API, REQUESTS)
    objects_max = 4

    def __init__(self, cluster: ClusterState) -> None:
        super().__init__(cluster)
        self._history = ClusterHistory(cluster)
        self._clients = ClientLanes()

    @override
    def observe(self, moment: Moment) -> None:
        self._history.observe(moment)
        self._clients.observe(moment)

    @override
    def is_routine(self, moment: Moment) -> bool:
        return True  # A lane keeps every change visible, so the page pauses only for messages.

    @override
    def messages(self, moment: Moment, focus: Focus) -> Sequence[Message]:
        source = moment.source
        message = self._message_of_write(source) if isinstance(source, Write) else self._action(source)
        if message is None:
            return ()
        groups = self.state(focus).groups
        is_drawn = any(lane.key == message.target for group in groups for lane in group.lanes)
        if isinstance(source, Write) and message.route == API:  # Only the node below the API server has a wire.
            is_wired = [group.key for group in groups[:2]] == [API, message.target]
            is_drawn = is_wired and any(lane.object == key_of(source) for lane in groups[0].lanes)
        return (message,) if is_drawn else ()

    def _action(self, source: object) -> Message | None:
        history = self._history
        if isinstance(source, Record) and source.event in (CONTAINER_STARTED, CONTAINER_PROBED):
            fields = source.fields
            pod = history.pods.get(fields["pod_uid"])
            if pod and not fields.get("passed") and fields.get("probe") != "readiness":
                label = "start" if source.event == CONTAINER_STARTED else "probe"
                return Message("lane", "request", label, lane_key(pod, fields["container"]))
        elif isinstance(source, DecisionRecord) and source.rule.id in (PRE_STOP, STOPPING):
            name = source.decision.part
            if (pod := history.by_key.get(source.subject)) and name in pod.containers:
                label = "preStop" if source.rule.id == PRE_STOP else pod.containers[name].stop_signal
                return Message("lane", "request", label, lane_key(pod, name))
        return None

    def _message_of_write(self, write: Write) -> Message | None:
        change = write.change
        if change.initial or change.verb == DELETED or change.kind not in ("Pod", "Job", "Node"):
            return None
        key = key_of(write)
        now = self._history.now
        is_report = write.origin.by.startswith("kubelet/")
        if change.kind == "Node":
            status = self._history.nodes[key].statuses[-1]
            reason = condition(change.object, "Ready").get("message", "") if status.kind == "failed" else ""
            return (
                Report(API, "request", reason or status.label, key, now) if is_report and status.began == now else None
            )
        name = f"{change.kind} {self.cluster.letter_of(key)}".strip()
        node = node_of(change.object)
        if change.verb == ADDED and is_report:
            return Report(API, "request", "create the mirror Pod", node, now)
        if change.old is None:
            return Message("lane", "request", f"create {name}", f"{owner_of(change.object)} 0")
        if not node or not (is_report or machine_state(self.cluster, node) == RUNNING):
            return None
        if not node_of(change.old.object):
            return Report(API, "watch", f"{name} is bound to {short(node)}", node, now)
        caption = state_of(change.object)[1]
        if caption == state_of(change.old.object)[1]:
            return None
        return Report(API, "request" if is_report else "watch", f"{name}: {caption}", node, now)

    @override
    def state(self, focus: Focus) -> Timeline:
        history = self._history
        subject = choose_subject(history, focus)
        groups = [
            *api_groups(history, subject, is_asking=focus.is_asking),
            *job_groups(history, subject),
            *node_groups(history, subject, focus),
            *(self._clients.groups() if REQUESTS in focus.shown else ()),
        ]
        begin, end = choose_period(groups, history.now, is_live=focus.is_live)
        return Timeline(
            [with_rows(group, begin) for group in groups],
            begin,
            end,
            subject.name,
            f"+{pluralize(subject.hidden_pods, 'Pod')}" if subject.hidden_pods else "",
            time_of_day(history, subject),
        )

    @override
    def with_common_scale(self, frames: list[Frame]) -> list[Frame]:
        last = cast("Timeline", frames[-1].state)
        scaled: list[Frame] = []
        for frame in frames:
            earlier = cast("Timeline", frame.state)
            groups = [with_rows(group, last.begin) for group in earlier.groups]
            state = replace(earlier, groups=groups, begin=last.begin, end=last.end, subject=last.subject)
            if frame.now < last.begin:  # The clock starts where the axis does.
                scaled = [Frame(min(last.begin, frames[-1].now), state)]
            elif not scaled or frame.messages or state != scaled[-1].state or frame is frames[-1]:
                scaled.append(replace(frame, state=state))
        return scaled

    @override
    def with_common_layout(self, states: Sequence[Timeline]) -> Sequence[Timeline]:
        return common_layout(states)

    @override
    def highlighted(self, focus: Focus) -> Sequence[str]:
        groups = self.state(focus).groups
        drawn = {lane.object for group in groups for lane in group.lanes}
        objects = [key for key in focus.objects if key in drawn]
        if focus.mark in LANE_MARKS and objects and all(key.startswith("Pod ") for key in objects):
            return [f"{focus.mark} {key}" for key in objects]
        return [focus.mark] if focus.mark else objects or ["kubelet"]

    @override
    def values(self, focus: Focus) -> dict[str, Any]:
        pods = choose_subject(self._history, focus).pods
        values: dict[str, Any] = {}
        for pod in ([each for each in pods if each.view.key in focus.objects] or pods)[-1:]:
            runs = [run for each in pod.containers.values() for run in each.runs[-1:]]
            values = {"pod": pod.view.key, "node": short(pod.node), "restarts": sum(run.number for run in runs)}
            if seconds := max((run.startup_seconds for run in runs), default=0):
                values["start_time"] = seconds
            for wait in (wait for each in pod.containers.values() for wait in each.waits[-1:] if wait.kind == "wait"):
                values["timer"] = round((wait.ended or 0) - wait.began)
            if kind_of(pod.owners[1]) in WORKLOAD_KINDS and (workload := self.cluster.get(pod.owners[1])):
                values["replicas"] = counts(kind_of(pod.owners[1]), workload)[1]
        return values

    @override
    def describe(self, state: Timeline, focus: Focus) -> str:
        sentences = []
        for group in state.groups:
            outages = "".join(f" ({span.label})" for span in group.outages if span.ended is None)
            sentences.append(f"The {group.actor} {group.title}{outages}." if group.actor else f"{group.title}.")
            for lane in group.lanes:
                name = ", ".join(filter(None, (lane.pod.letter if lane.pod else "", lane.name, lane.detail)))
                facts = ", ".join(filter(None, _facts(lane, self._history.now))) or "nothing runs"
                sentences.append(f"{name or 'In parallel'}: {facts}.")
        sentences += [f"Not shown: {state.hidden}."] if state.hidden else []
        return " ".join(sentences) or "No selected Pod is on a node."


def _facts(lane: Lane, now: float) -> Iterator[str]:
    for span in (*lane.spans, *lane.hooks):
        if span.began <= now and (span.ended is None or span.ended > now):
            yield span.label
    if failed := sum(check.result == "failed" for check in lane.checks):
        yield pluralize(failed, "failed probe")
    if missed := sum(check.result == "due" and check.at < now for check in lane.checks):
        yield pluralize(missed, "missed run")
    yield from (f"last signal {each.label}" for each in lane.actions[-1:] if each.kind in ("signal", "kill"))
    yield from (f"last result {each.label or each.outcome}" for each in lane.exits[-1:] if each.label or each.outcome)
    yield from (bracket.label for bracket in lane.brackets)
    yield from (branch.label for branch in lane.branches)
    yield lane.rule
