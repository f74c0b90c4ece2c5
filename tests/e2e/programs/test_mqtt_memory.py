"""Size limits and retained messages of a real broker, Debian's mosquitto."""

import asyncio
import json
from collections.abc import Callable, Iterator
from pathlib import Path

import aiomqtt
import pytest

from tests.e2e.conftest import Served
from tests.e2e.support.brokers import Broker, Watcher, command, until

pytestmark = [pytest.mark.e2e, pytest.mark.full("real-time")]
BASE = "room/kubesim/kubesim"


@pytest.fixture
def broker(tmp_path: Path) -> Iterator[Broker]:
    """One with mosquitto's own limits, but for small packets; it remembers over a restart."""
    running = Broker(
        tmp_path, "allow_anonymous true", "max_packet_size 60000", "persistence true", "user root",
        f"persistence_location {tmp_path}/",
    )  # fmt: skip
    yield running
    running.stop()


def retain(broker: Broker, messages: dict[str, str]) -> None:
    async def publish() -> None:
        async with aiomqtt.Client("127.0.0.1", broker.port) as client:
            for topic, payload in messages.items():
                await client.publish(f"{BASE}/{topic}", payload, qos=1, retain=True)

    asyncio.run(publish())


def test_a_message_above_the_broker_s_limit_does_not_hold_up_the_others(
    broker: Broker, watch: Callable[..., Watcher], unstarted: Served, tmp_path: Path
) -> None:
    """The broker disconnects on every attempt to send it, so it is dropped, counted and logged."""
    watcher = watch(broker)
    unstarted.kubesim("start", "--nodes", "1", "--mqtt", broker.url())
    until(lambda: bool(watcher.heard("/nodes/node-1/status")), "the node")
    (tmp_path / "large").write_text("x" * 120_000)
    unstarted.kubectl("create", "configmap", "large", f"--from-file={tmp_path / 'large'}")
    unstarted.kubectl("create", "deployment", "after", "--image", "nginx")
    until(lambda: any("after" in message.topic for message in watcher.heard("/pods/")), "the Pod")
    until(lambda: watcher.latest("/bridge").fields["dropped"] == 1, "the count")
    assert "bus_message_too_large" in unstarted.kubesim("logs")
    numbers = set(watcher.numbers())
    assert len(set(range(1, max(numbers) + 1)) - numbers) == 1, "only that line is missing"


def test_a_retained_command_is_executed_only_once(
    broker: Broker, watch: Callable[..., Watcher], unstarted: Served
) -> None:
    """The broker delivers a retained message again on every connection."""
    watcher = watch(broker)
    unstarted.kubesim("start", "--nodes", "1", "--mqtt", broker.url(), "--mqtt-commands")
    until(lambda: bool(watcher.heard("/bridge")), "the bridge")
    retain(broker, {"cmd/fault": json.dumps({"crash": "node-1"})})
    until(lambda: "crashed" in watcher.latest("/components/kubelet.node-1/").payload, "the kubelet's end")
    command(broker, "fault", {"restart": "node-1"})
    until(lambda: "running" in watcher.latest("/components/kubelet.node-1/").payload, "the kubelet's return")
    broker.stop()
    broker.start()
    until(lambda: "bus_command_ignored" in unstarted.kubesim("logs"), "the old command")
    late = watch(broker)
    assert "running" in late.latest("/components/kubelet.node-1/").payload


def test_retained_messages_of_a_dead_cluster_do_not_block_a_new_one(
    broker: Broker, watch: Callable[..., Watcher], unstarted: Served
) -> None:
    """A broker that lost power sent no last will, and delivers old messages a thousand at a time."""
    online = {"schema": 1, "state": "online", "cluster": "kubesim", "instance": "before"}
    pods = {f"pods/default/old-{number}/status": '{"schema": 1}' for number in range(2500)}
    retain(broker, {"bridge": json.dumps(online), **pods})
    unstarted.kubesim("start", "--nodes", "1", "--mqtt", broker.url())
    watcher = watch(broker)
    until(lambda: bool(watcher.heard("/nodes/node-1/status")), "the new cluster")
    late = watch(broker)
    until(lambda: bool(late.heard("/nodes/node-1/status")), "the states")
    assert [message.topic for message in late.heard("/pods/default/old-")] == []
