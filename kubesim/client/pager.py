"""Lists a large collection in pages, so that no single response is large.

Upstream: k8s.io/client-go/tools/pager.
"""

from kubesim.api.errors import ExpiredError
from kubesim.api.resources import Resource
from kubesim.api.stored import Stored
from kubesim.api.wire import Options
from kubesim.client.client import Client

PAGE_SIZE = 500


async def list_in_pages(client: Client, resource: Resource, namespace: str = "") -> list[Stored]:
    """All objects at one revision. If that is compacted between two pages, lists them again without a limit."""
    page = await client.list(resource, namespace, Options(limit=PAGE_SIZE))
    items = list(page.items)
    while page.continue_:
        try:
            page = await client.list(resource, namespace, Options(limit=PAGE_SIZE, continue_=page.continue_))
        except ExpiredError:
            return list((await client.list(resource, namespace)).items)
        items += page.items
    return items
