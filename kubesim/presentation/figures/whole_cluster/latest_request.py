"""Chooses the one request that the live figure shows. The figure `request-path` has the details.

A single request travels, and replaces the previous one. Steady traffic never travels, and is shown only while it fails.
"""

from collections import deque
from typing import NamedTuple

from msgspec.structs import replace

from kubesim.api.attempts import STILL_STARTING
from kubesim.history.moment_order import Moment
from kubesim.presentation.figures.cluster_state import ClusterState, kind_of, node_of
from kubesim.presentation.figures.request_path.request_log import (
    HISTORIES_MAX,
    OUTSIDE,
    FlowHistory,
    Request,
    RequestLog,
)
from kubesim.presentation.figures.request_path.subject import endpoints_of, target_ports, used_port
from kubesim.presentation.figures.request_path.trails import outcome_of, trail_of
from kubesim.presentation.figures.request_path.views import Trail
from kubesim.presentation.figures.whole_cluster.views import RequestView
from kubesim.presentation.picture.entries import short
from kubesim.sim.outages import OutageChange

BRIEF_SECONDS = 20  # A success, or a failure that ends by itself, is shown this long.
REFRESH_SECONDS = 30  # The time of a failure that repeats is updated this often.
RECOVERY_REQUESTS = 8  # Steady traffic has recovered after this many successes in a row.
INTERVALS_MAX = 16
BURST_SECONDS = 45  # A user does not send INTERVALS_MAX requests in this time.
RECENT_INTERVALS = 3
REPEATS_MIN = 2  # Among the recent intervals of a loop.
JITTER_SECONDS = 0.05
PAUSE_SECONDS = 15  # It exceeds the window in which the network samples requests.


class RequestIntervals:
    """Distinguishes a loop from a user who repeats a command: the intervals of a loop recur."""

    def __init__(self, now: float) -> None:
        self._latest = now
        self._intervals: deque[float] = deque(maxlen=INTERVALS_MAX)
        self._repeats: deque[bool] = deque(maxlen=RECENT_INTERVALS)  # Whether each had occurred before.

    @property
    def is_steady(self) -> bool:
        """Whether the requests are regular, or too frequent for a user."""
        if sum(self._repeats) >= REPEATS_MIN:
            return True
        intervals = self._intervals
        return len(intervals) == INTERVALS_MAX and sum(intervals) <= BURST_SECONDS and max(intervals) <= PAUSE_SECONDS

    def add(self, now: float) -> None:
        """Adds a request. One that follows an unusual pause begins a new series."""
        interval = now - self._latest
        self._latest = now
        is_repeat = any(abs(interval - each) <= JITTER_SECONDS for each in self._intervals)
        if interval > PAUSE_SECONDS and not is_repeat:
            self._repeats.clear()
        if interval > JITTER_SECONDS:  # In a paused cluster, all of a user's intervals are zero.
            self._repeats.append(is_repeat)
        self._intervals.append(interval)


class Shown(NamedTuple):
    """A request with its flow, and the state that its Pod had."""

    view: RequestView
    flow: FlowHistory
    pod_state: str


