"""Generates the command-line reference from the commands' help texts.

python -m kubesim.cli.reference > docs/reference/cli.md
"""

from __future__ import annotations

import inspect
from collections.abc import Iterator

import click

from kubesim.cli.main import COMMANDS, kubesim

INTRODUCTION = """\
# The command line

`kubesim --help` lists the main commands, and `--help --all` all of them. `kubesim COMMAND --help` lists the options of
a command, with an example; `source <(kubesim completion bash)` enables completion in a shell.
This page is generated: `make reference`.

Commands that act on a running cluster use the profile `kubesim`, unless `-p PROFILE` or `$KUBESIM_PROFILE` names
another. Commands that print a table take `--output json`.

| exit code | meaning |
|---|---|
| 0 | success |
| 1 | an expectation failed, or something differs |
| 2 | bad input, or a cluster that cannot be reached |
| 3 | a bug in kubesim |
| 130 | interrupted by Ctrl-C, SIGTERM or SIGHUP, after stopping the processes that the command started |
"""
EXAMPLE = "\b\nExample:"


def reference() -> str:
    """The whole page."""
    context = click.Context(kubesim, info_name="kubesim")
    lines = [INTRODUCTION]
    for name in COMMANDS:
        command = kubesim.get_command(context, name)
        assert command is not None, "it is in the table"
        lines += command_entries(command, click.Context(command, context, name), "- ")
    return "\n".join(lines) + "\n"


def command_entries(command: click.Command, context: click.Context, indent: str) -> Iterator[str]:
    """Yields an entry for a command and for each of its subcommands."""
    usage = " ".join(piece for piece in command.collect_usage_pieces(context) if not piece.startswith("[OPTIONS]"))
    if isinstance(command, click.Group):
        usage = usage.removesuffix(command.subcommand_metavar)
    yield f"{indent}`{f'{context.command_path} {usage}'.strip()}`: {help_of(command)[0]}"
    if isinstance(command, click.Group):
        for name in command.commands or command.list_commands(context):  # `kubesim test` imports them on demand.
            below = command.get_command(context, name)
            assert below is not None, "the group has listed it"
            yield from command_entries(
                below, click.Context(below, info_name=f"{context.command_path} {name}"), f"  {indent}"
            )


def help_of(command: click.Command) -> tuple[str, str]:
    """A command's description on one line, and its example."""
    text, _, example = inspect.cleandoc(command.help or "").partition(EXAMPLE)
    return " ".join(text.split()), example


if __name__ == "__main__":
    print(reference(), end="")
