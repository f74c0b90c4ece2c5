"""The objects that Pods refer to, as far as they are recorded, and the earlier data of ConfigMaps and Secrets."""

from collections import deque
from collections.abc import Mapping

from kubesim.api.dependency_records import REFERENCED_KINDS, REFERENCED_OBJECTS
from kubesim.api.stored import Object
from kubesim.api.wire import DELETED
from kubesim.history.moment_order import Moment
from kubesim.history.recording.moments import Write
from kubesim.presentation.figures.cluster_state import ClusterState, key_of, kind_of
from kubesim.presentation.figures.dependencies.views import Presence
from kubesim.presentation.picture.entries import is_of_system
from kubesim.sim import Record

VERSIONS_MAX = 16
DELETED_VOLUMES_MAX = 2
HISTORIES_MAX = 2000
Data = Mapping[str, str]  # For a Secret, each value is the time of its last change.


class ReferencedObjects:
    """Adds the summaries in the trace to the objects of a `ClusterState`."""

    def __init__(self, cluster: ClusterState) -> None:
        self.deleted_volumes: deque[Object] = deque(maxlen=DELETED_VOLUMES_MAX)  # Since a PVC was last created.
        self.files: dict[str, list[str]] = {}  # By the key of a PersistentVolume.
        self.permissions_changed = 0.0  # When a role or a binding was last written.
        self._cluster = cluster
        self._objects: dict[str, dict[str, Object]] = {kind: {} for kind in REFERENCED_KINDS}
        self._versions: dict[str, deque[tuple[float, Data | None]]] = {}  # None is a deletion.
        self._is_complete = False  # Only a simulation has summaries, and it records all kinds that Pods refer to.

    def observe(self, moment: Moment) -> None:
        """Processes the next moment."""
        source = moment.source
        if isinstance(source, Write):
            change = source.change
            if change.kind == "PersistentVolumeClaim" and change.old is None:
                self.deleted_volumes.clear()
            elif change.kind == "ConfigMap":
                self._add_version(key_of(source), None if change.verb == DELETED else self._data_of(change.object))
            elif change.kind in self._objects and not is_of_system(key_of(source)):
                self._store(key_of(source), None if change.verb == DELETED else change.object)
        elif isinstance(source, Record) and source.event == REFERENCED_OBJECTS:
            kind = source.fields["of"]
            objects = {f"{kind} {key}": each for key, each in source.fields["objects"].items()}
            if source.fields.get("complete"):
                self._is_complete = True
                objects = dict.fromkeys(self._objects[kind]) | objects
            elif "Role" in kind:
                self.permissions_changed = moment.seconds
            for key, summary in objects.items():
                self._store(key, summary)

    def all(self, kind: str) -> Mapping[str, Object]:
        """Returns the objects of a kind outside the system namespaces."""
        return self._objects[kind] if kind in self._objects else self._cluster.all(kind)

    def get(self, key: str) -> Object | None:
        """Returns an object, or None if it does not exist or is not recorded."""
        known = self._objects.get(kind_of(key))
        return self._cluster.get(key) if known is None else known.get(key)

    def presence(self, key: str) -> Presence:
        """Says whether an object exists."""
        from kubesim.why.references.names import is_built_in

        kind, _, path = key.partition(" ")
        namespace, _, name = path.rpartition("/")
        if self.get(key) is not None or is_built_in(kind, namespace, name):
            return "present"
        return "missing" if self._is_complete else "unrecorded"

    def data_at(self, key: str, seconds: float, *, ignores_deletion: bool = False) -> Data | None:
        """Returns the data that a ConfigMap or Secret had at a time; None if that is no longer known."""
        versions = self._versions.get(key, ())
        for since, data in reversed(versions):
            if since <= seconds and not (data is None and ignores_deletion):
                return data or {}
        return {} if len(versions) < VERSIONS_MAX else None

    @staticmethod
    def _data_of(config_map: Object) -> Data:
        return {**(config_map.get("data") or {}), **(config_map.get("binaryData") or {})}

    def _store(self, key: str, obj: Object | None) -> None:
        kind = kind_of(key)
        known = self._objects[kind]
        if obj is None:
            self.files.pop(key, None)
            if (last := known.pop(key, None)) and kind == "PersistentVolume":
                self.deleted_volumes.append(last)
            elif kind == "Secret":
                self._add_version(key, None)
            return
        known[key] = obj
        if kind == "Secret":
            old = self.data_at(key, self._cluster.now) or {}
            changed = dict.fromkeys(obj.get("changed", ()), str(self._cluster.now))
            self._add_version(key, {name: old.get(name, "") for name in obj.get("data") or ()} | changed)

    def _add_version(self, key: str, data: Data | None) -> None:
        versions = self._versions.pop(key, None) or deque(maxlen=VERSIONS_MAX)
        if not versions or versions[-1][1] != data:
            versions.append((self._cluster.now, data))
        self._versions[key] = versions
        if len(self._versions) > HISTORIES_MAX:
            del self._versions[next(iter(self._versions))]
