"""Assembles the state of the figure, and the messages of a request that travels."""

from collections.abc import Sequence
from typing import Any, override

from msgspec.structs import replace

from kubesim.api.dependency_records import REFERENCED_OBJECTS
from kubesim.api.traffic import AT_EGRESS_POLICY, CLIENT_REQUEST, PROGRAM_REQUEST
from kubesim.history.moment_order import Moment
from kubesim.phrases import pluralize
from kubesim.presentation.figures.cluster_state import ClusterState, View, kind_of, node_of
from kubesim.presentation.figures.figure import Figure, Focus, Frame, Message
from kubesim.presentation.figures.request_path.backends import Backends
from kubesim.presentation.figures.request_path.concealing import PANELS_WITHOUT_LABELS, concealed
from kubesim.presentation.figures.request_path.description import sentences_of
from kubesim.presentation.figures.request_path.entries import dns_of, entry_of
from kubesim.presentation.figures.request_path.request_log import OUTSIDE, FlowHistory, Request, RequestLog
from kubesim.presentation.figures.request_path.result_rows import Row, rows_of
from kubesim.presentation.figures.request_path.room import with_room
from kubesim.presentation.figures.request_path.subject import Subject, subject_of, user_services
from kubesim.presentation.figures.request_path.trails import trail_of
from kubesim.presentation.figures.request_path.views import ClientCard, Flow, PathState, PolicyCard
from kubesim.presentation.picture.entries import counts, short
from kubesim.sim import Record

POLICIES_MAX = 2


