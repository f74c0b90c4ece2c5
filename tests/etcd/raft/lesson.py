"""Runs a lesson: a text in which lines after `> ` are commands, each followed by the cluster's output.

A member's log is written as `term:data` per entry, with `·` for a leader's initial empty entry and `|` after the last
entry that the member knows to be committed. In a message, `3/2` is the entry with index 3 of term 2.
"""

from collections.abc import Callable, Iterator

from kubesim.etcd.raft import (
    ConfChange,
    ConfChangeSingle,
    ConfChangeType,
    Entry,
    EntryType,
    Message,
    MessageType,
    Raft,
    RaftError,
)
from tests.etcd.raft.cluster import Cluster, Member

LINES_MAX = 60
CHANGES = {
    "add": ConfChangeType.ADD_NODE,
    "learner": ConfChangeType.ADD_LEARNER_NODE,
    "remove": ConfChangeType.REMOVE_NODE,
}
SAYS: dict[MessageType, Callable[[Message], str]] = {
    MessageType.PRE_VOTE: lambda m: f"would you vote for me in term {m.term}? my log ends with {m.index}/{m.log_term}",
    MessageType.VOTE: lambda m: f"vote for me in term {m.term}, my log ends with {m.index}/{m.log_term}",
    MessageType.PRE_VOTE_RESP: lambda m: "no" if m.reject else "yes",
    MessageType.VOTE_RESP: lambda m: "no" if m.reject else "yes",
    MessageType.APP: lambda m: f"after {m.index}/{m.log_term} {entries(m.entries)}, committed is {m.commit}",
    MessageType.APP_RESP: lambda m: (
        f"no {m.index} like yours, perhaps {m.reject_hint}/{m.log_term}" if m.reject else f"I have all up to {m.index}"
    ),
    MessageType.HEARTBEAT: lambda m: f"I lead, committed is {m.commit}",
    MessageType.HEARTBEAT_RESP: lambda _: "yes",
    MessageType.SNAP: lambda m: f"a snapshot of all up to {m.snapshot.index if m.snapshot else 0}",
    MessageType.TIMEOUT_NOW: lambda _: "stand for election now",
    MessageType.PROP: lambda m: f"please append {m.entries[0].data}",
    MessageType.READ_INDEX: lambda _: "from where on may I read?",
    MessageType.READ_INDEX_RESP: lambda m: f"once you have applied {m.index}",
    MessageType.TRANSFER_LEADER: lambda m: f"let {m.context} lead",
}


def entry(one: Entry) -> str:
    if one.type is EntryType.CONF_CHANGE:
        assert isinstance(one.data, ConfChange)
        return (
            f"{one.term}:{'+'.join(f'{change.type[10:]}({change.node_id})' for change in one.data.changes) or 'leave'}"
        )
    return f"{one.term}:{'·' if one.data is None else one.data}"


def role(raft: Raft) -> str:
    return raft.role.removeprefix("State").lower().replace("pre", "pre-")


def entries(some: tuple[Entry, ...]) -> str:
    return " ".join(map(entry, some)) or "nothing new"


