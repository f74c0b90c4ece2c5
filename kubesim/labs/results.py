"""The result of checking a lab, as plain data that `msgspec` can encode."""

import msgspec


class TimelineLine(msgspec.Struct, frozen=True):
    """One event. `style` is that of a narration line, or `request` for a write by the student's program."""

    seconds: float
    actor: str
    text: str
    style: str


class Failure(msgspec.Struct, frozen=True):
    """The first rule that the student's program broke in a stage."""

    rule: str
    message: str
    location: str = ""  # `file.py:12`, if it is known.
    source: str = ""  # The code in that line.
    faults: tuple[str, ...] = ()  # What the fault search had injected.
    timeline: tuple[TimelineLine, ...] = ()  # The last events.
    example: tuple[str, ...] = ()  # The steps of the generated case that failed, after shrinking.
    seed: int | None = None  # The seed of that case.


class Crash(msgspec.Struct, frozen=True):
    """A crash after an injected fault, which did not fail the stage because the program was restarted."""

    message: str
    location: str = ""


class StageResult(msgspec.Struct, frozen=True):
    """The verdict on one stage. A fault search and a generated workload have several `runs`."""

    number: int
    name: str
    title: str
    runs: int
    failure: Failure | None = None
    recording: str = ""  # Of the last run, as JSON lines, if it was requested.
    crashes: tuple[Crash, ...] = ()  # The first one at each location.


class ScoreRow(msgspec.Struct, frozen=True):
    """One measurement of the student's program and of the built-in component."""

    name: str
    student: str
    built_in: str


class LabResult(msgspec.Struct, frozen=True):
    """The verdicts on the stages that were checked, out of `stage_count`."""

    lab: str
    stage_count: int
    stages: tuple[StageResult, ...]
    score: tuple[ScoreRow, ...] = ()

    @property
    def failed_stage(self) -> StageResult | None:
        """The first stage that failed."""
        return next((stage for stage in self.stages if stage.failure is not None), None)
