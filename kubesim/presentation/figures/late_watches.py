"""The caches behind late watches, rebuilt from the recorded writes and delays, and how they differ from the store."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator

from kubesim.api.meta import field
from kubesim.api.services import is_endpoint_ready
from kubesim.api.stored import Object
from kubesim.client.delay_tracing import DELAY_BEGAN, DELAY_ENDED
from kubesim.history.moment_order import Moment
from kubesim.history.recording.moments import Write
from kubesim.presentation.figures.cluster_state import ClusterState, View, key_of, kind_of
from kubesim.sim import Record

LATE_WATCH = "late-watch"  # In the `show` of a stop whose actor is the client, and whose first object is stale.
LATE_PODS_MAX = 3  # The difference takes the room of the others.
WRITES_MAX = 2000
UNSET = "(unset)"
BOOKKEEPING = ("resourceVersion", "generation", "managedFields", "kubectl.kubernetes.io/last-applied-configuration")


class Difference(View, frozen=True):
    """One field of an object, as it is stored and as it is cached."""

    name: str
    stored: str
    cached: str


class LateWatches:
    """Needs each `delay_began` before the write that it holds back."""

    def __init__(self, cluster: ClusterState) -> None:
        self._cluster = cluster
        self._held: dict[tuple[str, str], list[int]] = {}  # The revisions, by client and kind.
        self._writes: deque[Write] = deque(maxlen=WRITES_MAX)

    def observe(self, moment: Moment) -> None:
        """Processes the next moment."""
        source = moment.source
        if isinstance(source, Write):
            self._writes.append(source)
        elif isinstance(source, Record) and source.event in (DELAY_BEGAN, DELAY_ENDED) and "kind" in source.fields:
            held = self._held.setdefault((source.fields["by"], source.fields["kind"]), [])
            revision = source.fields["revisions"][0]
            if source.event == DELAY_BEGAN:
                held.append(revision)
            elif revision in held:
                held.remove(revision)

    def writes_to(self, keys: tuple[str, ...]) -> list[Write]:
        """The recent writes to some objects of one kind."""
        kind = kind_of(keys[0])
        return [each for each in self._writes if each.change.kind == kind and key_of(each) in keys]

    def delivered(self, client: str, keys: tuple[str, ...], record: Record) -> list[Write]:
        """The write to one of some objects that a record delivers to a client."""
        is_own = record.event == DELAY_ENDED and record.fields["by"] == client
        revisions = record.fields.get("revisions", [])[:1] if is_own else []
        return [each for each in self.writes_to(keys) if each.change.revision in revisions] if revisions else []

    def missed(self, client: str, keys: tuple[str, ...]) -> list[Write]:
        """The writes to some objects of one kind that a client has not received."""
        held = self._held.get((client, kind_of(keys[0])))
        writes = (each for each in self.writes_to(keys) if selects(client, each.change.object))
        return [each for each in writes if each.change.revision >= min(held)] if held else []

    def cached(self, client: str, key: str) -> Object | None:
        """The version of an object that a client has received last."""
        if missed := self.missed(client, (key,)):
            return cached_before(client, missed[0])
        stored = self._cluster.get(key)
        return stored if stored and selects(client, stored) else None


def selects(client: str, obj: Object) -> bool:
    """Whether a client's watch can have an object. A kubelet watches only the Pods that are bound to its node."""
    program, _, node = client.partition("/")
    return program != "kubelet" or obj.get("kind") != "Pod" or field(obj, "spec.nodeName") == node


def cached_before(client: str, write: Write) -> Object | None:
    """What a client has of an object until it receives a write."""
    old = write.change.old
    return old.object if old and selects(client, old.object) else None


def difference_of(stored: Object, cached: Object) -> Difference | None:
    """The most telling field in which two versions of an object differ."""
    new = dict(_fields_of(stored))
    old = dict(_fields_of(cached))
    for path in sorted(new | old, key=lambda each: (each[0], each[1].count("."))):
        if new.get(path) != old.get(path):
            return Difference(path[1], new.get(path, UNSET), old.get(path, UNSET))
    return None


def _fields_of(obj: Object) -> Iterator[tuple[tuple[int, str], str]]:
    """Yields each value with its rank and its path. What a user sets comes before the status."""
    metadata = {name: value for name, value in obj["metadata"].items() if name not in BOOKKEEPING}
    if "deletionTimestamp" in metadata:
        yield (0, "deletionTimestamp"), "set"
    if obj["kind"] == "EndpointSlice":
        ready = sorted(each["addresses"][0] for each in obj.get("endpoints") or () if is_endpoint_ready(each))
        yield (0, "ready endpoints"), ", ".join(ready) or "none"
    settings = {name: value for name, value in obj.items() if name not in ("metadata", "status")}
    yield from (((1, path), value) for path, value in _leaves(settings))
    for name in ("labels", "annotations"):
        entries = (metadata.pop(name, None) or {}).items()
        yield from (((2, f"{name[:-1]} {key}"), value) for key, value in entries if key not in BOOKKEEPING)
    yield from (((3, path), value) for path, value in _leaves({"metadata": metadata}))
    status = {name: value for name, value in (obj.get("status") or {}).items() if name != "conditions"}
    yield from (((4 if path == "status.phase" else 7, path), value) for path, value in _leaves({"status": status}))
    for condition in field(obj, "status.conditions") or ():
        name = condition.get("type")
        yield (5 if name == "Ready" else 6, f"condition {name}"), str(condition.get("status"))


def _leaves(value: object, path: str = "") -> Iterator[tuple[str, str]]:
    if isinstance(value, dict):
        for name, each in value.items():
            yield from _leaves(each, f"{path}.{name}" if path else name)
    elif isinstance(value, list):
        for index, each in enumerate(value):
            yield from _leaves(each, f"{path}[{index}]")
    elif value is not None:
        yield path, str(value).lower() if isinstance(value, bool) else str(value)
