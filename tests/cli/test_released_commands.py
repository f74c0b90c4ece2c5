"""Commands and options of the first release (tests/golden/stored/commands.json), which scripts rely on."""

from __future__ import annotations

import json
from pathlib import Path

import click
import pytest

from kubesim.cli.main import kubesim

STORED = Path(__file__).parent.parent / "golden" / "stored" / "commands.json"
RELEASED: dict[str, str] = json.loads(STORED.read_text())


def command_called(path: str) -> click.Command:
    found: click.Command = kubesim
    for name in path.split()[1:]:
        assert isinstance(found, click.Group)
        below = found.get_command(click.Context(found), name)
        assert below is not None, f"{path} is gone"
        found = below
    return found


@pytest.mark.parametrize("path", RELEASED)
def test_a_released_command_keeps_all_of_its_options(path: str) -> None:
    options = {name for option in command_called(path).params for name in (*option.opts, *option.secondary_opts)}
    assert set(RELEASED[path].split()) - options == set()
