"""The figure of Raft: etcd's members with their roles and election timers, their messages, and their logs."""

from collections.abc import Sequence
from typing import Any, override

from kubesim.api.stored import Object
from kubesim.history.moment_order import Moment
from kubesim.presentation.figures.cluster_state import ClusterState, View, kind_of
from kubesim.presentation.figures.figure import Figure, Focus, Message, MessageKind
from kubesim.presentation.picture.etcd import MEMBERS
from kubesim.presentation.picture.raft_steps import quorum_of, term_at
from kubesim.sim import Record
from kubesim.sim.outages import OutageChange

MESSAGE = "raft_message"
ENTRIES_MAX = 6
UNCOMMITTED_MAX = 2
NO_MEMBERS = ("This figure needs several etcd members.", "Set etcdMembers: 3 in the scenario's cluster.")
# By the type of a message: its kind, its label, and the label of a rejection.
LABELS: dict[str, tuple[MessageKind, str, str]] = {
    "write": ("request", "write", ""),
    "done": ("response", "done", ""),
    "timeout": ("error", "timed out", ""),
    "MsgProp": ("request", "forward", ""),
    "MsgApp": ("request", "append", ""),
    "MsgAppResp": ("response", "stored", "rejected"),
    "MsgHeartbeat": ("request", "heartbeat", ""),
    "MsgSnap": ("request", "snapshot", ""),
    "MsgPreVote": ("request", "pre-vote", ""),
    "MsgPreVoteResp": ("response", "granted", "refused"),
    "MsgVote": ("request", "request vote", ""),
    "MsgVoteResp": ("response", "granted", "refused"),
}


class MemberView(View, frozen=True):
    """A member, with the part of its log that the figure shows."""

    name: str
    role: str
    term: int
    entries: list[int]  # The term of each entry from the figure's `first` index on; 0 if it was not recorded.
    commit: int
    behind: int = 0  # The number of entries by which the most up-to-date log is longer; negative if it is shorter.
    timeout: float = 0
    due: float = 0  # When its election timer expires, unless heartbeats keep resetting it.
    votes: int = 0
    cut: Sequence[str] = ()  # The running members that it cannot reach.
    uncommitted: Sequence[int] = ()  # The terms of its last uncommitted entries, if its log ends before `first`.


class RaftState(View, frozen=True):
    """The state of the figure. It has no members if etcd has only one, or if the recording does not describe them."""

    members: list[MemberView]
    first: int = 0
    last: int = 0  # Of the most up-to-date log.
    newest: str = ""  # What the entry `last` writes.
    quorum: int = 0  # 0 while the figure does not show it.
    has_quorum: bool = True
    notice: Sequence[str] = ()  # The sentences that are shown if there are no members.


