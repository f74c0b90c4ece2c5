"""Collects the validation errors of a configuration, each with its field path, so that all are reported together.

Upstream: k8s.io/apimachinery/pkg/util/validation/field.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from kubesim.api import json_codec


class ConfigurationError(Exception):
    """The configuration is invalid. `problems` has one message for each error."""

    def __init__(self, problems: Sequence[str]) -> None:
        super().__init__("; ".join(problems))
        self.problems = tuple(problems)


class Problems:
    """The errors found so far. After an error the methods return a default, so that validation can continue."""

    def __init__(self) -> None:
        self.found: list[str] = []

    def invalid(self, path: str, value: Any, why: str) -> None:
        """Records an invalid value."""
        shown = json_codec.dumps(value, default=str).decode()
        self.found.append(f"{path}: Invalid value: {shown}: {why}")

    def required(self, path: str, why: str = "") -> None:
        """Records that a required value is missing."""
        self.found.append(f"{path}: Required value" + (f": {why}" if why else ""))

    def unsupported(self, path: str, value: str, supported: Sequence[str]) -> None:
        """Records a value that is not one of the supported ones."""
        listed = ", ".join(f'"{each}"' for each in supported)
        self.found.append(f'{path}: Unsupported value: "{value}": supported values: {listed}')

    def forbidden(self, path: str, why: str) -> None:
        """Records a field that must not be set."""
        self.found.append(f"{path}: Forbidden: {why}")

    def unknown_fields(self, path: str, value: Mapping[str, Any], known: Sequence[str]) -> None:
        """Records each unknown field."""
        for key in value:
            if key not in known:
                self.found.append(f'strict decoding error: unknown field "{join(path, str(key))}"')

    def mapping(self, path: str, value: Any, known: Sequence[str] = ()) -> Mapping[str, Any]:
        """Reads an object, which is empty if absent. If `known` is given, other fields are errors."""
        if value is None:
            return {}
        if not isinstance(value, dict):
            self.invalid(path, value, "must be an object")
            return {}
        if known:
            self.unknown_fields(path, value, known)
        return value

    def items(self, path: str, value: Any) -> Sequence[Any]:
        """Reads a list, which is empty if absent."""
        if value is None:
            return ()
        if not isinstance(value, list):
            self.invalid(path, value, "must be a list")
            return ()
        return value

    def text(self, path: str, value: Any, default: str = "") -> str:
        """Reads a string."""
        if value is None:
            return default
        if not isinstance(value, str):
            self.invalid(path, value, "must be a string")
            return default
        return value

    def flag(self, path: str, value: Any, default: bool) -> bool:
        """Reads a boolean."""
        if value is None:
            return default
        if not isinstance(value, bool):
            self.invalid(path, value, "must be a boolean")
            return default
        return value

    def integer(
        self, path: str, value: Any, default: int, *, least: int | None = None, most: int | None = None, why: str = ""
    ) -> int:
        """Reads an integer in a range."""
        if value is None:
            return default
        if not isinstance(value, int) or isinstance(value, bool):
            self.invalid(path, value, "must be an integer")
            return default
        if (least is not None and value < least) or (most is not None and value > most):
            self.invalid(path, value, why or f"not in valid range [{least}-{most}]")
            return default
        return value


def join(path: str, field: str) -> str:
    """Appends a field name to a field path."""
    return f"{path}.{field}" if path else field
