"""Finds the moments of Raft that are worth a step: an election, the path of one write, and a repaired log.

A member is described by the fields of an `etcd_members` record (`kubesim/etcd/member_tracer.py`).
"""

from collections.abc import Sequence

from kubesim.api.stored import Object
from kubesim.history.decision_text import describe_decision
from kubesim.phrases import join_names
from kubesim.presentation.picture.actors import ETCD
from kubesim.presentation.picture.component import Step
from kubesim.sim import DecisionRecord

HEADLINES = {
    "raft.pre-vote": "{name} starts a pre-vote",
    "raft.campaign": "{name} becomes a candidate in term {term}",
    "raft.transfer": "{name} becomes a candidate in term {term}",
    "raft.elected": "{name} is elected leader of term {term}",
    "raft.no-quorum": "{name} cannot reach a quorum",
    "raft.election-lost": "{name} loses the election",
    "raft.lost-quorum": "{name} has lost its quorum and steps down",
    "raft.deposed": "{name} sees a higher term and steps down",
    "raft.follows": "{name} follows {leader} in term {term}",
    "raft.vote.pre-vote-granted": "{name} grants {candidate} a pre-vote",
    "raft.vote.granted": "{name} votes for {candidate}",
    "etcd.alarm.nospace": "{name} raises the NOSPACE alarm",
    "etcd.alarm.disarmed": "The NOSPACE alarm of {name} is disarmed",
}
REFUSAL = "{name} gives {candidate} no {ballot}"
BROADCASTS = {
    "raft.pre-vote": "PreVote",
    "raft.no-quorum": "PreVote",
    "raft.campaign": "RequestVote",
    "raft.transfer": "RequestVote",
}
ROUTINE_KEYS = ("/registry/leases/", "/registry/masterleases/", "/registry/events/", "/registry/minions/")
FOLLOWED_WRITE_SECONDS = 5.0  # Of a burst of writes, only the first one gets steps.


def cluster_status(members: Sequence[Object]) -> Object:
    """Whether the cluster can commit writes, as a state and a phrase."""
    quorum = quorum_of(members)
    able = [each for each in members if each["role"] != "stopped" and len(_reachable(each, members)) + 1 >= quorum]
    leader = max((each for each in able if each["role"] == "leader"), key=lambda each: each["term"], default=None)
    status = {"quorum": f"a quorum is {quorum} of {len(members)}"}
    if not able:
        return status | {"state": "failed", "text": "no quorum: no writes"}
    if leader is None:
        return status | {"state": "waiting", "text": "writes wait for a new leader"}
    if any("alarm" in each for each in members):
        return status | {"state": "failed", "text": "NOSPACE: only reads and deletes"}
    return status | {"state": "running", "text": f"leader {leader['name']}"}


