"""Defines a container's program as a Python class, for behaviour that data cannot express.

    import msgspec
    from kubesim.runtime import PLAUSIBLE, Behaviour, HttpAnswer, HttpRequest, Workload

    class Warming(Workload):
        behaviour = Behaviour(start_seconds=1.0)

        def is_ready(self, seconds: float) -> bool:
            return self.requests >= 100 or seconds > 60

        def answer(self, request: HttpRequest, seconds: float) -> HttpAnswer | None:
            return HttpAnswer(200, {}, f"request {self.requests}".encode())

    profile = msgspec.structs.replace(PLAUSIBLE, behaviours={"example.com/app": Warming})

One instance is created each time a container starts. Methods that are not overridden follow `behaviour`. Do not use
real clocks or other sources of randomness: `seconds` is the time since the start, and `chance` is a seeded
generator.
"""

from random import Random
from typing import TYPE_CHECKING, ClassVar

from kubesim.containers.behaviour import Behaviour

if TYPE_CHECKING:
    from kubesim.containers.container import Container
    from kubesim.containers.http_message import HttpAnswer, HttpRequest


class Workload:
    """The program of one container instance. Override the methods that you need."""

    behaviour: ClassVar[Behaviour] = Behaviour()

    def __init__(self, container: Container, chance: Random) -> None:
        self.container = container
        self.chance = chance

    @property
    def attempt(self) -> int:
        """The restart count; 0 for the first instance."""
        return self.container.attempt

    @property
    def requests(self) -> int:
        """The number of requests served so far."""
        return self.container.requests

    def is_ready(self, seconds: float) -> bool:
        """Whether startup and readiness probes succeed."""
        return seconds >= self.behaviour.ready_after_seconds

    def is_alive(self, seconds: float) -> bool:
        """Whether liveness probes succeed."""
        ends = self.behaviour.live_for_seconds
        return ends is None or seconds < ends

    def usage(self, seconds: float) -> tuple[int, int]:
        """Millicores and bytes of memory, capped at the limits. Only `behaviour` can exceed the memory limit."""
        return self.behaviour.usage_at(seconds)

    def answer(self, _request: HttpRequest, _seconds: float) -> HttpAnswer | None:
        """The response to a request; None uses the response of the behaviour or the image."""
        return None