class RaftFigure(Figure):
    """Follows the records of kubesim/etcd/member_tracer.py and message_tracer.py."""

    name = "raft"
    events = (MEMBERS, MESSAGE)
    marks = ("members", "leader", "timers", "logs", "quorum", "client")

    def __init__(self, cluster: ClusterState) -> None:
        super().__init__(cluster)
        self._members: dict[str, Object] = {}
        self._is_routine = True  # The latest moment has changed no role, and its message is not drawn.
        self._timeouts: dict[str, float] = {}
        self._due: dict[str, float] = {}
        self._leaderless_since: float | None = None
        self._leaderless: float | None = None  # The length of the latest time without a leader that reaches a quorum.

    @override
    def observe(self, moment: Moment) -> None:
        source = moment.source
        self._is_routine = True
        if isinstance(source, OutageChange):
            for name in source.states:
                self._observe_fault(name, moment.seconds)
        if not isinstance(source, Record):
            return
        fields = source.fields
        if source.event == MEMBERS:
            roles = [each["role"] for each in self._members.values()]
            self._is_routine = roles == [each["role"] for each in fields["members"]]
            self._members = {each["name"]: each for each in fields["members"]}
            self._timeouts = fields.get("timeouts", {})
            self._observe_timers(fields["seconds_left"], moment.seconds)
        elif source.event == MESSAGE and "log" in fields and fields["name"] in self._members:
            self._members[fields["name"]] = self._members[fields["name"]] | fields["log"]

    def _observe_fault(self, target: str, now: float) -> None:
        """Stops or starts a member at once, because the next record of the members comes only after the fault."""
        name = target.removeprefix("etcd/")
        member = self._members.get(name)
        is_stopped = not self.cluster.stopped.isdisjoint((name, target))
        if member is None or is_stopped == (member["role"] == "stopped"):
            return
        self._is_routine = False
        stored = {key: member[key] for key in ("name", "term", "commit", "last", "terms", "newest")}
        self._members[name] = stored | {"role": "stopped" if is_stopped else "follower"}
        self._observe_timers({each: due - now for each, due in self._due.items() if each != name}, now)

    def _observe_timers(self, seconds_left: dict[str, float], now: float) -> None:
        # A timer is recorded as running only after two missed heartbeats, but it started when the heartbeats stopped.
        due = {
            name: self._due.get(name, round(now + self._timeouts.get(name, 0), 3))
            for name, member in self._members.items()
            if name in self._timeouts and "leader" in member and not self._reaches(member["leader"], name)
        }
        self._due = due | {name: round(now + left, 3) for name, left in seconds_left.items()}
        if not self._reaches_quorum(self._leader()):
            self._leaderless_since = now if self._leaderless_since is None else self._leaderless_since
        elif self._leaderless_since is not None:
            self._leaderless = now - self._leaderless_since
            self._leaderless_since = None

    def _reaches(self, sender: str, receiver: str) -> bool:
        is_running = all(self._members.get(name, {}).get("role", "stopped") != "stopped" for name in (sender, receiver))
        return is_running and receiver not in self._members[sender].get("cut", ())

    def _reaches_quorum(self, name: str) -> bool:
        return sum(self._reaches(name, other) for other in self._members) >= quorum_of(list(self._members.values()))

    def _leader(self) -> str:
        leaders = [(each["term"], name) for name, each in self._members.items() if each["role"] == "leader"]
        return max(leaders, default=(0, ""))[1]

    @override
    def messages(self, moment: Moment, focus: Focus) -> Sequence[Message]:
        source = moment.source
        if not isinstance(source, Record) or source.event != MESSAGE or not self._is_drawn(source.fields, focus):
            return ()
        self._is_routine = False
        fields = source.fields
        kind, label, rejection = LABELS[fields["type"]]
        if fields["type"] == "MsgApp":
            count = fields.get("entries", 0)
            label = {0: "commit", 1: label}.get(count, f"{count} entries")
        if fields.get("is_lost"):
            is_expected = self._members.get(fields["name"], {}).get("role") == "stopped" and fields["type"] != "MsgProp"
            kind = "routine" if is_expected else "lost"
        return (Message(f"{fields['by']}>{fields['name']}", kind, rejection if "is_rejected" in fields else label),)

    def _is_drawn(self, message: Object, focus: Focus) -> bool:
        """A stop about a member's role shows only votes. Heartbeats are shown only while something is wrong."""
        if not focus.mark and any(kind_of(key) == "Member" for key in focus.objects):
            return "Vote" in message["type"]
        if message["type"] == "MsgHeartbeat":
            return bool(self._due) or any(each["role"] == "stopped" or "cut" in each for each in self._members.values())
        return message["type"] in LABELS

    @override
    def is_routine(self, moment: Moment) -> bool:
        return self._is_routine

    @override
    def state(self, focus: Focus) -> RaftState:
        members = list(self._members.values())
        if not members:
            return RaftState([], notice=NO_MEMBERS)
        if focus.is_asking and focus.mark != "logs":
            members = list(map(_conceal_uncommitted, members))
        # Raft compares the last terms first: a partitioned leader can have a longer log that is out of date.
        latest = max(members, key=lambda each: (term_at(each, each["last"]), each["last"]))
        last = latest["last"]
        first = max(1, min(last, max(each["last"] for each in members) - ENTRIES_MAX + 1))
        is_healthy = all(each["role"] != "stopped" for each in members)
        has_quorum = any(map(self._reaches_quorum, self._members))
        hides_quorum = is_healthy and (focus.is_asking or focus.mark == "members")
        hides_quorum |= focus.is_asking and not has_quorum and focus.mark != "quorum"
        return RaftState(
            [self._view(each, first, last) for each in members],
            first,
            last,
            latest["newest"].replace("/registry/", ""),
            0 if hides_quorum else quorum_of(members),
            has_quorum,
        )

    def _view(self, member: Object, first: int, last: int) -> MemberView:
        name = member["name"]
        has_timer = member["role"] not in ("leader", "stopped")
        uncommitted = range(member["commit"] + 1, member["last"] + 1)[-UNCOMMITTED_MAX:]
        return MemberView(
            name,
            member["role"],
            member["term"],
            [term_at(member, index) for index in range(first, member["last"] + 1)[:ENTRIES_MAX]],
            member["commit"],
            last - member["last"],
            (self._timeouts.get(name) or member.get("timeout", 0)) if has_timer else 0,
            self._due.get(name, 0) if has_timer else 0,
            len({name, *member.get("votes", ())}) if member["role"] == "candidate" else 0,
            tuple(member.get("cut", ())),
            tuple(term_at(member, index) for index in uncommitted if member["last"] < first),
        )

    @override
    def highlighted(self, focus: Focus) -> Sequence[str]:
        if focus.mark:
            return (f"Member {self._leader()}" if focus.mark == "leader" else focus.mark,)
        return focus.objects

    @override
    def values(self, focus: Focus) -> dict[str, Any]:
        if not self._members:
            return {}
        state = self.state(focus)
        stopped = [each.name for each in state.members if each.role == "stopped"]
        return {
            "members": len(state.members),
            "running": len(state.members) - len(stopped),
            "stopped": stopped,
            "quorum": quorum_of(state.members),
            "leader": self._leader(),
            "last": state.last,
            "behind": max(each.behind for each in state.members),
            "leaderless": self._leaderless,
        }

    @override
    def describe(self, state: RaftState, focus: Focus) -> str:
        sentences = []
        for each in state.members:
            role = each.role if each.role == "stopped" else f"a {each.role}"
            sentences.append(
                f"{each.name} is {role} in term {each.term}. Its log has {state.last - each.behind} entries, of which "
                f"{each.commit} are committed."
            )
            if each.due:
                sentences.append(f"Its election timer expires in {max(0, each.due - self.cluster.now):.1f} s.")
            if each.cut:
                sentences.append(f"It cannot reach {', '.join(each.cut)}.")
        if state.quorum:
            sentences.append(f"A quorum is {state.quorum}." if state.has_quorum else "There is no quorum.")
        return " ".join(sentences or state.notice)


def _conceal_uncommitted(member: Object) -> Object:
    """Omits the entries that would reveal that a partitioned leader cannot commit."""
    if member["role"] == "leader" and member.get("cut") and member["last"] > member["commit"]:
        return member | {"last": member["commit"], "newest": ""}
    return member
