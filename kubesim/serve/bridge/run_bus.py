"""Publishes a scenario run over MQTT: `kubesim run NAME --mqtt URL`."""

from __future__ import annotations

from kubesim.cluster import SimCluster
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
        self._began = False

    def follow(self, cluster: SimCluster) -> None:
        """Publishes this cluster."""
        self._publisher = Publisher(cluster, self._topics, self._connection.outbox)
        self._connection.start()

    def write(self, line: bytes) -> object:
        """Publishes one line of the recording."""
        assert self._publisher is not None, "a run has a cluster before it has lines"
        if not self._began:
            self._began = True
            self._publisher.start()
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
