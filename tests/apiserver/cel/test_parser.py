"""The parser compared with Google's C++ CEL, which has the same grammar and parser generator as cel-go."""

import sys

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubesim.apiserver.cel.errors import CompileError
from kubesim.apiserver.cel.parser import CODE_POINTS_MAX, DEPTH_MAX, parse
from kubesim.apiserver.cel.tree import Call, Constant, Struct

HAS_ORACLE = sys.version_info < (3, 15)
needs_oracle = pytest.mark.skipif(not HAS_ORACLE, reason="cel-expr-python has no wheels for this Python")
if HAS_ORACLE:
    from tests.apiserver.cel import oracle

NAMES = st.sampled_from(("a", "b", "self", "for_all", "_x1"))
LITERALS = st.sampled_from(
    ("0", "42", "-7", "0x1F", "3u", "1.5", "-2e3", ".5", "true", "null", "'it\\'s'", '"\\u00e9\\n"', "r'\\d+'",
     "'''a\n'b'''", "b'\\xff\\101'", "'é'", "-9223372036854775808")
)  # fmt: skip
OPERATORS = ("||", "&&", "<", "<=", "==", "!=", "in", "+", "-", "*", "/", "%", "\n + ")


def _grown(inner):
    def form(template, *parts):
        return st.tuples(*parts).map(lambda values: template.format(*values))

    macros = st.sampled_from(("all", "exists", "exists_one", "map", "filter", "optMap", "optFlatMap"))
    return st.one_of(
        form("{} {} {}", inner, st.sampled_from(OPERATORS), inner),
        form("{} || {} && {} || {}", inner, inner, inner, inner),
        form("({})", inner),
        form("{} ? ({}) : {}", inner, inner, inner),
        form("{}({})", st.sampled_from(("!", "!!", "-", "--", "")), inner),
        form("a.{}({}, {})", NAMES, inner, inner),
        form("({}).{}(x, {})", inner, macros, inner),
        form("a.map(x, {}, {})", inner, inner),
        form("({}).{}[{}].?b", inner, NAMES, inner),
        form("size({}) // why\n", inner),
        form("has(a.{})", NAMES),
        form("[{}, ?{},]", inner, inner),
        form("{{{}: {}, ?'k': {}}}", inner, inner, inner),
        form(".a.B{{c: {}, ?`d-e`: {}}}", inner, inner),
    )


def _comparable(node):
    """Without what the C++ form does not tell: where a message and the name after `.?` stand."""
    if isinstance(node, Struct) and node.name:
        node = node._replace(at=None)
    if isinstance(node, Call) and node.function == "_?._":
        operand, name = node.arguments
        return node._replace(arguments=(_comparable(operand), name._replace(at=None)))
    if isinstance(node, Constant):
        return (*node, type(node.value))
    if isinstance(node, tuple):
        return tuple(map(_comparable, node))
    return node


@needs_oracle
@settings(max_examples=300, deadline=None)
@given(st.recursive(st.one_of(NAMES, LITERALS), _grown, max_leaves=12))
def test_any_expression_has_the_tree_that_googles_parser_gives_it(text):
    assert _comparable(parse(text)[0]) == _comparable(oracle.parse(text))


BROKEN = (
    "", " ", "object. ", "a b", "a b c", "a +", "a + + b", "a ++ + b", "(a", "a)", "(a))", "()", "[1,2", "[1,,2]",
    "[", "{1:2", "{1}", "{a:}", "a ? b", "a ? b :", "a ? : c", "a ?? b", "a?b:c:d", "a.b(", "a.b(1", "f(1,)", "f(,1)",
    "f(1 2)", "f(a; b)", "a[", "a[1", "a[]", "'abc", "a.b['c]", "a == ", "== a", "a = b", "a === b", "a & b", "a &&",
    "a && || b", "!", "-", "--", "- - !a", "a. = ]", "-!a", "1a", "1.2.3", "a..b", "a.1", "@a", "a # b", "a.in", "in",
    "a in", "true()", "Object{", "Object{a", "Object{a:1", "Object{a:1,,}", "Object{1:2}", "a.all(x, )",
    "a.exists(x x > 1)", "x.filter(y, y >)", "0x", "'\\q'", "'\\u12'", "'\n'", "`a`", "a.b.", "a.b.(c)", "a and b",
    "not a", "1 <> 2", "a; b", "a, b", "a+é", "a é b", "a\n  b", "'a' 'b'", "self.x matches 'a'", "a {b}", "a.?b()",
    "\ta b", "[a b, c)",
)  # fmt: skip


@needs_oracle
@pytest.mark.parametrize("text", BROKEN)
def test_a_syntax_error_has_the_same_message_as_in_kubernetes(text):
    with pytest.raises(CompileError) as refusal:
        parse(text)
    with pytest.raises(ValueError) as told:
        oracle.parse(text)
    assert refusal.value.text == str(told.value)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("a.all(1, true)", "1:7: argument must be a simple name"),
        ("a.map(b.c, true)", "1:8: argument is not an identifier"),
        ("a.all(__result__, true)", "1:7: iteration variable overwrites accumulator variable"),
        ("has(a)", "1:5: invalid argument to has() macro"),
        ("a + for", "1:5: reserved identifier: for"),
        ("9223372036854775808", "1:1: invalid int literal"),
        ("9" * 5000, "1:1: invalid int literal"),
        ("18446744073709551616u", "1:1: invalid uint literal"),
        ("1e999", "1:1: invalid double literal"),
        (r"'\ud800'", "1:1: invalid unicode code point"),
        (r"b'\u00e9'", "1:1: unable to unescape string"),
        ("!-a", "1:3: Syntax error: no viable alternative at input '-a'"),
        ("a.true", "1:3: Syntax error: mismatched input 'true' expecting IDENTIFIER"),
    ],
)
def test_the_cel_go_message_wins_where_it_differs_from_the_cpp_one(text, message):
    """Kubernetes uses cel-go."""
    with pytest.raises(CompileError) as refusal:
        parse(text)
    assert refusal.value.text.startswith(f"ERROR: <input>:{message}\n")


@pytest.mark.parametrize(
    "text", ["(" * 300 + "a" + ")" * 300, "a" + ".b" * 300, "1" + " + 1" * 300, "[" * 50_000, "a ? b : " * 300 + "c"]
)
def test_expression_depth_is_limited(text):
    with pytest.raises(CompileError) as refusal:
        parse(text)
    assert refusal.value.text == f"ERROR: <input>:-1:0: expression recursion limit exceeded: {DEPTH_MAX}"


def test_expression_length_is_limited():
    with pytest.raises(CompileError) as refusal:
        parse("a" * (CODE_POINTS_MAX + 1))
    assert "expression code point size exceeds limit: size: 100001, limit 100000" in refusal.value.text


def test_error_recovery_stops_after_30_attempts():
    with pytest.raises(CompileError) as refusal:
        parse(") + " * 10_000)
    assert "error recovery attempt limit exceeded: 30" in refusal.value.text


def test_a_long_chain_of_conditions_becomes_a_balanced_tree():
    def depth(node):
        return 1 + max(map(depth, node.arguments)) if isinstance(node, Call) else 0

    assert depth(parse(" && ".join(["a"] * 1000))[0]) == 10
