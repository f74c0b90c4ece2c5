"""The Go types of the API as data: each field's name in Go, JSON and protobuf, and its patch strategy.

Much of Kubernetes' behavior follows from its Go structs: which zero values are written, how a template is hashed, how
lists merge, and what protobuf sends. There is one file per package. core.v1.txt has:

    Protocol = string enum=SCTP,TCP,UDP

    Container
    Ports []ContainerPort? 6 patch=merge merge=containerPort list=map keys=containerPort,protocol

A field line has the Go name, the type (`?` means omitempty), the protobuf number, and options. An unqualified type is
in the same package. The JSON name is the Go name with a lowercase first letter, unless `json=` overrides it. An
`inline` field has no name; its fields belong to the parent. `required` and `optional` appear only where they do not
follow from omitempty. `later` marks a field of the Pod template that is hashed only if it is set. `atomic` after a
struct's name means that server-side apply owns it as a whole. A file starts with named types such as `Protocol`, with
their enum values if any. Types with custom marshaling (Time, Quantity …) are not listed.

This is the single source for the schema, protobuf, patches, hashes and OpenAPI. Packages and structs are parsed on
first use. `tools/renew_types.py` generates the files from the types.go of each group in k8s.io/api.
"""

import re
from functools import cache
from pathlib import Path
from typing import NamedTuple

FOLDER = Path(__file__).parent
BUILT_IN = frozenset(("string", "bool", "int32", "int64", "float64", "byte"))
# API group → package, where it is not the word before the first dot.
PACKAGES = {"": "core", "internal.apiserver.k8s.io": "apiserverinternal"}
OF_KUBERNETES = frozenset(
    ("", "apps", "autoscaling", "batch", "extensions", "policy", "flowcontrol.apiserver.k8s.io",
     "internal.apiserver.k8s.io", "rbac.authorization.k8s.io")
)  # fmt: skip
_TYPE = re.compile(r"(?:[a-z][\w.]*\.)?\w+")


class Field(NamedTuple):
    """One field of a struct. Types in `type` have their package: `[]core.v1.ContainerPort`."""

    name: str
    type: str
    json: str  # "" for a field that is inline.
    omitempty: bool = False
    number: int = 0  # The protobuf field number; a field with 0 is never sent.
    options: dict[str, str] = {}  # noqa: RUF012 - shared by all fields without options, and never changed.

    @property
    def inline(self) -> bool:
        """Whether the struct's fields are inlined into the parent in JSON."""
        return not self.json


class Package(NamedTuple):
    """One file: the lines of each struct, and the underlying type and enum values of each named type."""

    structs: dict[str, str]
    named: dict[str, str]
    enums: dict[str, tuple[str, ...]]
    atomic: frozenset[str]  # Structs that server-side apply owns as a whole.


@cache
def struct(name: str) -> tuple[Field, ...]:
    """The fields of `core.v1.Pod`, in Go's order; KeyError if there is no such struct."""
    package, _, short = name.rpartition(".")
    return tuple(_field(line, package) for line in read_package(package).structs[short].splitlines())


def shown(name: str) -> dict[str, Field]:
    """The fields of a struct that appear in JSON, by JSON name."""
    found: dict[str, Field] = {}
    for field in struct(name):
        if field.inline:
            found |= shown(underlying(field.type))
        elif field.json != "-":
            found[field.json] = field
    return found


def embedded_fields(name: str) -> dict[str, str]:
    """The JSON names of the fields that a struct has from embedded structs, each with a prefix like `VolumeSource.`."""
    found: dict[str, str] = {}
    for field in struct(name):
        if field.inline:
            type_ = underlying(field.type)
            inner = embedded_fields(type_)
            found |= {json: f"{field.name}.{inner.get(json, '')}" for json in shown(type_)}
    return found


def is_struct(name: str) -> bool:
    """Whether a type is a known struct."""
    package, _, short = name.rpartition(".")
    return short in read_package(package).structs


@cache
def underlying(type_: str) -> str:
    """The underlying type of a named type, such as `string` for `core.v1.Protocol`. Other types are unchanged."""
    package, _, short = type_.rpartition(".")
    renamed = None if "[" in type_ or "*" in type_ else read_package(package).named.get(short)
    return type_ if renamed is None else underlying(renamed)


def is_atomic(name: str) -> bool:
    """Whether server-side apply owns a struct as a whole."""
    package, _, short = name.rpartition(".")
    return short in read_package(package).atomic


def enum_values(type_: str) -> tuple[str, ...]:
    """The enum values of a type such as `core.v1.Protocol`; empty if it is not an enum."""
    package, _, short = type_.rpartition(".")
    return read_package(package).enums.get(short, ())


def struct_of(api_version: str, kind: str) -> str:
    """`core.v1.Pod` for ("v1", "Pod"); "" for an unknown kind. Kinds like DeleteOptions exist in every group."""
    group, _, version = api_version.rpartition("/")
    is_known = group in OF_KUBERNETES or re.fullmatch(r"[a-z]+\.k8s\.io", group)
    if is_known and re.fullmatch(r"(v[0-9]+([a-z]+[0-9]+)?)?", version):
        package = PACKAGES.get(group, group.partition(".")[0])
        for name in (f"{package}.{version}.{kind}", f"meta.v1.{kind}"):
            if is_struct(name):
                return name
    return ""


def _field(line: str, package: str) -> Field:
    name, type_, *rest = line.split(" ")
    omitempty = type_.endswith("?")
    number = int(rest.pop(0)) if rest and rest[0].isdecimal() else 0
    options = dict(option.partition("=")[::2] for option in rest) if rest else Field._field_defaults["options"]
    json = "" if "inline" in options else options.get("json") or name[0].lower() + name[1:]
    return Field(name, qualified(type_.rstrip("?"), package), json, omitempty, number, options)


@cache
def qualified(type_: str, package: str) -> str:
    """A type with its package: `*Probe` in core.v1 is `*core.v1.Probe`."""
    if type_ in BUILT_IN:
        return type_
    return _TYPE.sub(lambda match: _qualified(match[0], package), type_)


def _qualified(name: str, package: str) -> str:
    return name if "." in name or name in BUILT_IN or name == "map" else f"{package}.{name}"


@cache
def read_package(name: str) -> Package:
    """Reads a package such as `core.v1`. Returns an empty one if it does not exist."""
    path = FOLDER / f"{name}.txt"
    found = Package({}, {}, {}, frozenset())
    if not name or not path.is_file():
        return found
    blocks = path.read_text(encoding="utf-8").rstrip("\n").split("\n\n")
    for line in blocks.pop(0).splitlines() if " = " in blocks[0].partition("\n")[0] else ():
        short, _, type_, *words = line.split(" ")
        found.named[short] = qualified(type_, name)
        if words:
            found.enums[short] = tuple(words[0].removeprefix("enum=").replace("_", " ").split(","))
    atomic = set()
    for block in blocks:
        heading, _, fields = block.partition("\n")
        short, _, is_whole = heading.partition(" ")
        found.structs[short] = fields
        if is_whole:
            atomic.add(short)
    return found._replace(atomic=frozenset(atomic))
