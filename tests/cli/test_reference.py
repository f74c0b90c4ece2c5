"""The CLI reference page is generated from the help of the commands."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

import click
import pytest

from kubesim.cli.main import COMMANDS, kubesim
from kubesim.cli.reference import help_of, reference

PAGE = Path(__file__).parent.parent.parent / "docs" / "reference" / "cli.md"


def test_the_page_is_up_to_date() -> None:
    """Regenerate it with `python -m kubesim.cli.reference > docs/reference/cli.md`."""
    assert PAGE.read_text(encoding="utf-8") == reference()


@pytest.mark.parametrize("name", COMMANDS)
def test_every_command_has_help_with_an_example(name: str) -> None:
    command = kubesim.get_command(click.Context(kubesim), name)
    assert command is not None
    below = command.commands.values() if isinstance(command, click.Group) else ()
    for each in (command, *below):
        assert all(help_of(each)), each.name
        assert f"`kubesim {name}" in reference()


def help_texts(command: click.Command) -> Iterator[str]:
    context = click.Context(command)
    yield from (getattr(each, "help", None) or "" for each in (command, *command.params))
    for name in command.list_commands(context) if isinstance(command, click.Group) else ():
        yield from help_texts(command.get_command(context, name))


def test_a_help_text_that_names_a_page_of_the_manual_says_where_it_is() -> None:
    """The wheel does not contain the manual."""
    text = " ".join(" ".join(help_texts(kubesim)).split())
    assert re.findall(r"docs/\S+\.md(?! in the kubesim repository)", text) == []
