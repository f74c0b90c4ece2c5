"""Generated workloads: a stage's cases are drawn from a seed, and a failing case is shrunk to a small example."""

from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from random import Random
from typing import Any

from kubesim.sim.chance import Chance

DEFAULT_SEED = 1


class Step:
    """One step of a generated case. Subclass it as a frozen dataclass, whose `__str__` is one readable line."""

    def simpler(self) -> Iterable[Step]:
        """Simpler steps that may replace this one in a failing case, the simplest first."""
        return ()


Case = tuple[Step, ...]


@dataclass(frozen=True)
class Workload:
    """The generated cases of a stage. Each runs on a new cluster, with the stage's rules.

    Attributes:
        generate: Returns the steps of one case. It must depend only on the random stream that it receives.
        script: Called with a `Run` and the steps. Shrinking drops and simplifies steps, so a correct program must pass
            with any selection of them: skip a step whose object does not exist, and derive what is expected from the
            cluster.
        cases: The number of cases.
        shrink_runs: The maximum number of runs that are spent on shrinking a failing case.
        cluster: Options that override those of the lab, instead of the stage's options.
    """

    generate: Callable[[Random], Iterable[Step]]
    script: Callable[[Any, Sequence[Any]], Awaitable[None]]
    cases: int = 1
    shrink_runs: int = 60
    cluster: Mapping[str, Any] | None = None

    def cases_of(self, stage: str, seed: int) -> Iterator[Case]:
        """The cases for a seed. Each has its own stream, so it does not depend on other cases or stages."""
        for number in range(self.cases):
            yield tuple(self.generate(Chance(seed).stream(f"{stage}/{number}")))


def shrink(case: Case, still_fails: Callable[[Case], bool], runs: int) -> Case:
    """Returns the smallest failing case that it finds with at most `runs` calls of `still_fails`."""
    tried = [case]

    def fails(candidate: Case) -> bool:
        if len(tried) > runs or candidate in tried:
            return False
        tried.append(candidate)
        return still_fails(candidate)

    while True:
        smaller = simplify_steps(drop_steps(case, fails), fails)
        if smaller == case:
            return case
        case = smaller


def drop_steps(case: Case, fails: Callable[[Case], bool]) -> Case:
    """Drops halves of the case, then quarters, and so on. It begins at the end, which a failing run may not reach."""
    size = len(case)
    while size > 1:
        size = (min(size, len(case)) + 1) // 2
        for end in range(len(case), 0, -size):
            candidate = case[: max(end - size, 0)] + case[end:]
            if candidate and fails(candidate):
                case = candidate
    return case


def simplify_steps(case: Case, fails: Callable[[Case], bool]) -> Case:
    """Replaces each step with simpler ones for as long as the case fails."""
    for index in reversed(range(len(case))):
        while smaller := next(filter(fails, with_simpler_step(case, index)), None):
            case = smaller
    return case


def with_simpler_step(case: Case, index: int) -> Iterator[Case]:
    """The cases in which one step is simpler."""
    return ((*case[:index], step, *case[index + 1 :]) for step in case[index].simpler())
