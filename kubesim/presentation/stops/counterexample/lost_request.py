"""The first failed request of a counterexample whose test has counted them: its stop, and its cause."""

from bisect import bisect_right
from collections.abc import Sequence
from functools import partial
from operator import attrgetter

from kubesim.api.conditions import is_ready
from kubesim.api.meta import field
from kubesim.api.services import is_endpoint_ready
from kubesim.api.stored import Object
from kubesim.api.traffic import LOST
from kubesim.history.moment_order import Moment
from kubesim.history.narration.formats import clock
from kubesim.history.narration.traffic_outages import CLIENT
from kubesim.history.recording.moments import Write
from kubesim.presentation.stops.counterexample.cause import Causes
from kubesim.presentation.stops.counterexample.episodes import Episode
from kubesim.presentation.stops.counterexample.placement import Placement
from kubesim.presentation.stops.counterexample.reads import FailedRequest
from kubesim.presentation.stops.counterexample.relevance import Reason, Relevance
from kubesim.presentation.stops.counterexample.texts import as_markdown
from kubesim.presentation.stops.experiment import OUTAGE
from kubesim.presentation.stops.occurrences import Occurrence
from kubesim.presentation.stops.selection import SAME_INSTANT_SECONDS, Cue, StopSpec
from kubesim.sim import subject_name
from kubesim.sim.loop import nanoseconds
from kubesim.why import History, RecordingHistory
from kubesim.why.answer import blockers_of
from kubesim.why.attempts import Case, describe_attempt, explain_attempt
from kubesim.why.attempts.case import cases_since, departed_pod, target_pod


class LostRequest:
    """Explains a request with the cluster's state when it failed, because that may have changed by the end."""

    def __init__(self, request: FailedRequest, rows: Sequence[Object], moments: Sequence[Moment]) -> None:
        self._request = request
        self._actor = f"{CLIENT}{request.traffic}"
        seconds = request.seconds + SAME_INSTANT_SECONDS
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
            return [Reason(0, f"{when} ({request.reason}). The cause then: {request.cause or 'unknown'}.", [])]
        attempt = describe_attempt(case.attempt)
        cause = found[0].text.partition("\n")[0]
        first = Reason(
            0,
            f"{when}: {attempt}. The cause then: {cause}",
            [subject_name(self._pod)] if self._pod else [],
            remedy=found[0].remedy,
        )
        earlier = [each for each in episodes if each.cue.index <= self.index]
        others = Causes(self._past, self._moments, earlier, relevance, Placement(self._moments)).best()
        notable = (each for each in others if not (each.is_routine or each.is_command or attempt in each.text))
        return [first, *(each for each in notable if not each.remedy or each.remedy != first.remedy)]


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
