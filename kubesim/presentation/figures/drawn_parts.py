"""The parts that the page can outline in a state of a figure: the `part` of each shape in web/page/figures.

A test compares both, so that a run can report a mark that is not drawn without running the page.
"""

from collections.abc import Callable, Iterable, Iterator
from typing import Any

from kubesim.presentation.figures.chart.views import Chart
from kubesim.presentation.figures.cluster_state import PodView, View
from kubesim.presentation.figures.control_loop import ControlLoop, ControlLoopFigure
from kubesim.presentation.figures.dependencies.views import Dependencies, Item
from kubesim.presentation.figures.kubelet.views import Lane, Span, Timeline
from kubesim.presentation.figures.list_and_watch import ListAndWatch, ListAndWatchFigure
from kubesim.presentation.figures.node_failure import NodeFailure
from kubesim.presentation.figures.raft import RaftState
from kubesim.presentation.figures.request import MARKS as REQUEST_STAGES
from kubesim.presentation.figures.request import RequestState
from kubesim.presentation.figures.request_path.views import PathState
from kubesim.presentation.figures.rolling_update import RollingUpdate
from kubesim.presentation.figures.scheduler import Scheduling
from kubesim.presentation.figures.service import Forwarding
from kubesim.presentation.figures.whole_cluster.views import WholeCluster

EPSILON_SECONDS = 0.0011  # The times of a lane are rounded to milliseconds.


def drawn_parts(state: View, now: float) -> set[str]:
    """Returns the marks and the keys of the objects that have a shape."""
    if isinstance(state, Timeline):
        parts = _of_kubelet(state, now)
    elif isinstance(state, NodeFailure):
        parts = _of_node_failure(state, now)
    else:
        parts = PARTS_OF_STATE[type(state)](state)
    return set(parts) - {""}


def _those_present(parts: dict[str, object]) -> Iterator[str]:
    return (part for part, value in parts.items() if value)


def _keys(pods: Iterable[PodView | None]) -> Iterator[str]:
    return (pod.key for pod in pods if pod)


def _of_cluster(state: WholeCluster) -> Iterator[str]:
    yield from state.components  # A component is drawn once a stop names it.
    yield "apiserver"
    yield from _those_present({"unscheduled": state.unscheduled_count, "requests": state.clients is not None})
    yield from _keys(state.unscheduled)
    yield from (card.key for card in state.objects)
    yield from (chip.key for chip in state.chips)
    for node in state.nodes:
        yield node.key
        yield from _keys(node.pods)
    for row in state.grid.rows if state.grid else ():
        yield row.key
        yield from _keys(pod for cell in row.cells.values() for pod in cell.pods)


def _of_chart(state: Chart) -> Iterator[str]:
    yield from _those_present({"title": True, "refused": state.refusal})
    for plot in state.plots:
        yield from (each.part for each in plot.series if each.label and each.end is None)
        is_killed = plot.crosses and plot.crosses[-1].label
        yield from _those_present({"period": plot.bands, "memory": is_killed, "limit": plot.columns})
        for block in plot.columns[-1].blocks if plot.columns else ():
            yield from (block.key, block.verdict)
    for card in state.cards:
        yield card.key
        yield from _keys(card.pods)


def _of_control_loop(state: ControlLoop) -> Iterator[str]:
    yield from ControlLoopFigure.marks
    yield from _keys(state.stored.pods)
    if state.owner and state.shows_owner:
        yield state.owner.key


def _of_dependencies(state: Dependencies) -> Iterator[str]:
    if state.identities:
        yield from ("names", state.stateful_set)
    elif state.attempts:
        yield "attempts"
    for item in state.items:
        yield item.key
        yield from _marks_of_item(item, has_pod=any(each.pod for each in state.items))


def _marks_of_item(item: Item, *, has_pod: bool) -> Iterator[str]:
    return _those_present(
        {
            "registry": item.shape == "registry",
            "limit": item.limit,
            "copies": item.shape in ("image", "variable", "file") and not item.row.startswith("in registry"),
            "files": item.shape == "disk" and item.entries,
            "attachment": item.shape == "plug",
            "request": item.shape == "api" and has_pod,
            "account": item.shape in ("api", "account"),
            "binding": item.shape == "binding",
        }
    )


def _of_kubelet(state: Timeline, now: float) -> Iterator[str]:
    if not state.groups:
        yield "kubelet"
    for group in state.groups:
        yield from _those_present(
            {
                "api": group.key == "api",
                "kubelet": group.actor,
                "runtime": group.actor and group.runtime,
                "manifest": group.actor and group.manifest,
                "outage": _visible(group.outages, state, now),
            }
        )
        for lane in (each for each in group.lanes if each.object):
            yield lane.object
            for mark in _marks_of_lane(lane, state, now):
                yield from (mark, f"{mark} {lane.object}")


def _visible(spans: Iterable[Span], axis: Timeline, now: float) -> list[Span]:
    begun = (each for each in spans if each.began <= now + EPSILON_SECONDS)
    return [each for each in begun if each.ended is None or each.ended > max(each.began, axis.begin)]


