"""The MQTT bus with a real broker, Debian's mosquitto, and clients in separate processes."""

import gzip
import json
import signal
import socket
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.e2e.conftest import Served
from tests.e2e.support.brokers import SECONDS_MAX, Broker, Watcher, answer, command, until

pytestmark = pytest.mark.e2e


@pytest.fixture
def broker(tmp_path: Path) -> Iterator[Broker]:
    """It keeps its clients' sessions over a restart, so a watcher that reconnects after the cluster misses nothing."""
    persistent = ("persistence true", "user root", f"persistence_location {tmp_path}/")
    running = Broker(tmp_path, "allow_anonymous true", "max_queued_messages 0", *persistent)
    yield running
    running.stop()


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[Served]:
    home = tmp_path / "home"
    home.mkdir()
    served = Served(home)
    yield served
    served.kubesim("delete")


def test_mqtt_messages_match_the_trace_in_order_per_topic(
    broker: Broker, watch: Callable[..., Watcher], tmp_path: Path
) -> None:
    watcher, trace = watch(broker), tmp_path / "trace.jsonl.gz"
    command = [sys.executable, "-m", "kubesim.cli.main", "run", "node-failure", "--quiet"]
    command += ["--trace", str(trace), "--mqtt", broker.url()]
    done = subprocess.run(command, capture_output=True, text=True, timeout=SECONDS_MAX)
    assert (done.returncode, done.stderr) == (0, "")
    until(lambda: bool(watcher.heard("/trace/end")), "the end")
    recorded: dict[str, list[dict[str, Any]]] = {}
    for text in gzip.decompress(trace.read_bytes()).splitlines():
        fields = json.loads(text)
        heading = fields["kind"] if "kind" in fields else next(key for key in fields if key != "t")
        recorded.setdefault(heading, []).append(fields)
    told = watcher.trace()
    events = [message["record"]["event"] for message in told.pop("record")]  # All have the documented format.
    assert "fault" in events
    assert {row["record"] for row in recorded.pop("record")} - {"heartbeat", "outages"} <= set(events)
    del recorded["rule"], recorded["decision"], recorded["appendix"]  # They have no topic.
    plain = {
        topic: [{key: value for key, value in line.items() if key not in ("schema", "serial")} for line in lines]
        for topic, lines in told.items()
    }
    of_stops = [each for each in plain["line"] if each["line"]["style"] in ("say", "ask")]
    stops = [stop for step in recorded["step"] for stop in step["stops"]]
    titles = [stop["title"] for stop in stops for text in ("say", "ask") if text in stop]
    assert [each["line"]["headline"] for each in of_stops] == titles
    plain["line"] = [each for each in plain["line"] if each not in of_stops]
    assert plain == recorded
    node = [message for message in watcher.heard("/nodes/node-2/status") if message.payload][-1]
    assert node.fields["ready"] == "Unknown"


@pytest.mark.full("programs")
def test_a_stopped_or_frozen_broker_does_not_block_the_cluster_or_lose_messages(
    broker: Broker, watch: Callable[..., Watcher], cluster: Served
) -> None:
    """Messages are queued for the broker in order, up to a limit."""
    first = watch(broker)
    cluster.kubesim("start", "--nodes", "1", "--speed", "50", "--mqtt", broker.url())
    until(lambda: bool(first.heard("/nodes/node-1/status")), "the node")
    broker.signal(signal.SIGSTOP)  # It accepts no byte any more.
    before = cluster.clock()
    cluster.kubectl("create", "deployment", "asleep", "--image", "nginx")
    until(lambda: cluster.clock() > before + 20, "the cluster's time to pass")
    broker.signal(signal.SIGCONT)
    until(lambda: any("asleep" in message.topic for message in first.heard("/pods/")), "the Pod")
    before = cluster.clock()
    until(lambda: cluster.clock() > before + 20, "the Pod to start")
    broker.stop()
    before = cluster.clock()
    cluster.kubectl("create", "deployment", "away", "--image", "nginx")
    until(lambda: cluster.clock() > before + 20, "the cluster's time to pass")
    broker.start()
    second = watch(broker, session=first.session)
    until(lambda: any("away" in message.topic for message in second.heard("/pods/")), "the other Pod")
    cluster.kubesim("stop")
    until(lambda: second.latest("/bridge").fields["state"] == "offline", "goodbye")
    numbers = {*first.numbers(), *second.numbers()}
    assert numbers == set(range(1, max(numbers) + 1)), "no line is missing"
    assert second.latest("/bridge").fields["dropped"] == 0
    published = [message.topic for message in second.heard("/pods/") if not message.retained]
    assert any("asleep" in topic for topic in published), "the cluster publishes its states again"


@pytest.mark.full("programs")
def test_a_fault_sent_over_mqtt_is_injected_and_acknowledged(
    broker: Broker, watch: Callable[..., Watcher], cluster: Served
) -> None:
    watcher = watch(broker)
    cluster.environment["KUBESIM_MQTT_TOKEN"] = "sesame"
    cluster.kubesim("start", "--nodes", "1", "--mqtt", broker.url(), "--mqtt-commands")
    until(lambda: bool(watcher.heard("/bridge")), "the bridge")
    command(broker, "fault", {"id": "1", "crash": "node-1"})
    assert answer(watcher, "1")["error"] == "the command's token is wrong"
    command(broker, "fault", {"id": "2", "crash": "node-1", "token": "sesame"})
    assert answer(watcher, "2") == {"schema": 1, "id": "2", "command": "fault", "ok": True}
    until(lambda: "crashed" in watcher.latest("/components/kubelet.node-1/").payload, "the kubelet's end")
    command(broker, "clock", {"id": "3", "do": "pause", "token": "sesame"})
    assert answer(watcher, "3")["mode"] == "paused"
    command(broker, "clock", {"id": "4", "do": "step", "seconds": 60, "token": "sesame"})
    assert answer(watcher, "4")["ok"] is True
    until(lambda: watcher.latest("/nodes/node-1/status").fields["ready"] == "Unknown", "the node to be Unknown")
    command(broker, "fault", {"id": "5", "crash": "node-7", "token": "sesame"})
    assert answer(watcher, "5")["error"].startswith('unknown fault target "node-7"; valid targets: ')
    rows = json.loads(cluster.kubesim("classroom", broker.url(), "-o", "json"))
    assert [(row["cluster"], row["nodesDown"], row["mode"]) for row in rows] == [("kubesim", ["node-1"], "paused")]


