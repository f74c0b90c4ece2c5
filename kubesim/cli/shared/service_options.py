"""Shared by the commands for a background cluster: profile selection and error handling."""

import functools
import math
import re
from collections.abc import Callable, Sequence
from functools import wraps
from pathlib import Path
from typing import Any

import click
from click import ParameterSource

from kubesim.cli.shared.completion_items import profile_names
from kubesim.cli.shared.default_profile import default_name, listed_profiles, uses_default
from kubesim.cli.shared.output import is_minikube, is_minikube_env
from kubesim.cli.shared.output import output_option as output_option
from kubesim.cli.shared.output import print_json as print_json
from kubesim.cli.visible import visible
from kubesim.serve.errors import NoProfileError, ServiceError, StoppedError
from kubesim.serve.profiles.home import home_folder
from kubesim.serve.profiles.profile import DEFAULT_NAME, SPEED_MAX, SPEED_MIN, existing_profile

Command = Callable[..., Any]
MINIKUBE_CODES: dict[type, int] = {NoProfileError: 85, StoppedError: 83}


class Number(click.FloatRange):
    """A number within bounds. Unlike click's range type, it rejects "nan"."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        """Parses a number and checks its bounds."""
        number = super().convert(value, param, ctx)
        return self.fail(f'"{value}" is not a number', param, ctx) if math.isnan(number) else number


class Duration(click.ParamType[float]):
    """A number of seconds, or a duration such as 1m30s or 7d. `bounds` checks the seconds."""

    name = "duration"

    def __init__(self, bounds: Number | None = None) -> None:
        self._bounds = bounds or Number(0, math.inf, max_open=True)

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> float:
        """Converts a duration to seconds."""
        from kubesim.api.durations import parse_duration  # Not needed for `--help`.

        try:
            seconds = parse_duration(value) if str(value).endswith(tuple("dhms")) else float(value)
        except ValueError:
            self.fail(f'"{value}" is not a duration; use 90s or 5m', param, ctx)
        return float(self._bounds.convert(seconds, param, ctx))


SPEED = Number(SPEED_MIN, SPEED_MAX)


def checked_name(_: click.Context, __: click.Parameter, name: str | None) -> str | None:
    """The callback for the name of an object, which becomes part of a URL."""
    if name is not None and not re.fullmatch(r"[\w.-]+", name, re.ASCII):
        raise click.BadParameter(f'"{name}" is not a valid name; use only the name, as `kubectl get` lists it')
    return name


def with_start_command(message: str) -> str:
    """Advises `minikube start` in its environment, where `kubesim start` would create a cluster with other nodes."""
    return message.replace("`kubesim start", "`minikube start") if is_minikube_env() else message


def data_dir_option(command: Command) -> Command:
    """Adds --data-dir as the parameter `home`, and turns a ServiceError into exit code 2."""

    @functools.wraps(command)
    def wrapper(*args: Any, data_dir: Path | None, **options: Any) -> Any:
        try:
            return command(*args, home=home_folder(data_dir), **options)
        except ServiceError as error:
            if type(error) in MINIKUBE_CODES and is_minikube():
                click.echo(f"Error: {visible(with_start_command(str(error)))}", err=True)
                return MINIKUBE_CODES[type(error)]
            raise click.ClickException(str(error)) from None

    option = click.option(
        "--data-dir",
        metavar="DIR",
        envvar="KUBESIM_HOME",
        type=click.Path(file_okay=False, path_type=Path),
        help="The directory for profiles [$KUBESIM_HOME; default: ~/.local/state/kubesim].",
    )
    return option(wrapper)


def profile_options(command: Command) -> Command:
    """Adds -p as the parameter `profile_name`, and --data-dir."""

    @functools.wraps(command)
    def wrapper(*args: Any, profile_name: str, home: Path, **options: Any) -> Any:
        name = default_name(home) if uses_default(click.get_current_context()) else profile_name
        return command(*args, profile_name=name, home=home, **options)

    option = click.option(
        "-p",
        "--profile",
        "profile_name",
        metavar="PROFILE",
        envvar="KUBESIM_PROFILE",
        default=DEFAULT_NAME,
        show_default=True,
        shell_complete=profile_names,
        help="The profile of the cluster.",
    )
    return option(data_dir_option(wrapper))


def each_profile(command: Command, *, may_be_missing: bool = False) -> Command:
    """Adds -p and --all, and calls the command for each selected `profile`, even if it fails for one of them."""

    @functools.wraps(command)
    def wrapper(profile_name: str, home: Path, *, everything: bool, **options: Any) -> None:
        named = click.get_current_context().get_parameter_source("profile_name") is ParameterSource.COMMANDLINE
        if everything and named:
            raise click.UsageError("specify either -p PROFILE or --all")
        failures: list[str] = []
        try:
            profiles = listed_profiles(home) if everything else [existing_profile(home, profile_name)]
        except NoProfileError as error:
            if not may_be_missing:
                raise
            click.echo(f"Nothing to do: {with_start_command(str(error))}", err=True)
            return
        for profile in profiles:
            try:
                command(profile, **options)
            except ServiceError as error:
                failures.append(str(error))
        if failures:
            raise ServiceError("\n".join(failures))
        if not profiles:
            click.echo("There are no clusters.", err=True)

    return profile_options(
        click.option("--all", "everything", is_flag=True, help="Apply to the clusters of all profiles.")(wrapper)
    )


def print_table(heads: tuple[str, ...], rows: Sequence[tuple[str, ...]]) -> None:
    """Prints a table in kubectl's format."""
    rows = [tuple(map(visible, row)) for row in rows]
    widths = [max(len(row[column]) for row in (heads, *rows)) for column in range(len(heads))]
    for row in (heads, *rows):
        click.echo("   ".join(f"{cell:<{width}}" for cell, width in zip(row, widths, strict=True)).rstrip())


def classroom_options(command: Callable[..., Any]) -> Callable[..., Any]:
    """Adds --classroom, --mqtt and --student. The command gets either URL as `mqtt`, and `mqtt_trace` for --mqtt."""

    @wraps(command)
    def with_one_url(*arguments: Any, classroom: str | None, mqtt: str | None, **options: Any) -> Any:
        if classroom is not None and mqtt is not None:
            raise click.UsageError("--mqtt also publishes what --classroom does; specify only one of them")
        if mqtt is not None:
            return command(*arguments, mqtt=mqtt, mqtt_trace=bool(mqtt), **options)
        return command(*arguments, mqtt=classroom, mqtt_trace=None if classroom is None else False, **options)

    def checked(_: click.Context, __: click.Parameter, name: str | None) -> str | None:
        if name and (len(name) > 64 or not name.isprintable() or any(sign in name for sign in "/+#")):
            raise click.BadParameter("a name can have at most 64 characters, and no /, + or #")
        return name

    url = 'Join a classroom: mqtt://BROKER:1883/ROOM or http://TEACHER:8089/ROOM; "" to leave.'
    student = click.option("--student", metavar="NAME", callback=checked, help="Your name in the classroom.")
    mqtt = click.option(
        "--mqtt", metavar="URL", help="Like --classroom, but also publish the trace, with whole objects."
    )
    return click.option("--classroom", metavar="URL", help=url)(mqtt(student(with_one_url)))
