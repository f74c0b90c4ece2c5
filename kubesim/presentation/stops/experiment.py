"""The automatic stops of an experiment. Its reader knows the basics, and wants to see what its charts mark."""

import re

import msgspec

from kubesim.history.narration.events import What
from kubesim.presentation.stops.automatic import CREATION, INSTANT_SECONDS, AutomaticStops
from kubesim.presentation.stops.experiment_text import direction_of, plain_spec
from kubesim.presentation.stops.news import News, Rank, group_of
from kubesim.presentation.stops.selection import SAME_INSTANT_SECONDS, Cue, StopSpec
from kubesim.sim import DecisionRecord, Rule

OUTAGE = "text warning traffic/"
RECOVERY = "text change traffic/"
# They repeat another stop, are steps on the way to one, or change back and forth under load.
# They get no automatic stop in an experiment, unless the experiment selects them. An entry is a prefix of types.
MINOR_TYPES = (
    What.POD_BOUND, What.POD_READY, What.HEARTBEAT_MISSED, What.HEARTBEAT_RESUMED, What.ETCD_WITHOUT_LEADER,
    "deployment.rolling-update-waits", "deployment.scale-up-new", "endpoints.none-ready", "endpoints.some-ready",
    "hpa.max-replicas", "hpa.stabilized", "hpa.uncertain", "kubelet.container.not-ready",
    "kubelet.container.startup-failing", "node.no-execute.add", "node.pod-readiness.", "pod-gc.kubelet-unreachable",
    "raft.lost-quorum", "raft.pre-vote", "raft.vote.", "runtime.load.", "text output traffic/",
)  # fmt: skip
# After the first stop of a type (the key), these are minor too: that stop has announced them.
ANNOUNCED_TYPES = {
    "hpa.scale": (CREATION, "pod-ranking", "deployment.complete", RECOVERY),
    "kubelet.probe.kill": ("kubelet.restart.",),
    RECOVERY: (OUTAGE, RECOVERY),  # The charts show all later outages.
}
SHORT_SENTENCE = re.compile(r"((?:[\w'-]+ ){1,5}[\w-]+)\.(?: |$)")  # Two to six words without Markdown.


class ExperimentOutline(msgspec.Struct, frozen=True):
    """What the stops need of an experiment. The first line of its recording has it."""

    begin: float = 0  # Until then, the steps only set up the cluster.
    labels: list[tuple[float, str]] = []  # Of the marks that have a fixed time.
    selected: list[str] = []  # The types of the moments that it marks or measures.
    figures: list[str] = []  # The `figure` of each step, or "".
    shown: tuple[str, ...] = ()  # The `show` of its stops.
    load_changes: list[float] = []  # The times at which the rate of its traffic begins to change.

    def with_figure(self, spec: StopSpec, step: int) -> StopSpec:
        """Gives an automatic stop the figure of its step, or of the latest step that has one."""
        figure = next(filter(None, reversed(self.figures[: step + 1])), spec.figure)
        return msgspec.structs.replace(spec, figure=figure, show=self.shown or spec.show)

    def title_of(self, spec: StopSpec, seconds: float) -> str:
        """The title of a `say`: the label of the mark at its time, or else its first sentence if that is short."""
        for marked, label in (*self.labels, (self.begin, "the start")):
            if abs(marked - seconds) <= INSTANT_SECONDS:
                begins_with_word = label.partition(" ")[0].isalpha()  # A name such as node-1 keeps its spelling.
                return label[0].upper() + label[1:] if begins_with_word else label
        sentence = SHORT_SENTENCE.match(spec.say)
        return sentence[1] if sentence else spec.title

    def mark_of(self, spec: StopSpec, seconds: float) -> str:
        """The part that a `say` highlights: the requests, if their rate is about to change."""
        is_about_load = any(abs(each - seconds) <= INSTANT_SECONDS for each in self.load_changes)
        return "requests" if is_about_load and "requests" in self.shown else spec.mark


class ExperimentStops(AutomaticStops):
    """Leaves out the set-up, minor news and repetitions, adds the selected decisions, and gives a `say` a title."""

    def __init__(self, outline: ExperimentOutline) -> None:
        super().__init__()
        self._outline = outline
        self._minor_types: tuple[str, ...] = MINOR_TYPES
        self._told: set[str] = set()  # The topics of the stops since the last action.
        self._has_autoscaler = False

    def _news_of_decision(self, record: DecisionRecord, replaced: Rule | None) -> News | None:
        self._has_autoscaler |= record.rule.id.startswith("hpa.")
        news = super()._news_of_decision(record, replaced)
        if news is None and record.rule.id in self._outline.selected and record.rule != replaced:
            return News(Rank.NOTABLE, record.rule.id, record.by, [record], group_of(record.subject))
        return news

    def _offer(self, news: News, now: float) -> News | None:
        is_minor = news.type.startswith(self._minor_types) and news.type not in self._outline.selected
        if is_minor or now < self._outline.begin - SAME_INSTANT_SECONDS:
            return None
        for start, announced in ANNOUNCED_TYPES.items():
            if news.type.startswith(start):
                self._minor_types = tuple(dict.fromkeys((*self._minor_types, *announced)))
        return super()._offer(news, now)

    def _is_wanted(self, news: News) -> bool:
        if news.rank is Rank.SCRIPT or news.rank is Rank.ESSENTIAL:
            return super()._is_wanted(news)
        if news.type.startswith(OUTAGE) or news.type in self._outline.selected:
            return not self._in_step[news.type]
        return _topic_of(news) not in self._told and super()._is_wanted(news)

    def _cue_of(self, news: News) -> Cue:
        cue = super()._cue_of(news)
        if news.type == "say":
            title = self._outline.title_of(cue.spec, news.began)
            mark = self._outline.mark_of(cue.spec, news.began)
            return msgspec.structs.replace(cue, spec=msgspec.structs.replace(cue.spec, title=title, mark=mark))
        if news.rank is Rank.SCRIPT:
            self._told.clear()
            return cue
        if news.succeeded:
            self._told.add(_topic_of(news))
        return msgspec.structs.replace(cue, spec=plain_spec(news, has_autoscaler=self._has_autoscaler) or cue.spec)


def _topic_of(news: News) -> str:
    """The direction of autoscaling, or else the type."""
    directions = (direction_of(each) for each in news.sources if isinstance(each, DecisionRecord))
    return next(directions, "") or news.type
