"""Structured logs of a run: the trace records as they occur, one event per line.

These are the records that the narrator and recordings use (faults, scheduling attempts, failed reconciles, leader
changes). Times are virtual.
"""

from collections.abc import Container
from typing import Any, TextIO

import structlog

from kubesim.api import json_codec
from kubesim.history.recording import ATTEMPT
from kubesim.sim import Record, Simulation


def log_to(sim: Simulation, out: TextIO, *, as_json: bool, without: Container[str] = ()) -> None:
    """Writes every later record of `sim` to `out`, as text or as JSON, except the details `without`."""
    renderer: Any = structlog.processors.JSONRenderer(serializer=lambda event, **_: json_codec.dumps(event).decode())
    if not as_json:
        renderer = structlog.dev.ConsoleRenderer(colors=out.isatty(), sort_keys=False, pad_event_to=24)
    logger = structlog.wrap_logger(
        structlog.PrintLogger(out), processors=[renderer], wrapper_class=structlog.BoundLogger
    )

    def write(record: Record) -> None:
        is_hidden = record.event in without
        if is_hidden and record.event != ATTEMPT:  # Attempts are always traced; only their tables are a detail.
            return
        left_out = ("event", "table") if is_hidden else ("event",)
        fields = {key: value for key, value in record.fields.items() if key not in left_out}
        logger.info(record.event, timestamp=f"{record.time_ns / 1e9:.6f}", **fields)

    sim.trace.subscribe(write)
