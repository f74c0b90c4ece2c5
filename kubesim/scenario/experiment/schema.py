"""The schema of `spec.experiment`. The manual's field reference is generated from these models."""

from collections.abc import Iterator
from typing import Annotated, Any, Literal, Self

from pydantic import Field, model_validator
from pydantic.alias_generators import to_camel

from kubesim.api.durations import parse_duration
from kubesim.scenario.spec.model import Model
from kubesim.scenario.spec.schema import NAME, Check
from kubesim.scenario.spec.values import Seconds

FieldPath = tuple[str | int, ...]
CASES_MAX = 3
DURATIONS = ("latency", "time_until", "time_until_first")
QUANTITIES = ("failed_requests", *DURATIONS, "times", "peak", "lowest", "integral")


def only_field(model: Model, what: str, *names: str) -> str:
    """The one of these fields that is set. Raises ValueError otherwise."""
    given = [name for name in names if getattr(model, name) is not None]
    if len(given) != 1:
        raise ValueError(f"{what} must have exactly one of {', '.join(map(to_camel, names))}")
    return given[0]


class Moments(Model):
    """Something that happens, selected as in [a stop](../stops.md). A text is short for `{see: TEXT}`."""

    see: str = Field(min_length=1, description="`TYPE [KIND[/NAME]]`. `kubesim narrate --moments` lists them.")
    where: dict[str, Any] = Field(default={}, description="Tests of the moment's values, as in a check.")

    @model_validator(mode="before")
    @classmethod
    def _from_text(cls, value: object) -> object:
        return {"see": value} if isinstance(value, str) else value


class ObjectCount(Model):
    """The number of objects that match, over time."""

    get: str = Field(description="KIND or KIND/NAME: `pods`.")
    namespace: str = Field(default="default", description="`*` means all.")
    selector: str = Field(default="", description="A label selector.")
    where: dict[str, Any] = Field(default={}, description="Tests of fields, as in a check.")
    ready: bool | None = Field(default=None, description="Only Pods or nodes that are Ready, or only the others.")
    with_terminating: bool = Field(default=False, description="Also count objects that are being deleted.")
    distinct: str = Field(default="", description="Count the different values of this field: `spec.nodeName`.")
    sum: str = Field(default="", description="Add up this field, if it is an integer: `status.readyReplicas`.")

    @model_validator(mode="after")
    def _one_field(self) -> Self:
        if self.distinct and self.sum:
            raise ValueError("a count cannot have both distinct and sum")
        return self

    @property
    def check(self) -> Check:
        """The check that selects its objects."""
        return Check(get=self.get, namespace=self.namespace, selector=self.selector, where=self.where, count=None)


class Measurement(Model):
    """A number with a goal. It has one of the fields from `failedRequests` to `integral`, and `atMost` or `atLeast`."""

    title: str = Field(min_length=1, description="What it measures, in a few words.")
    case: str = Field("", description="The case that it measures; required if there are cases.")
    from_: Seconds | None = Field(None, alias="from", description="When it starts. Default: the experiment's `from`.")
    until: Seconds | None = Field(None, description="When it ends. Default: at the end of the run.")
    failed_requests: str | None = Field(None, description="The number of failed requests of this `traffic`.")
    latency: str | None = Field(None, description="The 95th percentile of the answered requests of this `traffic`.")
    time_until: Check | None = Field(None, description="The time until this check holds, and then keeps holding.")
    time_until_first: Moments | None = Field(None, description="The time until this first happens.")
    times: Moments | None = Field(None, description="How often this happens.")
    peak: ObjectCount | None = Field(None, description="The highest value of this count.")
    lowest: ObjectCount | None = Field(None, description="Its lowest value.")
    integral: ObjectCount | None = Field(None, description="Its integral over minutes, such as Pod-minutes.")
    at_most: float | str | None = Field(None, description="The goal: a number, or for a time a duration.")
    at_least: float | str | None = Field(None, description="The goal, if more is better.")
    hint: str = Field("", description="Advice for a run that misses its goal.")

    @model_validator(mode="after")
    def _is_complete(self) -> Self:
        if not self.is_duration and isinstance(self.at_most or self.at_least, str):
            raise ValueError("the goal of a count must be a number")
        if not 0 <= self.limit < float("inf"):
            raise ValueError("a goal must be a finite number, and not negative")
        return self

    @property
    def is_duration(self) -> bool:
        """Whether its value is in seconds."""
        return only_field(self, "a measurement", *QUANTITIES) in DURATIONS

    @property
    def limit(self) -> float:
        """The value of its goal."""
        written = getattr(self, only_field(self, "a measurement", "at_most", "at_least"))
        return parse_duration(written) if isinstance(written, str) else float(written)


