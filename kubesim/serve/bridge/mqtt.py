"""The connection to an MQTT broker, on a separate thread with a real-time event loop.

Virtual time can run at any speed or be paused, but a broker needs a keep-alive every few real seconds, and a slow
broker must not slow down the cluster. So the two threads share only the outbox. After a disconnect, the client
reconnects with exponential backoff from 1 to 30 seconds. It then republishes all retained messages and resends the
unacknowledged part of the trace (at-least-once delivery; `serial` identifies duplicates).

Retained commands may be stale and are not executed. The protocol is MQTT 3.1.1, and the client library is aiomqtt.
"""

import asyncio
import hashlib
import logging
import os
from collections.abc import Callable, Sequence
from contextlib import suppress
from threading import Thread
from typing import Any

import aiomqtt

from kubesim import __version__
from kubesim.serve.bridge.address import BrokerAddress
from kubesim.serve.bridge.publisher import Outbox
from kubesim.serve.bridge.topics import Message, Topics, encode_payload
from kubesim.sim.clock import wall_now
from kubesim.system.event_loop import EventLoop

BACK_OFF_SECONDS = 1.0
BACK_OFF_SECONDS_MAX = 30.0
KEEP_ALIVE_SECONDS = 15
ANSWER_SECONDS_MAX = 20.0
IN_FLIGHT = 64
TICK_SECONDS = 1.0
SILENT = logging.getLogger("kubesim.serve.bridge")
SILENT.addHandler(logging.NullHandler())
SILENT.propagate = False
SILENT.setLevel(logging.CRITICAL)

Log = Callable[..., None]
Failures = (aiomqtt.MqttError, OSError, TimeoutError)


class NameTakenError(Exception):
    """Another cluster is connected to the broker under this name."""


