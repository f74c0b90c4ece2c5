"""Finds, for each latency that the search for races has injected, the delayed message that best explains the failure.

A latency delays many messages. The recording shows which of them were under way when something else happened, but not
which one broke the property. So the choice is a heuristic, and its texts state only these facts.
"""

import re
from bisect import bisect_left, bisect_right
from collections.abc import Collection, Iterator, Sequence
from enum import IntEnum
from itertools import chain
from operator import attrgetter
from typing import NamedTuple

from kubesim.api.meta import field
from kubesim.api.traffic import PROGRAM_REQUEST
from kubesim.client.delay_tracing import DELAY_BEGAN, DELAY_ENDED
from kubesim.history.decision_text import describe_decision, short_name
from kubesim.history.moment_order import Moment
from kubesim.history.recording.moments import Write
from kubesim.presentation.figures.cluster_state import key_of
from kubesim.presentation.figures.late_watches import selects
from kubesim.presentation.picture.actors import CONTROLLER_MANAGER, SCHEDULER, USER_AGENTS, component_of
from kubesim.presentation.picture.entries import is_of_system
from kubesim.presentation.stops.counterexample.episodes import is_by_test
from kubesim.presentation.stops.counterexample.lost_request import LostRequest
from kubesim.presentation.stops.counterexample.object_reads import READ_KINDS, ObjectRead, object_reads
from kubesim.presentation.stops.counterexample.relevance import Relevance
from kubesim.presentation.stops.selection import SAME_INSTANT_SECONDS
from kubesim.sim import DecisionRecord, Record
from kubesim.sim.fault_targets import KUBE_PROXY, NETWORK_AGENTS
from kubesim.sim.latencies import WRITES

RECONCILE_PAUSE_SECONDS_MAX = 1.0  # Between two writes with the same causes, for example because of a rate limit.
SEQUEL_SECONDS_MAX = 5.0  # After the end of a delay. A lost request is recorded when it times out.


class Weight(IntEnum):
    """How much it says that something has happened during a delay."""

    NOTHING = 0
    STATUS = 1  # A status update.
    OTHER = 2  # Any other write that can matter, or a request that kube-proxy has routed well.
    ACTION = 3  # A write of the component with the stale cache, or one of the test that overtakes a slow write.


class Event(NamedTuple):
    """The writes of one reconcile, a Pod's request or a kubelet's read. `place` is the index of its first moment."""

    place: int
    weight: Weight = Weight.NOTHING
    writes: Sequence[Write] = ()
    request: Record | None = None
    read: ObjectRead | None = None


class Delay(NamedTuple):
    """A write that a component has received late, or a slow write by that component."""

    component: str
    only: str
    write: Write | None  # A slow write has none if it has not arrived, or the API server has refused it.
    began: int  # The index of the moment since which it was under way.
    ended: int  # The index of its arrival or its loss, or else the number of moments.
    seconds: float  # Until then.
    has_arrived: bool
    request: str = ""  # Of a slow write: `create pods/binding`.
    meanwhile: Event = Event(0)
    is_lost: bool = False  # Its watch has ended before it was due, or its request was canceled.
    sequel: Event | None = None  # Shortly after it: a request that has failed, or an action on the stale object.


class Hold(NamedTuple):
    """A `delay_began` and its `delay_ended`, by their indexes."""

    record: Record
    began: int
    ended: int
    is_lost: bool = False


