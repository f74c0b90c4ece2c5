"""The connection to a real broker (amqtt). The tests run in wall time because they use sockets."""

import asyncio
import gc
import warnings
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from socket import socket
from typing import Any

import aiomqtt
import pytest
from amqtt.broker import Broker

from kubesim.api import json_codec
from kubesim.serve.bridge.address import BrokerAddress
from kubesim.serve.bridge.classroom_listener import listen
from kubesim.serve.bridge.mqtt import Connection, client_identifier
from kubesim.serve.bridge.roster import Roster
from kubesim.serve.bridge.topics import Message, Topics

SECONDS = 15.0
TOPICS = Topics("room/", "ada")


def free_port() -> int:
    with socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return int(probe.getsockname()[1])


@asynccontextmanager
async def broker(port: int, **plugins: Any) -> AsyncIterator[Broker]:
    config = {
        "listeners": {"default": {"type": "tcp", "bind": f"127.0.0.1:{port}"}},
        "plugins": plugins or {"amqtt.plugins.authentication.AnonymousAuthPlugin": {"allow_anonymous": True}},
    }
    running = Broker(config)
    await running.start()
    try:
        yield running
    finally:
        await running.shutdown()


async def until(holds: Callable[[], bool]) -> None:
    async with asyncio.timeout(SECONDS):
        while not holds():  # noqa: ASYNC110 (what is waited for happens on the other side of a socket)
            await asyncio.sleep(0.02)


@asynccontextmanager
async def heard(port: int) -> AsyncIterator[list[tuple[str, bytes]]]:
    """Everything that a listener of the cluster's topics hears."""
    found: list[tuple[str, bytes]] = []
    async with aiomqtt.Client("127.0.0.1", port) as client:
        await client.subscribe("room/kubesim/ada/#", qos=1)

        async def ingest() -> None:
            async for message in client.messages:
                assert isinstance(message.payload, bytes)
                found.append((str(message.topic), message.payload))

        hearing = asyncio.create_task(ingest())
        yield found
        hearing.cancel()


def line(number: int) -> Message:
    return TOPICS.trace(json_codec.dumps({"t": number, "kind": "Pod"}), number)


def numbers(found: list[tuple[str, bytes]]) -> list[int]:
    return [json_codec.loads(payload)["serial"] for topic, payload in found if topic == "room/kubesim/ada/trace/Pod"]


def in_wall_time(main: Callable[[int], Awaitable[None]]) -> None:
    async def run() -> None:
        await main(free_port())

    with asyncio.Runner() as runner:
        runner.run(run())
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", ResourceWarning)  # amqtt leaves connections open that are made while it ends.
        gc.collect()


async def closed(connection: Connection) -> int:
    return await asyncio.get_running_loop().run_in_executor(None, connection.close, SECONDS)


def test_all_lines_arrive_in_order_and_the_bridge_goes_offline_on_close() -> None:
    async def main(port: int) -> None:
        async with broker(port), heard(port) as found:

            class Lingering(Connection):
                """Leaves when its lines are heard: amqtt drops what it has not passed on when a sender goes."""

                async def _say(self, client: aiomqtt.Client, state: str) -> None:
                    await super()._say(client, state)
                    if state == "offline":
                        await until(lambda: len(numbers(found)) == 200 and found[-1][0] == TOPICS.bridge)

            connection = Lingering(BrokerAddress("127.0.0.1", port, "room/"), TOPICS)
            outbox = connection.outbox
            connection.start()
            for number in range(200):
                outbox.put(line(number))
            assert await closed(connection) == 0
            await until(lambda: len(numbers(found)) == 200)
            await until(lambda: found[-1][0] == TOPICS.bridge)
            assert numbers(found) == list(range(200))
            states = [json_codec.loads(payload)["state"] for topic, payload in found if topic == TOPICS.bridge]
            assert states == ["online", "offline"]

    in_wall_time(main)


@pytest.mark.full("real-time")
def test_a_broker_restart_loses_no_queued_line() -> None:
    async def main(port: int) -> None:
        log = []
        address = BrokerAddress("127.0.0.1", port, "room/")
        connection = Connection(address, TOPICS, log=lambda event, **_: log.append(event))
        outbox = connection.outbox
        node = Message("room/kubesim/ada/nodes/node-1/status", b'{"schema":1,"ready":"True"}', 1, True)
        async with broker(port), heard(port) as found:
            connection.start()
            outbox.put(node)
            outbox.put(line(1))
            await until(lambda: numbers(found) == [1])
        for number in (2, 3, 4):
            outbox.put(line(number))
        await until(lambda: log[-1] == "bus_not_connected")
        async with broker(port), heard(port) as found:
            await until(lambda: numbers(found)[-3:] == [2, 3, 4])
            await until(lambda: (node.topic, node.payload) in found)
            assert outbox.dropped == 0
            await closed(connection)
        assert log.count("bus_connected") == 2

    in_wall_time(main)


@pytest.mark.full("real-time")
def test_commands_are_received_and_a_second_cluster_with_the_same_name_is_refused() -> None:
    async def main(port: int) -> None:
        commands: list[tuple[str, bytes]] = []
        failures: list[str] = []
        address = BrokerAddress("127.0.0.1", port, "room/")
        async with broker(port), heard(port) as found:
            first = Connection(address, TOPICS, takes_commands=True, on_command=lambda *told: commands.append(told))
            first.start()
            await until(lambda: any(topic == TOPICS.bridge for topic, _ in found))
            async with aiomqtt.Client("127.0.0.1", port) as student:
                await student.publish("room/kubesim/ada/cmd/fault", b'{"crash":"node-1"}', qos=1)
            await until(lambda: commands == [("fault", b'{"crash":"node-1"}')])
            second = Connection(address, TOPICS, log=lambda event, **fields: failures.append(str(fields.get("error"))))
            second.start()
            await until(lambda: failures == ['another cluster is connected to the broker as "ada"'])
            await closed(second)
            await closed(first)

    in_wall_time(main)


def test_a_late_subscriber_receives_the_retained_state() -> None:
    async def main(port: int) -> None:
        address, roster = BrokerAddress("127.0.0.1", port, "room/"), Roster("room/")
        connection = Connection(address, TOPICS)
        connection.outbox.put(
            Message("room/kubesim/ada/nodes/node-1/status", b'{"schema":1,"ready":"Unknown"}', 1, True)
        )
        async with broker(port):
            connection.start()
            listening = asyncio.create_task(listen(address, roster, lambda _: None))
            await until(lambda: bool(roster.rows()) and roster.rows()[0]["nodesDown"] == ["node-1"])
            assert roster.rows()[0]["cluster"] == "ada"
            listening.cancel()
            await closed(connection)

    in_wall_time(main)


def test_a_connection_that_never_succeeded_can_be_closed() -> None:
    connection = Connection(BrokerAddress("127.0.0.1", free_port(), "room/"), TOPICS)
    connection.outbox.put(line(1))
    connection.start()
    assert connection.close(SECONDS) == 1
    assert connection.last_failure == "[Errno 111] Connection refused"


pytestmark = pytest.mark.filterwarnings("ignore::DeprecationWarning:amqtt", "ignore::DeprecationWarning:transitions")


def test_every_broker_must_accept_our_client_identifier() -> None:
    """MQTT guarantees this only for identifiers of 1 to 23 letters and digits."""
    first, second = (client_identifier(f"4194304-2024011309000000000{digit}") for digit in "12")
    assert (first.isalnum(), len(first), first != second) == (True, 23, True)