class RaftSteps:
    """Compares each state of the members with the previous one."""

    def __init__(self) -> None:
        self._members: Sequence[Object] = ()
        self._followed: tuple[str, int] | None = None  # The leader and the index of the entry that has a step.
        self._followed_at = -FOLLOWED_WRITE_SECONDS
        self._headlines: dict[tuple[str, str, str], str] = {}  # The last one for each slot of decisions.

    def of_decision(self, record: DecisionRecord) -> Step | None:
        """The step for a member's decision. A member that repeats itself at each election timeout gets none."""
        name = record.subject.removeprefix("Member ")
        rule = record.rule
        template = HEADLINES.get(rule.id, REFUSAL if rule.topic == "raft.vote" else "")
        member = next((each for each in self._members if each["name"] == name), None)
        if not template or member is None:
            return None
        what = template.format(name=name, **record.values)
        why = describe_decision(record).text
        if self._headlines.get(record.slot) == why:
            return None
        self._headlines[record.slot] = why
        messages = []
        if rule.id in BROADCASTS:
            messages = self._broadcast(member, BROADCASTS[rule.id])
        elif rule.id == "raft.follows":
            messages = [_message(record.values["leader"], name, "heartbeat")]
        elif rule.topic == "raft.vote":
            answer = "granted" if rule.id in HEADLINES else "refused"
            messages = [_message(name, record.values["candidate"], f"{record.values['ballot']} {answer}")]
        return Step(ETCD, what, why, {"member": name, "rule": rule.id, "messages": messages})

    def of_members(self, members: Sequence[Object], seconds: float) -> Step | None:
        """The step for a new state of the members."""
        before = self._members
        self._members = members
        if len(before) != len(members):
            return None
        for old, new in zip(before, members, strict=True):
            if step := _repaired(old, new, before) or self._replicated(old, new, seconds):
                return step
        timing_out = [each for each in members if "timeout" in each and "leader" in each]
        if timing_out and not any("timeout" in each for each in before):
            return _missed_heartbeats(timing_out)
        return None

    def _replicated(self, old: Object, leader: Object, seconds: float) -> Step | None:
        if leader["role"] != "leader":
            return None
        name = leader["name"]
        index = leader["last"]
        quorum = quorum_of(self._members)
        if self._followed == (name, index) and leader["commit"] == index:
            self._followed = None
            holders = [each["name"] for each in self._members if term_at(each, index) == leader["term"]]
            why = f"{join_names(holders)} have stored it, and the quorum is {quorum}. Now the members can apply it."
            messages = [_message(other, name, "stored") for other in holders if other != name]
            return Step(ETCD, f"{name} commits entry {index}", why, {"member": name, "messages": messages})
        if old["role"] != "leader" or index == old["last"] or leader["commit"] != index - 1:
            return None
        is_isolated = len(_reachable(leader, self._members)) + 1 < quorum
        is_routine = "/" not in leader["newest"] or any(key in leader["newest"] for key in ROUTINE_KEYS)
        if not is_isolated and (is_routine or seconds - self._followed_at < FOLLOWED_WRITE_SECONDS):
            return None
        self._followed = (name, index)
        self._followed_at = seconds
        why = f"The entry is “{leader['newest']}”. It is committed only when {quorum} members have stored it."
        if is_isolated:
            why += f" {name} cannot reach that many."
        data = {"member": name, "messages": self._broadcast(leader, "AppendEntries")}
        return Step(ETCD, f"{name} appends entry {index} to its log", why, data)

    def _broadcast(self, sender: Object, label: str) -> list[Object]:
        reachable = _reachable(sender, self._members)
        others = (each["name"] for each in self._members if each is not sender)
        return [_message(sender["name"], name, label) | {"isLost": name not in reachable} for name in others]


def _repaired(old: Object, new: Object, before: Sequence[Object]) -> Step | None:
    """The step for a follower whose log the leader has overwritten or brought up to date."""
    if "leader" not in new or new["role"] != "follower":
        return None
    name = new["name"]
    data = {"member": name, "messages": [_message(new["leader"], name, "AppendEntries")], "index": old["last"] + 1}
    if old["commit"] < old["last"] and new["terms"] and term_at(new, old["last"]) != term_at(old, old["last"]):
        why = (
            f"Its entry {old['last']} was never committed, so the log of the new leader, {new['leader']}, replaces it."
        )
        return Step(ETCD, f"{name} discards its uncommitted entries and catches up", why, data)
    committed = max(each["commit"] for each in before)
    if old["last"] + 1 < committed <= new["last"]:
        why = f"The leader {new['leader']} sends the entries {old['last'] + 1} to {new['last']}, which it missed."
        return Step(ETCD, f"{name} catches up with the leader's log", why, data)
    return None


def _missed_heartbeats(followers: Sequence[Object]) -> Step:
    timeouts = join_names([f"{each['timeout']} s for {each['name']}" for each in followers])
    why = f"A follower starts an election after a random timeout, which makes a split vote unlikely: {timeouts}."
    names = join_names([each["name"] for each in followers])
    verb = "receives" if len(followers) == 1 else "receive"
    return Step(ETCD, f"{names} {verb} no heartbeat from {followers[0]['leader']}", why)


def _message(sender: str, receiver: str, label: str) -> Object:
    return {"from": sender, "to": receiver, "label": label}


def quorum_of(members: Sequence[object]) -> int:
    """The number of members that form a quorum."""
    return len(members) // 2 + 1


def _reachable(member: Object, members: Sequence[Object]) -> list[str]:
    """The names of the other running members that receive this member's messages."""
    running = (each["name"] for each in members if each is not member and each["role"] != "stopped")
    return [name for name in running if name not in member.get("cut", ())]


def term_at(member: Object, index: int) -> int:
    """The term of a log entry; 0 if the member does not have it."""
    terms = [term for first, term in member["terms"] if first <= index <= member["last"]]
    return terms[-1] if terms else 0
