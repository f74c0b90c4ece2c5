"""Checks `kubesim why`: a recording gives the same answer as its cluster, and every reported write is in etcd.

The second check reads the sentences of an answer, as a user does, and looks for each claim in etcd's raw history.
Neither check covers the connections that `why` inspects, which only a running cluster has.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from io import BytesIO
from itertools import zip_longest

from msgspec.structs import replace

from kubesim.api import json_codec
from kubesim.api.conditions import condition
from kubesim.api.meta import field
from kubesim.api.resources import find_resource
from kubesim.api.stored import Object
from kubesim.apiserver.storage import etcd_prefix
from kubesim.cluster import SimCluster
from kubesim.history.appendix import appendix_of
from kubesim.history.recording import ATTEMPT, Change, RecordingWriter
from kubesim.history.recording.moments import FAULT, Row
from kubesim.history.recording.scope import APPENDIX
from kubesim.history.recording.writer import decode_lines
from kubesim.serve.control.why import resource_and_name
from kubesim.sim import Record
from kubesim.why import Answer, ClusterHistory, History, RecordingHistory, why
from kubesim.why.questions.overview import overview

NAMESPACE = "default"
OBJECT = r"(?P<kind>[A-Z]\w+) (?!that )(?P<name>[a-z0-9](?:[-.\w]*\w)?)"
VALUE = r"(?P<value>[-./\w]*\w)"

Claim = Callable[[Object, str], bool]  # Takes a stored version of the object, which is empty for a removal.


def _is_deleted(obj: Object, _: str) -> bool:
    return not obj or "deletionTimestamp" in obj["metadata"]


def _exists(obj: Object, _: str) -> bool:
    return bool(obj)


def _has_readiness(obj: Object, status: str) -> bool:
    return condition(obj, "Ready").get("status") == status


def _has_taint(obj: Object, key: str) -> bool:
    return any(taint["key"] == key for taint in field(obj, "spec.taints") or ())


def _has(path: str) -> Claim:
    return lambda obj, value: str(field(obj, path)) == value


CLAIMS: Mapping[str, Claim] = {
    rf"(?<!the )(?:deleted|preempted) (?:the terminating )?{OBJECT}": _is_deleted,
    rf"{OBJECT} was (?:deleted|removed|selected for deletion)": _is_deleted,
    rf"selected {OBJECT} (?:on node \S+ )?for deletion": _is_deleted,
    rf"(?:created|requested) {OBJECT}": _exists,
    rf"{OBJECT} was created": _exists,
    rf"(?=Pod){OBJECT} was bound to {VALUE}": _has("spec.nodeName"),
    rf"scheduler selected {VALUE} for {OBJECT}": _has("spec.nodeName"),
    rf"bound {OBJECT} to PersistentVolume {VALUE}": _has("spec.volumeName"),
    rf"(?:scaled its|decided to scale) {OBJECT} from \d+ to {VALUE}": _has("spec.replicas"),
    rf"marked {OBJECT} Ready={VALUE}": _has_readiness,
    rf"set Ready={VALUE} on {OBJECT}": _has_readiness,
    rf"added the taint {VALUE}:NoExecute to {OBJECT}": _has_taint,
}


class Explanations:
    """Records a cluster that has just started, in memory, and checks its explanations on request."""

    def __init__(self, cluster: SimCluster) -> None:
        sim = cluster.sim
        self._cluster = cluster
        self._origin_ns = sim.clock.now_ns()
        self._unread = BytesIO()
        self._rows: list[Row] = []
        self._writer = RecordingWriter(self._unread, sim.trace, {"start": sim.clock.timestamp()})
        self._writer.has_appendix = True
        for change in cluster.observer.initial():
            self._on_change(change)
        self._writer.follow_decisions(self._origin_ns, self._origin_ns)
        cluster.observer.listen(self._on_change, needs_heartbeats=False)
        sim.trace.subscribe(self._on_record)

    async def problems(self, objects: Sequence[str]) -> list[str]:
        """Checks the answers about objects such as `deployment/web`; "" is the overview. It changes nothing."""
        live = ClusterHistory(self._cluster)
        recorded = self._recorded_history()
        found = []
        for name in objects:
            found += [f"why {name}".rstrip() + f": {problem}" for problem in self._check(name, live, recorded)]
        return found

    def _check(self, name: str, live: History, recorded: History) -> Iterator[str]:
        if not name:
            yield from _first_difference(_causes(live), _causes(recorded))
        elif answer := _answer(live, name):
            yield from _first_difference(_sentences(answer, self._origin_ns), _sentences(_answer(recorded, name), 0))
            yield from self._missing_writes(answer)

    def _on_change(self, change: Change) -> None:
        self._writer.change(replace(change, time_ns=change.time_ns - self._origin_ns))

    def _on_record(self, record: Record) -> None:
        if record.event in (FAULT, ATTEMPT):
            self._writer.record(record.time_ns - self._origin_ns, record)

    def _recorded_history(self) -> RecordingHistory:
        """Reads the recording as if it ended now."""
        appendix = appendix_of(self._cluster, self._origin_ns, self._writer)
        self._writer.line(self._cluster.sim.clock.now_ns() - self._origin_ns, {APPENDIX: appendix})
        *rows, last = decode_lines(self._unread.getvalue().splitlines())
        self._unread.seek(0)
        self._unread.truncate()
        self._rows += rows
        return RecordingHistory([*self._rows, last])

    def _missing_writes(self, answer: Answer) -> Iterator[str]:
        texts = [(each.text, each.decision.revision if each.decision else 0) for each in answer.statements]
        for text, revision in [*texts, (answer.headline, 0)]:
            for pattern, claim in CLAIMS.items():
                for found in re.finditer(pattern, text):
                    if not self._is_stored(found.groupdict(), claim, revision):
                        yield f'etcd has no write for "{found[0]}" in: {text}'

    def _is_stored(self, words: Mapping[str, str], claim: Claim, revision: int) -> bool:
        """Whether a claim holds for a version of its object that was current at `revision` or later."""
        resource = find_resource(words["kind"].lower())
        if resource is None:
            return True  # The words do not name an object.
        view = self._cluster.etcd.store.view()
        for key in view.keys(etcd_prefix(resource).encode()):
            if not key.endswith(f"/{words['name']}".encode()):
                continue
            for kv in reversed(view.history(key)):
                if claim(json_codec.loads(kv.value) if kv.version else {}, words.get("value", "")):
                    return True
                if kv.mod_revision <= revision:
                    break
        return False


def _answer(past: History, wanted: str) -> Answer | None:
    resource, name = resource_and_name(past, wanted)
    return why(past, resource, f"{NAMESPACE}/{name}" if resource.namespaced else name)


def _causes(past: History) -> list[str]:
    return list(map(str, overview(past, NAMESPACE)["problems"]))


def _sentences(answer: Answer | None, origin_ns: int) -> list[str]:
    """What an answer says, except about the boot, which precedes the recording."""
    if answer is None:
        return []
    said = [each.text for each in answer.statements if each.time_ns > origin_ns or not (each.event or each.decision)]
    return [answer.now, *said, *answer.remedies]


def _first_difference(live: list[str], recorded: list[str]) -> Iterator[str]:
    for one, other in zip_longest(live, recorded, fillvalue=""):
        if one != other:
            yield f'the cluster says "{one}", but its recording says "{other}"'
            return
