"""Name resolution without CoreDNS, for the stored runs that `use_earlier_rules` replays.

NetworkPolicies do not apply, and headless and ExternalName Services are read from the API server.
"""

from collections.abc import Sequence

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.resources import ENDPOINT_SLICES, SERVICES, Resource
from kubesim.api.services import HEADLESS_SERVICE, SERVICE_NAME
from kubesim.api.stored import Stored
from kubesim.api.traffic import Addresses, Name, Reply
from kubesim.api.wire import Options
from kubesim.proxy.kernel import Kernel
from kubesim.proxy.names_fallback import TableResolver


class EarlierResolver(TableResolver):
    """Resolves names as these runs were recorded."""

    async def resolve(self, question: Name, kernel: Kernel, _unanswered: list[Reply], /) -> Addresses:
        """Resolves a name with the Pod's search path."""
        return await self._resolve(question, kernel, 0)

    async def _service(self, namespace: str, name: str) -> Stored | None:
        found = await self._list(SERVICES, namespace, Options(field_selector=f"metadata.name={name}"))
        return found[0] if found else None

    async def _headless_slices(self, namespace: str, service: str) -> Sequence[Stored]:
        selector = f"{SERVICE_NAME}={service},{HEADLESS_SERVICE}"
        return await self._list(ENDPOINT_SLICES, namespace, Options(label_selector=selector))

    async def _list(self, resource: Resource, namespace: str, options: Options) -> Sequence[Stored]:
        try:
            return (await self._feed.client.list(resource, namespace, options)).items
        except ApiError, TransportError:
            return ()
