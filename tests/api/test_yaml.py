"""YAML means the same to kubectl, to kubesim's command line, and to the browser version, which has no libyaml.

kubectl_yaml.jsonl has the answers of kubectl v1.36 to `kubectl label --local -f - a=b -o json`, with each text in
MANIFEST.
"""

import json
from pathlib import Path
from unittest.mock import patch

import pytest
import yaml
from hypothesis import example, given, settings
from hypothesis import strategies as st

from kubesim.api import go_yaml, yaml_nodes, yaml_writer
from kubesim.kubectl.documents import contents, file_contents, from_yaml
from kubesim.kubectl.errors import KubectlError
from kubesim.kubectl.manifests import ManifestError, parse_manifests

MANIFEST = "apiVersion: example.com/v1\nkind: Sample\nmetadata: {name: a}\nspec:\n  value: %s\n"
RECORDED = [json.loads(line) for line in Path(__file__).with_name("kubectl_yaml.jsonl").read_text().splitlines()]
DOCUMENTS = [
    'k: [a, b c]\nj: {m: n, o: "p"}\n',
    "k:\n  - a\n  - m: 1\n    n: 2\nj: |\n  one\n  two\nz: end\n",
    "k: >-\n  a\n\n  b\nj: 'q r'\n",
    "k: &x {a: 1}\nj:\n  <<: *x\n  b: two\n    words\n",
    '- [a: b, {c: d}]\n- "e\n  f"\n',
]
PIECES = [*" \t\n-:?,[]{}#\"'\\|>!%@~\xa0\ufeff", ": ", "- ", "\r\n", "\\/", "|-", "&x ", "*x", "!t ", "---", "..."]


@pytest.fixture(params=["command line", "browser"])
def host(request, monkeypatch):
    if request.param == "browser":
        monkeypatch.setattr(yaml_nodes, "FastParser", None)


def outcome(text):
    try:
        return {"value": from_yaml(text)}
    except ValueError as error:
        return {"error": str(error)}


@pytest.mark.usefixtures("host")
@pytest.mark.parametrize("case", RECORDED, ids=lambda case: repr(case["text"]))
def test_a_manifest_gives_the_value_or_the_error_that_kubectl_gives(case):
    found = outcome(MANIFEST % case["text"])
    if "error" in case:
        assert found == {"error": case["error"]}
    else:
        assert found["value"]["spec"]["value"] == case["value"]


@settings(max_examples=500, deadline=None)
@example("k: v", [(0, "\ufeff"), (0, "\ufeff")])
@given(st.sampled_from(DOCUMENTS), st.lists(st.tuples(st.integers(0, 50), st.sampled_from(PIECES)), max_size=3))
def test_a_damaged_document_has_the_same_outcome_with_and_without_libyaml(text, insertions):
    for position, piece in insertions:
        text = text[:position] + piece + text[position:]
    with patch.object(yaml_nodes, "FastParser", None):
        in_browser = outcome(text)
    assert outcome(text) == in_browser


@pytest.mark.usefixtures("host")
def test_scenarios_and_exercises_may_have_an_unquoted_question_mark():
    """kubectl never reads these files, and stored ones have such lines."""
    assert go_yaml.load("hints: [Look., Which port?]", go_yaml.StrictLoader) == {"hints": ["Look.", "Which port?"]}


@pytest.mark.usefixtures("host")
def test_a_manifest_outside_a_scenario_is_rejected_with_advice():
    with pytest.raises(ManifestError, match=r"pod.yaml, line 5: .*an unquoted \? .* put the value in quotes"):
        parse_manifests(MANIFEST % "[wget, http://web/search?q=1]", "pod.yaml")


@pytest.mark.usefixtures("host")
def test_json_may_escape_a_slash():
    assert from_yaml('{"url": "http:\\/\\/web"}') == {"url": "http://web"}


@pytest.mark.parametrize("text", ["n", "Y", "09", "1e3", "0o7", "0X1f", "0b-1", "1e_3", "0_x1", "-_1", ".5e1_0"])
def test_a_string_that_only_go_reads_as_another_type_is_quoted(text):
    assert yaml_writer.dump([text]) == f"- '{text}'\n"
    assert yaml_writer.to_yaml([text]) == f'- "{text}"\n'


