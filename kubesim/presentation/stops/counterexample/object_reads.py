"""Finds where a kubelet has read a ConfigMap or Secret for a Pod, which is when a stale copy matters."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from kubesim.api.dependency_records import DEPENDENCY_READ
from kubesim.api.meta import field
from kubesim.api.pod_references import pod_references
from kubesim.api.stored import Stored
from kubesim.history.moment_order import Moment
from kubesim.history.narration.events import name_of
from kubesim.history.recording.moments import Write
from kubesim.sim import Record

READ_KINDS = {"configmaps": "ConfigMap", "secrets": "Secret"}


class ObjectRead(NamedTuple):
    """The kubelet has used the object `key` for a part of a Pod."""

    key: str
    pod: Stored
    purpose: str  # `the volume conf`


def object_reads(moments: Sequence[Moment], node: str, plural: str) -> Iterator[tuple[int, ObjectRead]]:
    """The reads of one kind by a node's kubelet, with the indexes of their moments."""
    pods: dict[str, Stored] = {}  # By UID.
    for index, source in enumerate(moment.source for moment in moments):
        if isinstance(source, Write) and field(source.change.object, "spec.nodeName") == node:
            pods[source.change.new.uid] = source.change.new
        elif isinstance(source, Record) and source.event == DEPENDENCY_READ and source.fields["uid"] in pods:
            yield from ((index, each) for each in _reads_of(source, pods[source.fields["uid"]], READ_KINDS[plural]))


def _reads_of(record: Record, pod: Stored, kind: str) -> Iterator[ObjectRead]:
    what = record.fields["what"]
    part = record.fields["part"]
    for reference in (each for each in pod_references(pod.object["spec"]) if each.kind == kind):
        key = name_of(kind, reference.name, pod.namespace)
        if what == "environment" and reference.container == part:
            yield ObjectRead(key, pod, f"the environment of container {part}")
        elif what == "volume" and reference.volume == part:
            yield ObjectRead(key, pod, f"the volume {part}")
        elif what == "image" and record.fields["result"] == "started" and not (reference.container or reference.volume):
            yield ObjectRead(key, pod, f"the image {part}")
