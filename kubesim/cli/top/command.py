"""`kubesim top`: checks that there is something to show, and a terminal to show it on."""

from __future__ import annotations

import sys
from importlib.util import find_spec
from pathlib import Path

import click

from kubesim.cli.service_options import profile_options
from kubesim.extras import install_advice


@click.command(short_help="Show the cluster in the terminal.")
@profile_options
def top(profile_name: str, home: Path) -> None:
    """Show the running cluster in the terminal, also over ssh: what happens on its nodes, and why.

    It is the view of `kubesim dashboard`, with the same keys: space pauses the cluster, → lets one component write one
    thing, Enter says why an object is as it is. The last line names the others.

    \b
    Example:
      kubesim top
    """
    if find_spec("textual") is None:
        raise click.ClickException(f"`kubesim top` needs {install_advice('tui')}")
    if not (sys.stdin.isatty() and sys.stdout.isatty()):
        raise click.ClickException("`kubesim top` needs a terminal; `kubesim watch` writes the story line by line")

    from functools import partial

    from kubesim.cli.top.app import Top
    from kubesim.serve.service.control.client import ask
    from kubesim.serve.service.profile import existing

    service = partial(ask, existing(home, profile_name), "POST")
    Top(service, service("dashboard/news")).run()