def _marks_of_lane(lane: Lane, axis: Timeline, now: float) -> Iterator[str]:
    def is_on_axis(seconds: float) -> bool:
        return axis.begin - EPSILON_SECONDS <= seconds <= axis.end + EPSILON_SECONDS

    spans = _visible(lane.spans, axis, now)
    signals = [each for each in lane.actions if each.kind != "start" and is_on_axis(each.at)]
    kinds = [each.kind for each in _visible(lane.hooks, axis, now)] + [each.kind for each in signals[-1:]]
    checks = [each for each in lane.checks if is_on_axis(each.until or each.at)]
    yield from _those_present(
        {
            "run": any(each.kind in ("running", "starting") for each in spans),
            "back-off": any(each.kind == "wait" and not each.is_minor for each in spans),
            "plan": "plan" in kinds,
            "signal": signals,
            "exit": any(is_on_axis(each.at) for each in lane.exits),
            "probes": any(each.period for each in checks),
            "schedule": any(not each.period for each in checks),
        }
    )
    yield from (each.part for each in lane.branches)
    for bracket in lane.brackets:
        if is_on_axis(bracket.began) or (bracket.part == "deadline" and bracket.ended > axis.begin):
            yield bracket.part


def _of_list_and_watch(state: ListAndWatch) -> Iterator[str]:
    yield from ListAndWatchFigure.marks
    yield from _keys(slot.stored or slot.cached for slot in state.slots if slot)


def _of_node_failure(state: NodeFailure, now: float) -> Iterator[str]:
    yield from ("heartbeats", "replicas")
    yield from _those_present({"endpoints": state.endpoint_count is not None, "timeline": state.outage})
    yield from _keys(state.unscheduled)
    for node in state.nodes:
        yield from ("node", node.key)
        yield from _keys(node.pods)
        has_grace = node.renewed is not None and (
            node.status == "Ready" or now - node.renewed <= state.grace + state.overdue
        )
        has_timer = not state.hides_grace and (node.toleration or has_grace)
        for mark in _those_present({"machine": True, "taint": node.taint, "timer": has_timer}):
            yield from (mark, f"{mark} {node.key}")


def _of_raft(state: RaftState) -> Iterator[str]:
    for member in state.members:
        yield from ("client", "logs", "quorum", "members", f"Member {member.name}")
        yield from _those_present({"timers": member.timeout, "leader": member.role == "leader"})


def _of_request(state: RequestState) -> Iterator[str]:
    yield from REQUEST_STAGES
    yield from _those_present({"check": state.check, "result": state.heading})
    if state.check:
        yield from _keys([*state.check.stored, *(state.check.servers or ())])


def _of_request_path(state: PathState) -> Iterator[str]:
    yield from _those_present(
        {"requests": state.flows, "failure": any(flow.trail and flow.trail.reason for flow in state.flows)}
    )
    yield from (each.key for each in state.clients)
    yield from (each.key for each in state.policies)
    tags = [tag for client in state.clients for tag in client.tags]
    for group in state.groups:
        tags += group.tags
        yield group.workload
        yield from _keys(each.pod for each in group.backends)
        yield from ("ports" for each in group.backends if each.port)
    yield from ("selector" for tag in tags if tag.matches is not None)
    for service in state.services:
        yield service.key
        has_endpoints = not state.hides_endpoints and (service.endpoints or service.has_no_endpoints)
        yield from _those_present({"addresses": service.address, "ports": service.ports})
        yield from _those_present({"selector": service.selector, "endpoints": has_endpoints})
    if state.dns:
        yield from ("dns", state.dns.service, state.dns.workload, *_keys(state.dns.pods))
    if entry := state.entry:
        yield from (each.object for each in entry.entrances)
        yield from _keys([entry.controller])
        yield from ("node-ports", "addresses") if entry.kind == "nodes" else ()
        yield from ("external-ip", "addresses") if entry.balancer else ()


def _of_rolling_update(state: RollingUpdate) -> Iterator[str]:
    yield from ("controller", "now")
    yield from _those_present({"history": state.history, "deadline": state.deadline, "requests": state.traffic})
    yield from _keys([*state.pods, *state.terminating])
    for mark, card in zip(("old", "new"), state.sets, strict=False):
        yield from (mark, card.key, "surge", "unavailable")


def _of_scheduler(state: Scheduling) -> Iterator[str]:
    yield from ("queue", "nodes", "filter")
    if state.subject:
        yield state.subject.pod.key
    for node in state.nodes:
        yield from (node.key, node.verdict)
        yield from _those_present({"free-resources": node.scores, "score": node.scores, "packed": node.packed})
        yield from _keys(each.pod for each in node.pods)


def _of_service(state: Forwarding) -> Iterator[str]:
    yield from ("service", "proxy", "rules", "match")
    yield from _those_present({"endpoints": state.endpoint_count is not None, "results": state.results})
    for rule in filter(None, state.rules):
        yield from ("dnat", f"dnat {rule.ip}")
    for host in (state.home, *state.hosts):
        yield host.key
        for backend in filter(None, host.pods):
            yield from ("pods", backend.pod.key, "target", f"target {backend.ip}")


# The figures whose parts do not depend on the time.
PARTS_OF_STATE: dict[type[View], Callable[[Any], Iterator[str]]] = {
    WholeCluster: _of_cluster,
    Chart: _of_chart,
    ControlLoop: _of_control_loop,
    Dependencies: _of_dependencies,
    ListAndWatch: _of_list_and_watch,
    RaftState: _of_raft,
    RequestState: _of_request,
    PathState: _of_request_path,
    RollingUpdate: _of_rolling_update,
    Scheduling: _of_scheduler,
    Forwarding: _of_service,
}
