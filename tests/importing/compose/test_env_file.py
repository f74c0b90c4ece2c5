"""Files with environment variables."""

import pytest

from kubesim.importing.compose import ComposeError
from kubesim.importing.compose.interpolation import parse_env

FILE = """\
# A comment
PLAIN=one two  # and a comment
export EXPORTED = three
SINGLE='$PLAIN # stays'
DOUBLE="${PLAIN}\\n\\$5" # a comment
LINES="first
second"
HASH=a#b
EMPTY=

FROM_OUTSIDE
"""


def test_single_quotes_are_literal_and_double_quotes_expand():
    assert parse_env(FILE, "x.env", {"FROM_OUTSIDE": "yes"}) == {
        "PLAIN": "one two",
        "EXPORTED": "three",
        "SINGLE": "$PLAIN # stays",
        "DOUBLE": "one two\n$5",
        "LINES": "first\nsecond",
        "HASH": "a#b",
        "EMPTY": "",
        "FROM_OUTSIDE": "yes",
    }


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("A=1\n=2\n", 'x.env, line 2: expected NAME=value, found "=2"'),
        ("A='1\n", "x.env, line 1: A: the quote is not closed"),
        ("\nA=${B:?no B}\n", "x.env, line 2: A: the variable B is required: no B"),
    ],
)
def test_an_env_file_error_has_a_line_number(text, words):
    with pytest.raises(ComposeError) as refused:
        parse_env(text, "x.env", {})
    assert str(refused.value) == words


@pytest.mark.parametrize(
    ("text", "value"),
    [
        (r'A="C:\Users\me \\ \""', r'C:\Users\me \ "'),
        (r"A='it\'s'", "it's"),
        ("A=#fff", "#fff"),
        ("2FA=1\nA=1", "1"),
        ("X=file\nA=$X", "shell"),
    ],
)
def test_a_value_is_read_as_compose_reads_it(text, value):
    assert parse_env(text, "x.env", {"X": "shell"})["A"] == value


def test_an_env_file_can_use_the_other_variables_of_its_service(converted, tmp_path):
    (tmp_path / "a.env").write_text("A=1")
    (tmp_path / "b.env").write_text("B=$A$C")
    objects, _ = converted("""
services:
  web: {image: a, env_file: [a.env, b.env], environment: {C: 2}}
  api: {image: a, env_file: b.env}
""")
    data = [each["data"] for each in objects.values() if each["kind"] == "ConfigMap"]
    assert data == [{"A": "1"}, {"B": "12"}, {"B": ""}]


def test_an_unset_variable_in_an_env_file_is_reported(converted, tmp_path):
    (tmp_path / "a.env").write_text("A=pa$word")
    _, notes = converted("services: {web: {image: a, env_file: a.env}}")
    assert notes[""] == ["the variable word is not set; using an empty string"]


def test_a_raw_env_file_has_comments_and_inherited_variables(converted, tmp_path):
    (tmp_path / "a.env").write_text(" # a=b\nX\nY\nA='b'")
    objects, _ = converted("services: {web: {image: a, env_file: [{path: a.env, format: raw}]}}", X="shell")
    assert objects["ConfigMap/a-env"]["data"] == {"X": "shell", "A": "'b'"}
