"""Adds objects to the trace that figures draw, but that the recorder does not watch.

They come from the watch cache, because another watch would change the timing of a run. Of a Secret's data, they have
only the keys, and which of them have changed. Upstream has no counterpart.
"""

from kubesim.api.dependency_records import NETWORK_KINDS, REFERENCED_KINDS, REFERENCED_OBJECTS
from kubesim.api.stored import Object, Stored
from kubesim.apiserver.watch_cache import WatchCache
from kubesim.sim import Trace

FIELDS = ("spec", "status", "rules", "roleRef", "subjects")
BOOTSTRAP_LABEL = "kubernetes.io/bootstrapping"


def trace_objects(trace: Trace, cache: WatchCache) -> None:
    """Traces the objects of a watch cache, if figures need their kind."""
    kind = cache.resource.kind
    if kind not in REFERENCED_KINDS or cache.resource.custom:
        return

    def publish_all() -> None:
        if REFERENCED_OBJECTS in trace.details:
            objects = {key: _summary(each, each) for key, each in cache.state.items() if not _is_built_in(each)}
            trace.publish(REFERENCED_OBJECTS, of=kind, objects=objects, complete=True)

    def publish_change(key: str, current: Stored | None) -> None:
        change = cache.window[-1]
        if REFERENCED_OBJECTS in trace.details and not _is_built_in(change.stored):
            summary = None if current is None else _summary(current, change.previous)
            trace.publish(REFERENCED_OBJECTS, of=kind, objects={key: summary})

    cache.subscribe(publish_change, publish_all)
    trace.snapshots[f"{REFERENCED_OBJECTS}/{kind}"] = publish_all


def _is_built_in(stored: Stored) -> bool:
    return stored.namespace.startswith("kube-") or BOOTSTRAP_LABEL in (stored.object["metadata"].get("labels") or ())


def _summary(stored: Stored, previous: Stored | None) -> Object:
    obj = stored.object
    if obj["kind"] in NETWORK_KINDS:
        return obj
    summary = {name: obj[name] for name in FIELDS if name in obj}
    summary["metadata"] = {"name": stored.name, "namespace": stored.namespace}
    if data := obj.get("data"):
        old = (previous.object.get("data") or {}) if previous else {}
        summary["data"] = dict.fromkeys(data, "")
        summary["changed"] = [key for key in data if data[key] != old.get(key)]
    return summary
