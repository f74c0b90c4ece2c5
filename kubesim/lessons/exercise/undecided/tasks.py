"""Marks the undecided goals of a task in another tool's format, whose checks are scripts."""

from collections.abc import Iterable, Sequence
from contextlib import suppress

from kubesim.cluster import SimCluster
from kubesim.lessons.exercise.results import Result
from kubesim.lessons.exercise.task import Check, Task
from kubesim.lessons.exercise.undecided.fields import Facts
from kubesim.lessons.exercise.undecided.goals import results_in_script
from kubesim.lessons.exercise.undecided.tracking import Unknown, UnknownResults
from kubesim.sim.doubts import Doubt

NO_CHECKS = Doubt("nothing was checked, because no step has a verification script", "add `verify` to a step")


class TaskDoubts:
    """Follows the cluster of a task. `saved` is what `unknown_results` returned before a restart."""

    def __init__(self, cluster: SimCluster, task: Task, saved: Unknown) -> None:
        self._observer = observer = cluster.observer
        checks = [(check,) for step in task.steps for check in step.checks]
        self._has_checks = bool(checks)
        self._scripts = list(map(script_of, [step.checks for step in task.steps] if task.in_order else checks))
        self._unknown = UnknownResults(cluster.sim.trace.doubts, saved)
        observer.listen(lambda change: self._unknown.see(change, observer.latest), needs_heartbeats=False)

    def unknown_results(self) -> Unknown:
        """The containers whose programs have not run."""
        return self._unknown.save()

    def apply(self, goals: Sequence[Result]) -> list[Result]:
        """Takes the results of the scripts. One that neither holds nor has seen anything has not run yet."""
        if not self._has_checks:
            return [goal.with_doubt(NO_CHECKS if goal.holds else None) for goal in goals]
        world = self._observer.latest
        self._unknown.refresh(world)
        facts = Facts(world, self._unknown.by_object(world))
        marked = list(goals)
        for index, (goal, script) in enumerate(zip(goals, self._scripts, strict=False)):
            unknown = next(results_in_script(script, facts, holds=goal.holds), None)
            if unknown is not None and (goal.holds or goal.seen):
                marked[index] = goal.with_doubt(unknown.doubt)
        return marked


def script_of(checks: Iterable[Check]) -> str:
    """The text of the scripts that can be read."""
    texts = []
    for script in filter(None, (check.script for check in checks)):
        with suppress(OSError):
            texts.append(script.read_text(encoding="utf-8", errors="replace"))
    return "\n".join(texts)
