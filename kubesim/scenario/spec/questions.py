"""Questions in a lesson, and the feedback on an answer.

A question does not affect the run. It is a narration line at which a terminal or a page waits.
"""

from string import ascii_lowercase
from typing import Annotated, Any, Literal, NamedTuple, Self

from pydantic import BeforeValidator, ConfigDict, Field, model_validator

from kubesim.scenario.spec.model import DEPRECATED, Model
from kubesim.scenario.spec.typed_answer import judge_answer
from kubesim.scenario.spec.values import Lines, Seconds, as_list


class Choice(Model):
    """One choice. A plain string is short for `{text: …}`."""

    model_config = ConfigDict(coerce_numbers_to_str=True)

    text: str = Field(min_length=1, description="The answer.")
    right: bool = Field(False, description="Whether it is correct. If no choice is, the question is a poll.")
    say: str = Field("", description="Feedback for a student who chooses it.")
    mark: str = Field(
        default="",
        description="At a stop: the [part of the figure](figures.md) that also selects this choice. Each choice needs "
        "a different part. It cannot be an object such as `node/node-1`; to let the student select a node for a Pod, "
        "use [`decide: scheduler`](#stopquestion).",
    )

    @model_validator(mode="before")
    @classmethod
    def _from_text(cls, value: Any) -> Any:
        return value if isinstance(value, dict | list | Choice) else {"text": value}


def result_name(stop_title: str, question: str) -> str:
    """The name under which a student's result is stored. An edited question has another, and so no result."""
    return f"question {stop_title}: {question}"


class Reply(NamedTuple):
    """The feedback on an answer. `right` is None if there was no answer, or the question has no correct one."""

    right: bool | None
    text: str


class Question(Model):
    """A question to the student. A plain string is short for `{question: …}`."""

    model_config = ConfigDict(coerce_numbers_to_str=True)

    question: str = Field(min_length=1, description="The question.")
    after: Seconds = Field(
        0, description="Asked this long after its step starts. Put it at a stop instead.", json_schema_extra=DEPRECATED
    )
    choices: list[Choice] = Field(default=[], max_length=9, description="If omitted, the answer is free text.")
    accept: Lines = Field(
        default=[], description="Free text is correct if it [states](typed-answers.md) one of these words or numbers."
    )
    answer: str = Field("", description="The explanation shown after any answer.")

    @model_validator(mode="before")
    @classmethod
    def _from_text(cls, value: Any) -> Any:
        return {"question": value} if isinstance(value, str) else value

    @model_validator(mode="after")
    def _one_kind(self) -> Self:
        if self.choices and self.accept:
            raise ValueError("a question has choices, or words to accept in free text, not both")
        if len(self.choices) == 1:
            raise ValueError("a question has at least two choices, or none")
        return self

    @property
    def lettered(self) -> dict[str, Choice]:
        """The choices by their letters: a, b, c."""
        return dict(zip(ascii_lowercase, self.choices, strict=False))

    def reply(self, given: str) -> Reply:
        """Returns the feedback for a choice's letter, free text or an empty answer."""
        chosen = self.lettered.get(given.lower())
        best = next((choice for choice in self.choices if choice.right), None)
        right = None
        if chosen is not None and best is not None:
            right = chosen.right
        elif self.accept and given.strip():
            right = judge_answer(given, self.accept, self.question) == "right"
        parts = [chosen.say] if chosen is not None else []
        if best is not None and not right:
            parts += [f"The answer: {best.text.rstrip('.')}.", best.say]
        return Reply(right, " ".join(part.strip() for part in (*parts, self.answer) if part))

    def as_data(self) -> dict[str, Any]:
        """The question as plain data, for narration lines, recordings and pages."""
        return self.model_dump(exclude_defaults=True, exclude={"after"})


class StopQuestion(Question):
    """A question at a stop. With `decide`, [the student makes a component's decision](../drills.md) in the figure."""

    decide: Literal["scheduler", "deployment-controller"] | None = Field(
        None, description="The component whose next decision supplies the choices and their feedback."
    )
    skip: int = Field(0, ge=0, description="With `decide`: ask about the decision after this many others.")
    all: bool = Field(False, description="With `decide`: also ask about each later decision, in turn.")

    @model_validator(mode="after")
    def _one_source(self) -> Self:
        if self.decide and (self.choices or self.accept):
            field = "choices" if self.choices else "accept"
            raise ValueError(f"the decision supplies the choices; remove either decide or {field}")
        if self.decide and "after" in self.model_fields_set:
            raise ValueError("a question with decide is asked at its stop; remove after, or move it to the stop")
        if not self.decide and (self.skip or self.all):
            raise ValueError("skip and all require decide")
        return self


Questions = Annotated[list[Question], BeforeValidator(as_list)]
