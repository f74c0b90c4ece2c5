"""The levels of the API server and etcd: which writes conflict, and which event a write sends to each watch."""

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import suppress
from http import HTTPStatus
from random import Random
from typing import NamedTuple

from msgspec.structs import replace

from kubesim.api.errors import ApiError
from kubesim.api.resources import DEPLOYMENTS, PODS
from kubesim.api.stored import Object
from kubesim.api.wire import Options, WatchStream
from kubesim.client import Client
from kubesim.presentation.turns.row_turn import AskedRow, Reply, ask, row_turn
from kubesim.presentation.turns.rows import Axis, Cell, Chips, Lane, Mark, Row, Words
from kubesim.presentation.turns.turn import Turn, require
from kubesim.scenario.drills.situation import LevelFunction, Situation, pod_manifest, pod_name

OTHER_WRITERS = ("controller-manager", "scheduler", "kubelet", "proxy")

# -- Conflicting writes --------------------------------------------------------------------------------

CLIENTS = 5
FIELDS = ("replicas", "a label", "the strategy")
CONFLICT_QUOTE = "the object has been modified"
READ_AT, WRITE_AT, AXIS_END = 0.3, 0.9, 5.4  # The first two are positions within a slot.


class Write(NamedTuple):
    """One client's request. Each slot of time has its reads first, and then one write."""

    slot: int
    read_slot: int | None  # None for a patch.
    field: str

    @property
    def client(self) -> str:
        """The title and the key of its row."""
        return f"Client {self.slot + 1}"


class Outcome(NamedTuple):
    """The resourceVersions around a write."""

    sent: str  # Empty for a patch.
    stored: str
    created: str = ""  # Empty for a conflict.


async def conflicts(rng: Random, seed: int) -> Turn:
    """Five clients update or patch one Deployment."""
    writes = []
    for slot in range(CLIENTS):
        read_slot = None if rng.random() < 0.25 else max(0, slot - rng.choice([0, 1, 1, 1, 2, 2]))
        writes.append(Write(slot, read_slot, rng.choice(FIELDS)))
    async with Situation(1, seed=seed, without=OTHER_WRITERS) as cluster:
        await cluster.kubectl("create deployment web --image=nginx")
        outcomes = await send_writes(cluster.client, writes)
    stored = {write: outcome.created for write, outcome in zip(writes, outcomes, strict=True) if outcome.created}
    lines = [Mark("line", 0, each.slot + WRITE_AT, tone="running", after=each.client) for each in stored]
    marks = [
        Mark("wire", 0, 0.25, AXIS_END),
        *(replace(each, style="stem") for each in lines),
        Mark("version", 0, 0.25, text=outcomes[0].stored),
        *(Mark("version", 0, each.slot + WRITE_AT, text=stored[each], after=each.client) for each in stored),
    ]
    says = f"{outcomes[0].stored} at first. The clients write in the order of their numbers"
    head = Row("head", "Deployment web", [Lane(1, marks)], ["resourceVersion in etcd"], says=says)
    rows = [_write_row(write, outcome, lines) for write, outcome in zip(writes, outcomes, strict=True)]
    legend = [Mark("line", text="a stored write, shown after your answer", tone="running")]
    return row_turn(head, rows, Axis(AXIS_END, [(2.4, "time →")]), legend)  # Between two writes.


async def send_writes(client: Client, writes: Sequence[Write]) -> list[Outcome]:
    """Sends the writes to Deployment web, each update with the object of its read."""
    reads: list[Object] = []
    outcomes = []
    for write in writes:
        reads.append((await client.get(DEPLOYMENTS, "web", "default")).object)
        sent = ""
        stored = _version(reads[-1])
        try:
            if write.read_slot is None:
                result = await client.merge_patch(DEPLOYMENTS, "web", _change(write), "default")
            else:
                sent = _version(reads[write.read_slot])
                result = await client.update(DEPLOYMENTS, _merged(reads[write.read_slot], _change(write)))
            outcomes.append(Outcome(sent, stored, _version(result.object)))
        except ApiError as error:
            if error.code != HTTPStatus.CONFLICT or CONFLICT_QUOTE not in error.message:
                raise
            outcomes.append(Outcome(sent, stored))
    return outcomes


def _version(obj: Object) -> str:
    return str(obj["metadata"]["resourceVersion"])


def _change(write: Write) -> Object:
    """A change that differs from that of every other slot."""
    if write.field == "replicas":
        return {"spec": {"replicas": write.slot + 2}}
    if write.field == "a label":
        return {"metadata": {"labels": {"step": str(write.slot)}}}
    return {"spec": {"strategy": {"rollingUpdate": {"maxSurge": write.slot + 1}}}}


