"""The Kubernetes API over HTTP, for kubectl, Helm and the client libraries.

Like the in-process transport, it is an adapter in front of `ApiServer`: it parses paths, queries and bodies into a
`kubesim.api.wire.Request`, and encodes the response. A request passes through server.py (the HTTP server), handler.py
(routing) and api.py (decoding and encoding). The in-process kubectl uses local.py, which needs no aiohttp.
"""

from typing import TYPE_CHECKING

from kubesim.by_need import by_need

if TYPE_CHECKING:
    from kubesim.apiserver.http.server import HttpServer
else:  # So that `local` can be imported without aiohttp.
    __getattr__ = by_need(__name__, {"server": "HttpServer"})

__all__ = ["HttpServer"]
