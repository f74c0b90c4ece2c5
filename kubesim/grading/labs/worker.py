"""The process that checks one submission: `python -m kubesim.grading.labs.worker REQUEST`.

It reports each stage as soon as it is checked, so the earlier results survive if the student's code ends the process.
"""

from __future__ import annotations

import os
import signal
import sys
from contextlib import suppress
from pathlib import Path

import msgspec
from msgspec.structs import replace

from kubesim.labs.checker import check_lab
from kubesim.labs.library import load_lab
from kubesim.labs.results import StageResult
from kubesim.labs.run import describe_error

MEGABYTE = 10**6
OUTPUT_MEGABYTES_MAX = 10
TEXT_LENGTH_MAX = 2000
OUT_OF_MEMORY_EXIT_CODE = 90


class Limits(msgspec.Struct, frozen=True):
    """What one student's process may use for one lab."""

    cpu_seconds: int
    memory_megabytes: int


class Request(msgspec.Struct, frozen=True):
    """`results` is the file for the reports: one JSON line with a `StageResult` or an error message each."""

    lab: str
    directory: str
    results: str
    limits: Limits


def apply_limits(limits: Limits) -> None:
    """Limits this process and its children. Windows has no such limits, so only the parent's timeout applies there."""
    if sys.platform == "win32":
        return
    import resource

    signal.signal(signal.SIGXFSZ, signal.SIG_DFL)  # Python ignores it, and the student's code could catch the OSError.
    for kind, soft, extra in (
        (resource.RLIMIT_CORE, 0, 0),
        (resource.RLIMIT_CPU, limits.cpu_seconds, 2),  # SIGXCPU first, then SIGKILL.
        (resource.RLIMIT_AS, limits.memory_megabytes * MEGABYTE, 0),
        (resource.RLIMIT_FSIZE, OUTPUT_MEGABYTES_MAX * MEGABYTE, 0),
    ):
        with suppress(ValueError):  # A lower limit applies already, or macOS does not support this one.
            resource.setrlimit(kind, (soft, soft + extra))


def shortened(stage: StageResult) -> StageResult:
    """Cuts the texts that the student's code controls."""
    if (failure := stage.failure) is None:
        return stage
    timeline = tuple(replace(line, text=line.text[:TEXT_LENGTH_MAX]) for line in failure.timeline)
    message = failure.message[:TEXT_LENGTH_MAX]
    source = failure.source[:TEXT_LENGTH_MAX]
    return replace(stage, failure=replace(failure, message=message, source=source, timeline=timeline))


def check(request: Request) -> None:
    """Checks every stage, and writes the reports."""
    with open(request.results, "wb", buffering=0) as results:

        def report(value: StageResult | str) -> None:
            results.write(msgspec.json.encode(value) + b"\n")

        try:
            lab = load_lab(request.lab)
            apply_limits(request.limits)
            directory = Path(request.directory)
            check_lab(lab, directory, keep_going=True, scores=False, on_stage=lambda stage: report(shortened(stage)))
        except MemoryError:
            os._exit(OUT_OF_MEMORY_EXIT_CODE)
        except Exception as error:
            report(describe_error(error))


if __name__ == "__main__":
    check(msgspec.json.decode(sys.argv[1], type=Request))
    os._exit(0)  # Does not wait for the student's threads and exit handlers.
