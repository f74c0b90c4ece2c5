"""Asks before a scenario, an exercise or a lab runs Python, reads files outside its directory, or calls a URL."""

import os
import sys
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

import click

from kubesim.api.consent import READS_OUTSIDE, TRUSTED, Consent, is_inside
from kubesim.cli.shared.built_in_names import note_ignored_directory
from kubesim.cli.shared.script_option import allows_scripts
from kubesim.cli.visible import visible
from kubesim.flags.extra_config import notices_for
from kubesim.scenario import Loaded, ScenarioError, find_scenario, load_scenario
from kubesim.scenario.location import library_folder
from kubesim.scenario.spec.schema import ClusterSpec
from kubesim.serve.profiles.home import home_of_environment

if TYPE_CHECKING:
    from kubesim.lessons.course import Catalog

TRUSTED_LIST = "trusted-folders"  # A file in the data directory, with one directory per line.


def load_with_consent(
    name: str,
    overrides: Sequence[str] = (),
    *,
    refuses: bool = False,
    needs_stops: bool = True,
    needs_steps: bool = True,
) -> Loaded:
    """Loads a scenario by name or path. Raises ScenarioError if it is invalid, or if the user denies consent."""
    path = find_scenario(name)
    note_ignored_directory(name, path)
    loaded = load_scenario(path, overrides, consent=consent_for(path, refuses=refuses), needs_stops=needs_stops)
    print_flag_notices(loaded.scenario.spec.cluster)
    return loaded.with_steps() if needs_steps else loaded


def print_flag_notices(cluster: ClusterSpec) -> None:
    """Prints a note for each flag that has no effect."""
    for notice in notices_for(cluster.extra_config, cluster.etcd_members):
        click.echo(f"Note: {visible(notice)}", err=True)


def consent_for(path: Path, *, refuses: bool = False) -> Consent:
    """The user's consent for the scenario or exercise at `path`. With `refuses` it is never given.

    For a step of a teacher's course, it covers the course's directory. It then asks at once about symbolic links that
    leave the course, and raises ScenarioError if they are refused.
    """
    if file := as_course_step(path):
        from kubesim.lessons.course.consent import check_links

        prompt = Prompt(file.parent.parent, refuses=refuses)
        consent = Consent(file.parent.parent, partial(prompt.ask, path), prompt.warn)
        check_links(file, consent)
        return consent
    if any(is_inside(path.parent, library_folder(name)) for name in ("scenarios", "exercises", "courses", "labs")):
        return TRUSTED
    prompt = Prompt(path.parent.resolve(), refuses=refuses)
    return Consent(path.parent, partial(prompt.ask, path), prompt.warn)


def as_course_step(path: Path) -> Path | None:
    """The path as its catalog has it; None unless the course in the directory above lists this step."""
    folder = Path(os.path.abspath(path.parent))
    if not os.path.isfile(folder.parent / "course.yaml") or not is_inside(path.parent, folder):
        return None
    from kubesim.lessons.course import Catalog

    file = folder.parent.resolve() / folder.name / path.name
    try:
        return file if file in Catalog(folder.parent).own().values() else None
    except ScenarioError:
        return None


def with_course_consent(catalog: Catalog, *, refuses: bool = False) -> Catalog:
    """Asks once for all steps, and returns the catalog with what is granted, for processes that cannot ask.

    Raises ScenarioError if consent is refused. An invalid step is no error here.
    """
    from kubesim.lessons.course import Catalog
    from kubesim.lessons.course.consent import EVERYTHING, check_links, grant_for, validate_step

    if catalog.directory is None:
        return catalog
    prompt = Prompt(catalog.directory, refuses=refuses)
    granted = set[str]()
    refusals = []  # A loader reports them together with its other errors.

    def ask(file: Path, action: str, subject: str) -> None:
        try:
            prompt.ask(file, action, subject)
        except ScenarioError as error:
            refusals.append(error)
            raise
        granted.add(grant_for(file, action, subject))

    for file in catalog.own().values():
        if prompt.is_trusted():
            break
        consent = Consent(catalog.directory, partial(ask, file))
        with suppress(ScenarioError):
            check_links(file, consent)
            validate_step(file, consent)
        if refusals:
            raise refusals[0]
    return Catalog(catalog.directory, (EVERYTHING,) if prompt.is_trusted() else tuple(sorted(granted)))


class Prompt:
    """Asks once about a directory. --allow-scripts answers yes for one command, and `refuses` always answers no.

    Without a terminal it cannot ask. It then allows only the reading of files, with a warning.
    """

    def __init__(self, folder: Path, *, refuses: bool) -> None:
        self._folder = folder
        self._refuses = refuses
        self._allows_scripts = allows_scripts()  # Other threads, which may call `ask`, do not see the command.
        self._is_trusted: bool | None = None  # None until the user has answered.
        self._warned: set[str] = set()

    def is_trusted(self) -> bool:
        """Whether the user has answered yes, now or earlier."""
        if self._refuses:
            return False
        return self._is_trusted or str(self._folder) in trusted_directories(home_of_environment() / TRUSTED_LIST)

    def ask(self, path: Path, action: str, subject: str) -> None:
        """Raises ScenarioError unless the action of this file is allowed."""
        message = visible(f"{path} {action} ({subject})")
        if self._refuses:
            raise ScenarioError(f"{message}; --untrusted forbids that")
        folder = self._folder
        if self._allows_scripts or self.is_trusted():
            return
        if not has_terminal():
            if action != READS_OUTSIDE:
                raise ScenarioError(f"{message}; if you trust it, add --allow-scripts")
            if is_first_warning(path, action, subject):
                self.warn(message)
            return
        if self._is_trusted is None:
            scope = "If you trust it, it may run any Python and read any of your files."
            self._is_trusted = click.confirm(f"{message}.\n{scope}\nDo you trust {visible(str(folder))}?", err=True)
        if not self._is_trusted:
            raise ScenarioError(f"{message}, and you do not trust it")
        remember_trust(home_of_environment() / TRUSTED_LIST, folder)

    def warn(self, message: str) -> None:
        """Prints a warning once."""
        if message not in self._warned:
            self._warned.add(message)
            click.echo(f"Warning: {visible(message)}", err=True)


def is_first_warning(path: Path, action: str, subject: str) -> bool:
    """Notes a warning of the running command, which may load a step several times and by different paths."""
    context = click.get_current_context(silent=True)
    warned = context.meta.setdefault(__name__, set()) if context else set()
    warning = (path.resolve(), action, subject)
    is_first = warning not in warned
    warned.add(warning)
    return is_first


def has_terminal() -> bool:
    """Whether the user can answer a question."""
    return sys.stdin.isatty() and sys.stderr.isatty()


def trusted_directories(list_file: Path) -> list[str]:
    """The directories that the user trusts."""
    try:
        return list_file.read_text(encoding="utf-8").splitlines()
    except OSError, UnicodeDecodeError:
        return []


def remember_trust(list_file: Path, folder: Path) -> None:
    """Adds a trusted directory. If it cannot be saved, the user is asked again next time."""
    try:
        list_file.parent.mkdir(parents=True, exist_ok=True)
        with list_file.open("a", encoding="utf-8") as file:
            file.write(f"{folder}\n")
    except OSError as error:
        click.echo(f"Warning: {list_file} cannot be written ({error.strerror})", err=True)
