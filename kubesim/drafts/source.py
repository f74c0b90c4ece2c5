"""Reads an application from a Compose file, or from a file or a directory of manifests."""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple

from kubesim.api.stored import Object
from kubesim.drafts.errors import DraftError
from kubesim.importing.compose import ComposeError, convert, default_files, load_project
from kubesim.importing.compose.origins import Origins, find_origins
from kubesim.importing.compose.project import DEFAULT_FILES
from kubesim.kubectl.manifests import ManifestError, read_text
from kubesim.testing.applications.installing.manifests import read_application

COMPOSE_KEY = re.compile(r"""^["']?(services|include)["']?\s*:""", re.MULTILINE)


class Source(NamedTuple):
    """An application's objects, and the notes of their conversion."""

    objects: list[Object]
    notes: list[str]
    is_compose: bool
    origins: Origins = Origins()


def read_source(path: Path, environment: Mapping[str, str]) -> Source:
    """Raises DraftError. A directory with a Compose file stands for that file and its override file."""
    try:
        if any((path / name).is_file() for name in DEFAULT_FILES):
            return _converted(default_files(path, environment), environment)
        if path.is_file() and COMPOSE_KEY.search(read_text(path)):
            return _converted([path], environment)
        return Source(read_application([path], piped_to="> app.yaml"), [], is_compose=False)
    except ComposeError as error:
        raise DraftError(error.without_values) from None
    except ManifestError as error:
        raise DraftError(str(error)) from None


def _converted(files: list[Path], environment: Mapping[str, str]) -> Source:
    """Keeps only the notes on the whole project. Those on a service are mostly about running it for real."""
    project = load_project(files, environment)
    conversion = convert(project)
    return Source(conversion.objects, conversion.notes.get("", []), is_compose=True, origins=find_origins(project))
