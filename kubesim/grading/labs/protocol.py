"""The request that a worker receives, and the reports that it sends, one JSON line each."""

import msgspec

from kubesim.grading.labs.limits import Limits
from kubesim.labs.results import ScoreRow, StageResult
from kubesim.labs.workloads import DEFAULT_SEED


class Request(msgspec.Struct, frozen=True):
    """The lab's directory, the student's directory, and the options of `check_lab`."""

    lab: str
    directory: str
    limits: Limits
    seed: int = DEFAULT_SEED
    stages: tuple[int, ...] = ()
    keep_going: bool = False
    records: bool = False
    scores: bool = False
    has_terminal: bool = False


class StageReport(msgspec.Struct, frozen=True, tag=True):
    """A verdict. `output_file` has the output of the run that failed, and is in the scratch directory."""

    stage: StageResult
    output_file: str = ""


class Notice(msgspec.Struct, frozen=True, tag=True):
    """Something that the user should know, and that is no verdict."""

    text: str


class Problem(msgspec.Struct, frozen=True, tag=True):
    """The lab or the student's directory cannot be used."""

    text: str


class Finished(msgspec.Struct, frozen=True, tag=True):
    """The last report of a complete check."""

    score: tuple[ScoreRow, ...]


Report = StageReport | Notice | Problem | Finished
