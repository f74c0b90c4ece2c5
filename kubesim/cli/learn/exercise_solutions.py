"""`kubesim exercise test`: runs the solutions and the mistakes of an exercise, and prints each result."""

from functools import partial

import click

from kubesim.cli.learn.solution_shell import shell_for
from kubesim.cli.main import FAILED, NO_VERDICT
from kubesim.cli.shared.trust import print_flag_notices
from kubesim.cli.visible import visible
from kubesim.lessons.exercise import Exercise, Result
from kubesim.lessons.exercise.results import points_of
from kubesim.lessons.exercise.schema import Mistake, Repair
from kubesim.lessons.exercise.trial import trial, try_repair
from kubesim.sim import run
from kubesim.sim.doubts import Doubt, no_verdict

RUNS_SCRIPTS = "runs its solutions on this machine"


def try_solutions(found: Exercise) -> int:
    """Returns the exit code."""
    print_flag_notices(found.start.scenario.spec.cluster)
    untouched: list[Result] = []
    doubts: list[Doubt] = []
    has_passed = (try_with_needs if found.spec.needs else try_in_virtual_time)(found, untouched, doubts)
    for goal in untouched:
        if goal.given:
            click.echo(visible(f"Already reached at the start: {goal.say}"), err=True)
    possible = sum(each.points for each in untouched)
    click.echo(f"An empty answer gets {points_of(untouched)} of {possible} points.", err=True)
    if not has_passed:
        return FAILED
    if doubts:
        click.echo(visible(f"? {no_verdict(doubts)}"))
    return NO_VERDICT if doubts else 0


def try_in_virtual_time(found: Exercise, untouched: list[Result], doubts: list[Doubt]) -> bool:
    """Whether no check has failed."""
    shell = shell_for(found)
    problems = run(partial(trial, found, untouched=untouched, doubts=doubts, shell=shell))
    passed = [print_result("The initial state is broken, and the solution fixes it.", problems, doubts)]
    for repair in (*found.spec.other_solutions, *found.spec.mistakes):
        own: list[Doubt] = []
        passed.append(print_repair(repair, run(partial(try_repair, found, repair, doubts=own, shell=shell)), own))
        doubts += own
    return all(passed)


def try_with_needs(found: Exercise, untouched: list[Result], doubts: list[Doubt]) -> bool:
    """The same for an exercise whose scripts need the programs of this machine."""
    from kubesim.grading.own_solutions import missing_programs, solution_of, try_with_programs

    spec = found.spec
    repairs = [*spec.other_solutions, *spec.mistakes]
    runs_scripts = bool(spec.scripts or repairs)
    missing = missing_programs(found, runs_scripts=runs_scripts)
    if missing is None and not runs_scripts:
        return try_in_virtual_time(found._replace(spec=spec.model_copy(update={"needs": []})), untouched, doubts)
    if missing is None:
        found.start.consent.ask(RUNS_SCRIPTS, ", ".join(spec.needs))
    problems = run(partial(trial, found, untouched=untouched, doubts=doubts))
    passed = [print_result("The initial state is broken.", problems, doubts)]
    if missing is not None:
        doubts.append(missing)
        return all(passed)
    for repair in (solution_of(found), *repairs):
        own: list[Doubt] = []
        passed.append(print_repair(repair, try_with_programs(found, repair, own), own))
        doubts += own
    return all(passed)


def print_repair(repair: Repair, problems: list[str], doubts: list[Doubt]) -> bool:
    """Prints the result of another solution or a mistake."""
    verdict = "rejected" if isinstance(repair, Mistake) else "accepted"
    return print_result(f"{verdict}: {repair.say}", [f"{repair.say}: {each}" for each in problems], doubts)


def print_result(claim: str, problems: list[str], doubts: list[Doubt]) -> bool:
    """Prints the problems, or else the claim. Returns whether there are none."""
    mark = "? Not confirmed:" if doubts else "✔"
    click.echo(visible("\n".join(f"✘ {each}" for each in problems) or f"{mark} {claim}"))
    return not problems
