"""The first failed request of a counterexample whose test has counted them: its stop, and its cause."""

from bisect import bisect_right
from collections.abc import Sequence
from functools import partial
from operator import attrgetter

from kubesim.api.conditions import is_ready
from kubesim.api.meta import field
from kubesim.api.ownership import workload_of
from kubesim.api.services import is_endpoint_ready, service_of_slice
from kubesim.api.stored import Object, Stored
from kubesim.api.traffic import LOST
from kubesim.history.moment_order import Moment
from kubesim.history.narration.formats import clock
from kubesim.history.narration.traffic_outages import CLIENT
from kubesim.history.recording.moments import Write
from kubesim.phrases import join_names
from kubesim.presentation.stops.counterexample.cause import Causes
from kubesim.presentation.stops.counterexample.episodes import Episode
from kubesim.presentation.stops.counterexample.placement import Placement
from kubesim.presentation.stops.counterexample.pod_names import PodNames
from kubesim.presentation.stops.counterexample.reads import FailedRequest
from kubesim.presentation.stops.counterexample.relevance import Reason, Relevance
from kubesim.presentation.stops.counterexample.texts import as_markdown
from kubesim.presentation.stops.experiment import OUTAGE
from kubesim.presentation.stops.news_text import SENTENCE_END
from kubesim.presentation.stops.occurrences import Occurrence
from kubesim.presentation.stops.selection import SAME_INSTANT_SECONDS, Cue, StopSpec
from kubesim.sim import subject_name
from kubesim.sim.loop import nanoseconds
from kubesim.why import History, RecordingHistory
from kubesim.why.attempts import Case, describe_attempt, explain_attempt, find_cause
from kubesim.why.attempts.case import cases_since, departed_pod, named, target_pod
from kubesim.why.questions.answer import blockers_of

SPARE_POD_REMEDY = (
    "Keep one Pod Ready while another is replaced: use at least two replicas, a rolling update whose maxUnavailable is "
    "less than the replicas, and for a drain a PodDisruptionBudget."
)


