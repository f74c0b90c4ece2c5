"""Control API: injects a fault, written as in a scenario step.

POST fault {"crash": "scheduler"}
"""

from collections.abc import Mapping
from typing import Any

from pydantic import ValidationError

from kubesim.api.errors import BadRequestError, NotFoundError
from kubesim.cluster import SimCluster
from kubesim.scenario.setup.faults import inject
from kubesim.scenario.spec.problems import words_of
from kubesim.scenario.spec.schema import Fault
from kubesim.sim import UnknownTargetError

Body = Mapping[str, Any]
SECONDS_MAX = 10**10  # A much larger skew would give a clock a date that cannot be formatted.


async def cause_fault(cluster: SimCluster, body: Body) -> dict[str, Any]:
    """Injects the fault that a body describes."""
    try:
        await inject(cluster, fault_of(body))
    except UnknownTargetError as error:
        raise NotFoundError(str(error)) from None
    except ValueError as error:
        raise BadRequestError(str(error)) from None
    return {"fault": dict(body)}


def fault_of(given: Body) -> Fault:
    """The fault that a body describes; BadRequestError names the field that is wrong."""
    try:
        fault = Fault.model_validate(given)
    except ValidationError as error:
        first = error.errors()[0]
        where = ".".join(str(part) for part in first["loc"])
        if first["type"] == "extra_forbidden":
            raise BadRequestError(
                f'a fault has no field "{where}"; use the same format as in a scenario step'
            ) from None
        what = words_of(first)
        raise BadRequestError(f"{where}: {what}" if where else what) from None
    if not abs(fault.seconds) <= SECONDS_MAX:
        raise BadRequestError(f"seconds: must be from {-SECONDS_MAX} to {SECONDS_MAX}")
    return fault
