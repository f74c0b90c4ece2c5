"""Calls kubelets over the simulated network.

Upstream: pkg/kubelet/client/kubelet_client.go and the dialers of k8s.io/apimachinery/pkg/util/net.
"""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from urllib.parse import urlencode

from kubesim.api.errors import ApiError, not_found
from kubesim.api.resources import PODS
from kubesim.api.session import Session
from kubesim.api.stored import Stored
from kubesim.api.wire import KubeletCall
from kubesim.sim import Simulation
from kubesim.sim.network import NetworkError

DIAL_SECONDS = 30.0
DEFAULT_PORT = 10250
PREFERRED = ("InternalIP", "ExternalIP", "Hostname", "InternalDNS", "ExternalDNS")


class DialError(Exception):
    """The kubelet or Pod could not be reached: `dial tcp IP:PORT: connect: connection refused`."""


class KubeletClient:
    """The API server's client for all kubelets. `node` looks up a Node by name."""

    def __init__(self, sim: Simulation, source: str, node: Callable[[str], Stored | None]) -> None:
        self._network = sim.network
        self._source = source
        self._node = node
        # Set in a served cluster, to call a real kubelet. It returns None if the node is simulated.
        self.outside: Callable[[str, KubeletCall], Awaitable[Session | None]] | None = None

    def address(self, node: str) -> str:
        """Returns IP:PORT of a node's kubelet. Raises ApiError if the Node does not exist or has no address."""
        stored = self._node(node)
        if stored is None:
            raise not_found(PODS, node)  # Upstream names the resource of the request, although a Node is missing.
        status = stored.object.get("status") or {}
        addresses = status.get("addresses") or []
        port = ((status.get("daemonEndpoints") or {}).get("kubeletEndpoint") or {}).get("Port") or DEFAULT_PORT
        for address_type in PREFERRED:
            for entry in addresses:
                if entry.get("type") == address_type and entry.get("address"):
                    return f"{entry['address']}:{port}"
        listed = " ".join(f"{{{entry.get('type')} {entry.get('address')}}}" for entry in addresses)
        raise ApiError(f"no preferred addresses found; known addresses: [{listed}]")

    async def call(self, node: str, address: str, call: KubeletCall) -> Session:
        """Calls the kubelet of `node`. Raises DialError if it is unreachable, and KubeletError for its errors."""
        network = self._network
        target = f"kubelet/{node}"
        if self.outside is not None and (real := await self.outside(node, call)) is not None:
            return real
        if network.refuses(self._source, target):
            raise DialError(f"dial tcp {address}: connect: connection refused")
        deadline = asyncio.timeout(DIAL_SECONDS)
        try:
            async with deadline:
                session = await network.request(self._source, target, call)
        except NetworkError:
            raise DialError(f"dial tcp {address}: connect: connection refused") from None
        except TimeoutError:
            raise DialError(f"dial tcp {address}: i/o timeout") from None
        assert isinstance(session, Session), "a kubelet answers with a session"
        return session


def url(address: str, path: str, query: Mapping[str, str]) -> str:
    """The URL of a call as errors show it, with sorted parameters."""
    text = f"https://{address}/{path}"
    return f"{text}?{urlencode(sorted(query.items()))}" if query else text
