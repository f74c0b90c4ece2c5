"""Sets of field paths, on which managedFields and server-side apply are built. Pure."""

from kubesim.apiserver.managed_fields.fieldset.collecting import (
    ensure_named_fields_are_members,
    reconcile_field_set_with_schema,
    to_field_set,
)
from kubesim.apiserver.managed_fields.fieldset.comparing import Comparison, compare
from kubesim.apiserver.managed_fields.fieldset.elements import TypedError, TypeNode, path_text
from kubesim.apiserver.managed_fields.fieldset.merging import merge, remove_items
from kubesim.apiserver.managed_fields.fieldset.sets import (
    EMPTY,
    FieldSet,
    FieldSetError,
    decode,
    difference,
    field_set_of,
    intersection,
    paths,
    recursive_difference,
    sorted_set,
    union,
    union_all,
)
from kubesim.apiserver.managed_fields.fieldset.validating import validate

__all__ = [
    "Comparison",
    "EMPTY",
    "FieldSet",
    "FieldSetError",
    "TypeNode",
    "TypedError",
    "compare",
    "decode",
    "difference",
    "to_field_set",
    "field_set_of",
    "intersection",
    "merge",
    "union_all",
    "sorted_set",
    "path_text",
    "paths",
    "reconcile_field_set_with_schema",
    "recursive_difference",
    "remove_items",
    "union",
    "validate",
    "ensure_named_fields_are_members",
]
