"""`kubectl events`: unlike `get events`, it sorts by time and can filter by object.

The name in --for is not validated: an empty or malformed one matches no event.

Upstream: k8s.io/kubectl/pkg/cmd/events.
"""

import asyncio
from collections.abc import Iterable
from contextlib import closing, suppress

from kubesim.api.resources import EVENTS
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import DELETED, Options
from kubesim.kubectl.builder import resource_for
from kubesim.kubectl.describe.lines import Context, Fields, interval
from kubesim.kubectl.errors import KubectlError
from kubesim.kubectl.printing import Columns, Printer, escaped, without_managers
from kubesim.kubectl.session import Session
from kubesim.sim.clock import parse_timestamp_ns

HEADER = ["NAMESPACE", "LAST SEEN", "TYPE", "REASON", "OBJECT", "MESSAGE"]


async def events(session: Session) -> None:
    """Lists events. With --watch, prints each event when it is created or updated."""
    options = await _options_for_object(session)
    types = {word.title() for word in session.command.values("types")}
    if types - {"Normal", "Warning"}:
        raise KubectlError("valid --types are Normal or Warning")
    namespace = "" if session.command.switch("all-namespaces") else session.namespace
    printer = EventPrinter(session, with_namespace=not namespace)
    if session.command.switch("watch"):
        with closing(await session.client.watch(EVENTS, namespace, options)) as stream, suppress(TimeoutError):
            async with asyncio.timeout(session.way.timeout_seconds or None):
                while changes := await stream.next():
                    updated = (change.stored for change in changes if change.type != DELETED)
                    for event in _filter_by_type(updated, types):
                        printer.print_event(event)
        return
    listed = await session.client.list(EVENTS, namespace, options)
    items = sorted(_filter_by_type(listed.items, types), key=_last_seen_ns)
    if items:
        printer.print_list(items)
    else:
        session.err(f"No events found in {namespace} namespace.\n" if namespace else "No events found.\n")
    session.objects[:] = items


class EventPrinter:
    """Prints events in the format of --output, or else as one table."""

    def __init__(self, session: Session, *, with_namespace: bool) -> None:
        self._session = session
        self._with_namespace = with_namespace
        self._printer = Printer(session, is_typed=True)
        self._columns = Columns()  # Keeps the column widths between the events of a watch.
        self._needs_header = not session.command.switch("no-headers")

    def print_event(self, event: Object) -> None:
        """Prints one event of a watch."""
        if self._printer.format:
            self._printer.print(event)
        else:
            self._print_rows([event])

    def print_list(self, items: list[Object]) -> None:
        """Prints the result of a list request."""
        if not self._printer.format:
            self._print_rows(items)
            return
        if not self._session.command.switch("show-managed-fields"):
            items = [without_managers(event) for event in items]
        kind = "List" if self._printer.format == "name" else "EventList"
        self._printer.print({"kind": kind, "apiVersion": "v1", "metadata": {}, "items": items})

    def _print_rows(self, items: list[Object]) -> None:
        rows = [_table_row(Fields(event), Context(self._session.now_ns())) for event in items]
        if self._needs_header:
            rows.insert(0, HEADER)
            self._needs_header = False
        if not self._with_namespace:
            rows = [row[1:] for row in rows]
        self._session.out(self._columns.text(rows))


async def _options_for_object(session: Session) -> Options:
    """Converts --for TYPE/NAME to a field selector, so that the API server filters the events."""
    reference = session.command.flag("for")
    if not reference:
        return Options()
    type_name, slash, name = reference.partition("/")
    if not slash:
        raise KubectlError("--for must be in resource/name form")
    resource = await resource_for(session, type_name)
    fields = {"kind": resource.kind, "apiVersion": resource.api_version, "name": name}
    return Options(field_selector=",".join(f"involvedObject.{key}={value}" for key, value in fields.items()))


def _filter_by_type(stored_events: Iterable[Stored], types: set[str]) -> list[Object]:
    """The events that have one of the types; all events if `types` is empty."""
    return [event.object for event in stored_events if not types or event.object.get("type") in types]


def _last_seen_ns(obj: Object) -> int:
    """When an event last occurred. The field depends on the API that created it, and on whether it has repeated."""
    event = Fields(obj)
    timestamp = event.series.lastObservedTime or event.lastTimestamp or event.eventTime
    return parse_timestamp_ns(timestamp) if timestamp else 0


def _table_row(event: Fields, context: Context) -> list[str]:
    involved = f"{event.involvedObject.kind}/{event.involvedObject.name}"
    cells = (event.metadata.namespace, interval(event, context), event.type, event.reason, involved, event.message)
    return [escaped(str(cell).strip()) for cell in cells]
