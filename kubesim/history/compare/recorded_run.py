"""Reads, validates and summarizes a recording for comparison.

Simulated and real clusters use the same format (docs/reference/recordings.md). An invalid file gets a one-sentence
error with the line number. Several runs of a scenario can be given as files, as a directory or as a glob pattern.

A comparison also covers PersistentVolumeClaims, volumes, Pod conditions and containers. The ordered outcome leaves them
out, because recordings of a real control plane with hollow nodes say nothing about containers.
"""

import glob
import gzip
import zlib
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import msgspec

from kubesim.api import json_codec
from kubesim.api.files import read_lines
from kubesim.api.masking import masked_step
from kubesim.api.stored import Object
from kubesim.history.recording import Outcome, facts, ordered_outcome
from kubesim.history.recording.requests import REQUESTS, recorded_requests
from kubesim.phrases import pluralize

SUFFIXES = (".jsonl", ".jsonl.gz")
NO_SEED = -1  # The seed in the first line of a replay's recording.
SIMULATED = "simulated"  # The entry of that line that marks a simulation with the same seed.
REPLAY = "replay"  # The entry of that line with the real nodes and the adaptations to them.
LESSON = "lesson"  # The entry with the scenario's expectations.
WITHOUT_BEHAVIOURS = "withoutBehaviors"  # The entry of a simulated run that ignores what is described for these images.
OTHER_PODS = "otherPods"  # The entry that marks a simulated run with the Pods of the real cluster's other namespaces.
IMITATED = "imitated"  # The entry of `replay` with the images for which a stand-in imitates a behavior.
AGAINST_KUBESIM = "The cluster was a kubesim, so this result says nothing about real Kubernetes."
VERBS = ("ADDED", "MODIFIED", "DELETED")


PHASED = {"PersistentVolumeClaim", "PersistentVolume"}
# PodReadyToStartContainers is left out: how many milliseconds it is False only depends on the machine's speed.
POD_CONDITIONS = {"Ready", "ContainersReady", "Initialized"}
QUIET_REASONS = {"", "ContainerCreating", "PodInitializing"}  # Every Pod has these briefly.


class RecordingError(Exception):
    """A file is not a valid recording. The message names the line."""


class RecordedRun(msgspec.Struct, frozen=True):
    """The summary of one run.

    `nodes` holds the Nodes as they were first seen, `steps` the scenario's steps and `exits` their exit codes. `rows`
    holds the lines of the recording, if the caller asked to keep them.
    """

    label: str
    meta: Object
    outcome: Outcome
    nodes: dict[str, Object]
    steps: tuple[tuple[float, Object], ...]
    exits: dict[int, int]
    delay: float = 0.0  # See `delay_of`.
    rows: tuple[Object, ...] = ()

    @property
    def replay(self) -> Object:
        """How the scenario was fitted to a real cluster; empty if the recording does not say."""
        found = self.meta.get(REPLAY)
        return found if isinstance(found, dict) else {}

    @property
    def is_simulated(self) -> bool:
        """Whether kubesim ran the scenario in virtual time."""
        return bool(self.meta.get("seed", NO_SEED) != NO_SEED or self.meta.get(SIMULATED))

    @property
    def cluster(self) -> str:
        """`kubesim`, or the kind of the real cluster, such as `minikube`."""
        if self.is_simulated:
            return "kubesim"
        kind = self.replay.get("cluster")
        return str(kind) if kind and kind != "kubesim" else "the cluster"

    @property
    def is_served_kubesim(self) -> bool:
        """Whether a replay's cluster was a kubesim, and not a real one."""
        return not self.is_simulated and self.replay.get("cluster") == "kubesim"

    @property
    def description(self) -> str:
        """The cluster of a replay, in a few words."""
        size = pluralize(len(self.nodes), "node")
        return str(self.replay.get("recordedOn") or f"Kubernetes {self.meta.get('server')} with {size}")

    @property
    def has_hollow_nodes(self) -> bool:
        """Whether kubelets are kubemark's, which run no containers."""
        about = ((node.get("status") or {}).get("nodeInfo") or {} for node in self.nodes.values())
        return any(each.get("containerRuntimeVersion", "").startswith("fakeRuntime:") for each in about)

    @property
    def has_real_containers(self) -> bool:
        """Whether the run was no simulation, and its nodes were not hollow."""
        return not self.is_simulated and not self.has_hollow_nodes


def recordings_in(place: str) -> list[Path]:
    """Lists the recordings for a file, directory or glob pattern, sorted. Raises RecordingError if there are none."""
    path = Path(place)
    if path.is_dir():
        found = sorted(each for each in path.iterdir() if each.name.endswith(SUFFIXES))
        if not found:
            raise RecordingError(f"{place}: this directory contains no recordings (*.jsonl, *.jsonl.gz)")
        return found
    if path.exists() or not glob.has_magic(place):
        return [path]
    found = sorted(Path(each) for each in glob.glob(place))
    if not found:
        raise RecordingError(f"{place}: no file matches")
    return found


def read_run(path: Path, *, keeps_rows: bool = False) -> RecordedRun:
    """Reads and summarizes one recording."""
    lines = list(checked_lines(path))
    run = run_of(lines, str(path))
    return msgspec.structs.replace(run, rows=tuple(lines)) if keeps_rows else run


