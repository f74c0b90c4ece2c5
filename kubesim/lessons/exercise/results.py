"""The result of a goal, and the points of an exercise."""

from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    from kubesim.sim.doubts import Doubt


class Result(NamedTuple):
    """The result of one goal. It is stored, so a new field needs a default.

    `lost`: it can only be reached after a reset. `seen`: the actual state. `given`: it held at the start and only has
    to be preserved. `found`: the relevant fields, for the teacher only because they would reveal the solution.
    `temporary`: it holds, but failed the durability check. `undecided`: it neither holds nor is missed, for that
    `reason`.
    """

    say: str
    holds: bool
    lost: bool = False
    seen: str = ""
    points: int = 1
    given: bool = False
    found: str = ""
    temporary: bool = False
    undecided: bool = False
    reason: str = ""
    remedy: str = ""

    @property
    def is_missed(self) -> bool:
        """Whether it certainly does not hold."""
        return not self.holds and not self.undecided

    def with_doubt(self, doubt: Doubt | None) -> Result:
        """This result, or an undecided one if there is a doubt."""
        if doubt is None:
            return self
        return self._replace(holds=False, seen="", found="", undecided=True, reason=doubt.reason, remedy=doubt.remedy)


def doubts_of(results: Iterable[Result]) -> list[Doubt]:
    """The doubts of the undecided goals."""
    from kubesim.sim.doubts import Doubt  # A command that only prints results does not import the simulation.

    return [Doubt(each.reason, each.remedy) for each in results if each.undecided]


def points_of(results: Sequence[Result]) -> int:
    """The points earned. Goals that held at the start count only once another is reached, so idling earns nothing."""
    held = [each for each in results if each.holds]
    has_worked = len(held) == len(results) or any(not each.given for each in held)
    return sum(each.points for each in held) if has_worked else 0


def undecided_points_of(results: Sequence[Result]) -> int:
    """The points that would be added if the undecided goals held."""
    return points_of([each._replace(holds=not each.is_missed) for each in results]) - points_of(results)


def is_missed(goal: Mapping[str, Any]) -> bool:
    """`Result.is_missed` for a goal in JSON. That of a lab, or of an earlier release, lacks `undecided`."""
    return not goal["holds"] and not goal.get("undecided")
