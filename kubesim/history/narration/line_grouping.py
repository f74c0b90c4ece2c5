"""Merges similar events that happen close together into one line, without misrepresenting order or cause.

Events wait in a queue. A new event joins an earlier group of the same shape, unless that would move it ahead of its
cause, of another change to the same object, or of a verdict.
"""

from __future__ import annotations

from collections.abc import Iterator

from kubesim.history.narration.events import COUNTS, Event, Line
from kubesim.history.narration.words import describe_events, headline

MOMENT_NS = 500_000_000


class Group:
    """Events that will be one line."""

    def __init__(self, event: Event) -> None:
        self.began_ns = event.time_ns
        self.shape = event.shape
        self.events = [event]
        self.revisions = {event.revision}
        self.causes = set(event.causes)
        self.objects = {event.fact.object}

    def add(self, event: Event) -> None:
        """One more."""
        self.events.append(event)
        self.revisions.add(event.revision)
        self.causes.update(event.causes)
        self.objects.add(event.fact.object)

    def precedes(self, event: Event) -> bool:
        """Whether it must be told before `event`."""
        return event.fact.object in self.objects or not self.revisions.isdisjoint(event.causes)

    def reacts_to(self, group: Group) -> bool:
        """Whether it followed from what `group` tells; counts follow from everything."""
        return self.events[0].fact.what not in COUNTS and not self.causes.isdisjoint(group.revisions)

    def line(self, origin_ns: int) -> Line:
        """The one line; its time counts from `origin_ns`."""
        first, last = self.events[0], self.events[-1]
        # A count is true from its last update on; anything else is news when the first object does it.
        begin = last if first.fact.what in COUNTS else first
        return Line(
            (begin.time_ns - origin_ns) / 1e9,
            *describe_events(self.events),
            style="warning" if first.fact.warning else "change",
            lasted=(last.time_ns - begin.time_ns) / 1e9,
            objects=tuple(dict.fromkeys(each.fact.object for each in self.events)),
            revisions=tuple(dict.fromkeys(each.revision for each in self.events)),
            causes=tuple(dict.fromkeys(cause for each in self.events for cause in each.causes)),
            reasons=tuple(dict.fromkeys(reason for each in self.events for reason in each.because.revisions)),
            type=first.fact.what,
            headline=headline(*(each.fact for each in self.events)),
        )


class LineGrouping:
    """Groups and verdicts that are not told yet, in the order in which they will be."""

    def __init__(self, moment_ns: int = MOMENT_NS) -> None:
        self._entries: list[Group | Line] = []  # Invariant: no entry stands before one that it follows from.
        self._moment_ns = moment_ns  # How long a group waits for more; 0: each event is a line of its own.

    def __bool__(self) -> bool:
        return bool(self._entries)

    def add(self, event: Event) -> None:
        """Joins an equal group, or begins one."""
        # Joining a group tells the event earlier than it happened. So the search goes back from the end, and stops at
        # the first entry that the event must not overtake. A count overtakes nothing: its group moves to the end.
        is_count, shape = event.fact.what in COUNTS, event.shape
        for place in reversed(range(len(self._entries))):
            entry = self._entries[place]
            if isinstance(entry, Line):
                if is_count and event.fact.kind not in entry.objects:
                    continue  # The verdict is about another kind, so it does not rest on this count.
                break  # Above the verdict it would look like a reason for it.
            if event.time_ns - entry.began_ns >= self._moment_ns:
                break
            if entry.shape == shape:
                # In a rolling update the first ready Pod lets an old one go before the second is ready. One line for
                # both would say that the controller waited for the second. Within one instant there is no such order.
                later = [each for each in self._entries[place + 1 :] if isinstance(each, Group)]
                if any(each.began_ns < event.time_ns and each.reacts_to(entry) for each in later):
                    break
                entry.add(event)
                if is_count:
                    self._entries.append(self._entries.pop(place))
                return
            if entry.precedes(event) and not is_count:
                break  # No Pod is bound before it is created, whichever Pods were bound before.
        self._entries.append(Group(event))

    def verdict(self, line: Line) -> None:
        """A line of its own, after all that has happened so far."""
        self._entries.append(line)

    def due_ns(self) -> int:
        """When the first group has waited for a moment."""
        first = self._entries[0]
        return first.began_ns + self._moment_ns if isinstance(first, Group) else 0

    def take(self, now_ns: int | None = None) -> Iterator[Group | Line]:
        """Hands out what has waited long enough by `now_ns`; everything without it."""
        while self._entries and (now_ns is None or self.due_ns() <= now_ns):
            yield self._entries.pop(0)
