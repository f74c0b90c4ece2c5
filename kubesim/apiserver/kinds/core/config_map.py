"""ConfigMaps: keys must be valid file names, the size is limited, and they can be immutable.

Upstream: ValidateConfigMap in pkg/apis/core/validation, pkg/registry/core/configmap, printConfigMap.
"""

from collections.abc import Mapping
from typing import Any

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import config_key, each, forbidden, invalid, too_long
from kubesim.apiserver.kinds.columns import AGE, NAME, Column, Moment, Printer
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy

IMMUTABLE_WHEN_SET = "field is immutable when `immutable` is set"
BYTES_MAX = 1024 * 1024


class ConfigMapStrategy(Strategy):
    """The strategy for ConfigMaps."""

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the keys and the total size."""
        return validate_config_map(obj.get("data") or {}, obj.get("binaryData") or {})

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """Validates the data if it changed."""
        problems = validate_immutable_data(obj, old)
        if any(obj.get(name) is not old.get(name) for name in ("data", "binaryData")):
            problems += self.validate(obj)
        return problems


def validate_immutable_data(obj: Object, old: Object) -> list[FieldError]:
    """If `immutable` is set on a ConfigMap or Secret, neither the data nor that field can change."""
    if not old.get("immutable"):
        return []
    changed = [name for name in ("immutable", "data", "binaryData") if (obj.get(name) or {}) != (old.get(name) or {})]
    return [forbidden(name, IMMUTABLE_WHEN_SET) for name in changed]


def validate_config_map(data: Mapping[str, str], binary: Mapping[str, str]) -> list[FieldError]:
    """Validates `data` and `binaryData`. A key must not be in both."""
    problems: list[FieldError] = []
    for key in sorted(data):
        problems += each(f"data[{key}]", key, config_key(key))
        if key in binary:
            problems.append(invalid(f"data[{key}]", key, "duplicate of key present in binaryData"))
    for key in sorted(binary):
        problems += each(f"binaryData[{key}]", key, config_key(key))
    if sum(len(value.encode()) for value in data.values()) + decoded_size(binary) > BYTES_MAX:
        problems.append(too_long("[]", BYTES_MAX))
    return problems


def decoded_size(data: Mapping[str, str]) -> int:
    """Returns the total size in bytes of base64-encoded values after decoding."""
    return sum(len(value) // 4 * 3 - value[-2:].count("=") for value in data.values())


def _cells(config_map: Object, _now: Moment) -> list[Any]:
    count = len(config_map.get("data") or {}) + len(config_map.get("binaryData") or {})
    return [count]


CONFIG_MAP = Kind(
    strategy=ConfigMapStrategy, printer=Printer((NAME, Column("Data", field="ConfigMap.data"), AGE), _cells)
)
