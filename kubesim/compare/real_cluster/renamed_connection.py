"""Gives kubectl the tables, the discovery and the OpenAPI documents of a real cluster, with a scenario's names."""

from collections.abc import Callable

from kubesim.api.connection import ApiConnection, Reply
from kubesim.api.errors import ApiError
from kubesim.api.http_requests import HttpRequest
from kubesim.compare.real_cluster.errors import RefusedWriteError
from kubesim.compare.real_cluster.renaming import RenamedTransport


class RenamedConnection:
    """Sends resource requests through `transport`. Other requests go to `pages`, and can only read."""

    def __init__(self, transport: RenamedTransport, pages: ApiConnection, now_ns: Callable[[], int]) -> None:
        self._transport = transport
        self._pages = pages
        self.request = transport.request
        self.watch = transport.watch
        self.connect = transport.connect
        self.close = pages.close
        self.now_ns = now_ns

    async def open(self, http: HttpRequest) -> Reply:
        """Reads the whole response, so that no name is split between two chunks."""
        if http.method != "GET":
            raise RefusedWriteError(f"a replay may not send {http.method} to {http.path}")
        try:
            reply = await self._pages.open(self._transport.http_outward(http))
        except ApiError as error:
            error.message = self._transport.text_inward(error.message)
            error.args = (error.message,)
            raise
        return await reply.changed(lambda body: self._transport.text_inward(body.decode()).encode())
