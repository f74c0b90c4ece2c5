"""Builds the classroom table, one row per cluster, from the received messages. It does no I/O."""

from collections import Counter
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Annotated, Any

import msgspec

from kubesim.api import json_codec
from kubesim.serve.bridge.topics import ON_ITS_WAY, ROOT, SCHEMA

CLUSTERS_MAX = 1000  # Any client may publish on the bus; this limits the size of the table.
OBJECTS_MAX = 20_000  # Per cluster.
SILENT_SECONDS = 15  # A cluster that has not posted for this long is offline.
STUCK_SECONDS = 300
Small = Annotated[int, msgspec.Meta(ge=0, le=1 << 31)]


class Goal(msgspec.Struct, frozen=True):
    """The current status of a goal of an exercise."""

    say: str
    holds: bool
    undecided: bool = False


class Student(msgspec.Struct, frozen=True, rename="camel"):
    """The payload of the topic `student`."""

    exercise: str = ""
    goals: tuple[Goal, ...] = ()
    hints: Small = 0
    idle_seconds: Small = 0


@dataclass
class ClusterSeen:
    """The last messages of one cluster."""

    name: str
    online: bool = False
    dropped: int = 0
    clock: Mapping[str, Any] = field(default_factory=dict)
    nodes: dict[str, Mapping[str, Any]] = field(default_factory=dict)
    pods: dict[str, Mapping[str, Any]] = field(default_factory=dict)
    components: dict[str, Mapping[str, Any]] = field(default_factory=dict)
    last_fault: str = ""
    strange: int = 0  # The number of messages with a different schema version.
    student: Student = field(default_factory=Student)
    instance: str = ""
    posted_seconds: float | None = None  # Wall-clock time. None with a broker, where the last will is used.

    def troubles(self) -> list[str]:
        """A short description of each problem. A powered-off node counts once, not once per process."""
        components = self.components.values()
        alive = [each.get("host") for each in components if each.get("state") == "running"]
        stopped = [each for each in components if each.get("state") != "running"]
        off = [name for name in sorted(self.nodes) if name not in alive and any(c.get("host") == name for c in stopped)]
        down = [each for each in stopped if each.get("host") not in off]
        explained = [*off, *(each.get("host") for each in down)]
        lost = [name for name, node in self.nodes.items() if node.get("ready") != "True" and name not in explained]
        pods = Counter(
            (app_of(name, pod), reason)
            for name, pod in self.pods.items()
            if (reason := str(pod.get("trouble", pod.get("reason", "")))) not in ON_ITS_WAY
            and not pod.get("terminating")
        )
        return [
            *(f"{name} is off" for name in off),
            *sorted(f"{each.get('name')} is down" for each in down),
            *sorted(f"{name} is not ready" for name in lost),
            *sorted(f"{app}{f' ({count})' if count > 1 else ''}: {why}" for (app, why), count in pods.items()),
        ]

    def row(self) -> dict[str, Any]:
        """The data of this cluster's row, for both the table and JSON output."""
        ready = [name for name, node in self.nodes.items() if node.get("ready") == "True"]
        running = [pod for pod in self.pods.values() if pod.get("phase") == "Running" and pod.get("ready")]
        stopped = [str(each.get("name", "")) for each in self.components.values() if each.get("state") != "running"]
        goals = self.student.goals
        is_solved = bool(goals) and all(goal.holds for goal in goals)
        is_working = any(not goal.holds and not goal.undecided for goal in goals)
        return {
            "cluster": self.name,
            "online": self.online,
            "date": str(self.clock.get("date", "")),
            "mode": str(self.clock.get("mode", "")),
            "speed": number(self.clock, "speed"),
            "nodes": len(self.nodes),
            "nodesReady": len(ready),
            "nodesDown": sorted(set(self.nodes) - set(ready)),
            "pods": len(self.pods),
            "podsReady": len(running),
            "componentsDown": sorted(stopped),
            "lastFault": self.last_fault,
            "dropped": self.dropped,
            "otherSchema": self.strange,
            "podsWaiting": sum(not pod.get("ready") and pod.get("phase") != "Succeeded" for pod in self.pods.values()),
            "troubles": self.troubles(),
            "solved": is_solved,
            "stuck": is_working and self.student.idle_seconds >= STUCK_SECONDS,
            **msgspec.to_builtins(self.student),
        }


