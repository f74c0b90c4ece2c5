"""The narrator: produces a timeline of what happened, which component did it, and why.

Its input is a stream of moments (`recording.moments`), so it works on a running cluster, on stored history and on a
recording. Similar changes to several objects within half a second become one line with the time of the first.

It also predicts when a node without heartbeats will be marked Ready=Unknown. The node controller runs periodically,
starts counting at the run that saw the last heartbeat, and marks the node at the first run after the grace period.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import islice
from typing import Any

from kubesim.api.resources import LEASES, NODES, PODS
from kubesim.api.services import NODE_LEASE_NAMESPACE
from kubesim.api.stored import Stored
from kubesim.api.views import Node, Pod
from kubesim.client.balanced import MOVED
from kubesim.flags.extra_config import ExtraConfig
from kubesim.flags.history import flags_at, recorded_flags
from kubesim.history.narration.causes import EVICTING, MEMORY_MAX, MONITOR, RecentChanges, is_command
from kubesim.history.narration.events import TYPE_OF_STYLE, Fact, Line, What, values
from kubesim.history.narration.formats import clock
from kubesim.history.narration.latencies import latency_line
from kubesim.history.narration.line_grouping import Group, LineGrouping
from kubesim.history.narration.obvious_causes import ObviousCauses
from kubesim.history.narration.words import format_line, headline, subject
from kubesim.history.recording import Change
from kubesim.history.recording.moments import (
    BREAKS,
    FAULT,
    PROGRAM,
    RECOVERIES,
    STEP,
    Heartbeat,
    Moment,
    Row,
    Write,
    recorded,
)
from kubesim.phrases import pluralize
from kubesim.sim import NANOSECONDS_PER_SECOND, Origin, Record, Simulation, Trace
from kubesim.sim.idle import IdleTime
from kubesim.sim.trace import FlagChange

NEEDED_FOR_DEADLINES = ("controller-manager", "apiserver", "control-plane")  # Otherwise, no controller can act on them.
# Levels of detail: "components" includes bookkeeping, and "everything" also gives each change a separate line.
DETAIL_LEVELS = ("story", "components", "everything")
# Events in the trace; `kubesim.etcd.cluster` writes them.
LEADER = "etcd_leader"
CAMPAIGN = "etcd_campaign"
VOTE = "etcd_vote"
ELECTION_EVENTS = (CAMPAIGN, VOTE, LEADER)
ALARM = "etcd_alarm"
SAVED = "etcd_saved"
RESTORED = "etcd_restored"


class Narrator:
    """Turns moments into lines and passes them to `tell`. Until `go_live`, only the caller advances its time.

    `how_much` is one of DETAIL_LEVELS; `time_of` formats a time inside a sentence. Causes are searched in the last
    `remembered` changes.
    """

    def __init__(
        self, tell: Callable[[Line], None], how_much: str = "story", time_of: Callable[[float], str] = clock,
        remembered: int = MEMORY_MAX, flag_changes: Sequence[FlagChange] = (),
    ) -> None:  # fmt: skip
        self.looked_ns = 0  # The time of any run of the node monitor.
        self.idle: IdleTime | None = None  # Knows which heartbeats were skipped, and so are not missing.
        self._tell = tell
        self._time_of = time_of
        self._everything = how_much != "story"
        self._gathering = LineGrouping(0) if how_much == "everything" else LineGrouping()
        self._obvious_causes = ObviousCauses()
        self._sim: Simulation | None = None
        self._origin_ns = self._now_ns = 0
        self.changes = RecentChanges(remembered)
        self.changes.flag_changes = flag_changes
        self._pods: dict[str, dict[str, Stored]] = {}  # Node -> key -> a user's Pod that a taint would evict.
        self._tainted: dict[int, Change] = {}  # By revision: the changes whose NoExecute taints are not narrated yet.
        self._overdue_ns: dict[str, int] = {}  # Node -> when its next heartbeat is overdue. Invariant: ascending.
        self._silent: set[str] = set()  # Nodes whose missing heartbeats have been reported.
        # Whether etcd has a leader and free space, and was not just restored. If not, heartbeats are not expected.
        self._writable: dict[str, bool] = {}
        self._stopped: set[str] = set()  # The components and nodes that a fault has stopped.

    def go_live(self, sim: Simulation) -> None:
        """Switches to the clock of a running simulation, whose loop wakes the narrator when something is due."""
        self._sim = sim
        self.idle = sim.loop.idle
        self.changes.flag_changes = sim.trace.flag_changes
        self.looked_ns = last_monitor_run_ns(sim.trace)
        for due_ns in (*self._overdue_ns.values(), *([self._gathering.due_ns()] if self._gathering else ())):
            self._wake_at(max(due_ns, self.now_ns))

    def start(self, origin_ns: int) -> None:
        """Sets the start of the run. The times of lines are relative to it."""
        self._origin_ns = self._now_ns = origin_ns

    @property
    def now_ns(self) -> int:
        """The current time: that of the live simulation, or the time that the narrator was advanced to."""
        return self._now_ns if self._sim is None else self._sim.clock.now_ns()

    @property
    def _flags(self) -> ExtraConfig:
        return flags_at(self.changes.flag_changes, self.now_ns)

    def _wake_at(self, due_ns: int) -> None:
        if self._sim is not None:
            self._sim.loop.call_at_ns(due_ns, self.advance, due_ns)

    def due_ns(self) -> int | None:
        """The time at which the next line is due if nothing else happens."""
        waiting = [self._gathering.due_ns()] if self._gathering else []
        return min((*waiting, *islice(self._overdue_ns.values(), 1)), default=None)

    def advance(self, now_ns: int) -> None:
        """Advances the time, emitting the lines that are due and reporting overdue heartbeats."""
        while (due_ns := self.due_ns()) is not None and due_ns <= now_ns:
            self._now_ns = max(self._now_ns, due_ns)
            self._emit_until(self.now_ns)
            for node in [node for node, overdue_ns in self._overdue_ns.items() if overdue_ns <= self.now_ns]:
                if self._overdue_ns.pop(node, None) is not None:  # The receiver of a line may end the narration.
                    self._overdue(node)
        self._now_ns = max(self._now_ns, now_ns)

    def ingest(self, moment: Moment) -> None:
        """Processes the next moment."""
        if self._sim is None:
            self.advance(moment.time_ns)
        if isinstance(moment, Write):
            self._change(moment.change, moment.origin)
        elif isinstance(moment, Heartbeat):
            self._heartbeat(moment)
        elif moment.event == FAULT:
            self._fault(fault_line(moment))
        elif moment.event == STEP:
            self._step(moment.fields)
        elif moment.event == PROGRAM:
            self.say(moment.fields["name"], moment.fields["text"], moment.fields["style"])
        elif (found := control_plane_event(moment.event, moment.fields)) is not None:
            if (now := is_writable(moment.event, moment.fields)) is not None:
                self._writable[moment.event] = now
            what, given = found
            style = "change" if all(self._writable.values()) else "warning"
            actor = moment.fields.get("client", "etcd")
            line = Line(0, actor, format_line(what, **given), style=style, type=what)
            self._emit_now(line._replace(headline=headline(Fact(what, values(**given, client=actor)))))

    def know(self, pod: Stored, *, is_gone: bool = False) -> None:
        """Tracks which node a Pod is on."""
        node = (pod.object.get("spec") or {}).get("nodeName")
        if node and not pod.namespace.startswith("kube-"):
            there = self._pods.setdefault(node, {})
            there.pop(pod.key, None)
            if not is_gone and "deletionTimestamp" not in pod.object["metadata"]:
                there[pod.key] = pod

    def _change(self, change: Change, origin: Origin) -> None:
        is_beat = change.resource is LEASES and change.new.namespace == NODE_LEASE_NAMESPACE
        if change.verb == "DELETED" and (is_beat or change.resource is NODES):
            self._overdue_ns.pop(change.new.name, None)
        elif is_beat:
            self._heartbeat(Heartbeat(change.time_ns, change.new.name))
        elif change.resource is PODS:
            self.know(change.new, is_gone=change.verb == "DELETED")
        if MONITOR in origin.causes:
            self.looked_ns = origin.time_ns
        if change.initial and not origin.by and change.kind != "Event":
            return  # An initial object explains nothing, and there may be tens of thousands.
        if _is_leader_renewal(change):
            return  # It has no facts and causes nothing, and most writes of a quiet cluster are these.
        interpretation = self.changes.ingest(change, origin)
        # The command and kubectl's output were just narrated and already show this change.
        is_echo = change.verb != "MODIFIED" and any(map(is_command, origin.causes))
        for fact in () if change.initial else interpretation.facts:
            if self._everything or not (fact.quiet or is_echo):
                if EVICTING.matches(fact):
                    self._tainted[change.revision] = change
                is_first = not self._gathering
                self._gathering.add(self.changes.event(fact, interpretation))
                if is_first:
                    self._wake_at(self._gathering.due_ns())

    def _fault(self, line: Line) -> None:
        self._emit_now(line)
        if line.verb in BREAKS:
            self._stopped.add(line.target)
        elif line.verb == "restart" and line.target == "control-plane":  # The host starts all its components.
            self._stopped.difference_update(NEEDED_FOR_DEADLINES)
        elif line.verb in RECOVERIES:
            self._stopped.discard(line.target)

    def _step(self, step: Row) -> None:
        """Narrates a recorded step. A running scenario narrates its steps itself, with kubectl's output."""
        if step.get("say"):
            self.say("", step["say"], "say")
        commands = step.get("kubectl") or ()
        for command in [commands] if isinstance(commands, str) else commands:
            self.say("you", f"kubectl {command}", "step")

    def say(self, actor: str, text: str, style: str, what: What | None = None, **fields: Any) -> None:
        """Emits a line from the scenario runner immediately. `fields` are further ones of `Line`."""
        self._emit_now(Line(0, actor, text, style=style, type=what or TYPE_OF_STYLE.get(style, What.REMARK), **fields))

    def verdict(self, text: str, style: str, kind: str = "") -> None:
        """Queues a verdict on earlier changes (to objects of `kind`) behind the pending lines."""
        line = Line(
            self._seconds(self.now_ns), "", text, style=style, objects=(kind,) if kind else (), type=What.VERDICT
        )
        if self._gathering:
            self._gathering.verdict(line)
        else:
            self._tell(line)

    def flush(self) -> None:
        """Emits all pending lines."""
        self._emit_until(None)

    def end(self, last: Iterable[Moment] = ()) -> None:
        """Processes the last moments and ends the narration."""
        for moment in last:
            self.ingest(moment)
        self.flush()
        self._overdue_ns.clear()

    # -- output -------------------------------------------------------------------------------------------

    def _emit_now(self, line: Line) -> None:
        self.flush()
        self._tell(line._replace(seconds=self._seconds(self.now_ns)))

    def _emit_until(self, now_ns: int | None) -> None:
        """Emits the lines that are due at `now_ns`, or all lines if it is None."""
        for entry in self._gathering.take(now_ns):
            if isinstance(entry, Group):
                self._tell(self._obvious_causes.mark(entry.line(self._origin_ns), entry.events))
                if EVICTING.matches(entry.events[0].fact):
                    self._announce_evictions(entry)
            else:
                self._tell(entry)
        if self._gathering:
            self._wake_at(self._gathering.due_ns())

    # -- heartbeats and deadlines -------------------------------------------------------------------------

    def _heartbeat(self, beat: Heartbeat) -> None:
        """Resets the timer that fires when the node's next heartbeat is overdue."""
        node = beat.node
        renewed_ns = self.changes.renewed_ns
        self._overdue_ns.pop(node, None)
        self._writable.pop(RESTORED, None)
        if node in self._silent:
            self._silent.remove(node)
            self._emit_about_node(
                node, What.HEARTBEAT_RESUMED, "fault", seconds=(beat.time_ns - renewed_ns[node]) / 1e9
            )
        renewed_ns[node] = beat.time_ns
        if not beat.goes_on:
            self._overdue_ns[node] = self.now_ns + round(self._flags.kubelet.overdue_seconds * NANOSECONDS_PER_SECOND)
            if self._sim is not None:  # Periodic, because the next heartbeat normally makes this timer pointless.
                due_ns = self._overdue_ns[node]
                self._sim.loop.call_periodic(due_ns, due_ns - self.now_ns, self.advance, due_ns)

    def _overdue(self, node: str) -> None:
        if not all(self._writable.values()):
            return
        renewed_ns = self.changes.renewed_ns[node]
        if self.idle is not None and self.idle.continues_heartbeat(renewed_ns):
            return
        self._silent.add(node)
        last_ns = self.changes.last_heartbeat_ns(node, self.now_ns) or renewed_ns
        self._emit_about_node(
            node, What.HEARTBEAT_MISSED, "warning", time=self._time_of(self._seconds(last_ns)).strip()
        )
        if (due_ns := grace_period_end_ns(last_ns, self.looked_ns, self._flags)) > self.now_ns:
            self._announce(What.LOSS_DUE, self.now_ns, due_ns, (node,), node=node)

    def _emit_about_node(self, node: str, what: What, style: str, **given: Any) -> None:
        text = format_line(what, node=node, **given)
        above = headline(Fact(what, values(node=node)))
        self._emit_now(Line(0, f"kubelet/{node}", text, style=style, type=what, nodes=(node,), headline=above))

    def _announce_evictions(self, taints: Group) -> None:
        due: dict[int, list[Stored]] = {}
        for event in taints.events:
            if (change := self._tainted.pop(event.revision, None)) is None:
                continue  # The same write has added another taint.
            for pod in self._pods.get(event.fact.name, {}).values():
                if seconds := _countdown_seconds(pod, change):
                    due.setdefault(event.time_ns + seconds * NANOSECONDS_PER_SECOND, []).append(pod)
        for due_ns, pods in due.items():
            nodes = tuple(dict.fromkeys(pod.object["spec"]["nodeName"] for pod in pods))
            names = subject("Pod", [pod.name for pod in pods])
            self._announce(What.EVICTION_DUE, taints.began_ns, due_ns, nodes, pods=names, is_many=len(pods) > 1)

    def _announce(self, what: What, time_ns: int, due_ns: int, nodes: tuple[str, ...], **given: Any) -> None:
        """Announces a deadline below the line that caused it, unless no controller can act on it."""
        if not self._stopped.isdisjoint(NEEDED_FOR_DEADLINES):
            return
        text = format_line(what, seconds=(due_ns - time_ns) / 1e9, **given)
        due = self._seconds(due_ns)
        self._tell(Line(self._seconds(time_ns), "", text, style="output", due=due, type=what, nodes=nodes))

    def _seconds(self, time_ns: int) -> float:
        return (time_ns - self._origin_ns) / 1e9


