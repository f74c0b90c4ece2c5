"""kubectl's interface to an API server: a transport, plus tables, discovery, OpenAPI and raw paths.

`kubesim.apiserver.http.local` implements it in process, and `kubesim.kubectl.remote` over HTTPS.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, NamedTuple, Protocol

from kubesim.api.stored import Object
from kubesim.api.wire import Transport

if TYPE_CHECKING:
    from kubesim.api.http_requests import HttpRequest

OWN_CERTIFICATE = "a3ViZXNpbQ=="  # In a kubeconfig it stands for the credential of the client that kubectl was given.


class Login(NamedTuple):
    """A cluster and a user from a kubeconfig, with file contents instead of paths."""

    cluster: Object
    user: Object
    user_name: str
    command: str  # `kubectl get`: the header Kubectl-Command.


class Reply(NamedTuple):
    """A successful response. `read` waits for the next chunk of the body, and returns no bytes at its end."""

    read: Callable[[], Awaitable[bytes]]
    close: Callable[[], None]
    warnings: tuple[str, ...] = ()
    code: int = 200

    async def body(self) -> bytes:
        """Reads all of it."""
        pieces = []
        try:
            while piece := await self.read():
                pieces.append(piece)
        finally:
            self.close()
        return b"".join(pieces)


class Front(Transport, Protocol):
    """The connection to an API server for one login. The credential in a request is ignored."""

    async def open(self, http: HttpRequest) -> Reply:
        """Asks for any path, in any form. Raises as `request` does."""
        ...

    def now_ns(self) -> int:
        """The time to count ages from, in nanoseconds since 1970."""
        ...

    async def close(self) -> None:
        """Hangs up."""
        ...


MakeFront = Callable[[Login], Front]
