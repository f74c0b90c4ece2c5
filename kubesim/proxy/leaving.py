"""Keeps the endpoint of a terminating Pod in the rules for a moment.

On a real node, SIGTERM reaches a container sooner than the change passes the EndpointSlice controller, kube-proxy's
watch and iptables-restore. So a server that exits at once loses the requests of that moment, unless a preStop hook
delays its SIGTERM. All other changes of the rules take no time here.

Upstream has no counterpart: there, each of these steps takes its own time.
"""

from collections.abc import Callable
from typing import NamedTuple

from kubesim.api.services import is_endpoint_ready
from kubesim.api.stored import Object
from kubesim.sim.loop import SimLoop, nanoseconds

REMOVAL_SECONDS = 0.3


class Leaving(NamedTuple):
    """An EndpointSlice as it was before an update, with only the endpoints that have begun to terminate."""

    endpoint_slice: Object
    until_ns: int


class LeavingEndpoints:
    """The leaving endpoints of all Services. `on_gone` is called with the key of a Service when some have left."""

    def __init__(self, loop: SimLoop, on_gone: Callable[[str], None]) -> None:
        self._loop = loop
        self._on_gone = on_gone
        self._by_service: dict[str, list[Leaving]] = {}  # The oldest first.

    def note_update(self, key: str, old: Object, new: Object) -> None:
        """Notes an update of an EndpointSlice of the Service `key`."""
        if endpoints := newly_terminating(old, new):
            self._add(key, Leaving(old | {"endpoints": endpoints}, self._loop.now_ns + nanoseconds(REMOVAL_SECONDS)))

    def copy_from(self, other: LeavingEndpoints) -> None:
        """Adds the endpoints of another feed, which leave at the same times."""
        for key, leaving in other._by_service.items():
            for each in leaving:
                self._add(key, each)

    def keys(self) -> list[str]:
        """The keys of the Services that have leaving endpoints."""
        return list(self._by_service)

    def of(self, key: str) -> list[Object]:
        """The leaving endpoints of a Service, as EndpointSlices."""
        return [each.endpoint_slice for each in self._by_service.get(key, ())]

    def seconds_left(self) -> float:
        """The time until all have left."""
        now_ns = self._loop.now_ns
        return (max((each[-1].until_ns for each in self._by_service.values()), default=now_ns) - now_ns) / 1e9

    def _add(self, key: str, leaving: Leaving) -> None:
        self._by_service.setdefault(key, []).append(leaving)
        self._loop.call_at_ns(leaving.until_ns, self._remove_oldest, key)

    def _remove_oldest(self, key: str) -> None:
        del self._by_service[key][0]
        if not self._by_service[key]:
            del self._by_service[key]
        self._on_gone(key)


def newly_terminating(old: Object, new: Object) -> list[Object]:
    """The ready endpoints of an EndpointSlice that are terminating in its next version."""
    addresses = [each.get("addresses") for each in new.get("endpoints") or () if _is_terminating(each)]
    if not addresses:
        return []
    ready = (each for each in old.get("endpoints") or () if is_endpoint_ready(each) and not _is_terminating(each))
    return [each for each in ready if each.get("addresses") in addresses]


def _is_terminating(endpoint: Object) -> bool:
    return bool((endpoint.get("conditions") or {}).get("terminating"))
