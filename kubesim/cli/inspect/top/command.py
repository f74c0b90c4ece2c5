"""`kubesim top`: checks for a running cluster and a terminal, then starts the terminal UI."""

import sys
from importlib.util import find_spec
from pathlib import Path

import click

from kubesim.cli.shared.service_options import profile_options
from kubesim.extras import install_advice


@click.command(short_help="Show the cluster in the terminal.")
@profile_options
def top(profile_name: str, home: Path) -> None:
    """Show the running cluster in the terminal, also over SSH: the nodes, the Pods and the causes of changes.

    As in `kubesim dashboard`, Space pauses the cluster, → advances it by one write, and
    Enter explains the selected object. The bottom line lists the other keys.

    \b
    Example:
      kubesim top
    """
    if find_spec("textual") is None:
        raise click.ClickException(f"`kubesim top` needs {install_advice('tui')}")
    if not (sys.stdin.isatty() and sys.stdout.isatty()):
        raise click.ClickException("`kubesim top` needs a terminal; `kubesim watch` prints the narration line by line")

    from functools import partial

    from kubesim.cli.inspect.top.app import Top
    from kubesim.serve.control.client import ask
    from kubesim.serve.profiles.profile import existing_profile

    service = partial(ask, existing_profile(home, profile_name), "POST")
    Top(service, service("dashboard/news")).run()
