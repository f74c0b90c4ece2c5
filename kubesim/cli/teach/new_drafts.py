"""Writes a lesson or an experiment about the user's application for `--from FILE`, and describes it."""

import os
from functools import partial
from pathlib import Path

import click

from kubesim.cli.teach.schema import with_schema
from kubesim.cli.visible import visible
from kubesim.drafts.application import Application
from kubesim.drafts.credentials import Replaced, replace_credentials
from kubesim.drafts.errors import DraftError
from kubesim.drafts.gaps import advise_on_gaps, explain_gaps, explain_omitted_calls
from kubesim.drafts.node_failure import draft_lesson
from kubesim.drafts.scaling import draft_experiment
from kubesim.drafts.setup import set_up
from kubesim.drafts.source import read_source
from kubesim.drafts.tiers import find_tiers
from kubesim.history.scenario_writer import write_files
from kubesim.sim import run

DRAFTERS = {"lesson": draft_lesson, "experiment": draft_experiment}


def write_draft(folder: Path, name: str, kind: str, path: Path) -> None:
    """Writes the files into an empty directory, or raises an error and writes nothing."""
    click.echo(f"Running the application to write its {kind} …", err=True)
    replaced = Replaced([], [])
    try:
        source = read_source(path, os.environ)
        replaced = replace_credentials(source.objects, source.origins)
        setup = set_up(replaced.objects)
        tiers = run(partial(find_tiers, setup, source.wiring))
        draft = DRAFTERS[kind](name, setup, tiers)
    except DraftError as error:
        raise click.ClickException(visible("\n".join([str(error), *replaced.advice]))) from None
    notes = [f"note: {each}" for each in (*source.notes, *explain_omitted_calls(source.wiring))]
    notes += [f"assumed: {each}" for each in setup.assumptions]
    notes += [*draft.notes, *tiers.problems.values()]
    notes += filter(None, (explain_gaps(tiers.gaps), advise_on_gaps(tiers.gaps, Application(setup.objects))))
    notes += replaced.notes
    try:
        write_files(draft.files | with_schema("scenario", draft.files["scenario.yaml"]), folder)
    except OSError as error:
        raise click.ClickException(f"{folder} cannot be written ({error.strerror})") from None
    click.echo("\n".join(map(visible, notes)) + "\n")
