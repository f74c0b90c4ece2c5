"""A failure of `simulate` in a file: what is needed to play it again, now or with a later kubesim.

`kubesim replay-test FILE` runs the test of that file with `REPLAY` in its environment, and the test then plays this one
run first, and searches only if it passes.
"""

from __future__ import annotations

import os
import re
import textwrap
from collections.abc import Sequence
from importlib.metadata import version
from pathlib import Path
from typing import Any

import msgspec

from kubesim.api.files import read_file
from kubesim.testing.fault import TEXTS, Fault

REPLAY = "KUBESIM_REPLAY"
UNTIL = "KUBESIM_REPLAY_UNTIL"
FOLDER = Path(".kubesim")


class FailureFile(msgspec.Struct, frozen=True, kw_only=True):
    """One run that failed. `test` is the test's id for pytest."""

    test: str
    faults: tuple[Fault, ...]
    arguments: dict[str, Any]
    reason: str
    kubesim: str = msgspec.field(default_factory=lambda: version("kubesim"))
    format: int = 1

    def write(self, suffix: str = "") -> Path | None:
        """Writes it below the working directory; None if its arguments are no data, or nothing can be written there."""
        name = re.sub(r"[^\w.-]+", "-", self.test.rpartition("/")[2])
        path = FOLDER / f"{name}{suffix}.json"
        try:
            text = msgspec.json.format(msgspec.json.encode(self), indent=1)
            FOLDER.mkdir(exist_ok=True)
            path.write_bytes(text)
        except (TypeError, OSError):
            return None
        return path


def read_failure(path: Path) -> FailureFile:
    """Reads such a file; ValueError says what is wrong with it."""
    try:
        recorded = msgspec.json.decode(read_file(path), type=FailureFile)
    except OSError as error:
        raise ValueError(f"{path}: cannot read this file ({error.strerror or error})") from None
    except msgspec.DecodeError as error:
        raise ValueError(f"{path}: this is no failure of a test ({error})") from None
    for fault in recorded.faults:
        if fault.verb not in TEXTS:
            raise ValueError(f'{path}: this kubesim has no fault "{fault.verb}"; search again: pytest {recorded.test}')
    return recorded


def not_reproduced(recorded: FailureFile, steps: Sequence[str]) -> str:
    """Explains a replay that passed. `steps` are those of the replay, which include every injected fault."""
    lines = ["The recorded failure was not reached in this replay:", textwrap.indent(recorded.reason, "  ")]
    lines += [
        f"The recorded fault was not injected, because the run did not reach it: {fault}"
        for fault in recorded.faults
        if not any(step == str(fault) or step.startswith(f"{fault}:") for step in steps)
    ]
    return "\n".join(lines)


def asked_for(test: str) -> FailureFile | None:
    """The failure that `test` is to play again, if that is why it runs."""
    path = os.environ.get(REPLAY)
    if not path:
        return None
    found = read_failure(Path(path))
    return found if found.test == test else None


def asked_until() -> float:
    """Up to which second of the run the timeline is told."""
    return float(os.environ.get(UNTIL) or "inf")
