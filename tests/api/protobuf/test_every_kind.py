"""Random objects of every kind through both encodings."""

from __future__ import annotations

import gzip
from pathlib import Path
from random import Random

import orjson
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubesim.api.protobuf import decode, encode, encode_list, encode_message, has_message
from kubesim.api.resources import SERVED
from kubesim.api.schema import STRICT, Schema
from kubesim.api.types import struct_of
from tests.api.protobuf.random_objects import random_object

RECORDED = Path(__file__).parents[2] / "golden" / "api_objects.jsonl.gz"
KINDS = sorted({(row.api_version, row.kind) for row in SERVED})


@pytest.fixture(scope="module")
def schema() -> Schema:
    return Schema.load()


@pytest.mark.parametrize(("api_version", "kind"), KINDS)
@settings(max_examples=10, deadline=None)
@given(seed=st.integers(0, 2**32))
def test_who_speaks_protobuf_and_who_speaks_json_mean_the_same(
    schema: Schema, api_version: str, kind: str, seed: int
) -> None:
    """Teaches: an encoding is only a way to write an object down: nothing is lost, added or moved."""
    obj = {"kind": kind, "apiVersion": api_version, **random_object(Random(seed), struct_of(api_version, kind))}
    received = decode(encode(obj))
    assert received == obj
    assert list(received) == list(obj)
    assert schema.decode(api_version, kind, received, STRICT) == schema.decode(api_version, kind, obj, STRICT)


def test_an_item_of_a_list_is_the_same_message() -> None:
    """Teaches: a list says once what its items are."""
    pods = [{"kind": "Pod", "apiVersion": "v1", **random_object(Random(seed), "core.v1.Pod")} for seed in (1, 2)]
    head = {"kind": "PodList", "apiVersion": "v1", "metadata": {"resourceVersion": "7", "remainingItemCount": 3}}
    items = [{name: value for name, value in pod.items() if name not in ("kind", "apiVersion")} for pod in pods]
    assert decode(encode_list(head, "Pod", map(encode_message, pods))) == {**head, "items": items}


def test_what_a_real_server_sent_in_json_is_the_same_in_protobuf() -> None:
    """Teaches: what JSON leaves out is what Go would have left out after reading protobuf."""
    recorded = [orjson.loads(line) for line in gzip.decompress(RECORDED.read_bytes()).splitlines()]
    served = [obj for obj in recorded if obj["metadata"].get("resourceVersion")]
    known = [obj for obj in served if has_message(obj["apiVersion"], obj["kind"])]
    assert len(known) > 50
    assert [decode(encode(obj)) for obj in known] == known
