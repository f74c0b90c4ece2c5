"""Validation of CustomResourceDefinitions."""

from base64 import b64encode
from collections.abc import Callable
from typing import Any

import pytest

from kubesim.api.resources import CUSTOM_RESOURCE_DEFINITIONS
from kubesim.api.stored import Object
from kubesim.apiserver.crd.definition_rules import validate_definition, validate_definition_update
from kubesim.apiserver.crd.schema_rules import validate_schema
from kubesim.apiserver.kinds.apiextensions import DefinitionStrategy, _record_storage_version, default_definition

SCHEMA = "spec.validation.openAPIV3Schema"


def complete(obj: Object) -> Object:
    """As it is when it is validated."""
    obj = dict(default_definition(obj))
    obj["status"] = {}
    _record_storage_version(obj)
    return obj


def version(obj: Object) -> Object:
    """Its one version."""
    found: Object = obj["spec"]["versions"][0]
    return found


def spec_schema(obj: Object) -> Object:
    """The schema of its spec."""
    found: Object = version(obj)["schema"]["openAPIV3Schema"]["properties"]["spec"]
    return found


CASES: list[tuple[Callable[[Object], Any], str]] = [
    (lambda obj: obj["metadata"].update(name="x.example.com"),
     'metadata.name: Invalid value: "x.example.com": must be spec.names.plural+"."+spec.group'),
    (lambda obj: obj["spec"].update(scope="Galaxy"),
     'spec.scope: Unsupported value: "Galaxy": supported values: "Cluster", "Namespaced"'),
    (lambda obj: version(obj).pop("schema"), "spec.versions[0].schema.openAPIV3Schema: Required value"),
    (lambda obj: version(obj).update(deprecationWarning="x"),
     'spec.versions[0].deprecationWarning: Invalid value: "x": can only be set for deprecated versions'),
    (lambda obj: version(obj)["subresources"]["scale"].update(specReplicasPath=".status.x"),
     'spec.subresources.scale.specReplicasPath: Invalid value: ".status.x": should be a json path under .spec'),
    (lambda obj: version(obj).update(additionalPrinterColumns=[{"name": "A", "type": "text", "jsonPath": ".a"}]),
     'spec.additionalPrinterColumns[0].type: Invalid value: "text": must be one of boolean,date,integer,number,string'),
    (lambda obj: version(obj).update(selectableFields=[{"jsonPath": ".spec"}]),
     'spec.selectableFields[0].jsonPath: Invalid value: ".spec": must point to a field of type string, boolean or '
     "integer. Enum string fields and strings with formats are allowed."),
    (lambda obj: spec_schema(obj).pop("type"),
     f"{SCHEMA}.properties[spec].type: Required value: must not be empty for specified object fields"),
    (lambda obj: spec_schema(obj)["properties"].update(list={"type": "array"}),
     f"{SCHEMA}.properties[spec].properties[list].items: Required value: must be specified"),
    (lambda obj: spec_schema(obj).update(anyOf=[{"type": "object"}]),
     f"{SCHEMA}.properties[spec].anyOf[0].type: Forbidden: must be empty to be structural"),
    (lambda obj: spec_schema(obj)["properties"]["size"].update(default="x"),
     f'{SCHEMA}.properties[spec].properties[size].default: Invalid value: "string":  in body must be of type integer: '
     '"string"'),
    (lambda obj: spec_schema(obj)["properties"].update(l={
        "type": "array", "x-kubernetes-list-type": "map", "items": {"type": "object"}}),
     f"{SCHEMA}.properties[spec].properties[l].x-kubernetes-list-map-keys: Required value: must not be empty if "
     "x-kubernetes-list-type is map"),
    (lambda obj: spec_schema(obj).update(uniqueItems=True),
     f"{SCHEMA}.properties[spec].uniqueItems: Forbidden: uniqueItems cannot be set to true since the runtime "
     "complexity becomes quadratic"),
    (lambda obj: spec_schema(obj).update({"x-kubernetes-validations": [{"rule": " "}]}),
     f"{SCHEMA}.properties[spec].x-kubernetes-validations[0].rule: Required value: rule is not specified"),
    (lambda obj: obj["spec"].update(conversion={"strategy": "Webhook"}),
     "spec.conversion.webhookClientConfig: Required value: required when strategy is set to Webhook"),
    (lambda obj: obj["spec"].update(conversion={"strategy": "Webhook"}, preserveUnknownFields=True),
     'spec.conversion.strategy: Invalid value: "Webhook": must be None if spec.preserveUnknownFields is true'),
    (lambda obj: (spec_schema(obj).update(default={}), obj["spec"].update(preserveUnknownFields=True)),
     "spec.preserveUnknownFields: Invalid value: true: must be false in order to use defaults in the schema"),
    (lambda obj: obj["metadata"].update(generateName="x"),
     'metadata.generateName: Invalid value: "x": must be spec.names.plural+"."+spec.group'),
]  # fmt: skip


@pytest.mark.parametrize(("change", "complaint"), CASES)
def test_an_invalid_crd_is_rejected_with_the_upstream_message(
    change: Callable[[Object], Any], complaint: str, definitions: Any
) -> None:
    """Errors in what all versions share have a top-level path, as in the API server's internal type."""
    obj = definitions.make(spec={"type": "object", "properties": {"size": {"type": "integer"}}})
    change(obj)
    assert complaint in [str(problem) for problem in validate_definition(complete(obj))]


