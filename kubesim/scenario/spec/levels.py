"""The levels of a drill, which is a scenario that repeats its question with other parameter values."""

from collections.abc import Collection, Iterator, Sequence
from typing import Any

from pydantic import Field

from kubesim.kubectl.command import unknown
from kubesim.scenario.spec.model import Model

STREAK = 3  # By default, so many correct first tries in a row complete a level that is not shuffled.
REFUTES = "refutes"  # In a round of a shuffled level, this key is not a parameter.
SEED = "seed"  # The only parameter of a level with a function.
WITHOUT_STEPS = {"until": "1s", "steps": [{"say": "This drill has no steps. `kubesim run` asks its questions."}]}
NEEDS_STEPS = "the drill {} has only questions, and no steps; answer them with `kubesim run`, or add it to a course"
FieldPath = tuple[str | int, ...]


class Level(Model):
    """A part of [a drill](../drills.md). A streak of correct first tries completes it."""

    title: str = Field(min_length=1, description="A few words. A student's progress is stored under them.")
    about: str = Field(min_length=1, description="Teaches what the level asks. It is shown before the first round.")
    rule: str = Field("", description="A reminder, which is shown in every round.")
    set: dict[str, Any] = Field(default={}, description="Values of parameters for all of its rounds.")
    example: dict[str, Any] | None = Field(None, description="A round that is shown with its answer, beside `about`.")
    rounds: list[dict[str, Any]] = Field(min_length=1, description="Each has the values of parameters for one run.")
    shuffle: bool = Field(
        False,
        description="Asks the rounds in a random order, with [a longer goal](../drills.md#the-goal-of-a-level). "
        "A round can then list under `refutes` the misconceptions that give a wrong answer in it.",
    )
    streak: int | None = Field(
        None,
        ge=1,
        le=12,
        description="The length of the goal. The default is 3; with `shuffle`, it depends on the number of choices.",
    )
    first_round: int | None = Field(None, ge=1, description="The number of the round that begins the level.")
    function: str = Field(
        "",
        description="The name of [a built-in level](../drills.md#built-in-levels). It replaces the scenario's steps, "
        "and each round has only a `seed`.",
    )
    question: str = Field("", description="The question of a level with `function`.")

    def runs(self) -> Iterator[tuple[FieldPath, dict[str, Any]]]:
        """Yields the field and the values of the example, and then of each round."""
        if self.example is not None:
            yield ("example",), self.set | self.example
        for number, values in enumerate(self.rounds):
            yield ("rounds", number), self.set | self.parameters_in(values)

    def parameters_in(self, values: dict[str, Any]) -> dict[str, Any]:
        """The values of a round, without its misconceptions."""
        return {name: value for name, value in values.items() if name != REFUTES or not self.shuffle}

    def refuted_by(self, path: FieldPath) -> list[str]:
        """The misconceptions that give a wrong answer in the round with this field."""
        return list(self.rounds[int(path[1])].get(REFUTES, ())) if self.shuffle and path[1:] else []


def problems_in_levels(levels: Sequence[Level], parameters: Collection[str]) -> Iterator[tuple[FieldPath, str]]:
    """Yields each problem with its field below `spec`."""
    for number, level in enumerate(levels):
        if any(earlier.title == level.title for earlier in levels[:number]):
            yield ("levels", number, "title"), "two levels have the same title"
        written: list[tuple[FieldPath, dict[str, Any]]] = [(("set",), level.set), (("example",), level.example or {})]
        written += [(("rounds", index), level.parameters_in(values)) for index, values in enumerate(level.rounds)]
        yield from ((("levels", number, *path), problem) for path, problem in _problems_in_goal(level))
        yield from ((("levels", number, *path), problem) for path, problem in _problems_in_function(level))
        known = [SEED] if level.function else list(parameters)
        for path, values in written:
            for name in (each for each in values if each not in known):
                problem = unknown(f"parameter {name!r}", name, known)
                needs_shuffle = name == REFUTES and not level.shuffle
                yield ("levels", number, *path), f"{REFUTES} needs `shuffle: true`" if needs_shuffle else problem


def has_only_functions(spec: object) -> bool:
    """Whether a scenario's written `spec` has levels, and each names a function. Then it needs no steps."""
    levels = spec.get("levels") if isinstance(spec, dict) else None
    if not isinstance(levels, list) or not levels:
        return False
    return all(isinstance(level, dict) and level.get("function") for level in levels)


def _problems_in_function(level: Level) -> Iterator[tuple[FieldPath, str]]:
    if bool(level.function) != bool(level.question):
        yield ("question",), "a level needs both `function` and `question`, or neither"
    if not level.function:
        return
    from kubesim.scenario.drills.functions import level_functions  # Most scenarios have no such level.

    if level.function not in (names := list(level_functions())):
        yield ("function",), unknown(f"function {level.function!r}", level.function, names)
    for path, values in level.runs():
        if type(values.get(SEED)) is not int:
            yield path, "expected a whole number as the seed, such as {seed: 1}"


def _problems_in_goal(level: Level) -> Iterator[tuple[FieldPath, str]]:
    if (level.first_round or 1) > len(level.rounds):
        yield ("firstRound",), f"the last round has the number {len(level.rounds)}"
    for index, values in enumerate(level.rounds if level.shuffle else ()):
        names = values.get(REFUTES, [])
        if not isinstance(names, list) or not all(isinstance(each, str) for each in names):
            yield ("rounds", index, REFUTES), "expected a list of names, such as [ignores memory]"