class Delays:
    """The delays among the `moments` of a run that ends at the time `end`. `race_moments` has arranged them."""

    def __init__(
        self, moments: Sequence[Moment], relevance: Relevance, end: float, request: LostRequest | None
    ) -> None:
        self._moments = moments
        self._request = request
        self._relevance = relevance
        self._end = end
        self._holds = _holds_of(moments)
        writes = ((index, each.source) for index, each in enumerate(moments) if isinstance(each.source, Write))
        self._writes = {
            index: each for index, each in writes if not each.change.initial and each.change.kind != "Event"
        }
        self._slow = dict(self._match_slow_writes())  # By the index of the write.
        self._actions: dict[tuple[str, str], list[Event]] = {}  # By the component with a late watch, and the object.
        self._last_edit = max((index for index, each in self._writes.items() if is_by_test(each)), default=0)

    def best(self) -> list[Delay]:
        """One for each latency that has delayed anything. Late watches come first."""
        found = []
        for subject in self._relevance.reads.delays:
            component, _, only = subject.partition(" ")
            delays = list(self._slow_writes(component) if only == WRITES else self._late_events(component, only))
            events = sorted(self._events(component, only), key=lambda each: each.place)
            paired = (delay._replace(meanwhile=event) for delay in delays for event in _during(delay, events))
            if only != WRITES:
                self._note_actions(component, events)
            if best := max(chain(delays, paired), key=self._rank, default=None):
                found.append(self._with_later_action(self._with_failed_request(_with_similar_events(best, events))))
        return sorted(found, key=lambda each: (each.only != WRITES, self._rank(each)), reverse=True)

    def stale_decisions(self, best: Sequence[Delay]) -> dict[int, Delay]:
        """The decisions that rest on a stale cache, by their numbers, each with the write that the cache lacked.

        Such a decision names a stale object, or a reader of its kind has made it during one of the `best` delays.
        What a kubelet decides about its Pods rests on their containers, so it does not count.
        """
        found: dict[int, Delay] = {}
        for shown in best:
            component = shown.component
            only = shown.only
            if only == WRITES or (component.startswith("kubelet/") and only == "pods"):
                continue
            readers = self._readers(only) if component == CONTROLLER_MANAGER else {SCHEDULER}
            for delay in (shown, *self._late_events(component, only)):
                keys = [key_of(delay.write)] if delay.write else []
                for record in self._decisions_during(delay):
                    if (delay is shown and record.by in readers) or _names(record, keys):
                        found.setdefault(record.number, delay)
        return found

    def watched_by(self, delay: Delay) -> set[str]:
        """The objects that a late watch is known to select. Use it only for membership tests."""
        return self._watched(self._holds_of(delay.component, delay.only))

    def first_missed(self, delay: Delay, index: int) -> Write | None:
        """The earliest write to the object of a late event that is still under way after a moment."""
        if delay.only == WRITES or delay.write is None:
            return None
        late = (each.write for each in self._late_events(delay.component, delay.only) if each.ended > index)
        return next((each for each in late if each and key_of(each) == key_of(delay.write)), delay.write)

    def _rank(self, delay: Delay) -> tuple[float, ...]:
        """A component that acts before it has seen the test's change is the clearest sign. Next is the last phase."""
        event = delay.meanwhile
        write = delay.write
        by_test = write is not None and is_by_test(write)
        is_notable = event.weight > Weight.STATUS
        acted_on = max((self._relevance.of_object(key_of(each)) for each in event.writes), default=0)
        nodes = [field(each.change.object, "spec.nodeName") for each in event.writes if each.change.kind == "Pod"]
        return (
            write is None or not is_of_system(key_of(write)),
            *self._nearness_to_request(delay),
            by_test and event.weight is Weight.ACTION,
            delay.ended > self._last_edit,
            event.weight if is_notable else 0,
            acted_on if is_notable else 0,
            write is not None and write.change.kind == "Node" and write.change.new.name in nodes,
            by_test,
            event.weight is Weight.ACTION and self._next_action(delay, delay.began) is not None,
            not (delay.has_arrived or delay.is_lost),
            write is not None and not _is_status(write),
            round(delay.seconds, 3),
            event.weight,
            event.place,
            -delay.began,
        )

    def _nearness_to_request(self, delay: Delay) -> tuple[bool, bool]:
        """Whether a delay shortly precedes the test's first failed request, and is about the Pod that it went to."""
        if self._request is None:
            return False, False
        ended_seconds = self._moments[delay.began].seconds + delay.seconds
        is_near = delay.began <= self._request.index and self._request.seconds <= ended_seconds + SEQUEL_SECONDS_MAX
        return is_near, is_near and delay.write is not None and self._request.is_change_of_target(delay.write)

    def _decisions_during(self, delay: Delay) -> Iterator[DecisionRecord]:
        records = (each.source for each in self._moments[delay.began : delay.ended])
        return (each for each in records if isinstance(each, DecisionRecord) and _is_of(each.by, delay.component))

    def _note_actions(self, component: str, events: Sequence[Event]) -> None:
        for event in (each for each in events if each.weight is Weight.ACTION):
            for write in event.writes:
                self._actions.setdefault((component, key_of(write)), []).append(event._replace(writes=[write]))

    def _next_action(self, delay: Delay, index: int) -> Event | None:
        """What the component does to the stale object itself after a moment, and soon after the delay at the latest."""
        if delay.only == WRITES or delay.write is None:
            return None
        latest_seconds = self._moments[delay.began].seconds + delay.seconds + SEQUEL_SECONDS_MAX
        actions = self._actions.get((delay.component, key_of(delay.write)), ())
        soon = (each for each in actions if self._moments[each.place].seconds <= latest_seconds)
        return next((each for each in soon if each.place > index), None)

    def _with_later_action(self, delay: Delay) -> Delay:
        """The component has acted only on other objects, and turns to the stale one when it has received it."""
        action = self._next_action(delay, delay.began)
        is_sequel = action and action.place > delay.ended and delay.meanwhile.writes and not delay.sequel
        return delay._replace(sequel=action) if is_sequel and delay.meanwhile.weight is Weight.ACTION else delay

    def _with_failed_request(self, delay: Delay) -> Delay:
        """Without an action, the best sign is a request that begins to fail during the delay or shortly after it."""
        if delay.meanwhile.weight is Weight.ACTION:
            return delay
        latest_seconds = self._moments[delay.began].seconds + delay.seconds + SEQUEL_SECONDS_MAX
        failing: dict[tuple[object, object], bool] = {}  # When the delay began, by node and destination.
        for index, record in self._program_requests():
            path = record.fields["hops"]
            ends = path.get("node"), path.get("host")
            if index < delay.began:
                failing[ends] = bool(path.get("has_failed"))
            elif path.get("has_failed") and not failing.get(ends) and self._moments[index].seconds <= latest_seconds:
                event = Event(index, Weight.ACTION, request=record)
                return delay._replace(meanwhile=event) if index < delay.ended else delay._replace(sequel=event)
        return delay

    def _holds_of(self, component: str, only: str) -> list[Hold]:
        return [
            each for each in self._holds if (each.record.fields["by"], each.record.fields["only"]) == (component, only)
        ]

    def _watched(self, holds: Sequence[Hold]) -> set[str]:
        revisions = {revision for each in holds for revision in each.record.fields["revisions"]}
        return {key_of(each) for each in self._writes.values() if each.change.revision in revisions}

    def _late_events(self, component: str, only: str) -> Iterator[Delay]:
        """A write arrives when no event up to it is held back any more."""
        holds = self._holds_of(component, only)
        watched = self._watched(holds)
        for index, write in self._writes.items():
            if key_of(write) in watched and selects(component, write.change.object):
                ahead = (each for each in holds if each.began < index < each.ended)
                if last := max(ahead, key=attrgetter("ended"), default=None):
                    yield from self._delay(component, only, write, last._replace(began=index))

    def _slow_writes(self, component: str) -> Iterator[Delay]:
        stored = {hold.began: self._writes[index] for index, hold in self._slow.items()}
        for hold in self._holds_of(component, WRITES):
            for delay in self._delay(component, WRITES, stored.get(hold.began), hold):
                yield delay._replace(request=hold.record.fields["request"])

    def _delay(self, component: str, only: str, write: Write | None, hold: Hold) -> Iterator[Delay]:
        has_ended = hold.ended < len(self._moments)
        has_arrived = has_ended and not hold.is_lost
        seconds = (self._moments[hold.ended].seconds if has_ended else self._end) - self._moments[hold.began].seconds
        if seconds > SAME_INSTANT_SECONDS or not has_arrived:
            yield Delay(component, only, write, hold.began, hold.ended, seconds, has_arrived, is_lost=hold.is_lost)

    def _match_slow_writes(self) -> Iterator[tuple[int, Hold]]:
        """A write is stored in the instant in which its delay ends, unless the API server refuses it."""
        arrivals: dict[tuple[float, str], list[Hold]] = {}
        for hold in self._holds:
            if "request" in hold.record.fields and hold.ended < len(self._moments) and not hold.is_lost:
                arrivals.setdefault((self._moments[hold.ended].seconds, hold.record.fields["request"]), []).append(hold)
        for index, write in self._writes.items():
            holds = arrivals.get((self._moments[index].seconds, write.origin.request), [])
            for hold in holds:
                fields = hold.record.fields
                if _is_of(write.origin.by, fields["by"]) and fields["name"] in ("", write.change.new.name):
                    holds.remove(hold)
                    yield index, hold
                    break

    def _events(self, component: str, only: str) -> Iterator[Event]:
        """What a stale cache can affect, or what can overtake a slow write."""
        program, _, node = component.partition("/")
        if program in NETWORK_AGENTS and only != WRITES:
            yield from self._requests(program, node)
        elif program == "kubelet" and only in READ_KINDS:  # Its writes do not depend on these watches.
            yield from (
                Event(place, Weight.ACTION, read=each) for place, each in object_reads(self._moments, node, only)
            )
            return
        readers = self._readers(only)
        watched = self._watched(self._holds_of(component, only)) if only != WRITES else set()

        def reads_watch(write: Write) -> bool:
            if component != CONTROLLER_MANAGER or write.origin.by in readers:
                return True
            return (record := write.origin.decision) is not None and _names(record, watched)

        for place, writes in self._reconciles():
            first = writes[0]
            actions = self._most_relevant([each for each in writes if not _is_status(each)])
            if is_by_test(first):
                yield Event(place, Weight.ACTION if only == WRITES else Weight.OTHER, actions or writes)
            elif only == WRITES:
                if actions and not _is_of(first.origin.by, component):
                    yield Event(place, Weight.OTHER, actions)
            elif _is_of(first.origin.by, component) and reads_watch(first):
                yield Event(place, Weight.ACTION if actions else Weight.STATUS, actions or writes)

    def _most_relevant(self, writes: Sequence[Write]) -> list[Write]:
        """Of the writes of one reconcile or command, those to objects that the test read, if there are any."""
        return [each for each in writes if self._relevance.reads.has(key_of(each))] or list(writes)

    def _readers(self, plural: str) -> set[str]:
        """The writers that have reacted to a change of some kind. Use it only for membership tests."""
        writes = self._writes.values()
        revisions = {each.change.revision for each in writes if each.change.resource.plural == plural}
        return {each.origin.by for each in writes if not revisions.isdisjoint(each.origin.causes)}

    def _reconciles(self) -> list[tuple[int, list[Write]]]:
        """A component reads its cache before it sends the first write."""
        found: list[tuple[int, list[Write]]] = []
        latest: dict[object, list[Write]] = {}
        for index, write in self._writes.items():
            sent = self._slow[index].began if index in self._slow else index
            writes = latest.get((write.origin.by, write.origin.causes))
            pause_seconds_max = RECONCILE_PAUSE_SECONDS_MAX if write.origin.causes else SAME_INSTANT_SECONDS
            if writes and self._moments[sent].seconds - writes[-1].time_ns / 1e9 <= pause_seconds_max:
                writes.append(write)
            elif not is_of_system(key_of(write)):
                writes = latest[write.origin.by, write.origin.causes] = [write]
                found.append((sent, writes))
        return found

    def _requests(self, program: str, node: str) -> Iterator[Event]:
        """kube-proxy routes the requests from its node to a Service. The policy agent also checks those to its node."""
        pods = {
            each.change.new.key for each in self._writes.values() if field(each.change.object, "spec.nodeName") == node
        }
        for index, record in self._program_requests():
            path = record.fields["hops"]
            is_from_node = node == (path.get("entry") or path.get("node"))
            if program == KUBE_PROXY and is_from_node and path.get("port"):
                yield Event(index, Weight.ACTION if path.get("has_failed") else Weight.OTHER, request=record)
            elif program != KUBE_PROXY and path.get("port") and (is_from_node or path.get("pod") in pods):
                yield Event(index, Weight.ACTION, request=record)

    def _program_requests(self) -> Iterator[tuple[int, Record]]:
        for index, moment in enumerate(self._moments):
            if isinstance(record := moment.source, Record) and record.event == PROGRAM_REQUEST:
                yield index, record


