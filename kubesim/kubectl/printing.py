"""How kubectl prints: objects in the format of -o, and the columns of tables.

Upstream: k8s.io/cli-runtime/pkg/printers, and genericclioptions/print_flags.go beside it.
"""

from collections.abc import Callable, Sequence
from itertools import groupby, zip_longest

from kubesim.api.masking import ENCODED_MASK, MASK
from kubesim.api.meta import with_fields
from kubesim.api.stored import Object
from kubesim.api.yaml_writer import to_kyaml, to_yaml
from kubesim.kubectl.encoding import in_go_order, to_json
from kubesim.kubectl.errors import KubectlError
from kubesim.kubectl.session import Session

GO_TEMPLATES = ("go-template", "go-template-file", "template", "templatefile")
JSON_PATHS = ("jsonpath", "jsonpath-as-json", "jsonpath-file")
WHOLE = ("json", "yaml", "kyaml")
DRY_RUN = {"": "", "client": " (dry run)", "server": " (server dry run)"}
CELL_WIDTH_MIN = 6
PADDING = 3


class Printer:
    """Prints objects in the -o format, by default as `deployment.apps/web created`. Create it before any write.

    `default` is the format without -o, and `others` are formats that the verb prints itself. JSON keys are sorted
    unless `is_typed`: where the real verb prints a Go struct, keys are in field order. `tells_dry_run` is off for the
    few real verbs that do not print "(dry run)".
    """

    def __init__(
        self,
        session: Session,
        *,
        default: str = "",
        others: Sequence[str] = (),
        is_typed: bool = False,
        tells_dry_run: bool = True,
    ) -> None:
        command = session.command
        self._session = session
        self._is_typed = is_typed
        self._count = 0
        self._suffix = DRY_RUN[session.dry_run] * tells_dry_run
        output = command.flag("output") or ("go-template" if command.flag("template") else default)
        self.format, _, self.argument = (output.lower() if output.lower() in (*WHOLE, "name") else output).partition(
            "="
        )
        known = sorted((*GO_TEMPLATES, *JSON_PATHS, *WHOLE, "name", *others))
        if output and self.format not in known:
            raise KubectlError(
                f'unable to match a printer suitable for the output format "{output}", '
                f"allowed formats are: {','.join(known)}"
            )
        self._template = self._read_template() if self.format in GO_TEMPLATES + JSON_PATHS else None

    def print(self, obj: Object, operation: str = "") -> None:
        """Prints an object or a List. `operation` is what was done to it."""
        session = self._session
        items = obj["items"] if obj.get("kind") == "List" else [obj]
        session.objects += items
        if self._template is not None:
            self._template(obj)
        elif self.format in WHOLE:
            obj = session.printable(obj)
            session.out(self._whole(obj if session.command.switch("show-managed-fields") else without_managers(obj)))
        else:
            done = f" {operation}{self._suffix}" if operation and not self.format else ""
            session.out("".join(f"{name_of(item)}{done}\n" for item in items))
        self._count += 1

    def _whole(self, obj: Object) -> str:
        if self.format == "json":
            return to_json(in_go_order(obj) if self._is_typed else obj, indent=4, sort=not self._is_typed) + "\n"
        return to_kyaml(obj) if self.format == "kyaml" else ("---\n" if self._count else "") + to_yaml(obj)

    def _read_template(self) -> Callable[[Object], None]:
        from kubesim.kubectl.templates import go_template_printer, json_path_printer

        session = self._session
        text = session.command.flag("template") or self.argument
        if not text:
            raise KubectlError("template format specified but no template given")
        if self.format.endswith("file"):
            text = session.read_file(text, f"error reading --template {text}, ").decode(errors="replace")
        if self.format in GO_TEMPLATES:
            print_object = go_template_printer(session, text)
        else:
            print_object = json_path_printer(session, text, as_json=self.format == "jsonpath-as-json")
        mask = ENCODED_MASK if "base64decode" in text else MASK
        return lambda obj: print_object(session.printable(obj, mask))


def name_of(obj: Object) -> str:
    """`deployment.apps/web`."""
    kind = f"{obj.get('kind', '').lower()}.{obj.get('apiVersion', '').rpartition('/')[0]}".removesuffix(".")
    return f"{kind}/{obj.get('metadata', {}).get('name') or '<unknown>'}"


def list_of(objects: Sequence[Object]) -> Object:
    """Wraps several objects in a List."""
    return {"apiVersion": "v1", "items": list(objects), "kind": "List", "metadata": {"resourceVersion": ""}}


def without_managers(obj: Object) -> Object:
    """An object or a List without managedFields."""
    if obj.get("kind") == "List":
        return {**obj, "items": [without_managers(item) for item in obj["items"]]}
    return with_fields(obj, {"managedFields": None}, "metadata") if obj.get("metadata") else obj


class Columns:
    """Aligns rows of cells. Columns never shrink, so that the rows of a watch stay aligned."""

    def __init__(self) -> None:
        self._widths: list[int] = []

    def text(self, rows: Sequence[Sequence[str]]) -> str:
        """The lines of some rows."""
        # A tab ends a cell, and a newline ends a line.
        if any("\t" in cells or "\n" in cells for cells in map("".join, rows)):
            return aligned("\n".join(map("\t".join, rows)), PADDING, self._widths)
        widths = [max(map(len, column)) + PADDING for column in zip_longest(*(row[:-1] for row in rows), fillvalue="")]
        self._widths = [max(*pair, CELL_WIDTH_MIN) for pair in zip_longest(widths, self._widths, fillvalue=0)]
        return "".join(f"{''.join(map(str.ljust, row[:-1], self._widths, strict=False))}{row[-1]}\n" for row in rows)


def aligned(text: str, padding: int = 2, remembered: list[int] | None = None) -> str:
    """Aligns text like Go's tabwriter.

    A tab ends a cell, and a column is as wide as its widest cell in the adjacent lines that have it. `remembered` holds
    the widths so far, and no column gets narrower than those.
    """
    rows = [line.split("\t") for line in text.split("\n")]
    for place in range(max(map(len, rows)) - 1):
        for has_column, neighbours in groupby(rows, lambda row: len(row) - 1 > place):  # noqa: B023 (used at once)
            block = list(neighbours) if has_column else []
            width = max((len(row[place]) for row in block), default=0) + padding
            if remembered is not None:
                width = max(width, CELL_WIDTH_MIN, *remembered[place : place + 1])
                remembered[place : place + 1] = [width]
            for row in block:
                row[place] = row[place].ljust(width)
    return "".join(f"{''.join(row)}\n" for row in rows)


def escaped(text: str) -> str:
    """Escapes control characters, so that text from the cluster cannot control the terminal."""
    return text.replace("\x1b", "^[").replace("\r", "\\r")
