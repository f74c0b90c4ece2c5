"""`kubesim run` of a drill on a terminal: its levels in order, each until the student completes it."""

import re
import sys
from functools import cache

import click

from kubesim.cli.learn.run_progress import StepProgress
from kubesim.cli.shared.quiz import play_turn, print_solved_turn, read_key
from kubesim.cli.shared.timeline import Timeline
from kubesim.scenario import Loaded, ScenarioError
from kubesim.scenario.teaching.goal import Attempt, goal_of
from kubesim.scenario.teaching.rounds import Round, run_round
from kubesim.sim.chance import Chance, fresh_seed

PASSED = "passed"  # As in page/site/drill_page.js.


def play_drill(loaded: Loaded) -> None:
    """Continues at the first level that is not complete. A completed drill starts again."""
    timeline = Timeline(sys.stdout, shows_stops=True)
    timeline.title(loaded.scenario, None)
    levels = loaded.scenario.spec.levels
    progress = StepProgress.of("drill", loaded.path)
    results = progress.results() if progress else {}
    remaining = [number for number, level in enumerate(levels) if results.get(level.title) != PASSED]
    try:
        for number in remaining or range(len(levels)):
            _play_level(loaded, number, timeline)
            if progress:
                progress.save_result(levels[number].title, PASSED)
    except EOFError:
        timeline.paragraph()
        timeline.paragraph("The next run continues at this level." if progress else "")
        return
    except ScenarioError as error:
        raise click.UsageError(str(error)) from None
    timeline.paragraph("You have completed all levels.", "bold green")
    if progress:
        progress.mark_done()


def print_examples(loaded: Loaded) -> None:
    """Prints one round of each level with its answers."""
    timeline = Timeline(sys.stdout, shows_stops=True)
    timeline.title(loaded.scenario, None)
    for number, level in enumerate(loaded.scenario.spec.levels):
        _print_introduction(loaded, number, timeline)
        try:
            _print_example(run_round(loaded, number, *next(level.runs())), timeline)
        except ScenarioError as error:
            raise click.UsageError(str(error)) from None
        timeline.paragraph()
    timeline.paragraph(
        "These are the examples of a drill. In a terminal and without options, `kubesim run` asks all levels."
    )


def _print_introduction(loaded: Loaded, number: int, timeline: Timeline) -> None:
    levels = loaded.scenario.spec.levels
    timeline.paragraph(f"Level {number + 1} of {len(levels)}: {levels[number].title}", "bold")
    for paragraph in re.split(r"\n\n|\n(?=\d+\. |- )", levels[number].about.strip()):
        timeline.prose(" ".join(paragraph.split()))


def _print_example(example: Round, timeline: Timeline) -> None:
    print_solved_turn(timeline, f"Example: {example.question}", example.turns[0])


def _play_level(loaded: Loaded, number: int, timeline: Timeline) -> None:
    level = loaded.scenario.spec.levels[number]
    runs = list(level.runs())
    _print_introduction(loaded, number, timeline)
    if level.example is not None:
        _print_example(run_round(loaded, number, *runs.pop(0)), timeline)

    @cache
    def round_at(index: int) -> Round:
        return run_round(loaded, number, *runs[index])

    attempt = Attempt(goal_of(level, map(round_at, range(len(runs)))), Chance(fresh_seed()).stream("rounds").random)
    timeline.paragraph()
    streak = "rounds in a row without a mistake" if level.shuffle else "correct first tries in a row"
    timeline.paragraph(f"{attempt.length} {streak} complete the level.", mark=" ")
    read_key("Press any key to start.")
    while not attempt.is_reached:
        _play_round(round_at(attempt.next_round()), level.rule, attempt, timeline)
    timeline.paragraph()
    timeline.paragraph(f"Level {number + 1} is complete.", "green")
    timeline.paragraph()


def _play_round(played: Round, rule: str, attempt: Attempt, timeline: Timeline) -> None:
    for number, turn in enumerate(played.turns, 1):
        ends_round = number == len(played.turns)
        attempt.count(is_right=play_turn(timeline, played.question, turn), ends_round=ends_round)
        if ends_round and played.answer:
            timeline.prose(played.answer, mark=" ")
        if not attempt.is_reached:
            timeline.prose(f"{attempt.streak} of {attempt.length} in a row. {rule if ends_round else ''}", "dim", " ")
