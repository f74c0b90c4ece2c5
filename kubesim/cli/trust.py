"""Asks before a scenario, an exercise or a lab runs Python, reads files outside its directory, or calls a URL."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from pathlib import Path

import click

from kubesim.api.consent import TRUSTED, Consent, is_inside
from kubesim.cli.visible import visible
from kubesim.flags.extra_config import notices_for
from kubesim.lessons.scenario import Loaded, ScenarioError, find_scenario, load_scenario
from kubesim.lessons.scenario.location import library_folder
from kubesim.lessons.scenario.schema import ClusterSpec
from kubesim.serve.profiles.home import home_of_environment

TRUSTED_LIST = "trusted-folders"  # A file in the data directory, with one directory per line.


def load_with_consent(name: str, overrides: Sequence[str] = (), *, refuses: bool = False) -> Loaded:
    """Loads a scenario by name or path. Raises ScenarioError if it is invalid, or if the user denies consent."""
    path = find_scenario(name)
    loaded = load_scenario(path, overrides, consent=consent_for(path, refuses=refuses))
    print_flag_notices(loaded.scenario.spec.cluster)
    return loaded


def print_flag_notices(cluster: ClusterSpec) -> None:
    """Prints a note for each flag that has no effect."""
    for notice in notices_for(cluster.extra_config, cluster.etcd_members):
        click.echo(f"Note: {visible(notice)}", err=True)


def consent_for(path: Path, *, refuses: bool = False) -> Consent:
    """The user's consent for the scenario or exercise at `path`. With `refuses` it is never given."""
    if any(is_inside(path.parent, library_folder(name)) for name in ("scenarios", "exercises", "courses", "labs")):
        return TRUSTED
    prompt = Prompt(path, refuses=refuses)
    return Consent(path.parent, prompt.ask, prompt.warn)


class Prompt:
    """Asks once about a directory. Without a terminal it cannot ask, and prints a warning instead."""

    def __init__(self, path: Path, *, refuses: bool) -> None:
        self._path = path
        self._refuses = refuses
        self._is_trusted: bool | None = None  # None until the user has answered.
        self._warned: set[str] = set()

    def ask(self, action: str, subject: str) -> None:
        """Raises ScenarioError unless the action is allowed."""
        message = visible(f"{self._path} {action} ({subject})")
        if self._refuses:
            raise ScenarioError(f"{message}; --untrusted forbids that")
        folder = self._path.parent.resolve()
        list_file = home_of_environment() / TRUSTED_LIST
        if self._is_trusted or message in self._warned or str(folder) in trusted_directories(list_file):
            return
        if not has_terminal():
            self.warn(message)
            return
        if self._is_trusted is None:
            scope = "If you trust it, it may run any Python and read any of your files."
            self._is_trusted = click.confirm(f"{message}.\n{scope}\nDo you trust {visible(str(folder))}?", err=True)
        if not self._is_trusted:
            raise ScenarioError(f"{message}, and you do not trust it")
        remember_trust(list_file, folder)

    def warn(self, message: str) -> None:
        """Prints a warning once."""
        if message not in self._warned:
            self._warned.add(message)
            click.echo(f"Warning: {visible(message)}", err=True)


def has_terminal() -> bool:
    """Whether the user can answer a question."""
    return sys.stdin.isatty() and sys.stderr.isatty()


def trusted_directories(list_file: Path) -> list[str]:
    """The directories that the user trusts."""
    try:
        return list_file.read_text(encoding="utf-8").splitlines()
    except (OSError, UnicodeDecodeError):
        return []


def remember_trust(list_file: Path, folder: Path) -> None:
    """Adds a trusted directory. If it cannot be saved, the user is asked again next time."""
    try:
        list_file.parent.mkdir(parents=True, exist_ok=True)
        with list_file.open("a", encoding="utf-8") as file:
            file.write(f"{folder}\n")
    except OSError as error:
        click.echo(f"Warning: {list_file} cannot be written ({error.strerror})", err=True)
