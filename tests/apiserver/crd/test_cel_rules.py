"""Validation rules of custom resources: ratcheting, error paths and cost limits."""

import asyncio
from typing import Any

import pytest

from kubesim.api.errors import ApiError, InvalidError
from kubesim.api.resources import CUSTOM_RESOURCE_DEFINITIONS
from kubesim.api.stored import Object
from kubesim.api.wire import MERGE_PATCH
from kubesim.apiserver.cel import compile as compile_cel
from kubesim.apiserver.cel import program, schema_type
from kubesim.apiserver.crd import cel_validation
from kubesim.apiserver.crd.cel_cost import expression_cost
from kubesim.apiserver.crd.cel_rules import valid_field_path
from kubesim.apiserver.crd.definition_rules import validate_definition_update
from kubesim.apiserver.crd.schema_rules import validate_schema
from kubesim.sim import Simulation

INTEGER = {"type": "integer"}
STRING = {"type": "string"}


def with_rules(schema: Object, *rules: str) -> Object:
    return {**schema, "x-kubernetes-validations": [{"rule": rule} for rule in rules]}


def struct(**properties: Object) -> Object:
    return {"type": "object", "properties": properties}


def array(items: Object, **keywords: Any) -> Object:
    return {"type": "array", "items": items, **keywords}


def violations(schema: Object, obj: Object, old: Object | None = None) -> tuple[list[str], list[str]]:
    rules = cel_validation.compile_rules(schema)
    assert rules is not None
    found = rules.validate(obj, old)
    return [str(each) for each in found.errors], [each.field for each in found.ratcheted]


def test_only_changed_values_must_satisfy_a_rule() -> None:
    positive = with_rules(INTEGER, "self > 0")
    schema = struct(map={"type": "object", "additionalProperties": positive}, list=array(positive))
    old = {"map": {"a": 0, "b": 1}, "list": [0]}
    errors, ratcheted = violations(schema, {**old, "map": {"a": 0, "b": 0}}, old)
    assert errors == ["map[b]: Invalid value: 0: failed rule: self > 0"]
    assert ratcheted == ["map[a]", "list[0]"]
    errors, _ = violations(schema, {**old, "list": [0, 1]}, old)  # The items of an atomic list cannot be paired.
    assert errors == ["list[0]: Invalid value: 0: failed rule: self > 0"]


def test_transition_rules_and_evaluation_errors_are_not_ratcheted() -> None:
    schema = struct(spec=with_rules(struct(size=INTEGER), "self != oldSelf", "self.size > 0"))
    assert violations(schema, {"spec": {}}, {"spec": {}})[0] == [
        "spec: Invalid value: failed rule: self != oldSelf",
        'spec: Invalid value: "object": no such key: size evaluating rule: self.size > 0',
    ]


def test_a_rule_with_optional_old_self_also_runs_on_create() -> None:
    rule = {"rule": "oldSelf.hasValue() || self == 1", "optionalOldSelf": True, "message": "must start at 1"}
    schema = struct(step={**INTEGER, "x-kubernetes-validations": [rule]})
    assert violations(schema, {"step": 2})[0] == ["step: Invalid value: 2: must start at 1"]
    assert violations(schema, {"step": 2}, {"step": 1})[0] == []


async def test_a_ratcheted_violation_is_a_warning(sim: Simulation, boot: Any, definitions: Any) -> None:
    async with boot(sim) as api:
        row = await definitions.define(api)
        await api.create(row, definitions.vase())
        stricter = definitions.make(spec=struct(size=with_rules(INTEGER, "self > 5"), color=STRING))
        await api.patch(CUSTOM_RESOURCE_DEFINITIONS, "vases.example.com", {"spec": stricter["spec"]})
        await asyncio.sleep(0.01)
        response = await api.call("patch", row, "one", {"spec": {"color": "blue"}}, patch_type=MERGE_PATCH)
        assert "spec.size: Invalid value: 3: failed rule: self > 5" in response.warnings
        with pytest.raises(InvalidError, match="failed rule: self > 5"):
            await api.patch(row, "one", {"spec": {"size": 4}})


@pytest.mark.parametrize(
    ("module", "limit", "message"),
    [
        (program, "COST_MAX", "no further validation rules will be run due to call cost exceeds limit for rule"),
        (cel_validation, "OBJECT_COST_MAX", "validation failed due to running out of cost budget"),
    ],
)
def test_no_rule_runs_after_a_runtime_cost_limit(
    monkeypatch: pytest.MonkeyPatch, module: Any, limit: str, message: str
) -> None:
    monkeypatch.setattr(module, limit, 1000)
    schema = struct(list=with_rules(array(INTEGER), "self.all(a, self.all(b, a == b))", "false"))
    [error], _ = violations(schema, {"list": [1] * 20})
    assert message in error


SIZED = struct(
    count=INTEGER,
    name={**STRING, "maxLength": 100},
    text=STRING,
    tags=array({**STRING, "maxLength": 50}, maxItems=12),
    labels={"type": "object", "maxProperties": 7, "additionalProperties": {**STRING, "maxLength": 40}},
)


