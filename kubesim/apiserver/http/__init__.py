"""The Kubernetes API over HTTP, for kubectl, helm and all client libraries.

An adapter in front of `ApiServer`, as the in-process transport is: it parses paths, queries and bodies into
`kubesim.api.wire.Request` and writes answers as JSON. A virtual run never imports it (nor aiohttp).
"""

from typing import TYPE_CHECKING

from kubesim.by_need import by_need

if TYPE_CHECKING:
    from kubesim.apiserver.http.front import HttpFront
else:  # So that `local` can be imported without aiohttp.
    __getattr__ = by_need(__name__, front="HttpFront")

__all__ = ["HttpFront"]
