"""The part of a scenario that is needed to judge a recording of it. The recordings of a comparison contain it."""

from __future__ import annotations

from typing import Self

from pydantic import Field

from kubesim.api.stored import Object
from kubesim.lessons.scenario.model import Model
from kubesim.lessons.scenario.schema import Expectation, Spec


class Outline(Model):
    """The expectations, and the planned times to which their windows refer."""

    expect: list[Expectation] = Field(default=[])
    step_times: list[float | None] = Field(default=[])  # None for a step without `at`.
    until: float = 0
    same_output: list[int] = Field(default=[])

    @classmethod
    def of(cls, spec: Spec) -> Self:
        """The outline of a scenario."""
        times = [step.at for step in spec.steps]
        outputs = spec.replay.same_output
        return cls.model_construct(expect=spec.expect, step_times=times, until=spec.until, same_output=outputs)

    def as_object(self) -> Object:
        """The outline as plain data."""
        return self.model_dump(mode="json", by_alias=True, exclude_defaults=True)
