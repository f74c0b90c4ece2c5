"""Publishes a scenario run over MQTT: `kubesim run NAME --mqtt URL`."""

from kubesim.api import json_codec
from kubesim.cluster import SimCluster
from kubesim.scenario import Loaded
from kubesim.scenario.teaching.live_stops import LiveStops
from kubesim.serve.bridge.address import BrokerAddress
from kubesim.serve.bridge.mqtt import Connection
from kubesim.serve.bridge.publisher import Publisher
from kubesim.serve.bridge.topics import Topics

DRAIN_SECONDS = 30.0


class RunBus:
    """A file-like sink for the lines of a recording. It starts publishing states at the first line."""

    def __init__(self, address: BrokerAddress, name: str) -> None:
        self._topics = Topics(address.prefix, name)
        self._connection = Connection(address, self._topics)
        self._publisher: Publisher | None = None
        self._stops: LiveStops | None = None
        self._seconds = 0.0  # When the stops were last resolved.
        self._began = False

    def follow(self, cluster: SimCluster, loaded: Loaded) -> None:
        """Publishes this cluster, and the written stops of its scenario as narration lines."""
        self._stops = LiveStops(loaded) if loaded.scenario.spec.narrates_stops else None
        self._publisher = Publisher(cluster, self._topics, self._connection.outbox)
        self._connection.start()

    def write(self, line: bytes) -> object:
        """Publishes one line of the recording."""
        assert self._publisher is not None, "a run has a cluster before it has lines"
        if not self._began:
            self._began = True
            self._publisher.start()
        if self._stops is not None:
            row = json_codec.loads(line)
            self._stops.add(row)
            if row["t"] > self._seconds or "end" in row:
                self._seconds = 0 if row.get("initial") else row["t"]
                for told in self._stops.take_lines(is_complete="end" in row):
                    self._publisher.write(json_codec.dumps({"t": row["t"], "line": told.as_row()}))
        return self._publisher.write(line)

    def close(self) -> str:
        """Flushes for at most 30 seconds. Returns a description of the lost messages, or ""."""
        if self._publisher is None:
            return ""
        left = self._connection.close(DRAIN_SECONDS)
        lost = left + self._connection.outbox.dropped
        if not lost:
            return ""
        why = f" ({self._connection.last_failure})" if self._connection.last_failure else ""
        return f"{lost} messages did not reach the broker{why}"