def _merged(obj: Object, change: Object) -> Object:
    return obj | {key: _merged(obj.get(key, {}), new) if isinstance(new, dict) else new for key, new in change.items()}


def _write_row(write: Write, outcome: Outcome, lines: Sequence[Mark]) -> AskedRow:
    sent, stored, created = outcome
    marks = [*(Mark("grid", 0, slot + WRITE_AT) for slot in range(CLIENTS)), *lines]
    if write.read_slot is None:
        says = "sends a patch"
    else:
        start = write.read_slot + READ_AT
        marks += [Mark("wire", 0, start, write.slot + WRITE_AT), Mark("read", 0, start, text="read")]
        following = "its own write" if write.read_slot == write.slot else f"the write of Client {write.read_slot + 1}"
        says = f"reads just before {following}, and sends an update"
    marks.append(Mark("write", 0, write.slot + WRITE_AT, text="patch" if write.read_slot is None else "update"))
    if not created:
        marks.append(Mark("write", 0, write.slot + WRITE_AT, text="rejected", tone="failed", after=write.client))
        reason = f"The client read resourceVersion {sent}, but etcd now has {stored}. It must read again, and retry."
    elif sent:
        reason = f"The client read resourceVersion {sent}, and etcd still had it. The write creates version {created}."
    else:
        reason = f"This patch has no resourceVersion, so it is applied to the latest one, {stored}. "
        reason += f"That creates version {created}."
    row = Row(write.client, write.client, [Lane(1, marks)], [f"changes {write.field}"], says=says)
    reply = (
        Reply("The write is stored.", reason) if created else Reply("The write is rejected.", reason, CONFLICT_QUOTE)
    )
    return ask(row, ["Store", "409 Conflict"], "Store" if created else "409 Conflict", reply)


# -- Watch events --------------------------------------------------------------------------------------

POD = pod_name("A")
NOTHING = "Nothing"
SELECTORS = {  # With their notes.
    "": "every Pod",
    "app=web": "",
    "app=debug": "",
    "env=prod": "",
    "env=test": "",
    "spec.nodeName=node-1": "like the watch of the kubelet on node-1",
    "spec.nodeName=node-2": "like the watch of the kubelet on node-2",
    "spec.nodeName=": "Pods without a node",
}
OTHER_VALUE = {"web": "debug", "debug": "web", "prod": "test", "test": "prod"}
TITLES = {
    "create": "A user creates Pod A",
    "label": "A user changes a label",
    "bind": "The scheduler binds Pod A",
    "delete": "A user deletes Pod A",
    "remove": "The deletion of Pod A completes",
}


class PodWrite(NamedTuple):
    """A write to Pod A."""

    kind: str  # A key of `TITLES`.
    labels: dict[str, str]
    node: str
    key: str  # The label that the kind `label` changes.


class Watched(NamedTuple):
    """Pod A before and after a write, and the types of the events of each watch."""

    before: Object | None
    after: Object | None
    events: list[list[str]]


async def watches(rng: Random, seed: int) -> Turn:
    """Four watches with different selectors are open during one write to a Pod."""
    kind = rng.choice(["label"] * 4 + ["bind"] * 3 + ["delete"] * 2 + ["remove", "create"])
    labels = {"app": rng.choice(["web", "debug"]), "env": rng.choice(["prod", "test"])}
    write = PodWrite(kind, labels, rng.choice(["node-1", "node-2"]), rng.choice(list(labels)))
    selectors = _some_selectors(rng, write)
    async with Situation(2, seed=seed, without=[*OTHER_WRITERS, "ServiceAccount"]) as cluster:
        before, after, events = await watch_write(cluster.client, write, selectors)
    require(all(len(each) <= 1 for each in events), "a watch receives several events")
    rows = []
    for number, (selector, received) in enumerate(zip(selectors, events, strict=True), 1):
        note = SELECTORS[selector]
        cell = Chips([_shown(selector)], note=note) if selector else Words(["no selector"], note=note, is_quiet=True)
        event = received[0] if received else NOTHING
        heading = f"Watch {number} receives {event if received else 'nothing'}."
        row = Row(f"watch {number}", f"Watch {number}", [cell])
        rows.append(ask(row, ["ADDED", "MODIFIED", "DELETED", NOTHING], event, Reply(heading, _reason(event, kind))))
    cells = [_pod_cell(before, after, "Pod A before"), _pod_cell(after, before, "Pod A after")]
    return row_turn(Row("head", TITLES[kind], cells, is_stacked=True), rows)


