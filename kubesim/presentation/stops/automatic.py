"""Chooses the stops of a step whose author has written none.

They are the step's `say`, actions and questions, and the news among its moments (`news.py`). Each is decided at most
twelve seconds after it happened, so a live run shows the same stops as its recording.
"""

import math
from collections import Counter, deque
from functools import partial
from itertools import takewhile
from operator import is_not

from kubesim.api.wire import ADDED, DELETED
from kubesim.history.moment_order import Moment, StepStart
from kubesim.history.narration.events import REFUSED, Fact, Line, What, name_of
from kubesim.history.narration.meaning import facts_of_change
from kubesim.history.recording.moments import Write
from kubesim.presentation.picture.beats import HEARTBEATS
from kubesim.presentation.picture.entries import is_of_system
from kubesim.presentation.picture.pods import state_of
from kubesim.presentation.stops.news import (
    CONSEQUENCES,
    LEADERSHIP_ACQUIRED,
    LEADERSHIP_LOST,
    OPPOSITES,
    REPORTED_RULES,
    RESULTS,
    News,
    Rank,
    group_of,
    is_by_user,
    is_command_output,
    is_refusal,
    is_state,
    is_wait,
    news_of_decision,
    news_of_line,
    news_of_write,
    objects_of,
)
from kubesim.presentation.stops.news_text import spec_of, spec_of_script
from kubesim.presentation.stops.occurrences import Occurrence
from kubesim.presentation.stops.selection import SAME_INSTANT_SECONDS, Cue
from kubesim.sim import DecisionRecord, Effect, Record, Rule

INSTANT_SECONDS = 0.1  # Requests take a few milliseconds if etcd has several members.
TOGETHER_SECONDS = 1.0  # Similar news within this time share a stop, unless other news come between them.
LASTING_SECONDS = 5.0  # A shorter wait, also for a write, is part of normal operation.
HEARTBEAT_SECONDS = 12.0  # Each kubelet sends one in this time, so one outage shows on all nodes within it.
NOTABLE_MAX = 10  # In a step.
BASIC_MAX = 2  # Of each type in a lesson.
LONG_LESSON = 12  # After this many stops, a lesson shows no more basic news, and repeats little except results.
ATTEMPTED = "attempted"
CREATION = "replicaset.scale-up"
POD_PROGRESS = (What.POD_BOUND, What.POD_READY)
SELECTED_MAX = 50
DECIDERS_MAX = 10_000


