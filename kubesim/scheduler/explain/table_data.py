"""Converts an explanation to JSON data, for traces, the control endpoint and `--output json`.

Nodes with identical results share one entry.

    plugins     score plugin → weight, in the order of the lists below
    feasible    [{"nodes": […], "raw": […], "weighted": […], "total": N}], highest total first
    rejected    [{"nodes": […], "plugin": …, "reasons": […], "words": "it has 300m cpu left, …"}]
    best        the names of the nodes with the highest total

An entry with many nodes lists only the first ones, and `count` is their total number.
"""

from collections.abc import Hashable
from typing import Any

from kubesim.scheduler.explain.preemption import preemption_as_data
from kubesim.scheduler.explain.table import Explanation, NodeRow
from kubesim.scheduler.preemption.candidates import DryRun

NODES_NAMED_MAX = 50

Table = dict[str, Any]


def as_table(explanation: Explanation, named_max: int = NODES_NAMED_MAX) -> Table:
    """The table as JSON data. Each entry lists at most `named_max` nodes."""
    feasible: dict[Hashable, Table] = {}
    rejected: dict[Hashable, Table] = {}
    for row in explanation.rows:
        if row.is_out:
            entry = rejected.setdefault((row.rejected_by, row.reasons, row.words), _rejection(row))
        else:
            entry = feasible.setdefault((row.total, *row.raw.values(), *row.weighted.values()), _score(row))
        entry["nodes"].append(row.node)
    table: Table = {"plugins": explanation.weights} if explanation.weights else {}
    if feasible:
        table["feasible"] = sorted(feasible.values(), key=lambda entry: -entry.get("total", 0))
    if rejected:
        table["rejected"] = sorted(rejected.values(), key=lambda entry: -len(entry["nodes"]))
    table["best"] = list(explanation.best)
    for entry in (*table.get("feasible", ()), *table.get("rejected", ())):
        _shorten(entry, named_max)
    table["best"] = table["best"][:named_max]
    if len(explanation.best) > named_max:
        table["bestCount"] = len(explanation.best)
    return table


def table_with_preemption(explanation: Explanation, dry_run: DryRun | None, nominated: str) -> Table:
    """The table as JSON data, with the preemption dry run if there was one."""
    table = as_table(explanation)
    if dry_run is not None:
        table["preemption"] = preemption_as_data(dry_run, nominated)
    return table


def _rejection(row: NodeRow) -> Table:
    return {"nodes": [], "plugin": row.rejected_by, "reasons": list(row.reasons), "words": row.words}


def _score(row: NodeRow) -> Table:
    if not row.weighted:
        return {"nodes": []}
    return {"nodes": [], "raw": [*row.raw.values()], "weighted": [*row.weighted.values()], "total": row.total}


def _shorten(entry: Table, named_max: int) -> None:
    if len(entry["nodes"]) > named_max:
        entry["count"] = len(entry["nodes"])
        entry["nodes"] = entry["nodes"][:named_max]
