"""The interface of `ApiServer` for the modules that it is built from, which cannot import it without a cycle.

Upstream: GenericAPIServer in k8s.io/apiserver/pkg/server.
"""

from typing import Protocol

from kubesim.api.schema import Schema
from kubesim.api.stored import Object
from kubesim.api.wire import BearerToken, Request
from kubesim.apiserver.access import Authorizer
from kubesim.apiserver.auth.users import User
from kubesim.apiserver.decoding import Decoder
from kubesim.apiserver.registry.registry import CustomKind, Peers, Registry
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.sim import Simulation


class ServerInterface(Peers, Protocol):
    """The parts of `ApiServer` that bootstrapping, reviews, aggregation and CRD serving use."""

    sim: Simulation
    name: str
    schema: Schema
    registries: dict[tuple[str, str], Registry]
    authority: str

    @property
    def authorizer(self) -> Authorizer:
        """The authorizer."""
        ...

    def check_access(self, request: Request) -> User:
        """Authenticates and authorizes a request, and returns its user."""
        ...

    def review_token(self, token: BearerToken, audiences: tuple[str, ...]) -> tuple[User, tuple[str, ...]]:
        """The token's user, and the audiences for which it is valid."""
        ...

    def make_registry(
        self,
        strategy: Strategy,
        decoder: Decoder,
        shares: Registry | None = None,
        custom: CustomKind | None = None,
    ) -> Registry:
        """Creates a registry that uses the server's admission plugins and etcd client."""
        ...

    async def install_custom(self, definition: Object) -> None:
        """Starts serving a CRD's resource, or applies a change of the CRD."""
        ...

    def remove_custom(self, name: str) -> None:
        """Stops serving the resource of the CRD named PLURAL.GROUP."""
        ...
