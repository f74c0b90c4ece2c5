"""The completion indexes of an Indexed Job: which succeeded, which failed, which Pod has which. Pure.

A Job's status keeps indexes as text such as "0-4,7": a run of three or more has a hyphen, two neighbours a comma. An
index that the status has recorded stays recorded after its Pod is deleted.
Upstream: pkg/controller/job/indexed_job_utils.go.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any

from kubesim.api.meta import with_fields
from kubesim.api.stored import Object, Stored

COMPLETION_INDEX = "batch.kubernetes.io/job-completion-index"  # An annotation and a label.
FAILURE_COUNT = "batch.kubernetes.io/job-index-failure-count"
IGNORED_FAILURE_COUNT = "batch.kubernetes.io/job-index-ignored-failure-count"
INDEX_VARIABLE = "JOB_COMPLETION_INDEX"
NAME_MAX = 63
RANDOM_SUFFIX = 5

Intervals = list[tuple[int, int]]  # First and last of each run, in order.


def completion_index(pod: Stored) -> int | None:
    """The index that a Pod works on; None if it has none."""
    text = pod.metadata.annotations.get(COMPLETION_INDEX, "")
    return int(text) if text.isascii() and text.isdecimal() else None


def parse_indexes(text: str, completions: int) -> Intervals:
    """Parses "0-4,7"; indexes from `completions` on are dropped."""
    found: Intervals = []
    for part in filter(None, text.split(",")):
        first, _, last = part.partition("-")
        begin = int(first)
        end = int(last or first)
        if begin >= completions:
            break
        add_interval(found, begin, min(end, completions - 1))
    return found


def indexes_text(intervals: Intervals) -> str:
    """`[(0, 4), (7, 7)]` → "0-4,7"."""
    parts = []
    for first, last in intervals:
        joint = "," if last == first + 1 else "-"
        parts.append(str(first) if first == last else f"{first}{joint}{last}")
    return ",".join(parts)


def add_interval(intervals: Intervals, first: int, last: int) -> None:
    """Appends a run, and joins it to the last one if they touch or overlap."""
    if intervals and intervals[-1][1] >= first - 1:
        intervals[-1] = (intervals[-1][0], max(last, intervals[-1][1]))
    else:
        intervals.append((first, last))


def with_indexes(intervals: Intervals, indexes: Iterable[int]) -> Intervals:
    """The intervals with these indexes added."""
    merged: Intervals = []
    for first, last in sorted([*intervals, *((index, index) for index in indexes)]):
        add_interval(merged, first, last)
    return merged


def total(intervals: Intervals) -> int:
    """How many indexes there are in all."""
    return sum(last - first + 1 for first, last in intervals)


def has_index(intervals: Intervals, index: int) -> bool:
    """Whether an index is in one of the intervals."""
    return any(first <= index <= last for first, last in intervals)


def first_pending(taken: Intervals, active: Iterable[int], count: int, completions: int) -> list[int]:
    """The first `count` indexes that are neither in `taken` (succeeded or failed) nor `active`."""
    busy = with_indexes(taken, active)
    pending: list[int] = []
    candidate = 0
    for first, last in [*busy, (completions, completions)]:
        while candidate < min(first, completions) and len(pending) < count:
            pending.append(candidate)
            candidate += 1
        candidate = last + 1
    return pending


def duplicates(pods: Sequence[Stored], completions: int) -> tuple[list[Stored], list[Stored]]:
    """Active Pods to delete (without an index, with one too high, or with one that another has), and the rest."""
    surplus: list[Stored] = []
    rest: list[Stored] = []
    seen: dict[int, None] = {}
    for pod in sorted(pods, key=lambda pod: -1 if (index := completion_index(pod)) is None else index):
        index = completion_index(pod)
        if index is None or index >= completions or index in seen:
            surplus.append(pod)
        else:
            seen[index] = None
            rest.append(pod)
    return surplus, rest


def failure_counts(pod: Stored) -> tuple[int, int]:
    """How often its index failed before this Pod: failures that count, and those that the failure policy ignores."""
    annotations = pod.metadata.annotations
    texts = (annotations.get(FAILURE_COUNT, "0"), annotations.get(IGNORED_FAILURE_COUNT, "0"))
    counted, ignored = (int(text) if text.isdecimal() else 0 for text in texts)
    return counted, ignored


def indexed_pod(pod: Object, job_name: str, index: int, counts: tuple[int, int] | None) -> Object:
    """A Job's Pod with the name, host name, annotation, label and environment variable of its index."""
    annotations = {**(pod["metadata"].get("annotations") or {}), COMPLETION_INDEX: str(index)}
    if counts is not None:
        annotations[FAILURE_COUNT] = str(counts[0])
        if counts[1]:
            annotations[IGNORED_FAILURE_COUNT] = str(counts[1])
    suffix = f"-{index}-"
    fields = {
        "generateName": job_name[: NAME_MAX - RANDOM_SUFFIX - len(suffix)] + suffix,
        "labels": {**(pod["metadata"].get("labels") or {}), COMPLETION_INDEX: str(index)},
        "annotations": annotations,
    }
    pod = with_fields(pod, fields, "metadata")
    spec = {"hostname": f"{job_name}-{index}"} | {
        name: [with_index_variable(container) for container in pod["spec"][name]]
        for name in ("initContainers", "containers")
        if pod["spec"].get(name)
    }
    return with_fields(pod, spec, "spec")


def with_index_variable(container: Object) -> Object:
    """The container with JOB_COMPLETION_INDEX, unless the user has set that variable."""
    environment: list[dict[str, Any]] = container.get("env") or []
    if any(variable["name"] == INDEX_VARIABLE for variable in environment):
        return container
    source = {"fieldRef": {"apiVersion": "v1", "fieldPath": f"metadata.labels['{COMPLETION_INDEX}']"}}
    return {**container, "env": [*environment, {"name": INDEX_VARIABLE, "valueFrom": source}]}
