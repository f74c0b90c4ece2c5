"""An apiserver as kubectl needs it: a transport, and beside it tables, discovery, OpenAPI and every other path.

`kubesim.apiserver.http.local` is a front in this process, `kubesim.kubectl.remote` one behind HTTPS.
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
    """A cluster and a user as a kubeconfig has them, with data instead of the names of files."""

    cluster: Object
    user: Object
    user_name: str
    command: str  # `kubectl get`: the header Kubectl-Command.


class Reply(NamedTuple):
    """An answer that is no refusal. `read` waits for the next piece of the body, and returns none at its end."""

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
    """The way to an apiserver for one login, whatever credential a request names."""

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
