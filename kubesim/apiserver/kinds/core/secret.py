"""Secrets: some types require certain keys; values are stored in base64.

Upstream: ValidateSecret in pkg/apis/core/validation, the conversion of stringData in pkg/apis/core/v1, printSecret.
"""

from base64 import b64decode, b64encode
from collections.abc import Mapping, Sequence
from typing import Any

from kubesim.api.errors import FieldError
from kubesim.api.go_json import syntax_error
from kubesim.api.key_pair import key_pair_error
from kubesim.api.meta import with_fields
from kubesim.api.stored import Object
from kubesim.api.validation.field import config_key, each, invalid, required, too_long
from kubesim.apiserver.defaulting import fill_defaults
from kubesim.apiserver.kinds.columns import AGE, NAME, Column, Moment, Printer
from kubesim.apiserver.kinds.core.config_map import BYTES_MAX, decoded_size, validate_immutable_data
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.apiserver.validation.common import validate_immutable

TLS = "kubernetes.io/tls"
SSH_AUTH = "kubernetes.io/ssh-auth"
OPAQUE = "Opaque"
SERVICE_ACCOUNT_TOKEN = "kubernetes.io/service-account-token"
ACCOUNT_NAME = "kubernetes.io/service-account.name"
# The required data keys of each type.
KEYS = {
    "kubernetes.io/tls": ("tls.crt", "tls.key"),
    SSH_AUTH: ("ssh-privatekey",),
    "kubernetes.io/dockercfg": (".dockercfg",),
    "kubernetes.io/dockerconfigjson": (".dockerconfigjson",),
}
BASIC_AUTH = "kubernetes.io/basic-auth"
BASIC_KEYS = ("username", "password")
JSON_TYPES = ("kubernetes.io/dockercfg", "kubernetes.io/dockerconfigjson")
REDACTED = "<secret contents redacted>"
# Go's name for a JSON value, by its first character. Any other value is a number.
JSON_VALUES = {"{": "object", "n": "null", "[": "array", '"': "string", "t": "bool", "f": "bool"}


def default_secret(obj: Object) -> Object:
    """Defaults the type to Opaque, and merges `stringData` into `data`."""
    if "stringData" in obj:
        encoded = {key: b64encode(value.encode()).decode() for key, value in (obj["stringData"] or {}).items()}
        obj = with_fields(obj, {"stringData": None, "data": {**(obj.get("data") or {}), **encoded} or None})
    return fill_defaults(obj, {"type": OPAQUE})


class SecretStrategy(Strategy):
    """The strategy for Secrets."""

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Warns if the certificate and the key of a TLS Secret are not a valid pair."""
        if obj.get("type") != TLS:
            return ()
        problem = key_pair_error(b64decode(obj["data"]["tls.crt"]), b64decode(obj["data"]["tls.key"]))
        return (problem,) if problem else ()

    def warnings_on_update(self, obj: Object, old: Object) -> Sequence[str]:
        """Returns the same warnings as on create."""
        del old
        return self.warnings_on_create(obj)

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the data, including the keys that the type requires."""
        type_ = obj.get("type", OPAQUE)
        data = obj.get("data") or {}
        problems = validate_secret_data(data)
        wrong_keys = len(problems)
        problems += [required(f"data[{key}]") for key in KEYS.get(type_, ()) if key not in data]
        if type_ == SSH_AUTH and data.get(KEYS[SSH_AUTH][0]) == "":
            problems.append(required(f"data[{KEYS[SSH_AUTH][0]}]"))
        if type_ == BASIC_AUTH and not any(key in data for key in BASIC_KEYS):
            problems += [required(f"data[{key}]") for key in BASIC_KEYS]
        if type_ == SERVICE_ACCOUNT_TOKEN:
            annotations = obj["metadata"].get("annotations") or {}
            if not annotations.get(ACCOUNT_NAME):
                problems.append(required(f"metadata.annotations[{ACCOUNT_NAME}]"))
        if type_ in JSON_TYPES and len(problems) == wrong_keys:
            key = KEYS[type_][0]
            if problem := _json_object_error(b64decode(data[key]).decode(errors="replace")):
                problems.append(invalid(f"data[{key}]", REDACTED, problem))
        return problems

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The type cannot change."""
        problems = validate_immutable("type", obj.get("type", OPAQUE), old.get("type", OPAQUE))
        return problems + validate_immutable_data(obj, old) + self.validate(obj)


def _json_object_error(text: str) -> str:
    if problem := syntax_error(text):
        return problem
    value = JSON_VALUES.get(text.lstrip()[0], "number")
    if value in ("object", "null"):
        return ""
    return f"json: cannot unmarshal {value} into Go value of type map[string]interface {{}}"


def validate_secret_data(data: Mapping[str, str]) -> list[FieldError]:
    """Validates the keys and the total size."""
    problems: list[FieldError] = []
    for key in sorted(data):
        problems += each(f"data[{key}]", key, config_key(key))
    return [*problems, too_long("data", BYTES_MAX)] if decoded_size(data) > BYTES_MAX else problems


def _cells(secret: Object, _now: Moment) -> list[Any]:
    return [secret.get("type", ""), len(secret.get("data") or {})]


SECRET = Kind(
    default_secret,
    SecretStrategy,
    Printer((NAME, Column("Type", field="Secret.type"), Column("Data", field="Secret.data"), AGE), _cells),
)
