"""Handles manifests as students save them: exported from their cluster, or next to a backup."""

from collections.abc import Iterator, Mapping
from contextlib import suppress

from kubesim.api import yaml_writer
from kubesim.api.manifest import manifest_of
from kubesim.api.meta import controller_of, field
from kubesim.api.services import DEPLOYMENT_REVISION
from kubesim.api.stored import Object
from kubesim.kubectl.manifests import ManifestError, parse_manifests

SET_BY_THE_SERVER = ("metadata.uid", "metadata.resourceVersion", "metadata.creationTimestamp", "spec.clusterIPs")
# `manifest_of` removes these, but a student may have written them.
USER_FIELDS = (("metadata", "finalizers"),)
PARSED_BYTES_MAX = 1_000_000


def without_cluster_state(content: bytes) -> bytes:
    """Removes what ties the output of `kubectl get -o yaml` to the student's cluster. Other files are unchanged."""
    objects = _objects_in(content)
    with suppress(AttributeError, KeyError, TypeError):  # The objects are not validated; kubectl reports the error.
        if any(map(_is_exported, objects)):
            uids = {field(obj, "metadata.uid") for obj in objects}
            # The controllers create their objects again, such as the Pods in the output of `kubectl get all`.
            written = [obj for obj in objects if (owner := controller_of(obj)) is None or owner["uid"] not in uids]
            portable = [_portable(obj) if _is_exported(obj) else obj for obj in written]
            return "---\n".join(map(yaml_writer.dump, portable)).encode()
    return content


def overriding_files(manifests: Mapping[str, bytes]) -> Iterator[list[str]]:
    """For each file, yields the later files that only define its objects again, and differently."""
    objects = {path: _objects_in(content) for path, content in manifests.items()}
    identities = {path: set(map(_identity, found)) for path, found in objects.items() if found}
    paths = list(identities)
    for place, path in enumerate(paths):
        repeating = (later for later in paths[place + 1 :] if identities[later] <= identities[path])
        if overriding := [later for later in repeating if objects[later] != objects[path]]:
            yield overriding


def _objects_in(content: bytes) -> list[Object]:
    with suppress(ManifestError, UnicodeError):
        if len(content) <= PARSED_BYTES_MAX:
            return [each.object for each in parse_manifests(content.decode(), "")]
    return []


def _identity(obj: Object) -> str:
    return f"{obj['kind']} {obj['metadata'].get('namespace') or 'default'}/{obj['metadata'].get('name')}"


def _is_exported(obj: Object) -> bool:
    return any(field(obj, path) for path in SET_BY_THE_SERVER)


def _portable(obj: Object) -> Object:
    manifest = manifest_of(obj)
    manifest["metadata"].get("annotations", {}).pop(DEPLOYMENT_REVISION, None)
    for part, name in USER_FIELDS:
        if name in (obj.get(part) or ()):
            manifest[part][name] = obj[part][name]
    if field(obj, "spec.volumeName") == f"pvc-{obj['metadata'].get('uid')}":
        del manifest["spec"]["volumeName"]  # The provisioner named the volume after the claim's UID.
    return manifest