@pytest.mark.parametrize("text", ["null", "", "no", "1_000", "1:30", "2001-01-01", "=", "<<", ".inf", "a\x85b"])
def test_a_written_string_is_read_back_by_both_loaders(text):
    written = yaml_writer.dump({text: text})
    assert go_yaml.load(written) == yaml.safe_load(written) == {text: text}


@pytest.mark.parametrize(
    ("text", "value"),
    [
        *[(text, text) for text in ("y", "n", "09", "1e3", "0o7", "1234e56", "2001-01-01")],
        ("no", False),
        ("5", 5),
        ("010", 8),
        ("1.0", 1.0),
        ("", None),
        ("[scheduler, {a: 1}]", ["scheduler", {"a": 1}]),
    ],
)
def test_an_option_is_a_number_only_if_it_is_written_as_an_ordinary_one(text, value):
    assert repr(go_yaml.load(text, go_yaml.OptionLoader)) == repr(value)


def test_an_option_with_an_unknown_tag_is_not_valid_yaml():
    with pytest.raises(yaml.YAMLError, match="unknown tag !important"):
        go_yaml.load("!important news", go_yaml.OptionLoader)


def test_every_scalar_of_a_text_file_is_a_string():
    assert go_yaml.load("{a: no, b: 09, c: , d: why?}", go_yaml.TextLoader) == {
        "a": "no",
        "b": "09",
        "c": "",
        "d": "why?",
    }


@pytest.mark.parametrize(("text", "seconds"), [("1:30", 90), ("1:00:05", 3605), ("1:45.5", 105.5)])
def test_an_option_accepts_a_time_as_the_narration_prints_it(text, seconds):
    assert go_yaml.load(text, go_yaml.OptionLoader) == seconds


def test_a_block_scalar_ends_with_a_newline_even_if_the_manifest_does_not():
    text = (MANIFEST % "|\n    a").rstrip()
    assert next(file_contents(text.encode(), "a.yaml"))["spec"]["value"] == "a\n"
    assert parse_manifests(text)[0].object["spec"]["value"] == "a\n"


@pytest.mark.parametrize(("line", "rest"), [("----", "-"), ("--- a", "a")])
def test_only_a_comment_may_follow_a_document_separator(line, rest):
    assert list(contents("a: 1\n--- # b\nb: 2\n", "a.yaml")) == [{"a": 1}, {"b": 2}]
    with pytest.raises(KubectlError, match=f"error parsing a.yaml: invalid Yaml document separator: {rest}$"):
        list(contents(f"a: 1\n{line}\nb: 2\n", "a.yaml"))


def test_a_merge_does_not_override_an_earlier_key_in_a_scenario():
    assert go_yaml.load("{a: 1, <<: {a: 2}}", go_yaml.StrictLoader) == {"a": 1}


def test_quoted_strings_are_printed_alike_with_and_without_libyaml(monkeypatch):
    value = {"data": ["a \nb " * 30, "\tkey=é\n" * 30, '\t"a"   \\' * 30, "\U0001f600", "\0\x7f\x85\xa0\u2028\ufeff"]}
    expected = yaml_writer.to_yaml(value)
    monkeypatch.delattr(yaml, "CSafeDumper")
    assert yaml_writer.to_yaml(value) == expected


def test_a_large_number_with_a_fraction_is_printed_with_an_exponent():
    assert yaml_writer.to_yaml([123456.5, 1234567.5, 2e6]) == "- 123456.5\n- 1.2345675e+06\n- 2000000\n"


def test_kyaml_keeps_a_tab_at_the_start_of_a_line():
    value = {"Makefile": "all:\n\techo\n"}
    assert go_yaml.load(yaml_writer.to_kyaml(value)) == value


def test_kyaml_quotes_ambiguous_keys_and_escapes_invisible_characters():
    assert yaml_writer.to_kyaml({"t": "\0\a\xa0\u200b"}) == '---\n{\n  "t": "\\0\\a\\_\\u200b",\n}\n'
