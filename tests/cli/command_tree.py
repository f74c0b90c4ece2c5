"""All commands that --help lists, at any depth."""

from functools import cache

import click

from kubesim.cli.main import kubesim


@cache
def commands(command: click.Command = kubesim, path: str = "kubesim") -> dict[str, click.Command]:
    found = {path: command}
    context = click.Context(command)
    for name in command.list_commands(context) if isinstance(command, click.Group) else ():
        if not (subcommand := command.get_command(context, name)).hidden:
            found |= commands(subcommand, f"{path} {name}")
    return found
