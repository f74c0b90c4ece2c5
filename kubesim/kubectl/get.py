"""`kubectl get`. The server returns a Table; kubectl adds namespace, kind and labels, and aligns the columns.

Unlike upstream, it rejects `--raw -o ""`, and `-f FILE -A -n OTHER`. Cluster-scoped kinds never get a NAMESPACE column.

Upstream: k8s.io/kubectl/pkg/cmd/get, k8s.io/cli-runtime/pkg/printers/tableprinter.go.
"""

import asyncio
import re
from collections.abc import Callable, Sequence
from contextlib import closing, suppress
from itertools import groupby
from typing import Any
from urllib.parse import unquote

from msgspec.structs import replace

from kubesim.api import json_codec
from kubesim.api.connection import Reply
from kubesim.api.durations import duration
from kubesim.api.errors import NotFoundError
from kubesim.api.go_text import go_text
from kubesim.api.http_answers import decode, error_of_status
from kubesim.api.http_requests import JSON_TYPE, http_request
from kubesim.api.masking import MASK, masked_object
from kubesim.api.session import STDOUT
from kubesim.api.stored import Object
from kubesim.api.wire import ADDED, NO_OPTIONS, Options, Request
from kubesim.kubectl import builder
from kubesim.kubectl.builder import Info, continue_on_error
from kubesim.kubectl.encoding import to_json
from kubesim.kubectl.errors import KubectlError
from kubesim.kubectl.printing import Columns, Printer, escaped, list_of
from kubesim.kubectl.session import Lines, Session
from kubesim.kubectl.templates import relaxed, sort_order, values_at
from kubesim.sim.clock import parse_timestamp_ns

AS_TABLE = f"{JSON_TYPE};as=Table;v=v1;g=meta.k8s.io,{JSON_TYPE}"
METHODS = {"get": "GET", "create": "POST", "replace": "PUT", "delete": "DELETE"}
TABLES = ("", "wide")
CUSTOM = ("custom-columns", "custom-columns-file")
LINE_BREAK = re.compile(r"[\f\n\r].*", re.DOTALL)
PLAIN_COLUMNS = [{"name": "Name", "format": "name"}, {"name": "Age"}]


async def get(session: Session) -> None:
    """Prints the objects that the command line names."""
    command = session.command
    watches = command.switch("watch") or command.switch("watch-only")
    printer = Printer(session, others=(*CUSTOM, "wide"))
    _check(session, printer.format, watches=watches)
    show: Callable[[Object], None] = printer.print
    if printer.format in CUSTOM:
        show = CustomColumns(session, printer.argument, is_file=printer.format.endswith("file")).print
    infos = await builder.named(session, command.arguments, all_by_default=True)
    if watches:
        if len({info.resource for info in infos}) > 1:
            raise KubectlError("you may only specify a single resource type")
        if len(infos) != 1:
            await (_print_tables(session, infos) if printer.format in TABLES else _print_objects(session, infos, show))
            raise KubectlError("you may only watch a single resource or type of resource at a time")
        with continue_on_error(session, infos[0]), suppress(TimeoutError):
            async with asyncio.timeout(session.way.timeout_seconds or None):
                await _watch(session, infos[0], None if printer.format in TABLES else show)
    elif printer.format in TABLES:
        await _print_tables(session, infos)
    else:
        await _print_objects(session, infos, show)


def _check(session: Session, output: str, *, watches: bool) -> None:
    command = session.command
    if not (command.arguments or builder.has_files(session) or watches):
        session.err(
            "You must specify the type of resource to get. "
            'Use "kubectl api-resources" for a complete list of supported resources.\n\n'
        )
        raise command.misused(
            'Required resource not specified.\nUse "kubectl explain <resource>" for a detailed description of that '
            "resource (e.g. kubectl explain pods)."
        )
    if command.switch("show-labels") and output not in TABLES:
        raise KubectlError(f"--show-labels option cannot be used with {command.flag('output')} printer")
    if command.values("label-columns") and output.startswith("custom-columns"):
        raise KubectlError(f"--label-columns option cannot be used with {command.flag('output')} printer")
    if command.switch("output-watch-events") and not watches:
        raise KubectlError("--output-watch-events option can only be used with --watch or --watch-only")
    if command.flag("sort-by") and command.switch("watch"):
        session.err("warning: --watch requested, --sort-by will be ignored for watch events received\n")
    elif command.flag("sort-by") and watches:
        session.err("warning: --watch-only requested, --sort-by will be ignored\n")


