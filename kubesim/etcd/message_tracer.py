"""Records Raft's messages and the clients' writes in the trace, for a figure. It does nothing unless a viewer asks.

Routine messages are left out: reads, writes of Leases, Events and Nodes, and all but the first heartbeats of a term.
"""

from collections.abc import Callable
from typing import Any

from kubesim.etcd.member_tracer import describe_entry, describe_log, describe_request, is_routine
from kubesim.etcd.messages import WriteRequest
from kubesim.etcd.raft import Message, MessageType, Raft
from kubesim.sim import Trace

EVENT = "raft_message"
CLIENT = "apiserver"
HEARTBEATS_MAX = 2
UNTRACED = (MessageType.HEARTBEAT_RESP, MessageType.READ_INDEX, MessageType.READ_INDEX_RESP)


class MessageTracer:
    """Emits a `raft_message` record when a member has handled a message, or when a message cannot reach it."""

    def __init__(self, trace: Trace, name_of: Callable[[int], str]) -> None:
        self._trace = trace
        self._name_of = name_of
        # By follower: the term of its latest heartbeats and whether they were lost, and their count.
        self._heartbeats: dict[int, tuple[tuple[int, bool], int]] = {}
        self._unanswered: set[int] = set()  # The followers whose response to an append is traced.
        self._commits: dict[int, int] = {}  # By follower: the index of the last traced entry, until it is committed.

    @property
    def is_enabled(self) -> bool:
        """Whether a viewer has asked for the records."""
        return EVENT in self._trace.details

    def on_write(self, member: str, request: WriteRequest, stage: str) -> None:
        """Records that a member has received a `write`, or has answered it with `done` or `timeout`."""
        if self.is_enabled and not is_routine(entry := describe_request(request)):
            by, name = (CLIENT, member) if stage == "write" else (member, CLIENT)
            self._trace.emit(EVENT, type=stage, by=by, name=name, entry=entry)

    def on_message(self, message: Message, receiver: Raft | None) -> None:
        """Records a message. `receiver` has just handled it, or is None if the message does not arrive."""
        if not self.is_enabled or not self._is_traced(message, is_lost=receiver is None):
            return
        fields: dict[str, Any] = {"by": self._name_of(message.from_), "name": self._name_of(message.to)}
        if message.entries:
            fields |= {"entries": len(message.entries), "entry": describe_entry(message.entries[-1])}
        if message.reject:
            fields["is_rejected"] = True
        if receiver is None:
            fields["is_lost"] = True
        elif message.type in (MessageType.PROP, MessageType.APP, MessageType.APP_RESP):
            fields["log"] = describe_log(receiver.log.entries, receiver.log.offset, receiver.log.committed)
        self._trace.emit(EVENT, type=message.type.value, **fields)

    def _is_traced(self, message: Message, *, is_lost: bool) -> bool:
        if message.type is MessageType.HEARTBEAT:
            series = (message.term, is_lost)
            previous, count = self._heartbeats.get(message.to, (series, 0))
            count = count + 1 if series == previous else 1
            self._heartbeats[message.to] = (series, count)
            return count <= HEARTBEATS_MAX
        if message.type is MessageType.APP_RESP:
            is_awaited = message.from_ in self._unanswered
            self._unanswered.discard(message.from_)
            return is_awaited
        if len(message.entries) == 1 and is_routine(describe_entry(message.entries[0])):
            return False
        if message.type is not MessageType.APP:
            return message.type not in UNTRACED
        if message.entries:
            if not is_lost:
                self._unanswered.add(message.to)
                self._commits[message.to] = message.entries[-1].index
            return True
        # An append without entries only carries the commit index.
        is_news = self._commits.get(message.to) == message.commit
        if is_news:
            del self._commits[message.to]
        return is_news
