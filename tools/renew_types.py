"""Renews `kubesim/api/types/` from Kubernetes' Go source: `python -m tools.renew_types KUBERNETES/staging/src/k8s.io`.

Writes a file for each package that is there already, and for new versions of API groups. What the files hold is said in
`kubesim/api/types/__init__.py`; only names, numbers and marks are taken, no comments. Afterwards `git diff
kubesim/api/types` shows what the release has changed, and the tests name what else has to follow (CONTRIBUTING.md).

A field that the release adds to the Pod template is marked `later`, so that it does not change the names of Pods.
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

from kubesim.api.types import FOLDER, is_struct, struct

# Packages that are no API group, or lie elsewhere: folder below the source, and the types that are taken (all if none).
ELSEWHERE: dict[str, tuple[str, frozenset[str]]] = {
    "meta.v1": ("apimachinery/pkg/apis/meta/v1", frozenset()),
    "apiextensions.v1": ("apiextensions-apiserver/pkg/apis/apiextensions/v1", frozenset()),
    "apiregistration.v1": ("kube-aggregator/pkg/apis/apiregistration/v1", frozenset()),
    "metrics.v1": ("metrics/pkg/apis/metrics/v1", frozenset()),
    "metrics.v1beta1": ("metrics/pkg/apis/metrics/v1beta1", frozenset()),
    "runtime": ("apimachinery/pkg/runtime", frozenset(("TypeMeta", "Unknown"))),
    "types": ("apimachinery/pkg/types", frozenset(("NodeName", "UID"))),
    "resource": ("apimachinery/pkg/api/resource", frozenset(("Format",))),
}
# Go types that write themselves as JSON: whoever reads the table knows them by name.
OWN_FORM = (
    "meta.v1.Time", "meta.v1.MicroTime", "meta.v1.Duration", "meta.v1.FieldsV1", "meta.v1.GroupKind",
    "meta.v1.GroupVersion", "meta.v1.Timestamp", "meta.v1.InternalEvent", "meta.v1.Patch", "apiextensions.v1.JSON",
    "apiextensions.v1.JSONSchemaPropsOrArray", "apiextensions.v1.JSONSchemaPropsOrBool",
    "apiextensions.v1.JSONSchemaPropsOrStringArray",
)  # fmt: skip

Marks = dict[str, str]
MARK = re.compile(r"^\s*//\s*\+([\w:]+)(?:=(.*))?$")
TYPE = re.compile(r"^type (\w+)\s+(=\s*)?(.+?)(?:\s*//.*)?$")
FIELD = re.compile(r"^\s*(?:(\w+)\s+)?([\w.*\[\]]+)\s+`(.*)`")
EMBEDDED = re.compile(r"^\s*([\w.*]+)\s*`(.*)`")
CONSTANT = re.compile(r'^\s*(\w+)\s+(\w+)\s*=\s*"([^"]*)"')
CONVERTED_CONSTANT = re.compile(r'^\s*(\w+)\s*=\s*(\w+)\(("[^"]*"|v1\.\w+)\)')
IMPORTED_CONSTANTS = {"v1.IPv4Protocol": "IPv4", "v1.IPv6Protocol": "IPv6"}
IMPORT = re.compile(r'^\s*(?:import )?(?:(\w+)\s+)?"([\w./-]+)"$')


class Package:
    """What the Go files of one folder declare."""

    def __init__(self, name: str, folder: Path, wanted: frozenset[str] = frozenset()) -> None:
        self.name = name
        self.structs: dict[str, list[str]] = {}
        self.named: dict[str, str] = {}
        self.marks: dict[str, Marks] = {}
        self.words: dict[str, list[str]] = {}
        self._constants: dict[str, str] = {}
        self._imports: dict[str, str] = {}
        self._aliases: dict[str, str] = {}
        for path in sorted(folder.glob("*.go")):
            if not path.name.startswith(("generated", "zz_generated", "types_swagger")) and "_test" not in path.name:
                self._read(path.read_text(encoding="utf-8").splitlines())
        for found in (self.structs, self.named):
            for short in list(found):
                if f"{name}.{short}" in OWN_FORM or (wanted and short not in wanted):
                    del found[short]

    def _read(self, lines: list[str]) -> None:
        self._imports = {
            match[1] or match[2].rpartition("/")[2]: match[2] for match in map(IMPORT.match, lines) if match
        }
        marks: Marks = {}
        rest = iter(lines)
        for line in rest:
            if mark := MARK.match(line):
                add(marks, mark)
            elif declared := TYPE.match(line):
                self.marks[declared[1]] = marks
                if declared[3].startswith("struct"):
                    fields = list(self._fields(rest)) if "}" not in declared[3] else []
                    self.structs[declared[1]] = fields
                elif declared[2]:
                    self._aliases[declared[1]] = self._qualified(declared[3])
                elif declared[1][0].isupper() and not declared[3].startswith(("interface", "func")):
                    self.named[declared[1]] = self._qualified(declared[3])
                marks = {}
            elif constant := CONSTANT.match(line) or CONVERTED_CONSTANT.match(line):
                value = IMPORTED_CONSTANTS.get(constant[3], constant[3].strip('"'))
                self.words.setdefault(constant[2], []).append(value)
                self._constants[constant[1]] = value
            elif not line.strip().startswith("//"):
                marks = {}

    def _fields(self, lines: Iterator[str]) -> Iterator[str]:
        marks: Marks = {}
        for line in lines:
            if line.startswith("}"):
                return
            if mark := MARK.match(line):
                add(marks, mark)
            elif match := EMBEDDED.match(line) or FIELD.match(line):
                *name, type_, tags = match.groups()
                yield field_line(name[0] if name else "", self._qualified(type_), tags, marks)
                marks = {}

    def _qualified(self, type_: str) -> str:
        """Types of other packages by the names that they have here: `v1.Pod` → `core.v1.Pod`."""

        def full(match: re.Match[str]) -> str:
            parts = self._imports.get(match[1], match[1]).split("/")
            version = re.fullmatch(r"v\d\w*", parts[-1])
            name = ".".join(parts[-2:]) if version else parts[-1]
            return f"{match[2]}" if name == self.name else f"{name}.{match[2]}"

        return re.sub(r"(\w+)\.(\w+)", full, type_)

    def mark_later_fields(self, hashed: dict[str, set[str]]) -> None:
        """Marks each field of the Pod template that is not among the `hashed` fields of its struct."""
        for short, fields in self.structs.items():
            if (known := hashed.get(f"{self.name}.{short}")) is not None:
                fields[:] = [line if line.split(" ")[0] in known else f"{line} later" for line in fields]

    def text(self) -> str:
        """The package as its file has it."""
        named = [" ".join((f"{name} = {type_}", *self._words(name))) for name, type_ in sorted(self.named.items())]
        structs = [
            "\n".join((self._heading(name), *map(self._without_aliases, fields)))
            for name, fields in sorted(self.structs.items())
        ]
        text = "\n\n".join((["\n".join(named)] if named else []) + structs) + "\n"
        return re.sub(r"default=ref\((\w+)\)", lambda match: f'default="{self._constants[match[1]]}"', text)

    def _without_aliases(self, field: str) -> str:
        name, type_, *rest = field.split(" ", 2)
        return " ".join(
            (name, re.sub(r"(?<![\w.])\w+", lambda each: self._aliases.get(each[0], each[0]), type_), *rest)
        )

    def _words(self, name: str) -> list[str]:
        if "enum" not in self.marks[name]:
            return []
        return [f"enum={','.join(sorted(self.words.get(name, ()))).replace(' ', '_')}"]

    def _heading(self, name: str) -> str:
        return f"{name} atomic" if self.marks[name].get("structType") == "atomic" else name


def add(marks: Marks, mark: re.Match[str]) -> None:
    """Notes a mark; the keys of a list stand in one each."""
    before = marks.get(mark[1])
    marks[mark[1]] = f"{before},{mark[2]}" if before and mark[1] == "listMapKey" else mark[2] or ""


def field_line(name: str, type_: str, tags: str, marks: Marks) -> str:
    """One field: its name in Go, its type, its number in protobuf, and what differs from what these say."""
    found = dict(re.findall(r'(\w+):"([^"]*)"', tags))
    json, *options = found.get("json", "").split(",")
    wire = found.get("protobuf", "").split(",")
    go = name or type_.rpartition(".")[2].removeprefix("*")
    omits = "omitempty" in options
    words = [go, type_ + ("?" if omits else "")]
    if len(wire) > 1:
        words.append(wire[1])
    if "inline" in options or (not name and not json):
        return " ".join((*words, "inline"))
    if json and json != go[0].lower() + go[1:]:
        words.append(f"json={json}")
    if "omitzero" in options:
        words.append("omitzero")
    words += [f"patch={found['patchStrategy']}"] if "patchStrategy" in found else []
    words += [f"merge={found['patchMergeKey']}"] if "patchMergeKey" in found else []
    words += marked(omits, marks)
    return " ".join(words)


def marked(omits: bool, marks: Marks) -> Iterator[str]:
    """What the comments above a field say for programs."""
    if "listType" in marks:
        yield f"list={marks['listType']}"
    if "listMapKey" in marks:
        yield f"keys={marks['listMapKey']}"
    if "mapType" in marks or "structType" in marks:
        yield f"map={marks.get('mapType') or marks.get('structType')}"
    if omits and ("required" in marks or "k8s:required" in marks):
        yield "required"
    if not omits and ("optional" in marks or "k8s:optional" in marks):
        yield "optional"
    if "default" in marks:
        yield f"default={marks['default']}"


def packages(source: Path) -> Iterator[Package]:
    """All that are wanted of a source tree."""
    for folder in sorted((source / "api").glob("*/v*")):
        yield Package(f"{folder.parent.name}.{folder.name}", folder)
    for name, (where, wanted) in ELSEWHERE.items():
        yield Package(name, source / where, wanted)


def hashed_fields() -> dict[str, set[str]]:
    """The structs of the Pod template in the current table, each with the fields that are always hashed."""
    found: dict[str, set[str]] = {}
    pending = ["core.v1.PodTemplateSpec"]
    while pending:
        name = pending.pop()
        if name not in found and is_struct(name):
            found[name] = {field.name for field in struct(name) if "later" not in field.options}
            pending += [re.split(r"[*\]]", field.type)[-1] for field in struct(name)]
    return found


def main() -> None:
    """Writes the files, and deletes those of API versions that the release has removed."""
    if len(sys.argv) != 2 or not (Path(sys.argv[1]) / "api/core/v1/types.go").is_file():
        sys.exit("usage: python -m tools.renew_types KUBERNETES/staging/src/k8s.io")
    hashed = hashed_fields()
    texts = {}
    for package in packages(Path(sys.argv[1])):
        package.mark_later_fields(hashed)
        texts[f"{package.name}.txt"] = package.text()
    for old in FOLDER.glob("*.v*.txt"):
        old.unlink()
    for name, text in texts.items():
        if text.strip():
            (FOLDER / name).write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main()
