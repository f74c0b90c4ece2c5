"""Options that `watch` and `narrate` share: the level of detail, and the format of lines."""

import sys
from collections.abc import Callable, Mapping
from typing import Any

import click

TELL = {
    "story": "what happens to your objects, and why",
    "components": "also bookkeeping, with similar changes in one line",
    "everything": "every change on a separate line",
}
Fields = Mapping[str, Any]


def tell_option(command: Callable[..., Any]) -> Callable[..., Any]:
    """Adds --tell."""
    words = "; ".join(f"{name}: {what}" for name, what in TELL.items())
    option = click.option("--tell", type=click.Choice(list(TELL)), default="story", show_default=True, help=f"{words}.")
    return option(command)


def line_printer(output: str, *, of_day: bool) -> Callable[[Fields], None]:
    """Prints one line as text or as a JSON object. With `of_day`, the time of day comes first."""
    if output == "json":
        from kubesim.api import json_codec

        return lambda told: click.echo(json_codec.dumps(told))
    from kubesim.cli.shared.timeline import Timeline
    from kubesim.history.narration.events import Line
    from kubesim.history.narration.formats import clock

    dates: dict[float, str] = {}
    timeline = Timeline(sys.stdout, time_of=dates.__getitem__ if of_day else clock)

    def show(told: Fields) -> None:
        dates.clear()
        dates[told["seconds"]] = told["date"][11:19]
        timeline.show_line(Line(**{key: value for key, value in told.items() if key != "date"}))
        sys.stdout.flush()

    return show
