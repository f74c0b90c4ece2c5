"""`kubesim logs`: prints the log of a cluster's background process."""

from collections import deque
from pathlib import Path
from threading import Event

import click

from kubesim.cli.shared.service_options import profile_options
from kubesim.serve.profiles.profile import existing_profile

POLL_SECONDS = 0.25


@click.command(short_help="Show the log of a cluster's background process.")
@profile_options
@click.option("--follow", "-f", is_flag=True, help="Follow the log until Ctrl-C.")
@click.option(
    "--lines", "-n", type=click.IntRange(min=0), default=50, show_default=True, help="The maximum number of lines."
)
def logs(profile_name: str, home: Path, follow: bool, lines: int) -> None:
    """Show the log of a cluster's background process: starts, stops, injected faults and errors.

    \b
    Example:
      kubesim logs -f
    """
    path = existing_profile(home, profile_name).log_file
    if not path.exists():
        return
    with path.open("rb") as file:
        last = deque(file, maxlen=lines)
        position = file.tell()
    click.echo(b"".join(last).decode(errors="replace"), nl=False)
    while follow:
        Event().wait(POLL_SECONDS)
        try:
            if path.stat().st_size < position:
                position = 0  # The log was truncated.
            with path.open("rb") as file:
                file.seek(position)
                more = file.read()
        except FileNotFoundError:
            return  # The cluster was deleted.
        position += len(more)
        click.echo(more.decode(errors="replace"), nl=False)
