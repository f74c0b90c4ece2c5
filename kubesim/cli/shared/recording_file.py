"""Loads a recording from a file, or produces one by running a scenario."""

import io
from pathlib import Path
from typing import Any

import click

from kubesim.cli.shared.output_files import YAML_SUFFIXES
from kubesim.serve.errors import ServiceError


def rows_of(
    argument: str, overrides: tuple[str, ...] = (), *, needs_stops: bool = True, needs_verdict: bool = False
) -> list[dict[str, Any]]:
    """The rows of a recording, or of the run of a scenario: a YAML file, a directory or a built-in name."""
    path = Path(argument)
    if path.is_dir() or path.suffix in YAML_SUFFIXES or not (path.suffix or path.exists()):
        return record_scenario(argument, overrides=overrides, needs_stops=needs_stops, needs_verdict=needs_verdict)
    if overrides:
        raise click.UsageError(f"--set needs a scenario, but {argument} is a recording")
    try:
        return read(path)
    except ServiceError as error:
        raise click.ClickException(str(error)) from None


def read(path: Path) -> list[dict[str, Any]]:
    """The lines of a recording. Raises ServiceError if the file is not a recording."""
    from kubesim.history.compare.recorded_run import RecordingError, checked_lines

    try:
        return list(checked_lines(path))
    except RecordingError as error:
        raise ServiceError(str(error)) from None


def record_scenario(
    scenario: str,
    seed: int | None = None,
    overrides: tuple[str, ...] = (),
    *,
    needs_stops: bool = True,
    needs_verdict: bool = False,
) -> list[dict[str, Any]]:
    """Runs a scenario without narration and returns the lines of its recording.

    With `needs_verdict`, they end with the last stop that `kubesim run` records.
    """
    from kubesim.cli.shared.run_ending import complete_run
    from kubesim.cli.shared.trust import load_with_consent
    from kubesim.cluster import NotReachedError
    from kubesim.history.recording import decode_lines
    from kubesim.scenario import ScenarioError, run_scenario
    from kubesim.sim import SimulationError
    from kubesim.sim import run as run_on_virtual_time

    recording = io.BytesIO()
    try:
        loaded = load_with_consent(scenario, overrides, needs_stops=needs_stops)
        result = run_on_virtual_time(lambda: run_scenario(loaded, lambda _: None, seed=seed, trace_to=recording))
    except (ScenarioError, SimulationError, NotReachedError) as error:
        raise click.ClickException(str(error)) from None
    if needs_verdict:
        complete_run(loaded, result, recording)
    return list(decode_lines(recording.getvalue().splitlines()))


def seconds_of(_: click.Context, __: click.Parameter, text: str | None) -> float | None:
    """The callback of --at: `120`, `80s` or `1m20s`."""
    if text is None:
        return None
    from kubesim.api.durations import parse_duration

    try:
        return parse_duration(text)
    except ValueError as error:
        raise click.BadParameter(str(error)) from None
