"""Random objects of every kind through both encodings."""

import gzip
from pathlib import Path
from random import Random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubesim.api import json_codec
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
def test_every_kind_survives_a_protobuf_round_trip(schema: Schema, api_version: str, kind: str, seed: int) -> None:
    obj = {"kind": kind, "apiVersion": api_version, **random_object(Random(seed), struct_of(api_version, kind))}
    received = decode(encode(obj))
    assert received == obj
    assert list(received) == list(obj)
    assert schema.decode(api_version, kind, received, STRICT) == schema.decode(api_version, kind, obj, STRICT)


def test_a_list_item_is_encoded_like_a_single_object() -> None:
    pods = [{"kind": "Pod", "apiVersion": "v1", **random_object(Random(seed), "core.v1.Pod")} for seed in (1, 2)]
    head = {"kind": "PodList", "apiVersion": "v1", "metadata": {"resourceVersion": "7", "remainingItemCount": 3}}
    items = [{name: value for name, value in pod.items() if name not in ("kind", "apiVersion")} for pod in pods]
    assert decode(encode_list(head, "Pod", map(encode_message, pods))) == {**head, "items": items}


def test_recorded_objects_survive_a_protobuf_round_trip() -> None:
    recorded = [json_codec.loads(line) for line in gzip.decompress(RECORDED.read_bytes()).splitlines()]
    served = [obj for obj in recorded if obj["metadata"].get("resourceVersion")]
    known = [obj for obj in served if has_message(obj["apiVersion"], obj["kind"])]
    assert len(known) > 50
    assert [decode(encode(obj)) for obj in known] == known
