"""OpenAPI v2: one JSON document for all group versions, converted from the v3 documents.

Upstream: k8s.io/kube-openapi/pkg/handler.
"""

from collections.abc import Iterable
from typing import Any

from kubesim import KUBERNETES_VERSION
from kubesim.api import json_codec
from kubesim.api.schema.definitions import INT_OR_STRING, QUANTITY
from kubesim.api.stored import Object
from kubesim.apiserver.crd.structural import PRESERVE

PRODUCED = ["application/json", "application/yaml", "application/vnd.kubernetes.protobuf"]
BUILT_IN = ("io.k8s.api.", "io.k8s.apimachinery.", "io.k8s.apiextensions-apiserver.", "io.k8s.kube-aggregator.")
GVK = "x-kubernetes-group-version-kind"
METHODS_V2 = ("get", "put", "post", "patch", "delete")
OLD_REFERENCE = b'"#/components/schemas/'
NEW_REFERENCE = b'"#/definitions/'
# OpenAPI v2 has no oneOf, so these types are declared as strings.
STRING_OR_NUMBER_V2: dict[str, Object] = {
    QUANTITY: {"type": "string"},
    INT_OR_STRING: {"type": "string", "format": "int-or-string"},
}
BEARER = {"description": "Bearer Token authentication", "type": "apiKey", "name": "authorization", "in": "header"}


def version_2_json(documents: Iterable[bytes]) -> bytes:
    """Merges v3 documents into one v2 document."""
    paths: Object = {}
    schemas: Object = {}
    for text in documents:
        document = json_codec.loads(text.replace(OLD_REFERENCE, NEW_REFERENCE))
        schemas.update(document["components"]["schemas"])
        paths.update((path, _path(operations)) for path, operations in document["paths"].items())
    return json_codec.dumps(
        {
            "swagger": "2.0",
            "info": {"title": "Kubernetes", "version": KUBERNETES_VERSION},
            "paths": dict(sorted(paths.items())),
            "definitions": definitions_v2(schemas),
            "securityDefinitions": {"BearerToken": BEARER},
            "security": [{"BearerToken": []}],
        }
    )


def definitions_v2(schemas: Object) -> Object:
    """Converts v3 schemas to v2 definitions, sorted by name."""
    definitions: Object = json_codec.loads(json_codec.dumps(schemas).replace(OLD_REFERENCE, NEW_REFERENCE))
    for name, definition in STRING_OR_NUMBER_V2.items():
        if name in definitions:
            definitions[name] = {**{k: v for k, v in definitions[name].items() if k == "description"}, **definition}
    for name, definition in definitions.items():
        if not name.startswith(BUILT_IN):
            definitions[name] = custom_schema_v2(definition)
        else:
            for field in definition.get("properties", {}).values():
                field.pop("default", None)
    return dict(sorted(definitions.items()))


def custom_schema_v2(definition: Object) -> Object:
    """Converts a CRD schema to v2. One that preserves unknown fields loses its properties, or clients reject them."""
    if definition.get(PRESERVE):
        return {"type": "object", **{name: definition[name] for name in (GVK,) if name in definition}}
    return _simplify(definition)


def _simplify(schema: Object) -> Object:
    """Removes the parts of a schema that v2 clients would misinterpret."""
    result = {name: value for name, value in schema.items() if name not in ("oneOf", "anyOf", "not", "nullable")}
    if "$ref" not in str(schema.get("allOf")):
        result.pop("allOf", None)
    is_open = schema.get(PRESERVE) and schema.get("type") in ("object", "array")
    if schema.get("nullable") or is_open:
        return {name: value for name, value in result.items() if name not in ("type", "items", "properties")}
    if properties := schema.get("properties"):
        result["properties"] = {name: _simplify(each) for name, each in properties.items()}
        required = [name for name in schema.get("required") or () if not (properties.get(name) or {}).get("nullable")]
        if "required" in result:
            result["required"] = required
    for name in ("items", "additionalProperties"):
        if isinstance(schema.get(name), dict):
            result[name] = _simplify(schema[name])
    return result


def _path(operations: Object) -> Object:
    result: Object = {method: _operation(operations[method]) for method in METHODS_V2 if method in operations}
    if parameters := operations.get("parameters"):
        result["parameters"] = [_parameter(parameter) for parameter in parameters]
    return result


def _operation(operation: Object) -> Object:
    parameters = [_parameter(parameter) for parameter in operation.get("parameters") or ()]
    consumed = ["*/*"]
    if body := operation.get("requestBody"):
        content = body["content"]
        schema = next(iter(content.values()))["schema"]
        required = {"required": True} if body.get("required") else {}
        parameters.insert(0, {"name": "body", "in": "body", **required, "schema": schema})
        consumed = list(content) if len(content) > 1 else consumed
    result = {
        name: value for name, value in operation.items() if name not in ("parameters", "requestBody", "responses")
    }
    result |= {"consumes": consumed, "produces": PRODUCED, "schemes": ["https"]}
    if parameters:
        result["parameters"] = parameters
    return {**result, "responses": {code: _response(response) for code, response in operation["responses"].items()}}


def _parameter(parameter: Object) -> Object:
    return {**{name: value for name, value in parameter.items() if name != "schema"}, **parameter.get("schema", {})}


def _response(response: Object) -> Object:
    content: dict[str, Any] = response.get("content") or {}
    result: Object = {"description": response["description"]}
    for form in content.values():
        result["schema"] = form["schema"]
    return result
