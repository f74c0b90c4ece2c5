"""Finds, reads and merges kubeconfig files.

With --kubeconfig, only that file is used, and it must exist. Otherwise the existing files in $KUBECONFIG are merged, or
~/.kube/config is used. The first file to define a name or the current-context wins. Paths are relative to the file that
contains them.

Every scalar is read as a string, so a password that looks like a number is preserved.
Upstream: k8s.io/client-go/tools/clientcmd/loader.go.
"""

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any, NamedTuple

import yaml

from kubesim.api import go_yaml
from kubesim.api.files import read_file
from kubesim.system.home import default_kubeconfig

SECTIONS = {"clusters": "cluster", "users": "user", "contexts": "context"}
FILE_BYTES_MAX = 16 << 20

Fields = dict[str, Any]


class TextLoader(go_yaml.Loader):
    """Reads every scalar except null as a string, so that a context may be named `1.10` or `no`."""

    yaml_implicit_resolvers = go_yaml.resolvers({name: go_yaml.SCALARS[name] for name in ("null", "merge")})


class Entry(NamedTuple):
    """One cluster, user or context, and the file that defines it."""

    fields: Fields
    file: Path


class Kubeconfig(NamedTuple):
    """All files merged. `files` are those that were read."""

    current_context: str
    clusters: dict[str, Entry]
    users: dict[str, Entry]
    contexts: dict[str, Entry]
    files: tuple[Path, ...]

    def where(self) -> str:
        """The files, for a message."""
        return os.pathsep.join(map(str, self.files))


def load(given: Path | None = None, environment: Mapping[str, str] = os.environ) -> Kubeconfig:
    """Loads the given file, or else the files in $KUBECONFIG, or else ~/.kube/config."""
    files = candidates(given, environment)
    merged = Kubeconfig("", {}, {}, {}, ())
    for file in files:
        content = read(file, must_exist=given is not None)
        if content is not None:
            merged = merge(merged, content, file)
    if not merged.files:
        tried = os.pathsep.join(map(str, files))
        raise KubeconfigError(
            f"there is no kubeconfig ({tried} does not exist); name one with --kubeconfig, "
            "or let `kubesim start` write one"
        )
    return merged


def candidates(given: Path | None, environment: Mapping[str, str]) -> tuple[Path, ...]:
    """The files to load, in order of precedence."""
    if given is not None:
        return (given.expanduser().absolute(),)
    named = [part for part in environment.get("KUBECONFIG", "").split(os.pathsep) if part]
    if named:
        return tuple(dict.fromkeys(Path(part).expanduser().absolute() for part in named))
    return (default_kubeconfig(environment),)


def read(file: Path, *, must_exist: bool) -> Fields | None:
    """Reads the first YAML document of a file; None if the file is missing."""
    try:
        if file.stat().st_size > FILE_BYTES_MAX:
            raise KubeconfigError(f"{file} is not a kubeconfig: it is larger than 16 MB")
        content = next(go_yaml.load_all(read_file(file), TextLoader), None)
    except FileNotFoundError:
        if must_exist:
            raise KubeconfigError(f"the kubeconfig {file} does not exist") from None
        return None
    except OSError as error:
        raise KubeconfigError(f"the kubeconfig {file} cannot be read ({error.strerror})") from None
    except yaml.YAMLError as error:
        mark = getattr(error, "problem_mark", None)
        place = f", line {mark.line + 1}" if mark is not None else ""
        raise KubeconfigError(f"the kubeconfig {file}{place} is not valid YAML") from None
    if content is None:
        return {}
    if not isinstance(content, dict):
        raise KubeconfigError(f"{file} is not a kubeconfig: a mapping is expected")
    return content


def merge(merged: Kubeconfig, content: Fields, file: Path) -> Kubeconfig:
    """Merges a file into the configuration. Earlier files take precedence."""
    return Kubeconfig(
        merged.current_context or text(content, "current-context", file),
        {**section(content, "clusters", file), **merged.clusters},
        {**section(content, "users", file), **merged.users},
        {**section(content, "contexts", file), **merged.contexts},
        (*merged.files, file),
    )


def section(content: Fields, name: str, file: Path) -> dict[str, Entry]:
    """The entries of a section by name. The first entry with a name wins, where kubectl rejects a duplicate."""
    found: dict[str, Entry] = {}
    items = content.get(name) or []
    if not isinstance(items, list):
        raise KubeconfigError(f"{file}: {name} must be a list")
    for item in items:
        if not isinstance(item, dict) or not isinstance(item.get("name"), str):
            raise KubeconfigError(f"{file}: every entry of {name} must have a name")
        fields = item.get(SECTIONS[name]) or {}
        if not isinstance(fields, dict):
            raise KubeconfigError(f'{file}: {SECTIONS[name]} of "{item["name"]}" must be a mapping')
        found.setdefault(item["name"], Entry(fields, file))
    return found


def text(fields: Fields, key: str, file: Path) -> str:
    """A field's text; "" if it is not given."""
    value = fields.get(key)
    if value is None:
        return ""
    if not isinstance(value, str):
        raise KubeconfigError(f"{file}: {key} must be a string")
    return value


class KubeconfigError(Exception):
    """A kubeconfig is unusable. The message names the file and the entry, and says what to do."""
