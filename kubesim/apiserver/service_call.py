"""Sends a request from the API server to a Service, for webhooks and extension servers that run in Pods.

The request goes directly to a ready endpoint, through the simulated kernel of that Pod's node. By default a real API
server dials the Service's ClusterIP instead, and kube-proxy chooses the endpoint.
Upstream: k8s.io/apiserver/pkg/util/webhook/serviceresolver.go, pkg/util/proxy.
"""

import msgspec

from kubesim.api.resources import ENDPOINT_SLICES
from kubesim.api.services import is_endpoint_ready
from kubesim.api.stored import Stored
from kubesim.api.traffic import Connection, HttpCall, Reply, kernel_of
from kubesim.apiserver.admission.plugin import LookupAll
from kubesim.sim import Network

API_SERVER = "apiserver"
ADDRESS = "192.0.2.1"


class Endpoint(msgspec.Struct, frozen=True):
    """The node, IP address and port of one Pod behind a Service."""

    node: str
    address: str
    port: int


def endpoint_of(lookup_all: LookupAll, service: Stored, number: int) -> Endpoint | None:
    """Returns a ready endpoint for a port of a Service, or None if there is none."""
    ports = (service.object.get("spec") or {}).get("ports") or ()
    wanted = next((each.get("name", "") for each in ports if each["port"] == number), None)
    slices = [each for each in lookup_all(ENDPOINT_SLICES) if each.namespace == service.namespace]
    for found in sorted(slices, key=lambda each: each.name):
        labels = found.object["metadata"].get("labels") or {}
        if wanted is None or labels.get("kubernetes.io/service-name") != service.name:
            continue
        numbers = [each["port"] for each in found.object.get("ports") or () if each.get("name", "") == wanted]
        for endpoint in found.object.get("endpoints") or ():
            if numbers and is_endpoint_ready(endpoint) and endpoint.get("nodeName"):
                return Endpoint(endpoint["nodeName"], endpoint["addresses"][0], numbers[0])
    return None


async def send(network: Network, endpoint: Endpoint, call: HttpCall) -> Reply:
    """Sends a request and returns the reply. The caller sets the deadline."""
    connection = Connection(ADDRESS, endpoint.address, endpoint.port, data=call, arrived=True, translated=True)
    reply: Reply = await network.request(API_SERVER, kernel_of(endpoint.node), connection)
    return reply
