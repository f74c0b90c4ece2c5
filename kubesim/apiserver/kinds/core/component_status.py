"""The table columns of ComponentStatuses, which are computed on request and never stored.

Upstream: printComponentStatus.
"""

from typing import Any

from kubesim.api.stored import Object
from kubesim.apiserver.kinds.columns import NAME, Column, Moment, Printer
from kubesim.apiserver.kinds.kind import Kind


def _cells(status: Object, _now: Moment) -> list[Any]:
    detail = "Unknown"
    message = ""
    error = ""
    for condition in status.get("conditions") or ():
        if condition.get("type", "") == "Healthy":
            detail = "Healthy" if condition.get("status", "") == "True" else "Unhealthy"
            message = condition.get("message", "")
            error = condition.get("error", "")
    return [detail, message, error]


COMPONENT_STATUS = Kind(
    printer=Printer(
        (
            NAME,
            Column("Status", description="Status of the component conditions"),
            Column("Message", description="Message of the component conditions"),
            Column("Error", description="Error of the component conditions"),
        ),
        _cells,
    )
)
