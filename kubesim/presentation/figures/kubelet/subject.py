"""Chooses the Pods, nodes and Jobs that the figure draws."""

from collections.abc import Sequence
from itertools import chain

import msgspec

from kubesim.presentation.figures.cluster_state import kind_of
from kubesim.presentation.figures.figure import Focus
from kubesim.presentation.figures.kubelet.cluster_history import ClusterHistory, PodHistory
from kubesim.presentation.figures.kubelet.layout import HISTORY_SECONDS_MAX
from kubesim.presentation.figures.targets import find_target, is_target
from kubesim.presentation.picture.entries import short

API = "api"
JOB_KINDS = ("Job", "CronJob")
CONTAINERS_MAX = 5
PODS_MAX = 4
NODES_MAX = 2  # Of those that are drawn with their status.
GROUPS_MAX = 3
JOBS_MAX = 3


class Subject(msgspec.Struct, frozen=True):
    """The objects that get lanes."""

    name: str
    pods: list[PodHistory]
    nodes: list[str]
    jobs: list[str]  # Jobs and CronJobs.
    hidden_pods: int
    has_statuses: bool  # The Pods also have lanes in the API.
    outage: float | None  # When one of the nodes last went down.


def choose_subject(history: ClusterHistory, focus: Focus) -> Subject:
    """Returns what `show` names; otherwise what the stop is about, what is broken, or what is newest."""
    history.link_owners()
    targets = list(filter(is_target, focus.shown))
    known = dict.fromkeys(chain(history.jobs, history.by_key, history.cluster.keys())) if targets else {}
    keys = [key for target in targets for key in find_target(target, known)] or _default_keys(history, focus)
    nodes = [key for key in dict.fromkeys(keys) if key in history.nodes][:NODES_MAX]
    jobs = [key for key in dict.fromkeys(keys) if kind_of(key) in JOB_KINDS][-JOBS_MAX:]
    owners = {key for key in keys if kind_of(key) not in JOB_KINDS}
    outage = _latest_outage(history, nodes)

    def is_wanted(pod: PodHistory) -> bool:
        if pod.view.key in owners:
            return True
        if pod.is_gone and history.now - pod.deletions[-1] > HISTORY_SECONDS_MAX:
            return False
        if pod.node in nodes:
            return True
        is_replacement = outage is not None and pod.created >= outage
        return not owners.isdisjoint(pod.owners) and (is_replacement or not nodes)

    candidates = [pod for pod in history.pods.values() if pod.node and is_wanted(pod)]
    pods = _fit(candidates, focus, nodes, PODS_MAX - len(jobs) if nodes or jobs else PODS_MAX - 1)
    related = (pod for pod in history.pods.values() if is_wanted(pod) or not owners.isdisjoint(pod.owners))
    hidden = sum(not pod.is_gone and pod not in pods for pod in related)
    has_statuses = API in focus.shown or (not targets and not nodes and len(pods) == 1)
    name = ",".join(focus.shown if targets else [*nodes, *jobs, *(pod.view.key for pod in pods)])
    return Subject(name, pods, nodes, jobs, hidden, has_statuses, outage)


def _default_keys(history: ClusterHistory, focus: Focus) -> list[str]:
    workloads = {owner for pod in history.pods.values() for owner in pod.owners}
    known = (history.by_key, history.nodes, workloads)
    keys = [key for key in focus.objects if kind_of(key) in JOB_KINDS or any(key in each for each in known)]
    if keys:
        latest = (pod for key in keys if key in history.jobs for pod in history.jobs[key].pods[-1:])
        return [*keys, *(pod.view.key for pod in latest if restarts_in_place(pod))]
    scheduled = (pod for pod in history.pods.values() if pod.node)
    pod = max(scheduled, key=_urgency, default=None)
    if pod is None:
        return list(history.schedules)[-1:]
    workload = pod.owners[1]
    return [workload, pod.view.key] if kind_of(workload) in JOB_KINDS else [workload]


def restarts_in_place(pod: PodHistory) -> bool:
    """Whether the retries of a Job are restarts by the kubelet, and not new Pods."""
    return bool(pod.object["spec"].get("restartPolicy") == "OnFailure")


def _urgency(pod: PodHistory) -> tuple[bool, bool, float]:
    has_restarted = any(len(each.runs) > 1 for each in pod.containers.values())
    is_troubled = pod.finished is None and (has_restarted or pod.view.state != "ready")
    return not pod.is_gone, is_troubled, pod.created


def _fit(candidates: Sequence[PodHistory], focus: Focus, nodes: Sequence[str], limit: int) -> list[PodHistory]:
    """Returns the most urgent Pods that have room, oldest first."""

    def rank(pod: PodHistory) -> tuple[float, ...]:
        is_named = pod.view.key in focus.objects[:1]  # The sentence of an automatic stop is about the first one.
        is_active = pod.finished is None and not pod.is_gone
        return is_named, pod.view.key in focus.objects, is_active, *_urgency(pod)

    chosen: list[PodHistory] = []
    for pod in sorted(candidates, key=rank, reverse=True):
        together = [*chosen, pod]
        groups = {*nodes, *(each.node for each in together)}
        has_room = sum(len(each.containers) for each in together) <= CONTAINERS_MAX and len(groups) <= GROUPS_MAX
        if has_room or not chosen:
            chosen.append(pod)
        if len(chosen) >= limit:
            break
    return [pod for pod in candidates if pod in chosen]


def _latest_outage(history: ClusterHistory, nodes: Sequence[str]) -> float | None:
    spans = [span for node in nodes for span in history.outages.get(short(node), ())]
    continued = {span.ended for span in spans if span.ended != span.began}  # A power-off continues a shutdown.
    return max((span.began for span in spans if span.began not in continued), default=None)
