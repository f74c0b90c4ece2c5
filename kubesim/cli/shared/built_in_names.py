"""A built-in name takes precedence over a directory with that name, which can surprise the directory's author."""

import os
from pathlib import Path

import click


def note_ignored_directory(argument: str, found: Path) -> None:
    """Prints a note if `argument` has selected the built-in file `found`, but also names a directory with one."""
    own = Path(argument, found.name)
    if os.path.isfile(own) and not own.samefile(found):
        click.echo(f'Note: "{argument}" is the built-in {found.stem}. For your directory, use ./{argument}', err=True)


def directory_argument(directory: Path) -> str:
    """A directory as the argument of a suggested command, in a form that cannot select a built-in step."""
    from kubesim.lessons.course import LIBRARY
    from kubesim.system.processes import quote_path

    is_built_in_name = any(step.partition("/")[2] == str(directory) for step in LIBRARY.files())
    return f"./{directory}" if is_built_in_name else quote_path(directory)
