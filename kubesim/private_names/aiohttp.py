"""The private name of aiohttp, for the API server. If it changes, responses only get a Server header."""

from aiohttp import web


class ApiRequest(web.BaseRequest):
    """A request whose response has no Server header, like those of the real API server.

    The public signal on_response_prepare needs an `Application`, whose router the API server does not use.
    """

    async def _prepare_hook(self, response: web.StreamResponse) -> None:
        response.headers.popall("Server", None)
