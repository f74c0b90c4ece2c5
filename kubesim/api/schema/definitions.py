"""The OpenAPI definitions of the built-in kinds, as `/openapi/v3` and `kubectl explain` show them.

They are generated from `kubesim.api.types`. The descriptions were written by the Kubernetes authors and are not in this
repository; `tools/build_descriptions.py` adds them when the wheel is built. Without them, all descriptions are empty.

Upstream: k8s.io/kube-openapi/pkg/generators. Left out: union markers.
"""

import gzip
from functools import cache
from typing import Any

from kubesim.api import json_codec
from kubesim.api.types import (
    FOLDER,
    OF_KUBERNETES,
    PACKAGES,
    Field,
    enum_values,
    is_atomic,
    is_struct,
    read_package,
    shown,
    underlying,
)

Definition = dict[str, Any]

DESCRIPTIONS = FOLDER / "descriptions.json.gz"
QUANTITY = "io.k8s.apimachinery.pkg.api.resource.Quantity"
INT_OR_STRING = "io.k8s.apimachinery.pkg.util.intstr.IntOrString"
_MACHINERY = "io.k8s.apimachinery.pkg."
_PREFIXES = {
    "meta": f"{_MACHINERY}apis.",
    "runtime": _MACHINERY,
    "version": _MACHINERY,
    "apiextensions": "io.k8s.apiextensions-apiserver.pkg.apis.",
    "apiregistration": "io.k8s.kube-aggregator.pkg.apis.",
}
_NAMES = {"resource.Quantity": QUANTITY, "intstr.IntOrString": INT_OR_STRING}
_DATE: Definition = {"type": "string", "format": "date-time"}
# Types with custom marshalling.
_OWN_FORM: dict[str, Definition] = {
    "resource.Quantity": {"type": "string"},
    "intstr.IntOrString": {"type": "string", "format": "int-or-string"},
    "meta.v1.Time": _DATE,
    "meta.v1.MicroTime": _DATE,
    "meta.v1.FieldsV1": {"type": "object"},
    "meta.v1.Patch": {"type": "object"},
    "runtime.RawExtension": {"type": "object"},
    "apiextensions.v1.JSON": {},
    "apiextensions.v1.JSONSchemaPropsOrArray": {},
    "apiextensions.v1.JSONSchemaPropsOrBool": {},
    "apiextensions.v1.JSONSchemaPropsOrStringArray": {},
}
_SCALARS: dict[str, Definition] = {
    "string": {"type": "string"},
    "bool": {"type": "boolean"},
    "int32": {"type": "integer", "format": "int32"},
    "int64": {"type": "integer", "format": "int64"},
    "float64": {"type": "number", "format": "double"},
    "[]byte": {"type": "string", "format": "byte"},
}
ZEROS: dict[str, Any] = {"string": "", "bool": False, "int32": 0, "int64": 0, "float64": 0}
_OPTIONS = {
    "list": "x-kubernetes-list-type",
    "merge": "x-kubernetes-patch-merge-key",
    "patch": "x-kubernetes-patch-strategy",
    "map": "x-kubernetes-map-type",
}
_OF_EVERY_GROUP = ("meta.v1.DeleteOptions", "meta.v1.WatchEvent")
_WITHOUT_OPTIONS = ("apidiscovery", "meta", "metrics")
_FORMER = ("apiextensions.k8s.io/v1beta1", "apiregistration.k8s.io/v1beta1")


def full_name(type_: str) -> str:
    """`core.v1.Pod` → `io.k8s.api.core.v1.Pod`."""
    return _NAMES.get(type_) or _PREFIXES.get(type_.partition(".")[0], "io.k8s.api.") + type_


def type_named(full: str) -> str:
    """`io.k8s.api.core.v1.Pod` → `core.v1.Pod`."""
    parts = full.split(".")
    short = ".".join(parts[-2:])
    return short if short in _OWN_FORM or parts[-2] in ("runtime", "version") else ".".join(parts[-3:])


def reference_of(schema: Definition) -> str:
    """The full name of the definition that a schema refers to; "" if it does not."""
    reference: str = schema.get("$ref", "")
    return reference.rpartition("/")[2]


