"""The caches behind late watches, rebuilt from the recorded writes and delays, and how they differ from the store."""

import math
from collections import deque
from collections.abc import Iterator

from msgspec.structs import replace

from kubesim.api.meta import field
from kubesim.api.services import is_endpoint_ready
from kubesim.api.stored import Object
from kubesim.api.wire import DELETED
from kubesim.client.delay_tracing import DELAY_BEGAN, DELAY_ENDED
from kubesim.history.moment_order import Moment
from kubesim.history.recording.moments import Write
from kubesim.presentation.figures.cluster_state import ClusterState, PodView, View, key_of, kind_of
from kubesim.sim import Record

LATE_WATCH = "late-watch"  # In the `show` of a stop whose actor is the client, and whose first object is stale.
LATE_PODS_MAX = 3  # The difference takes the room of the others.
WRITES_MAX = 2000
DELIVERED_MAX = 3
UNSET = "(unset)"
REMOVED = "(removed)"  # An item of a list.
UID = "UID"  # The difference between two objects with the same name.
UID_CHARACTERS = 8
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
        self._deleted: deque[tuple[str, str]] = deque(maxlen=WRITES_MAX)  # The UID and the letter of each Pod.

    def observe(self, moment: Moment) -> None:
        """Processes the next moment."""
        source = moment.source
        if isinstance(source, Write):
            self._writes.append(source)
            if source.change.verb == DELETED and (letter := self._cluster.letter_of(key_of(source))):
                self._deleted.append((source.change.new.uid, letter))
        elif isinstance(source, Record) and source.event in (DELAY_BEGAN, DELAY_ENDED) and "kind" in source.fields:
            held = self._held.setdefault((source.fields["by"], source.fields["kind"]), [])
            revision = source.fields["revisions"][0]
            if source.event == DELAY_BEGAN:
                held.append(revision)
            elif revision in held:
                held.remove(revision)

    def pod_view(self, key: str, pod: Object) -> PodView:
        """A deleted Pod keeps its letter, also if a new Pod has its name."""
        view = self._cluster.pod_view(key, pod)
        return replace(view, letter=dict(self._deleted).get(pod["metadata"].get("uid"), view.letter))

    def writes_to(self, keys: tuple[str, ...]) -> list[Write]:
        """The recent writes to some objects of one kind."""
        kind = kind_of(keys[0])
        return [each for each in self._writes if each.change.kind == kind and key_of(each) in keys]

    def delivered(self, client: str, keys: tuple[str, ...], record: Record) -> list[Write]:
        """The last writes to some objects that a record delivers to a client, with those that waited behind it."""
        is_own = record.event == DELAY_ENDED and record.fields["by"] == client and "is_lost" not in record.fields
        if not is_own or record.fields.get("kind") != kind_of(keys[0]):
            return []
        end = min(self._held.get((client, kind_of(keys[0])), ()), default=math.inf)
        writes = (each for each in self.writes_to(keys) if selects(client, each.change.object))
        return [each for each in writes if record.fields["revisions"][0] <= each.change.revision < end][-DELIVERED_MAX:]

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
    stored_uid, cached_uid = (each["metadata"].get("uid", "") for each in (stored, cached))
    if stored_uid != cached_uid:
        return Difference(UID, stored_uid[:UID_CHARACTERS], cached_uid[:UID_CHARACTERS])
    new = dict(_fields_of(stored))
    old = dict(_fields_of(cached))
    for path in sorted(new | old, key=lambda each: (each[0], each[1].count("."))):
        if new.get(path) != old.get(path):
            removal = _removed_item(stored, cached, path[1])
            return removal or Difference(path[1], new.get(path, UNSET), old.get(path, UNSET))
    return None


def _removed_item(stored: object, cached: object, leaf: str, path: str = "") -> Difference | None:
    """The item that only the cache has, if a list on the way to the differing `leaf` has merely become shorter."""
    if isinstance(cached, dict):
        others = stored if isinstance(stored, dict) else {}
        parts = [(others.get(name), each, f"{path}.{name}" if path else name) for name, each in cached.items()]
    elif isinstance(cached, list) and isinstance(kept := stored or [], list):
        removed = [each for each in cached if each not in kept]
        if removed and all(each in cached for each in kept):
            return Difference(path, REMOVED, _name_item(removed[0]))
        parts = [(*pair, f"{path}[{index}]") for index, pair in enumerate(zip(kept, cached, strict=False))]
    else:
        return None
    found = (_removed_item(new, old, leaf, at) for new, old, at in parts if leaf.startswith((f"{at}.", f"{at}[")))
    return next(filter(None, found), None)


def _name_item(item: object) -> str:
    """By its kind and name, or else by its first value, such as the key of a taint."""
    if isinstance(item, dict) and "name" in item:
        return f"{item.get('kind', '')} {item['name']}".strip()
    return next((value for _, value in _leaves(item)), "{}")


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
    yield from _fields_of_status(obj.get("status"))


def _fields_of_status(status: object) -> Iterator[tuple[tuple[int, str], str]]:
    """The status of a custom object can have any shape, and so can its conditions."""
    if isinstance(status, dict) and isinstance(conditions := status.get("conditions"), list):
        others = []
        for each in conditions:
            if isinstance(each, dict) and isinstance(name := each.get("type"), str):
                yield (5 if name == "Ready" else 6, f"condition {name}"), str(each.get("status"))
            else:
                others.append(each)
        status = {**status, "conditions": others}
    yield from (((4 if path == "status.phase" else 7, path), value) for path, value in _leaves({"status": status}))


def _leaves(value: object, path: str = "") -> Iterator[tuple[str, str]]:
    if isinstance(value, dict):
        for name, each in value.items():
            yield from _leaves(each, f"{path}.{name}" if path else name)
    elif isinstance(value, list):
        for index, each in enumerate(value):
            yield from _leaves(each, f"{path}[{index}]")
    elif value is not None:
        yield path, str(value).lower() if isinstance(value, bool) else str(value)
