"""`kubesim pause`, `resume`, `step`, `speed`, `clock`: control of a cluster's virtual time."""

from pathlib import Path
from typing import Any

import click

from kubesim.cli.cluster.step_progress import ask_with_progress
from kubesim.cli.shared.service_options import SPEED, Duration, Number, output_option, print_json, profile_options
from kubesim.serve.control.client import ask
from kubesim.serve.profiles.profile import STEP_SECONDS_MAX, existing_profile


@click.command(short_help="Pause a cluster's clock.")
@profile_options
def pause(profile_name: str, home: Path) -> None:
    """Pause the clock. kubectl can still read and write, but the controllers, the scheduler and the kubelets wait.

    `kubesim step` advances them by one step, and `kubesim resume` restarts the clock. A command that depends on a
    controller, such as `kubectl delete namespace`, blocks while the cluster is paused.

    \b
    Example:
      kubesim pause
      kubectl create deployment web --image=nginx
      kubesim step --event
    """
    print_clock(ask(existing_profile(home, profile_name), "POST", "pause"))


@click.command(short_help="Resume a paused cluster.")
@profile_options
def resume(profile_name: str, home: Path) -> None:
    """Resume a paused cluster at its previous speed.

    \b
    Example:
      kubesim resume
    """
    print_clock(ask(existing_profile(home, profile_name), "POST", "resume"))


@click.command(short_help="Advance a paused cluster by one step.")
@click.argument("seconds", metavar="[N]", type=Duration(Number(0, STEP_SECONDS_MAX, min_open=True)), required=False)
@click.option("--event", is_flag=True, help="Run until one component has changed one object, and print the change.")
@profile_options
def step(seconds: float | None, profile_name: str, home: Path, *, event: bool) -> None:
    """Advance a paused cluster by N virtual seconds (default 1), or by a duration such as 5m, 2h or 7d.

    The time passes as fast as possible. While the cluster is idle it is skipped. A step that takes more than a second
    shows its progress and what prevents skipping, such as an exec probe. Ctrl-C ends the step.

    With --event, you can follow a Deployment to its ReplicaSet, its Pods and their nodes, one write at a time.
    Heartbeats and Events are not counted.

    \b
    Example:
      kubesim pause && kubesim step 30
      kubesim step 7d
      kubesim step --event
    """
    if event and seconds is not None:
        raise click.UsageError("specify either N or --event")
    body: dict[str, object] = {"event": True} if event else {"seconds": seconds or 1.0}
    now = ask_with_progress(existing_profile(home, profile_name), "step", body)
    if event:
        click.echo(f"{now['date']}  {now['written']}")
    else:
        print_clock(now)


@click.command(short_help="Set the speed of a cluster's clock.")
@click.argument("speed", metavar="N", type=SPEED)
@profile_options
def speed(speed: float, profile_name: str, home: Path) -> None:
    """Run the clock at N virtual seconds per real second, from 0.001 to 100000. Use `kubesim pause` to stop it.

    The cluster's timestamps run ahead of your clock, so programs that use the local clock (k9s, dashboards) show wrong
    ages. kubectl prints the correct ones. At speed 10 and above, kubectl before 1.36 may wait forever for a deleted Pod
    whose replacement has the same name; use `kubectl delete --wait=false`.

    \b
    Example:
      kubesim speed 60
    """
    print_clock(ask(existing_profile(home, profile_name), "POST", "speed", {"speed": speed}))


@click.command(short_help="Show a cluster's clock.")
@profile_options
@output_option
def clock(profile_name: str, home: Path, output: str) -> None:
    """Show a cluster's date and time, whether it is paused, and its speed.

    \b
    Example:
      kubesim clock
    """
    now = ask(existing_profile(home, profile_name), "GET", "clock")
    if output == "json":
        print_json(now)
    else:
        print_clock(now)


def print_clock(now: dict[str, Any]) -> None:
    """Prints one line about the clock."""
    unit = "second" if now["speed"] == 1 else "seconds"
    pace = "paused" if now["mode"] == "paused" else f"{now['speed']:g} virtual {unit} per second"
    click.echo(f"{now['date']}  ({pace})")
