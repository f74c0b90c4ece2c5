"""The stops that an author writes for a step. `kubesim.presentation.stops` resolves them from the recording."""

from collections.abc import Iterable, Sequence
from string import Formatter
from typing import Any, Self

from pydantic import Field, model_validator

from kubesim.api.resources import Resource
from kubesim.history.where import CheckError
from kubesim.kubectl.command import unknown
from kubesim.scenario.spec.model import Model
from kubesim.scenario.spec.questions import Question, StopQuestion
from kubesim.scenario.spec.values import Seconds


class Stop(Model):
    """A moment at which the lesson pauses, with its sentences and its figure. See [Stops](../stops.md)."""

    title: str = Field(min_length=1, description="A few words.")
    say: str = Field(min_length=1, description="One or two sentences, with placeholders such as `{count}`.")
    note: str = Field("", description="A detail, shown in smaller text.")
    see: str = Field(
        "",
        description="`TYPE [KIND[/NAME]]`: the first such moment after the previous stop. `kubesim narrate --moments` "
        "lists them. Default: the moment of the previous stop, or the start of the step.",
    )
    where: dict[str, Any] = Field(default={}, description="Tests of the moment's values, as in a check.")
    all: bool = Field(False, description="Run to the last such moment in the step.")
    within: Seconds | None = Field(None, description="With `all`: only the moments up to this long after the first.")
    after: Seconds | None = Field(None, description="Then run on for this long. `0s` finishes the instant.")
    figure: str = Field("", description="The figure. Default: that of the previous stop, and at first `cluster`.")
    mark: str = Field(
        "", description="The highlighted part of the figure, or objects as `KIND/NAME`. Default: the moment's object."
    )
    show: list[str] | None = Field(
        None,
        description="The [subject of the figure](figures.md): objects as `KIND/NAME`, and a panel. Default: that of "
        "the previous stop.",
    )
    output: bool = Field(False, description="Show the output of the latest kubectl command on the page.")
    ask: StopQuestion | None = Field(None, description="A question about what happens next.")

    @model_validator(mode="after")
    def _consistent(self) -> Self:
        if not self.see and (self.where or self.all):
            raise ValueError("where and all require see")
        if self.within is not None and not self.all:
            raise ValueError("within requires all")
        asked = _texts_of(self.ask) if self.ask else []
        for text in (self.title, self.say, self.note, *asked):
            try:
                list(Formatter().parse(text))
            except ValueError:
                raise ValueError("a brace is not part of a placeholder; write {{ or }} for a literal one") from None
        if self.timed_question and any("{" in text or "}" in text for text in asked):
            raise ValueError("a question with after is also asked without its stop, so it cannot have placeholders")
        return self

    @property
    def timed_question(self) -> Question | None:
        """Its question, if `after` says when to ask it in a run that shows no stops."""
        return self.ask if self.ask and "after" in self.ask.model_fields_set else None


def _texts_of(question: Question) -> list[str]:
    return [question.question, question.answer, *(text for each in question.choices for text in (each.text, each.say))]


def kinds_named_by(stops: Sequence[Stop]) -> dict[str, Resource | None]:
    """Returns the kinds that stops select, show or mark, in lower case. Only a built-in kind has a resource."""
    if not stops:
        return {}
    from kubesim.presentation.figures.targets import is_target

    selected = [stop.see.partition(" ")[2].strip() for stop in stops]
    shown = [each for stop in stops for each in (stop.mark, *(stop.show or ())) if is_target(each)]
    kinds = kinds_of_targets([*selected, *shown])
    if "validatingadmissionpolicy" in kinds:  # Without its bindings, a policy would be drawn as not enforced.
        kinds |= kinds_of_targets(["validatingadmissionpolicybinding"])
    return kinds


def kinds_of_targets(targets: Iterable[str]) -> dict[str, Resource | None]:
    """Returns the kinds of targets such as `pod/web`, in lower case."""
    from kubesim.presentation.figures.targets import resource_named

    found = {word: resource_named(word) for each in targets if (word := each.partition("/")[0])}
    return {(resource.kind if resource else word).lower(): resource for word, resource in found.items()}


def problem_with_figure(name: str) -> str:
    """Returns what is wrong with the name of a figure, or ""."""
    from kubesim.presentation.figures.catalog import FIGURES  # Most scenarios name none.

    if name in FIGURES:
        return ""
    return f"figure: {unknown(f'figure {name!r}', name, list(FIGURES))} (there are {', '.join(FIGURES)})"


def problem_with_stop(stop: Stop, figure: str) -> str:
    """Returns what is wrong with a stop, as `FIELD: problem`, or "". `figure` is the figure that it shows."""
    # Imported here, because most scenarios have no stops.
    from kubesim.presentation.figures.catalog import DEFAULT_FIGURE, FIGURES
    from kubesim.presentation.figures.targets import is_target
    from kubesim.presentation.stops.selection import Selector

    figure = figure or DEFAULT_FIGURE
    if stop.figure and (problem := problem_with_figure(stop.figure)):
        return problem
    if figure not in FIGURES:
        return ""  # An earlier stop has the error.
    marks = FIGURES[figure].marks
    known = FIGURES[figure].panels
    objects_max = FIGURES[figure].objects_max
    if stop.mark and stop.mark not in marks and not is_target(stop.mark):
        problem = unknown(f"part {stop.mark!r}", stop.mark, marks)
        return f"mark: {problem} ({figure} has {', '.join(marks)}; write an object as KIND/NAME)"
    if stop.ask and (problem := _problem_with_choices(stop.ask, figure, marks)):
        return problem
    panels = [each for each in stop.show or () if not is_target(each)]
    if (panel := next((each for each in panels if each not in known), None)) is not None:
        return f"show: {unknown(f'panel {panel!r}', panel, known)} (write KIND/NAME, or one of {', '.join(known)})"
    if len(panels) > 1 or len(stop.show or ()) - len(panels) > objects_max:
        return f"show: the figure has room for {objects_max} objects and one panel"
    try:
        if stop.see:
            Selector(stop.see, stop.where).check_type()
    except CheckError as error:
        return str(error)
    return ""


def _problem_with_choices(question: Question, figure: str, marks: Sequence[str]) -> str:
    used = set[str]()
    for index, choice in enumerate(question.choices):
        if not choice.mark:
            continue
        field = f"ask.choices.{index}.mark"
        if choice.mark not in marks:
            return (
                f"{field}: {unknown(f'part {choice.mark!r}', choice.mark, marks)} ({figure} has {', '.join(marks)})\n"
                "A choice marks a part of the figure, not an object. "
                "To let the student select a node for a Pod, write `decide: scheduler` instead of `choices`."
            )
        if choice.mark in used:
            return f"{field}: an earlier choice also marks {choice.mark!r}; a part can select only one choice"
        used.add(choice.mark)
    return ""
