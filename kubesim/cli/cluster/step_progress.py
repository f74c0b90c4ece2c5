"""The progress of a long step on standard error: a bar on a terminal, and a few plain lines elsewhere."""

import shutil
import sys
from collections.abc import Sequence
from concurrent.futures import Future, wait
from contextlib import suppress
from threading import Thread
from typing import Any

import click

from kubesim.cli.visible import visible
from kubesim.serve.control.client import IN_PROCESS, ask
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Profile

SILENT_SECONDS = 1.0  # Both are in real time.
POLL_SECONDS = 0.25
BAR_WIDTH = 30
LOG_LINES = 10
OBSTACLES_MAX = 5
CLEAR_LINE = "\r\x1b[K"


def ask_with_progress(profile: Profile, path: str, body: dict[str, object]) -> dict[str, Any]:
    """Sends a request that advances the clock, and shows its progress until the response arrives."""
    if IN_PROCESS.get() is not None:  # The browser has no threads, and its page shows the clock.
        return ask(profile, "POST", path, body)
    response: Future[dict[str, Any]] = Future()

    def send() -> None:
        try:
            response.set_result(ask(profile, "POST", path, body, patient=True))
        except Exception as error:
            response.set_exception(error)

    Thread(target=send, daemon=True).start()  # When the command exits, the closed connection cancels the step.
    progress = StepProgress(is_terminal=sys.stderr.isatty())
    seconds = SILENT_SECONDS
    try:
        while not wait([response], seconds).done:
            seconds = POLL_SECONDS
            with suppress(ServiceError):  # The step reports the error.
                if step := ask(profile, "GET", "step"):
                    progress.show(step["done"], step["seconds"], step["obstacles"])
    finally:
        progress.clear()
    return response.result()


class StepProgress:
    """Prints the completed part of a step, and each of the first few obstacles once."""

    def __init__(self, *, is_terminal: bool) -> None:
        self._is_terminal = is_terminal
        self._has_bar = False
        self._logged = -1
        self._named: list[str] = []

    def show(self, done: float, seconds: float, obstacles: Sequence[str]) -> None:
        """Shows that `done` of `seconds` virtual seconds have passed."""
        from kubesim.api.durations import duration

        for obstacle in obstacles:
            if obstacle not in self._named and len(self._named) < OBSTACLES_MAX:
                self._named.append(obstacle)
                self.clear()
                click.echo(f"Idle time cannot be skipped because of {visible(obstacle)}.", err=True)
        share = min(done / seconds, 1.0) if seconds else 1.0
        text = f"{share:4.0%}  {duration(int(done * 1e9))} of {duration(int(seconds * 1e9))}; Ctrl-C ends the step"
        if self._is_terminal:
            line = f"[{'#' * int(share * BAR_WIDTH):-<{BAR_WIDTH}}] {text}"
            click.echo(CLEAR_LINE + line[: shutil.get_terminal_size().columns - 1], nl=False, err=True, color=True)
            self._has_bar = True
        elif int(share * LOG_LINES) > self._logged:
            self._logged = int(share * LOG_LINES)
            click.echo(text.lstrip(), err=True)

    def clear(self) -> None:
        """Removes the bar from the terminal."""
        if self._has_bar:
            click.echo(CLEAR_LINE, nl=False, err=True, color=True)
            self._has_bar = False
