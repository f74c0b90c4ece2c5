"""Validation of the standard conditions in a status.

Upstream: ValidateConditions in k8s.io/apimachinery/pkg/apis/meta/v1/validation.
"""

import re
from collections.abc import Sequence

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import duplicate, invalid, required, too_long
from kubesim.api.validation.metadata import qualified_name
from kubesim.apiserver.validation.common import validate_enum, validate_required_name

CONDITIONS = "status.conditions"
STATUSES = ("False", "True", "Unknown")
REASON_BYTES_MAX = 1024
MESSAGE_BYTES_MAX = 32 * 1024
REASON = "[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?"
REASON_RULE = (
    "a condition reason must start with alphabetic character, optionally followed by a string of alphanumeric "
    "characters or '_,:', and must end with an alphanumeric character or '_' (e.g. 'my_name',  or 'MY_NAME',  or "
    f"'MyName',  or 'ReasonA,ReasonB',  or 'ReasonA:ReasonB', regex used for validation is '{REASON}')"
)


def conditions_of(obj: Object) -> list[Object]:
    """The conditions in an object's status."""
    return (obj.get("status") or {}).get("conditions") or []


def validate_conditions(conditions: Sequence[Object]) -> list[FieldError]:
    """Each type occurs once, and each condition has a status, a time and a reason."""
    problems = []
    seen = set()
    for index, condition in enumerate(conditions):
        path = f"{CONDITIONS}[{index}]"
        if condition["type"] in seen:
            problems.append(duplicate(path, condition["type"]))
        seen.add(condition["type"])
        problems += _validate_condition(condition, path)
    return problems


def _validate_condition(condition: Object, path: str) -> list[FieldError]:
    problems = validate_required_name(f"{path}.type", condition["type"], qualified_name, "is required")
    problems += validate_enum(f"{path}.status", condition.get("status"), STATUSES)
    generation = condition.get("observedGeneration") or 0
    if generation < 0:
        problems.append(invalid(f"{path}.observedGeneration", generation, "must be greater than or equal to zero"))
    if not condition.get("lastTransitionTime"):
        problems.append(required(f"{path}.lastTransitionTime"))
    reason = condition.get("reason") or ""
    if not reason:
        problems.append(required(f"{path}.reason"))
    elif not re.fullmatch(REASON, reason):
        problems.append(invalid(f"{path}.reason", reason, REASON_RULE))
    for name, bytes_max in (("reason", REASON_BYTES_MAX), ("message", MESSAGE_BYTES_MAX)):
        if len((condition.get(name) or "").encode(errors="replace")) > bytes_max:
            problems.append(too_long(f"{path}.{name}", bytes_max))
    return problems
