"""`kubesim compare --selftest`: runs a few lessons on a real and a simulated cluster, and zips the results.

Users can send the file to confirm that a driver works with their cluster, or to report the differences.
"""

from __future__ import annotations

import json
import os
import tempfile
from importlib import metadata
from pathlib import Path
from typing import TYPE_CHECKING, Any
from zipfile import ZIP_DEFLATED, ZipFile

import click

from kubesim.cli.compare_runs import RealRuns, compared, recorded
from kubesim.cli.main import FAILED

if TYPE_CHECKING:
    from kubesim.history.compare.pair import Rules

LESSONS = ("scale-up-and-down", "rolling-update", "node-failure")
VERSION = "kubesim.dev/selftest/v1"


def selftest(wish: RealRuns, rules: Rules) -> int:
    """Runs the lessons. Returns 1 if one differs or cannot run."""
    file = Path(f"kubesim-selftest-{wish.context or 'current'}.zip".replace("/", "-"))
    try:
        with ZipFile(file, "w", ZIP_DEFLATED) as archive:
            lessons = {name: play(wish._replace(scenario=name), rules, archive) for name in LESSONS}
            archive.writestr("result.json", json.dumps({**machine(wish), "lessons": lessons}, indent=2))
    except OSError as error:
        raise click.UsageError(f"{file}: cannot be written ({error.strerror})") from None
    for name, result in lessons.items():
        click.echo(f"{name}: {summary(result)}")
    click.echo(f"{file} contains the results and the recordings of both sides; review it before you share it.")
    return FAILED if any(result.get("problem") or result["differs"] for result in lessons.values()) else 0


def play(wish: RealRuns, rules: Rules, archive: ZipFile) -> dict[str, Any]:
    """Runs one lesson. Returns the differences, or why it could not run."""
    from kubesim.history.compare.runs import as_object

    with tempfile.TemporaryDirectory(prefix="kubesim-selftest-") as folder:
        try:
            with recorded(wish._replace(keep=Path(folder))) as (real, simulated):
                result = as_object(compared((str(real),), (str(simulated),), rules), everything=False)
        except click.ClickException as error:
            return {"problem": error.format_message()}
        for path in sorted(Path(folder).rglob("*.jsonl.gz")):
            archive.write(path, f"{wish.scenario}/{path.relative_to(folder)}")
    return result


def machine(wish: RealRuns) -> dict[str, Any]:
    """The test environment: versions, and the node driver."""
    from kubesim.interop.realcluster.drivers.minikube import machines_of

    return {
        "apiVersion": VERSION,
        "kubesim": metadata.version("kubesim"),
        "driver": wish.driver,
        "minikubeDriver": machines_of(wish.context, os.environ),
    }


def summary(result: dict[str, Any]) -> str:
    """A short summary of one lesson's result."""
    if "problem" in result:
        return f"not run: {result['problem']}"
    count = len(result["differences"])
    return {0: "no differences", 1: "1 difference"}.get(count, f"{count} differences")