class Roster:
    """All clusters below a prefix."""

    def __init__(self, prefix: str) -> None:
        self._base = f"{prefix}{ROOT}/"
        self._clusters: dict[str, ClusterSeen] = {}

    @property
    def topics(self) -> list[str]:
        """The topics that the classroom table needs."""
        states = ["bridge", "clock", "nodes/+/status", "pods/+/+/status", "components/+/status", "trace/record"]
        return [f"{self._base}+/{state}" for state in (*states, "student")]

    def ingest(self, topic: str, payload: bytes) -> None:
        """Processes one message. Unrelated messages are ignored."""
        name, _, what = topic.removeprefix(self._base).partition("/")
        fields = decode_payload(payload)
        if not topic.startswith(self._base) or not what or fields is None:
            return
        if name not in self._clusters and (not fields or len(self._clusters) >= CLUSTERS_MAX):
            return
        if what == "bridge" and not fields:  # Another teacher has removed it.
            del self._clusters[name]
            return
        self._note(self._clusters.setdefault(name, ClusterSeen(name)), what, fields)

    def ingest_all(self, name: str, states: Mapping[str, Mapping[str, Any]], now: float) -> str:
        """Replaces the whole state of a cluster. Returns the reason for a rejection, or ""."""
        seen = ClusterSeen(name, posted_seconds=now)
        before = self._clusters.get(name)
        for what, fields in states.items():
            self._note(seen, what, fields)
        if before is None and len(self._clusters) >= CLUSTERS_MAX:
            return "the room is full"
        if before is not None and before.online and before.instance != seen.instance:
            return f'another cluster has joined as "{name}"; choose another name with --student'
        self._clusters[name] = seen
        return ""

    def miss_the_silent(self, now: float) -> None:
        """Marks clusters that have stopped posting as offline, such as one on a closed laptop."""
        for seen in self._clusters.values():
            if seen.posted_seconds is not None and now - seen.posted_seconds > SILENT_SECONDS:
                seen.online = False

    def reset_retained(self) -> None:
        """Discards the states that a broker sends again after a reconnect, because it does not repeat deletions."""
        for seen in self._clusters.values():
            seen.online = False
            for known in (seen.nodes, seen.pods, seen.components):
                known.clear()

    def forget_gone(self) -> list[str]:
        """Removes the offline clusters, and returns their retained topics."""
        topics = []
        for seen in [each for each in self._clusters.values() if not each.online and not each.strange]:
            del self._clusters[seen.name]
            states = [f"{kind}/{key}/status" for kind in ("nodes", "pods", "components") for key in getattr(seen, kind)]
            topics += [f"{self._base}{seen.name}/{what}" for what in (*states, "clock", "student", "bridge")]
        return topics

    def by_need(self) -> list[dict[str, Any]]:
        """The rows in display order: stuck (longest first), with problems, working, solved, and offline."""

        def need(row: Mapping[str, Any]) -> tuple[int, ...]:
            return not row["online"], row["solved"], -row["stuck"] * row["idleSeconds"], not row["troubles"]

        return sorted(self.rows(), key=need)

    def rows(self) -> list[dict[str, Any]]:
        """One row for each cluster, by name."""
        return [self._clusters[name].row() for name in sorted(self._clusters)]

    def _note(self, seen: ClusterSeen, what: str, fields: Mapping[str, Any]) -> None:
        kind, _, name = what.partition("/")
        if fields and fields.get("schema") != SCHEMA:
            seen.strange += 1
        elif what == "student":
            with suppress(msgspec.ValidationError):
                seen.student = msgspec.convert(fields, Student)
        elif what == "bridge":
            seen.instance = str(fields.get("instance"))
            seen.online = fields.get("state") == "online"
            seen.dropped = int(number(fields, "dropped"))
        elif what == "clock":
            seen.clock = fields
        elif kind in ("nodes", "pods", "components"):
            known = {"nodes": seen.nodes, "pods": seen.pods, "components": seen.components}[kind]
            if not fields:
                known.pop(name.removesuffix("/status"), None)
            elif len(known) < OBJECTS_MAX:
                known[name.removesuffix("/status")] = fields
        elif what == "trace/record" and isinstance(record := fields.get("record"), dict) and is_fault(record):
            seen.last_fault = f"{record.get('verb')} {record.get('name')}"


def app_of(key: str, pod: Mapping[str, Any]) -> str:
    """The name that the student chose: that of the Deployment, another owner, or the Pod."""
    kind, _, owner = str(pod.get("owner", "")).partition("/")
    if kind == "ReplicaSet":
        return owner.rpartition("-")[0] or owner
    return owner if owner and kind != "Node" else key.rpartition("/")[2]


def number(fields: Mapping[str, Any], name: str) -> float:
    """The value of a numeric field; 0 if it is not a valid number."""
    found = fields.get(name, 0)
    return found if isinstance(found, int | float) and abs(found) < 1 << 53 else 0


def is_fault(record: Mapping[str, Any]) -> bool:
    """Whether a trace record is about injecting or undoing a fault."""
    return record.get("event") == "fault"


def decode_payload(payload: bytes) -> dict[str, Any] | None:
    """The fields of a message: empty for an empty message, None if it is not a JSON object."""
    if not payload:
        return {}
    try:
        fields = json_codec.loads(payload)
    except json_codec.JSONDecodeError:
        return None
    return fields if isinstance(fields, dict) else None
