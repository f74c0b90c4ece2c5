"""The exact bytes of JSON. Template hashes, and therefore the names of Pods, depend on them."""

import json
from pathlib import PurePosixPath

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubesim.api.json_codec import JSONDecodeError, dumps, loads

TEXTS = st.text() | st.text('0123456789e"\\,]}')
SCALARS = st.none() | st.booleans() | st.integers(-(2**63), 2**64 - 1) | TEXTS
VALUES = st.recursive(
    SCALARS | st.floats(allow_nan=False, allow_infinity=False),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(TEXTS, inner, max_size=3),
    max_leaves=8,
)


@pytest.mark.parametrize(
    ("value", "encoded"),
    [
        ([1.0, -0.0, 1e15, 1e-5, 1e-7], b"[1.0,-0.0,1000000000000000.0,0.00001,1e-7]"),
        (1e16, b"1e+16"),
        ({"a": -1.5e300}, b'{"a":-1.5e+300}'),
        (['"1e16,', "\\", 1e21, True], rb'["\"1e16,","\\",1e+21,true]'),
        ([float("nan"), float("inf")], b"[null,null]"),
        ("é<\x1f\n", '"é<\\u001f\\n"'.encode()),
        ({"b": (1,), "a": None}, b'{"b":[1],"a":null}'),
    ],
)
def test_values_are_encoded_compactly(value: object, encoded: bytes) -> None:
    assert dumps(value) == encoded


def test_keys_are_sorted_by_code_point_at_every_level() -> None:
    value = {"😀": 0, "\uffff": 0, "b": [{"y": 0, "x": 0}], "B": 0}
    assert dumps(value, sort_keys=True).decode() == '{"B":0,"b":[{"x":0,"y":0}],"\uffff":0,"😀":0}'


def test_indentation_keeps_empty_containers_on_one_line() -> None:
    assert dumps({"a": [1e16], "b": {}}, indent=True) == b'{\n  "a": [\n    1e+16\n  ],\n  "b": {}\n}'


def test_subclasses_of_str_and_int_are_encoded_as_their_base() -> None:
    class Name(str):
        __slots__ = ()

    class Count(int):
        pass

    assert dumps([Name("a"), Count(1)]) == dumps([Name("a"), Count(1)], default=repr) == b'["a",1]'


def test_an_unsupported_type_needs_a_default() -> None:
    assert dumps([PurePosixPath("/a")], default=str) == b'["/a"]'
    with pytest.raises(TypeError, match="not JSON serializable: PurePosixPath"):
        dumps([PurePosixPath("/a")])


def test_an_integer_beyond_64_bits_is_decoded_as_a_float() -> None:
    decoded = loads(f"[{2**64 - 1},{2**64},{-(2**63)},{-(2**63) - 1}]")
    assert repr(decoded) == repr([2**64 - 1, 2.0**64, -(2**63), -(2.0**63)])


def test_the_last_of_duplicate_keys_is_used() -> None:
    assert loads(b'{"a":1,"a":2}') == {"a": 2}


@pytest.mark.parametrize(
    "text",
    [b"", b"NaN", b"1e400", b"9" * 400, b"9" * 5000, rb'"\udc00"', b'"\xff"', '"\ud800"', b"[" * 100_000],
    ids=lambda text: ascii(text[:8]),
)
def test_invalid_input_raises_one_type_of_error(text: bytes | str) -> None:
    with pytest.raises(JSONDecodeError):
        loads(text)


def test_a_syntax_error_has_a_line_and_a_column() -> None:
    with pytest.raises(JSONDecodeError, match=r"^invalid character: line 2 column 6 "):
        loads('{\n"é": x\n}')


@settings(max_examples=40)
@given(VALUES)
def test_encoding_and_decoding_preserve_a_value(value: object) -> None:
    assert loads(dumps(value)) == json.loads(dumps(value, sort_keys=True, indent=True)) == value
