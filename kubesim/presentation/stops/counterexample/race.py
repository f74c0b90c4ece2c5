"""The stops of a counterexample that needs a delay: the stale cache or the slow write, and the cause."""

from collections.abc import Sequence

from msgspec.structs import replace

from kubesim.history.moment_order import Moment
from kubesim.history.recording.moments import Write
from kubesim.presentation.figures.catalog import DEFAULT_FIGURE
from kubesim.presentation.figures.cluster_state import key_of, kind_of
from kubesim.presentation.figures.late_watches import LATE_PODS_MAX, LATE_WATCH
from kubesim.presentation.figures.list_and_watch import ListAndWatchFigure
from kubesim.presentation.stops.automatic import occurrence_of
from kubesim.presentation.stops.counterexample.delay_texts import (
    describe_basis,
    describe_cause,
    describe_moment,
    describe_origin,
    name_cache,
)
from kubesim.presentation.stops.counterexample.delays import Delay, Delays, Weight
from kubesim.presentation.stops.counterexample.episodes import Episode
from kubesim.presentation.stops.counterexample.lost_request import LostRequest
from kubesim.presentation.stops.counterexample.pod_names import PodNames
from kubesim.presentation.stops.counterexample.relevance import Reason, Relevance
from kubesim.presentation.stops.counterexample.texts import CAUSE_TITLE, add_reasons, as_markdown, possible_fix
from kubesim.presentation.stops.news_text import SENTENCE_END
from kubesim.presentation.stops.selection import Cue, StopSpec
from kubesim.sim import DecisionRecord
from kubesim.sim.latencies import WRITES


def race_of(moments: Sequence[Moment], relevance: Relevance, end: float, request: LostRequest | None) -> Race | None:
    """None unless the search for races has delayed a message of this run."""
    if not relevance.reads.delays:
        return None
    delays = Delays(moments, relevance, end, request)
    best = delays.best()
    return Race(moments, relevance, delays, best) if best else None


class Race:
    """Explains a run by its `best` delays, and shows the first of them."""

    def __init__(self, moments: Sequence[Moment], relevance: Relevance, delays: Delays, best: Sequence[Delay]) -> None:
        self._moments = moments
        self._relevance = relevance
        self._delays = delays
        self._best = best
        delay = self._shown = best[0]
        self._index = delay.meanwhile.place - 1 if delay.meanwhile.weight else delay.began
        self._first_missed = delays.first_missed(delay, self._index)
        self._stale = delays.stale_decisions(best)
        self.stale_objects = [key_of(each.write) for each in best if each.write and each.only != WRITES]
        self.objects = list(dict.fromkeys(map(key_of, filter(None, (delay.write, *delay.meanwhile.writes)))))

    def add_stop(self, cues: Sequence[Cue], actions: Sequence[Episode]) -> list[Cue]:
        """Inserts the stop before what the component does meanwhile, but after the commands that have begun."""
        delay = self._shown
        commands = [each.cue.index for each in actions if each.news.first <= self._index]
        index = max([self._index, *(each for each in commands if each < delay.ended)])
        title, say, note = describe_moment(delay, self._first_missed, PodNames(self._moments, index))
        if delay.only == WRITES:
            spec = StopSpec(title, as_markdown(say), as_markdown(note), figure=DEFAULT_FIGURE)
            keys = self.objects
        else:
            figure = ListAndWatchFigure.name
            spec = StopSpec(title, as_markdown(say), as_markdown(note), figure=figure, show=(LATE_WATCH,))
            keys = self._cached_objects(index)
        selected = [occurrence_of("", key, delay.component) for key in keys or [""]]
        cue = Cue(spec, index, self._moments[index].seconds, selected)
        place = sum(each.index < index or (each.index == index and index in commands) for each in cues)
        return [*cues[:place], cue, *cues[place:]]

    def with_stale_cache(self, spec: StopSpec, episode: Episode, decisions: Sequence[DecisionRecord]) -> StopSpec:
        """The text of a decision gives the contents of a cache as facts, so the stop says if that cache was stale."""
        delay = next(filter(None, (self._stale.get(each.number) for each in decisions)), None)
        if delay is None or delay.write is None:
            return spec
        basis = describe_basis(delay, delay.write, PodNames(self._moments, episode.cue.index))
        return replace(spec, say=f"{spec.say} {as_markdown([basis])}")

    def spec_of_cause(self, reasons: Sequence[Reason]) -> StopSpec:
        """If the delay has only cost time, the usual `reasons` follow without their remedies.

        Otherwise they would mislead: they assume that each component has the current state. That of a failed request
        does not, and comes first.
        """
        say = describe_cause(self._best, self._first_missed, PodNames(self._moments, len(self._moments)))
        note = [describe_origin(self._best)]
        delay = self._shown
        if self._relevance.reads.failed_request is not None:
            note = [*say, *note, *possible_fix(reasons[0])]
            say = [reasons[0].text]
        elif (delay.has_arrived or delay.is_lost) and delay.meanwhile.weight is not Weight.ACTION and not delay.sequel:
            others = [self._attributed(each) for each in reasons if not (each.is_command or each.is_routine)]
            add_reasons(say, note, others, self._relevance)
        return StopSpec(CAUSE_TITLE, as_markdown(say), as_markdown(note), figure=DEFAULT_FIGURE)

    def _attributed(self, reason: Reason) -> Reason:
        """Names the stale cache, if the latest decision that can be behind a reason rests on one."""
        records = (each.source for each in reversed(self._moments) if isinstance(each.source, DecisionRecord))
        own = (each for each in records if each.subject in reason.objects and reason.rule in ("", each.rule.id))
        if (record := next(own, None)) is None or record.number not in self._stale:
            return reason
        main, *rest = SENTENCE_END.split(reason.text)
        main = f"{main.removesuffix('.')}, according to {name_cache(self._stale[record.number])}."
        return reason._replace(text=" ".join([main, *rest]))

    def _cached_objects(self, index: int) -> list[str]:
        """The stale object. A Pod is followed by the other Pods that the watch selects, the most recent first."""
        stale = self.objects[0]
        if kind_of(stale) != "Pod":
            return [stale]
        watched = self._delays.watched_by(self._shown)
        recent = [key_of(each.source) for each in self._moments[: index + 1] if isinstance(each.source, Write)]
        others = [key for key in (*self.objects, *reversed(recent)) if key in watched and key in recent]
        return list(dict.fromkeys([stale, *others]))[:LATE_PODS_MAX]
