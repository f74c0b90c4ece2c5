"""Any well-typed object can be printed, so that one unusual object cannot break a whole list."""

from random import Random
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubesim.api import json_codec
from kubesim.api.resources import PERSISTENT_VOLUMES, SERVED, Resource
from kubesim.api.schema import IGNORE, Schema
from kubesim.api.schema import node as kinds
from kubesim.api.schema.node import Node
from kubesim.apiserver.http.table import printer_for
from kubesim.apiserver.kinds.builtin import kind_of
from kubesim.sim.clock import parse_timestamp_ns

MOMENT = "2024-01-13T09:00:00Z"
NOW = parse_timestamp_ns("2024-01-13T09:01:40Z")
SCHEMA = Schema.load()
VALUES: dict[str, tuple[Any, ...]] = {
    kinds.STRING: ("", "x", "Running", "True", "False", "Ready"),
    kinds.BOOL: (True, False),
    kinds.INT32: (0, 1, -1, 80),
    kinds.INT64: (0, 1, -1, 80),
    kinds.FLOAT: (0.5,),
    kinds.BYTES: ("eA==",),
    kinds.TIME: (MOMENT,),
    kinds.MICRO_TIME: ("2024-01-13T09:00:00.000000Z",),
    kinds.QUANTITY: ("1Gi", "100m", "0"),
    kinds.INT_OR_STRING: (1, "50%", "http"),
}


def anything(node: Node | None, chance: Random, depth: int = 9) -> Any:
    """A value of that type, with some of the fields that it may have."""
    kind = node.kind if node is not None else kinds.ANY
    if node is None or kind in (kinds.ANY, kinds.SCHEMA_OR_OTHER) or depth == 0:
        return chance.choice(VALUES[kind]) if kind in VALUES else [] if kind == kinds.LIST else {}
    if kind == kinds.OBJECT:
        return {
            name: anything(field, chance, depth - 1) for name, field in node.fields.items() if chance.random() < 0.35
        }
    if kind == kinds.MAP:
        return {name: anything(node.item, chance, depth - 1) for name in ("app", "cpu") if chance.random() < 0.5}
    if kind == kinds.LIST:
        return [anything(node.item, chance, depth - 1) for _ in range(chance.randrange(3))]
    return chance.choice(VALUES[kind])


def row(resource: Resource, obj: dict[str, Any]) -> list[Any]:
    """What the server prints of an object that it has decoded."""
    obj = {**obj, "kind": resource.kind, "apiVersion": resource.api_version}
    obj["metadata"] = {**obj.get("metadata", {}), "name": "x"}
    decoded = SCHEMA.decode(resource.api_version, resource.kind, obj, IGNORE).object
    return printer_for(resource).cells(kind_of(resource).with_defaults(decoded), NOW)


@pytest.mark.parametrize(
    "resource", [resource for resource in SERVED if "list" in resource.verbs], ids=lambda resource: resource.qualified
)
@settings(max_examples=50, deadline=None)
@given(seed=st.integers(0, 2**32))
def test_any_well_typed_object_can_be_printed(resource: Resource, seed: int) -> None:
    cells = row(resource, anything(SCHEMA.node(resource), Random(seed)))
    assert len(cells) == len(printer_for(resource).columns)
    json_codec.dumps(cells)


def test_a_pv_whose_claim_ref_has_no_namespace_can_be_printed() -> None:
    assert row(PERSISTENT_VOLUMES, {"spec": {"claimRef": {"name": "a"}}})[5] == "/a"
