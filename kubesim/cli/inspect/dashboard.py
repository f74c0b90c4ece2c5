"""`kubesim dashboard`: opens the dashboard of a running cluster in the browser."""

from pathlib import Path

import click

from kubesim.cli.shared.service_options import profile_options


@click.command(short_help="Show the cluster in the browser.")
@click.option("--url", "only_url", is_flag=True, help="Print the URL instead of opening a browser.")
@profile_options
def dashboard(profile_name: str, home: Path, *, only_url: bool) -> None:
    """Open the dashboard: the nodes and Pods, the causes of changes, and controls for time and faults.

    The URL can be used once, within five minutes, and only from this machine.

    \b
    Example:
      kubesim dashboard
      kubesim dashboard --url
    """
    open_dashboard(home, profile_name, only_url=only_url)


def open_dashboard(home: Path, profile_name: str, *, only_url: bool = False) -> None:
    """Opens a profile's dashboard in the browser, or prints its URL."""
    import webbrowser

    from kubesim.serve.control.client import ask
    from kubesim.serve.profiles.profile import existing_profile

    url = ask(existing_profile(home, profile_name), "POST", "dashboard")["url"]
    if only_url:
        click.echo(url)
    elif webbrowser.open(url):
        click.echo("The dashboard is open in your browser.")
    else:
        click.echo(f"No browser was found. Open this single-use URL:\n{url}")
