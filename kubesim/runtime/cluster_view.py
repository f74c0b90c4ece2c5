"""What a runtime may read of its cluster, for programs that are described instead of run."""

from collections.abc import Callable, Sequence
from typing import Protocol

from kubesim.api.resources import Resource
from kubesim.api.stored import Object


class ClusterView(Protocol):
    """Read access to API objects. A runtime outside a simulated cluster has none."""

    def service(self, key: str) -> Object | None:
        """The Service called "namespace/name", if it exists."""
        ...

    async def watch(self, resources: Sequence[Resource], on_object: Callable[[Object], None]) -> None:
        """Calls `on_object` with every existing, new or changed object, until it is cancelled."""
        ...
