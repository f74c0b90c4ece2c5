"""Reads an application's manifests from files, directories and standard input."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path

from kubesim.api.stored import Object
from kubesim.kubectl.manifests import ManifestError, parse_manifests, read_text
from kubesim.system.processes import quote_path

SUFFIXES = (".yaml", ".yml", ".json")
# A directory with one of these files has to be rendered first, by this command.
RENDERERS = {
    "Chart.yaml": "helm template",
    "kustomization.yaml": "kubectl kustomize",
    "kustomization.yml": "kubectl kustomize",
}
# Helm prints its progress to standard output when it adds a repository, pulls a chart or fetches dependencies.
HELM_PROGRESS = re.compile(
    r"^(?:Pulled: |Digest: |Saving \d+ charts|Deleting outdated charts|(?:Downloading|Already downloaded) \S+ from repo"
    r"|Hang tight while |Getting updates for |\.\.\.Successfully got |\.\.\.Unable to get an update .*\n\t"
    r"|Update Complete\.|Dependency \S+ did not declare |Login Succeeded"
    r'|"\S+" (?:has been added to your repositories|already exists with the same configuration)).*',
    re.MULTILINE,
)


def read_application(paths: Sequence[Path], ignored: Path | None = None) -> list[Object]:
    """Reads the objects of files and directories, in order. `-` is standard input.

    A file with the name of `ignored` is left out of directories, so that a baseline can be next to the manifests.

    Raises:
        ManifestError: A file is unreadable or invalid, or a path has no objects. The message says what to do.
    """
    objects: list[Object] = []
    for path in paths:
        files = [file for file in _manifest_files(path) if ignored is None or file == path or file.name != ignored.name]
        found = [obj for file in files for obj in _read_file(file)]
        if not found and str(path) == "-":
            raise ManifestError("standard input has no Kubernetes objects; check the command before the pipe")
        if not found:
            raise ManifestError(f"{path}: no Kubernetes objects were found in .yaml, .yml or .json files")
        objects += found
    return objects


def _manifest_files(path: Path) -> list[Path]:
    """The file itself, or the manifests in a directory and its subdirectories, except for hidden ones."""
    if str(path) == "-" or not path.is_dir():
        files = [path]
    else:
        found = (file for file in sorted(path.rglob("*")) if file.suffix in SUFFIXES and file.is_file())
        files = [file for file in found if not any(part.startswith(".") for part in file.relative_to(path).parts)]
    for file in files:
        if renderer := RENDERERS.get(file.name):
            command = f"{renderer} {quote_path(file.parent)} | kubesim test app -"
            raise ManifestError(f"{file.parent} has a {file.name} and must be rendered first: {command}")
    return files


def _read_file(file: Path) -> list[Object]:
    source = "standard input" if str(file) == "-" else str(file)
    text = HELM_PROGRESS.sub(lambda found: "\n" * found[0].count("\n"), read_text(file))  # It keeps the line numbers.
    manifests = parse_manifests(text, source)
    for manifest in manifests:
        metadata = manifest.object["metadata"]
        for field, expected, description in METADATA_TYPES:
            if not isinstance(metadata.get(field) or expected(), expected):
                raise ManifestError(f"{manifest.locate(f'metadata.{field}')}: metadata.{field} must be {description}")
    return [manifest.object for manifest in manifests]


METADATA_TYPES: tuple[tuple[str, type, str], ...] = (
    ("name", str, "a string"),
    ("generateName", str, "a string"),
    ("namespace", str, "a string"),
    ("labels", dict, "a map"),
    ("annotations", dict, "a map"),
)