class Lesson:
    """Runs commands on a cluster and prints what it does."""

    def __init__(self) -> None:
        self.cluster = Cluster()
        self.printed: dict[int, State] = {}

    def play(self, text: str) -> str:
        """The same text, with what the cluster answers now."""
        lines: list[str] = []
        answering = False
        for line in text.splitlines():
            if line.startswith("> "):
                answering = True
                lines += [line, *self.do(line[2:])]
            elif not line:
                answering = False
            if not answering:
                lines.append(line)
        return "\n".join(lines) + "\n"

    def do(self, command: str) -> Iterator[str]:
        name, *arguments = command.split()
        try:
            yield from getattr(self, f"do_{name}")(*arguments)
        except RaftError as error:
            yield f"refused: {error}"

    def do_members(self, count: str, *settings: str) -> Iterator[str]:
        """`members 3 election_tick=5`: a new cluster. `voters=123` if not all vote."""
        config = dict(setting.split("=") for setting in settings)
        voters = tuple(map(int, config.pop("voters", "")))
        self.cluster = Cluster(int(count), voters, **{name: int(value) for name, value in config.items()})
        self.printed.clear()
        yield from self.news()

    def do_show(self) -> Iterator[str]:
        """`show`: what each member is and has."""
        for member in self.cluster.members.values():
            raft, log = member.raft, member.raft.log
            what = "is down" if member.down else role(raft)
            history = [f"[1-{log.offset}]"] if log.offset else []
            history += [entry(one) + (" |" if one.index == log.committed else "") for one in log.entries]
            yield f"{raft.id} {what:<13} term {raft.term}   {' '.join(history)}".rstrip()

    def do_campaign(self, member: str) -> Iterator[str]:
        """`campaign 1`: it stands for election."""
        self.cluster[int(member)].campaign()
        yield from self.news(member)

    def do_tick(self, *members: str) -> Iterator[str]:
        """`tick`, `tick 1 2`: time passes, for all or for some."""
        for member in members or map(str, self.cluster.members):
            if not self.cluster.members[int(member)].down:
                self.cluster[int(member)].tick()
                yield from self.news(member)

    def do_wait(self, ticks: str) -> Iterator[str]:
        """`wait 10`: so many ticks pass, and all messages arrive."""
        for _ in range(int(ticks)):
            self.cluster.tick()
            yield from self.news()

    def do_propose(self, member: str, data: str) -> Iterator[str]:
        """`propose 1 x`: a client of member 1 proposes x."""
        self.cluster[int(member)].propose(data)
        yield from self.news(member)

    def do_change(self, member: str, *changes: str) -> Iterator[str]:
        """`change 1 add 4 remove 1`: a client of member 1 proposes other members."""
        steps = zip(changes[::2], changes[1::2], strict=True)
        change = ConfChange(tuple(ConfChangeSingle(CHANGES[kind], int(node)) for kind, node in steps))
        self.cluster[int(member)].propose_conf_change(change)
        yield from self.news(member)

    def do_read(self, member: str) -> Iterator[str]:
        """`read 2`: a client of member 2 reads."""
        self.cluster[int(member)].read_index(0)
        yield from self.news(member)

    def do_transfer(self, member: str, to: str) -> Iterator[str]:
        """`transfer 1 2`: a client of member 1 asks for member 2 as the leader."""
        self.cluster[int(member)].transfer_leader(int(to))
        yield from self.news(member)

    def do_compact(self, member: str) -> Iterator[str]:
        """`compact 1`: it takes a snapshot in place of what it has applied."""
        self.cluster.members[int(member)].compact()
        yield from self.news(member)

    def do_deliver(self, count: str = "", *pair: str) -> Iterator[str]:
        """`deliver`: all messages and what they cause. `deliver 2`: only two. `deliver 2 1 3`: between 1 and 3."""
        between = set(map(int, pair))
        for _ in range(int(count or LINES_MAX)):
            places = [
                place
                for place, message in enumerate(self.cluster.messages)
                if not between or {message.from_, message.to} == between
            ]
            if not places:
                return
            message = self.cluster.messages[places[0]]
            lost = "   (it is down)" if self.cluster.members[message.to].down else ""
            yield f"  {message.from_} → {message.to}  {message.type:<16} {SAYS[message.type](message)}{lost}"
            self.cluster.deliver(places[0])
            yield from self.news()

    def do_settle(self) -> Iterator[str]:
        """`settle`: all messages arrive, and only what changes is printed."""
        self.cluster.settle()
        yield from self.news()

    def do_lose(self) -> Iterator[str]:
        """`lose`: whatever is on its way never arrives."""
        self.cluster.messages.clear()
        yield from ()

    def do_isolate(self, member: str) -> Iterator[str]:
        """`isolate 1`: no message reaches or leaves it."""
        self.cluster.isolate(int(member))
        yield from ()

    def do_heal(self) -> Iterator[str]:
        """`heal`: all links work again."""
        self.cluster.heal()
        yield from ()

    def do_crash(self, member: str) -> Iterator[str]:
        """`crash 1`: what it has not persisted is gone."""
        self.cluster.members[int(member)].crash()
        yield from ()

    def do_restart(self, member: str) -> Iterator[str]:
        """`restart 1`: it starts with what it had persisted."""
        self.cluster.members[int(member)].start()
        yield from self.news(member)

    def do_quiesced(self) -> Iterator[str]:
        """`quiesced`: whether the cluster needs ticks."""
        yield "yes: no member needs a tick" if self.cluster.is_quiesced() else "no: go on ticking"

    def news(self, *members: str) -> Iterator[str]:
        """Lets members do their work, then tells what any of them has become, applied or found out."""
        for member in members:
            self.cluster.members[int(member)].run()
        for one in self.cluster.members.values():
            before, now = self.printed.get(one.raft.id), State(one)
            self.printed[one.raft.id] = now
            if before is not None:
                yield from (f"      {one.raft.id} {news}" for news in now.since(before))


class State:
    """What is worth telling of a member."""

    def __init__(self, member: Member) -> None:
        raft = member.raft
        self.role = f"{role(raft)} in term {raft.term}"
        self.members = f"voters {raft.conf_state.voters}"
        if raft.conf_state.joint:
            self.members += f" together with the old ones {raft.conf_state.voters_outgoing}"
        if raft.conf_state.learners:
            self.members += f", learners {raft.conf_state.learners}"
        self.applied = list(member.applied)
        self.reads = list(member.reads)

    def since(self, before: State) -> Iterator[str]:
        if self.role != before.role:
            yield f"is {self.role}"
        if self.members != before.members:
            yield f"has new members: {self.members.replace(',)', ')')}"
        if self.applied[len(before.applied) :]:
            yield f"applies {' '.join(map(str, self.applied[len(before.applied) :]))}"
        for read in self.reads[len(before.reads) :]:
            yield f"may answer its reader once it has applied {read.index}"