@pytest.mark.full("programs")
def test_commands_are_refused_unless_they_were_allowed(
    broker: Broker, watch: Callable[..., Watcher], cluster: Served
) -> None:
    watcher = watch(broker)
    cluster.kubesim("start", "--nodes", "1", "--mqtt", broker.url())
    until(lambda: bool(watcher.heard("/bridge")), "the bridge")
    command(broker, "fault", {"id": "1", "crash": "node-1"})
    assert answer(watcher, "1")["error"] == "commands are disabled; `kubesim start --mqtt-commands` enables them"
    assert "running" in watcher.latest("/components/kubelet.node-1/").payload


@pytest.mark.full("programs")
def test_a_broker_with_password_and_tls_is_supported(
    watch: Callable[..., Watcher], cluster: Served, tmp_path: Path
) -> None:
    passwords, key, certificate = tmp_path / "passwords", tmp_path / "server.key", tmp_path / "server.crt"
    cluster.run("mosquitto_passwd", "-b", "-c", str(passwords), "teacher", "chalk")
    cluster.run(
        "openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "1", "-keyout", str(key),
        "-out", str(certificate), "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost",
    )  # fmt: skip
    for file in (passwords, key, certificate):
        file.chmod(0o644)
    tmp_path.chmod(0o755)
    broker = Broker(
        tmp_path, "allow_anonymous false", "user root", f"password_file {passwords}", f"certfile {certificate}",
        f"keyfile {key}",
    )  # fmt: skip
    try:
        watcher = watch(broker, "room/#", "teacher", "chalk", str(certificate))
        query = f"?cafile={certificate}"
        cluster.kubesim("start", "--nodes", "1", "--mqtt", broker.url("teacher:wrong@", "mqtts", query))
        until(lambda: "ot authori" in cluster.kubesim("logs"), "the log")
        assert watcher.heard() == []
        cluster.kubesim("stop")
        cluster.environment["KUBESIM_MQTT_PASSWORD"] = "chalk"
        cluster.kubesim("start", "--mqtt", broker.url("teacher@", "mqtts", query))
        until(lambda: bool(watcher.heard("/bridge")), "the bridge")
        assert watcher.heard("/bridge")[0].fields["state"] == "online"
    finally:
        broker.stop()


@pytest.mark.full("programs")
def test_a_classroom_gets_only_the_states_until_the_cluster_starts_with_mqtt(
    broker: Broker, watch: Callable[..., Watcher], cluster: Served
) -> None:
    watcher = watch(broker)
    private = ("registry", "private", "registry.test", "--username", "ada", "--password", "hunter2")
    cluster.kubesim("start", "--nodes", "1", "--classroom", broker.url())
    cluster.kubesim(*private)
    cluster.kubesim("kubectl", "--", "run", "web", "--image=nginx")
    until(lambda: bool(watcher.heard("/pods/default/web/")), "the Pod")
    cluster.kubesim("stop")
    until(lambda: watcher.latest("/bridge").fields["state"] == "offline", "the last message")
    assert not watcher.heard("/trace/")
    cluster.kubesim("start", "--mqtt", broker.url())
    cluster.kubesim(*private)
    until(lambda: any("REDACTED" in each.payload for each in watcher.heard("/trace/record")), "the registry")
    assert not any("hunter2" in each.payload for each in watcher.heard("/"))


@pytest.mark.parametrize("has_broker", [True, False])
def test_a_teacher_sees_goals_hints_and_pod_errors(broker: Broker, tmp_path: Path, *, has_broker: bool) -> None:
    cluster = Served(tmp_path)
    with socket.create_server(("127.0.0.1", 0)) as free:
        url = broker.url() if has_broker else f"http://127.0.0.1:{free.getsockname()[1]}/monday"

    def rows(*more: str) -> list[dict[str, Any]]:
        return json.loads(cluster.kubesim("classroom", url, "-o", "json", *more))

    try:
        cluster.kubesim("exercise", "start", "image-that-is-not-there", "--classroom", url, "--student", "Chloé B")
        cluster.kubesim("exercise", "hint")
        seen: list[dict[str, Any]] = []
        until(lambda: seen.extend(row for row in rows() if row["hints"] == 1) or bool(seen), "the hint")
        assert (seen[0]["cluster"], seen[0]["solved"]) == ("Chloé B", False)
        assert "ImagePull" in seen[0]["troubles"][0]
        until(lambda: any(row["idleSeconds"] for row in rows()), "idleness, while the kubelet tries on")
        cluster.kubesim("exercise", "start", "pending-for-lack-of-memory", "--replace")
        until(lambda: any("Unschedulable" in str(row["troubles"]) for row in rows()), "the next exercise")
    finally:
        cluster.kubesim("delete", "-p", "exercise")
    if has_broker:
        assert [row["online"] for row in rows()] == [False]
        assert rows("--remove-gone") == rows() == []
