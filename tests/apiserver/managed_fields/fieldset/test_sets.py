"""Field set operations, compared with plain Python sets of paths."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubesim.apiserver.managed_fields.fieldset import (
    EMPTY,
    FieldSet,
    FieldSetError,
    decode,
    difference,
    field_set_of,
    intersection,
    path_text,
    paths,
    recursive_difference,
    sorted_set,
    union,
)
from kubesim.apiserver.managed_fields.fieldset.elements import key_element, keys_element, sort_key, value_element

ELEMENTS = st.sampled_from(("f:a", "f:b", 'k:{"name":"c"}', 'v:"x"'))
PATHS = st.lists(ELEMENTS, min_size=1, max_size=3).map(tuple)
PATH_SETS = st.frozensets(PATHS, max_size=6)


def made(wanted: frozenset[tuple[str, ...]]) -> FieldSet:
    result: FieldSet = EMPTY
    for path in sorted(wanted):
        node: FieldSet = {}
        for element in reversed(path):
            node = {element: node}
        result = union(result, node)
    return result


def model(fields: FieldSet) -> frozenset[tuple[str, ...]]:
    return frozenset(paths(fields))


@given(PATH_SETS, PATH_SETS)
def test_field_set_operations_match_sets_of_paths(
    one: frozenset[tuple[str, ...]], other: frozenset[tuple[str, ...]]
) -> None:
    a, b = made(one), made(other)
    assert model(a) == one
    assert model(union(a, b)) == one | other
    assert model(difference(a, b)) == one - other
    assert model(intersection(a, b)) == one & other
    below = {path for path in one if any(path[: length + 1] in other for length in range(len(path)))}
    assert model(recursive_difference(a, b)) == one - below


@given(PATH_SETS, PATH_SETS)
def test_an_operation_without_effect_returns_the_same_object(
    one: frozenset[tuple[str, ...]], other: frozenset[tuple[str, ...]]
) -> None:
    """This lets all revisions of an object share an unchanged set."""
    a = made(one | other)
    assert union(a, made(other)) is a or not a
    assert difference(a, made(frozenset(other - one - other))) is a
    assert sorted_set(sorted_set(a)) is sorted_set(a) or sorted_set(a) == a


@given(PATH_SETS)
def test_a_field_set_survives_an_encoding_round_trip(one: frozenset[tuple[str, ...]]) -> None:
    """The key "." marks a member that also has children."""
    assert model(decode(sorted_set(made(one)))) == one


def test_elements_are_written_and_shown_as_upstream_does() -> None:
    """Keys are sorted by name and escaped as in Go's JSON. They sort after fields and before values."""
    port = keys_element({"protocol": "TCP", "containerPort": 80})
    assert port == 'k:{"containerPort":80,"protocol":"TCP"}'
    assert key_element("name", "a<b") == 'k:{"name":"a\\u003cb"}'
    assert path_text(("f:spec", "f:ports", port)) == '.spec.ports[containerPort=80,protocol="TCP"]'
    assert path_text(("f:finalizers", value_element("x"), "i:3")) == '.finalizers[="x"][3]'
    elements = ['v:"a"', "i:2", "i:10", port, 'k:{"name":"c"}', "f:z", "f:a"]
    assert sorted(elements, key=sort_key) == ["f:a", "f:z", port, 'k:{"name":"c"}', 'v:"a"', "i:2", "i:10"]


def test_unknown_element_types_are_ignored_and_malformed_ones_rejected() -> None:
    """An element type from a future version must not break an older server."""
    assert decode({"f:a": {}, "x:b": {}}) == {"f:a": {}}
    for wrong in ({"nonsense": {}}, {"k:{": {}}, {"i:x": {}}, {"f:a": 1}, []):
        with pytest.raises(FieldSetError):
            decode(wrong)


def test_a_field_set_can_be_built_from_dotted_paths() -> None:
    assert field_set_of("metadata", "metadata.name") == {"f:metadata": {".": {}, "f:name": {}}}
    assert field_set_of("metadata.name") == {"f:metadata": {"f:name": {}}}
