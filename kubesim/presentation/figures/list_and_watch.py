"""The figure of list and watch: the stored Pods, a client's cache of them, and the API server's recent changes."""

from collections import deque
from collections.abc import Mapping, Sequence
from http import HTTPStatus
from typing import Any, override

from msgspec.structs import replace

from kubesim.api.stored import Object
from kubesim.api.wire import BOOKMARK, DELETED
from kubesim.apiserver.kubectl_tracer import KUBECTL
from kubesim.apiserver.request_progress import REQUEST
from kubesim.client.delay_tracing import DELAY_BEGAN, DELAY_ENDED
from kubesim.client.reflector_tracing import LIST, WATCH, WATCH_ENDED, WATCH_EVENT
from kubesim.history.moment_order import Moment
from kubesim.history.narration.events import Line
from kubesim.history.recording.moments import Write
from kubesim.phrases import join_names, pluralize
from kubesim.presentation.figures.client_cache import CONTROLLER_MANAGER, ClientCache, KubectlCache
from kubesim.presentation.figures.cluster_state import ClusterState, PodView, View, key_of, kind_of
from kubesim.presentation.figures.figure import Figure, Focus, Message, Places
from kubesim.presentation.figures.late_watches import LATE_WATCH, Difference, LateWatches, difference_of, selects
from kubesim.presentation.figures.node_views import describe_pods
from kubesim.presentation.figures.targets import PANELS
from kubesim.presentation.picture.entries import is_of_system, short
from kubesim.presentation.picture.etcd import RESTORED, SAVED
from kubesim.sim import Record

PODS_MAX = 6
CHANGES_MAX = 8
LETTERS_MAX = 4  # In the label of a list.
RECORD_DELAY_SECONDS = 1.0  # If no watch event follows a change within this time, the recording has none.
SCHEDULER = "scheduler"
CLIENTS = {CONTROLLER_MANAGER: "Controller manager", SCHEDULER: "Scheduler"}


class Slot(View, frozen=True):
    """A Pod as it is stored and as it is cached."""

    stored: PodView | None
    cached: PodView | None
    is_stale: bool


class ObjectSlot(View, frozen=True):
    """An object of another kind, which a late watch delivers."""

    kind: str
    name: str
    is_stored: bool
    is_cached: bool
    is_stale: bool


class HistoryEntry(View, frozen=True):
    """One change of a Pod, or of the object of an `ObjectSlot`."""

    revision: int
    type: str
    pod: PodView | None


class Snapshot(View, frozen=True):
    """The snapshot of etcd that was saved or restored last."""

    revision: int
    pods: list[PodView]  # Empty if there is no room for all.
    lost_up_to: int = 0  # etcd's revision before the restore.
    bumped_to: int = 0
    missed_write: int = 0  # The revision of kubectl's latest write since then, if the cache is ahead of it.


class ListAndWatch(View, frozen=True):
    """The state of the figure. The counts include the Pods without a slot."""

    client: str
    is_running: bool
    watch: str  # See `ClientCache.watch`; also `partitioned`, `late`, or `closed` for kubectl.
    slots: list[Slot | None]
    stored_count: int
    cached_count: int
    revision: int | None
    cache_revision: int | None
    changes: list[HistoryEntry]
    is_informer: bool = True  # False for kubectl, which has no cache.
    is_recorded: bool = True  # False for a real cluster, where the cache and the watch are unknown.
    snapshot: Snapshot | None = None
    is_list_known: bool = True  # False if kubectl's watch continues a list from before the figure was opened.
    begins_at_opening: bool = False  # Whether `changes` starts when a page opened the figure.
    other: ObjectSlot | None = None  # It replaces the Pods.
    difference: Difference | None = None  # Of the first object, if a late watch has left it stale.


