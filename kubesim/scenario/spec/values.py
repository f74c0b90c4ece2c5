"""Value types of scenario files: durations, quantities, and a single value in place of a list."""

from typing import Annotated, Any

from pydantic import BeforeValidator

from kubesim.api.durations import parse_duration
from kubesim.api.quantity import milli

Seconds = Annotated[float, BeforeValidator(parse_duration)]


def checked_quantity(value: Any) -> Any:
    """Returns a quantity unchanged. Raises ValueError if it is invalid."""
    try:
        is_good = milli(value) >= 0
    except ValueError, TypeError, AttributeError:
        is_good = False
    if not is_good:
        raise ValueError("expected a quantity such as 2, 500m or 4Gi")
    return value


Quantity = Annotated[str | int | float, BeforeValidator(checked_quantity)]


def as_list(value: Any) -> Any:
    """Wraps a single string, number or mapping in a list."""
    return [value] if isinstance(value, str | int | float | dict) else value


Lines = Annotated[list[str], BeforeValidator(as_list)]