def test_a_valid_crd_is_accepted(definitions: Any) -> None:
    assert validate_definition(complete(definitions.make())) == []


def test_exactly_one_version_is_stored(definitions: Any) -> None:
    """The error prints the versions as the API server's Go type does."""
    obj = definitions.make(storage=False)
    first, second = map(str, validate_definition(complete(obj)))
    assert first == (
        'spec.versions: Invalid value: [{"Name":"v1","Served":true,"Storage":false,"Deprecated":false,'
        '"DeprecationWarning":null,"Schema":null,"Subresources":null,"AdditionalPrinterColumns":null,'
        '"SelectableFields":null}]: must have exactly one version marked as storage version'
    )
    assert second == "status.storedVersions: Invalid value: null: must have at least one stored version"


def test_names_and_scope_are_immutable_once_a_crd_is_established(definitions: Any) -> None:
    old = complete(definitions.make())
    new = complete(definitions.make())
    new["spec"] = {**new["spec"], "scope": "Cluster"}
    problems = validate_definition_update(new, old, established=True)
    assert [str(problem) for problem in problems] == ['spec.scope: Invalid value: "Cluster": field is immutable']


def test_a_protected_group_needs_the_api_approved_annotation(definitions: Any) -> None:
    obj = definitions.make()
    obj["spec"]["group"] = "x.k8s.io"
    obj["metadata"]["name"] = "vases.x.k8s.io"
    (problem,) = validate_definition(complete(obj))
    assert str(problem).startswith("metadata.annotations[api-approved.kubernetes.io]: Required value: protected groups")
    obj["metadata"]["annotations"] = {"api-approved.kubernetes.io": "unapproved, an experiment"}
    assert validate_definition(complete(obj)) == []


@pytest.mark.parametrize(
    ("field", "message"),
    [
        ({"type": "string", "additionalItems": False}, "additionalItems is not supported"),
        ({"type": "string", "$ref": ""}, "$ref is not supported"),
        ({"$schema": "draft-04"}, "'schema' is not supported"),
        ({"items": [{"type": "string"}]}, "items must be a schema object and not an array"),
        ({"type": "string", "maxLength": 1, "default": "ab"}, "may not be more than 1 byte"),
    ],
)
def test_an_invalid_field_schema_has_one_error(field: Object, message: str) -> None:
    (problem,) = validate_schema({"type": "object", "properties": {"field": field}}, "s", has_status=False)
    assert str(problem).endswith(message)


def test_the_status_subresource_also_forbids_root_keywords_that_are_zero() -> None:
    schema = {"type": "object", "minProperties": 0}
    assert validate_schema(schema, "s", has_status=True)
    assert not validate_schema(schema, "s", has_status=False)
    assert not validate_schema({"type": "object", "nullable": False}, "s", has_status=True)


@pytest.mark.parametrize("is_embedded", [True, False])
def test_a_default_in_embedded_metadata_can_have_unspecified_fields(is_embedded: bool) -> None:
    metadata = {"type": "object", "default": {"labels": {"app": "web"}}}
    template = {"type": "object", "x-kubernetes-embedded-resource": is_embedded, "properties": {"metadata": metadata}}
    problems = validate_schema({"type": "object", "properties": {"template": template}}, "s", has_status=False)
    assert (problems == []) is is_embedded


def test_an_established_crd_cannot_get_an_invalid_ca_bundle(definitions: Any) -> None:
    def with_bundle(pem: bytes) -> Object:
        obj = definitions.make()
        config = {"service": {"name": "webhook", "namespace": "default"}, "caBundle": b64encode(pem).decode()}
        webhook = {"clientConfig": config, "conversionReviewVersions": ["v1"]}
        obj["spec"]["conversion"] = {"strategy": "Webhook", "webhook": webhook}
        return complete(obj)

    injected = with_bundle(b"-----BEGIN CERTIFICATE-----\nYWJj\n-----END CERTIFICATE-----\n")
    placeholder = with_bundle(b"\n")
    (problem,) = validate_definition_update(placeholder, injected, established=True)
    assert str(problem) == (
        'spec.conversion.webhookClientConfig.caBundle: Invalid value: "Cg==": '
        "unable to load root certificates: unable to parse bytes as PEM block"
    )
    assert not validate_definition_update(placeholder, injected, established=False)
    assert not validate_definition_update(placeholder, placeholder, established=True)
    assert not validate_definition_update(injected, with_bundle(b""), established=True)


def test_a_set_of_objects_gets_a_warning_when_it_is_added() -> None:
    def with_set_of(type_: str) -> Object:
        members = {"type": "array", "x-kubernetes-list-type": "set", "items": {"type": type_}}
        return {"spec": {"versions": [{"schema": {"openAPIV3Schema": {"properties": {"members": members}}}}]}}

    strategy = DefinitionStrategy(CUSTOM_RESOURCE_DEFINITIONS)
    assert strategy.warnings_on_create(with_set_of("string")) == []
    assert strategy.warnings_on_update(with_set_of("object"), with_set_of("string")) == [
        'x-kubernetes-list-type: set for items of type "object" is not supported by server-side apply or CEL '
        "validation rules"
    ]
    assert strategy.warnings_on_update(with_set_of("object"), with_set_of("object")) == []
