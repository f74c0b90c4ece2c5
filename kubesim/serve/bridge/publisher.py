"""Turns the changes in a cluster into MQTT messages. It runs in the cluster's thread and never blocks.

Like the recorder and the narrator, it reads object changes from the observer and other events from the trace. Trace
messages are the lines of a recording, so they match the `--trace` file of the same run.
"""

import re
from collections import deque
from collections.abc import Callable
from threading import Lock

from kubesim.api import json_codec
from kubesim.api.masking import masked_registry_change
from kubesim.cluster import SimCluster
from kubesim.history.recording import Change
from kubesim.history.recording.moments import REGISTRY
from kubesim.serve.bridge.topics import QOS_CLOCK, QOS_STATE, Fields, Message, Topics, encode_payload
from kubesim.sim import Mode, Record, SimLoop

# Rules, decisions and the appendix have no topic. `_record` publishes trace records in another format.
NOT_PUBLISHED = re.compile(rb'\{"t":[^,]*,("rule":|"decision":|"appendix":|"record":")')


class Publisher:
    """Publishes one cluster. `write` accepts the lines of a recording, like a file.

    Without `has_trace`, it publishes only the states.
    """

    def __init__(self, cluster: SimCluster, topics: Topics, outbox: Outbox, *, has_trace: bool = True) -> None:
        self._has_trace = has_trace
        self._cluster = cluster
        self._topics = topics
        self._outbox = outbox
        self._lines = 0
        self._components: dict[str, bytes] = {}  # Topic -> the last published payload.
        self._clock = b""
        self._since_ns = 0

    def start(self) -> None:
        """Publishes the current state and all later changes. The cluster must have booted."""
        self._since_ns = self._cluster.sim.clock.now_ns()
        for change in self._cluster.observer.initial():
            self._state(change)
        self._cluster.observer.listen(self._state, needs_heartbeats=False)
        self._cluster.sim.trace.subscribe(self._record)
        self.tick()

    def tick(self) -> None:
        """Periodically publishes the state that is not in the API: the clock and the running processes."""
        self._say_components()
        self._say_clock()

    def write(self, line: bytes) -> int:
        """Publishes one line of the recording."""
        if NOT_PUBLISHED.match(line):
            return len(line)
        self._lines += 1
        self._outbox.put(self._topics.trace(line, self._lines))
        return len(line)

    def _state(self, change: Change) -> None:
        message = self._topics.state(change)
        if message is not None:
            self._outbox.put(message)

    def _record(self, record: Record) -> None:
        seconds = round((record.time_ns - self._since_ns) / 1e9, 6)
        fields = {"event": record.event, **record.fields}
        if record.event == REGISTRY:
            fields["change"] = masked_registry_change(fields["change"])
        if self._has_trace:
            self.write(json_codec.dumps({"t": seconds, "record": fields}, default=str))
        if record.event == "fault":  # The record comes before the change.
            self._cluster.sim.loop.call_soon(self.tick)

    def _say_components(self) -> None:
        hosts = self._cluster.faults.hosts.values()
        messages = [self._topics.component(name, host) for host in hosts for name in host.processes]
        present = {message.topic for message in messages}
        for topic in [topic for topic in self._components if topic not in present]:
            del self._components[topic]  # Its node was removed.
            self._outbox.put(Message(topic, b"", QOS_STATE, True))
        for message in messages:
            if self._components.get(message.topic) != message.payload:
                self._components[message.topic] = message.payload
                self._outbox.put(message)

    def _say_clock(self) -> None:
        payload = encode_payload(self.clock())
        if payload != self._clock:
            self._clock = payload
            self._outbox.put(Message(self._topics.clock, payload, QOS_CLOCK, True))

    def clock(self) -> Fields:
        """The payload of the clock topic."""
        clock = self._cluster.sim.clock
        loop = self._cluster.sim.loop
        assert isinstance(loop, SimLoop), "a simulated cluster lives on a SimLoop"
        return {
            "mode": "paused" if loop.mode is Mode.PAUSED else "running",
            "speed": loop.speed,
            "date": clock.timestamp(),
            "seconds": round(clock.now(), 3),
        }


def from_thread(cluster: SimCluster, call: Callable[..., object], *args: object) -> None:
    """Schedules a call in the cluster's thread. Does nothing if its loop is already closed."""
    try:
        cluster.sim.loop.call_soon_threadsafe(call, *args)
    except RuntimeError:
        return


# The outbox is a bounded queue that two threads share. The cluster's thread adds messages and never blocks; the
# connection's thread removes them. For a retained topic, only the latest message is queued, and it is also stored so
# that it can be resent to a broker that lost it. At most `records_max` trace lines are queued; beyond that, the oldest
# are dropped and counted.

RECORDS_MAX = 20_000


class Outbox:
    """The queue of messages for the broker. `wake` is called when a message is added to an empty outbox."""

    def __init__(self, wake: Callable[[], None] = lambda: None, records_max: int = RECORDS_MAX) -> None:
        self.dropped = 0  # The number of messages that will never reach the broker.
        self._wake = wake
        self._records_max = records_max
        self._lock = Lock()
        self._records: deque[Message] = deque()
        self._states: dict[str, Message] = {}  # Topic -> the latest message that was not sent yet.
        self._known: dict[str, Message] = {}  # Topic -> the message that the broker should retain.

    def put(self, message: Message) -> None:
        """Adds a message without blocking."""
        with self._lock:
            was_empty = not (self._records or self._states)
            if message.retain:
                self._remember(message)
            else:
                self._records.append(message)
                if len(self._records) > self._records_max:
                    self._records.popleft()
                    self.dropped += 1
        if was_empty:
            self._wake()

    def take(self, count: int) -> list[Message]:
        """Removes and returns up to `count` messages: retained ones first, then the trace in order."""
        with self._lock:
            taken = [self._states.pop(topic) for topic in list(self._states)[:count]]
            while self._records and len(taken) < count:
                taken.append(self._records.popleft())
        return taken

    def take_all_states(self) -> list[Message]:
        """Returns all current retained messages, changed or not, and marks them as sent."""
        with self._lock:
            self._states.clear()
            return list(self._known.values())

    def give_back(self, messages: list[Message]) -> None:
        """Requeues messages that may not have been delivered, in their original order."""
        with self._lock:
            for message in messages:
                if message.retain:
                    self._states.setdefault(message.topic, message)  # Unless a newer one is queued.
            records = [message for message in messages if not message.retain]
            self._records.extendleft(reversed(records))
            while len(self._records) > self._records_max:
                self._records.popleft()
                self.dropped += 1

    def drop(self, message: Message) -> None:
        """Discards a dequeued message that the broker will never accept."""
        with self._lock:
            self.dropped += 1
            if self._known.get(message.topic) == message:
                del self._known[message.topic]

    def say_again(self) -> None:
        """Sends all retained messages again: a restarted broker may have lost them."""
        with self._lock:
            self._states = {**self._known, **self._states}

    def knows(self, topic: str) -> bool:
        """Whether this cluster currently has a retained message on the topic."""
        with self._lock:
            return topic in self._known

    def __len__(self) -> int:
        with self._lock:
            return len(self._records) + len(self._states)

    def _remember(self, message: Message) -> None:
        self._states.pop(message.topic, None)  # Moves the topic to the end of the queue.
        self._states[message.topic] = message
        if message.payload:
            self._known[message.topic] = message
        else:
            self._known.pop(message.topic, None)
