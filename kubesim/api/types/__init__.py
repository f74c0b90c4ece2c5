"""Go's types of the API as data: what a field is called in Go, in JSON and in protobuf, and how patches merge it.

Much of Kubernetes' behaviour follows from its Go structs: which zeros are written, what a template's hash is made of,
how lists merge, what protobuf sends. Here are those of v1.36, a file a package; core.v1.txt has

    Protocol = string enum=SCTP,TCP,UDP

    Container
    Ports []ContainerPort? 6 patch=merge merge=containerPort list=map keys=containerPort,protocol

which is Go's name, the type (`?`: omitempty), the protobuf number, and options. A type without a package is one of the
same package. JSON's name is Go's with a small first letter unless `json=` says otherwise; `inline` has no name, its
fields are the parent's own; `required` and `optional` stand where omitempty does not say it. `atomic` behind a struct's
name: server-side apply owns it as a whole. A file begins with the types that only rename another, with their words if
there are only some. Types that marshal themselves (Time, Quantity …) are missing.

This is the one place that says what an object is: schema, protobuf, patches, hashes and OpenAPI are made from it. A
package is read when one of its structs is first used, and only the structs in use are parsed.
`tools/renew_types.py` writes the files from Kubernetes' source: types.go of each group in k8s.io/api.
"""

from __future__ import annotations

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
    number: int = 0  # In protobuf; 0 is never sent.
    options: dict[str, str] = {}  # noqa: RUF012 - shared by all fields without options, and never changed.

    @property
    def inline(self) -> bool:
        """Whether JSON shows the struct's fields as the parent's own."""
        return not self.json


class Package(NamedTuple):
    """One file: the lines of each struct, what renamed types are, and which words these take."""

    structs: dict[str, str]
    named: dict[str, str]
    enums: dict[str, tuple[str, ...]]
    atomic: frozenset[str]  # Structs that server-side apply owns as a whole.


def struct(name: str) -> tuple[Field, ...]:
    """The fields of `core.v1.Pod`, in Go's order; KeyError if there is no such struct."""
    package, _, short = name.rpartition(".")
    return tuple(_field(line, package) for line in read_package(package).structs[short].splitlines())


def shown(name: str) -> dict[str, Field]:
    """The fields that JSON shows of a struct, by their names there."""
    found: dict[str, Field] = {}
    for field in struct(name):
        if field.inline:
            found |= shown(underlying(field.type))
        elif field.json != "-":
            found[field.json] = field
    return found


def is_struct(name: str) -> bool:
    """Whether a type has a struct here."""
    package, _, short = name.rpartition(".")
    return short in read_package(package).structs


@cache
def underlying(type_: str) -> str:
    """What a renamed type is: `string` for `core.v1.Protocol`; others stay."""
    package, _, short = type_.rpartition(".")
    renamed = None if "[" in type_ or "*" in type_ else read_package(package).named.get(short)
    return type_ if renamed is None else underlying(renamed)


def is_atomic(name: str) -> bool:
    """Whether server-side apply owns a struct as a whole."""
    package, _, short = name.rpartition(".")
    return short in read_package(package).atomic


def words_of(type_: str) -> tuple[str, ...]:
    """The words that a type takes, such as `core.v1.Protocol`; none if it takes any."""
    package, _, short = type_.rpartition(".")
    return read_package(package).enums.get(short, ())


def struct_of(api_version: str, kind: str) -> str:
    """`core.v1.Pod` for ("v1", "Pod"); "" if Go has no such kind. DeleteOptions and their like are of every group."""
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
    """All of a package, for example `core.v1`; an empty one if there is none."""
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
