"""Asks questions on a terminal. In a turn, each choice states its facts, in place of the figure."""

from __future__ import annotations

import signal
from collections.abc import Sequence
from string import ascii_lowercase
from typing import TYPE_CHECKING

import click

from kubesim.cli.shared.timeline import ACTOR_COLUMN, STYLES, Timeline

if TYPE_CHECKING:
    from kubesim.lessons.scenario.questions import Question
    from kubesim.presentation.turns.turn import Option, Turn

REPLIES = {True: ("✔", "Correct. ", "green"), False: ("✘", "Not quite. ", "yellow"), None: ("→", "", "")}
CORRECT = "correct"
MISSED = "missed"
SKIPPED = "skipped"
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
            given = self._chosen(question) if question.choices else self._typed()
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

    def _typed(self) -> str:
        # asyncio's handler would only cancel the run, which cannot notice that while it waits here.
        handler = signal.signal(signal.SIGINT, signal.default_int_handler)
        try:
            click.echo(f"{'>':>{ACTOR_COLUMN - 2}}  ", nl=False)
            return input()
        finally:
            signal.signal(signal.SIGINT, handler)


def play_turn(timeline: Timeline, question: str, turn: Turn, *, effect_of_q: str = "quit") -> bool:
    """Asks until the answer is found or shown. Returns whether the first try was correct.

    Raises EOFError if the student presses q.
    """
    remaining = print_turn(timeline, question, turn)
    while True:
        key = read_key(f"{', '.join(remaining)}? Enter: show the answer. q: {effect_of_q}.")
        if key in SHOW_ANSWER:
            print_answer(timeline, turn)
            return False
        if option := remaining.pop(key, None):
            timeline.paragraph(key, mark=">")
            _print_reply(timeline, option, option.heading, is_right=option.is_right)
            if option.is_right:
                return len(remaining) == len(turn.options) - 1


def print_turn(timeline: Timeline, question: str, turn: Turn) -> dict[str, Option]:
    """Prints the question, and returns its options by their letters."""
    timeline.paragraph()
    timeline.prose(question, STYLES["ask"], "?")
    timeline.paragraph(turn.facts, mark=" ")
    options = dict(zip(ascii_lowercase, turn.options, strict=False))
    for letter, option in options.items():
        timeline.paragraph(option.text, mark=f"{letter})")
    return options


def print_answer(timeline: Timeline, turn: Turn) -> None:
    """Prints what the component has decided."""
    place, option = next(each for each in enumerate(turn.options) if each[1].key == turn.chosen)
    _print_reply(timeline, option, f"The answer is {ascii_lowercase[place]}.", is_right=None)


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