def _some_selectors(rng: Random, write: PodWrite) -> list[str]:
    """Four selectors, of which at least one concerns the write."""
    value = write.labels[write.key]
    on_node = f"spec.nodeName={write.node}"
    by_kind = {
        "label": [f"{write.key}={value}", f"{write.key}={OTHER_VALUE[value]}"],
        "bind": [on_node, "spec.nodeName="],
    }
    near = by_kind.get(write.kind, [on_node])
    near = rng.sample(near, rng.choice([1, len(near), len(near)]))
    selectors = near + rng.sample([each for each in SELECTORS if each not in near], 4 - len(near))
    rng.shuffle(selectors)
    return selectors


async def watch_write(client: Client, write: PodWrite, selectors: Sequence[str]) -> Watched:
    """Prepares Pod A, opens a watch for each selector, and sends the write."""
    manifest = pod_manifest("A", "" if write.kind in ("bind", "create") else write.node, write.labels)
    if write.kind == "remove":
        manifest["metadata"]["finalizers"] = ["example.com/wait"]
    if write.kind != "create":
        await client.create(PODS, manifest)
    if write.kind == "remove":
        await client.delete(PODS, POD, "default", grace_period_seconds=0)
    before = await client.list(PODS, "default")
    streams = [await client.watch(PODS, "default", _options(each, str(before.revision))) for each in selectors]
    if write.kind == "create":
        await client.create(PODS, manifest)
    elif write.kind == "bind":
        await client.bind("default", POD, before.items[0].uid, write.node)
    elif write.kind == "delete":
        await client.delete(PODS, POD, "default")
    else:
        labels = {write.key: OTHER_VALUE[write.labels[write.key]]}
        metadata: Object = {"labels": labels} if write.kind == "label" else {"finalizers": None}
        await client.merge_patch(PODS, POD, {"metadata": metadata}, "default")
    events = [await _drain(stream) for stream in streams]
    after = await client.list(PODS, "default")
    old, new = (each.items[0].object if each.items else None for each in (before, after))
    return Watched(old, new, events)


def _options(selector: str, version: str) -> Options:
    if selector.startswith("spec."):
        return Options(resource_version=version, field_selector=selector)
    return Options(resource_version=version, label_selector=selector)


async def _drain(stream: WatchStream) -> list[str]:
    """The types of the events that arrive within a second. Closes the stream."""
    types: list[str] = []
    with suppress(TimeoutError):
        async with asyncio.timeout(1):
            while True:
                types += [each.type for each in await stream.next()]
    stream.close()
    return types


def _shown(term: str) -> str:
    return term + '""' if term.endswith("=") else term


def _pod_cell(pod: Object | None, other: Object | None, caption: str) -> Cell:
    if pod is None:
        return Words(["not in etcd"], caption, is_quiet=True)
    chips = _pod_chips(pod)
    return Chips(chips, caption, marked=[each for each in chips if other and each not in _pod_chips(other)])


def _pod_chips(pod: Object) -> list[str]:
    chips = [f"{key}={value}" for key, value in sorted(pod["metadata"]["labels"].items())]
    chips.append(_shown(f"spec.nodeName={pod['spec'].get('nodeName', '')}"))
    return [*chips, "deletionTimestamp"] if "deletionTimestamp" in pod["metadata"] else chips


def _reason(event: str, kind: str) -> str:
    special = {
        ("ADDED", "create"): "Pod A is new, and it matches this watch.",
        ("MODIFIED", "delete"): "Pod A still matches this watch. The request only sets its deletionTimestamp. "
        "The Pod stays in etcd until the kubelet has stopped its containers.",
        ("DELETED", "remove"): "Pod A matched this watch, and is now removed from etcd.",
        (NOTHING, "create"): "The new Pod does not match this watch's selector.",
        (NOTHING, "remove"): "Pod A did not match this watch's selector, so its removal is not reported.",
    }
    usual = {
        "ADDED": "Pod A did not match the selector before, and matches it now. For this watch, the Pod is new.",
        "MODIFIED": "Pod A has changed, and it matches this watch both before and after the write.",
        "DELETED": "Pod A matched the selector before, and no longer does. It still exists, but has left this watch.",
        NOTHING: "Pod A did not match this watch's selector before the write, and it still does not match.",
    }
    return special.get((event, kind), usual[event])


LEVELS: Mapping[str, LevelFunction] = {"conflicts": conflicts, "watches": watches}