def narrate_moments(
    moments: Iterable[Moment],
    time_of: Callable[[float], str] = clock,
    origin_ns: int = 0,
    idle: IdleTime | None = None,
    flag_changes: Sequence[FlagChange] = (),
) -> list[Line]:
    """Narrates a sequence of moments, with times relative to `origin_ns`."""
    lines: list[Line] = []
    narrator = Narrator(lines.append, time_of=time_of, flag_changes=flag_changes)
    narrator.idle = idle
    narrator.start(origin_ns)
    narrator.end(moments)
    return lines


def narrate_recording(rows: Iterable[Row], tell: Callable[[Line], None], how_much: str = "story") -> None:
    """Narrates a recording as `kubesim run` does, but without kubectl's output and the expectations."""
    rows = list(rows)
    Narrator(tell, how_much, flag_changes=recorded_flags(rows)).end(recorded(rows))


def fault_line(fault: Record) -> Line:
    """Converts a fault in the trace to a line."""
    fields = dict(fault.fields)
    verb = fields.pop("verb")
    target = fields.pop("name")
    if only := fields.get("only"):
        return latency_line(fault.time_ns / 1e9, target, only, fields.get("seconds", 0))
    peer = fields.pop("target", "")
    link = {"to" if fields.pop("one_way", False) else "peer": peer}
    how = ", ".join(f"{key.replace('_', ' ')}: {value}" for key, value in fields.items() if value)
    text = format_line(What.FAULT, verb=verb, target=target, how=how, **link)
    line = Line(fault.time_ns / 1e9, FAULT, text, style="fault", type=What.FAULT, verb=verb, target=target, peer=peer)
    return line._replace(headline=headline(Fact(What.FAULT, values(verb=verb, target=target, peer=peer))))