class LostRequest:
    """Explains a request with the cluster's state when it failed, because that may have changed by the end."""

    def __init__(self, request: FailedRequest, rows: Sequence[Object], moments: Sequence[Moment]) -> None:
        self._request = request
        self._actor = f"{CLIENT}{request.traffic}"
        seconds = request.seconds + SAME_INSTANT_SECONDS
        self._names = PodNames(moments, len(moments))  # The reasons are shown at the end.
        self._moments = moments[: bisect_right(moments, seconds, key=attrgetter("seconds"))]
        self._past = RecordingHistory(rows, seconds)
        self._case = _case_of(request, self._past)
        pod = self._case and (target_pod(self._past, self._case) or departed_pod(self._past, self._case))
        self._pod = pod  # To which it was sent.
        self.seconds = request.seconds
        self.index = len(self._moments) - 1

    def replaces(self, episode: Episode) -> bool:
        """Whether an episode only reports this failure, or the counts that the last stop has."""
        is_same_time = abs(episode.news.began - self._request.seconds) <= SAME_INSTANT_SECONDS
        return any(
            line.actor == self._actor and (is_same_time or line.style == "output") for line in episode.news.lines
        )

    def is_change_of_target(self, write: Write) -> bool:
        """Whether a write deletes the request's Pod, changes its readiness, or changes its endpoint."""
        change = write.change
        if self._pod is None or change.old is None:
            return False
        return _traffic_facts(change.old.object, self._pod.uid) != _traffic_facts(change.object, self._pod.uid)

    def add_stop(self, cues: Sequence[Cue]) -> list[Cue]:
        """Inserts its stop."""
        request = self._request
        cause = f", because {request.cause}" if request.cause else ""
        spec = StopSpec(
            "The first request fails", as_markdown([f"A request to {request.host} fails ({request.reason}){cause}."])
        )
        cue = Cue(spec, self.index, request.seconds, [Occurrence(f"{OUTAGE}{request.traffic}", by=self._actor)])
        place = sum(each.index <= self.index for each in cues)
        return [*cues[:place], cue, *cues[place:]]

    def reasons(self, episodes: Sequence[Episode], relevance: Relevance) -> list[Reason]:
        """Its cause, and what else was notable at that time."""
        request = self._request
        case = self._case
        found = explain_attempt(self._past, case, partial(blockers_of, self._past))[0] if case else []
        when = f"The first failure was at {clock(request.seconds).strip()}"
        if case is None or not found:
            cause = f", because {request.cause}" if request.cause else ""
            return [Reason(0, f"{when} ({request.reason}){cause}.", [])]
        attempt = describe_attempt(case.attempt)
        cause = found[0].text.partition("\n")[0]
        remedy = found[0].remedy or find_cause(self._past, case).remedy  # Also for a cause that has ended by itself.
        if self._pod:
            cause = cause.replace(named("Pod", self._pod.key), f"Pod {self._names.of(self._pod)}")
        if last := self._last_ready_pods(case):
            names = join_names([self._names.of(each) for each in last])
            deleted = f"Pods {names} were" if len(last) > 1 else f"Pod {names} was"
            rest = cause if self._pod else SENTENCE_END.split(cause, 1)[-1]  # Its first sentence would say the same.
            cause = f"{deleted} deleted before another Pod was Ready. {rest}"
            remedy = f"{SPARE_POD_REMEDY} {remedy if self._pod else ''}".strip()
        pods = [self._pod] if self._pod else last
        first = Reason(0, f"{when}: {attempt}. The cause then: {cause}", list(map(subject_name, pods)), remedy=remedy)
        earlier = [each for each in episodes if each.cue.index <= self.index]
        others = Causes(self._past, self._moments, earlier, relevance, Placement(self._moments)).best()
        notable = (each for each in others if not (each.is_routine or each.is_command or attempt in each.text))
        return [first, *(each for each in notable if not each.remedy or each.remedy != first.remedy)]

    def _last_ready_pods(self, case: Case) -> list[Stored]:
        """The Pods whose deletion has left the Service without endpoints, although their workload needs replicas."""
        service = case.attempt.failure.service
        changes = (each.source.change for each in reversed(self._moments) if isinstance(each.source, Write))
        slices = (each for each in changes if each.kind == "EndpointSlice" and service in service_of_slice(each.new))
        earlier = (each for each in slices if each.new.revision <= case.revision)
        last = next((each for each in earlier if _ready_pods(each.new) or _ready_pods(each.old)), None)
        if last is None or _ready_pods(last.new):
            return []
        then = self._past.as_of(last.new.revision)
        pods = filter(None, (then.last_state("Pod", key) for key in _ready_pods(last.old)))
        deleted = (each for each in pods if each.metadata.deletion_timestamp)
        return [each for each in deleted if field(workload_of(each, self._past.get).object, "spec.replicas")]


def _ready_pods(endpoint_slice: Stored | None) -> list[str]:
    """The keys of the Pods that are its ready endpoints."""
    endpoints = endpoint_slice.object.get("endpoints") if endpoint_slice else None
    targets = (each.get("targetRef") for each in endpoints or () if is_endpoint_ready(each))
    return [f"{each.get('namespace')}/{each.get('name')}" for each in targets if each]


def _traffic_facts(obj: Object, uid: str) -> object:
    """What an object says about whether the Pod with this UID should get requests."""
    if obj["metadata"].get("uid") == uid:
        return is_ready(obj), "deletionTimestamp" in obj["metadata"]
    endpoints = obj.get("endpoints") if obj.get("kind") == "EndpointSlice" else None
    return any(field(each, "targetRef.uid") == uid and is_endpoint_ready(each) for each in endpoints or ())


def _case_of(request: FailedRequest, past: History) -> Case | None:
    """The recorded attempt. That of a lost packet is recorded before its client notices the loss."""
    earliest_ns = nanoseconds(request.earliest_seconds - SAME_INSTANT_SECONDS)
    alike = (each for each in cases_since(past, earliest_ns) if (each.attempt.status == LOST) == request.has_timed_out)
    return next((each for each in alike if each.attempt.host == request.host), None)
