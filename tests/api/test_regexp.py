"""Regular expressions compared with RE2 (the package `google-re2`), which has the same syntax as Go."""

import pytest
import re2
from hypothesis import given, settings
from hypothesis import strategies as st

from kubesim.api.regexp import PatternError, compile  # noqa: A004
from kubesim.api.regexp.limited import LimitedMatcher
from kubesim.apiserver.cel import EvaluationError
from kubesim.apiserver.cel import compile as compile_expression

QUIET = re2.Options()
QUIET.log_errors = False
# What Go calls the errors that RE2 calls otherwise.
GO_WORDS = {
    "missing ]": "missing closing ]",
    "missing )": "missing closing )",
    "no argument for repetition operator": "missing argument to repetition operator",
    "invalid repetition size": "invalid repeat count",
    "bad repetition operator": "invalid nested repetition operator",
    "invalid perl operator": "invalid or unsupported Perl syntax",
    "invalid named capture group": "invalid named capture",
    "trailing \\": "trailing backslash at end of expression",
}
PARTS = (
    "a", "b", "A", "1", "_", " ", "-", ".", "^", "$", "*", "+", "?", "*?", "{2}", "{1,2}", "{0,}", "{,2}", "(", ")",
    "(?:", "(?i)", "(?i:", "(?m)", "(?s)", "(?U)", "(?-i)", "(?P<n>", "(?<n>", "|", "[ab]", "[^a]", "[a-c]", "[", "]",
    "[[:alpha:]]", "[^[:digit:]_]", r"\d", r"\W", r"\s", r"\b", r"\B", r"\A", r"\z", r"\pL", r"\p{Greek}", r"\P{Lu}",
    r"\p{^Nd}", r"\x41", r"\x{62}", r"\Qa.b\E", r"\.", r"\n", r"\101", "é", "k", "\n", "(?=a)", "(?!a)", r"\1", r"\Z",
    "(?x)", r"\q", r"\x{110000}", "[b-a]", r"[\d-z]", r"[a\]]", r"[\]",
)  # fmt: skip


@settings(max_examples=500, deadline=None)
@given(st.lists(st.sampled_from(PARTS), max_size=7).map("".join), st.text("abAB1_ -.\né\u03b1k\u212a", max_size=8))
def test_a_pattern_matches_as_in_re2(pattern, text):
    """Unlike Python, Go allows flags in the middle, has ASCII classes and has no lookahead."""
    if r"\B" in pattern:  # RE2 finds such places within a letter of several bytes, which Go does not.
        text = text.encode("ascii", "ignore").decode()
    try:
        wanted = re2.compile(pattern, QUIET).search(text)
    except re2.error as error:
        what, _, where = error.args[0].decode().partition(": ")
        with pytest.raises(PatternError) as refusal:
            compile(pattern)
        assert str(refusal.value) == f"error parsing regexp: {GO_WORDS.get(what, what)}: `{where}`"
        return
    found = compile(pattern)
    assert found.matches(text) == (wanted is not None)
    assert found.find(text) == (wanted.span() if wanted else None)


@pytest.mark.parametrize(
    ("pattern", "message"),
    [
        ("a(?=b)", "invalid or unsupported Perl syntax: `(?=`"),
        ("(?<=a)b", "invalid named capture: `(?<=a)b`"),
        ("(?<", "invalid or unsupported Perl syntax: `(?<`"),
        (r"\p", r"invalid character class range: `\p`"),
        ("(?i", "invalid or unsupported Perl syntax: `(?i`"),
        (r"\x{zz}", r"invalid escape sequence: `\x{z`"),
        (r"(a)\1", r"invalid escape sequence: `\1`"),
        (r"a\Z", r"invalid escape sequence: `\Z`"),
        ("a\\", "trailing backslash at end of expression: ``"),
        ("[a", "missing closing ]: `[a`"),
        ("(a", "missing closing ): `(a`"),
        ("a)", "unexpected ): `a)`"),
        ("*a", "missing argument to repetition operator: `*`"),
        ("a**", "invalid nested repetition operator: `**`"),
        ("a{1001}", "invalid repeat count: `{1001}`"),
        ("(a{100}){100}", "invalid repeat count: `{100}`"),
        ("[z-a]", "invalid character class range: `z-a`"),
        (r"\p{Elvish}", r"invalid character class range: `\p{Elvish}`"),
        ("[[:vowel:]]", "invalid character class range: `[:vowel:]`"),
        ("(" * 2000 + ")" * 2000, f"expression nests too deeply: `{'(' * 2000}{')' * 2000}`"),
        ("(?:a{1000}b{1000}){1}" * 60, f"expression too large: `{'(?:a{1000}b{1000}){1}' * 60}`"),
    ],
)
def test_an_invalid_pattern_is_rejected_with_the_go_message(pattern, message):
    with pytest.raises(PatternError) as refusal:
        compile(pattern)
    assert str(refusal.value) == f"error parsing regexp: {message}"


@pytest.mark.parametrize("pattern", ["(a*)*b", "(a|a)*b", "(a|aa)+$b", "a?" * 30 + "a" * 30 + "b", "(.*)(.*)(.*)(.*)x"])
def test_matching_has_no_catastrophic_backtracking(pattern):
    """A backtracking engine would not finish on these patterns."""
    assert not compile(pattern).matches("a" * 5000 + "c")
    assert compile(pattern).find("a" * 200 + "c") is None


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        ("'ABC'.matches('^(?i)[a-z]+$')", True),
        ("'a1'.matches('^(?i)[a-z]+$')", False),
        ("'abc\\n'.matches('c$')", False),  # To Python the end is also before the last newline.
        (r"'٣'.matches(r'\d') || 'é'.matches(r'\w')", False),
        ("'a1b22'.find('[0-9]+') + '|' + 'x'.find('[0-9]')", "1|"),
        ("'a1b22c'.findAll('[0-9]*')", ["", "1", "22", ""]),
        ("'a1b22c333'.findAll('[0-9]+', 2)", ["1", "22"]),
        ("'aaa'.findAll('a', 0)", []),
    ],
)
def test_cel_expressions_use_the_same_regexp_engine(expression, expected):
    assert compile_expression(expression, {}).evaluate({}) == expected


def test_an_invalid_dynamic_pattern_fails_at_run_time():
    with pytest.raises(EvaluationError, match=r"error parsing regexp: missing closing \]: `\[a`"):
        compile_expression("'a'.matches('[' + 'a')", {}).evaluate({})


def test_a_repetition_ends_after_an_empty_match():
    assert compile("(a*?)*").find("aa") == compile("(|a)+").find("aa") == (0, 0)


def test_nested_repetitions_do_not_double_the_program():
    assert compile("(" * 16 + "a" + ")+" * 16).matches("a")


def test_a_named_group_also_has_a_number():
    found = LimitedMatcher().search("/(?<version>v1)(?P<slash>/)(?<=/)(.*)", "/v1/cart")
    assert [found.group(number) for number in (1, 2, 3)] == ["v1", "/", "cart"]


def test_too_many_stacked_repetitions_are_an_invalid_pattern():
    with pytest.raises(PatternError, match="expression nests too deeply"):
        LimitedMatcher().compile("a" + "*" * 5000)


def test_a_group_in_a_lookahead_captures_its_text() -> None:
    assert LimitedMatcher().contains(r"(?=(a+))\1b", "aab")
    assert not LimitedMatcher().contains(r"(?=(a+))\1a", "aab")
