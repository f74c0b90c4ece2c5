"""The OpenAPI schema of the built-in kinds: decodes objects, checks them, and looks up the type of a field."""

from kubesim.api.schema.node import Node
from kubesim.api.schema.quick import is_fine
from kubesim.api.schema.schema import IGNORE, STRICT, WARN, Decoded, Schema, cannot_be_handled
from kubesim.api.schema.walk import DecodeError

__all__ = [
    "DecodeError",
    "Decoded",
    "IGNORE",
    "Node",
    "STRICT",
    "Schema",
    "WARN",
    "cannot_be_handled",
    "is_fine",
]
