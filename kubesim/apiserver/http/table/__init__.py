"""Tables: the server, not kubectl, computes the columns and rows that `kubectl get` prints.

Each kind defines its columns in its file in kinds/.

Upstream: k8s.io/apiserver/pkg/registry/rest/table.go.
"""

from collections.abc import Sequence
from typing import Any

from kubesim.api.resources import Resource
from kubesim.api.stored import Object, Stored
from kubesim.apiserver.http.encoding import partial_metadata
from kubesim.apiserver.kinds.builtin import kind_of
from kubesim.apiserver.kinds.columns import Moment, Printer


def printer_for(resource: Resource) -> Printer:
    """Returns the Table printer of a built-in resource."""
    return kind_of(resource).printer


def table(
    printer: Printer, stored: Sequence[Stored], now: Moment, *, metadata: Object, include: str, headers: bool = True
) -> Object:
    """Builds a Table. `include` (Metadata, Object or None) is what each row contains besides its cells."""
    return {
        "kind": "Table",
        "apiVersion": "meta.k8s.io/v1",
        "metadata": metadata,
        "columnDefinitions": printer.definitions() if headers else None,
        "rows": [_row(printer, item, now, include) for item in stored],
    }


def _row(printer: Printer, stored: Stored, now: Moment, include: str) -> Object:
    row: dict[str, Any] = {"cells": printer.cells(stored.object, now)}
    if printer.conditions is not None and (conditions := printer.conditions(stored.object)):
        row["conditions"] = conditions
    if include == "Object":
        row["object"] = stored.object
    else:
        row["object"] = None if include == "None" else partial_metadata(stored)
    return row