def _holds_of(moments: Sequence[Moment]) -> list[Hold]:
    holds: list[Hold] = []
    unfinished: dict[str, list[int]] = {}  # Places in `holds`, by the fields of the record.
    for index, moment in enumerate(moments):
        if isinstance(record := moment.source, Record) and record.event == DELAY_BEGAN:
            unfinished.setdefault(str(record.fields), []).append(len(holds))
            holds.append(Hold(record, index, len(moments)))
        elif isinstance(record, Record) and record.event == DELAY_ENDED:
            fields = dict(record.fields)
            is_lost = fields.pop("is_lost", False)
            if places := unfinished.get(str(fields)):
                place = places.pop(0)
                holds[place] = holds[place]._replace(ended=index, is_lost=is_lost)
    return holds


def _during(delay: Delay, events: Sequence[Event]) -> Sequence[Event]:
    """Those of the sorted events that began during a delay, without the reads of other objects."""
    place = attrgetter("place")
    found = events[bisect_right(events, delay.began, key=place) : bisect_left(events, delay.ended, key=place)]
    return [each for each in found if each.read is None or (delay.write and each.read.key == key_of(delay.write))]


def _with_similar_events(delay: Delay, events: Sequence[Event]) -> Delay:
    """Adds the same requests of the same writer, such as the bindings of other Pods."""

    def requests_of(event: Event) -> list[tuple[str, str]]:
        return [(each.origin.by, each.origin.request) for each in event.writes[:1]]

    if not delay.meanwhile.writes:
        return delay
    similar = [each for each in _during(delay, events) if requests_of(each) == requests_of(delay.meanwhile)]
    return delay._replace(meanwhile=similar[0]._replace(writes=[write for each in similar for write in each.writes]))


def _is_of(actor: str, component: str) -> bool:
    return USER_AGENTS.get(component, component) in (actor, component_of(actor))


def _names(record: DecisionRecord, keys: Collection[str]) -> bool:
    """Whether a decision is about one of some objects, or gives it as a reason."""
    text = describe_decision(record).text
    return record.subject in keys or any(re.search(rf"\b{re.escape(short_name(key))}(?![-\w])", text) for key in keys)


def _is_status(write: Write) -> bool:
    return write.origin.request.endswith("/status")
