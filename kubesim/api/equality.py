"""Semantic equality of Pod templates and PVC templates: another spelling of a quantity is not a change.

Upstream: Semantic.DeepEqual in k8s.io/apimachinery/pkg/api/equality.
"""

from contextlib import suppress

from kubesim.api import quantity

QUANTITY_FIELDS = ("limits", "requests", "overhead", "sizeLimit", "divisor")  # A quantity, or a map of quantities.


def is_semantically_equal(first: object, second: object, *, is_quantity: bool = False) -> bool:
    """Compares JSON values, and quantities by their amount: 1Gi equals 1073741824."""
    if first == second:
        return True
    if isinstance(first, list) and isinstance(second, list):
        return len(first) == len(second) and all(map(is_semantically_equal, first, second, strict=True))
    if isinstance(first, dict) and isinstance(second, dict) and first.keys() == second.keys():
        return all(
            is_semantically_equal(first[name], second[name], is_quantity=is_quantity or name in QUANTITY_FIELDS)
            for name in first
        )
    if is_quantity and isinstance(first, str) and isinstance(second, str):
        with suppress(ValueError):  # A user's map, such as a nodeSelector, can have a key of the same name.
            return quantity.milli(first) == quantity.milli(second)
    return False
