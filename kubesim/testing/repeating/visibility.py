"""Which objects a real run sees. The simulated runs must see the same, or the two sides would differ."""

from msgspec.structs import replace

from kubesim.api import json_codec
from kubesim.api.meta import field
from kubesim.api.resources import LEASES, NAMESPACES, Resource
from kubesim.api.stored import Stored
from kubesim.api.wire import Request
from kubesim.compare.real_cluster.renaming import DEFAULT, NODE_LEASES
from kubesim.compare.real_cluster.stage import OF_THE_API_SERVICE

API_SERVICE = f"{DEFAULT}/kubernetes"
API_SERVICE_LISTS = tuple(f"/namespaces/{DEFAULT}/{resource.plural}" for resource in OF_THE_API_SERVICE)


def watched_namespace(resource: Resource) -> str:
    """The only namespace whose objects of a kind are in the cache."""
    return NODE_LEASES if resource == LEASES else DEFAULT


def is_cached(resource: Resource, stored: Stored) -> bool:
    """Whether `get` and `all` find an object."""
    if resource == NAMESPACES:
        return stored.name == DEFAULT
    return not resource.namespaced or stored.key.startswith(f"{watched_namespace(resource)}/")


def is_listed(resource: Resource, stored: Stored) -> bool:
    """Whether the client finds an object. The Service `kubernetes` is not in the namespace of a real run."""
    return resource not in OF_THE_API_SERVICE or stored.key != API_SERVICE


def without_api_service(body: bytes) -> bytes:
    """The same for a list or a table that kubectl has read from one of API_SERVICE_LISTS."""
    page = json_codec.loads(body)
    key, path = ("rows", "object.metadata.name") if page["kind"] == "Table" else ("items", "metadata.name")
    return json_codec.dumps(page | {key: [each for each in page[key] or () if field(each, path) != "kubernetes"]})


def within_namespace(request: Request) -> Request:
    """Limits a request for all namespaces."""
    if request.verb in ("list", "watch") and request.resource.namespaced and not request.namespace:
        return replace(request, namespace=watched_namespace(request.resource))
    return request
