"""The table columns of RuntimeClasses. Upstream: printRuntimeClass."""

from __future__ import annotations

from typing import Any

from kubesim.api.stored import Object
from kubesim.apiserver.kinds.columns import AGE, NAME, Column, Moment, Printer
from kubesim.apiserver.kinds.kind import Kind


def _cells(runtime_class: Object, _now: Moment) -> list[Any]:
    return [runtime_class.get("handler", "")]


RUNTIME_CLASS = Kind(printer=Printer((NAME, Column("Handler", field="RuntimeClass.handler"), AGE), _cells))
