"""Reduces a recording to its ordered outcome: the behaviour that does not depend on timing or randomness.

There is one entry per (step window, object, change), in order of first occurrence, with its count and times. A step
window lasts from one scenario step to the next. `facts` decides which changes get an entry. Entries marked `racy` are
intermediate sizes of a rolling update, which depend on how readiness updates are batched.

`Names` replaces generated names with placeholders, numbered in order of first appearance, so that two runs can be
compared: `web-7887448d46-9b5gw` becomes `web-<rs1>-<p1>`. UIDs, addresses and timestamps in messages become `<uid>`,
`<ip>` and `<time>`.
"""

import re
from collections import Counter
from collections.abc import Callable, Iterable
from functools import cached_property
from typing import Any

import msgspec

from kubesim.api import json_codec
from kubesim.api.meta import controller_of
from kubesim.api.stored import Object
from kubesim.client.events import NOTICE_SOURCE
from kubesim.flags.configuration import ControllerManagerConfiguration
from kubesim.flags.history import flags_at, recorded_flags
from kubesim.history.recording.facts import Facts, counters, facts, pod_state

COMBINED = "(combined from similar events): "
QUIET_WHEN_FALSE = ("restarts", "paused", "suspend", "unschedulable", "active")
CHOSEN_NODE = re.compile(r" to \S+$")
INSTANCE_ID = re.compile(r"_[0-9a-f-]{36}$")  # A volume provisioner appends a random ID to its name.
ORDER_OF_NAMING = ("ReplicaSet", "Job", "ControllerRevision", "Pod")


class Entry(msgspec.Struct, dict=True):
    """One change that happened `count` times in a step window, first at `time` seconds."""

    step: int
    kind: str
    name: str
    change: dict[str, Any]
    count: int
    time: float
    after_min: float  # Seconds from the start of the step to the first occurrence.
    after_max: float  # Seconds from the start of the step to the last occurrence.
    combined: int = 0
    racy: bool = False
    is_chance: bool = False  # Racy, and may not happen at all, such as a probe in a Pod's last second.

    @cached_property
    def key(self) -> tuple[int, str, str, str]:
        """The key that identifies this entry across runs."""
        change = json_codec.dumps(self.change, sort_keys=True).decode()
        return self.step, self.kind, self.name, change


class Moment(msgspec.Struct, frozen=True):
    """One occurrence of an entry's change. Unlike the entry's name, `name` includes the Pod number."""

    entry: Entry
    name: str
    time: float
    count: int  # More than one for an event whose count rises by several at once.


class Placement(msgspec.Struct, frozen=True):
    """The binding of a Pod to a node."""

    step: int
    time: float
    pod: str
    node: str


class Settled(msgspec.Struct):
    """The last seen counters of every workload at the end of a step window."""

    step: int
    time: float
    state: dict[str, Facts]


class Outcome(msgspec.Struct):
    """The ordered outcome of a recording."""

    name: str
    entries: list[Entry]
    settled: list[Settled]
    chains: dict[str, list[tuple[float, str]]]  # The ordered changes of each object, by placeholder name.
    silences: list[Object]  # For each node that left Ready: how long its Lease had not been renewed.
    moments: list[Moment] = []  # The individual occurrences of all entries.
    placements: list[Placement] = []
    controllers: ControllerManagerConfiguration = ControllerManagerConfiguration()  # For their polling periods.


def ordered_outcome(lines: Iterable[Object], facts_of: Callable[[str, Object], Facts] = facts) -> Outcome:
    """Summarizes a whole recording. `facts_of` selects the fields of an object that are tracked."""
    rows = list(lines)
    names = Names()
    for kind in (*ORDER_OF_NAMING, None):
        for row in rows:
            if "verb" in row and row["kind"] != "Event" and kind in (None, row["kind"]):
                names.see(row["kind"], row["object"])
    names.finish()
    meta = rows[0]["meta"]
    builder = _Builder(names, meta.get("start", ""), facts_of)
    for row in rows:
        if row.get("end"):
            builder.time = row["t"]
            break
        builder.row(row)
    builder.settle()
    entries = list(builder.entries.values())
    _mark_racy(entries)
    name = meta.get("scenario", {}).get("name", "")
    controllers = flags_at(recorded_flags(rows), 0).controller_manager
    return Outcome(
        name,
        entries,
        builder.settled,
        builder.chains,
        builder.silences,
        builder.moments,
        builder.placements,
        controllers,
    )