def definition(type_: str) -> Definition:
    """The OpenAPI definition of a type such as `core.v1.Pod`."""
    texts = descriptions().get(type_, {})
    made: Definition = {"description": texts[""]} if "" in texts else {}
    if not is_struct(type_):
        return made | _OWN_FORM[type_]
    made["type"] = "object"
    fields = shown(type_)
    if is_atomic(type_):
        made["x-kubernetes-map-type"] = "atomic"
    if required := [name for name, field in fields.items() if is_required(field)]:
        made["required"] = required
    if fields:
        made["properties"] = {name: _property(fields[name], texts.get(name, "")) for name in sorted(fields)}
    if kinds := group_version_kinds(type_):
        made["x-kubernetes-group-version-kind"] = kinds
    return made


def is_required(field: Field) -> bool:
    """Whether a client has to set a field."""
    return "required" in field.options or not (field.omitempty or "optional" in field.options)


@cache
def descriptions() -> dict[str, dict[str, str]]:
    """Type → field → description; a type's own description has the key "". Empty if the file was not built."""
    if not DESCRIPTIONS.is_file():
        return {}
    found: dict[str, dict[str, str]] = json_codec.loads(gzip.decompress(DESCRIPTIONS.read_bytes()))["types"]
    return found


def _property(field: Field, text: str) -> Definition:
    schema = _schema(field.type)
    own: Definition = {"description": text} if text else {}
    own |= {key: field.options[option] for option, key in _OPTIONS.items() if option in field.options}
    if "keys" in field.options:
        own["x-kubernetes-list-map-keys"] = field.options["keys"].split(",")
    if (default := _default(field)) is not None:
        own["default"] = default
    if words := enum_values(_innermost(field.type)):
        lines = "\n".join(f' - `"{word}"`' for word in words)
        own["description"] = f"{text}\n\nPossible enum values:\n{lines}"
    if "$ref" in schema and own:
        return {**own, "allOf": [schema]}  # OpenAPI clients ignore the siblings of a `$ref`.
    return schema | own


def _default(field: Field) -> Any:
    """The published default, or None. Clients that compute a server-side apply need it for omitted list keys."""
    if "default" in field.options:
        return json_codec.loads(field.options["default"])
    type_ = underlying(field.type)
    if is_struct(type_):
        return {}
    return None if field.omitempty else ZEROS.get(type_)


def _schema(type_: str) -> Definition:
    """The schema of a type, without the attributes of the field that uses it."""
    words = enum_values(type_.removeprefix("*"))
    type_ = underlying(type_.removeprefix("*"))
    if words:
        return {"type": "string", "enum": list(words)}
    if type_ in _SCALARS:
        return _SCALARS[type_]
    if type_.startswith("[]"):
        return {"type": "array", "items": _schema(type_[2:])}
    if type_.startswith("map["):
        return {"type": "object", "additionalProperties": _schema(type_.partition("]")[2])}
    return {"$ref": f"#/components/schemas/{full_name(type_)}"}


def _innermost(type_: str) -> str:
    """The element type of a pointer, a list or a map."""
    return type_.rpartition("]")[2].removeprefix("*")


def group_version_kinds(type_: str) -> list[dict[str, str]]:
    """The GroupVersionKinds of a struct: one, none for a nested struct, or one in every group."""
    package, _, kind = type_.rpartition(".")
    if type_ in _OF_EVERY_GROUP:
        packages = (path.stem for path in FOLDER.glob("*.v*.txt"))
        versions = {api_version_of(each) for each in packages if each.partition(".")[0] not in _WITHOUT_OPTIONS}
        return [_kind(version, kind) for version in sorted(versions.union(_FORMER), key=lambda v: v.rpartition("/"))]
    if "TypeMeta" not in read_package(package).structs.get(kind, "").partition("\n")[0]:
        return []
    return [_kind(api_version_of(package), kind)]


def api_version_of(package: str) -> str:
    """`rbac.v1` → `rbac.authorization.k8s.io/v1`."""
    name, _, version = package.partition(".")
    known = {"meta": "", **{short: group for group, short in PACKAGES.items()}}
    group = known.get(name) or next(
        (each for each in OF_KUBERNETES if each.partition(".")[0] == name), f"{name}.k8s.io"
    )
    return version if name in ("core", "meta") else f"{group}/{version}"


def _kind(api_version: str, kind: str) -> dict[str, str]:
    group, _, version = api_version.rpartition("/")
    return {"group": group, "kind": kind, "version": version}
