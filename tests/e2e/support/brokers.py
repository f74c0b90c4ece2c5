"""Runs Debian's mosquitto, and MQTT clients as separate processes."""

import json
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from socket import create_connection, socket
from typing import Any, NamedTuple

SECONDS_MAX = 60
WATCH = Path(__file__).parent / "scripts" / "mqtt_watch.py"


class Heard(NamedTuple):
    """One message."""

    topic: str
    retained: bool
    payload: str

    @property
    def fields(self) -> dict[str, Any]:
        found: dict[str, Any] = json.loads(self.payload)
        return found


def until(holds: Callable[[], bool], what: str) -> None:
    deadline = time.monotonic() + SECONDS_MAX
    while not holds():
        assert time.monotonic() < deadline, f"waited in vain for {what}"
        time.sleep(0.05)


class Broker:
    """mosquitto at a port of its own."""

    def __init__(self, folder: Path, *lines: str) -> None:
        with socket() as probe:
            probe.bind(("127.0.0.1", 0))
            self.port = int(probe.getsockname()[1])
        self._configuration = folder / "mosquitto.conf"
        self._configuration.write_text("\n".join([f"listener {self.port} 127.0.0.1", *lines]) + "\n")
        self._process: subprocess.Popen[bytes] | None = None
        self.start()

    def url(self, who: str = "", scheme: str = "mqtt", query: str = "") -> str:
        return f"{scheme}://{who}localhost:{self.port}/room{query}"

    def start(self) -> None:
        command = ["mosquitto", "-c", str(self._configuration)]
        self._process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        until(self._answers, "mosquitto")

    def stop(self) -> None:
        assert self._process is not None
        self.signal(signal.SIGCONT)
        self._process.terminate()
        self._process.wait(SECONDS_MAX)

    def signal(self, number: signal.Signals) -> None:
        assert self._process is not None
        self._process.send_signal(number)

    def _answers(self) -> bool:
        try:
            create_connection(("127.0.0.1", self.port), timeout=1).close()
        except OSError:
            return False
        return True


class Watcher:
    """A second process that listens."""

    def __init__(
        self, broker: Broker, folder: Path, topic: str = "room/#", *credentials: str, session: str = ""
    ) -> None:
        """With the `session` of an earlier watcher, it first receives what the broker has queued for that one."""
        self._file = folder / f"heard-{time.monotonic_ns()}"
        self.session = session or self._file.name
        told = [*credentials, "", "", ""][:3]
        with self._file.open("wb") as out:
            command = [sys.executable, str(WATCH), str(broker.port), self.session, topic, *told]
            self._process = subprocess.Popen(command, stdout=out, stderr=subprocess.DEVNULL)
        until(lambda: bool(self._lines()), "the listener")

    def _lines(self) -> list[Heard]:
        return [Heard(*json.loads(line)) for line in self._file.read_text().splitlines(keepends=True) if "\n" in line]

    def heard(self, topic: str = "") -> list[Heard]:
        return [message for message in self._lines()[1:] if topic in message.topic]

    def latest(self, topic: str) -> Heard:
        """The newest message of a topic. Waits for the first one."""
        until(lambda: bool(self.heard(topic)), f"a message on {topic}")
        return self.heard(topic)[-1]

    def trace(self) -> dict[str, list[dict[str, Any]]]:
        """The lines of the trace by topic."""
        found: dict[str, list[dict[str, Any]]] = {}
        for message in self.heard("/trace/"):
            found.setdefault(message.topic.rpartition("/")[2], []).append(message.fields)
        return found

    def numbers(self) -> list[int]:
        return [line["serial"] for lines in self.trace().values() for line in lines]

    def stop(self) -> None:
        self._process.kill()
        self._process.wait(SECONDS_MAX)


def command(broker: Broker, what: str, body: dict[str, object], *credentials: str) -> None:
    """Sends one command, as a student's program would."""
    who = ["-u", credentials[0], "-P", credentials[1]] if credentials else []
    topic = f"room/kubesim/kubesim/cmd/{what}"
    words = ["mosquitto_pub", "-p", str(broker.port), "-q", "1", "-t", topic, "-m", json.dumps(body), *who]
    subprocess.run(words, check=True, timeout=SECONDS_MAX)


def answer(watcher: Watcher, id_: str) -> dict[str, Any]:
    until(lambda: bool(watcher.heard(f"/answers/{id_}")), f"the answer to {id_}")
    return watcher.heard(f"/answers/{id_}")[0].fields
