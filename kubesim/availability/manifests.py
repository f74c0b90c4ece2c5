"""Reads an application's manifests from files, directories and standard input."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from kubesim.api.stored import Object
from kubesim.kubectl.manifests import ManifestError, parse_manifests, read_text

SUFFIXES = (".yaml", ".yml", ".json")
# A directory with one of these files has to be rendered first, by this command.
RENDERERS = {
    "Chart.yaml": "helm template",
    "kustomization.yaml": "kubectl kustomize",
    "kustomization.yml": "kubectl kustomize",
}
HELM_PULL_LINES = ("Pulled: ", "Digest: ")  # Helm prints these before the manifests of a chart from an OCI registry.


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
            command = f"{renderer} {file.parent} | kubesim test app -"
            raise ManifestError(f"{file.parent} has a {file.name} and must be rendered first: {command}")
    return files


def _read_file(file: Path) -> list[Object]:
    source = "standard input" if str(file) == "-" else str(file)
    lines = read_text(file).split("\n")
    head = [f"# {line}" if line.startswith(HELM_PULL_LINES) else line for line in lines[: len(HELM_PULL_LINES)]]
    manifests = parse_manifests("\n".join([*head, *lines[len(head) :]]), source)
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
