"""Failure files, which store what is needed to replay a `simulate` failure, also with a later kubesim version.

`kubesim test replay FILE` runs the file's test with `REPLAY` in its environment. The test replays that run first, and
searches only if the replay passes.
"""

import os
import re
import textwrap
import zlib
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

import msgspec

from kubesim.api.files import read_file
from kubesim.origin import Origin, unstated_origin
from kubesim.system.files import write_private_files
from kubesim.system.processes import quote_path
from kubesim.testing.operators.injection.injection_points import TEXTS, Fault

REPLAY = "KUBESIM_REPLAY"
UNTIL = "KUBESIM_REPLAY_UNTIL"
COMMAND = "kubesim test operator "
FOLDER = Path(".kubesim")
NAME_LENGTH_MAX = 150
DIFFERENCE = "the final state differs from the run without faults:\n"
FORMAT_1_DIFFERENCE = "it ends otherwise than without faults:\n"
NAMESPACE = re.compile(r"^(  \S+ )[^\s/]+/", re.MULTILINE)  # In a line of a difference.


class FailureFile(msgspec.Struct, frozen=True, kw_only=True):
    """One failed run. `test` is its pytest node ID, or the command line of `kubesim test operator`."""

    test: str
    faults: tuple[Fault, ...]
    arguments: dict[str, Any]
    reason: str
    origin: Origin = unstated_origin("")
    format: int = 3  # Before format 3, a difference has no namespaces. Format 1 also has the wording of kubesim 0.1.
    has_earlier_defaults: bool = True  # Older files lack this field, and replay with `EARLIER_DEFAULTS`.

    def has_reason(self, reason: str) -> bool:
        """Whether `reason`, from a replay, describes the recorded failure."""
        if " or missing" not in self.reason:  # Earlier versions called these values missing.
            reason = re.sub("(0|False) or missing", "missing", reason)
        if self.format < 3 and reason.startswith(DIFFERENCE):
            reason = NAMESPACE.sub(r"\1", reason)
        if self.format > 1:
            return reason == self.reason
        if self.reason.startswith(FORMAT_1_DIFFERENCE):
            return reason == DIFFERENCE + self.reason.removeprefix(FORMAT_1_DIFFERENCE)
        # Error messages have been reworded since, so any error counts rather than letting a bug pass.
        return not reason.startswith(DIFFERENCE)

    def arguments_among(self, examples: Sequence[Mapping[str, Any]]) -> dict[str, Any]:
        """The arguments as they were generated. In JSON, a set or a dataclass has lost its type."""
        return {
            name: original_of(value, [each[name] for each in examples if name in each])
            for name, value in self.arguments.items()
        }

    def write(self, suffix: str = "") -> Path | None:
        """Writes the file below the working directory. Returns None if it cannot be serialized or written."""
        function, bracket, case = self.test.partition("[")
        name = re.sub(r"[^\w.-]+", "-", function.rpartition("/")[2] + bracket + case)
        checksum = f"{zlib.crc32(self.test.encode(errors='replace')):08x}"
        if self.test.startswith(COMMAND):
            name = f"operator-{checksum}"
        elif len(name) > NAME_LENGTH_MAX or re.search(r"[^\w.-]", case[:-1]):  # Another case may get the same name.
            name = name[:NAME_LENGTH_MAX] + checksum
        path = FOLDER / f"{name}{suffix}.json"
        with suppress(OSError, ValueError):
            if read_failure(path).test != self.test:  # A file of the same name in another directory has that test.
                path = FOLDER / f"{name}-{checksum}{suffix}.json"
        try:
            write_private_files(FOLDER, {path.name: msgspec.json.format(encoded(self), indent=1)})
        except TypeError, OSError:
            return None
        return path


def encoded(value: object) -> bytes:
    """JSON that does not depend on the order of a set."""
    try:
        return msgspec.json.encode(value, order="deterministic")
    except TypeError:  # Some keys cannot be sorted.
        return msgspec.json.encode(value)


def original_of(value: Any, candidates: Sequence[Any]) -> Any:
    """The candidate that has the same JSON, or else the value itself."""
    for candidate in candidates:
        with suppress(TypeError):
            if encoded(candidate) == encoded(value):
                return candidate
    if isinstance(value, list):  # Shrinking removes items.
        items = [item for each in candidates if isinstance(each, list) for item in each]
        return [original_of(each, items) for each in value]
    return value


def read_failure(path: Path) -> FailureFile:
    """Reads a failure file. Raises ValueError if it is invalid."""
    try:
        recorded = msgspec.json.decode(read_file(path), type=FailureFile)
    except OSError as error:
        raise ValueError(f"{path}: cannot read this file ({error.strerror or error})") from None
    except msgspec.DecodeError as error:
        raise ValueError(f"{path}: this is not a kubesim failure file ({error})") from None
    for fault in recorded.faults:
        if fault.verb not in TEXTS:
            command = recorded.test if recorded.test.startswith(COMMAND) else f"pytest {quote_path(recorded.test)}"
            raise ValueError(f'{path}: this kubesim has no fault "{fault.verb}"; search again: {command}')
    return recorded


def not_reproduced(recorded: FailureFile, steps: Sequence[str]) -> str:
    """Explains a replay that passed. `steps` are those of the replay, which include every injected fault."""
    lines = ["The recorded failure was not reached in this replay:", textwrap.indent(recorded.reason, "  ")]
    lines += [
        f"The recorded fault was not injected, because the run did not reach it: {fault}"
        for fault in recorded.faults
        if not any(step == str(fault) or step.startswith(f"{fault}:") for step in steps)
    ]
    if difference := recorded.origin.explain_difference():
        lines.append(difference)
    return "\n".join(lines)


def requested_replay(test: str) -> FailureFile | None:
    """The failure that `test` should replay, if it was started by `kubesim test replay`."""
    path = os.environ.get(REPLAY)
    if not path:
        return None
    found = read_failure(Path(path))
    return found if found.test == test else None


def requested_until() -> float:
    """The virtual second up to which the timeline is printed."""
    return float(os.environ.get(UNTIL) or "inf")
