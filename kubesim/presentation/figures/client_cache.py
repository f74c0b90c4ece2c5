"""The cache of an informer, rebuilt from the lists and the watch events that its client received."""

from collections import OrderedDict
from http import HTTPStatus
from typing import override

from kubesim.api.conditions import has_terminated
from kubesim.api.stored import Object
from kubesim.api.wire import ADDED, DELETED, MODIFIED
from kubesim.apiserver.kubectl_tracer import KUBECTL
from kubesim.client.reflector_tracing import LIST, WATCH, WATCH_ENDED, WATCH_EVENT
from kubesim.history.moment_order import Moment, Source
from kubesim.history.narration.events import name_of
from kubesim.history.recording.moments import Write
from kubesim.presentation.figures.cluster_state import ClusterState, key_of
from kubesim.presentation.picture.actors import SCHEDULER
from kubesim.presentation.picture.entries import is_of_system
from kubesim.sim import DecisionRecord, Record
from kubesim.sim.outages import OutageChange

CONTROLLER_MANAGER = "controller-manager"
LOST_LEADERSHIP = "leader-election.renewal.failed"  # The process exits, and starts again.
VERSIONS_MAX = 5000


class ClientCache:
    """The objects of one kind that a client has cached, without system objects. A run starts with a full cache."""

    def __init__(self, cluster: ClusterState, client: str, kind: str) -> None:
        self.objects: dict[str, Object] = {}
        self.revision: int | None = None  # Of the last list or watch event.
        self.is_synced = True  # False from the client's start until its first list.
        self.watch = "open"  # Or `broken`, `expired` after 410 Gone, or "" until the first watch after a list.
        self.received: Record | None = None  # The list or the watch event of the moment that was observed last.
        self.key = ""  # The object of that watch event.
        self.replaced: Object | None = None  # Its version before that event.
        self._cluster = cluster
        self._client = client
        self._kind = kind
        self._versions: OrderedDict[int, Object] = OrderedDict()  # The latest writes, by revision.

    @property
    def is_running(self) -> bool:
        """Whether the client's process runs."""
        return not self._cluster.is_down(self._client)

    def selects(self, obj: Object) -> bool:
        """Whether the client lists and watches an object."""
        return self._client != SCHEDULER or not has_terminated(obj)

    def is_own(self, record: Record) -> bool:
        """Whether a record is about this client and this kind."""
        return record.fields.get("kind") == self._kind and record.fields.get("by") == self._client

    def version_at(self, revision: int) -> Object | None:
        """Returns the object that was written at a revision, if that write is known."""
        return self._versions.get(revision)

    def observe(self, moment: Moment) -> None:
        """Processes the next moment."""
        source = moment.source
        self.received = None
        if isinstance(source, Write) and source.change.kind == self._kind:
            self._remember(source)
        elif isinstance(source, Record) and self.is_own(source):
            if source.event in (LIST, WATCH_EVENT):
                self._receive(source)
            elif source.event == WATCH:
                self.watch = "open"
            elif source.event == WATCH_ENDED:
                self.watch = "expired" if source.fields["code"] == HTTPStatus.GONE else "broken"
        elif self._is_lost_at(source):
            self._clear()

    def _is_lost_at(self, source: Source) -> bool:
        if isinstance(source, DecisionRecord):
            return source.rule.id == LOST_LEADERSHIP and source.by == self._client
        return isinstance(source, OutageChange) and not self.is_running

    def _clear(self) -> None:
        self.objects = {}
        self.revision = None
        self.is_synced = False
        self.watch = ""

    def _remember(self, write: Write) -> None:
        self._versions[write.change.revision] = write.change.object
        if len(self._versions) > VERSIONS_MAX:
            self._versions.popitem(last=False)
        if not self.is_running and self.is_synced:
            self._clear()
        elif write.change.initial and self.is_synced and not is_of_system(key_of(write)):
            if self.selects(write.change.object):
                self.objects[key_of(write)] = write.change.object
            self.revision = max(self.revision or 0, write.change.revision)

    def _receive(self, record: Record) -> None:
        fields = record.fields
        self.received = record
        self.revision = fields["revision"]
        if record.event == LIST:
            self.objects = {}
            self.is_synced = True
            self.watch = ""
            self.key = ""
            self.replaced = None
            for path, revision in fields.get("items", {}).items():
                self._store(f"{self._kind} {path}", revision)
            return
        self.key = name_of(self._kind, fields["name"], fields["namespace"])
        self.replaced = self.objects.get(self.key)
        if fields["type"] == DELETED:
            self.objects.pop(self.key, None)
        elif fields["type"] in (ADDED, MODIFIED):
            self._store(self.key, fields["revision"])

    def _store(self, key: str, revision: int) -> None:
        version = self._versions.get(revision) or self._cluster.get(key)
        if version is not None and not is_of_system(key):
            self.objects[key] = version


class KubectlCache(ClientCache):
    """The Pods that kubectl has received, from its latest list and the watch events since then."""

    def __init__(self, cluster: ClusterState) -> None:
        super().__init__(cluster, KUBECTL, "Pod")
        self.namespace = ""  # Of its latest request; "" for all.
        self.is_known = False  # Whether the list that its watch continues was observed. A reload loses it.
        self._clear()

    @property
    @override
    def is_running(self) -> bool:
        return True

    @override
    def selects(self, obj: Object) -> bool:
        return self.namespace in ("", obj["metadata"].get("namespace"))

    @override
    def observe(self, moment: Moment) -> None:
        source = moment.source
        self.received = None
        if isinstance(source, Write) and source.change.kind == self._kind:
            self._remember(source)
        elif isinstance(source, Record) and self.is_own(source):
            fields = source.fields
            reached = self.revision or 0
            if source.event == WATCH:
                if not fields["revision"] or fields["namespace"] != self.namespace:
                    self._clear()
                self.revision = fields["revision"] or None
            if source.event in (LIST, WATCH):
                is_continued = self.is_known and fields["namespace"] == self.namespace
                self.is_known = source.event == LIST or not fields["revision"] or is_continued
                self.namespace = fields["namespace"]
            super().observe(moment)
            if source.event == WATCH_EVENT:  # The events for existing Pods are not in the order of their versions.
                self.revision = max(reached, fields["revision"])
            elif source.event == WATCH_ENDED and not fields["code"]:
                self.watch = "closed"
