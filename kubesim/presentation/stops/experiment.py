"""The automatic stops of an experiment. Its reader knows the basics, and wants to see what its charts mark."""

from __future__ import annotations

import re

import msgspec

from kubesim.history.narration.events import What
from kubesim.presentation.stops.automatic import CREATION, INSTANT_SECONDS, AutomaticStops
from kubesim.presentation.stops.news import News, Rank, group_of
from kubesim.presentation.stops.selection import SAME_INSTANT_SECONDS, Cue, StopSpec
from kubesim.sim import DecisionRecord, Rule

# They repeat another stop, or change back and forth under load.
MINOR_TYPES = (What.POD_BOUND, "endpoints.some-ready", "runtime.load.recovered", "text output traffic/")
AUTOSCALING = "hpa.scale"
AUTOSCALING_STOPS_MAX = 2  # In a step.
SCALING_EFFECTS = (CREATION, "pod-ranking", "deployment.complete")  # The autoscaler's own stop has announced them.
OUTAGE = "text warning traffic/"
RECOVERY = "text change traffic/"
OUTAGES_MAX = 2  # Of one client in a step. Each has a stop at its beginning and at its end.
SHORT_SENTENCE = re.compile(r"((?:[\w'-]+ ){1,5}[\w-]+)\.(?: |$)")  # Two to six words without Markdown.


class ExperimentOutline(msgspec.Struct, frozen=True):
    """What the stops need of an experiment. The first line of its recording has it."""

    begin: float = 0  # Until then, the steps only set up the cluster.
    labels: list[tuple[float, str]] = []  # Of the marks that have a fixed time.
    selected: list[str] = []  # The types of the moments that it marks or measures.
    figures: list[str] = []  # The `figure` of each step, or "".
    shown: tuple[str, ...] = ()  # The `show` of its stops.

    def with_figure(self, spec: StopSpec, step: int) -> StopSpec:
        """Gives an automatic stop the figure of its step, or of the latest step that has one."""
        figure = next(filter(None, reversed(self.figures[: step + 1])), spec.figure)
        return msgspec.structs.replace(spec, figure=figure, show=self.shown)

    def title_of(self, spec: StopSpec, seconds: float) -> str:
        """The title of a `say`: the label of the mark at its time, or else its first sentence if that is short."""
        for marked, label in (*self.labels, (self.begin, "the start")):
            if abs(marked - seconds) <= INSTANT_SECONDS:
                begins_with_word = label.partition(" ")[0].isalpha()  # A name such as node-1 keeps its spelling.
                return label[0].upper() + label[1:] if begins_with_word else label
        sentence = SHORT_SENTENCE.match(spec.say)
        return sentence[1] if sentence else spec.title


class ExperimentStops(AutomaticStops):
    """Leaves out the set-up and minor news, adds the selected decisions, and gives a `say` a title."""

    def __init__(self, outline: ExperimentOutline) -> None:
        super().__init__()
        self._outline = outline
        self._minor_types: tuple[str, ...] = MINOR_TYPES

    def _news_of_decision(self, record: DecisionRecord, replaced: Rule | None) -> News | None:
        news = super()._news_of_decision(record, replaced)
        if news is None and record.rule.id in self._outline.selected and record.rule != replaced:
            return News(Rank.NOTABLE, record.rule.id, record.by, [record], group_of(record.subject))
        return news

    def _offer(self, news: News, now: float) -> News | None:
        if news.type.startswith(AUTOSCALING):
            news.limit = AUTOSCALING_STOPS_MAX
            self._minor_types = (*MINOR_TYPES, *SCALING_EFFECTS)
        is_minor = news.type.startswith(self._minor_types) and news.type not in self._outline.selected
        if is_minor or now < self._outline.begin - SAME_INSTANT_SECONDS:
            return None
        return super()._offer(news, now)

    def _is_wanted(self, news: News) -> bool:
        if news.type.startswith((OUTAGE, RECOVERY)):
            return self._in_step[news.type.replace(OUTAGE, RECOVERY)] < OUTAGES_MAX
        is_first_selected = news.type in self._outline.selected and not self._in_step[news.type]
        return is_first_selected or super()._is_wanted(news)

    def _cue_of(self, news: News) -> Cue:
        cue = super()._cue_of(news)
        if news.type != "say":
            return cue
        title = self._outline.title_of(cue.spec, news.began)
        return msgspec.structs.replace(cue, spec=msgspec.structs.replace(cue.spec, title=title))
