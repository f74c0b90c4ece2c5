"""Amounts of CPU and memory in thousandths, and their text in figures: `0.5 CPU`, where Kubernetes writes `500m`."""

from kubesim.api.quantity import milli
from kubesim.api.stored import Object

CPU = "cpu"
MEMORY = "memory"


def allocatable_of(node: Object, resource: str) -> int:
    """Returns what a Node offers, in thousandths."""
    return milli(((node.get("status") or {}).get("allocatable") or {}).get(resource, 0))


def format_amount(thousandths: int, resource: str) -> str:
    """`0.5 CPU`, `2 CPUs`, `1.5 GiB`."""
    if resource == CPU:
        return f"{thousandths / 1000:g} {'CPUs' if thousandths > 1000 else 'CPU'}"
    mebibytes = thousandths / 1000 / 2**20
    return f"{mebibytes:.0f} MiB" if mebibytes < 1024 else f"{round(mebibytes / 1024, 1):g} GiB"


def format_range(low: int, high: int, resource: str) -> str:
    """`2 to 4 CPUs`, `512 MiB to 2 GiB`, or one amount if both read the same."""
    start = format_amount(low, resource)
    end = format_amount(high, resource)
    if start == end:
        return end
    number, unit = start.split()
    return f"{number} to {end}" if unit in end else f"{start} to {end}"