def control_plane_event(event: str, fields: Row) -> tuple[What, Row] | None:
    """Returns the event type and values of a trace record, or None if it is not about the control plane."""
    if event == LEADER and fields["name"]:
        followers = pluralize(fields["following"] - 1, "follower")  # The record counts the leader, too.
        return What.ETCD_ELECTED if fields["elected"] else What.ETCD_FOLLOWED, {**fields, "followers": followers}
    if event in (CAMPAIGN, VOTE):
        what = What.ETCD_CAMPAIGNING if event == CAMPAIGN else What.ETCD_VOTED
        return what, {name: fields.get(name) for name in ("name", "term", "candidate")}
    if event == LEADER:
        can_elect = 2 * fields["running"] > fields["members"]
        return What.ETCD_WITHOUT_LEADER if can_elect else What.ETCD_WITHOUT_MAJORITY, fields
    if event == ALARM:
        return What.ETCD_FULL if fields["is_on"] else What.ETCD_DISARMED, fields
    if event == SAVED:
        return What.ETCD_SAVED, fields
    if event == RESTORED:
        return What.ETCD_RESTORED, {**fields, "back" if fields["revision"] < fields["before"] else "forth": True}
    if event == MOVED:
        return What.CLIENT_MOVED, {name: fields[name].rpartition("/")[2] for name in ("old", "new")}
    return None


