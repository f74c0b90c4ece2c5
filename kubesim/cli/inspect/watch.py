"""`kubesim watch`: narrates a running cluster while the user works with it in another window."""

from pathlib import Path
from threading import Event

import click

from kubesim.cli.shared.narration_options import line_printer, tell_option
from kubesim.cli.shared.service_options import profile_options
from kubesim.serve.errors import ServiceError, StoppedError

ASK_SECONDS = 0.3
RETRY_SECONDS = 30.0  # A cluster does not respond while it stops, or while its exercise is reset.


@click.command(short_help="Narrate a running cluster live.")
@tell_option
@profile_options
@click.option("--output", "-o", type=click.Choice(["text", "json"]), default="text", help="json: one object per line.")
def watch(tell: str, profile_name: str, home: Path, output: str) -> None:
    """Narrate the running cluster until Ctrl-C: which component did what, and why.

    Use kubectl in another terminal while it runs. The narration is the same as in `kubesim run`. Times are the
    cluster's, in UTC.

    \b
    Example:
      kubesim watch
      kubesim watch --tell components
    """
    from kubesim.serve.control.client import ask
    from kubesim.serve.profiles.profile import existing_profile
    from kubesim.sim.clock import wall_seconds

    profile = existing_profile(home, profile_name)
    show = line_printer(output, of_day=True)
    number = ask(profile, "POST", "watch", {"tell": tell})["next"]
    click.echo(f'Watching "{profile.name}"; press Ctrl-C to stop.', err=True)
    answered = wall_seconds()
    while True:
        Event().wait(ASK_SECONDS)
        try:
            answer = ask(profile, "POST", "watch", {"tell": tell, "after": number})
        except StoppedError:
            click.echo(f'"{profile.name}" has stopped.', err=True)
            return
        except ServiceError:
            if wall_seconds() - answered >= RETRY_SECONDS:
                raise
            continue
        answered = wall_seconds()
        number = answer["next"]
        if answer["missed"]:
            click.echo(f"({answer['missed']} lines were skipped because they arrived too fast)", err=True)
        for line in answer["lines"]:
            show(line)