class RequestPathFigure(Figure):
    """The hops between clients and Pods. The network has recorded which of them each request passed."""

    name = "request-path"
    events = (CLIENT_REQUEST, PROGRAM_REQUEST, REFERENCED_OBJECTS)
    marks = ("requests", "failure", "dns", "addresses", "external-ip", "node-ports", "selector", "ports", "endpoints")
    panels = ("requests", *PANELS_WITHOUT_LABELS)
    objects_max = 6

    def __init__(self, cluster: ClusterState) -> None:
        super().__init__(cluster)
        self._log = RequestLog(cluster)

    @override
    def observe(self, moment: Moment) -> None:
        self._log.observe(moment)

    @override
    def is_routine(self, moment: Moment) -> bool:
        source = moment.source
        return isinstance(source, Record) and source.event != REFERENCED_OBJECTS and self._log.travelling is None

    @override
    def messages(self, moment: Moment, focus: Focus) -> Sequence[Message]:
        state = self.state_before_messages(focus)
        trail = next((each.trail for each in state.flows if each.is_sending), None) if state else None
        if state is None or trail is None:
            return ()
        messages = [Message("request", "packet", trail.label)]
        if state.dns and trail.uses_dns and trail.end not in ("dns", "egress"):
            messages.insert(0, Message("lookup", "packet", "DNS"))
        if not trail.is_lost:
            messages.append(Message("response", "error" if trail.reason else "response", trail.response))
        return messages

    @override
    def state_before_messages(self, focus: Focus) -> PathState | None:
        sending = self._log.travelling
        if sending is None:
            return None
        subject = subject_of(self.cluster, self._log, focus)
        pairs = zip(subject.flows, subject.drawn, strict=True)
        drawn = [flow.latest if flow is sending else request for flow, request in pairs]
        return self._state(subject._replace(drawn=drawn, sending=sending.latest))

    @override
    def state(self, focus: Focus) -> PathState:
        return self._state(subject_of(self.cluster, self._log, focus))

    def _state(self, subject: Subject) -> PathState:
        cluster = self.cluster
        backends = Backends(cluster, subject)
        groups = backends.groups()
        entry = entry_of(cluster, subject)
        balancer = entry.balancer if entry else ""
        rows = rows_of([each.results for each in subject.flows], subject.sending.number if subject.sending else 0)
        state = PathState(
            [self._client(key, subject) for key in subject.clients],
            [self._flow(*each, subject, balancer) for each in zip(subject.flows, subject.drawn, rows, strict=True)],
            [backends.service(key, groups) for key in subject.services],
            groups,
            (),
            dns_of(cluster, subject),
            entry,
            is_outside=OUTSIDE in subject.clients,
        )
        if cluster.of_kind("NetworkPolicy"):
            from kubesim.presentation.figures.request_path.policies import with_policies  # It imports kube-proxy.

            state = with_policies(cluster, state, subject.flows)
        policies = _most_relevant(state.policies, [*subject.named, *subject.focus.objects])
        hidden = {
            "Service": 0 if subject.is_chosen else len(set(user_services(cluster)).difference(subject.services)),
            "Pod": backends.hidden_pods,
            "NetworkPolicy object": len(state.policies) - len(policies),
        }
        omitted = ", ".join(f"+{pluralize(count, noun)}" for noun, count in hidden.items() if count)
        return with_room([concealed(replace(state, policies=policies, omitted=omitted), subject.focus)])[0]

    def _client(self, key: str, subject: Subject) -> ClientCard:
        pod = self.cluster.pod_view(key) if kind_of(key) == "Pod" and self.cluster.get(key) else None
        latest = (each for flow in subject.flows if flow.client == key for each in flow.current()[:1])
        is_isolated = any(each.path.hop == AT_EGRESS_POLICY for each in latest)
        return ClientCard(key, self._name_of(key), pod, is_isolated=is_isolated, unused=self._unused(key, subject))

    def _unused(self, client: str, subject: Subject) -> tuple[str, ...]:
        """A client that has used some of the Services has no line to the others."""
        unused = tuple(each for each in subject.services if not self._log.has_connected(client, each))
        return unused if any(flow.client == client and flow.latest.service for flow in subject.flows) else ()

    def _name_of(self, client: str) -> str:
        return short(self.cluster.workload_of(client))

    def _flow(self, history: FlowHistory, drawn: Request | None, row: Row, subject: Subject, balancer: str) -> Flow:
        trail = trail_of(drawn, history.to, balancer) if drawn else None
        if trail and trail.pod and trail.is_lost and self._is_on_failed_node(trail.pod):
            trail = replace(trail, reason="node is down")
        if trail and drawn and drawn.path.call:
            called = self._log.flow_of(drawn.path.call)
            others = (each for each in subject.flows if each is not history)
            trail = replace(trail, is_consequence=any(each is history.cause or each is called for each in others))
        if trail and row.is_before_period and history.latest.path.is_call and not trail.reason:
            trail = None  # A call's success before the period of the rows says nothing about the present.
        is_outdated = bool(history.latest.path.node) and not (history.current_count or history.has_newer_result)
        return Flow(
            history.client,
            f"{self._name_of(history.client)} → {history.to}",
            row.results,
            trail,
            is_sending=history.latest is subject.sending,
            is_earlier=is_outdated or row.is_before_period,
            is_sample=row.is_sample,
        )

    def _is_on_failed_node(self, pod: str) -> bool:
        node = node_of(self.cluster.get(pod) or {})
        return bool(node) and self.cluster.is_down(f"node/{short(node)}")

    @override
    def with_common_scale(self, frames: list[Frame]) -> list[Frame]:
        """Between two travelling requests, only the results change. The trails of all requests would flicker."""
        calm = frames[:1]
        for frame in frames[1:]:
            is_held = frame.is_routine and not frame.is_jump and frame is not frames[-1]
            calm.append(replace(frame, state=_with_results(calm[-1].state, frame.state)) if is_held else frame)
        return calm

    @override
    def with_common_layout(self, states: Sequence[PathState]) -> Sequence[PathState]:
        return with_room(states)

    @override
    def highlighted(self, focus: Focus) -> Sequence[str]:
        subject = subject_of(self.cluster, self._log, focus)
        return super().highlighted(focus) or (["requests"] if subject.flows else subject.services)

    @override
    def values(self, focus: Focus) -> dict[str, Any]:
        cluster = self.cluster
        subject = subject_of(cluster, self._log, focus)
        pairs = zip(subject.flows, rows_of([each.results for each in subject.flows]), strict=True)
        rows = [(_is_between_tiers(flow, subject), row) for flow, row in pairs if not row.is_before_period]
        counted = [row for is_between_tiers, row in rows if not is_between_tiers] or [row for _, row in rows]
        failures = [each.failure for row in counted for each in row.results]
        values: dict[str, Any] = {"requests": len(failures), "failed_requests": sum(map(bool, failures))}
        workload = cluster.main_workload([*focus.objects, *subject.named])
        if (obj := cluster.get(workload)) is not None:
            values["ready"] = sum(cluster.pod_state(key) == "ready" for key in cluster.pods_of(workload))
            values["replicas"] = counts(kind_of(workload), obj)[1]
        for key in focus.objects[-1:]:
            if node := node_of(cluster.get(key) or {}):
                values["node"] = short(node)
        return values

    @override
    def describe(self, state: PathState, focus: Focus) -> str:
        return " ".join(sentences_of(state)) or "There is no Service, and no request has been sent."


def _is_between_tiers(flow: FlowHistory, subject: Subject) -> bool:
    """Whether a flow has the calls of a server, or the lookups at which another drawn flow has failed."""
    return flow.latest.path.is_call or any(each.cause is flow for each in subject.flows if each is not flow)


def _most_relevant(policies: Sequence[PolicyCard], named: Sequence[str]) -> list[PolicyCard]:
    """Prefers named policies, then those with rules, because a barrier without them is drawn closed."""
    kept = sorted(policies, key=lambda each: (each.key not in named, not each.allows))[:POLICIES_MAX]
    return [each for each in policies if each in kept]


def _with_results(held: View, new: View) -> View:
    assert isinstance(held, PathState)
    assert isinstance(new, PathState)
    if [each.title for each in held.flows] != [each.title for each in new.flows]:
        return new
    flows = [
        replace(flow, client=drawn.client, trail=None if flow.is_earlier and not flow.trail else drawn.trail)
        for drawn, flow in zip(held.flows, new.flows, strict=True)
    ]
    return replace(held, flows=flows)
