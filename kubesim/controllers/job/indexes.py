"""Pure functions for the completion indexes of an Indexed Job.

The status stores sets of indexes as text, such as "0-4,7". Three or more consecutive indexes are written as a range. An
index stays recorded in the status after its Pod is deleted.

Left out: upstream also accepts a sign in the index and failure count annotations of a Pod, as in `+1`.
Upstream: pkg/controller/job/indexed_job_utils.go.
"""

from collections.abc import Iterable, Sequence
from itertools import groupby
from typing import Any

from kubesim.api.meta import with_fields
from kubesim.api.stored import Object, Stored
from kubesim.controllers.pod_ranking import sort_active_pods

COMPLETION_INDEX = "batch.kubernetes.io/job-completion-index"  # An annotation and a label.
FAILURE_COUNT = "batch.kubernetes.io/job-index-failure-count"
IGNORED_FAILURE_COUNT = "batch.kubernetes.io/job-index-ignored-failure-count"
INDEX_VARIABLE = "JOB_COMPLETION_INDEX"
NAME_MAX = 63
RANDOM_SUFFIX = 5
INT32_DIGITS = 10

Intervals = list[tuple[int, int]]  # Sorted (first, last) pairs, both inclusive.


def get_completion_index(pod: Stored) -> int | None:
    """Returns the Pod's completion index, or None if it has none."""
    text = pod.metadata.annotations.get(COMPLETION_INDEX, "")
    return int(text) if text.isascii() and text.isdecimal() and len(text) <= INT32_DIGITS else None


def by_completion_index(pod: Stored) -> int:
    """A sort key that puts Pods without an index first."""
    index = get_completion_index(pod)
    return -1 if index is None else index


def parse_indexes(text: str, completions: int) -> Intervals:
    """Parses text such as "0-4,7". Indexes greater than or equal to `completions` are dropped."""
    found: Intervals = []
    for part in filter(None, text.split(",")):
        first, _, last = part.partition("-")
        begin = int(first)
        end = int(last or first)
        if begin >= completions:
            break
        add_interval(found, begin, min(end, completions - 1))
    return found


def format_indexes(intervals: Intervals) -> str:
    """`[(0, 4), (7, 7)]` → "0-4,7"."""
    parts = []
    for first, last in intervals:
        separator = "," if last == first + 1 else "-"
        parts.append(str(first) if first == last else f"{first}{separator}{last}")
    return ",".join(parts)


def add_interval(intervals: Intervals, first: int, last: int) -> None:
    """Appends an interval, and merges it with the last one if they are adjacent or overlap."""
    if intervals and intervals[-1][1] >= first - 1:
        intervals[-1] = (intervals[-1][0], max(last, intervals[-1][1]))
    else:
        intervals.append((first, last))


def with_indexes(intervals: Intervals, indexes: Iterable[int]) -> Intervals:
    """Returns the intervals with these indexes added."""
    merged: Intervals = []
    for first, last in sorted([*intervals, *((index, index) for index in indexes)]):
        add_interval(merged, first, last)
    return merged


def count_indexes(intervals: Intervals) -> int:
    """Returns the number of indexes in the intervals."""
    return sum(last - first + 1 for first, last in intervals)


def has_index(intervals: Intervals, index: int) -> bool:
    """Whether an index is in one of the intervals."""
    return any(first <= index <= last for first, last in intervals)


def first_pending_indexes(taken: Intervals, active: Iterable[int], count: int, completions: int) -> list[int]:
    """Returns the first `count` indexes that are neither `taken` (succeeded or failed) nor `active`."""
    busy = with_indexes(taken, active)
    pending: list[int] = []
    candidate = 0
    for first, last in [*busy, (completions, completions)]:
        while candidate < min(first, completions) and len(pending) < count:
            pending.append(candidate)
            candidate += 1
        candidate = last + 1
    return pending


def split_duplicate_index_pods(pods: Sequence[Stored], completions: int) -> tuple[list[Stored], list[Stored]]:
    """Splits active Pods into those with a missing, out-of-range or duplicate index, and the rest.

    Of several Pods with the same index, the one with the most progress is kept.
    """
    surplus: list[Stored] = []
    rest: list[Stored] = []
    for index, group in groupby(sorted(pods, key=by_completion_index), key=by_completion_index):
        same = list(group)
        if len(same) > 1:
            same = sort_active_pods(same)
        if 0 <= index < completions:
            rest.append(same.pop())
        surplus += same
    return surplus, rest


def failure_counts(pod: Stored) -> tuple[int, int]:
    """Returns how often the Pod's index failed before: counted failures, and failures that the policy ignores."""
    annotations = pod.metadata.annotations
    texts = (annotations.get(FAILURE_COUNT, "0"), annotations.get(IGNORED_FAILURE_COUNT, "0"))
    counted, ignored = (_parse_count(text) for text in texts)
    return counted, ignored


def _parse_count(text: str) -> int:
    is_valid = text.isascii() and text.isdecimal() and len(text) <= INT32_DIGITS and int(text) < 2**31
    return int(text) if is_valid else 0


def indexed_pod(pod: Object, job_name: str, index: int, counts: tuple[int, int] | None) -> Object:
    """Adds the index to a Pod's name, hostname, annotations, labels and environment."""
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
    """Adds JOB_COMPLETION_INDEX to a container's environment, unless the user has set it."""
    environment: list[dict[str, Any]] = container.get("env") or []
    if any(variable["name"] == INDEX_VARIABLE for variable in environment):
        return container
    source = {"fieldRef": {"apiVersion": "v1", "fieldPath": f"metadata.labels['{COMPLETION_INDEX}']"}}
    return {**container, "env": [*environment, {"name": INDEX_VARIABLE, "valueFrom": source}]}