class LatestRequest:
    """Follows the requests of programs such as curl."""

    def __init__(self, cluster: ClusterState) -> None:
        self.is_travelling = False  # The latest moment has sent it.
        self._cluster = cluster
        self._log = RequestLog(cluster)
        self._shown: Shown | None = None
        self._intervals: dict[tuple[str, str], RequestIntervals] = {}  # By workload and destination.

    @property
    def view(self) -> RequestView | None:
        """The request to draw."""
        return self._shown.view if self._shown else None

    def observe(self, moment: Moment) -> None:
        """Processes the next moment."""
        self.is_travelling = False
        self._log.observe(moment)
        if self._shown and self._is_outdated(self._shown, moment):
            self._shown = None
        flow = self._log.extended
        if flow is None or not flow.latest.path.hop:
            return
        if self._count(flow).is_steady or flow.actor:
            self._observe_steady(flow)
        else:
            self._show(flow)
            self.is_travelling = True

    def _is_outdated(self, shown: Shown, moment: Moment) -> bool:
        """Whether its time is over, or the same request could now have another outcome."""
        source = moment.source
        if isinstance(source, OutageChange) and _may_affect(source, shown.view):
            return True
        if shown.view.until is not None and moment.seconds > shown.view.until:
            return True
        return not shown.flow.current_count or self._state_of(shown.view.target) != shown.pod_state

    def _count(self, flow: FlowHistory) -> RequestIntervals:
        key = (self._cluster.workload_of(flow.client), flow.latest.path.host)
        if intervals := self._intervals.pop(key, None):
            intervals.add(self._cluster.now)
        self._intervals[key] = intervals or RequestIntervals(self._cluster.now)
        if len(self._intervals) > HISTORIES_MAX:
            del self._intervals[next(iter(self._intervals))]
        return self._intervals[key]

    def _observe_steady(self, flow: FlowHistory) -> None:
        shown = self._shown
        if shown and shown.flow is not flow:
            return
        if not (shown and shown.view.has_failed):
            if flow.latest.result.failure:
                self._show(flow)
        elif not any(each.result.failure for each in flow.current()[:RECOVERY_REQUESTS]):
            self._shown = None
        elif flow.latest.result.failure and flow.seconds - shown.view.sent >= REFRESH_SECONDS:
            latest = self._view_of(flow)
            if latest.outcome != shown.view.outcome or latest == replace(shown.view, sent=latest.sent):
                self._show(flow)

    def _show(self, flow: FlowHistory) -> None:
        view = self._view_of(flow)
        self._shown = Shown(view, flow, self._state_of(view.target))

    def _view_of(self, flow: FlowHistory) -> RequestView:
        request = flow.latest
        path = request.path
        trail = trail_of(request, flow.to, "")
        target = trail.node if trail.end == "node" else trail.pod
        hops = [self._name_of(flow.client)]
        if path.ingress:
            hops.append(f"Ingress {path.ingress.rpartition('/')[2]}")
        service = "" if trail.end == "ingress" else trail.service  # The controller's own Service is not drawn.
        if service:
            hops.append(f"Service {short(service)}")
        elif not target:
            hops.append(flow.to)
        if target:
            hops.append(self._name_of(target))
        return RequestView(
            hops,
            outcome_of(request, trail),
            flow.seconds,
            flow.client,
            self._node_of(flow.client),
            service,
            target,
            self._node_of(target),
            has_failed=bool(request.result.failure),
            until=None if self._is_lasting_failure(request, trail) else flow.seconds + BRIEF_SECONDS,
            is_relayed=trail.is_relayed,
        )

    def _is_lasting_failure(self, request: Request, trail: Trail) -> bool:
        """No write reports that a server has started, or that kube-proxy has caught up with the endpoints."""
        if trail.reason == "no endpoints" and any(endpoints_of(self._cluster, trail.service).values()):
            port = used_port(self._cluster, request)
            return port is not None and not target_ports(self._cluster, trail.service, port)
        return bool(trail.reason) and not request.path.reason.endswith(STILL_STARTING)

    def _name_of(self, key: str) -> str:
        if kind_of(key) == "Pod":
            return f"Pod {self._cluster.letter_of(key) or short(key)}"
        return "External client" if key == OUTSIDE else short(key)

    def _node_of(self, key: str) -> str:
        return key if kind_of(key) == "Node" else node_of(self._cluster.get(key) or {})

    def _state_of(self, key: str) -> str:
        return self._cluster.pod_state(key) if kind_of(key) == "Pod" and self._cluster.get(key) else ""


def _may_affect(change: OutageChange, request: RequestView) -> bool:
    """A failure outlasts another fault, unless that stops a node on its path."""
    is_repair = bool(change.restored) or "running" in change.states.values()
    is_on_path = any(f"Node {name}" in (request.sender_node, request.target_node) for name in change.states)
    return is_repair or is_on_path or not request.has_failed
