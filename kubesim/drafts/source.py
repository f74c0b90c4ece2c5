"""Reads an application from a Compose file, or from a file or a directory of manifests."""

import re
from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple

from kubesim.api.go_yaml import Loader
from kubesim.api.stored import Object
from kubesim.containers.profile import BehaviourError
from kubesim.drafts.application import Application
from kubesim.drafts.errors import DraftError
from kubesim.drafts.own_images import with_own_images
from kubesim.drafts.wiring import Wiring, explain_call, wire_compose, wire_manifests
from kubesim.importing.compose import ComposeError, convert, default_files, load_project
from kubesim.importing.compose.origins import Origins, find_origins, find_unset_places
from kubesim.importing.compose.project import DEFAULT_FILES
from kubesim.kubectl.manifests import ManifestError, compose, read_text
from kubesim.phrases import join_names
from kubesim.testing.applications.installing.manifests import API_VERSION, manifest_files, read_application
from kubesim.testing.applications.model.demands import MALFORMED

COMPOSE_KEY = re.compile(r"""^["']?(services|include)["']?\s*:""", re.MULTILINE)
REMOVED_VERSIONS = ("extensions/v1beta1", "networking.k8s.io/v1beta1")  # The requests do not pass an Ingress.
PIPED_TO = "> app.yaml"


class Source(NamedTuple):
    """An application's objects with their calls, and notes on how they differ from its files."""

    objects: list[Object]
    notes: list[str]
    wiring: Wiring
    origins: Origins = Origins()


def read_source(path: Path, environment: Mapping[str, str]) -> Source:
    """Raises DraftError. A directory with a Compose file stands for that file and its override file."""
    try:
        if any((path / name).is_file() for name in DEFAULT_FILES):
            return _converted(default_files(path, environment), environment)
        if path.is_file() and COMPOSE_KEY.search(read_text(path)):
            return _converted([path], environment)
        return _from_manifests(path)
    except ComposeError as error:
        raise DraftError(error.without_values) from None
    except (ManifestError, BehaviourError) as error:
        raise DraftError(str(error)) from None


def _converted(files: list[Path], environment: Mapping[str, str]) -> Source:
    """Keeps only the notes on the whole project. Those on a service are mostly about running it for real."""
    project = load_project(files, environment)
    conversion = convert(project, find_unset_places(project))
    objects, assumed = with_own_images(conversion.objects)
    objects, wiring = wire_compose(objects, project)
    notes = [each for each in conversion.notes.get("", ()) if each != conversion.note_on_calls]
    return Source(objects, [*notes, *assumed, *_calls_in(objects, wiring)], wiring, find_origins(project))


def _calls_in(objects: list[Object], wiring: Wiring) -> list[str]:
    application = Application(objects)
    made = (each for each in wiring.links if not each.obstacles and each.address in application.calls(each.caller))
    return list(dict.fromkeys(map(explain_call, made)))


def _from_manifests(path: Path) -> Source:
    files = manifest_files(path, PIPED_TO)
    manifests = [file for file in files if _is_manifest(file)]
    notes = [f"{file} is not a manifest, so it is left out." for file in files if file not in manifests]
    objects = read_application(manifests or [path], piped_to=PIPED_TO)
    try:
        objects, assumed = with_own_images(objects)
        objects, wiring = wire_manifests(objects)
    except MALFORMED:  # The API server rejects such an object, with an exact message.
        return Source(objects, notes, Wiring(is_compose=False, links=[], exposure={}, copies={}))
    if removed := [obj for obj in objects if obj["kind"] == "Ingress" and obj.get("apiVersion") in REMOVED_VERSIONS]:
        notes.append(f"An Ingress of {removed[0]['apiVersion']} is left out, because Kubernetes has removed that API.")
        objects = [obj for obj in objects if obj not in removed]
    if pods := [str(obj["metadata"].get("name")) for obj in objects if obj["kind"] == "Pod"]:
        notes.append(f"A draft calls no Pod without a controller. To include {join_names(pods)}, use a Deployment.")
    return Source(objects, [*notes, *assumed, *_calls_in(objects, wiring)], wiring)


def _is_manifest(file: Path) -> bool:
    """A manifest with a mistake counts, so that the mistake is reported."""
    if str(file) == "-":
        return True
    text = read_text(file)
    try:
        documents = [each for each in compose(text, str(file), Loader)[1] if isinstance(each, dict)]
    except ManifestError:
        return API_VERSION.search(text) is not None
    objects = (each for each in documents if each.get("kind") != "Config")  # A tool's own file, such as Skaffold's.
    return any(
        "items" in each if "metadata" not in each else "kind" in each or "apiVersion" in each for each in objects
    )
