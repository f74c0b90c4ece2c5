"""The CLI reference page is generated from the help of the commands."""

from __future__ import annotations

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
