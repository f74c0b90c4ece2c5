"""Templates and revisions of Deployments: which ReplicaSet has the present template, and its revision number.

Every template of a Deployment has a ReplicaSet, whose name ends in the template's hash. The set of the present template
has the highest revision number; a rollback gives an old set a new number and adds the old one to its revision history.
The hash is that of a real cluster: of the template as Go's debugging printer shows it (`go_structs`). A template with a
field that is not in the table of types gets a hash of its JSON instead, which differs.
Upstream: util/deployment_util.go in pkg/controller/deployment, pkg/util/hash.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from functools import cache
from typing import Any

import orjson

from kubesim.api.quantity import canonical
from kubesim.api.services import DEPLOYMENT_REVISION, LAST_APPLIED
from kubesim.api.stored import Object, Stored
from kubesim.api.types import Field, is_struct, struct, underlying
from kubesim.sim.chance import NAME_ALPHABET

POD_TEMPLATE_HASH = "pod-template-hash"
REVISION_HISTORY = "deployment.kubernetes.io/revision-history"
DESIRED_REPLICAS = "deployment.kubernetes.io/desired-replicas"
MAX_REPLICAS = "deployment.kubernetes.io/max-replicas"
ROLLBACK_TO = "deprecated.deployment.rollback.to"
NOT_COPIED = (LAST_APPLIED, DEPLOYMENT_REVISION, REVISION_HISTORY, DESIRED_REPLICAS, MAX_REPLICAS, ROLLBACK_TO)
REVISION_HISTORY_CHARACTERS_MAX = 2000

FNV_OFFSET = 2166136261
FNV_PRIME = 16777619


def template_hash(template: Object, collision_count: int | None) -> str:
    """The name suffix of a template's ReplicaSet, such as 7887448d46. A collision count gives another one."""
    try:
        data = dump(template, "core.v1.PodTemplateSpec").encode()
    except UnknownFieldError:
        data = orjson.dumps(template, option=orjson.OPT_SORT_KEYS)
    if collision_count is not None:
        data += collision_count.to_bytes(8, "little")
    digits = str(fnv32a(data))
    # Only digits arise, so only ten of the alphabet's letters do.
    return "".join(NAME_ALPHABET[ord(digit) % len(NAME_ALPHABET)] for digit in digits)


def fnv32a(data: bytes) -> int:
    """The FNV-1a hash of 32 bits."""
    value = FNV_OFFSET
    for byte in data:
        value = (value ^ byte) * FNV_PRIME & 0xFFFFFFFF
    return value


def same_template(first: Object, second: Object) -> bool:
    """Whether two Pod templates are equal but for the label pod-template-hash."""
    return first.get("spec") == second.get("spec") and _bare_metadata(first) == _bare_metadata(second)


def find_new_set(template: Object, sets: Iterable[Stored]) -> Stored | None:
    """The set of this template; of several the oldest."""
    matching = [stored for stored in sets if same_template(stored.object["spec"]["template"], template)]
    return min(matching, key=by_creation, default=None)


def by_creation(stored: Stored) -> tuple[str, str]:
    """Sorts objects by age, those of one second by name."""
    return stored.metadata.creation_timestamp, stored.name


def revision_of(stored: Stored) -> int:
    """The revision number of a set or a Deployment; 0 without one."""
    return number(stored.metadata.annotations.get(DEPLOYMENT_REVISION)) or 0


def next_revision(old_sets: Sequence[Stored]) -> int:
    """One more than that of any older set."""
    return 1 + max(map(revision_of, old_sets), default=0)


def set_annotations(deployment: Mapping[str, str], current: Mapping[str, str], revision: int) -> dict[str, str]:
    """What the new set's annotations should be: the Deployment's own, the revision, and what it was before."""
    wanted = {**current, **{name: text for name, text in deployment.items() if name not in NOT_COPIED}}
    old_text = current.get(DEPLOYMENT_REVISION, "")
    old = number(old_text)
    if old is None and old_text:
        return wanted  # The annotation is no number; upstream leaves it as it is.
    if (old or 0) >= revision:
        return wanted
    wanted[DEPLOYMENT_REVISION] = str(revision)
    if old_text:
        history = extended_history(current.get(REVISION_HISTORY, ""), old_text)
        if history:
            wanted[REVISION_HISTORY] = history
    return wanted


def extended_history(history: str, revision: str) -> str:
    """`history`, a list with commas, with one more at the end; the oldest go when it gets too long."""
    revisions = [*history.split(","), revision] if history else [revision]
    while len(revisions) > 1 and len(",".join(revisions)) > REVISION_HISTORY_CHARACTERS_MAX:
        del revisions[0]
    return ",".join(revisions)


def replicas_annotations(desired: int, most: int) -> dict[str, str]:
    """What every set remembers of the Deployment's size, to notice later that it was scaled."""
    return {DESIRED_REPLICAS: str(desired), MAX_REPLICAS: str(most)}


def number(text: str | None) -> int | None:
    """The number that an annotation holds; None if it is absent or no number."""
    try:
        return int(text) if text is not None else None
    except ValueError:
        return None


def with_hash_label(labels: Mapping[str, str] | None, hash_: str) -> dict[str, str]:
    """Labels with pod-template-hash."""
    return {**(labels or {}), POD_TEMPLATE_HASH: hash_}


