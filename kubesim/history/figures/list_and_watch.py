"""The figure of list and watch: the stored Pods, a client's cache of them, and the API server's recent changes."""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from http import HTTPStatus
from typing import Any

from typing_extensions import override

from kubesim.api.stored import Object
from kubesim.api.wire import BOOKMARK
from kubesim.client.reflector_tracing import LIST, WATCH, WATCH_ENDED, WATCH_EVENT
from kubesim.history.figures.client_cache import CONTROLLER_MANAGER, ClientCache
from kubesim.history.figures.cluster_state import ClusterState, PodView, View, key_of
from kubesim.history.figures.figure import Figure, Focus, Message, Places
from kubesim.history.figures.node_views import describe_pods
from kubesim.history.moment_order import Moment
from kubesim.history.narration.events import Line
from kubesim.history.picture.entries import is_of_system
from kubesim.history.recording.moments import Write
from kubesim.plurals import pluralize
from kubesim.sim import Record

PODS_MAX = 6
CHANGES_MAX = 8
LETTERS_MAX = 4  # In the label of a list.
SCHEDULER = "scheduler"
CLIENTS = {CONTROLLER_MANAGER: "Controller manager", SCHEDULER: "Scheduler"}


class Slot(View, frozen=True):
    """A Pod as it is stored and as it is cached."""

    stored: PodView | None
    cached: PodView | None
    is_stale: bool


class HistoryEntry(View, frozen=True):
    """One change of a Pod."""

    revision: int
    type: str
    pod: PodView


class ListAndWatch(View, frozen=True):
    """The state of the figure. The counts include the Pods without a slot."""

    client: str
    is_running: bool
    watch: str  # See `ClientCache.watch`; also `partitioned`.
    slots: list[Slot | None]
    stored_count: int
    cached_count: int
    revision: int | None
    cache_revision: int | None
    changes: list[HistoryEntry]


class ListAndWatchFigure(Figure):
    """Shows the Pod cache of the controller manager, or of the scheduler if the latest of their faults named it."""

    name = "list-and-watch"
    events = (LIST, WATCH, WATCH_EVENT, WATCH_ENDED)
    marks = ("server", "cache", "watch", "history")

    def __init__(self, cluster: ClusterState) -> None:
        super().__init__(cluster)
        self._caches = {client: ClientCache(cluster, client, "Pod") for client in CLIENTS}
        self._client = CONTROLLER_MANAGER
        self._places = Places(PODS_MAX)
        self._changes: deque[HistoryEntry] = deque(maxlen=CHANGES_MAX)

    @property
    def _cache(self) -> ClientCache:
        return self._caches[self._client]

    @override
    def observe(self, moment: Moment) -> None:
        for cache in self._caches.values():
            cache.observe(moment)
        source = moment.source
        if isinstance(source, Line) and source.verb:
            self._client = next((end for end in (source.target, source.peer) if end in CLIENTS), self._client)
        elif isinstance(source, Write) and source.change.kind == "Pod" and not is_of_system(key := key_of(source)):
            change = source.change
            if not change.initial:
                self._changes.append(
                    HistoryEntry(change.revision, change.verb, self.cluster.pod_view(key, change.object))
                )

    @override
    def messages(self, moment: Moment, focus: Focus) -> Sequence[Message]:
        record, cache = moment.source, self._cache
        if not isinstance(record, Record) or not cache.is_own(record):
            return ()
        fields = record.fields
        if record.event == LIST:
            letters = sorted(map(self.cluster.letter_of, cache.objects))
            items = ", ".join(letters) if 0 < len(letters) <= LETTERS_MAX else pluralize(len(letters), "Pod")
            response = Message("response", "response", f"{items} at {fields['revision']}")
            return Message("request", "request", "list Pods"), response
        if record.event == WATCH:
            return (Message("request", "request", f"watch Pods from {fields['revision']}"),)
        if record.event == WATCH_ENDED and fields["code"] == HTTPStatus.GONE:
            return (Message("response", "error", "410 Gone"),)
        if record.event == WATCH_EVENT and (fields["type"] == BOOKMARK or not is_of_system(cache.key)):
            event = f"{fields['type']} {self.cluster.letter_of(cache.key)}".strip()
            return (Message("event", "watch", f"{event}, {fields['revision']}"),)
        return ()

    @override
    def is_routine(self, moment: Moment) -> bool:
        """The page does not pause for the changes from before the client's first list."""
        return isinstance(moment.source, Write) and not self._cache.is_synced

    def _stale_pods(self) -> list[str]:
        """Returns the Pods that the cache lacks, has in another version, or still has after their deletion."""
        cached = self._cache.objects
        selected = {key: pod for key, pod in self.cluster.all("Pod").items() if self._is_selected(pod)}
        keys = selected | cached if self._cache.is_synced else {}
        return [key for key in keys if selected.get(key) != cached.get(key)]

    def _is_selected(self, pod: Object) -> bool:
        return self._client != SCHEDULER or (pod.get("status") or {}).get("phase") not in ("Succeeded", "Failed")

    @override
    def state(self, focus: Focus) -> ListAndWatch:
        cluster, cache = self.cluster, self._cache
        stored, stale = cluster.all("Pod"), self._stale_pods()

        def slot(key: str) -> Slot:
            views = (cluster.pod_view(key, side[key]) if key in side else None for side in (stored, cache.objects))
            return Slot(next(views), next(views), key in stale)

        places = self._places.assign(list(stored | cache.objects), [*focus.objects, *stale])
        is_partitioned = cache.watch == "open" and cluster.is_partitioned(self._client, "apiserver")
        return ListAndWatch(
            CLIENTS[self._client],
            cache.is_running,
            "partitioned" if is_partitioned else cache.watch,
            [slot(key) if key else None for key in places],
            len(stored),
            len(cache.objects),
            max(cache.revision or 0, self._changes[-1].revision if self._changes else 0) or None,
            cache.revision,
            list(self._changes),
        )

    @override
    def highlighted(self, focus: Focus) -> Sequence[str]:
        return (
            (focus.mark,) if focus.mark else [key for key in focus.objects if self.cluster.letter_of(key)] or ("cache",)
        )

    @override
    def values(self, focus: Focus) -> dict[str, Any]:
        state = self.state(focus)
        return {
            "stored_pods": list(self.cluster.all("Pod")),
            "cached_pods": list(self._cache.objects),
            "stale_pods": self._stale_pods(),
            "stored_version": state.revision,
            "cache_version": state.cache_revision,
        }

    @override
    def describe(self, focus: Focus) -> str:
        state = self.state(focus)
        slots = list(filter(None, state.slots))

        def contents(views: Sequence[PodView | None], count: int, revision: int | None) -> str:
            pods = describe_pods(views, count - sum(map(bool, views)))
            return f"{pods} at resourceVersion {revision}" if revision else pods

        stored = contents([each.stored for each in slots], state.stored_count, state.revision)
        cached = contents([each.cached for each in slots], state.cached_count, state.cache_revision)
        client = state.client.lower()
        if not state.is_running:
            return f"The API server stores {stored}. The {client} is stopped."
        sentences = [f"The API server stores {stored}.", f"The {client} has cached {cached}."]
        sentences.append(f"Its watch is {state.watch}." if state.watch else "It has no watch.")
        if stale := self._stale_pods():
            sentences.append(f"The cache is out of date for {pluralize(len(stale), 'Pod')}.")
        return " ".join(sentences)
