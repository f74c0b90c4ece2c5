"""The bounded buffer behind the dashboard's feed: an initial state, and the rows that follow it.

There are three kinds of rows: changes of objects, narration lines, and details (trace records and decisions). When the
buffer drops its oldest row, it applies that row to the initial state. So the initial state and the remaining rows
always add up to the current state.
"""

from collections import deque
from itertools import islice
from typing import NamedTuple

from kubesim.api.stored import Object
from kubesim.presentation.picture.overview import show
from kubesim.presentation.picture.view_model import apply_views
from kubesim.web import Key

CHANGES_MAX = 2000
LINES_MAX = 300
DETAILS_MAX = 2000


class FeedPosition(NamedTuple):
    """A page's position in the feed: the number of changes, lines and details that it has read."""

    changes: int
    lines: int
    details: int = 0

    @classmethod
    def of(cls, text: str) -> FeedPosition | None:
        """Parses the ID of a server-sent event; None if it is invalid."""
        parts = text.split("-")
        are_numbers = all(part.isascii() and part.isdecimal() and len(part) < 16 for part in parts)
        return cls(*map(int, parts)) if are_numbers and len(parts) in (2, 3) else None

    def __str__(self) -> str:
        return f"{self.changes}-{self.lines}-{self.details}"


class FeedBuffer:
    """The latest rows of each kind, and the state before them."""

    def __init__(self) -> None:
        self.changes = RowWindow()
        self.lines = RowWindow()
        self.details = RowWindow()
        self._picture = InitialPicture()
        self._initial_objects: dict[Key, Object] = {}
        # For each row in `changes`: the object after that change, or None if it was deleted.
        self._changed_objects: deque[tuple[Key, Object | None]] = deque()

    def end(self) -> FeedPosition:
        """The position after the latest rows."""
        return FeedPosition(self.changes.end, self.lines.end, self.details.end)

    def contents(self) -> Object:
        """The initial state and all buffered rows."""
        initial_changes = [initial_change(key, obj) for key, obj in self._initial_objects.items()]
        return {
            **self._picture.copy(),
            "droppedUntil": self._picture.seconds,
            "lines": list(self.lines.rows),
            "details": list(self.details.rows),
            "changes": [*initial_changes, *self.changes.rows],
        }

    def after(self, position: FeedPosition) -> Object | None:
        """The rows after a position; None if the position is not in the buffer."""
        windows = (self.changes, self.lines, self.details)
        if not all(window.start <= count <= window.end for window, count in zip(windows, position, strict=True)):
            return None
        return {
            "lines": self.lines.after(position.lines),
            "changes": self.changes.after(position.changes),
            "details": self.details.after(position.details),
        }

    def add_initial_object(self, row: Object, key: Key, obj: Object) -> None:
        """Adds an object that existed before the first change."""
        self._initial_objects[key] = obj
        self.add_initial_row(row)

    def add_initial_row(self, row: Object) -> None:
        """Applies a row to the state before the first change."""
        self._picture.apply(row.get("shows", {}), row.get("views", {}))

    def add_change(self, row: Object, key: Key, obj: Object | None) -> None:
        """Adds a change. `obj` is the object after it, or None if it was deleted."""
        self._append(self.changes, row, CHANGES_MAX)
        self._changed_objects.append((key, obj))
        if len(self._changed_objects) > CHANGES_MAX:
            oldest_key, oldest = self._changed_objects.popleft()
            self._initial_objects.pop(oldest_key, None)  # Keeps the objects in the order of their last change.
            if oldest is not None:
                self._initial_objects[oldest_key] = oldest

    def add_line(self, row: Object) -> None:
        """Adds a narration line."""
        self._append(self.lines, row, LINES_MAX)

    def add_detail(self, row: Object) -> None:
        """Adds a trace record or a decision."""
        self._append(self.details, row, DETAILS_MAX)

    def _append(self, window: RowWindow, row: Object, rows_max: int) -> None:
        window.rows.append(row)
        self._picture.track(row)
        if len(window.rows) > rows_max:
            self._picture.advance_past(window.drop_oldest())


class RowWindow:
    """The latest rows of one kind. Rows are numbered from the start of the feed."""

    def __init__(self) -> None:
        self.rows: deque[Object] = deque()
        self.start = 0  # The number of rows that were dropped.

    @property
    def end(self) -> int:
        """The number of rows that were ever added."""
        return self.start + len(self.rows)

    def after(self, count: int) -> list[Object]:
        """The rows that follow the first `count` rows of the feed."""
        return list(islice(self.rows, count - self.start, None))

    def drop_oldest(self) -> Object:
        """Removes the oldest row and returns it."""
        self.start += 1
        return self.rows.popleft()


class InitialPicture:
    """The diagram and the component views before the buffered rows.

    A row of any kind can update the diagram (in its field `shows`) and the component views (`views`).
    """

    def __init__(self) -> None:
        self._diagram: dict[str, Object] = {}
        self._views: dict[str, Object] = {}
        self._unapplied: deque[Object] = deque()  # The buffered rows that have updates, oldest first.
        self.seconds = -1.0  # The time of the latest dropped update. Earlier states cannot be reconstructed.

    def copy(self) -> Object:
        """The diagram and the views, in the format that a page reads."""
        return {"shown": dict(self._diagram), "views": {name: dict(entries) for name, entries in self._views.items()}}

    def apply(self, diagram_updates: Object, view_updates: Object) -> None:
        """Applies the updates of one row."""
        show(self._diagram, diagram_updates)
        apply_views(self._views, view_updates)

    def track(self, row: Object) -> None:
        """Registers a row that was added to the buffer."""
        if has_picture_updates(row):
            self._unapplied.append(row)

    def advance_past(self, dropped: Object) -> None:
        """Applies the updates of a dropped row and of all earlier rows, and removes them from those rows.

        Earlier rows of another kind may still be buffered. If they kept their updates, a page would apply them over
        the newer state.
        """
        if "verb" in dropped:  # A change updates the initial objects, even if it has no other updates.
            self.seconds = max(self.seconds, time_of(dropped))
        while has_picture_updates(dropped):
            oldest = self._unapplied.popleft()
            self.seconds = max(self.seconds, time_of(oldest))
            self.apply(oldest.pop("shows", {}), oldest.pop("views", {}))


def time_of(row: Object) -> float:
    """The second of a row of any kind."""
    return float(row["t"] if "t" in row else row.get("seconds", 0))


def has_picture_updates(row: Object) -> bool:
    """Whether a row updates the diagram or a component view."""
    return "shows" in row or "views" in row


def initial_change(key: Key, obj: Object) -> Object:
    """A change that represents an object's initial state."""
    kind, namespace, name = key
    row = {"t": 0, "initial": True, "verb": "ADDED", "kind": kind, "namespace": namespace, "name": name}
    return row | {"rev": int(obj["metadata"]["resourceVersion"]), "patch": obj}
