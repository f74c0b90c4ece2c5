"""Records the members' roles, votes and logs in the trace, for the picture. It does nothing unless a viewer asks."""

from bisect import bisect_left
from collections.abc import Mapping, Sequence
from operator import attrgetter
from typing import Any

from kubesim.etcd.messages import DeleteRangeRequest, PutRequest, TxnRequest
from kubesim.etcd.raft import NONE, Entry, EntryType, Role
from kubesim.etcd.replica import Proposal, Replica
from kubesim.etcd.replica_disk import ReplicaDisk
from kubesim.sim import Simulation

EVENT = "etcd_members"
EMPTY_ENTRY = "empty entry of a new leader"
ROUTINE_KEYS = ("/registry/leases/", "/registry/masterleases/", "/registry/events/", "/registry/minions/")
TERMS_MAX = 4
MISSED_TICKS = 2  # A follower of a healthy leader never counts this far.
ROLES = {
    Role.FOLLOWER: "follower",
    Role.PRE_CANDIDATE: "pre-candidate",
    Role.CANDIDATE: "candidate",
    Role.LEADER: "leader",
}

Fields = dict[str, Any]


class MemberTracer:
    """Emits an `etcd_members` record when the state of the members has changed.

    Messages are nested function calls, so one write passes through many states. Three of them are recorded: the leader
    has appended the entry, the leader has committed it, and all members are done. The first two are `is_transient`.
    """

    def __init__(
        self, sim: Simulation, disks: Mapping[str, ReplicaDisk], replicas: Mapping[str, Replica], tick_seconds: float
    ) -> None:
        self._sim = sim
        self._disks = disks
        self._replicas = replicas
        self.tick_seconds = tick_seconds
        self.is_ticking = False  # Some members have had the current tick, and others not yet.
        self._last: tuple[list[Fields], bool] | None = None
        self._leaders: list[tuple[int, int]] = []
        sim.trace.snapshots[EVENT] = self._emit_snapshot

    def on_progress(self, *, is_done: bool) -> None:
        """Called before a member handles its work, and when it `is_done`."""
        if EVENT not in self._sim.trace.details:
            return
        replicas = self._replicas.values()
        leaders = [(each.raft.log.last_index, each.raft.log.committed) for each in replicas if each.is_leader]
        if is_done and not self.is_ticking and not any(each.is_processing for each in replicas):
            self._emit(is_transient=False)
        elif leaders != self._leaders:
            self._emit(is_transient=True)
        self._leaders = leaders

    def on_change(self) -> None:
        """Called when a role, a vote, an alarm or the network may have changed."""
        if EVENT in self._sim.trace.details:
            self._emit(is_transient=False)

    def _emit_snapshot(self) -> None:
        self._last = None
        self.on_change()

    def _emit(self, *, is_transient: bool) -> None:
        members = [self._describe(name) for name in self._disks]
        if self._last in ((members, False), (members, is_transient)):
            return
        self._last = (members, is_transient)
        rafts = {name: each.raft for name, each in self._replicas.items() if _is_timing_out(each)}
        left = {name: self._seconds(raft.election_timeout - raft.election_elapsed) for name, raft in rafts.items()}
        timeouts = {name: self._seconds(each.raft.election_timeout) for name, each in self._replicas.items()}
        self._sim.trace.emit(EVENT, members=members, seconds_left=left, timeouts=timeouts, is_transient=is_transient)

    def _describe(self, name: str) -> Fields:
        disk = self._disks[name]
        replica = self._replicas.get(name)
        if replica is None or self._sim.network.is_down(replica.name):
            fields = {"role": "stopped", "term": disk.hard_state.term}
            fields |= describe_log(disk.entries, disk.snapshot.index, disk.hard_state.commit)
        else:
            fields = self._describe_running(replica)
        return {"name": name, **fields} | ({"alarm": "NOSPACE"} if disk.is_full else {})

    def _describe_running(self, replica: Replica) -> Fields:
        raft = replica.raft
        name_of = raft.config.name_of
        network = self._sim.network
        others = {name: each.name for name, each in self._replicas.items() if not network.is_down(each.name)}
        optional = {
            "leader": raft.leader != NONE and name_of(raft.leader),
            "vote": raft.vote != NONE and name_of(raft.vote),
            "votes": [name_of(voter) for voter, is_granted in raft.votes.items() if is_granted],
            "timeout": _is_timing_out(replica) and self._seconds(raft.election_timeout),
            "cut": [
                name for name, other in others.items() if other != replica.name and network.is_cut(replica.name, other)
            ],
        }
        fields = {"role": ROLES[raft.role], "term": raft.term, "revision": replica.store.revision}
        fields |= describe_log(raft.log.entries, raft.log.offset, raft.log.committed)
        return fields | {key: value for key, value in optional.items() if value}

    def _seconds(self, ticks: int) -> float:
        return round(ticks * self.tick_seconds, 3)


def _is_timing_out(replica: Replica) -> bool:
    raft = replica.raft
    return not replica.is_leader and (raft.leader == NONE or raft.election_elapsed >= MISSED_TICKS)


def describe_log(entries: Sequence[Entry], offset: int, commit: int) -> Fields:
    """The end of a log. `terms` has the first index and the term of each of its last terms."""
    terms: list[list[int]] = []
    end = len(entries)
    while end and len(terms) < TERMS_MAX:
        term = entries[end - 1].term
        end = bisect_left(entries, term, hi=end, key=attrgetter("term"))
        terms.insert(0, [entries[end].index, term])
    newest = describe_entry(entries[-1]) if entries else ""
    return {"commit": max(commit, offset), "last": offset + len(entries), "terms": terms, "newest": newest}


def describe_entry(entry: Entry) -> str:
    """`put /registry/pods/default/web`."""
    if entry.type is EntryType.CONF_CHANGE:
        return "membership change"
    if not isinstance(entry.data, Proposal):
        return EMPTY_ENTRY
    return describe_request(entry.data.request)


def describe_request(request: object) -> str:
    """`put /registry/pods/default/web`, or the type of a request without a key."""
    if isinstance(request, TxnRequest) and request.success:
        request = request.success[0]
    if isinstance(request, PutRequest | DeleteRangeRequest):
        return f"{'put' if isinstance(request, PutRequest) else 'delete'} {request.key.decode(errors='replace')}"
    return type(request).__name__


def is_routine(entry: str) -> bool:
    """Whether an entry with this description is bookkeeping, such as the renewal of a Lease."""
    return entry != EMPTY_ENTRY and ("/" not in entry or any(key in entry for key in ROUTINE_KEYS))