@pytest.mark.parametrize(
    ("rule", "cost"),
    [
        ("has(self.count) && self.count > 0", 4),
        ("self.text == self.name", 4 + 40),  # The shorter string counts, with four bytes for each character.
        ("self.name.matches('^[a-z]+$')", 2 + 41 * 2),
        ("self.text.lowerAscii() == ''", 2 + 314_573),
        ("self.name in self.tags", 4 + 12),
        ("self.tags.all(tag, tag == self.name)", 3 + 12 * (3 + 3 + 20)),
        ("self.labels.all(key, value, value == self.name)", 3 + 7 * (3 + 3 + 16)),
        ("self.tags.map(tag, 1).size() > 0", 15 + 12 * 12),
        ("self.tags.join(', ') == self.text", 4 + 2 * 243),
        ("self.name.replace('a', 'bc') == self.text", 4 + 80 + 80),
        ("(self.count > 0 ? self.name : 'a').contains('b')", 5 + 40),
        ("sets.equivalent(self.tags, self.tags)", 5 + 2 * 12 * 12),
        ("self.tags.distinct().size() > 0", 15 + 2 * 12 * 12),
        ("dyn(self.tags).sort().size() > 0", 16 + 303),
        ("self.tags.slice(3, 1).size() > 0", 2**64 - 1),
        ("quantity('1') == dyn(self.name)", 4 + 40),
    ],
)
def test_the_estimated_cost_follows_from_the_limits_of_the_schema(rule: str, cost: int) -> None:
    assert expression_cost(compile_cel(rule, {"self": schema_type(SIZED)}), SIZED, is_root=False) == cost


def cost_errors(schema: Object) -> list[str]:
    return [str(error).partition(" (try")[0] for error in validate_schema(schema, "s", has_status=False)]


def test_a_rule_is_charged_for_every_item_that_the_schema_allows() -> None:
    item = with_rules({**STRING, "maxLength": 100}, "self.contains('a')")
    assert cost_errors(struct(list=array(item, maxItems=1000))) == []
    assert cost_errors(struct(list=array(item))) == [
        "s.properties[list].items.x-kubernetes-validations[0].rule: Forbidden: "
        "estimated rule cost exceeds budget by factor of 4.3x"
    ]


def test_the_rules_of_a_schema_have_a_total_limit() -> None:
    item = with_rules(INTEGER, *["self > 0"] * 11)
    *contributors, total = cost_errors(struct(list=array(item, maxItems=5_000_000)))
    assert len(contributors) == 4
    assert total.endswith("estimated rule cost total for entire OpenAPIv3 schema exceeds budget by factor of 1.100000x")


def test_a_stored_crd_with_an_expensive_rule_can_be_updated_while_its_schema_stays(definitions: Any) -> None:
    def errors(new: Object, old: Object) -> list[str]:
        return [str(each) for each in validate_definition_update(new, old, established=True) if "cost" in str(each)]

    expensive = definitions.make(spec=with_rules(struct(tags=array(STRING)), "self.tags.all(a, a.contains('x'))"))
    assert errors(expensive, expensive) == []
    assert errors(expensive, definitions.make())


def test_the_rules_of_an_unchanged_schema_are_not_compiled_again() -> None:
    schema = with_rules({"type": "object", "x-kubernetes-preserve-unknown-fields": True}, "self.size > 1")
    assert validate_schema(schema, "s", has_status=False)
    assert not validate_schema(schema, "s", has_status=False, is_new=False)


def test_rules_see_the_metadata_of_a_fully_declared_embedded_resource() -> None:
    def errors(**metadata: Object) -> list[str]:
        resource = struct(apiVersion=STRING, kind=STRING, metadata=struct(namespace=STRING, **metadata))
        embedded = {**resource, "x-kubernetes-embedded-resource": True}
        return cost_errors(struct(spec=with_rules(embedded, "has(self.metadata.namespace)")))

    assert errors(name=STRING, generateName=STRING) == []
    assert "undefined field 'namespace'" in errors(name=STRING)[0]


def test_an_atomic_map_can_have_transition_rules() -> None:
    atomic = {**struct(size=with_rules(INTEGER, "self == oldSelf")), "x-kubernetes-map-type": "atomic"}
    assert validate_schema(struct(spec=atomic), "s", has_status=False) == []


async def test_unknown_metadata_of_an_embedded_resource_is_pruned(sim: Simulation, boot: Any, definitions: Any) -> None:
    embedded = {"type": "object", "x-kubernetes-embedded-resource": True, "x-kubernetes-preserve-unknown-fields": True}
    obj = definitions.vase(template={"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a", "nmae": "b"}})
    async with boot(sim) as api:
        row = await definitions.define(api, definitions.make(spec=struct(size=INTEGER, template=embedded)))
        with pytest.raises(ApiError, match=r'unknown field "spec\.template\.metadata\.nmae"'):
            await api.create(row, obj, field_validation="Strict")
        assert (await api.create(row, obj)).object["spec"]["template"]["metadata"] == {"name": "a"}


@pytest.mark.parametrize("word", ["namespace", "if", "as", "while"])
def test_a_reserved_word_is_a_field_name_with_or_without_escaping(word: str) -> None:
    rules = [f"self.{word} > 0", f"self.__{word}__ > 0", f"!has(self.{word}) || self.?{word}.orValue(1) > 0"]
    schema = struct(spec=with_rules(struct(**{word: INTEGER}), *rules))
    assert violations(schema, {"spec": {word: 1}})[0] == []
    failed = violations(schema, {"spec": {word: 0}})[0]
    assert [text.partition("failed rule: ")[2] for text in failed] == rules


def test_a_converted_object_is_not_converted_again() -> None:
    compiled = compile_cel("self.a > 0", {"self": schema_type(struct(a=INTEGER))})
    value = compiled.convert("self", {"a": 1})
    assert compiled.convert("self", value) is value
    assert compiled.evaluate({"self": value}) is True


@pytest.mark.parametrize("path", [r".labels['a\.b']", ".other"])
def test_a_field_path_cannot_have_an_unknown_escape_or_property(path: str) -> None:
    schema = {"properties": {"labels": {"additionalProperties": {}}}, "additionalProperties": True}
    assert valid_field_path(".labels['a.b']", schema) == ("labels[a.b]", {})
    with pytest.raises(ValueError, match=r"expected|valid field"):
        valid_field_path(path, schema)
