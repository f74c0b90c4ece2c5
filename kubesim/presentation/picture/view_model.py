"""The view model of the web page: the overview, and the inside of every component.

History becomes rows of three types: changes, narration lines, and details (decisions, trace records and outages).
`turn` numbers all rows in the order in which they happened. A row lists the entries that it replaces: `shows` for the
overview, and `views` for each component. To show a moment, the page applies the rows up to its turn.
"""

from collections.abc import Iterable, Mapping

import msgspec

from kubesim.api.stored import Object
from kubesim.api.wire import DELETED
from kubesim.flags.extra_config import DEFAULTS, ExtraConfig
from kubesim.history.recording import Change
from kubesim.history.recording.moments import Write
from kubesim.presentation.picture.actors import component_of, request_of
from kubesim.presentation.picture.apiserver import ApiServerBuilder
from kubesim.presentation.picture.component import ComponentBuilder
from kubesim.presentation.picture.controller_manager import ControllerManagerBuilder
from kubesim.presentation.picture.disruption_marks import DisruptionMarker
from kubesim.presentation.picture.etcd import EtcdBuilder
from kubesim.presentation.picture.layout import LayoutBuilder
from kubesim.presentation.picture.nodes import NodesBuilder
from kubesim.presentation.picture.overview import PictureBuilder, show
from kubesim.presentation.picture.scheduler import SchedulerBuilder
from kubesim.sim import DecisionRecord, Record
from kubesim.sim.outages import OutageChange

BUILDERS: tuple[type[ComponentBuilder], ...] = (
    LayoutBuilder,
    ControllerManagerBuilder,
    SchedulerBuilder,
    ApiServerBuilder,
    EtcdBuilder,
    NodesBuilder,
)
EVENTS = frozenset(event for builder in BUILDERS for event in builder.events)

Detail = DecisionRecord | Record | OutageChange


class ViewModel:
    """Builds the rows."""

    def __init__(self, flags: ExtraConfig = DEFAULTS, *, keeps_cards: bool = False) -> None:
        self._overview = PictureBuilder(flags, keeps_cards=keeps_cards)
        self._builders = [NodesBuilder(flags) if builder is NodesBuilder else builder() for builder in BUILDERS]
        self._disruptions = DisruptionMarker()
        self._turn = 0
        self._revisions: dict[tuple[str, str], int] = {}  # The latest revision of each object.

    def change(self, write: Write) -> Object:
        """Processes the next change, and returns the fields to add to its row."""
        for builder in self._builders:
            builder.on_write(write)
        row = self._overview.change(write.change) | self._updates()
        if marks := self._disruptions.marks(write):
            row["disruptions"] = marks
        if self._is_new_revision(write.change) and not write.change.initial:
            origin = write.origin
            fields = {
                "component": component_of(origin.by),
                "request": request_of(write),
                "decided": origin.decision and origin.decision.number,
            }
            row |= {name: value for name, value in fields.items() if value}
        return self._numbered(row)

    def line(self, line: Object) -> Object:
        """Processes the next narration line, and returns its row."""
        row = self._overview.line(line)
        for builder in self._builders:
            builder.on_line(row)
        if not line.get("revisions") and (component := component_of(line.get("actor", ""))):
            row["component"] = component  # Otherwise its changes name their components.
        return self._numbered(row | self._updates())

    def detail(self, detail: Detail) -> Object | None:
        """Processes the next detail, and returns its row; None if it changes no view."""
        for builder in self._builders:
            if isinstance(detail, DecisionRecord):
                builder.on_decision(detail)
            elif isinstance(detail, OutageChange):
                builder.on_outages(detail)
            elif detail.event in builder.events:
                builder.on_record(detail)
        updates = self._updates()
        if isinstance(detail, OutageChange):
            updates |= self._overview.outages(detail)
        return self._numbered(updates | {"t": detail.time_ns / 1e9}) if updates else None

    def _is_new_revision(self, change: Change) -> bool:
        """False for an object that is only missing from a new list, as after an etcd restore: no request deleted it."""
        key = change.kind, change.new.key
        previous = self._revisions.pop(key, None)
        if change.verb != DELETED:
            self._revisions[key] = change.revision
        return change.revision != previous

    def _updates(self) -> Object:
        row: Object = {}
        for builder in self._builders:
            entries, step = builder.take_updates()
            if entries:
                row.setdefault("views", {})[builder.name] = entries
            if step is not None:
                row.setdefault("steps", []).append(msgspec.to_builtins(step))
        return row

    def _numbered(self, row: Object) -> Object:
        self._turn += 1
        return row | {"turn": self._turn}


def apply_views(views: dict[str, Object], updates: Mapping[str, Object]) -> None:
    """Applies a row's `views` to the entries of each component."""
    for name, entries in updates.items():
        show(views.setdefault(name, {}), entries)


def position_of(moment: Write | Detail) -> tuple[int, int, int]:
    """The sort key of changes and details. A detail follows the last revision that was written before it."""
    if isinstance(moment, Write):
        return _microseconds(moment.time_ns), moment.change.revision, 0
    return _microseconds(moment.time_ns), moment.after, 1


def in_order(records: Iterable[Record], decisions: Iterable[DecisionRecord]) -> list[DecisionRecord | Record]:
    """Merges trace records and decisions, including those between the same two revisions."""
    numbered: list[tuple[int, DecisionRecord | Record]] = [(each.number, each) for each in decisions]
    numbered += [(each.after_decision, each) for each in records]
    return [each for _, each in sorted(numbered, key=lambda pair: (position_of(pair[1]), pair[0]))]


def _microseconds(time_ns: int) -> int:
    return round(time_ns / 1000)  # The resolution of recordings.
