"""Detects components that undo each other's writes, and slows them down to the rate of a real client.

A real client is rate-limited, so such a loop takes time. Simulated requests take none, and a loop would stop the clock.
So the writes of a loop wait even if its client has no rate limit, like a user's operator or any client with
`rate_limits=False`. There are two kinds of loop:

* Replacement: an object fails or is deleted by another component right after its creation, and so is its replacement.
  The subject of the loop is the creation of that resource for that owner.
* Rewriting: one client writes one object again and again, far more often than the changes to other objects explain.
  The subject of the loop is that object.
"""

from collections.abc import Hashable
from typing import NamedTuple

from kubesim.api.stored import Object
from kubesim.api.wire import Request, Response
from kubesim.client.rate_limit import TokenBucket
from kubesim.sim import NANOSECONDS_PER_SECOND, Clock

# Half of a controller's limit of 20 and 30: each round also costs it a status update or a deletion.
ROUNDS_PER_SECOND = 10
ROUNDS_BURST = 15
WINDOW_NS = NANOSECONDS_PER_SECOND  # Writes are counted per window, and an object is short-lived if it ends within one.
LOOP_EXPIRY_NS = 5 * NANOSECONDS_PER_SECOND
REWRITES_MAX = 50  # Above the 40 at which kubesim.testing reports an operator's hot loop.
WRITES_PER_OBJECT_MAX = 30  # A Pod's whole life, with the status updates of its owners, stays below this.

ObjectKey = tuple[str, str, str]  # Resource, namespace, name.


class Creation(NamedTuple):
    """Who created an object, when, and for which subject."""

    client: str
    time_ns: int
    subject: Hashable
    is_replacement: bool


class ClientLoops:
    """The loops of one client, which share one token bucket."""

    def __init__(self, clock: Clock) -> None:
        self.bucket = TokenBucket(clock, ROUNDS_PER_SECOND, ROUNDS_BURST)
        self.suspected: set[Hashable] = set()  # Subjects that have had a short-lived object.
        self.confirmed: set[Hashable] = set()
        self.active_ns = clock.now_ns()


class LoopDetector:
    """Observes the writes of all clients of one cluster. A client is identified by its user agent."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._loops: dict[str, ClientLoops] = {}
        self._creations: dict[ObjectKey, Creation] = {}
        # The counts of the current window.
        self._window_end_ns = 0
        self._writes: dict[ObjectKey, dict[str, int]] = {}  # By object and client.
        self._component_writes = 0
        self._user_writes = 0
        self._short_lived = 0

    def delay_seconds(self, request: Request) -> float:
        """How long a component's write has to wait; 0 unless it is part of a loop."""
        loops = self._loops.get(request.user_agent)
        if loops is None or loops.confirmed.isdisjoint(subjects_of(request)):
            return 0.0
        seconds = loops.bucket.take()
        if seconds > 0:
            loops.active_ns = self._clock.now_ns() + round(seconds * NANOSECONDS_PER_SECOND)
        return seconds

    def observe(self, request: Request, response: Response, *, by_component: bool) -> None:
        """Records a successful write."""
        now_ns = self._clock.now_ns()
        if now_ns >= self._window_end_ns:
            self._start_window(now_ns)
        if not by_component:
            self._user_writes += 1
            return
        stored = response.stored
        name = request.name or (stored.name if stored is not None else "")
        key = (request.resource.plural, request.namespace, name)
        if request.verb == "create" and not request.subresource:
            self._record_creation(key, request, now_ns)
        elif key in self._creations and ends_object(request, response):
            self._record_end(self._creations.pop(key), request, now_ns)
        self._count_write(key, request.user_agent)

    def _record_creation(self, key: ObjectKey, request: Request, now_ns: int) -> None:
        subject = creation_subject(request)
        loops = self._loops.get(request.user_agent)
        is_replacement = loops is not None and subject in loops.suspected
        self._creations[key] = Creation(request.user_agent, now_ns, subject, is_replacement)

    def _record_end(self, creation: Creation, request: Request, now_ns: int) -> None:
        if now_ns - creation.time_ns > WINDOW_NS:
            return
        self._short_lived += 1
        if request.user_agent == creation.client:
            return  # A scale-down, not a conflict between two components.
        loops = self._renew_loops(creation.client)
        loops.suspected.add(creation.subject)
        if creation.is_replacement:
            loops.confirmed.add(creation.subject)

    def _count_write(self, key: ObjectKey, client: str) -> None:
        self._component_writes += 1
        by_client = self._writes.setdefault(key, {})
        count = by_client[client] = by_client.get(client, 0) + 1
        if count <= REWRITES_MAX:
            return
        # The status of a large ReplicaSet is also written often, but then many other objects change too.
        changes = len(self._writes) - self._short_lived + self._user_writes
        if self._component_writes > WRITES_PER_OBJECT_MAX * changes:
            self._renew_loops(client).confirmed.add(key)

    def _renew_loops(self, client: str) -> ClientLoops:
        if client not in self._loops:
            self._loops[client] = ClientLoops(self._clock)
        loops = self._loops[client]
        loops.active_ns = max(loops.active_ns, self._clock.now_ns())
        return loops

    def _start_window(self, now_ns: int) -> None:
        self._window_end_ns = now_ns + WINDOW_NS
        self._writes.clear()
        self._component_writes = 0
        self._user_writes = 0
        self._short_lived = 0
        self._creations = {key: each for key, each in self._creations.items() if now_ns - each.time_ns <= WINDOW_NS}
        self._loops = {name: each for name, each in self._loops.items() if now_ns - each.active_ns <= LOOP_EXPIRY_NS}


def subjects_of(request: Request) -> tuple[Hashable, ...]:
    """The subjects of the loops that a write could be part of."""
    if request.verb == "create" and not request.subresource:
        name = metadata_of(request).get("name", "")
        return (request.resource.plural, request.namespace, name), creation_subject(request)
    return ((request.resource.plural, request.namespace, request.name),)


def creation_subject(request: Request) -> Hashable:
    """What a new object has in common with its replacements: resource, namespace and owners."""
    owners = metadata_of(request).get("ownerReferences") or ()
    return request.resource.plural, request.namespace, tuple([owner.get("uid") for owner in owners])


def metadata_of(request: Request) -> Object:
    """The metadata of the object to create."""
    return request.body.get("metadata") or {}


def ends_object(request: Request, response: Response) -> bool:
    """Whether a write deletes or evicts an object, or reports that it has failed."""
    if request.verb == "delete" or request.subresource == "eviction":
        return True
    status = response.stored.object.get("status") if response.stored is not None else None
    return isinstance(status, dict) and status.get("phase") == "Failed"
