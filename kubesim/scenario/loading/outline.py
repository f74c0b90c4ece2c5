"""The part of a scenario that is needed to judge a recording of it. The recordings of a comparison contain it."""

from typing import Self

from pydantic import Field

from kubesim.api.masking import MASK, masked_command, masked_step, masked_where
from kubesim.api.stored import Object
from kubesim.phrases import pluralize
from kubesim.scenario.loading.loaded import Loaded
from kubesim.scenario.spec.counterexample import Counterexample
from kubesim.scenario.spec.model import Model
from kubesim.scenario.spec.schema import Answers, Check, Count, Expectation, Spec, Traffic

NO_PACKETS = "a replay skips `packet` steps"


class LoadOutline(Model):
    """The expectations of one load."""

    name: str
    answered: Count | None = None
    failed: Count | None = None
    answers: list[Answers] = Field(default=[])

    @classmethod
    def of(cls, traffic: Traffic) -> Self:
        """Leaves out the target, whose URL can contain a token."""
        return cls(name=traffic.name, answered=traffic.answered, failed=traffic.failed, answers=traffic.answers)


class Outline(Model):
    """The expectations, and the planned times to which their windows refer."""

    expect: list[Expectation] = Field(default=[])
    traffic: list[LoadOutline] = Field(default=[])
    step_times: list[float | None] = Field(default=[])  # None for a step without `at`.
    until: float = 0
    same_output: list[int] = Field(default=[])
    unchecked: list[tuple[str, str]] = Field(default=[])  # What a replay cannot check, and why.
    changes: list[str] = Field(default=[])  # As they were given to `--set`.
    counterexample: Counterexample | None = None
    is_transient: bool = False  # Whether the counterexample's state ends within seconds of the test's failure.
    follows_placement: bool = False  # Whether the simulated run has placed its Pods as the real one did.

    @classmethod
    def of(cls, loaded: Loaded) -> Self:
        """The outline of a scenario. After `--set`, its expectations lose their texts and deadlines."""
        spec = loaded.scenario.spec
        expect = list(map(without_secret_values, spec.expect))
        if loaded.variation.changes:
            expect = [each.model_copy(update={"say": "", "by": None}) for each in expect]
        return cls.model_construct(
            expect=expect,
            traffic=[LoadOutline.of(each) for each in spec.traffic],
            step_times=[step.at for step in spec.steps],
            until=spec.until,
            same_output=spec.replay.same_output,
            unchecked=unchecked_by_replay(spec),
            changes=masked_changes(loaded),
            counterexample=spec.counterexample,
        )

    def as_object(self) -> Object:
        """The outline as plain data."""
        return self.model_dump(mode="json", by_alias=True, exclude_defaults=True)


def masked_changes(loaded: Loaded) -> list[str]:
    """The arguments of `--set`, without a value that is masked in the steps."""
    if not loaded.variation.changes:
        return []
    spec = loaded.scenario.spec.model_dump(mode="json", by_alias=True, exclude_defaults=True)
    steps = [*spec["steps"], {"registry": spec.get("cluster", {}).get("registries", [])}]
    whole = str(steps)
    masked = str(list(map(masked_step, steps)))
    changes = []
    for change in loaded.variation.changes:
        name, _, value = change.partition("=")
        is_secret = value and whole.count(value) > masked.count(value)
        changes.append(f"{name}={MASK}" if is_secret else change)
    return changes


def without_secret_values(expectation: Expectation) -> Expectation:
    """A comparison cannot check an expectation about a Secret, so it does not need the values."""
    checks = {name: value for name, value in expectation if isinstance(value, Check)}
    masked = {
        name: each.model_copy(update={"where": masked_where(each.get, each.where)}) for name, each in checks.items()
    }
    return expectation.model_copy(update=masked)


def unchecked_by_replay(spec: Spec) -> list[tuple[str, str]]:
    """The expectations of the steps that a replay skips, each with the reason."""
    found = []
    for number, step in enumerate(spec.steps):
        if (packet := step.packet) is not None and packet.answered is not None:
            connections = f"{packet.answered} of {pluralize(packet.times, 'connection')}"
            found.append((f"in step {number}, {packet.to} answers {connections} from {packet.from_}", NO_PACKETS))
        for line in step.kubectl:
            if line in spec.replay.skip_commands:
                outcome = "fails" if step.refused else "succeeds"
                found.append((f"`kubectl {masked_command(line)}` {outcome}", spec.replay.skip_commands[line]))
    return found
