"""The log of a cluster's background process: faults, errors, starts and stops, one line each.

Scheduling attempts are too numerous and appear only in the trace. The log starts over when it reaches its size limit.
"""

import json
import os
import re
from collections.abc import Callable
from contextlib import suppress
from typing import TextIO

from kubesim.sim import Clock, Record
from kubesim.sim.clock import wall_now

BYTES_MAX = 10 << 20
TOLD = ("fault", "reconcile_failed", "pod_status_failed", "pod_condition_not_written", "event_rejected", "leader")
# A controller that acted on a stale cache retries. That is optimistic concurrency, not a failure.
ROUTINE = re.compile("Operation cannot be fulfilled on |is not as new as written version")


class Log:
    """Writes lines to `out`, which may have other writers. Only a file that belongs to kubesim may be truncated."""

    def __init__(self, out: TextIO, *, truncates: bool = False) -> None:
        self._truncates = truncates
        self._out = out
        self._written = length_of(out)

    def write(self, event: str, **fields: object) -> None:
        """Writes one line with the wall-clock time."""
        self._line(wall_now().strftime("%Y-%m-%dT%H:%M:%SZ"), event, fields)

    def record(self, clock: Clock) -> Callable[[Record], None]:
        """Returns a trace subscriber that logs records with the cluster's time."""

        def note(record: Record) -> None:
            if record.event in TOLD and not ROUTINE.search(str(record.fields.get("error", ""))):
                self._line(clock.timestamp(), record.event, dict(record.fields))

        return note

    def _line(self, date: str, event: str, fields: dict[str, object]) -> None:
        story = str(fields.pop("traceback", ""))
        told = " ".join(f"{key}={format_value(value)}" for key, value in fields.items() if key != "event")
        line = f"{date} {event} {told}".rstrip() + "\n" + story
        if self._truncates and self._written + len(line) > BYTES_MAX:
            self._truncate()
        self._written += len(line)
        with suppress(OSError):  # A full disk must not crash the code that is logging it.
            self._out.write(line)
            self._out.flush()

    def _truncate(self) -> None:
        """Truncates the log, unless it is a terminal or a pipe."""
        self._written = 0
        try:
            os.ftruncate(self._out.fileno(), 0)
            os.lseek(self._out.fileno(), 0, os.SEEK_SET)  # On Windows, an inherited file is not in append mode.
        except OSError:
            return


def length_of(out: TextIO) -> int:
    """The current size of a file; 0 for a terminal or a pipe."""
    try:
        return os.fstat(out.fileno()).st_size
    except OSError:
        return 0


def format_value(value: object) -> str:
    """Formats a field's value, in quotes if it is empty or contains spaces or control characters."""
    text = str(value)
    return json.dumps(text, ensure_ascii=False) if " " in text or not text or not text.isprintable() else text
