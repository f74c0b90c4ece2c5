"""Keeps the real state of an imported cluster, and finds out what the controllers decide on it, for `kubesim why`.

The imported scenario creates the objects again, so their status is that of simulated kubelets. The snapshot has the
real status. It is stored directly in the etcd of a cluster without kubelets, and the controllers and the scheduler run
on it with `dryRun` on every write, so nothing changes. The result is a recording with the objects and the first
decision of each topic.
"""

from datetime import timedelta
from io import BytesIO
from pathlib import Path
from typing import Any

from msgspec.structs import replace

from kubesim.api import json_codec
from kubesim.api.meta import field
from kubesim.api.resources import Resource
from kubesim.api.session import Session
from kubesim.api.stored import Object
from kubesim.api.wire import ADDED, Request, Response, Transport, WatchStream
from kubesim.apiserver.kinds.builtin import kind_of
from kubesim.apiserver.storage import etcd_prefix
from kubesim.cluster import SimCluster
from kubesim.etcd.messages import PutRequest
from kubesim.history.imported import CONTEXT, IMPORTED, Source
from kubesim.history.recording import RecordingWriter, decode_lines
from kubesim.history.recording.scope import SCOPE, Scope, covers
from kubesim.importing.cluster.errors import ImportingError
from kubesim.importing.cluster.export_time import export_time_ns
from kubesim.importing.cluster.objects import resource_of
from kubesim.importing.cluster.world import SNAPSHOT_KINDS, key_of, snapshot_of, without_bookkeeping
from kubesim.scheduler.decisions.queueing import PRE_ENQUEUE
from kubesim.sim import DecisionRecord, run
from kubesim.sim.clock import UNIX_EPOCH, VIRTUAL_EPOCH, wall_now

PROCESSES = ("controller-manager", "scheduler")
RUN_SECONDS = 3
# The components whose input is in a snapshot, with those kinds. Others need metrics, heartbeats or other kinds.
DECIDERS = {
    "deployment-controller": ("ReplicaSet",),
    "replicaset-controller": ("Pod",),
    "replication-controller": ("Pod",),
    "statefulset-controller": ("ControllerRevision", "PersistentVolumeClaim"),
    "daemon-set-controller": ("ControllerRevision", "Node"),
    "job-controller": ("Pod",),
    "cronjob-controller": ("Job",),
    "disruption-controller": ("Deployment", "ReplicaSet", "StatefulSet"),
    "endpointslice-controller": ("Node",),
    "persistent-volume-binder": ("PersistentVolume", "PersistentVolumeClaim", "StorageClass"),
    "pvc-protection-controller": ("Pod",),
    "pv-protection-controller": ("PersistentVolumeClaim",),
    "scheduler": ("Node", "Pod", "PersistentVolume", "StorageClass"),
}


def record_snapshot(path: Path) -> list[dict[str, Any]]:
    """Returns the rows of a recording of the snapshot in `path`. Raises ImportingError if the file is damaged."""
    try:
        objects, newest_ns = _prepare(json_codec.loads(path.read_bytes()))
    except (OSError, ValueError, LookupError, TypeError, AttributeError) as error:
        raise ImportingError(f"{path} is not a snapshot from `kubesim import` ({error}); import again") from None
    return run(lambda: _decide(objects, newest_ns, {}))


def record_live(found: list[Object], scope: Scope, context: str) -> list[dict[str, Any]]:
    """Returns the rows of a recording of the objects that were just read from a cluster. Nothing is written to disk."""
    config_maps = [without_bookkeeping(obj) for obj in found if obj["kind"] == "ConfigMap"]
    # A placeholder, which has no UID, is only added for what could not be read.
    kept = [obj for obj in snapshot_of(found) if "uid" in obj["metadata"] or not covers(scope, *key_of(obj)[:2])]
    objects, newest_ns = _prepare(kept + config_maps)
    now_ns = max(newest_ns, int(wall_now().timestamp()) * 10**9)
    return run(lambda: _decide(objects, now_ns, {SCOPE: scope, CONTEXT: context}))


def _prepare(snapshot: list[Object]) -> tuple[list[tuple[Resource, Object]], int]:
    """Returns the objects with their defaults, and the snapshot's time. Events come last, in chronological order."""
    objects = [(row := _resource(obj), kind_of(row).with_defaults(obj)) for obj in sorted(snapshot, key=_event_time)]
    return objects, export_time_ns(obj for _, obj in objects)


