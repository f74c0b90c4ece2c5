"""Files with environment variables."""

import pytest

from kubesim.interop.compose import ComposeError
from kubesim.interop.compose.interpolation import parse_env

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
