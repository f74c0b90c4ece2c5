"""The loopback ports that the cluster's process keeps open for `kubesim service --url` in a pipe.

A port stays open until its Service, or that port of the Service, is deleted, or until the cluster stops.
"""

from collections.abc import Callable
from functools import partial

from kubesim.api.errors import NotFoundError, ServiceUnavailableError
from kubesim.api.resources import SERVICES
from kubesim.api.stored import Object
from kubesim.client.observer import Change
from kubesim.cluster import SimCluster
from kubesim.serve.control.port_relay import LocalPort, PortRelay
from kubesim.serve.control.service_tunnel import serve_connection
from kubesim.sim import Tasks


class LocalPorts:
    """Opens one port for each port of a Service. `log` gets the reasons of failed connections."""

    def __init__(self, cluster: SimCluster, log: Callable[..., None]) -> None:
        self._cluster = cluster
        self._relay = PortRelay(cluster.sim.loop, log)
        self._closing = Tasks("closing-ports")
        self._open: dict[tuple[str, str], LocalPort] = {}  # By the Service's key and port.
        self._unsubscribe = cluster.observer.listen(self._on_change, needs_heartbeats=False)

    def open(self, key: str, port: str) -> Object:
        """Returns {"url"} for a TCP port of the Service "namespace/name", and opens it unless it is open."""
        self._cluster.observer.flush()
        if not self._exists(key, port):
            raise NotFoundError(f"there is no Service {key} with the TCP port {port}")
        if (key, port) not in self._open:
            try:
                self._open[key, port] = self._relay.open(
                    0, key, partial(serve_connection, self._cluster, key, int(port))
                )
            except OSError as error:
                raise ServiceUnavailableError(f"cannot open a local port: {error}") from None
        return {"url": self._open[key, port].url}

    async def stop(self) -> None:
        """Closes all ports and connections."""
        self._unsubscribe()
        await self._closing.stop()
        while self._open:
            await self._open.popitem()[1].listener.close()
        await self._relay.stop()

    def _exists(self, key: str, port: str) -> bool:
        service = self._cluster.get(SERVICES, key)
        ports = () if service is None else service.object["spec"].get("ports") or ()
        return any((str(each["port"]), each["protocol"]) == (port, "TCP") for each in ports)

    def _on_change(self, change: Change) -> None:
        if change.kind == SERVICES.kind:
            for removed in [each for each in self._open if not self._exists(*each)]:
                self._closing.spawn(self._open.pop(removed).listener.close(), "close")