async def raw(session: Session) -> None:
    """`--raw` for get, create, replace and delete: sends the file of -f to a path, and streams the response."""
    command = session.command
    url = command.flag("raw")
    files = command.values("filename")
    if command.arguments:
        raise KubectlError("arguments may not be passed when --raw is specified")
    if command.switch("watch") or command.switch("watch-only") or command.flag("selector"):
        raise KubectlError(
            "--raw may not be specified with other flags that filter the server request or alter the output"
        )
    for flag in ("output", "dry-run"):
        if flag in command.flags:
            raise KubectlError(f"--raw and --{flag} are mutually exclusive")
    if len(files) > 1:
        raise KubectlError("--raw can only use a single local file or stdin")
    if not url.startswith("/"):
        raise KubectlError(f'--raw must be a valid URL path: parse "{url}": invalid URI for request')
    body = None if not files else await session.read_stdin() if files[0] == "-" else session.read_file(files[0])
    with closing(await session.open(url, f"{JSON_TYPE}, */*", METHODS[command.verb.name], body)) as reply:
        if session.program.masks_secrets and "/secrets" in unquote(url):
            session.say(_masked_response(await reply.body()))
            return
        while piece := await reply.read():
            session.terminal.write(STDOUT, piece)


def _masked_response(body: bytes) -> str:
    try:
        return to_json(masked_object(json_codec.loads(body)), sort=False)
    except json_codec.JSONDecodeError, AttributeError:  # It is not a single object.
        return MASK


async def _print_objects(session: Session, infos: list[Info], show: Callable[[Object], None]) -> None:
    objects: list[Object] = []
    for info in infos:
        with continue_on_error(session, info):
            objects += _items(info, await _fetch(session, info, as_table=False))
    is_folder = any(session.terminal.list_folder(name) is not None for name in session.command.values("filename"))
    is_single = len(infos) == 1 and not infos[0].is_collection and not is_folder
    if not objects and (is_single or session.command.switch("ignore-not-found")):
        return
    if (path := session.command.flag("sort-by")) and not is_single:
        objects = [objects[at] for at in sort_order(objects, path)]
    show(objects[0] if is_single else list_of(objects))


async def _print_tables(session: Session, infos: list[Info]) -> None:
    command = session.command
    tables: list[tuple[Info, Object]] = []
    for info in infos:
        with continue_on_error(session, info):
            answer = await _fetch(session, info, as_table=True)
            if _is_table(answer) or _items(info, answer):
                tables.append((info, _sorted(_as_table(session, info, answer), command.flag("sort-by"))))
    if command.flag("sort-by") and len(tables) > 1:  # Upstream looks for the field in the Tables themselves, and fails.
        sort_order([table for _, table in tables], command.flag("sort-by"))
    with_kind = command.switch("show-kind") or len({info.resource for info, _ in tables}) > 1
    blocks = []
    for _, group in groupby(tables, key=lambda pair: pair[0].resource):
        alike = list(group)
        rows = Rows(session, alike[0][0], with_kind=with_kind)
        blocks.append(Columns().text([row for _, table in alike for row in rows.of(table)]))
    session.out(("" if command.switch("no-headers") else "\n").join(filter(None, blocks)))
    if not (any(blocks) or session.failures or command.switch("ignore-not-found")):
        is_in_one = all(info.namespace for info in infos)
        session.err(f"No resources found in {session.namespace} namespace.\n" if is_in_one else "No resources found\n")


def _sorted(table: Object, path: str) -> Object:
    """Sorts a Table. As upstream, one that cannot be sorted loses its rows, and "No resources found" is printed."""
    rows = table["rows"] or []
    if not path or len(rows) < 2:
        return {**table, "rows": rows}
    try:
        return {**table, "rows": [rows[at] for at in sort_order([row["object"] for row in rows], path)]}
    except KubectlError:
        return {**table, "rows": []}


