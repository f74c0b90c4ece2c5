"""The group of the API server: the status that it has shown for nodes and Pods."""

from collections.abc import Iterator

from msgspec.structs import replace

from kubesim.presentation.figures.kubelet.cluster_history import ClusterHistory, PodHistory
from kubesim.presentation.figures.kubelet.node_lanes import lane_key
from kubesim.presentation.figures.kubelet.subject import API, Subject
from kubesim.presentation.figures.kubelet.views import Bracket, Exit, Group, Lane
from kubesim.presentation.figures.node_views import POWERED_OFF, RUNNING, machine_state, status_of
from kubesim.presentation.picture.entries import short

REPORT_SECONDS = 2  # A status that lags for less than this is not marked as stale.


def api_groups(history: ClusterHistory, subject: Subject, *, is_asking: bool) -> list[Group]:
    """Returns the group, if the subject has a status to show."""
    lanes = [lane for key in subject.nodes for lane in _node_lanes(history, key)]
    lanes += [_pod_lane(pod, history.now, is_asking=is_asking) for pod in subject.pods if subject.has_statuses]
    if is_asking:
        lanes = [replace(lane, is_stale=False) for lane in lanes]
    return [Group(API, "What the API says", lanes)] if lanes else []


def _node_lanes(history: ClusterHistory, key: str) -> Iterator[Lane]:
    node = history.nodes[key]
    name = short(key)
    is_ready = status_of(history.cluster, key) == "Ready"
    is_broken = history.outage(name) == POWERED_OFF or bool(history.outage(f"runtime/{name}"))
    timers = (node.grace if machine_state(history.cluster, key) != RUNNING else None, node.toleration)
    brackets = [Bracket("deadline", each.began, each.ended or 0, each.label) for each in timers if each]
    yield Lane(key, key, name, spans=list(node.statuses), brackets=brackets, is_stale=is_ready and is_broken)
    barriers = [Exit(span.began, "", is_failure=True) for span in node.scheduling[1:] if span.kind != "good"]
    yield Lane(f"{key} scheduling", key, detail="new Pods", spans=list(node.scheduling), exits=barriers)


def _pod_lane(pod: PodHistory, now: float, *, is_asking: bool) -> Lane:
    exits = [Exit(at, "deleted and created again", is_failure=True) for at in pod.deletions]
    if pod.is_gone:
        exits[-1] = Exit(pod.deletions[-1], "", is_failure=True, outcome="deleted")
    latest = [each.runs[-1] for each in pod.containers.values() if each.runs and not each.is_init]
    has_stopped = any(run.ended is not None and now - run.ended > REPORT_SECONDS for run in latest)
    name = "Pod" if pod.owners[0] else short(pod.view.key)
    return Lane(
        lane_key(pod, "(status)"),
        pod.view.key,
        "mirror Pod" if pod.is_static and not is_asking else name,
        pod=None if pod.is_gone else pod.view,
        detail=pod.view.letter if pod.is_gone else "",
        spans=list(pod.statuses),
        exits=exits,
        is_stale=pod.view.state == "ready" and has_stopped and not pod.is_gone,
    )
