"""The table columns of metrics.k8s.io, which metrics-server serves. Upstream: its pkg/api/table.go."""

from typing import Any

from kubesim.api.quantity import format_quantity, milli
from kubesim.api.stored import Object
from kubesim.apiserver.kinds.columns import NAME, Column, Moment, Printer
from kubesim.apiserver.kinds.kind import Kind

BINARY_SI = "BinarySI"
COLUMNS = (
    NAME,
    Column("cpu", format="quantity"),
    Column("memory", format="quantity"),
    Column("Window", format="duration"),
)


def _metrics_cells(obj: Object, _: Moment) -> list[Any]:
    usages = [obj["usage"]] if "usage" in obj else [container["usage"] for container in obj["containers"]]
    cpu = format_quantity(sum(milli(usage["cpu"]) for usage in usages))
    memory = format_quantity(sum(milli(usage["memory"]) for usage in usages), BINARY_SI)
    return [cpu, memory, obj["window"]]


METRICS = Kind(printer=Printer(COLUMNS, _metrics_cells))
