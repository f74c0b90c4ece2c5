"""Encodes OpenAPI v2 definitions in protobuf, the form that client-go's discovery client requests.

Left out: paths, and validation keywords such as `maximum`, which clients do not evaluate.
Upstream: the messages of openapiv2/OpenAPIv2.proto in github.com/google/gnostic-models.
"""

from kubesim import KUBERNETES_VERSION
from kubesim.api import json_codec
from kubesim.api.protobuf.message import varint
from kubesim.api.stored import Object

LENGTH_DELIMITED = 2
TEXT_FIELDS = {"$ref": 1, "format": 2, "title": 3, "description": 4}


def encode_document(definitions: Object) -> bytes:
    """Encodes a Document with these definitions."""
    info = _field(1, "Kubernetes") + _field(2, KUBERNETES_VERSION)
    return _field(1, "2.0") + _field(2, info) + _field(8, b"") + _field(9, _named_schemas(definitions))


def _named_schemas(schemas: Object) -> bytes:
    return b"".join(_field(1, _field(1, name) + _field(2, _schema(schema))) for name, schema in schemas.items())


def _schema(schema: Object) -> bytes:
    for reference in schema.get("allOf") or ():  # Version 3 wraps a reference to give it a description.
        schema = {**schema, **reference}
    fields = [_field(number, schema[name]) for name, number in TEXT_FIELDS.items() if name in schema]
    fields += [_field(19, name) for name in schema.get("required") or ()]
    if isinstance(schema.get("additionalProperties"), dict):
        fields.append(_field(21, _field(1, _schema(schema["additionalProperties"]))))
    if "type" in schema:
        fields.append(_field(22, _field(1, schema["type"])))
    if "items" in schema:
        fields.append(_field(23, _field(1, _schema(schema["items"]))))
    if "properties" in schema:
        fields.append(_field(25, _named_schemas(schema["properties"])))
    for name, value in schema.items():
        if name.startswith("x-"):  # The value of an extension is YAML text, and JSON is valid YAML.
            fields.append(_field(31, _field(1, name) + _field(2, _field(2, json_codec.dumps(value)))))
    return b"".join(fields)


def _field(number: int, value: str | bytes) -> bytes:
    data = value.encode() if isinstance(value, str) else value
    return varint(number << 3 | LENGTH_DELIMITED) + varint(len(data)) + data
