"""Asks questions on a terminal. In a turn, each choice states its facts, in place of the figure."""

import signal
from collections.abc import Iterator, Sequence
from itertools import groupby
from operator import attrgetter
from string import ascii_lowercase
from typing import TYPE_CHECKING

import click

from kubesim.cli.shared.timeline import ACTOR_COLUMN, STYLES, Timeline
from kubesim.serve.profiles.results import SKIPPED

if TYPE_CHECKING:
    from kubesim.presentation.turns.turn import Option, Turn
    from kubesim.scenario.spec.questions import Question

REPLIES = {True: ("✔", "Correct. ", "green"), False: ("✘", "Not quite. ", "yellow"), None: ("→", "", "")}
CORRECT = "correct"
MISSED = "missed"
SHOW_ANSWER = ("\r", "\n")
SKIP_ALL = "skip all questions"


class Quiz:
    """Asks the questions of a lesson on a terminal. It blocks the event loop, so virtual time is paused."""

    def __init__(self, timeline: Timeline) -> None:
        self.judged: list[bool] = []
        self._timeline = timeline
        self._print = timeline.prose
        self._is_wanted = True

    def ask(self, question: Question) -> str:
        """Shows a question, waits for the answer, replies, and waits until the reply has been read.

        Returns the result. A shown answer is missed, and any answer is correct if none is marked as right.
        """
        result = SKIPPED
        if not self._is_wanted:
            return result
        self._print()
        self._print(question.question, STYLES["ask"], "?")
        for letter, choice in question.lettered.items():
            self._print(choice.text, mark=f"{letter})")
        try:
            given = self._chosen(question) if question.choices else self._clear_answer(question)
            right, text = question.reply(given)
            result = CORRECT if given.strip() and right is not False else MISSED
            if question.accept or any(choice.right for choice in question.choices):
                self.judged.append(result == CORRECT)
            if text or right is not None:
                mark, word, style = REPLIES[right]
                self._print(word + text, style, mark)
                read_key("Press any key to continue.")
        except EOFError:
            self._is_wanted = False
        self._print()
        return result

    def play(self, question: str, turns: Sequence[Turn], answer: str) -> str:
        """Like `ask`, for a question in which the student makes a component's decisions."""
        result = SKIPPED
        if not self._is_wanted:
            return result
        try:
            results = [play_turn(self._timeline, question, turn, effect_of_q=SKIP_ALL) for turn in turns]
            self.judged.append(all(results))
            result = CORRECT if all(results) else MISSED
            self._print(answer, mark=" ")
            read_key("Press any key to continue.")
        except EOFError:
            self._is_wanted = False
        return result

    def _chosen(self, question: Question) -> str:
        letters = list(question.lettered)
        keys = {"\r": "", "\n": "", " ": ""}
        keys |= {key: letter for number, letter in enumerate(letters, 1) for key in (letter, str(number))}
        while (key := read_key(f"{', '.join(letters)}? Enter: show the answer. q: {SKIP_ALL}.")) not in keys:
            pass
        if keys[key]:
            self._print(keys[key], mark=">")
        return keys[key]

    def _clear_answer(self, question: Question) -> str:
        from kubesim.scenario.spec.typed_answer import ASK_AGAIN, judge_answer

        while judge_answer(given := self._typed(), question.accept, question.question) == "unclear":
            self._print(ASK_AGAIN, mark=" ")
        return given

    def _typed(self) -> str:
        # asyncio's handler would only cancel the run, which cannot notice that while it waits here.
        handler = signal.signal(signal.SIGINT, signal.default_int_handler)
        try:
            click.echo(f"{'>':>{ACTOR_COLUMN - 2}}  ", nl=False)
            return input()
        finally:
            signal.signal(signal.SIGINT, handler)


def play_turn(timeline: Timeline, question: str, turn: Turn, *, effect_of_q: str = "quit") -> bool:
    """Asks each group of options until its answer is found or shown. Returns whether all first tries were correct.

    Raises EOFError if the student presses q.
    """
    _print_question(timeline, question, turn)
    results = [_play_group(timeline, turn, options, effect_of_q) for options in _groups_of(timeline, turn)]
    return all(results)


def print_solved_turn(timeline: Timeline, question: str, turn: Turn) -> None:
    """Prints the question, and what the component has decided."""
    _print_question(timeline, question, turn)
    for options in _groups_of(timeline, turn):
        _print_answer(timeline, turn, options)


def _print_question(timeline: Timeline, question: str, turn: Turn) -> None:
    timeline.paragraph()
    timeline.prose(question, STYLES["ask"], "?")
    timeline.paragraph(turn.facts, mark=" ")


def _groups_of(timeline: Timeline, turn: Turn) -> Iterator[dict[str, Option]]:
    """Prints one group at a time, and yields its options by their letters."""
    from kubesim.presentation.turns.rows import Rows, describe_row  # Most lessons have no turns.

    rows = {row.key: row for row in turn.state.rows} if isinstance(turn.state, Rows) else {}
    for group, members in groupby(turn.options, attrgetter("group")):
        options = dict(zip(ascii_lowercase, members, strict=False))
        if group in rows:
            timeline.paragraph()
            timeline.paragraph(describe_row(rows[group]), "bold", " ")
        for letter, option in options.items():
            timeline.paragraph(option.text, mark=f"{letter})")
        yield options


def _play_group(timeline: Timeline, turn: Turn, options: dict[str, Option], effect_of_q: str) -> bool:
    remaining = dict(options)
    while True:
        key = read_key(f"{', '.join(remaining)}? Enter: show the answer. q: {effect_of_q}.")
        if key in SHOW_ANSWER:
            _print_answer(timeline, turn, options)
            return False
        if option := remaining.pop(key, None):
            timeline.paragraph(key, mark=">")
            verdict = REPLIES[option.is_right][1] if option.group else ""  # A row's heading states only the outcome.
            _print_reply(timeline, option, verdict + option.heading, is_right=option.is_right)
            if option.is_right or option.reveals:
                return option.is_right and len(remaining) == len(options) - 1


def _print_answer(timeline: Timeline, turn: Turn, options: dict[str, Option]) -> None:
    right = [letter for letter, option in options.items() if option.is_right]
    letter = next((each for each in right if options[each].key == turn.chosen), right[0])
    option = options[letter]
    outcome = f" {option.heading}" if option.group else ""
    _print_reply(timeline, option, f"The answer is {letter}.{outcome}", is_right=None)


def _print_reply(timeline: Timeline, option: Option, heading: str, *, is_right: bool | None) -> None:
    mark, _, style = REPLIES[is_right]
    timeline.paragraph(f"{heading} {option.reason}", style, mark)
    if option.quote:
        timeline.paragraph(f"Kubernetes reports: {option.quote}", "dim", " ")


def read_key(prompt: str) -> str:
    """Waits for one key. Raises EOFError for q."""
    click.secho(" " * ACTOR_COLUMN + prompt, dim=True, nl=False)
    try:
        key = click.getchar().lower()[:1]
    finally:
        click.echo("\r\x1b[K", nl=False)
    if key in ("q", ""):
        raise EOFError
    return key
