"""Builds the FailedScheduling message, in kube-scheduler's wording.

    0/3 nodes are available: 1 node(s) were unschedulable, 2 Insufficient cpu.
    preemption: 0/3 nodes are available: 1 Preemption is not helpful for scheduling, 2 No preemption victims …

Reasons are counted over the nodes and sorted as strings, including the count, so "10 …" comes before "2 …".

Upstream: `FitError` in pkg/scheduler/framework/types.go.
"""

from collections import Counter

from kubesim.scheduler.framework.interface import Diagnosis

NO_NODES = "no nodes available to schedule pods"
EVENT_MESSAGE_LENGTH_MAX = 1024


def fit_error(nodes: int, diagnosis: Diagnosis) -> str:
    """The full message for a cluster of `nodes` nodes."""
    text = f"0/{nodes} nodes are available:"
    if diagnosis.pre_filter_message:
        text += f" {diagnosis.pre_filter_message}."
    elif reasons := count_reasons(nodes, diagnosis):
        text += f" {', '.join(sorted(f'{count} {reason}' for reason, count in reasons.items()))}."
    if diagnosis.post_filter_message:
        text += f" {diagnosis.post_filter_message}"
    return text


def count_reasons(nodes: int, diagnosis: Diagnosis) -> dict[str, int]:
    """The number of nodes rejected for each reason. A node may have several reasons."""
    counts: dict[str, int] = {}
    by_node = diagnosis.node_to_status.values()
    distinct = dict(zip(map(id, by_node), by_node, strict=True))  # Many nodes share a few status objects.
    statuses = [(distinct[key], count) for key, count in Counter(map(id, by_node)).items()]
    absent = nodes - len(by_node)
    if absent > 0:
        statuses.append((diagnosis.absent_nodes_status, absent))
    for status, count in statuses:
        for reason in status.reasons:
            counts[reason] = counts.get(reason, 0) + count
    return counts


def truncate_message(message: str) -> str:
    """Truncates an event message to 1024 bytes."""
    encoded = message.encode()
    if len(encoded) <= EVENT_MESSAGE_LENGTH_MAX:
        return message
    return encoded[: EVENT_MESSAGE_LENGTH_MAX - 4].decode(errors="ignore") + " ..."