def is_writable(event: str, fields: Mapping[str, Any]) -> bool | None:
    """Whether heartbeats can be stored and observed after this event; None if the event does not affect that."""
    return {LEADER: bool(fields.get("name")), ALARM: fields.get("is_writable"), RESTORED: False}.get(event)


def grace_period_end_ns(renewed_ns: int, looked_ns: int, flags: ExtraConfig) -> int:
    """When a node is marked Ready=Unknown. `looked_ns` is the time of any run of the node monitor."""
    config = flags.controller_manager.node_lifecycle
    period_ns = round(config.monitor_period * NANOSECONDS_PER_SECOND)
    seen_ns = next_monitor_run_ns(renewed_ns + 1, looked_ns, period_ns)  # A run at the same instant does not see it.
    expired_ns = seen_ns + round(config.monitor_grace_period * NANOSECONDS_PER_SECOND)
    return next_monitor_run_ns(expired_ns, looked_ns, period_ns)


def next_monitor_run_ns(time_ns: int, looked_ns: int, period_ns: int) -> int:
    """The first run of the node monitor at or after `time_ns`."""
    return time_ns + (looked_ns - time_ns) % period_ns


def _countdown_seconds(pod: Stored, node: Change) -> int | None:
    """How long a Pod may stay after its node was tainted; None if the change starts no countdown."""
    from kubesim.controllers.taints import get_min_toleration_seconds, get_no_execute_taints  # Rarely needed.

    def tolerated_seconds(version: Stored) -> int | None:
        taints = get_no_execute_taints(version.view(Node).spec.taints)
        return get_min_toleration_seconds(taints, pod.view(Pod).spec.tolerations)

    is_counting = node.old is not None and tolerated_seconds(node.old) is not None
    return None if is_counting else tolerated_seconds(node.new)


def last_monitor_run_ns(trace: Trace) -> int:
    """The time of the last node monitor run that caused a write; 0 if there is none."""
    return next((origin.time_ns for origin in reversed(trace.origins.values()) if MONITOR in origin.causes), 0)


def _is_leader_renewal(change: Change) -> bool:
    """Whether a control plane component renewed its Lease."""
    if change.resource is not LEASES or change.verb != "MODIFIED" or change.old is None:
        return False
    old = change.old.object.get("spec") or {}
    new = change.object.get("spec") or {}
    is_renewed = old.get("holderIdentity") == new.get("holderIdentity") and old.get("renewTime") != new.get("renewTime")
    return is_renewed and change.new.namespace == "kube-system"
