"""Random objects of every kind that the API server accepts.

A completely random object is almost never valid. So the generator starts with a minimal object of the kind, adds one
random field at a time from the Go types, and keeps each field that a dry run accepts.
"""

import json
import re
from base64 import b64encode
from contextlib import suppress
from pathlib import Path
from random import Random
from typing import Any

import yaml

from kubesim.api.certificates import make_request
from kubesim.api.errors import AlreadyExistsError, BadRequestError, ConflictError, ForbiddenError, InvalidError
from kubesim.api.resources import RESOURCES, Resource
from kubesim.api.schema.definitions import is_required
from kubesim.api.stored import Object
from kubesim.api.types import enum_values, is_struct, shown, struct_of, underlying
from kubesim.api.wire import Options
from kubesim.client import Client

LEAST = yaml.safe_load(Path(__file__).with_name("least_objects.yaml").read_text())
KINDS = {row.kind: row for row in RESOURCES if {"create", "list"} <= {*row.verbs}}
REFUSALS = (AlreadyExistsError, BadRequestError, ConflictError, ForbiddenError, InvalidError)
ODD = [
    "",
    "True",
    "1e3",
    "a: b",
    "two\nlines\n",
    "a\tb",
    "größe <&>",
    "\x1b[0m",
    "long " * 40,
    "/a",
    "10.244.0.9",
    "50%",
]
VALUES: dict[str, list[Any]] = {
    "string": [*"abcd" * 6, *ODD],
    "bool": [True, False],
    "int32": [0, 1, 2, 80, 700],
    "int64": [0, 1, 30, 4000],
    "float64": [1.5],
    "[]byte": ["YQ==", "AAEC/w=="],
    "core.v1.ResourceName": ["cpu", "memory", "storage"],
    "resource.Quantity": ["1", "250m", "1536Mi", "2G"],
    "intstr.IntOrString": [1, 80, "a", "25%"],
    "meta.v1.Time": ["2001-02-03T04:05:06Z"],
    "meta.v1.MicroTime": ["2001-02-03T04:05:06.000007Z"],
}
# Nothing may make the server call anybody, or change which kinds it serves.
NEVER = ("apiVersion", "kind", "webhooks", "service", "conversion", "versions", "names", "globalDefault")
OF_METADATA = ("labels", "annotations")


def grown(value: Any, type_: str, random: Random) -> Any:
    """A value of a Go type with one more thing in it; of None, a new one."""
    type_ = type_.removeprefix("*")
    if choices := VALUES.get(type_) or enum_values(type_) or VALUES.get(underlying(type_)):
        return random.choice(choices)
    type_ = underlying(type_)
    if type_.startswith("[]"):
        items = value or []
        at = random.randint(0, len(items))
        return [*items[:at], grown(items[at] if items[at:] else None, type_[2:], random), *items[at + 1 :]]
    if match := re.fullmatch(r"map\[(.*?)\](.*)", type_):
        return {**(value or {}), grown(None, match[1], random): grown(None, match[2], random)}
    fields = shown(type_) if is_struct(type_) else {}
    names = OF_METADATA if type_ == "meta.v1.ObjectMeta" else [name for name in fields if name not in NEVER]
    if value is None:  # The real kubectl crashes on an EndpointSlice with a port without a number.
        value = {
            name: grown(None, field.type, random)
            for name, field in fields.items()
            if is_required(field) or name == "port"
        }
    if not names:
        return value
    deeper = [name for name in names if isinstance(value.get(name), dict | list) and name != "metadata"]
    name = random.choice(deeper if deeper and random.random() < 0.6 else names)
    return {**value, name: grown(value.get(name), fields[name].type, random)}


async def create_random(client: Client, row: Resource, number: int, random: Random, tries: int) -> Object:
    """Creates the object `aNUMBER` of a kind, and gives it a random status."""
    request = b64encode(make_request("ann", ["ann.example.com", "10.244.0.1"]).encode()).decode()
    text = json.dumps(LEAST[row.kind][number % len(LEAST[row.kind])]).replace("REQUEST", request)
    obj = json.loads(re.sub(r"(?<=[\w.])\{\}", str(number), text))
    obj |= {
        "apiVersion": row.api_version,
        "kind": row.kind,
        "metadata": {"name": f"a{number}", **obj.get("metadata", {})},
    }
    namespace, type_ = "default" if row.namespaced else "", struct_of(row.api_version, row.kind)
    for _ in range(tries):
        larger = grown(obj, type_, random)
        if row.kind == "Pod" and larger["spec"].get("runtimeClassName") == "":
            continue  # As on a real cluster, admission fails with status 500.
        with suppress(*REFUSALS):
            await client.create(row, larger, namespace, options=Options(dry_run=True))
            # As on a real cluster, a dry run does not check the range of a node port.
            if all(30000 <= int(port) <= 32767 for port in re.findall(r'[nN]odePort": (-?\d+)', json.dumps(larger))):
                obj = larger
    obj = (await client.create(row, obj, namespace)).object
    for _ in range(tries // 2 if "status" in row.subresources and not row.group.startswith("api") else 0):
        with suppress(*REFUSALS):
            status = grown(obj.get("status", {}), shown(type_)["status"].type, random)
            obj = (await client.update_status(row, {**obj, "status": status})).object
    return obj
