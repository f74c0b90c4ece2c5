"""`kubesim pause`, `resume`, `step`, `speed`, `clock`: control of a cluster's virtual time."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import click

from kubesim.cli.service_options import SPEED, Number, output_option, print_json, profile_options
from kubesim.serve.service.control.client import ask
from kubesim.serve.service.profile import STEP_SECONDS_MAX, existing


@click.command(short_help="Pause a cluster's clock.")
@profile_options
def pause(profile_name: str, home: Path) -> None:
    """Let time stand still. kubectl still reads and writes; controllers, scheduler and kubelets wait.

    `kubesim step` lets them go on for a moment, `kubesim resume` for good. A command that waits for one of them, such
    as `kubectl delete namespace`, waits as long.

    \b
    Example:
      kubesim pause
      kubectl create deployment web --image=nginx
      kubesim step --event
    """
    print_clock(ask(existing(home, profile_name), "POST", "pause"))


@click.command(short_help="Resume a paused cluster.")
@profile_options
def resume(profile_name: str, home: Path) -> None:
    """Let time go on, at the speed that it had.

    \b
    Example:
      kubesim resume
    """
    print_clock(ask(existing(home, profile_name), "POST", "resume"))


@click.command(short_help="Advance a paused cluster by one step.")
@click.argument("seconds", metavar="[N]", type=Number(0, STEP_SECONDS_MAX, min_open=True), required=False)
@click.option("--event", is_flag=True, help="Go on until one component has changed one object, and say what.")
@profile_options
def step(seconds: float | None, profile_name: str, home: Path, *, event: bool) -> None:
    """Let N virtual seconds (default 1) pass in a paused cluster, as fast as they go.

    With --event a class walks from a Deployment to its ReplicaSet, its Pods and their nodes, one write at a time.
    Heartbeats and Events are not counted.

    \b
    Example:
      kubesim pause && kubesim step 30
      kubesim step --event
    """
    if event and seconds is not None:
        raise click.UsageError("say either N or --event")
    body: dict[str, object] = {"event": True} if event else {"seconds": seconds or 1.0}
    now = ask(existing(home, profile_name), "POST", "step", body, patient=True)
    if event:
        click.echo(f"{now['date']}  {now['written']}")
    else:
        print_clock(now)


@click.command(short_help="Set the speed of a cluster's clock.")
@click.argument("speed", metavar="N", type=SPEED)
@profile_options
def speed(speed: float, profile_name: str, home: Path) -> None:
    """Let N virtual seconds pass per second, from 0.001 to 100000. `kubesim pause` lets time stand still.

    The cluster's dates run ahead of yours, and so do the ages in programs that use their own clock (k9s, dashboards).
    kubectl prints the right ones. Before version 1.36 it may wait for ever, at 10 and above, for a deleted Pod whose
    successor has the same name: use `kubectl delete --wait=false`.

    \b
    Example:
      kubesim speed 60
    """
    print_clock(ask(existing(home, profile_name), "POST", "speed", {"speed": speed}))


@click.command(short_help="Show a cluster's clock.")
@profile_options
@output_option
def clock(profile_name: str, home: Path, output: str) -> None:
    """Show a cluster's date, whether its time goes on, and how fast.

    \b
    Example:
      kubesim clock
    """
    now = ask(existing(home, profile_name), "GET", "clock")
    if output == "json":
        print_json(now)
    else:
        print_clock(now)


def print_clock(now: dict[str, Any]) -> None:
    """Prints one line about the clock."""
    pace = "paused" if now["mode"] == "paused" else f"{now['speed']:g} virtual seconds per second"
    click.echo(f"{now['date']}  ({pace})")
