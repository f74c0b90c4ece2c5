"""The part of a scenario that is needed to judge a recording of it. The recordings of a comparison contain it."""

from __future__ import annotations

from typing import Self

from pydantic import Field

from kubesim.api.stored import Object
from kubesim.lessons.scenario.load import Loaded
from kubesim.lessons.scenario.model import Model
from kubesim.lessons.scenario.schema import Counterexample, Expectation, Spec
from kubesim.lessons.scenario.traffic import describe_expectations
from kubesim.phrases import pluralize

NO_REQUESTS = "a replay sends no requests to Pods"


class Outline(Model):
    """The expectations, and the planned times to which their windows refer."""

    expect: list[Expectation] = Field(default=[])
    step_times: list[float | None] = Field(default=[])  # None for a step without `at`.
    until: float = 0
    same_output: list[int] = Field(default=[])
    unchecked: list[tuple[str, str]] = Field(default=[])  # What a replay cannot check, and why.
    changes: list[str] = Field(default=[])  # As they were given to `--set`.
    counterexample: Counterexample | None = None
    is_transient: bool = False  # Whether the counterexample's state ends within seconds of the test's failure.

    @classmethod
    def of(cls, loaded: Loaded) -> Self:
        """The outline of a scenario. After `--set`, its expectations lose their texts and deadlines."""
        spec = loaded.scenario.spec
        expect = spec.expect
        if loaded.variation.changes:
            expect = [each.model_copy(update={"say": "", "by": None}) for each in expect]
        return cls.model_construct(
            expect=expect,
            step_times=[step.at for step in spec.steps],
            until=spec.until,
            same_output=spec.replay.same_output,
            unchecked=unchecked_by_replay(spec),
            changes=list(loaded.variation.changes),
            counterexample=spec.counterexample,
        )

    def as_object(self) -> Object:
        """The outline as plain data."""
        return self.model_dump(mode="json", by_alias=True, exclude_defaults=True)


def unchecked_by_replay(spec: Spec) -> list[tuple[str, str]]:
    """The expectations of the traffic and of the steps that a replay skips, each with the reason."""
    found = [(text, NO_REQUESTS) for traffic in spec.traffic for text in describe_expectations(traffic)]
    for number, step in enumerate(spec.steps):
        if (packet := step.packet) is not None and packet.answered is not None:
            connections = f"{packet.answered} of {pluralize(packet.times, 'connection')}"
            found.append((f"in step {number}, {packet.to} answers {connections} from {packet.from_}", NO_REQUESTS))
        for line in step.kubectl:
            if line in spec.replay.skip_commands:
                outcome = "fails" if step.refused else "succeeds"
                found.append((f"`kubectl {line}` {outcome}", spec.replay.skip_commands[line]))
    return found
