"""CEL expressions: their values, type-checking errors and runtime errors."""

import gzip
import json
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from kubesim.api.resources import VALIDATING_POLICIES
from kubesim.apiserver.admission.apply_configuration import STRUCTS
from kubesim.apiserver.admission.policy_expressions import Compiler
from kubesim.apiserver.cel import (
    DYN,
    INT,
    STRING,
    Budget,
    CompileError,
    CostExceededError,
    EvaluationError,
    Type,
    compile,  # noqa: A004
    list_of,
    object_type,
    optional_of,
    schema_type,
)
from kubesim.apiserver.cel.functions.authorization import AUTHORIZER, authorizer
from kubesim.apiserver.cel.functions.formatting import format_text
from kubesim.apiserver.cel.values import Optional
from kubesim.apiserver.crd.cel_cost import EXPRESSION_COST_MAX, expression_cost
from kubesim.apiserver.crd.cel_validation import compile_rules
from kubesim.apiserver.kinds.admissionregistration.admission_policy import ValidatingPolicyStrategy
from tests.rows import assert_for_each

OBJECT = {"spec": {"replicas": 3, "name": "web", "ratio": 1.5}, "ports": [80, 443], "labels": {"a": "b"}}
TYPED = object_type("selfType", {"size": INT, "name": STRING, "tags": list_of(STRING)})
VARIABLES = {"object": DYN, "self": TYPED}


def value(expression: str) -> Any:
    return compile(expression, VARIABLES).evaluate({"object": OBJECT, "self": {"size": 3, "tags": ["x", "y"]}})


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        ("object.spec.replicas <= 5 && self.size == 3", True),
        ("object.ports.all(p, p > 79) && !object.ports.exists(p, p > 1000)", True),
        ("object.ports.map(p, p + 1)", [81, 444]),
        ("object.ports.filter(p, p == 80)", [80]),
        ("object.ports.exists(i, p, i == 1 && p == 443)", True),
        ("object.labels.transformMap(k, v, v + k)", {"a": "ba"}),
        ("has(object.spec.nothing)", False),
        ("object.?spec.?nothing.orValue(7)", 7),
        ("object[?'ports'][5].orValue(7)", 7),  # An index after an optional one is optional too.
        ("'%d of %s'.format([self.size, self.tags[0]])", "3 of x"),
        ("object.spec.nothing == 1 || true", True),  # One side decides although the other fails.
        ("[object.spec.ratio, object.spec.ratio].sum()", 3.0),
        ("dyn([1u]).sum() == 1u && [duration('1s')].sum() == duration('1s')", True),
        ("object.ports.sortBy(p, -p)", [443, 80]),
        ("[object.ports.first(), [].first(), object.ports.last()].unwrapOpt()", [80, 443]),
        ("sign(quantity('-1Gi'))", -1),
        ("[1, 2, 3].sum() + [4, 5].max()", 11),
        ("quantity('1Gi').isGreaterThan(quantity('1000Mi'))", True),
        ("cidr('10.0.0.0/8').containsIP(ip('10.1.2.3'))", True),
        ("url('https://example.com:8080/a').getPort()", "8080"),
        ("semver('1.2.3-rc.1').isLessThan(semver('1.2.3'))", True),
        ("format.dns1123Label().validate('Bad').hasValue()", True),
        ("'a-b'.split('-').join('+').upperAscii()", "A+B"),
        ("'%s has %d'.format([object.spec.name, object.spec.replicas])", "web has 3"),
        ("'v12'.find('[0-9]+')", "12"),
        ("sets.intersects([1, 2], [2, 3])", True),
        ("duration('90s') > duration('1m')", True),
        ("-7 / 2", -3),
        ("-7 % 2", -1),
        ("1 == dyn(1.0)", True),
        ("type(true) == type(1)", False),
    ],
)
def test_an_expression_evaluates_to_the_expected_value(expression: str, expected: Any) -> None:
    assert value(expression) == expected


@pytest.mark.parametrize(
    ("expression", "text"),
    [
        ("self.nosuch > 1", "ERROR: <input>:1:5: undefined field 'nosuch'\n | self.nosuch > 1\n | ....^"),
        ("nosuch", "ERROR: <input>:1:1: undeclared reference to 'nosuch' (in container '')\n | nosuch\n | ^"),
        (
            "self.size.x",
            "ERROR: <input>:1:10: type 'int' does not support field selection\n | self.size.x\n | .........^",
        ),
        (
            "self.size + 'a'",
            "ERROR: <input>:1:11: found no matching overload for '_+_' applied to '(int, string)'\n"
            " | self.size + 'a'\n | ..........^",
        ),
        ("'a'.matches('[')", "ERROR: <input>:1:13: invalid matches argument\n | 'a'.matches('[')\n | ............^"),
    ],
)
def test_type_errors_are_rejected_at_compile_time(expression: str, text: str) -> None:
    with pytest.raises(CompileError) as refusal:
        compile(expression, VARIABLES)
    assert refusal.value.text == text


def test_syntax_errors_have_the_cel_go_messages() -> None:
    with pytest.raises(CompileError) as refusal:
        compile("object. ", VARIABLES)
    assert refusal.value.text.startswith("ERROR: <input>:1:9: Syntax error: ")


