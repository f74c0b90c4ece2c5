"""JSONPath templates, with the results of kubectl v1.36."""

import pytest

from kubesim.api.jsonpath import JsonPathError, find, parse, results

OBJECT = {"l": [{"n": "a", "p": [1], "b": True}, {"n": "b", "p": [], "x": 1}, {"n": "c'", "p": [2, 3]}]}


@pytest.mark.parametrize(
    ("path", "values"),
    [
        (".l[*].p[*]", [1]),
        (".l[*].p[1:]", []),
        (".l[?(@.p[0])].n", ["a", "b", "c'"]),
        (".l[?(@.x==01)].n", ["b"]),
        (r".l[?(@.n=='c\'')].n", ["c'"]),
        (".l[?(@.q==a)].n", []),
        (r'"\xc3\xa9"', ["é"]),
    ],
)
def test_a_path_selects_the_values_that_kubectl_prints(path, values):
    assert find(OBJECT, path) == values


@pytest.mark.parametrize(
    ("path", "message"),
    [
        (".l[?(@.b>false)].n", "invalid type for comparison"),
        ("....n", "invalid multiple recursive descent"),
        ('.l[?(@.n=="a")&&(@.x==1)].n', "unclosed array expect ]"),
        (".kind\r", "unclosed action"),
        (r'"\0"', r'unquote string "\0" error invalid syntax'),
    ],
)
def test_an_invalid_path_has_the_message_of_kubectl(path, message):
    with pytest.raises(JsonPathError) as rejection:
        find(OBJECT, path)
    assert str(rejection.value) == message


def test_a_strict_template_also_requires_the_fields_that_a_filter_compares():
    with pytest.raises(JsonPathError, match="x is not found"):
        list(results(parse("{.l[?(@.x==1)].n}"), OBJECT, is_strict=True))
