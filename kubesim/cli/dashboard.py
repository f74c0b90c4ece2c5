"""`kubesim dashboard`: the page of a running cluster, in the browser."""

from __future__ import annotations

from pathlib import Path

import click

from kubesim.cli.service_options import profile_options


@click.command(short_help="Show the cluster in the browser.")
@click.option("--url", "only_url", is_flag=True, help="Print the address instead of opening a browser.")
@profile_options
def dashboard(profile_name: str, home: Path, *, only_url: bool) -> None:
    """Show the running cluster in the browser: what happens on its nodes, and why; with buttons for time and faults.

    The address works once, within five minutes. Only this machine reaches the page.

    \b
    Example:
      kubesim dashboard
      kubesim dashboard --url
    """
    import webbrowser

    from kubesim.serve.service.control.client import ask
    from kubesim.serve.service.profile import existing

    url = ask(existing(home, profile_name), "POST", "dashboard")["url"]
    if only_url:
        click.echo(url)
    elif webbrowser.open(url):
        click.echo("The cluster is in your browser now.")
    else:
        click.echo(f"No browser was found here; open this address, which works once:\n{url}")