class _Builder:
    """Walks the lines and collects entries."""

    def __init__(self, names: Names, start: str, facts_of: Callable[[str, Object], Facts]) -> None:
        self.names = names
        self.facts_of = facts_of
        self.start = start[:19]
        self.step = -1
        self.step_time = 0.0
        self.time = 0.0
        self.entries: dict[tuple[int, str, str, str], Entry] = {}
        self.settled: list[Settled] = []
        self.chains: dict[str, list[tuple[float, str]]] = {}
        self.silences: list[Object] = []
        self.moments: list[Moment] = []
        self.placements: list[Placement] = []
        self._known: dict[tuple[str, str, str], Facts] = {}
        # Updated with each change, so that the end of a step only copies references.
        self._counters: dict[str, dict[str, Facts]] = {}  # By `Kind/name` and namespace.
        self._pods: dict[tuple[str, str], str] = {}
        self._events: dict[tuple[str, str], int] = {}

    def row(self, row: Object) -> None:
        if "step" in row:
            self.time = row["t"]
            self.settle()
            self.step = row["n"]
            self.step_time = row["t"]
        elif "lease_last" in row:
            last = row["lease_last"]
            self.silences.append({**last, "silent_seconds": round(row["t"] - last["renewed_t"], 3)})
        elif "verb" in row:
            self.time = row["t"]
            if row["kind"] == "Event":
                self._event(row)
            else:
                self._object(row)

    def settle(self) -> None:
        """Records the counters of all existing objects. A name has its namespace only if it would be ambiguous."""
        state = {
            name if len(namespaces) == 1 else name.replace("/", f"/{namespace}/", 1): counted
            for name, namespaces in self._counters.items()
            for namespace, counted in namespaces.items()
        }
        if pods := Counter(self._pods.values()):
            state["pods"] = dict(sorted(pods.items()))
        self.settled.append(Settled(self.step, self.time, state))

    def _event(self, row: Object) -> None:
        obj = row["object"]
        about = obj.get("involvedObject") or {}
        if row["verb"] == "DELETED" or is_fake(str(about.get("kind", "")), str(about.get("name", ""))):
            return
        if obj.get("reportingComponent") == NOTICE_SOURCE:
            return
        key = (row["namespace"], row["name"])
        count = obj.get("count") or (obj.get("series") or {}).get("count") or 1
        before_start = (obj.get("firstTimestamp") or self.start)[:19] < self.start
        was = self._events.get(key, count - 1 if before_start else 0)
        self._events[key] = count
        if count == was or row.get("initial"):
            return
        message = self.names.text(obj.get("message") or "")
        if obj.get("reason") == "Scheduled":
            message = CHOSEN_NODE.sub(" to <node>", message)
        source = (obj.get("source") or {}).get("component") or obj.get("reportingComponent", "")
        source = INSTANCE_ID.sub("", source)
        change = {"reason": obj.get("reason", ""), "message": message, "type": obj.get("type", ""), "from": source}
        name = f"{about.get('kind')}/{self.names.of(str(about.get('kind')), str(about.get('name')))}"
        entry = self._add("Event", name, change, count - was)
        if UNANSWERED.match(message) and "/terminating" in self._pods.get((row["namespace"], name), ""):
            entry.racy = entry.is_chance = True

    def _object(self, row: Object) -> None:
        kind = row["kind"]
        name = row["name"]
        obj = row["object"]
        key = (kind, row["namespace"], name)
        artefact = is_fake(kind, name) or name == "openshift-service-ca.crt"
        if artefact or (kind == "Namespace" and self.step < 0):
            return
        placeholder = self.names.of(kind, name)
        self._count(row, f"{kind}/{placeholder}")
        if row["verb"] == "DELETED":
            self._known.pop(key, None)
            self._happened(kind, placeholder, {"life": "deleted"}, "deleted")
            return
        new = self.facts_of(kind, obj)
        old = self._known.get(key)
        self._known[key] = new
        if row.get("initial"):
            return
        if old is None:
            self._happened(kind, placeholder, {"life": "created"}, "created")
            old = {}
        for fact in sorted({*old, *new}, key=lambda fact: (fact != "life", fact)):
            if old.get(fact) != new.get(fact):
                self._fact(kind, placeholder, fact, old.get(fact), new.get(fact), obj)

    def _count(self, row: Object, name: str) -> None:
        if row["kind"] == "Pod":
            self._pods[row["namespace"], name] = pod_state(row["object"])
        elif (found := counters(row["kind"], row["object"])) is not None:
            counted = {k: self.names.text(v) if isinstance(v, str) else v for k, v in found.items()}
            self._counters.setdefault(name, {})[row["namespace"]] = counted
        if row["verb"] == "DELETED":
            self._pods.pop((row["namespace"], name), None)
            self._counters.get(name, {}).pop(row["namespace"], None)

    def _fact(self, kind: str, name: str, fact: str, old: Any, new: Any, obj: Object) -> None:
        if fact == "node" and new:
            self.placements.append(Placement(self.step, self.time, name, new))
            self._happened(kind, name, {"node": "assigned"}, f"node: ->{new}")
            return
        change = self._change(fact, old, new, obj)
        if change is not None and not (old is None and new == ""):
            self._happened(kind, name, change, ", ".join(f"{key}: {value}" for key, value in change.items()))

    def _change(self, fact: str, old: Any, new: Any, obj: Object) -> dict[str, Any] | None:
        if fact == "life":
            return {"life": "deleting", "grace": obj["metadata"].get("deletionGracePeriodSeconds")}
        if fact.startswith("condition:"):
            if fact == "condition:PodScheduled" and new is None:
                return None
            message = self.names.text((new or ("", ""))[1])
            return {
                "condition": fact.removeprefix("condition:"),
                "from": (old or ("",))[0],
                "to": (new or ("",))[0],
                "message": message,
            }
        if fact.startswith("taint:"):
            return {"taint": ("+" if new else "-") + fact.removeprefix("taint:")}
        if fact in QUIET_WHEN_FALSE and not old and not new:
            return None
        return {fact: f"{self._shown(old)}->{self._shown(new)}"}

    def _shown(self, value: Any) -> str:
        return "" if value is None else self.names.text(str(value))

    def _happened(self, kind: str, name: str, change: dict[str, Any], told: str) -> None:
        self.chains.setdefault(f"{kind}/{name}", []).append((self.time, told))
        self._add(kind, name, change, 1)

    def _add(self, kind: str, name: str, change: dict[str, Any], count: int) -> Entry:
        combined = str(change.get("message") or "").startswith(COMBINED)
        if combined:
            change = {**change, "message": change["message"].removeprefix(COMBINED)}
        loose = {k: without_pod_numbers(v) if isinstance(v, str) else v for k, v in change.items()}
        after = round(self.time - self.step_time, 3)
        entry = Entry(self.step, kind, without_pod_numbers(name), loose, 0, self.time, after, after)
        entry = self.entries.setdefault(entry.key, entry)
        entry.count += count
        self.moments.append(Moment(entry, name, self.time, count))
        entry.combined += count if combined else 0
        entry.after_max = after
        return entry