class ListAndWatchFigure(Figure):
    """Shows the Pod cache of the controller manager, or of the scheduler if the latest of their faults named it.

    In a running cluster, it changes to kubectl when a user lists or watches Pods. With LATE_WATCH, it shows a few
    objects of any kind in the cache of any client.
    """

    name = "list-and-watch"
    events = (LIST, WATCH, WATCH_EVENT, WATCH_ENDED, SAVED, RESTORED, DELAY_BEGAN, DELAY_ENDED)
    marks = ("server", "cache", "watch", "history")
    panels = (*PANELS, "snapshot")

    def __init__(self, cluster: ClusterState) -> None:
        super().__init__(cluster)
        self._caches = {client: ClientCache(cluster, client, "Pod") for client in CLIENTS}
        self._kubectl = self._caches[KUBECTL] = KubectlCache(cluster)
        self._late = LateWatches(cluster)
        self._client = CONTROLLER_MANAGER
        self._has_records = False
        self._first_change_seconds: float | None = None
        self._revision = 0  # The latest one that the API server is known to have.
        self._is_new_request = False  # Whether the last moment was a request with which kubectl starts afresh.
        self._is_resumed = False  # Whether kubectl's latest watch has started from a resourceVersion.
        self._places = Places(PODS_MAX)
        self._changes: deque[HistoryEntry] = deque(maxlen=CHANGES_MAX)
        self._snapshots: dict[int, dict[str, Object]] = {}  # The Pods in each snapshot of etcd, by its revision.
        # The stored Pods since a restore. The recording's writes come from a watch, so they do not include it.
        self._restored: dict[str, Object] | None = None
        self._snapshot: Snapshot | None = None

    @property
    def _cache(self) -> ClientCache:
        return self._caches[self._client]

    @override
    def observe(self, moment: Moment) -> None:
        source = moment.source
        self._is_new_request = False
        self._late.observe(moment)
        for cache in self._caches.values():
            cache.observe(moment)
        if isinstance(source, Record) and source.event in (SAVED, RESTORED):
            self._follow_snapshot(source)
        elif isinstance(source, Record) and source.event == REQUEST:
            self._follow_request(source.fields)
        elif isinstance(source, Record) and source.event in (LIST, WATCH, WATCH_EVENT, WATCH_ENDED):
            self._has_records = True
            if self._restored is not None and source.event == LIST and self._cache.is_own(source):
                self._revision = max(self._revision, source.fields["revision"])
            if self._kubectl.is_own(source):
                self._follow_kubectl(source)
        elif isinstance(source, Line) and source.verb:
            self._client = next((end for end in (source.target, source.peer) if end in CLIENTS), self._client)
        elif isinstance(source, Write) and source.change.kind == "Pod" and not is_of_system(key := key_of(source)):
            self._follow_pod(key, source, moment.seconds)

    def _follow_kubectl(self, record: Record) -> None:
        revision = record.fields["revision"] if record.event != WATCH_ENDED else 0
        if record.event in (LIST, WATCH):
            self._is_new_request = record.event == LIST or self._client != KUBECTL
            self._is_resumed = record.event == WATCH and bool(revision)
            is_drawn = not is_of_system(f"Pod {self._kubectl.namespace}/")
            self._client = KUBECTL if is_drawn else CONTROLLER_MANAGER
            self._revision = max(self._revision, revision if record.event == LIST else 0)
        elif record.event == WATCH_EVENT and self._is_resumed:
            self._add_earlier_change(self._kubectl.key, revision, record.fields["type"])

    def _add_earlier_change(self, key: str, revision: int, verb: str) -> None:
        """A watch event can reveal a change from before the figure was opened."""
        pod = self._kubectl.version_at(revision)
        is_listed = any(each.revision == revision for each in self._changes)
        if pod is None or verb == BOOKMARK or is_listed or is_of_system(key):
            return
        changes = [*self._changes, HistoryEntry(revision, verb, self.cluster.pod_view(key, pod))]
        self._changes = deque(sorted(changes, key=lambda each: each.revision), maxlen=CHANGES_MAX)

    def _follow_pod(self, key: str, write: Write, now: float) -> None:
        change = write.change
        if self._restored is not None:
            if change.verb != DELETED:
                self._restored[key] = change.object
            elif self._restored.pop(key, None) is None:
                return  # The restore has already removed it.
        self._revision = max(self._revision, change.revision)
        if not change.initial:
            if self._first_change_seconds is None:
                self._first_change_seconds = now
            self._changes.append(HistoryEntry(change.revision, change.verb, self.cluster.pod_view(key, change.object)))

    def _follow_snapshot(self, record: Record) -> None:
        revision = record.fields["revision"]
        if record.event == SAVED:
            self._snapshots[revision] = dict(self._stored_pods())
            self._snapshot = self._snapshot_at(revision)
            self._revision = max(self._revision, revision)
        elif (pods := self._snapshots.get(revision - record.fields["bump"])) is not None:
            self._restored = dict(pods)
            self._revision = revision
            self._changes.clear()
            bump = record.fields["bump"]
            before = record.fields.get("before", 0)
            saved = self._snapshot_at(revision - bump)
            self._snapshot = replace(saved, lost_up_to=before, bumped_to=revision if bump else 0)

    def _snapshot_at(self, revision: int) -> Snapshot:
        pods = self._snapshots[revision]
        return Snapshot(revision, [self.cluster.pod_view(*each) for each in pods.items() if len(pods) <= PODS_MAX])

    def _follow_request(self, fields: Mapping[str, Any]) -> None:
        if self._snapshot and self._snapshot.lost_up_to and fields.get("by") == KUBECTL and "writes" in fields:
            revision = fields["writes"][-1][0]
            is_missed = self._revision < revision < (self._cache.revision or 0)
            self._snapshot = replace(self._snapshot, missed_write=revision if is_missed else 0)

    def _stored_pods(self) -> Mapping[str, Object]:
        return self.cluster.all("Pod") if self._restored is None else self._restored

    @override
    def messages(self, moment: Moment, focus: Focus) -> Sequence[Message]:
        record = moment.source
        cache = self._cache
        if LATE_WATCH in focus.shown:
            writes = self._late.delivered(focus.actor, focus.objects, record) if isinstance(record, Record) else ()
            return list(map(self._late_message, writes))
        if not isinstance(record, Record) or not cache.is_own(record):
            return ()
        fields = record.fields
        if record.event == LIST:
            letters = sorted(map(self.cluster.letter_of, cache.objects))
            items = ", ".join(letters) if 0 < len(letters) <= LETTERS_MAX else pluralize(len(letters), "Pod")
            response = Message("response", "response", f"{items} at {fields['revision']}")
            return Message("request", "request", "list Pods"), response
        if record.event == WATCH:
            start = f" from {fields['revision']}" if fields["revision"] else ""
            return (Message("request", "request", f"watch Pods{start}"),)
        if record.event == WATCH_ENDED and fields["code"] == HTTPStatus.GONE:
            return (Message("response", "error", "410 Gone"),)
        if record.event == WATCH_EVENT and (fields["type"] == BOOKMARK or not is_of_system(cache.key)):
            return (self._event_message(fields["type"], self.cluster.letter_of(cache.key), fields["revision"]),)
        return ()

    def _late_message(self, write: Write) -> Message:
        change = write.change
        letter = self._late.pod_view(key_of(write), change.object).letter if change.kind == "Pod" else ""
        return self._event_message(change.verb, letter, change.revision)

    def _event_message(self, type_: str, letter: str, revision: int) -> Message:
        event = f"{type_} {letter}".strip()
        return Message("event", "watch", f"{event}, {revision}")

    @override
    def state_before_messages(self, focus: Focus) -> ListAndWatch | None:
        """kubectl has received nothing while its first request travels."""
        if not self._is_new_request:
            return None
        state = self.state(focus)
        slots = [Slot(each.stored, None, is_stale=False) if each else None for each in state.slots]
        return replace(state, watch="", slots=slots, cached_count=0, cache_revision=None)

    @override
    def is_routine(self, moment: Moment) -> bool:
        """The page does not pause for the changes from before the client's first list."""
        return isinstance(moment.source, Write) and not self._cache.is_synced

    def _is_recorded(self) -> bool:
        """Whether the cache is known: its watch events are recorded, or it cannot have received any."""
        first = self._first_change_seconds
        if self._has_records or first is None or not self._cache.is_running:
            return True
        return self.cluster.now < first + RECORD_DELAY_SECONDS

    def _is_list_known(self) -> bool:
        return self._client != KUBECTL or self._kubectl.is_known

    def _cached_pods(self) -> dict[str, Object]:
        return self._cache.objects if self._is_recorded() and self._is_list_known() else {}

    def _stale_pods(self) -> list[str]:
        """Returns the Pods that the cache lacks, has in another version, or still has after their deletion."""
        cached = self._cache.objects
        selected = {key: pod for key, pod in self._stored_pods().items() if self._cache.selects(pod)}
        keys = selected | cached if self._cache.is_synced and self._has_records else {}
        return [key for key in keys if selected.get(key) != cached.get(key)]

    @override
    def state(self, focus: Focus) -> ListAndWatch:
        if LATE_WATCH in focus.shown:
            return self._state_of_late_watch(focus.actor, focus.objects)
        cluster = self.cluster
        cache = self._cache
        stored = self._stored_pods()
        cached = self._cached_pods()
        stale = self._stale_pods()
        is_recorded = self._is_recorded()
        is_informer = self._client != KUBECTL
        watch = cache.watch if is_recorded else ""

        def slot(key: str) -> Slot:
            views = (cluster.pod_view(key, side[key]) if key in side else None for side in (stored, cached))
            return Slot(next(views), next(views), key in stale)

        places = self._places.assign(list({**stored, **cached}), [*focus.objects, *stale])
        is_partitioned = watch == "open" and cluster.is_partitioned(self._client, "apiserver")
        return ListAndWatch(
            CLIENTS.get(self._client, KUBECTL),
            cache.is_running,
            "partitioned" if is_partitioned else watch,
            [slot(key) if key else None for key in places],
            len(stored),
            len(cached),
            max((cache.revision or 0) if is_informer and self._restored is None else 0, self._revision) or None,
            cache.revision if is_recorded else None,
            list(self._changes),
            is_informer,
            is_recorded,
            self._snapshot if "snapshot" in focus.shown else None,
            self._is_list_known(),
            focus.is_live and self._restored is None,
        )

    def _state_of_late_watch(self, client: str, keys: tuple[str, ...]) -> ListAndWatch:
        """Its counts and resourceVersions are those of these objects, because the watch may select only a few."""
        cluster = self.cluster
        stored = {key: obj for key in keys if (obj := cluster.get(key))}
        cached = {key: obj for key in keys if (obj := self._late.cached(client, key))}
        writes = self._late.writes_to(keys)
        missed = self._late.missed(client, keys)
        received = [each for each in writes if selects(client, each.change.object) and each not in missed]
        stale = list(map(key_of, missed))
        first = keys[0]
        is_pod = kind_of(first) == "Pod"

        def view(key: str, obj: Object | None) -> PodView | None:
            return self._late.pod_view(key, obj) if obj and is_pod else None

        pods = sorted(keys, key=lambda key: (key != first, key)) if is_pod else []
        changes = [each for each in writes if not each.change.initial][-CHANGES_MAX:]
        return ListAndWatch(
            CLIENTS.get(client, client),
            is_running=True,
            watch="late" if missed else "open",
            slots=[Slot(view(key, stored.get(key)), view(key, cached.get(key)), key in stale) for key in pods],
            stored_count=len(stored),
            cached_count=len(cached),
            revision=max((each.change.revision for each in writes), default=None),
            cache_revision=max((each.change.revision for each in received), default=None),
            changes=[
                HistoryEntry(each.change.revision, each.change.verb, view(key_of(each), each.change.object))
                for each in changes
            ],
            other=None
            if is_pod
            else ObjectSlot(kind_of(first), short(first), first in stored, first in cached, bool(stale)),
            difference=difference_of(stored[first], cached[first]) if first in stored and first in cached else None,
        )

    def _describe_late_watch(self, focus: Focus) -> str:
        missed = dict.fromkeys(map(key_of, self._late.missed(focus.actor, focus.objects)))
        names = join_names(
            f"{kind_of(key)} {self.cluster.letter_of(key) or short(key)}" for key in missed or focus.objects
        )
        return f"The cache of {focus.actor} is {'out of date' if missed else 'up to date'} for {names}."

    @override
    def highlighted(self, focus: Focus) -> Sequence[str]:
        if LATE_WATCH in focus.shown:
            return ("cache",)
        return (
            (focus.mark,) if focus.mark else [key for key in focus.objects if self.cluster.letter_of(key)] or ("cache",)
        )

    @override
    def values(self, focus: Focus) -> dict[str, Any]:
        state = self.state(focus)
        return {
            "stored_pods": list(self._stored_pods()),
            "cached_pods": list(self._cached_pods()),
            "stale_pods": self._stale_pods(),
            "stored_version": state.revision,
            "cache_version": state.cache_revision,
        }

    @override
    def describe(self, state: ListAndWatch, focus: Focus) -> str:
        if LATE_WATCH in focus.shown:
            return self._describe_late_watch(focus)
        slots = list(filter(None, state.slots))

        def contents(views: Sequence[PodView | None], count: int, revision: int | None) -> str:
            pods = describe_pods(views, count - sum(map(bool, views)))
            return f"{pods} at resourceVersion {revision}" if revision else pods

        stored = contents([each.stored for each in slots], state.stored_count, state.revision)
        cached = contents([each.cached for each in slots], state.cached_count, state.cache_revision)
        if state.snapshot:
            stored += f". A snapshot has resourceVersion {state.snapshot.revision}"
        client = state.client.lower()
        if not state.is_running:
            return f"The API server stores {stored}. The {client} is stopped."
        if not state.is_recorded:
            return f"The API server stores {stored}. The cache of the {client} is not recorded."
        holder = f"The {client} has cached" if state.is_informer else "kubectl has received"
        received = f"{holder} {cached}." if state.is_list_known else "The earlier list of kubectl is not recorded."
        sentences = [f"The API server stores {stored}.", received]
        sentences.append(f"Its watch is {state.watch}." if state.watch else "It has no watch.")
        if stale := self._stale_pods():
            copy = "The cache" if state.is_informer else "Its copy"
            sentences.append(f"{copy} is out of date for {pluralize(len(stale), 'Pod')}.")
        return " ".join(sentences)
