"""Adds the state of the registries to the trace, for the figure of dependencies: their images, outages and limits."""

from typing import Any

from kubesim.api.dependency_records import REGISTRY_STATE
from kubesim.runtime.registry import Registries
from kubesim.sim import NANOSECONDS_PER_SECOND, Trace


class RegistryTracer:
    """Publishes the state whenever it changes."""

    def __init__(self, trace: Trace, registries: Registries) -> None:
        self._trace = trace
        self._registries = registries
        self._published: dict[str, Any] = {}
        registries.on_request = self._publish_change
        registries.subscribe(lambda _: self._publish_change())
        trace.snapshots[REGISTRY_STATE] = self._publish_snapshot

    def _publish_snapshot(self) -> None:
        self._published = {}
        self._publish_change()

    def _publish_change(self) -> None:
        if REGISTRY_STATE not in self._trace.details or (state := self._registries.summary()) == self._published:
            return
        self._published = state
        now_ns = self._trace.now_ns()
        limits = {
            name: limit._asdict() | {"ages": [(now_ns - each) / NANOSECONDS_PER_SECOND for each in times]}
            for name, (limit, times) in state["limits"].items()
        }
        self._trace.publish(REGISTRY_STATE, **state | {"limits": limits})
