"""Merges similar events that happen close together into one line, without misrepresenting order or cause.

Events wait in a queue. A new event joins an earlier group of the same shape, unless that would move it ahead of its
cause, of another change to the same object, or of a verdict.
"""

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
        """Adds an event to the group."""
        self.events.append(event)
        self.revisions.add(event.revision)
        self.causes.update(event.causes)
        self.objects.add(event.fact.object)

    def precedes(self, event: Event) -> bool:
        """Whether this group must be narrated before `event`."""
        return event.fact.object in self.objects or not self.revisions.isdisjoint(event.causes)

    def reacts_to(self, group: Group) -> bool:
        """Whether an event in `group` caused this group. Counts are ignored, because they react to everything."""
        return self.events[0].fact.what not in COUNTS and not self.causes.isdisjoint(group.revisions)

    def line(self, origin_ns: int) -> Line:
        """Builds the group's line, with its time relative to `origin_ns`."""
        first = self.events[0]
        last = self.events[-1]
        # A count is valid from its last update. Any other line gets the time of its first event.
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
            rule=first.because.rule,
        )


class LineGrouping:
    """The queue of groups and verdicts that have not been narrated yet, in output order."""

    def __init__(self, moment_ns: int = MOMENT_NS) -> None:
        self._entries: list[Group | Line] = []  # Invariant: no entry precedes its cause.
        self._moment_ns = moment_ns  # How long a group waits for more events; with 0, each gets a separate line.

    def __bool__(self) -> bool:
        return bool(self._entries)

    def add(self, event: Event) -> None:
        """Adds an event to a matching group, or starts a new group."""
        # Joining a group narrates the event earlier than it happened. The search therefore runs backwards and stops at
        # the first entry that the event must not overtake. A count overtakes nothing: its group moves to the end.
        is_count = event.fact.what in COUNTS
        shape = event.shape
        for place in reversed(range(len(self._entries))):
            entry = self._entries[place]
            if isinstance(entry, Line):
                if is_count and event.fact.kind not in entry.objects:
                    continue  # The verdict is about another kind, so it does not depend on this count.
                break  # Above the verdict, the event would look like its cause.
            if event.time_ns - entry.began_ns >= self._moment_ns:
                break
            if entry.shape == shape:
                # In a rolling update, an old Pod is deleted after the first new Pod is ready and before the second is.
                # One line for both would suggest that the controller waited for the second. Simultaneous events have no
                # such order.
                later = [each for each in self._entries[place + 1 :] if isinstance(each, Group)]
                if any(each.began_ns < event.time_ns and each.reacts_to(entry) for each in later):
                    break
                entry.add(event)
                if is_count:
                    self._entries.append(self._entries.pop(place))
                return
            if entry.precedes(event) and not is_count:
                break  # A Pod's binding must not appear before its creation, even if other Pods were bound earlier.
        self._entries.append(Group(event))

    def verdict(self, line: Line) -> None:
        """Appends a separate line after everything that has happened so far."""
        self._entries.append(line)

    def due_ns(self) -> int:
        """The time at which the first entry is due."""
        first = self._entries[0]
        return first.began_ns + self._moment_ns if isinstance(first, Group) else 0

    def take(self, now_ns: int | None = None) -> Iterator[Group | Line]:
        """Removes and yields the entries that are due at `now_ns`, or all entries if it is None."""
        while self._entries and (now_ns is None or self.due_ns() <= now_ns):
            yield self._entries.pop(0)
