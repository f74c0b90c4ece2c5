"""Which manifest files kubectl accepts, and how it reports the location of an error."""

import codecs
from pathlib import Path
from typing import Any

import pytest

from kubesim.kubectl import ManifestError, parse_manifests, read_manifests

HEAD = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n"
OBJECT = '{"apiVersion": "v1", "kind": "ConfigMap",\n"metadata": {"name": "%s"}}'


def names(text: str) -> list[str]:
    return [manifest.object["metadata"]["name"] for manifest in parse_manifests(text)]


@pytest.mark.parametrize(
    ("text", "data"),
    [
        ("{9000: a, 1.10: b, n: c}", {"9000": "a", "1.1": "b", "false": "c"}),
        ("{a: y, b: No, c: on, d: nO}", {"a": True, "b": False, "c": True, "d": "nO"}),
        ("{a: 12e4, b: 010, c: 0x1F, d: 1_000, e: 08, f: 1.50}",
         {"a": 120000, "b": 8, "c": 31, "d": 1000, "e": 8, "f": 1.5}),
        ("{a: 2024-01-02, b: 12:30, c: =, d: 1e999}", {"a": "2024-01-02", "b": "12:30", "c": "=", "d": "1e999"}),
        ("{a: 99999999999999999999999, b: 18446744073709551615}", {"a": 1e23, "b": 2**64 - 1}),
        ("{a: !Ref b, c: !!binary aGk=, d: !!str 1, e: !Sub {f: [g]}}",
         {"a": "b", "c": "hi", "d": "1", "e": {"f": ["g"]}}),
        ("{a: 1, a: 2}", {"a": 2}),
    ],
)  # fmt: skip
def test_unquoted_scalars_are_parsed_as_kubectl_parses_them(text: str, data: dict[str, Any]) -> None:
    """`y` is a boolean and 12e4 is a number. Each case was checked with kubectl 1.32."""
    found = parse_manifests(f"{HEAD}data: {text}")[0].object["data"]
    assert found == data
    assert [type(value) for value in found.values()] == [type(value) for value in data.values()]


def test_a_file_can_contain_concatenated_json_objects() -> None:
    """`jq`, or `kubectl get -o json` in a loop, writes such files. YAML may follow the objects."""
    assert names(f"{OBJECT % 'a'}{OBJECT % 'b'}\n{OBJECT % 'c'}\n---\n{HEAD}") == ["a", "b", "c", "a"]
    last = parse_manifests(f"\n{OBJECT % 'a'}\n{OBJECT % 'b'}")[1]
    assert (last.line, last.locate("metadata.name")) == (4, "manifest, line 5")


def test_json_surrogate_pairs_and_escaped_backslashes_are_decoded() -> None:
    text = OBJECT % "a"
    data = r'"data": {"face": "\ud83d\ude42", "path": "C:\\ud83d\\ude42"}}'
    found = parse_manifests(f"{text[:-1]}, {data}")[0].object["data"]
    assert found == {"face": "🙂", "path": r"C:\ud83d\ude42"}


def test_the_items_of_a_typed_list_inherit_its_kind() -> None:
    assert names("apiVersion: v1\nkind: ConfigMapList\nitems:\n- metadata: {name: a}\n- metadata: {name: b}\n") == [
        "a",
        "b",
    ]
    assert names(f"{HEAD}---\napiVersion: v1\nkind: List\nitems: []\n") == ["a"]
    with pytest.raises(ManifestError, match=r"manifest, line 5: metadata\.name is missing from this ConfigMap"):
        names("apiVersion: v1\nkind: ConfigMapList\nitems:\n- metadata: {name: a}\n- metadata: {}\n")


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-be"])
def test_utf_16_and_windows_line_endings_are_accepted(tmp_path: Path, encoding: str) -> None:
    """PowerShell's `>` writes UTF-16 with a byte order mark and CRLF line endings."""
    mark = codecs.BOM_UTF16_BE if encoding == "utf-16-be" else b""
    (tmp_path / "a.yaml").write_bytes(mark + f"{HEAD}data: {{a: ü}}\n".replace("\n", "\r\n").encode(encoding))
    assert read_manifests(tmp_path / "a.yaml")[0].object["data"] == {"a": "ü"}


@pytest.mark.parametrize(
    ("data", "sentence"),
    [
        (b"data:\n  a: {{ .Values.a }}", "line 5: this is not valid YAML: a map key must be a string; render the"),
        (b"data: {a: .inf}", "line 4: this is not valid YAML: JSON cannot represent the number .inf"),
        (b"data: {~: a}", "line 4: this is not valid YAML: a map key must be a string"),
        (b"data:\n\ta: b", "line 5: this is not valid YAML: this line is indented with a tab; YAML requires spaces"),
        (b"data: {a: \xfc}", "line 4: this is not UTF-8 text; save the file as UTF-8"),
        (b"--- \nhello", "line 5: expected a Kubernetes object, found text"),
    ],
)  # fmt: skip
def test_an_invalid_manifest_is_reported_with_its_line(tmp_path: Path, data: bytes, sentence: str) -> None:
    """A Helm template parses as YAML with mappings as keys, which JSON cannot represent."""
    (tmp_path / "a.yaml").write_bytes(HEAD.encode() + data)
    with pytest.raises(ManifestError) as refused:
        read_manifests(tmp_path / "a.yaml")
    assert f"a.yaml, {sentence}" in str(refused.value)


def test_json_may_contain_characters_that_yaml_must_escape() -> None:
    assert names(OBJECT % "a\x7f\x85 \u2028 b") == ["a\x7f\x85 \u2028 b"]


def test_the_last_of_two_items_fields_is_used() -> None:
    assert names(f"kind: List\nitems: []\nitems: [{OBJECT % 'a'}]") == ["a"]