def is_fake(kind: str, name: str) -> bool:
    """Whether this is a fake node that the recording tool kept Ready, possibly for another scenario."""
    return kind == "Node" and name.startswith("fake-")


def _mark_racy(entries: list[Entry]) -> None:
    """Marks what may differ between two real runs: a rolling update's intermediate sizes, and repeated failures."""
    sizes = Counter((e.step, e.name) for e in entries if e.kind == "ReplicaSet" and "spec.replicas" in e.change)
    many = {key for key, number in sizes.items() if number > 1}
    for entry in entries:
        reason = entry.change.get("reason")
        if "spec.replicas" in entry.change and (entry.step, entry.name) in many:
            entry.racy = True
        if reason == "ScalingReplicaSet":
            entry.racy |= any((entry.step, word) in many for word in entry.change["message"].split())
        if reason == "FailedCreate" or (reason == "FailedScheduling" and entry.count > 1):
            entry.racy = True


UNANSWERED = re.compile(r"Readiness probe failed: .*(connection refused|i/o timeout)$")
POD_OF_PLACEHOLDER = re.compile(r"(<(?:rs|job)\d+>)-[bcdfghjklmnpqrstvwxz2456789]{5}\b")
UID = re.compile(r"\b[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}\b")
ADDRESS = re.compile(r"\b10\.(\d+\.){2}\d+\b|\b192\.168\.\d+\.\d+\b")
TIME = re.compile(r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?( ?[+-]0000 UTC|Z)?( m=[+0-9.]+)?")
PULL = re.compile(r" in [0-9.hmµus]+ \([0-9.hmµus]+ including waiting\)\. Image size: \d+ bytes\.")
PULLED = " in <duration> (<duration> including waiting). Image size: <number> bytes."
WORD = re.compile(r"[a-z0-9]+(?:[.-]+[a-z0-9]+)*")
JOINT = re.compile(r"([.-])")
PIECES_MAX = 63
# Older recordings have it in `POD_NS(UID)`.
RUN_NAMESPACE = re.compile(r"(?<=_)kubesim-[a-z0-9-]+-[0-9a-f]{5}(?=\()")
NUMBERED_POD = re.compile(r"<p\d+>")


class Names:
    """The placeholders of one recording. Call `see` for every object, then `finish`, and then `of` or `text`."""

    def __init__(self) -> None:
        self._placeholders: dict[tuple[str, str], str] = {}
        self._numbers: Counter[tuple[str, str]] = Counter()
        self._texts: dict[str, str] = {}  # Generated names, and the hashes of templates.

    def see(self, kind: str, obj: Object) -> str:
        """Assigns a placeholder to an object, or returns the one that it already has."""
        name: str = obj["metadata"]["name"]
        known = self._placeholders.get((kind, name))
        if known is not None:
            return known
        base, tag = self._base(kind, obj)
        if not tag:
            placeholder = base or name
        else:
            self._numbers[base, tag] += 1
            placeholder = f"{base}-<{tag}{self._numbers[base, tag]}>"
        self._placeholders[kind, name] = placeholder
        return placeholder

    def finish(self) -> None:
        """Prepares `text`. Call it after all objects have been seen."""
        for (kind, name), text in self._placeholders.items():
            if name != text:
                self._texts.setdefault(name, text)
                if kind in ("ReplicaSet", "ControllerRevision"):
                    self._texts.setdefault(name.rpartition("-")[2], text.rpartition("-")[2])

    def of(self, kind: str, name: str) -> str:
        """The placeholder of an object, or its name if it was never seen."""
        return self._placeholders.get((kind, name), name)

    def text(self, text: str) -> str:
        """Replaces the random parts of a message with placeholders."""
        text = WORD.sub(self._replaced, RUN_NAMESPACE.sub("default", text))
        text = POD_OF_PLACEHOLDER.sub(r"\1-<p>", text)
        text = PULL.sub(PULLED, UID.sub("<uid>", text))
        return TIME.sub("<time>", ADDRESS.sub("<ip>", text))

    def _replaced(self, word: re.Match[str]) -> str:
        """Replaces generated names in a word. Looking up its pieces is faster than trying every known name."""
        if "-" not in word[0]:
            return self._texts.get(word[0], word[0])
        pieces = JOINT.split(word[0])  # The separators are at the odd indexes.
        begin = 0
        while begin < len(pieces):
            for end in range(min(len(pieces), begin + PIECES_MAX), begin, -2):
                if found := self._texts.get("".join(pieces[begin:end])):
                    pieces[begin:end] = [found]
                    break
            begin += 2
        return "".join(pieces)

    def _base(self, kind: str, obj: Object) -> tuple[str, str]:
        """Returns the prefix of a generated name and the tag for its kind.

        The tag is "" if the name needs no number.
        """
        owner = controller_of(obj)
        prefix = obj["metadata"].get("generateName", "")
        if kind == "ReplicaSet" and owner:
            return owner["name"], "rs"
        if kind == "Pod" and prefix.endswith("-") and (owner or {}).get("kind") != "StatefulSet":
            base = prefix[:-1]
            return self._placeholders.get(("ReplicaSet", base)) or self.of("Job", base), "p"
        if kind == "EndpointSlice" and prefix:
            return prefix.rstrip("-"), "s"
        if kind == "Job" and owner:
            return owner["name"], "job"
        if kind == "Job" and prefix:
            return prefix.rstrip("-"), "job"
        if kind == "PersistentVolumeClaim" and owner and owner["kind"] == "Pod":  # Of an ephemeral volume.
            return obj["metadata"]["name"].replace(owner["name"], self.of("Pod", owner["name"]), 1), ""
        if kind == "ControllerRevision" and owner:
            return owner["name"], "rev"
        return "", ""


def without_pod_numbers(text: str) -> str:
    """Replaces `<p3>` with `<p>`, because the order of a workload's replicas is random."""
    return NUMBERED_POD.sub("<p>", text)
