"""The text that reports the findings of a search. It also writes their failure files."""

import textwrap
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from kubesim.origin import current_origin
from kubesim.system.processes import quote_path
from kubesim.testing.operators.fault_search.failure_file import COMMAND, DIFFERENCE, FailureFile
from kubesim.testing.operators.fault_search.findings import Failure
from kubesim.testing.operators.fault_search.life_cycle import LIFE
from kubesim.testing.test_run.failure_timeline import as_text, last_lines

NOT_REPRODUCIBLE = "not reproducible: {share} failed this way, so it also depends on timing or on random numbers"


def report_findings(name: str, findings: Sequence[Failure], file_suffix: str = "") -> str:
    """Reports the first finding in full, and the others briefly. Each gets a failure file."""
    first, *others = findings
    parts = [report(name, first, first.run_number, file_suffix)]
    for number, failure in enumerate(others, 2):
        lines = summary_of(failure, failure.run_number) + replay_advice(name, failure, f"{file_suffix}-{number}")
        parts.append(f"finding {number} of {len(findings)}:\n" + textwrap.indent("\n".join(lines), "  "))
    return "\n\n".join(parts)


def report(name: str, failure: Failure, runs: int, file_suffix: str = "") -> str:
    """The report of one failure: the reason, the faults, the last events and the replay command."""
    lines = summary_of(failure, runs)
    lines += [f"  {key} = {value!r}" for key, value in failure.arguments.items() if key != LIFE]
    lines += ["steps:", *(f"  {number}. {step}" for number, (_, step) in enumerate(failure.run.steps, 1))]
    lines += ["last events:", *map(as_text, last_lines(failure.run.story.lines()))]
    return "\n".join(lines + replay_advice(name, failure, file_suffix))


def summary_of(failure: Failure, run_number: int) -> list[str]:
    """The lines that say what failed, and with which faults."""
    faults = " and ".join(map(str, failure.faults)) or "no faults"
    notes = getattr(failure.reason, "__notes__", ())
    lines = [describe(failure.reason), *notes, f"with {faults}, found in run {run_number}"]
    if failure.replays:
        share = f"{sum(failure.replays)} of {len(failure.replays)} replays"
        lines.append(f"reproduced in {share}" if all(failure.replays) else NOT_REPRODUCIBLE.format(share=share))
    return [failure.known_bug, *lines] if failure.known_bug else lines


def replay_advice(name: str, failure: Failure, file_suffix: str) -> list[str]:
    """Writes the failure file, and returns the line with its replay command; no line if it cannot be written."""
    file = write_failure_file(name, failure, file_suffix)
    return [] if file is None else [f"to replay: kubesim test replay {quote_path(file)}"]


def findings_as_data(name: str, findings: Sequence[Failure]) -> list[dict[str, Any]]:
    """The findings for JSON output. Each gets a failure file."""
    data = []
    for number, failure in enumerate(findings, 1):
        file = write_failure_file(name, failure, "" if number == 1 else f"-{number}")
        data.append(
            {
                "reason": describe(failure.reason),
                "faults": [str(fault) for fault in failure.faults],
                "knownBug": failure.known_bug or None,
                "reproducible": all(failure.replays),
                "steps": [step for _, step in failure.run.steps],
                "lastEvents": [as_text(line) for line in last_lines(failure.run.story.lines())],
                "file": None if file is None else str(file),
            }
        )
    return data


def write_failure_file(name: str, failure: Failure, file_suffix: str) -> Path | None:
    """Returns the file's path, or None if it cannot be written."""
    reason = describe(failure.reason)
    recorded = FailureFile(
        test=name,
        faults=failure.faults,
        arguments=dict(failure.arguments),
        reason=reason,
        origin=current_origin("test operator" if name.startswith(COMMAND) else "pytest"),
        has_earlier_defaults=failure.run.has_earlier_defaults,
    )
    return recorded.write(file_suffix)


def describe(reason: BaseException | str) -> str:
    """The reason of a failure as reports and failure files state it."""
    if isinstance(reason, str):
        return DIFFERENCE + reason
    text = str(reason) or type(reason).__name__
    return text if isinstance(reason, AssertionError) else f"{type(reason).__name__}: {text}"