class Mark(Model):
    """A labelled time in the charts. It has one of `at`, `first`, `each` and `holds`."""

    label: str = Field(min_length=1, description="A few words.")
    case: str = Field("", description="Only in this case.")
    at: Seconds | None = Field(None, description="A fixed time.")
    until: Seconds | None = Field(None, description="With `at`: the end of a shaded interval.")
    first: Moments | None = Field(None, description="When this first happens.")
    each: Moments | None = Field(None, description="Every time that this happens.")
    holds: Check | None = Field(None, description="When this check becomes true, and stays so.")

    @model_validator(mode="after")
    def _one_time(self) -> Self:
        only_field(self, "a mark", "at", "first", "each", "holds")
        if self.until is not None and (self.at is None or self.until <= self.at):
            raise ValueError("until requires an earlier at")
        return self


Color = Literal["green", "lightGreen", "purple", "lightPurple", "blue", "amber", "red", "grey"]


class Series(Model):
    """One coloured area or line of a chart. It has `count` or `since`."""

    label: str = Field(min_length=1, description="Its text in the legend.")
    color: Color | None = Field(default=None, description="Default: by its position.")
    count: ObjectCount | None = Field(default=None, description="A count. It is stacked on the earlier series.")
    since: Moments | None = Field(
        default=None, description="A state. Each object has a row, which keeps this state until another one begins."
    )
    line: bool = Field(default=False, description="Draw the count as a line that is not stacked, such as a target.")

    @model_validator(mode="after")
    def _one_source(self) -> Self:
        only_field(self, "a series", "count", "since")
        if self.line and not self.count:
            raise ValueError("line requires count")
        return self


class Capacity(Model):
    """A line over the requests, for the rate that the Pods can answer."""

    count: ObjectCount = Field(description="The Pods that answer.")
    each: float = Field(gt=0, description="Requests per second that one of them can answer.")
    label: str = Field("capacity of the ready Pods", description="Its text in the legend.")


class Chart(Model):
    """A chart over time. It has one of `requests`, `latency` and `series`."""

    title: str = Field(default="", description="Required for `series`.")
    requests: str | None = Field(default=None, description="The failed and the answered requests of this `traffic`.")
    capacity: Capacity | None = Field(default=None, description="For `requests`.")
    latency: str | None = Field(default=None, description="The 95th percentile of the latency of this `traffic`.")
    series: list[Series] | None = Field(default=None, min_length=1, max_length=6, description="Counts or states.")
    per: str = Field(default="", description="For counts: a row for each value of this field, as `spec.nodeName`.")
    rows: list[str] = Field(default=[], description="With `per`: values that have a row even if nothing is counted.")
    max: float | None = Field(default=None, gt=0, description="The top of the axis. Default: that of all known runs.")

    @model_validator(mode="after")
    def _is_consistent(self) -> Self:
        only_field(self, "a chart", "requests", "latency", "series")
        if self.series and not self.title:
            raise ValueError("a chart with series needs a title")
        if self.capacity and not self.requests:
            raise ValueError("capacity requires requests")
        counts = {each.count is not None for each in self.series or ()}
        if len(counts) > 1:
            raise ValueError("a chart cannot mix count and since")
        if self.rows and not self.per:
            raise ValueError("rows requires per")
        if self.per and counts != {True}:
            raise ValueError("per requires series with count")
        return self


CaseName = Annotated[str, Field(pattern=NAME)]


class Experiment(Model):
    """`spec.experiment` makes a scenario an experiment, and its parameters [settings](#setting)."""

    from_: Seconds = Field(0, alias="from", description="When the measurements and the charts start.")
    cases: dict[CaseName, str] = Field(
        default={}, max_length=CASES_MAX, description="Up to three runs side by side, each with a name and a title."
    )
    measurements: list[Measurement] = Field(min_length=1, max_length=4, description="Usually two or three.")
    marks: list[Mark] = Field(default=[], max_length=10, description="The causes and effects to mark in the charts.")
    charts: list[Chart] = Field(
        default=[], max_length=4, description="Default: the requests of the first `traffic`, and the Pods."
    )
    hint: str = Field("", description="Shown if no measurement that misses its goal has a `hint`.")
    conclusion: str = Field(min_length=1, description="The paragraph that appears when all goals are met.")

    @model_validator(mode="after")
    def _distinct_titles(self) -> Self:
        if len({each.title for each in self.measurements}) < len(self.measurements):
            raise ValueError("two measurements have the same title")
        return self


def parts_of[Part: Model](value: object, kind: type[Part], path: FieldPath = ()) -> Iterator[tuple[FieldPath, Part]]:
    """Yields the models of a kind that are nested in a value, with their paths in the file."""
    if isinstance(value, kind):
        yield path, value
    elif isinstance(value, list):
        for index, item in enumerate(value):
            yield from parts_of(item, kind, (*path, index))
    elif isinstance(value, Model):
        for name, item in value:
            yield from parts_of(item, kind, (*path, to_camel(name)))