async def _watch(session: Session, info: Info, show: Callable[[Object], None] | None) -> None:
    """Prints the current objects and then every change until the watch ends; as a table if there is no `show`."""
    command = session.command
    rows = Rows(session, info, with_kind=command.switch("show-kind"))
    columns = Columns()
    with_events = command.switch("output-watch-events")

    def print_event(event: str, answer: Object, objects: Sequence[Object], order: str = "") -> None:
        if show is None:
            table = _sorted(answer if _is_table(answer) else _plain_table(session, objects), order)
            session.out(columns.text(rows.of(table, event if with_events else "")))
            return
        for obj in objects:
            if with_events and command.flag("output") == "json":
                session.say(f'{{"type":"{event}","object":{to_json(session.printable(obj))}}}')
            else:
                show({"type": event, "object": obj} if with_events and command.flag("output") != "name" else obj)

    first = await _fetch(session, info, as_table=show is None)
    if not command.switch("watch-only"):
        print_event(ADDED, first, _items(info, first), command.flag("sort-by"))
    version = first["metadata"].get("resourceVersion", "")
    options = replace(builder.selectors(session), resource_version=version)
    # A single object's revision may have been compacted. A watch from 0 starts with the object's current state.
    skips = not info.is_collection
    if skips:
        options = Options(field_selector=f"metadata.name={info.name}", resource_version="0")
    with closing(await _open(session, "watch", info._replace(name=""), options, as_table=show is None)) as reply:
        lines = Lines(reply)
        while line := await lines.next():
            event = json_codec.loads(line)
            if event["type"] == "ERROR":
                raise error_of_status(event["object"])
            if skips and event["object"]["metadata"].get("resourceVersion") == version:
                rows.columns = event["object"].get("columnDefinitions") or rows.columns
            else:
                print_event(event["type"], event["object"], [event["object"]])
            skips = False


# -- asking -------------------------------------------------------------------------------------------


async def _fetch(session: Session, info: Info, *, as_table: bool) -> Object:
    """Fetches an object, a list or a Table, and joins the pages of a paginated list."""
    if session.program.make_connection is None:
        if info.is_collection:
            return list_of([each.object for each in await builder.list_objects(session, info)])
        return (await builder.read(session, info)).object
    if not info.is_collection:
        if not info.name:
            raise KubectlError("resource name may not be empty")
        try:
            return decode(await (await _open(session, "get", info, NO_OPTIONS, as_table=as_table)).body())
        except NotFoundError:
            await builder.check_namespace(session, info)
            raise
    if session.command.flag("subresource"):
        raise KubectlError("subresource cannot be used when bulk resources are specified")
    options = replace(builder.selectors(session), limit=session.command.number("chunk-size") or 0)
    found: list[Object] = []
    while True:
        with builder.list_error_context(session, info):
            page = decode(await (await _open(session, "list", info, options, as_table=as_table)).body())
        key = "rows" if _is_table(page) else "items"
        found += page[key] or ()
        options = replace(options, continue_=page["metadata"].get("continue", ""))
        if not options.continue_:
            return {**page, key: found}


async def _open(session: Session, verb: str, info: Info, options: Options, *, as_table: bool) -> Reply:
    command = session.command
    part = command.flag("subresource") if info.name else ""
    http = http_request(Request(verb, *info[:3], part, options=options, user_agent=session.client.name))
    if as_table and command.switch("server-print"):
        http.headers["Accept"] = AS_TABLE
        if command.flag("sort-by") or session.wants_objects:
            http.query.append(("includeObject", "Object"))
    return await session.way.open(http)


def _items(info: Info, answer: Object) -> list[Object]:
    """The objects of a response, with the kind that list items omit."""
    known = {"apiVersion": info.resource.api_version, "kind": info.resource.kind}
    return [known | item for item in answer.get("items") or ()] if info.is_collection else [answer]


# -- tables -------------------------------------------------------------------------------------------


def _is_table(answer: Object) -> bool:
    return (answer.get("apiVersion"), answer["kind"]) == ("meta.k8s.io/v1", "Table")


def _as_table(session: Session, info: Info, answer: Object) -> Object:
    return answer if _is_table(answer) else _plain_table(session, _items(info, answer))


def _plain_table(session: Session, objects: Sequence[Object]) -> Object:
    """A table with name and age, which kubectl can print for any object."""
    rows = []
    for obj in objects:
        created = obj["metadata"].get("creationTimestamp")
        age = duration(session.now_ns() - parse_timestamp_ns(created)) if created else "<unknown>"
        rows.append({"cells": [obj["metadata"]["name"], age], "object": obj})
    return {"columnDefinitions": PLAIN_COLUMNS, "rows": rows}