def run_of(lines: Sequence[Object], label: str) -> RecordedRun:
    """Summarizes the lines of a validated recording."""
    lines = [line for line in lines if not line.get("for_stops")]  # A real cluster's recording lacks these kinds.
    try:
        outcome = ordered_outcome(lines, wider_facts)
    except (KeyError, TypeError, AttributeError, ValueError, IndexError) as error:
        raise RecordingError(
            f"{label}: an object is not a valid Kubernetes object ({type(error).__name__}: {error})"
        ) from None
    nodes: dict[str, Object] = {}
    for line in lines:
        if line.get("kind") == "Node":
            nodes.setdefault(line["name"], line["object"])
    # A step must equal its masked form in another recording.
    steps = tuple((float(line["t"]), masked_step(line["step"])) for line in lines if "step" in line)
    exits = {line["n"]: line["exit"] for line in lines if "exit" in line}
    return RecordedRun(label, lines[0]["meta"], outcome, nodes, steps, exits, delay_of(lines))


def delay_of(lines: Sequence[Object]) -> float:
    """Estimates the latency of a watch event plus a write on a replay's busy API server; 0 for other runs.

    It is the upper quartile of the times from a Pod's creation to its binding, for Pods with no change in between.
    """
    meta = lines[0]["meta"]
    if meta.get("seed") != NO_SEED or meta.get(SIMULATED):
        return 0.0
    created: dict[str, float] = {}
    delays = []
    for line in lines:
        if "fault" in line.get("step", ()):
            break  # From here on, a Pod may wait for a stopped scheduler.
        if line.get("kind") != "Pod" or line.get("initial"):
            continue
        began = created.pop(line["name"], None)
        is_bound = (line["object"].get("spec") or {}).get("nodeName")
        if line["verb"] == "ADDED" and not is_bound:
            created[line["name"]] = line["t"]
        elif began is not None and is_bound:
            delays.append(line["t"] - began)
    return round(float(sorted(delays)[len(delays) * 3 // 4]), 3) if delays else 0.0


def checked_lines(path: Path) -> Iterator[Object]:
    """Yields the validated lines of a recording."""
    number = 0
    try:
        for number, line in enumerate(read_lines(path), 1):
            if number == 1 and not line.strip():
                raise RecordingError(f"{path} is not a recording: its first line is empty")
            if line.strip():
                yield checked(line, number, path)
    except FileNotFoundError:
        raise RecordingError(f"{path}: there is no such file") from None
    except EOFError:
        raise RecordingError(
            f"{path} is truncated after line {number}: the compressed data ends unexpectedly"
        ) from None
    except (gzip.BadGzipFile, zlib.error) as error:
        raise RecordingError(f"{path} cannot be decompressed after line {number}: {error}") from None
    except OSError as error:
        raise RecordingError(f"{path} cannot be read: {error.strerror or error}") from None
    if number == 0:
        raise RecordingError(f"{path} is not a recording: it is empty")


def checked(line: bytes, number: int, path: Path) -> Object:
    """Parses one line. Raises RecordingError if it is invalid."""
    where = f"{path}, line {number}"
    try:
        row: Any = json_codec.loads(line)
    except json_codec.JSONDecodeError as error:
        raise RecordingError(f"{where} is not JSON: {error}") from None
    if not isinstance(row, dict):
        raise RecordingError(f"{where} is not a JSON object")
    if number == 1 and not isinstance(row.get("meta"), dict):
        raise RecordingError(f"{path} is not a recording: its first line has no `meta`")
    if not isinstance(row.get("t"), int | float):
        raise RecordingError(f"{where} has no time `t` in seconds")
    fault = fault_of(row)
    if fault:
        raise RecordingError(f"{where}: {fault}")
    return row


def fault_of(row: Object) -> str:
    """Describes what is wrong with a parsed line; "" if it is valid."""
    if "verb" in row:
        if row["verb"] not in VERBS:
            return f"`verb` must be one of {', '.join(VERBS)}, not {row['verb']!r}"
        for key in ("kind", "namespace", "name"):
            if not isinstance(row.get(key), str):
                return f"`{key}` is missing or not a string"
        obj = row.get("object")
        if not isinstance(obj, dict) or not isinstance(obj.get("metadata"), dict) or "name" not in obj["metadata"]:
            return "`object` is not a Kubernetes object: it has no metadata.name"
    if "step" in row and not (isinstance(row.get("n"), int) and isinstance(row["step"], dict)):
        return "a step needs a number `n` and an action"
    if "exit" in row and not isinstance(row.get("n"), int):
        return "an exit code needs the number `n` of its step"
    last = row.get("lease_last")
    if "lease_last" in row and not (isinstance(last, dict) and {"node", "renewed_t"} <= last.keys()):
        return "`lease_last` needs `node` and `renewed_t`"
    try:
        recorded_requests([row])
    except msgspec.ValidationError as error:
        return f"`{REQUESTS}` is invalid: {error}"
    return ""


def wider_facts(kind: str, obj: Object) -> Object:
    """Returns the facts of the ordered outcome, plus volume phases, Pod conditions and container states."""
    found = facts(kind, obj)
    status = obj.get("status") or {}
    if kind in PHASED:
        found["phase"] = status.get("phase", "")
    elif kind == "Pod":
        for entry in status.get("conditions") or ():
            if entry["type"] in POD_CONDITIONS:
                stated = f"{entry['status']}/{entry.get('reason', '')}"
                found[f"condition:{entry['type']}"] = (stated, entry.get("message", ""))
        for container in (*(status.get("initContainerStatuses") or ()), *(status.get("containerStatuses") or ())):
            state = container.get("state") or {}
            reason = str((state.get("waiting") or {}).get("reason", ""))
            if reason not in QUIET_REASONS:
                found[f"waiting.{container['name']}"] = reason
            ended = state.get("terminated") or (container.get("lastState") or {}).get("terminated")
            if ended:
                found[f"ended.{container['name']}"] = f"{ended.get('reason', '')} ({ended.get('exitCode', 0)})"
    return found
