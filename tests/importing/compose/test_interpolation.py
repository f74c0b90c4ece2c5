"""Variables in a Compose file."""

import pytest

from kubesim.importing.compose.interpolation import InterpolationError, interpolate

VARIABLES = {"NAME": "web", "EMPTY": ""}


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("$NAME-1", "web-1"),
        ("${NAME}s", "webs"),
        ("${EMPTY:-other}", "other"),
        ("${EMPTY-other}", ""),
        ("${NONE-other}", "other"),
        ("${NONE:-${NAME}-${NONE:-2}}", "web-2"),
        ("${NAME:+yes}${EMPTY:+no}${EMPTY+set}", "yesset"),
        ("$$NAME costs 5$", "$NAME costs 5$"),
        ("echo $(date)", "echo $(date)"),
        ("[$NONE]", "[]"),
    ],
)
def test_a_variable_has_a_value_a_default_or_a_replacement(text, value):
    """With a colon, an empty variable counts as unset. `$$` is a literal dollar sign."""
    assert interpolate(text, VARIABLES) == value


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("${NONE:?set it}", "the variable NONE is required: set it"),
        ("${NONE?}", "the variable NONE is required"),
        ("${NAME", "has no closing"),
        ("${1}", "has no variable name"),
        ("${NAME!x}", "is not a valid variable"),
    ],
)
def test_an_interpolation_that_fails_is_an_error(text, words):
    with pytest.raises(InterpolationError, match=words.replace("?", r"\?")):
        interpolate(text, VARIABLES)


def test_an_unset_variable_is_reported():
    unset = []
    interpolate("$NONE ${NAME} ${OTHER:-x}", VARIABLES, unset.append)
    assert unset == ["NONE"]
