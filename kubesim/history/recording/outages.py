"""The `outages` rows of a recording: which hosts and processes do not run, and which links are cut.

Older recordings and those of real clusters have no such rows. Only for them, outages are derived from the faults.
"""

from collections.abc import Mapping
from itertools import product
from typing import Any

import msgspec

from kubesim.api.stored import Object
from kubesim.sim.network import ANY
from kubesim.sim.outages import OutageChange, Outages, ends_of

OUTAGES = "outages"


def outages_as_row(change: OutageChange) -> Object:
    """Returns the fields of a change's row, except its time."""
    fields = {"states": change.states, "cut": change.cut, "restored": change.restored, "replicas": change.replicas}
    return {"record": OUTAGES, "fields": {name: each for name, each in fields.items() if each}, "after": change.after}


class OutageReader:
    """Reads the changes from the rows of one recording, whose lines must have their types."""

    def __init__(self) -> None:
        self._has_records = False
        self._derived = Outages()

    def read(self, row: Mapping[str, Any]) -> OutageChange | None:
        """Processes the next row, and returns its change if it has one."""
        if row.get("record") == OUTAGES:
            self._has_records = True
            change = msgspec.convert(row["fields"], OutageChange)
            seconds = row["t"]
        elif not self._has_records and "line" in row and (derived := self._effect_of(row["line"])):
            change = derived
            self._derived.apply(change)
            seconds = row["line"].get("seconds", 0)
        else:
            return None
        return msgspec.structs.replace(change, time_ns=round(seconds * 1e9), after=row.get("after", 0))

    def _effect_of(self, line: Mapping[str, Any]) -> OutageChange | None:
        target = line.get("target", "")
        match line.get("verb"):
            case "crash" | "stop":
                return OutageChange(states={target: "stopped"})
            case "restart" | "start":
                processes = [name for name in self._derived.states if name.endswith(f"/{target}")]
                return OutageChange(states=dict.fromkeys([target, *processes], "running"))
            case "partition":
                return OutageChange(cut=[ends_of(target, line.get("peer", ""))])
            case "repair":
                return OutageChange(restored=[ends_of(target, line.get("peer", ""))])
        return None


def is_cut(outages: Outages, one: str, other: str) -> bool:
    """Whether a process is cut off from another, or from all its replicas. The links of their hosts count too."""
    if not outages.cut:
        return False
    return all(_is_link_cut(outages, one, each) for each in outages.replicas.get(other) or [other])


def _is_link_cut(outages: Outages, one: str, other: str) -> bool:
    return any(ends_of(*ends) in outages.cut for ends in product(_names_of(one), _names_of(other)))


def _names_of(process: str) -> tuple[str, ...]:
    return process, process.partition("/")[2] or "control-plane", ANY