def _event_time(obj: Object) -> str:
    if obj["kind"] != "Event":
        return ""
    return str(field(obj, "series.lastObservedTime") or obj.get("lastTimestamp") or obj.get("eventTime") or "")


def _resource(obj: Object) -> Resource:
    row = resource_of(obj["kind"], obj["apiVersion"])
    if row is None:
        raise ValueError(f"unknown kind {obj['kind']}")
    return row


async def _decide(objects: list[tuple[Resource, Object]], newest_ns: int, about: Object) -> list[dict[str, Any]]:
    epoch = UNIX_EPOCH + timedelta(microseconds=newest_ns // 1000) if newest_ns else VIRTUAL_EPOCH
    cluster = SimCluster(0, epoch=epoch, without=("leader-election", "proxy"), rate_limits=False, default_storage=False)
    cluster.between.update(dict.fromkeys(PROCESSES, DryRunTransport))
    records: list[DecisionRecord] = []
    cluster.sim.decisions.subscribe(records.append)
    out = BytesIO()
    meta = {"start": cluster.sim.clock.timestamp(), IMPORTED: Source.SNAPSHOT, **about}
    writer = RecordingWriter(out, cluster.sim.trace, meta)
    await cluster.start(off=PROCESSES)
    try:
        for row, obj in objects:
            writer.line(0, await _store(cluster, row, obj))
        await cluster.run_for(1)
        for name in PROCESSES:
            cluster.faults.restart(name)
        await cluster.run_for(RUN_SECONDS)
    finally:
        await cluster.stop()
    # Until the scheduler has listed the ResourceClaims, it reports them as missing.
    records = [record for record in records if record.rule is not PRE_ENQUEUE]
    first = {record.slot: record for record in reversed(records)}  # Later ones wait for writes that never arrive.
    scope = about.get(SCOPE) or _assumed_scope({row.kind for row, _ in objects})
    for record in records:
        if first[record.slot] is record and _has_inputs(record, scope):
            writer.decision(record, record.time_ns, origin_ns=record.time_ns)
    return list(decode_lines(out.getvalue().splitlines()))


def _assumed_scope(kinds: set[str]) -> Scope:
    """The scope of a file. Workloads always have revisions, so if there is none, their kind was not exported."""
    missing = {"ReplicaSet", "ControllerRevision"} - kinds
    if "Deployment" not in kinds:
        missing.discard("ReplicaSet")
    return dict.fromkeys(SNAPSHOT_KINDS - missing)


def _has_inputs(record: DecisionRecord, scope: Scope) -> bool:
    """Whether the component saw the objects that it decides on. The scheduler needs the Pods of all namespaces."""
    if record.by not in DECIDERS:
        return False
    namespace = "" if record.by == "scheduler" else record.subject.partition(" ")[2].rpartition("/")[0]
    return all(covers(scope, kind, namespace) for kind in DECIDERS[record.by])


async def _store(cluster: SimCluster, row: Resource, obj: Object) -> Object:
    """Stores an object as it is, and returns its row in the recording."""
    kind, namespace, name = key_of(obj)
    key = f"{etcd_prefix(row)}{namespace}/{name}" if row.namespaced else f"{etcd_prefix(row)}{name}"
    response = await cluster.etcd.put(PutRequest(key.encode(), json_codec.dumps(obj)))
    fields = {"verb": ADDED, "initial": True, "kind": kind, "namespace": namespace, "name": name}
    return fields | {"object": obj, "rev": response.revision}


class DryRunTransport:
    """Turns every write into a dry run: the API server admits and validates it, but stores nothing."""

    def __init__(self, transport: Transport) -> None:
        self._transport = transport

    async def request(self, request: Request) -> Response:
        """Sends the request with `dryRun`."""
        return await self._transport.request(replace(request, options=replace(request.options, dry_run=True)))

    async def watch(self, request: Request) -> WatchStream:
        """Starts a watch."""
        return await self._transport.watch(request)

    async def connect(self, request: Request) -> Session:
        """Opens a stream."""
        return await self._transport.connect(request)
