"""Reads an application's manifests from files, directories and standard input."""

import re
from collections.abc import Sequence
from pathlib import Path

from kubesim.api.stored import Object
from kubesim.kubectl.manifests import ManifestError, parse_manifests, read_text
from kubesim.scenario.errors import ScenarioError
from kubesim.scenario.loading.documents import read_document
from kubesim.scenario.spec import origin
from kubesim.system.processes import quote_path

TEST_APP = "| kubesim test app -"
SUFFIXES = (".yaml", ".yml", ".json")
API_VERSION = re.compile(r'apiVersion"?\s*:')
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


def read_application(paths: Sequence[Path], ignored: Path | None = None, *, piped_to: str = TEST_APP) -> list[Object]:
    """Reads the objects of files and directories, in order. `-` is standard input.

    Saved findings, and baselines with the name of `ignored`, are left out of directories. `piped_to` ends the
    suggested command for a directory that has to be rendered.

    Raises:
        ManifestError: A file is unreadable or invalid, or a path has no objects. The message says what to do.
    """
    objects: list[Object] = []
    for path in paths:
        files = [file for file in manifest_files(path, piped_to) if file == path or not _is_baseline(file, ignored)]
        found = [obj for file in files for obj in _read_file(file)]
        if not found and str(path) == "-":
            raise ManifestError("standard input has no Kubernetes objects; check the command before the pipe")
        if not found:
            raise ManifestError(f"{path}: no Kubernetes objects were found in .yaml, .yml or .json files")
        objects += found
    return objects


def manifest_files(path: Path, piped_to: str) -> list[Path]:
    """The file itself, or the manifests in a directory and its subdirectories, except for hidden ones."""
    if str(path) == "-" or not path.is_dir():
        files = [path]
    else:
        found = (file for file in sorted(path.rglob("*")) if file.suffix in SUFFIXES and file.is_file())
        files = [file for file in found if not any(part.startswith(".") for part in file.relative_to(path).parts)]
        saved = [file.parent for file in files if file.parent != path and _is_saved_finding(file)]
        files = [file for file in files if not any(map(file.is_relative_to, saved))]
    for file in sorted(files, key=lambda each: len(each.parts)):
        if renderer := RENDERERS.get(file.name):
            command = f"{renderer} {quote_path(file.parent)} {piped_to}"
            raise ManifestError(f"{file.parent} has a {file.name} and must be rendered first: {command}")
    return files


def _is_saved_finding(file: Path) -> bool:
    if file.name != "scenario.yaml":
        return False
    try:
        spec = read_document(file, "scenario").object.get("spec")
    except ScenarioError:  # A manifest can have the same name.
        return False
    return isinstance(spec, dict) and origin.command_in(spec) == origin.TEST_APP


def _is_baseline(file: Path, baseline: Path | None) -> bool:
    """The previous release can have a copy of the baseline, and a manifest can have the same name."""
    return baseline is not None and file.name == baseline.name and not API_VERSION.search(read_text(file))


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