@pytest.mark.parametrize(
    ("expression", "text"),
    [
        ("object.spec.nothing == 1", "no such key: nothing"),
        ("object.ports[5]", "index out of bounds: 5"),
        ("1 / (object.spec.replicas - 3)", "division by zero"),
        ("object.spec.name > 3", "no such overload"),
        ("9223372036854775807 + object.spec.replicas", "integer overflow"),
        ("quantity(object.spec.name)", "unable to parse quantity's suffix"),
    ],
)
def test_runtime_errors_are_reported(expression: str, text: str) -> None:
    if "quantity" in expression:
        text = "quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'"
    with pytest.raises(EvaluationError) as failure:
        value(expression)
    assert failure.value.text == text


def test_the_cost_limit_stops_an_expensive_expression() -> None:
    """The expression itself cannot absorb the cost limit error."""
    program = compile("object.all(a, object.all(b, object.all(c, a + b + c >= 0))) || true", VARIABLES)
    with pytest.raises(CostExceededError):
        program.evaluate({"object": list(range(1000))}, Budget(10_000))


def test_schemas_become_types() -> None:
    schema = {
        "type": "object",
        "properties": {"until": {"type": "string", "format": "date-time"}, "x-y": {"type": "integer"}},
    }
    variables = {"self": schema_type(schema)}
    program = compile("self.until > timestamp('2020-01-01T00:00:00Z') && self.x__dash__y == 1", variables)
    assert program.evaluate({"self": {"until": "2021-01-01T00:00:00Z", "x-y": 1}}) is True
    with pytest.raises(CompileError):
        compile("self.untill", variables)


def test_cel_works_without_the_cel_expr_python_package() -> None:
    code = "import sys; sys.modules['cel_expr_python'] = None\n"
    code += "from kubesim.apiserver.cel import compile\nprint(compile('[1, 2].all(x, x > 0)', {}).evaluate({}))"
    printed = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stdout
    assert printed.strip() == "True"


def test_an_optional_old_value_is_converted_by_its_schema() -> None:
    type_ = schema_type({"type": "string", "format": "duration"})
    program = compile("oldSelf.value() < self", {"self": type_, "oldSelf": optional_of(type_)})
    assert program.evaluate({"self": "2m", "oldSelf": Optional(True, "90s")}) is True


def test_a_stored_expression_that_an_earlier_release_accepted_still_runs() -> None:
    schema = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    rules = compile_rules({**schema, "x-kubernetes-validations": [{"rule": "self.size > 1"}]})
    assert not rules.validate({"size": 2}, None).errors
    assert rules.validate({"size": 1}, None).errors
    program = Compiler(has_params=False).compile_or_error("'web' in [object.spec.name, 'db']")
    assert program.evaluate({"object": OBJECT}) is True


def test_a_stored_policy_can_be_updated_while_its_spec_stays() -> None:
    def errors(name: str) -> str:
        old, new = (
            {"metadata": {}, "spec": {"validations": [{"expression": f"'a' in [object.kind, '{each}']"}]}}
            for each in ("b", name)
        )
        return "".join(map(str, ValidatingPolicyStrategy(VALIDATING_POLICIES).validate_update(new, old)))

    assert not errors("b")
    assert "expected type 'dyn'" in errors("c")


def test_the_field_names_of_an_object_literal_are_not_unescaped() -> None:
    assert compile("Object{a__dash__b: 1}", {}, STRUCTS).evaluate({}) == {"a__dash__b": 1}


@pytest.fixture(scope="module")
def recorded() -> dict[str, Any]:
    return json.loads(gzip.decompress((Path(__file__).parents[2] / "golden/cel.json.gz").read_bytes()))


def outcome(expression: str, variables: dict[str, Type], bindings: dict[str, Any]) -> dict[str, str]:
    try:
        program = compile(expression, variables)
    except CompileError as error:
        return {"rejected": f"compilation failed: {error.text}"}
    type_ = program.result_type
    found = {"type": str(type_) if type_.params else type_.runtime_name}
    try:
        return {**found, "value": format_text("%s", [program.evaluate(bindings)])}
    except EvaluationError as error:
        return {**found, "error": error.text}


@pytest.mark.parametrize("use", ["policy", "rule"])
def test_expressions_have_the_values_and_errors_of_a_real_api_server(recorded: dict[str, Any], use: str) -> None:
    variables = {
        "object": DYN,
        "oldObject": DYN,
        "authorizer": Type(AUTHORIZER),
        "self": schema_type(recorded["schema"]),
    }
    bindings = {
        "object": {"spec": recorded["spec"]},
        "oldObject": None,
        "authorizer": authorizer(lambda _check: (True, "")),
        "self": recorded["spec"],
    }

    def check(row: dict[str, Any]) -> None:
        found = outcome(row["expression"], variables, bindings)
        is_same = row["outcome"].items() <= found.items()
        assert is_same != row.get("differs", False), found

    assert_for_each(recorded[use], check)


def test_estimated_costs_equal_those_of_a_real_api_server(recorded: dict[str, Any]) -> None:
    variables = {"self": schema_type(recorded["schema"])}

    def check(expression: str) -> None:
        cost = expression_cost(compile(expression, variables), recorded["schema"], is_root=False)
        assert (cost if cost <= EXPRESSION_COST_MAX else None) == recorded["cost"][expression]

    assert_for_each(recorded["cost"], check)
