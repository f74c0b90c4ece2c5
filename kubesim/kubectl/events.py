"""`kubectl events`: unlike `get events`, it sorts by time and can filter by object.

Upstream: k8s.io/kubectl/pkg/cmd/events.
"""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import closing

from kubesim.api.resources import EVENTS
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import DELETED, Options
from kubesim.kubectl.builder import resource_for
from kubesim.kubectl.describe.lines import Context, Fields, interval
from kubesim.kubectl.errors import KubectlError
from kubesim.kubectl.printing import Columns, Printer, escaped, without_managers
from kubesim.kubectl.session import Session
from kubesim.sim.clock import parse_timestamp_ns

HEAD = ["NAMESPACE", "LAST SEEN", "TYPE", "REASON", "OBJECT", "MESSAGE"]


async def events(session: Session) -> None:
    """Lists events, or with -w prints them as they come."""
    command = session.command
    options = await _about(session)
    types = {word.title() for word in command.values("types")}
    if types - {"Normal", "Warning"}:
        raise KubectlError("valid --types are Normal or Warning")
    namespace = "" if command.switch("all-namespaces") else session.namespace
    printer = Printer(session, is_typed=True)
    columns = Columns()
    head = [] if command.switch("no-headers") else [HEAD]

    def wanted(found: Iterable[Stored]) -> list[Object]:
        return [each.object for each in found if not types or each.object.get("type") in types]

    def show(found: list[Object]) -> None:
        rows = [*head, *(_row(Fields(event), Context(session.now_ns())) for event in found)]
        session.out(columns.text([row[bool(namespace) :] for row in rows]))
        head.clear()

    if command.switch("watch"):
        with closing(await session.client.watch(EVENTS, namespace, options)) as stream:
            while changes := await stream.next():
                for event in wanted(change.stored for change in changes if change.type != DELETED):
                    printer.print(event) if printer.format else show([event])
        return
    found = sorted(wanted((await session.client.list(EVENTS, namespace, options)).items), key=_last_seen_ns)
    if not found:
        session.err(f"No events found in {namespace} namespace.\n" if namespace else "No events found.\n")
    elif printer.format:
        items = found if command.switch("show-managed-fields") else list(map(without_managers, found))
        kind = "List" if printer.format == "name" else "EventList"
        printer.print({"kind": kind, "apiVersion": "v1", "metadata": {}, "items": items})
    else:
        show(found)
    session.objects[:] = found


async def _about(session: Session) -> Options:
    if not (word := session.command.flag("for")):
        return Options()
    kind, slash, name = word.partition("/")
    if not slash:
        raise KubectlError("--for must be in resource/name form")
    row = await resource_for(session, kind)
    fields = {"kind": row.kind, "apiVersion": row.api_version, "name": name}
    return Options(field_selector=",".join(f"involvedObject.{key}={value}" for key, value in fields.items()))


def _last_seen_ns(obj: Object) -> int:
    event = Fields(obj)
    moment = event.series.lastObservedTime or event.lastTimestamp or event.eventTime
    return parse_timestamp_ns(moment) if moment else 0


def _row(event: Fields, context: Context) -> list[str]:
    about = f"{event.involvedObject.kind}/{event.involvedObject.name}"
    cells = (event.metadata.namespace, interval(event, context), event.type, event.reason, about, event.message)
    return [escaped(str(cell).strip()) for cell in cells]