class Connection:
    """Publishes the messages in its `outbox` to a broker, and receives commands.

    `on_command(what, payload)`, `on_tick()` and `log(event, **fields)` are called in this connection's thread.
    """

    def __init__(
        self,
        address: BrokerAddress,
        topics: Topics,
        *,
        takes_commands: bool = False,
        on_command: Callable[[str, bytes], None] = lambda *_: None,
        on_tick: Callable[[], None] = lambda: None,
        log: Log = lambda *_, **__: None,
    ) -> None:
        self._address = address
        self._topics = topics
        self.outbox = Outbox(self._wake)
        self._takes_commands = takes_commands
        self._on_command = on_command
        self._on_tick = on_tick
        self._log = log
        self._instance = f"{os.getpid()}-{wall_now():%Y%m%d%H%M%S%f}"
        self._loop: asyncio.AbstractEventLoop | None = None
        self._news: asyncio.Event | None = None
        self._main: asyncio.Task[None] | None = None
        self._closing = False
        self._told_dropped = 0
        self._limit = PacketLimit()
        self._last_failure = ""
        self._thread = Thread(target=self._run, name="mqtt", daemon=True)

    def start(self) -> None:
        """Starts connecting in the background."""
        self._thread.start()

    def close(self, drain_seconds: float) -> int:
        """Flushes for at most `drain_seconds` and disconnects. Returns the number of unsent messages."""
        self._closing = True
        self._wake()
        self._thread.join(drain_seconds)
        if self._thread.is_alive() and self._loop is not None and self._main is not None:
            with suppress(RuntimeError):  # The loop may have closed in the meantime.
                self._loop.call_soon_threadsafe(self._main.cancel)
            self._thread.join(BACK_OFF_SECONDS)
        return len(self.outbox)

    @property
    def last_failure(self) -> str:
        """Why the broker is currently unreachable; "" while connected."""
        return self._last_failure

    # -- the thread -----------------------------------------------------------------------------------

    def _run(self) -> None:
        with asyncio.Runner(loop_factory=EventLoop) as runner, suppress(asyncio.CancelledError):
            runner.run(self._stay_connected())

    async def _stay_connected(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._main = asyncio.current_task()
        self._news = asyncio.Event()
        back_off = BACK_OFF_SECONDS
        while True:
            try:
                async with self._client() as client:
                    if await is_taken(client, self._topics, self._instance):
                        raise NameTakenError(f'another cluster is connected to the broker as "{self._topics.cluster}"')
                    back_off = BACK_OFF_SECONDS
                    self._note_connected()
                    await self._serve(client)
                    return
            except (*Failures, NameTakenError) as error:
                self._note_failure(error, back_off)
            if self._closing:
                return
            with suppress(TimeoutError):
                async with asyncio.timeout(back_off):
                    await self._closed()
            back_off = min(2 * back_off, BACK_OFF_SECONDS_MAX)

    def _client(self) -> aiomqtt.Client:
        address = self._address
        return aiomqtt.Client(
            address.host,
            address.port,
            username=address.username,
            password=address.password,
            identifier=client_identifier(self._instance),
            protocol=aiomqtt.ProtocolVersion.V311,
            tls_context=address.tls_context(),
            keepalive=KEEP_ALIVE_SECONDS,
            timeout=ANSWER_SECONDS_MAX,
            will=aiomqtt.Will(self._topics.bridge, self._standing("offline"), 1, True),
            logger=SILENT,
        )

    async def _serve(self, client: aiomqtt.Client) -> None:
        """Serves one connection until it fails (one of `Failures`), or until `close` has flushed the outbox."""
        await clear_stale_topics(client, self._topics, self.outbox)
        await client.subscribe(self._topics.commands, qos=1)
        self.outbox.say_again()
        helpers = [asyncio.create_task(self._receive_messages(client)), asyncio.create_task(self._tick())]
        helpers[0].add_done_callback(lambda _: self._wake())
        try:
            await self._say(client, "online")
            await self._send(client, helpers[0])
            await self._say(client, "offline")
        finally:
            for helper in helpers:
                helper.cancel()
                with suppress(asyncio.CancelledError, *Failures):
                    await helper

    async def _send(self, client: aiomqtt.Client, hearing: asyncio.Task[None]) -> None:
        assert self._news is not None, "made before the first connection"
        while True:
            if hearing.done():
                hearing.result()
            batch = self.outbox.take(IN_FLIGHT)
            if batch:
                await self._publish(client, [message for message in batch if self._may_send(message)], hearing)
            elif self._closing:
                return
            else:
                try:
                    async with asyncio.timeout(QUIET_SECONDS):
                        await self._news.wait()
                except TimeoutError:
                    await self._say(client, "online")
            self._news.clear()
            if self.outbox.dropped != self._told_dropped:
                await self._say(client, "online")

    def _may_send(self, message: Message) -> bool:
        """Whether a message is within the broker's size limit. Drops and logs it otherwise."""
        if self._limit.allows(message):
            return True
        self.outbox.drop(message)
        self._log("bus_message_too_large", topic=message.topic, bytes=len(message.payload))
        return False

    async def _publish(self, client: aiomqtt.Client, batch: list[Message], hearing: asyncio.Task[None]) -> None:
        """Publishes messages in order and requeues the unacknowledged ones. `hearing` ends when the connection does."""
        sending = [
            asyncio.create_task(client.publish(topic, payload, qos=qos, retain=retain))
            for topic, payload, qos, retain in batch
        ]

        def stop(_: object) -> None:
            for each in sending:
                each.cancel()

        hearing.add_done_callback(stop)
        try:
            results = await asyncio.gather(*sending, return_exceptions=True)
        except asyncio.CancelledError:
            self.outbox.give_back(batch)
            raise
        finally:
            hearing.remove_done_callback(stop)
        failed = next((place for place, result in enumerate(results) if isinstance(result, BaseException)), None)
        if failed is None:
            self._limit.note_taken()
            return
        self.outbox.give_back(batch[failed:])
        if hearing.done():
            self._limit.note_hung_up(batch[failed:])
            hearing.result()
        error = results[failed]
        assert isinstance(error, BaseException), "it was found as one"
        raise error

    async def _receive_messages(self, client: aiomqtt.Client) -> None:
        try:
            async for message in client.messages:
                topic = str(message.topic)
                payload = message.payload
                if not self._topics.is_command(topic) or not isinstance(payload, bytes):
                    continue
                if message.retain:
                    self._log("bus_command_ignored", topic=topic, why="it is retained, so it may be stale")
                else:
                    self._on_command(self._topics.command(topic), payload)
        except aiomqtt.MqttError as error:
            raise ConnectionResetError("the broker closed the connection") from error

    async def _tick(self) -> None:
        while True:
            await asyncio.sleep(TICK_SECONDS)
            self._on_tick()

    async def _say(self, client: aiomqtt.Client, state: str) -> None:
        self._told_dropped = self.outbox.dropped
        await client.publish(self._topics.bridge, self._standing(state), qos=1, retain=True)

    def _standing(self, state: str) -> bytes:
        fields: dict[str, Any] = {
            "state": state,
            "cluster": self._topics.cluster,
            "kubesim": __version__,
            "instance": self._instance,
            "commands": self._takes_commands,
            "dropped": self.outbox.dropped,
        }
        return encode_payload(fields)

    # -- connection status ------------------------------------------------------------------------------

    def _note_connected(self) -> None:
        self._last_failure = ""
        self._log("bus_connected", broker=str(self._address), waiting=len(self.outbox), dropped=self.outbox.dropped)

    def _note_failure(self, error: BaseException, back_off: float) -> None:
        text = str(error) or type(error).__name__
        if text != self._last_failure:
            self._last_failure = text
            fields = {"broker": str(self._address), "error": text, "retry_in_seconds": back_off}
            self._log("bus_not_connected", **fields, waiting=len(self.outbox), dropped=self.outbox.dropped)

    def _wake(self) -> None:
        if self._loop is not None and self._news is not None:
            with suppress(RuntimeError):  # The thread has ended.
                self._loop.call_soon_threadsafe(self._news.set)

    async def _closed(self) -> None:
        assert self._news is not None, "made before the first connection"
        while not self._closing:
            await self._news.wait()
            self._news.clear()


# MQTT 3.1.1 cannot report a broker's message size limit: the broker just disconnects whenever it is exceeded.

BYTES_SAFE = 16 << 10  # Every broker accepts this size, so a smaller message did not cause a disconnect.
ATTEMPTS_MAX = 3


class PacketLimit:
    """Detects a message size that makes the broker disconnect, so that no such message is sent again."""

    def __init__(self) -> None:
        self._refused_bytes: int | None = None
        self._suspect: Message | None = None
        self._attempts = 0

    def allows(self, message: Message) -> bool:
        """Whether the message is smaller than the size that the broker is known to reject."""
        return self._refused_bytes is None or len(message.payload) < self._refused_bytes

    def note_hung_up(self, waiting: Sequence[Message]) -> None:
        """Records a disconnect with these messages unacknowledged. The largest one may be the cause."""
        largest = max(waiting, key=lambda message: len(message.payload))
        if len(largest.payload) < BYTES_SAFE:
            return
        self._attempts = self._attempts + 1 if largest == self._suspect else 1
        self._suspect = largest
        if self._attempts == ATTEMPTS_MAX:
            self._refused_bytes = len(largest.payload)

    def note_taken(self) -> None:
        """Records that the broker has acknowledged all messages."""
        self._suspect = None


# A broker retains a cluster's state and whether it is online. These retained messages may be stale.

SILENT_SECONDS = 0.3  # How long to wait for another retained message.
QUIET_SECONDS = 3.0  # After this long without messages, a cluster publishes that it is online.
DEAD_SECONDS = 3 * QUIET_SECONDS


async def retained(client: aiomqtt.Client, topics: tuple[str, ...]) -> list[tuple[str, bytes]]:
    """The topics and payloads of the broker's retained messages."""
    for topic in topics:
        await client.subscribe(topic, qos=0)  # At a higher QoS, mosquitto queues 1000 messages and drops the rest.
    found = []
    messages = aiter(client.messages)
    while True:
        try:
            async with asyncio.timeout(SILENT_SECONDS):
                message = await anext(messages)
        except TimeoutError:
            break
        wanted = any(message.topic.matches(topic) for topic in topics)  # Some brokers send others, too.
        if wanted and isinstance(message.payload, bytes):
            found.append((str(message.topic), message.payload))
    for topic in topics:
        await client.unsubscribe(topic)
    return found


async def clear_stale_topics(client: aiomqtt.Client, topics: Topics, outbox: Outbox) -> None:
    """Clears the retained messages of an earlier run of this cluster, such as those of deleted Pods.

    A broker may return them in batches, so this repeats until none are left, or the same topics are returned again.
    """
    cleared: list[str] = []
    while True:
        found = await retained(client, topics.states)
        old = [topic for topic, payload in found if payload and not outbox.knows(topic)]
        if not old or old == cleared:
            return
        for topic in old:
            await client.publish(topic, b"", qos=1, retain=True)
        cleared = old


async def is_taken(client: aiomqtt.Client, topics: Topics, instance: str) -> bool:
    """Whether a cluster other than `instance` is connected under this name."""
    for _, payload in await retained(client, (topics.bridge,)):
        if b'"state":"online"' in payload and instance.encode() not in payload:
            return await is_still_publishing(client, topics)
    return False


async def is_still_publishing(client: aiomqtt.Client, topics: Topics) -> bool:
    """Whether the cluster with this name is still publishing. A broker that lost power has not sent the last will."""
    everything = f"{topics.base}#"
    await client.subscribe(everything, qos=0)
    messages = aiter(client.messages)
    try:
        async with asyncio.timeout(DEAD_SECONDS):
            while True:
                message = await anext(messages)
                if not message.retain and not topics.is_command(str(message.topic)):
                    return b'"state":"offline"' not in bytes(message.payload or b"")
    except TimeoutError:
        return False
    finally:
        await client.unsubscribe(everything)


def client_identifier(instance: str) -> str:
    """23 letters and digits: the most that every broker must accept (MQTT 3.1.1, 3.1.3.1)."""
    return f"kubesim{hashlib.sha256(instance.encode()).hexdigest()[:16]}"
