"""`kubesim test`: property tests from the command line. Each subcommand is imported only when it is used."""

import importlib
from typing import override

import click

# Name → import path.
SUBCOMMANDS = {
    "app": "kubesim.cli.test.app:app",
    "operator": "kubesim.cli.test.operator:operator",
    "replay": "kubesim.cli.test.replay_test:replay_test",
}


class Subcommands(click.Group):
    """The group of the commands in `SUBCOMMANDS`."""

    @override
    def list_commands(self, ctx: click.Context) -> list[str]:
        return list(SUBCOMMANDS)

    @override
    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        if cmd_name not in SUBCOMMANDS:
            return None
        module, _, attribute = SUBCOMMANDS[cmd_name].partition(":")
        command: click.Command = getattr(importlib.import_module(module), attribute)
        return command


@click.group(
    "test",
    cls=Subcommands,
    short_help="Test an application or an operator under faults.",
    context_settings={"help_option_names": ["-h", "--help"]},
)
def test() -> None:
    """Test an application or an operator under faults, in virtual time.

    \b
    Example:
      kubesim test app manifests/
      kubesim test operator --crd config/crd/bases -- bin/manager
    """
