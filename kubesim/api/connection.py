"""kubectl's interface to an API server: a transport, plus tables, discovery, OpenAPI and raw paths.

`kubesim.apiserver.http.local` implements it in process, and `kubesim.kubectl.remote` over HTTPS.
"""

from collections.abc import Awaitable, Callable
from io import BytesIO
from typing import TYPE_CHECKING, NamedTuple, Protocol

from kubesim.api.stored import Object
from kubesim.api.wire import Transport

if TYPE_CHECKING:
    from kubesim.api.http_requests import HttpRequest

# In a kubeconfig, a placeholder for the credential of the client that was passed to kubectl.
OWN_CERTIFICATE = "a3ViZXNpbQ=="


class Login(NamedTuple):
    """A cluster and a user from a kubeconfig, with file contents instead of paths."""

    cluster: Object
    user: Object
    user_name: str
    command: str  # The value of the Kubectl-Command header, such as `kubectl get`.


class Reply(NamedTuple):
    """A successful response. `read` waits for the next chunk of the body, and returns no bytes at its end."""

    read: Callable[[], Awaitable[bytes]]
    close: Callable[[], None]
    warnings: tuple[str, ...] = ()
    code: int = 200
    content_type: str = ""  # Empty if it is not known.

    async def body(self) -> bytes:
        """Reads the whole body."""
        pieces = []
        try:
            while piece := await self.read():
                pieces.append(piece)
        finally:
            self.close()
        return b"".join(pieces)

    async def changed(self, change: Callable[[bytes], bytes]) -> Reply:
        """Reads the whole body, and returns a reply with another one."""
        body = BytesIO(change(await self.body()))

        async def read() -> bytes:
            return body.read()

        return self._replace(read=read, close=body.close)


class ApiConnection(Transport, Protocol):
    """The connection to an API server for one login. The credential in a request is ignored."""

    async def open(self, http: HttpRequest) -> Reply:
        """Sends a request for any path, in any format. Raises the same errors as `request`."""
        ...

    def now_ns(self) -> int:
        """The current time for computing ages, as Unix time in nanoseconds."""
        ...

    async def close(self) -> None:
        """Closes the connection."""
        ...


ConnectionFactory = Callable[[Login], ApiConnection]