class Rows:
    """Formats the rows of the Tables of one resource, with the header before the first row."""

    def __init__(self, session: Session, info: Info, *, with_kind: bool) -> None:
        command = session.command
        self.columns: list[Object] = []  # A watch sends them only once.
        self._session = session
        self._prefix = f"{info.kind}/" if with_kind else ""
        self._with_namespace = command.switch("all-namespaces") and info.resource.namespaced
        self._labels = command.values("label-columns")
        self._with_labels = command.switch("show-labels")
        self._is_wide = command.flag("output") == "wide"
        self._needs_heads = not command.switch("no-headers")

    def of(self, table: Object, event: str = "") -> list[list[str]]:
        """The rows of one Table; `event` is the type of the watch event that brought it."""
        self.columns = columns = table.get("columnDefinitions") or self.columns
        shown = [at for at, column in enumerate(columns) if self._is_wide or not column.get("priority")]
        name_at = next((at for at in shown if columns[at].get("format") == "name"), None)
        rows = []
        sizes = []
        if table["rows"] and self._needs_heads:
            self._needs_heads = False
            heads = [*(columns[at]["name"] for at in shown), *(key.rpartition("/")[2] for key in self._labels)]
            rows.append(self._framed(event and "EVENT", "NAMESPACE", [head.upper() for head in heads], "LABELS"))
        for row in table["rows"]:
            self._session.objects.append(row["object"])
            metadata = row["object"]["metadata"]
            labels = metadata.get("labels") or {}
            cells = [(self._prefix if at == name_at else "") + _cell(row["cells"][at]) for at in shown]
            cells += [labels.get(key, "") for key in self._labels]
            every = ",".join(sorted(f"{key}={value}" for key, value in labels.items())) if self._with_labels else ""
            rows.append(self._framed(event and event.ljust(8), metadata.get("namespace", ""), cells, every or "<none>"))
            whole = [(self._prefix if at == name_at else "") + _text(row["cells"][at]) for at in shown]
            sizes.append([_size(each) for each in self._framed(event, "", whole, "")[: len(rows[-1]) - 1]])
        has_heads = len(rows) > len(sizes)
        for place, column in enumerate(zip(*sizes, strict=True)):  # kubectl pads the first row to the most bytes.
            rows[0][place] += " " * (max(column) - (_size(rows[0][place]) if has_heads else column[0]))
        return rows

    def _framed(self, event: str, namespace: str, cells: list[str], labels: str) -> list[str]:
        return [event] * bool(event) + [namespace] * self._with_namespace + cells + [labels] * self._with_labels


def _size(text: str) -> int:
    return len(text.encode(errors="replace"))


def _text(value: Any) -> str:
    return "" if value is None else go_text(value)


def _cell(value: Any) -> str:
    text = _text(value)
    return text if text.isprintable() else escaped(LINE_BREAK.sub("...", text))


class CustomColumns:
    """Prints objects for `-o custom-columns=NAME:.metadata.name`, or for a file with headers and paths."""

    def __init__(self, session: Session, spec: str, *, is_file: bool) -> None:
        if not spec:
            raise KubectlError("custom-columns format specified but no custom columns given")
        heads, paths = _columns_in_file(session, spec) if is_file else _columns_in(spec)
        self._session = session
        self._heads = [] if session.command.switch("no-headers") else [heads]
        self._paths = [relaxed(path) for path in paths]
        self._columns = Columns()

    def print(self, obj: Object) -> None:
        """Prints an object or a List."""
        items = obj["items"] if obj.get("kind") == "List" else [obj]
        rows = [
            [escaped(",".join(map(go_text, values_at(item, path) or ["<none>"]))) for path in self._paths]
            for item in map(self._session.printable, items)
        ]
        self._session.objects += items
        self._session.out(self._columns.text([*self._heads, *rows]))
        self._heads = []


def _columns_in(spec: str) -> tuple[list[str], list[str]]:
    parts = [part.partition(":") for part in spec.split(",")]
    for head, colon, _ in parts:
        if not colon:
            raise KubectlError(f"unexpected custom-columns spec: {head}, expected <header>:<json-path-expr>")
    return [head for head, _, _ in parts], [path for _, _, path in parts]


def _columns_in_file(session: Session, path: str) -> tuple[list[str], list[str]]:
    lines = session.read_file(path, f"error reading template {path}, ").decode(errors="replace").splitlines()
    if len(lines) < 2 or not lines[0].split():
        raise KubectlError(
            f"invalid template, missing {'spec' if lines else 'header'} line. Expected format is one line of space "
            "separated headers, one line of space separated column specs."
        )
    heads = lines[0].split()
    paths = lines[1].split()
    if len(heads) != len(paths):
        raise KubectlError(f"number of headers ({len(heads)}) and field specifications ({len(paths)}) don't match")
    return heads, paths
