"""Divides a whole run into episodes: the test's actions and the components' news, each with its repetitions."""

import math
from collections.abc import Sequence
from typing import override

import msgspec

from kubesim.history.moment_order import Moment
from kubesim.history.narration.causes import is_command
from kubesim.history.narration.events import What
from kubesim.history.recording.moments import Write
from kubesim.presentation.stops.automatic import TOGETHER_SECONDS, AutomaticStops
from kubesim.presentation.stops.counterexample.reads import READING_COMMANDS
from kubesim.presentation.stops.news import News, Rank, group_of, news_of_write
from kubesim.presentation.stops.selection import SAME_INSTANT_SECONDS, Cue
from kubesim.sim import DecisionRecord, Effect

LOOP_TIMES_MIN = 4


class Episode(msgspec.Struct, eq=False):
    """News that may become a stop."""

    news: News
    cue: Cue
    step: int = 0  # The number of the test's actions until then.
    writes: list[Write] = []  # Those of an action.
    repetitions: list[Episode] = []  # The later ones of its type and workload, until the test acts again.

    @property
    def is_action(self) -> bool:
        """Whether the test did it."""
        return self.news.rank is Rank.SCRIPT or self.news.actor == "kubectl"

    @property
    def commands(self) -> list[str]:
        """The command lines of an action."""
        return [line.text for line in self.news.lines if line.style == "step"]

    @property
    def is_binding(self) -> bool:
        """Whether the scheduler binds Pods in it."""
        return self.news.type == What.POD_BOUND

    @property
    def is_loop(self) -> bool:
        """Whether it happens again and again."""
        return len(self.repetitions) + 1 >= LOOP_TIMES_MIN

    @property
    def decisions(self) -> list[DecisionRecord]:
        """The decisions among its sources."""
        return [each for each in self.news.sources if isinstance(each, DecisionRecord)]


def is_by_test(write: Write) -> bool:
    """Whether the test has made a write, and not a component that it has added."""
    return write.origin.by == "kubectl"


def episodes_of(moments: Sequence[Moment], unwatched: Sequence[Write], end: float, *, is_race: bool) -> list[Episode]:
    """Returns the episodes in order. Of repeated news, it returns only the first, except for a few bindings.

    `unwatched` are the writes to the kinds that have no moments.
    """
    episodes = []
    firsts: dict[tuple[int, str, str], Episode] = {}
    step = 0
    is_rejected = False  # After that, a controller's failed requests only repeat the rejection.
    for episode in _AllNews(moments, is_race=is_race).episodes:
        news = episode.news
        is_undecided = (news.is_wait or not news.succeeded) and end - news.began < TOGETHER_SECONDS
        commands = [line.text for line in news.lines if line.style in ("step", "fault")]
        is_reading = bool(commands) and all(each.startswith(READING_COMMANDS) for each in commands)
        is_rejected = is_rejected or (news.type.startswith("admission.") and news.effect is Effect.REFUSES)
        if is_undecided or is_reading or (is_rejected and news.type.endswith(".request-failed")):
            continue
        first = episode
        if episode.is_action:
            step += 1
            sources = (each.source for each in moments[news.first : episode.cue.index + 1])
            episode.writes = [each for each in sources if isinstance(each, Write) and is_by_test(each)]
        else:
            first = firsts.setdefault((step, news.type, group_of(next(iter(news.objects), ""))), episode)
        episode.step = step
        episodes.append((episode, first))
        if first is not episode:
            first.repetitions.append(episode)
    _add_writes([each for each, _ in episodes if each.is_action], moments, unwatched)
    return [each for each, first in episodes if each is first or (first.is_binding and not first.is_loop)]


def _add_writes(actions: Sequence[Episode], moments: Sequence[Moment], writes: Sequence[Write]) -> None:
    """Adds each write of the test to the latest action that had begun."""
    known = {write.change.revision for each in actions for write in each.writes}
    for write in (each for each in writes if is_by_test(each) and each.change.revision not in known):
        until = write.time_ns / 1e9 + SAME_INSTANT_SECONDS
        for action in [each for each in actions if moments[each.news.first].seconds <= until][-1:]:
            action.writes = sorted([*action.writes, write], key=lambda each: each.change.revision)


def cycle_of(episodes: Sequence[Episode]) -> list[Episode]:
    """The first round of what keeps happening after the test's last action. The steps of a rollout are no cycle."""
    cycle = [each for each in episodes if each.step == episodes[-1].step and each.is_loop]
    is_rollout = any(each.news.type.startswith("deployment.scale") for each in cycle)
    return cycle if any(each.decisions for each in cycle) and not is_rollout else []


class _AllNews(AutomaticStops):
    """Collects all news of a run, where a lesson would leave out most."""

    def __init__(self, moments: Sequence[Moment], *, is_race: bool) -> None:
        super().__init__()
        self._is_race = is_race
        self.episodes: list[Episode] = []
        for index, moment in enumerate(moments):
            self.add(index, moment)
        self._release(math.inf)

    @override
    def _is_wanted(self, news: News) -> bool:
        return True

    @override
    def _is_of_action(self, write: Write) -> bool:
        """In a race, the stop of the delay lies between a command and the writes of a custom controller."""
        return is_by_test(write) if self._is_race else super()._is_of_action(write)

    @override
    def _add_write(self, write: Write, now: float) -> None:
        super()._add_write(write, now)
        if self._has_steps and is_by_test(write) and not any(map(is_command, write.origin.causes)):
            for news in news_of_write(write, has_decisions=True, has_command=False):  # Through `cluster.client`.
                self._offer(news, now)

    @override
    def _cue_of(self, news: News) -> Cue:
        self.episodes.append(Episode(news, super()._cue_of(news)))
        return self.episodes[-1].cue