class AutomaticStops:
    """Follows the moments of a recording, and returns cues as soon as later moments cannot change them.

    News wait in a queue while similar news can still join them. The type of a script's news is its state: `say` until
    an `action` or an `ask` joins it, and `closed` once an eviction has come between its commands and their output.
    """

    def __init__(self) -> None:
        self._queue: deque[News] = deque()
        self._latest: dict[tuple[str, str, str], News] = {}  # The last news in the queue with each key.
        self._deciders: dict[int, News] = {}  # By the number of a decision in the queue.
        self._outcomes: dict[tuple[str, str, str], News] = {}  # By the slot of a decision in the queue.
        self._states: dict[tuple[str, str, str], tuple[News, DecisionRecord]] = {}  # The same, for waits and blocks.
        # By ReplicaSet: the rollout step that has just scaled it, with its time. Its Pods belong to that stop.
        self._rollout_steps: dict[str, tuple[News | None, float]] = {}
        self._unreported: dict[str, dict[News, float]] = {}  # By Pod: the kubelet's decisions, with their times.
        self._refusal: News | None = None  # The latest one, until a later decision.
        self._script: News | None = None  # The last remark, action or question.
        self._carried: list[News] = []  # Waits that began just before the step.
        self._cues: list[Cue] = []
        self._waits: dict[str, dict[tuple[str, str], Rule]] = {}  # By object, then by topic and part.
        self._created: dict[str, int] = {}  # The revision at which each Pod was created.
        self._explained: set[str] = set()  # The groups of Pods whose problem has had a stop.
        self._lost_leases: set[str] = set()  # Those without a leader since it failed to renew them.
        self._in_step: Counter[object] = Counter()  # What has had stops: keys, types, ranks and objects.
        self._in_lesson: Counter[object] = Counter()
        self._has_decisions = self._has_steps = self._has_command = self._was_question = False
        self._index = self._last_index = 0
        self._last_seconds = 0.0

    def add(self, index: int, moment: Moment) -> None:
        """Processes the next moment. `index` counts from the start of its step."""
        self._release(moment.seconds)
        self._index = index
        source = moment.source
        if isinstance(source, StepStart):
            self._has_steps, self._has_command = True, False
            self._in_step.clear()
            self._last_index, self._last_seconds = 0, moment.seconds
            return
        if isinstance(source, DecisionRecord):
            self._add_decision(source, moment.seconds)
        elif isinstance(source, Write) and not source.change.initial:
            self._add_write(source, moment.seconds)
        elif isinstance(source, Line):
            self._add_line(source, moment.seconds)
        elif isinstance(source, Record) and source.fields.get("refused_at"):
            self._include_in_refusal(moment.seconds)
        self._queue += self._carried
        self._carried = []

    def take(self, now: float) -> list[Cue]:
        """Returns the cues that are certain if all moments before `now` have been added."""
        self._release(now)
        cues, self._cues = self._cues, []
        return cues

    def end_step(self, end: float, *, continues: bool) -> list[Cue]:
        """Returns the remaining cues. If the next step `continues` with automatic stops, it gets undecided waits."""
        self._release(end)
        undecided = [each for each in self._queue if each.is_wait and end - each.began < TOGETHER_SECONDS]
        for news in undecided:
            self._queue.remove(news)
            news.first = news.index = 0
        self._release(math.inf)
        self._carried = undecided if continues else []
        self._script = None
        if not continues:
            self._waits.clear()
            self._latest.clear()
        return self.take(end)

    @property
    def settled(self) -> int:
        """The index before which no further cue can be."""
        waiting = (*self._carried, *self._queue)
        return min((each.first for each in waiting), default=self._index)

    @property
    def due(self) -> float | None:
        """The time at which the next cue is decided."""
        return self._due(self._queue[0]) if self._queue else None

    # -- collecting ---------------------------------------------------------------------------------------

    def _add_decision(self, record: DecisionRecord, now: float) -> None:
        self._has_decisions, self._refusal = True, None
        waits = self._waits.setdefault(record.subject, {})
        replaced = waits.pop((record.rule.topic, record.decision.part), None)
        if is_wait(record.rule):
            waits[record.rule.topic, record.decision.part] = record.rule
        elif not waits:
            del self._waits[record.subject]
        if replaced is not None and replaced != record.rule:
            self._end_wait(record.subject, replaced, now)
        if now <= 0 and not self._has_steps:
            return  # The decisions of the boot are recorded at the start.
        outcome = self._outcomes.get(record.slot)
        if outcome is not None and outcome.type != record.rule.id and now - outcome.began <= TOGETHER_SECONDS:
            outcome.sources.clear()  # A crashing container can be ready for a moment.
            del self._outcomes[record.slot]
        news = self._news_of_decision(record, replaced)
        self._supersede_state(record, now, is_news=news is not None)
        if news is None:
            if record.rule.id == "deployment.scale-up-new":  # Its Pods do not belong to an earlier step.
                self._rollout_steps.pop(_in_namespace(record, record.values.get("replica_set", "?")), None)
            return
        step, began = self._rollout_steps.get(_scaled_replica_set(record), (None, -math.inf))
        queued = step if now - began <= INSTANT_SECONDS else self._offer(news, now)
        if record.rule.id.startswith("deployment.") and "after" in record.values:
            self._rollout_steps = {
                n: each for n, each in self._rollout_steps.items() if now - each[1] <= INSTANT_SECONDS
            }
            self._rollout_steps[_in_namespace(record, record.values.get("replica_set", "?"))] = queued, now
        if queued is None:
            return
        self._deciders[record.number] = queued
        if is_state(record.rule):
            self._states[record.slot] = queued, record
        if is_refusal(record.rule.id):
            self._refusal = queued
        elif record.rule.id.startswith(REPORTED_RULES):
            self._unreported.setdefault(record.subject, {})[queued] = now
        if record.rule.effect is Effect.SETTLED and replaced is not None:
            self._outcomes[record.slot] = queued
            pods = f"Pod {record.subject.partition(' ')[2]}-"
            for ready in (each for each in self._queue if each.type == What.POD_READY):  # The outcome says the same.
                ready.sources = [each for each in ready.sources if not getattr(each, "object", "").startswith(pods)]

    def _supersede_state(self, record: DecisionRecord, now: float, *, is_news: bool) -> None:
        """A state that a component revises within an instant, as when it counts new Pods, gets no stop."""
        if record.slot not in self._states:
            return
        news, earlier = self._states.pop(record.slot)
        place = next((place for place, each in enumerate(news.sources) if each is earlier), None)
        if place is None or news.is_decided or now - earlier.time_ns / 1e9 > INSTANT_SECONDS:
            return
        if is_news or record.rule != earlier.rule:
            del news.sources[place]
            return
        news.sources[place] = record
        self._states[record.slot] = news, record
        if record.values != earlier.values and news not in self._carried:
            news.index = self._index
            news.seconds = now

    def _news_of_decision(self, record: DecisionRecord, replaced: Rule | None) -> News | None:
        if record.rule.id == LEADERSHIP_LOST:
            self._lost_leases.add(record.subject)
        elif record.rule.id == LEADERSHIP_ACQUIRED:
            if is_of_system(record.subject) and record.subject not in self._lost_leases:
                return None
            self._lost_leases.discard(record.subject)
        return news_of_decision(record, replaced)

    def _include_in_refusal(self, now: float) -> None:
        """Runs the stop of a refusal on to its response, or to the error that kubectl prints."""
        refusal = self._refusal
        if refusal is not None and not refusal.is_decided and now - refusal.seconds <= SAME_INSTANT_SECONDS:
            refusal.index = self._index

    def _include_report(self, key: str, write: Write, now: float) -> None:
        """Runs the stops of the kubelet's decisions about a Pod on to the write that shows their outcome."""
        state, caption = state_of(write.change.object)
        if state == "ready" or not write.origin.by.startswith("kubelet"):
            return
        for news, decided in self._unreported.pop(key).items():
            waited = now - decided - SAME_INSTANT_SECONDS
            later = takewhile(partial(is_not, news), reversed(self._queue))
            hides_news = any(
                each.rank is Rank.SCRIPT or (waited > INSTANT_SECONDS and not each.is_wait) for each in later
            )
            if news.is_decided or waited > TOGETHER_SECONDS or hides_news:
                continue
            news.index, news.seconds = self._index, now
            if news.type.startswith("kubelet.container.crash-loop") and caption != "CrashLoopBackOff":
                self._unreported.setdefault(key, {})[news] = decided  # The first write has only the exit.

    def _include_status(self, key: str, write: Write, now: float) -> None:
        """Runs the stop of a result or a state, such as a complete rollout, on to the status update that reports it."""
        news = self._queue[-1]
        reported = [news] if news.effect is Effect.SETTLED and key in news.objects else []
        if (decision := write.origin.decision) and decision.slot in self._states:
            reported.append(self._states[decision.slot][0])
        for each in reported:
            if now - each.seconds <= SAME_INSTANT_SECONDS and write.origin.by == each.actor:
                each.index = self._index

    def _end_wait(self, subject: str, rule: Rule, now: float) -> None:
        for news in (*self._carried, *self._queue):
            if news.type == rule.id and now - news.began < LASTING_SECONDS:
                news.sources = [each for each in news.sources if getattr(each, "subject", "") != subject]

    def _add_write(self, write: Write, now: float) -> None:
        change = write.change
        key = name_of(change.kind, change.new.name, change.new.namespace)
        if key in self._unreported:
            self._include_report(key, write, now)
        if self._queue and change.kind != "Pod" and write.origin.request.endswith("/status"):
            self._include_status(key, write, now)
        if change.verb == ADDED and change.kind == "Pod":
            self._created[key] = change.revision
        elif change.verb == DELETED:
            self._created.pop(key, None)
            self._unreported.pop(key, None)
            for rule in self._waits.pop(key, {}).values():
                self._end_wait(key, rule, now)
        for news in self._queue:
            news.confirm(write)
        decision = write.origin.decision
        writer = self._deciders.get(decision.number) if decision else None
        if writer is None and self._has_command and self._is_of_action(write) and self._is_acting(now):
            writer = self._script
        if writer is not None and change.kind != "Event" and (writer is self._script or self._can_grow(writer, now)):
            writer.written += facts_of_change(change)[:1] or [_fact_about(write)]
            writer.index, writer.seconds = self._index, now
        if not self._has_steps and not self._has_command and write.origin.by == "kubectl":
            self._in_step.clear()
        has_command = self._has_command or (self._has_steps and self._has_decisions)
        for news in news_of_write(write, has_decisions=self._has_decisions, has_command=has_command):
            group = group_of(news.objects[0])
            if news.rank is Rank.BASIC and group in self._explained:
                news.rank, news.group = Rank.NOTABLE, group
            self._offer(news, now)

    def _is_of_action(self, write: Write) -> bool:
        """Whether the stop of a command runs on to a write that follows it at once."""
        return is_by_user(write)

    def _add_line(self, line: Line, now: float) -> None:
        is_action = line.style == "step" or line.type == What.FAULT or line.actor == "packet"
        is_output = is_command_output(line)
        script = self._script if self._is_acting(now) else None
        self._has_command |= line.style == "step"
        if is_action and not self._has_steps:
            self._in_step.clear()
        if script is not None and (is_action or is_output or (line.ask and script.type == "say")):
            script.sources.append(line)
            script.type = line.style if line.ask else "action"
            script.index, script.seconds = self._index, now
        elif is_action or line.style in ("say", "ask") or (is_output and self._is_unexplained_error(line)):
            self._script = News(Rank.SCRIPT, line.style if line.style in ("say", "ask") else "action", "", [line])
            self._append(self._script, now)
        elif is_output and line.text.startswith(("error", REFUSED)):
            self._include_in_refusal(now)
        elif line.type == What.HEARTBEAT_RESUMED and self._withdraw_missed_heartbeat(line):
            pass
        elif news := news_of_line(line, has_decisions=self._has_decisions):
            self._offer(news, now)

    def _withdraw_missed_heartbeat(self, resumed: Line) -> bool:
        """Removes a node from the queued news if its heartbeat was only late. Returns whether it did."""
        for news in (each for each in self._queue if each.type == What.HEARTBEAT_MISSED):
            for missed in news.lines:
                if missed.actor == resumed.actor and resumed.seconds - missed.seconds < LASTING_SECONDS:
                    news.sources.remove(missed)
                    return True
        return False

    def _is_unexplained_error(self, line: Line) -> bool:
        return line.text.startswith(REFUSED) and not any(each.rank is Rank.ESSENTIAL for each in self._queue)

    def _is_acting(self, now: float) -> bool:
        """Whether the last remark or action can include more. It never includes what an essential stop shows."""
        script = self._script
        return script is not None and script.type in ("say", "action") and now - script.began <= INSTANT_SECONDS

    def _offer(self, news: News, now: float) -> News | None:
        """Adds news to similar news or to the queue, and returns that entry; None if it is not wanted."""
        similar = self._latest.get(news.key)
        if similar is not None and similar.sources and self._can_grow(similar, now):
            similar.sources += news.sources
            similar.unstored |= news.unstored
            if similar.actor != news.actor:
                similar.actor = similar.actor.partition("/")[0]  # `kubelet`, for those of several nodes.
            if similar.type != CREATION:  # It ends with its last Pod, not with a retry that is refused.
                similar.index, similar.seconds = self._index, now
            if similar.type in (*POD_PROGRESS, What.HEARTBEAT_MISSED) and self._queue[-1] is not similar:
                self._queue.remove(similar)  # Its new part may be an effect of the news in between.
                self._queue.append(similar)
            return similar
        if not self._is_wanted(news):
            return None
        self._latest[news.key] = news
        self._append(news, now)
        if news.rank is Rank.ESSENTIAL and not news.type.startswith("admission."):
            self._in_step.pop((CREATION, news.group.replace("Pod", "ReplicaSet", 1), ""), None)  # Show the replacement.
            if self._is_acting(now) and self._script is not None:
                self._script.type = "closed"
        return news

    def _append(self, news: News, now: float) -> None:
        news.first = news.index = self._index
        news.began = news.seconds = now
        self._queue.append(news)

    def _can_grow(self, news: News, now: float) -> bool:
        if (
            news.is_decided
            or now - news.began > _joining_seconds(news)
            or (self._script is not None and self._script.first > news.first)
        ):
            return False
        if now - news.began <= INSTANT_SECONDS:
            return True
        later = takewhile(lambda each: each is not news, reversed(self._queue))
        if news.type == What.HEARTBEAT_MISSED:  # Its effects follow much later.
            return all(each.type != What.HEARTBEAT_RESUMED for each in later)
        return all(each.is_wait or (each.type in POD_PROGRESS and news.type not in POD_PROGRESS) for each in later)

    # -- deciding -----------------------------------------------------------------------------------------

    def _due(self, news: News) -> float:
        if news.rank is Rank.SCRIPT:
            return news.began + (0 if news.type == "ask" else INSTANT_SECONDS)
        return news.began + (LASTING_SECONDS if news.is_wait or news.unstored else _joining_seconds(news))

    def _release(self, now: float) -> None:
        while self._queue and self._due(self._queue[0]) < now:
            news = self._queue.popleft()
            if self._latest.get(news.key) is news:
                del self._latest[news.key]
            news.is_decided = True
            news.sources = news.succeeded or news.sources
            if news.has_happened and self._is_wanted(news) and not self._is_shown_by_next(news):
                self._count(news)
                self._cues.append(self._cue_of(news))
            self._was_question = news.type == "ask"
            for record in (each for each in news.sources if isinstance(each, DecisionRecord)):
                self._outcomes.pop(record.slot, None)
                if self._states.get(record.slot, (None,))[0] is news:
                    del self._states[record.slot]
            if not self._queue or len(self._deciders) > DECIDERS_MAX:
                self._deciders = {number: each for number, each in self._deciders.items() if not each.is_decided}

    def _is_shown_by_next(self, news: News) -> bool:
        """Whether a command that a question has announced can be left to the stop of its first effect."""
        if not self._was_question or news.type not in ("action", "closed") or not self._queue:
            return False
        effect = self._queue[0]
        is_command = all(each.style in ("step", "output") and each.actor != "packet" for each in news.lines)
        is_prompt = effect.rank is not Rank.SCRIPT and effect.began - news.began <= INSTANT_SECONDS
        is_shown = not effect.is_wait and effect.has_happened and self._is_wanted(effect)
        has_failed = any(each.text.startswith(REFUSED) for each in news.lines)
        return is_command and is_prompt and is_shown and (effect.rank is Rank.ESSENTIAL or not has_failed)

    def _is_wanted(self, news: News) -> bool:
        seen = self._in_step
        if news.rank is Rank.SCRIPT:
            return True
        if news.is_decided and not news.succeeded and seen[ATTEMPTED, news.key]:
            return False
        if news.is_per_object:
            return any(not seen[news.type, key] for key in news.identities)
        stops = self._in_lesson[None] if self._has_steps else 0
        times = self._in_lesson[news.type]
        if news.rank is Rank.BASIC:
            return stops < LONG_LESSON and not seen[news.type] and times < BASIC_MAX
        if news.effect is Effect.REFUSES:
            return not seen[news.key]
        if seen[news.key] or seen[news.type] >= news.limit:
            return False
        if news.type.startswith(CONSEQUENCES):
            return True
        is_result = news.type.startswith(RESULTS)
        if seen[Rank.NOTABLE] >= NOTABLE_MAX and (seen[news.type] or not is_result):
            return False
        return stops < LONG_LESSON or not times or (is_result and (bool(news.variant) or not seen[news.type]))

    def _count(self, news: News) -> None:
        if not news.succeeded:  # A retry that succeeds is still news.
            self._in_step[ATTEMPTED, news.key] += 1
            return
        self._in_step.update((news.key, news.type, news.rank))
        self._in_lesson.update((None, news.type))
        if news.is_per_object:
            self._in_step.update((news.type, key) for key in news.identities)
        for start, opposite in OPPOSITES.items():
            if news.type.startswith(start):
                self._forget(news.type.replace(start, opposite, 1))
        if news.type == What.POD_READY:
            self._explained.difference_update(map(group_of, news.objects))
        elif news.is_wait and news.type.startswith(("scheduler.", "kubelet.container.", "kubelet.volume.")):
            self._explained.add(news.group)

    def _forget(self, type_: str) -> None:
        """Lets the step show news of a type again."""
        for key in list(self._in_step):
            if key == type_ or (isinstance(key, tuple) and key[0] == type_):
                del self._in_step[key]

    def _cue_of(self, news: News) -> Cue:
        self._last_index = max(self._last_index, news.index)
        self._last_seconds = max(self._last_seconds, news.seconds)
        lines = news.lines
        if not lines:  # In the order of their letters.
            news.sources.sort(key=lambda each: self._created.get(objects_of(each)[0], 0))
        spec = spec_of_script(lines) if news.rank is Rank.SCRIPT else spec_of(news, self._last_seconds)
        type_ = What.REMARK if news.rank is Rank.SCRIPT else news.type
        actor = "you" if any(line.style == "step" or is_command_output(line) for line in lines) else news.actor
        keys = dict.fromkeys([*news.objects, *(each.object for each in news.written)])
        selected = [occurrence_of(type_, key, actor) for key in list(keys)[:SELECTED_MAX]] or [
            Occurrence(type_, by=actor)
        ]
        selected += [
            Occurrence(What.FAULT, by=actor, values={"verb": each.verb, "target": each.target, "peer": each.peer})
            for each in lines[:SELECTED_MAX]
            if each.verb
        ]
        return Cue(spec, self._last_index, self._last_seconds, selected)


def _joining_seconds(news: News) -> float:
    """How long similar news can join."""
    return HEARTBEAT_SECONDS if news.type in HEARTBEATS else TOGETHER_SECONDS


def _scaled_replica_set(record: DecisionRecord) -> str:
    """Returns the key of the ReplicaSet for which a decision creates or deletes Pods, or ""."""
    if record.rule.id != CREATION and record.rule.topic != "pod-ranking":
        return ""
    return _in_namespace(record, str(record.values.get("owner", record.subject)).replace("/", " ").rpartition(" ")[2])


def _in_namespace(record: DecisionRecord, name: str) -> str:
    """`shop/NAME` for a decision about an object in the namespace shop."""
    namespace = record.subject.partition(" ")[2].partition("/")[0]
    return f"{namespace}/{name}"


def _fact_about(write: Write) -> Fact:
    change = write.change
    return Fact(What.STATUS_CHANGED, kind=change.kind, name=change.new.name, namespace=change.new.namespace)


def occurrence_of(type_: str, key: str, actor: str) -> Occurrence:
    """Selects the object with a key."""
    kind, _, path = key.partition(" ")
    namespace, _, name = path.rpartition("/")
    return Occurrence(type_, kind, name, namespace, actor)