def _bare_metadata(template: Object) -> Object:
    """The template's metadata without the hash and without what is empty."""
    metadata = template.get("metadata") or {}
    labels = metadata.get("labels") or {}
    if POD_TEMPLATE_HASH in labels:
        labels = {name: value for name, value in labels.items() if name != POD_TEMPLATE_HASH}
    return {name: value for name, value in {**metadata, "labels": labels}.items() if value}


# A Pod template as Go's debugging printer shows it: the text that the real controllers hash.
#
# kube-controller-manager hashes `%#v` of a PodTemplateSpec as the package spew writes it: every field in the order of
# the struct, with its type, set or not. So a new field in a release gives every template another hash.
#
# Left out: quantities of very many digits, and dates (`UnknownFieldError`). Upstream:
# k8s.io/apimachinery/pkg/util/dump, core/v1/types.go in k8s.io/api.

TIME_ZERO = "{Time:(time.Time){wall:(uint64)0 ext:(int64)0 loc:(*time.Location)<nil>}}"
QUANTITY = re.compile(r"(-?\d+)([numkMGTPE]?|[KMGTPE]i)")
DECIMAL = {"n": -9, "u": -6, "m": -3, "": 0, "k": 3, "M": 6, "G": 9, "T": 12, "P": 15, "E": 18}
BINARY = {"Ki": 10, "Mi": 20, "Gi": 30, "Ti": 40, "Pi": 50, "Ei": 60}
DIGITS_MAX = 18


class UnknownFieldError(LookupError):
    """A template has something whose text in Go is not known here."""


def dump(value: Any, type_: str) -> str:
    """A value with its type in front; `type_` is one of `kubesim.api.types`: `core.v1.PodTemplateSpec`."""
    return f"({_printed(type_)}){_bare(value, type_.removeprefix('*') if value is not None else type_)}"


@cache
def _printed(type_: str) -> str:
    """A type as Go prints it, with the last word of its package: `[]v1.Container`."""
    return re.sub(r"\w+\.(v\w+\.)", r"\1", type_).replace("[]byte", "[]uint8")


def _bare(value: Any, type_: str) -> str:
    """A value without its own type: what stands in a list or a map."""
    type_ = underlying(type_)
    if value is None and type_.startswith(("*", "[]", "map[")):
        return "<nil>"
    if type_.startswith("[]"):
        return f"[{' '.join(_bare(item, type_[2:]) for item in value)}]"
    if type_.startswith("map["):
        values = type_.partition("]")[2]
        return f"map[{' '.join(f'{key}:{_bare(item, values)}' for key, item in sorted(value.items()))}]"
    if type_ == "meta.v1.Time" and value is None:
        return TIME_ZERO
    if type_ == "resource.Quantity":
        return quantity(value)
    if type_ == "intstr.IntOrString":
        return int_or_string(value)
    return _struct(value or {}, type_) if is_struct(type_) else _scalar(value, type_)


def _struct(value: Object, name: str) -> str:
    if not wire_names(name).issuperset(value):
        raise UnknownFieldError(sorted(set(value) - wire_names(name)))
    parts = []
    for field in _fields(name):
        inner = value.get(field.json) if field.json else own_part(value, field.type)
        parts.append(f"{field.name}:{dump(inner, field.type)}")
    return f"{{{' '.join(parts)}}}"


def own_part(value: Object, type_: str) -> Object:
    """Of an object what belongs to a struct that is embedded in it."""
    known = wire_names(type_)
    return {name: part for name, part in value.items() if name in known}


def _scalar(value: Any, type_: str) -> str:
    if type_ == "bool":
        return "true" if value else "false"
    if type_ in ("int32", "int64"):
        return str(value or 0)
    if type_ != "string":
        raise UnknownFieldError(type_)
    return str(value or "")


def quantity(value: Any) -> str:
    """A resource.Quantity that was read from its canonical text: digits, moved by a power of ten."""
    if value is None:
        return _quantity(0, 0, "", "")
    text = canonical(value)
    if text == "0":
        return _quantity(0, 0, text, "")
    match = QUANTITY.fullmatch(text)
    if match is None:
        raise UnknownFieldError(text)
    digits = match[1]
    suffix = match[2]
    binary = BINARY.get(suffix)
    digits_max = DIGITS_MAX if binary is None else 14 - binary * 3 // 10
    if len(digits) > digits_max:  # Then it is kept as a big number, whose inside depends on the machine.
        raise UnknownFieldError(text)
    if binary is None:
        return _quantity(int(digits), DECIMAL[suffix], text, "DecimalSI")
    return _quantity(int(digits) << binary, 0, text, "BinarySI")


def _quantity(value: int, scale: int, text: str, format_: str) -> str:
    amount = f"(resource.int64Amount){{value:(int64){value} scale:(resource.Scale){scale}}}"
    exact = "(resource.infDecAmount){Dec:(*inf.Dec)<nil>}"
    return f"{{i:{amount} d:{exact} s:(string){text} Format:(resource.Format){format_}}}"


def int_or_string(value: int | str | None) -> str:
    """An intstr.IntOrString: type 0 is a number, 1 a string."""
    is_text = isinstance(value, str)
    number, text = (0, value) if is_text else (value or 0, "")
    return f"{{Type:(intstr.Type){int(is_text)} IntVal:(int32){number} StrVal:(string){text}}}"


@cache
def _fields(name: str) -> tuple[Field, ...]:
    return struct(name)


@cache
def wire_names(name: str) -> frozenset[str]:
    """All names that an object of this struct may have in JSON."""
    names: set[str] = set()
    for field in _fields(name):
        names |= {field.json} if field.json else wire_names(field.type)
    return frozenset(names)
