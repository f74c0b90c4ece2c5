"""The table that leads a lesson's comparison: each expectation, and when each side met it."""

from typing import Final, Literal

import msgspec

from kubesim.api.stored import Object

RowStatus = Literal["agrees", "explained", "varies", "differs", "not recorded", "not comparable"]
NOT_COMPARABLE: Final = "not comparable"  # It differs, but depends on a behavior that only the simulated side has.
MARKS = {True: "✔", False: "✘", None: "-"}
REACHED_CELLS = {True: "✘ yes", False: "no", None: "-"}  # To reach the state of a counterexample is a failure.
REMARK_MARKS = {"explained": "≈ ", "varies": "≈ ", "differs": "✘ ", NOT_COMPARABLE: "? "}


class Observation(msgspec.Struct, frozen=True):
    """What one run did about one expectation. Times are in seconds from the start of the run."""

    is_met: bool | None  # None if the recording lacks what the expectation reads.
    at: float | None = None  # When it was met or violated. An `always` or a `never` that holds has no time.
    cause_at: float | None = None  # When its timer started, if the lesson names that cause.
    seen: str = ""  # The actual state, if it was not met.

    def as_object(self) -> Object:
        """The observation as plain data."""
        found = {"met": self.is_met, "seconds": self.at, "causeSeconds": self.cause_at, "seen": self.seen or None}
        return {key: value for key, value in found.items() if value is not None or key == "met"}


class Row(msgspec.Struct, frozen=True):
    """One expectation on both sides. `remark` gives a timer's duration, or says why the sides differ."""

    text: str
    a: Observation
    b: Observation
    status: RowStatus
    remark: str = ""
    step: int = 0  # The step during which it was decided.
    is_counterexample: bool = False
    is_outage: bool = False  # Then each side's time is that of its first failed request.

    @property
    def marks(self) -> list[str]:
        """A mark for each side. `≠` means that an outage differs, or the times at which both met the expectation."""
        if self.is_counterexample:
            return ["✘" if side.is_met else "-" for side in (self.a, self.b)]
        if self.is_outage and self.status == "not recorded":
            return ["-", "-"]
        if self.status in ("differs", NOT_COMPARABLE) and (self.is_outage or (self.a.is_met and self.b.is_met)):
            return ["≠", "≠"]
        return [MARKS[side.is_met] for side in (self.a, self.b)]

    @property
    def cells(self) -> tuple[str, str]:
        """The mark and the time of each side, such as `✔ 1:42`."""
        if self.is_counterexample:
            return REACHED_CELLS[self.a.is_met], REACHED_CELLS[self.b.is_met]
        times = ["" if side.at is None else f" {minutes(side.at)}" for side in (self.a, self.b)]
        return self.marks[0] + times[0], self.marks[1] + times[1]

    @property
    def marked_remark(self) -> str:
        """The remark, with a mark unless both sides agree."""
        return REMARK_MARKS.get(self.status, "") + self.remark

    def as_object(self) -> Object:
        """The row as plain data."""
        found: Object = {
            "expectation": self.text,
            "status": self.status,
            "a": self.a.as_object(),
            "b": self.b.as_object(),
        }
        if self.remark:
            found["remark"] = self.remark
        if self.is_outage:
            found["outage"] = True
        return found


def minutes(seconds: float) -> str:
    """`1:42`."""
    whole, rest = divmod(int(seconds + 0.001), 60)
    return f"{whole}:{rest:02}"
