"""Compares an object with the manifest that `kubectl apply` has stored in it, and finds the fields that apply keeps."""

from collections.abc import Iterator
from itertools import islice, takewhile
from typing import Any

from kubesim.api import json_codec
from kubesim.api.meta import field
from kubesim.api.schema import Schema
from kubesim.api.services import LAST_APPLIED, RESTARTED_AT, TEMPLATE_GENERATION
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import MERGE_PATCH, STRATEGIC_MERGE_PATCH
from kubesim.kubectl.errors import KubectlError
from kubesim.kubectl.patches import patched, three_way
from kubesim.phrases import join_names
from kubesim.sim import subject_name
from kubesim.why.past.history import History
from kubesim.why.statement import Statement

Fields = dict[str, Any]  # `spec.containers[web].env[MODE].value` -> `fast`

NOT_SETTINGS = ("apiVersion", "kind", "metadata", "status")
CONTAINER_LISTS = ("containers[", "initContainers[")
GENERATED = (RESTARTED_AT, TEMPLATE_GENERATION)  # These annotations belong in no manifest.
WRITES_MAX = 200


def manifest_of(obj: Object) -> Object:
    """The manifest that was last applied; empty if there is none."""
    try:
        manifest = json_codec.loads((obj["metadata"].get("annotations") or {})[LAST_APPLIED])
    except KeyError, ValueError:
        return {}
    return manifest if isinstance(manifest, dict) else {}


def fields_of(obj: Object) -> Fields:
    """The values that a user can set, by their paths. An item of a list is identified by its name, if it has one."""
    own = {key: field(obj, f"metadata.{key}") or None for key in ("labels", "annotations", "finalizers")}
    settings = {key: value for key, value in obj.items() if key not in NOT_SETTINGS} | {"metadata": own}
    return {path[1:]: value for path, value in _leaves(settings, "") if not path.endswith(LAST_APPLIED)}


def _leaves(value: Any, path: str) -> Iterator[tuple[str, Any]]:
    if value == {}:  # It can be a setting, as in `emptyDir: {}` or `podSelector: {}`.
        yield path, "{}"
    elif isinstance(value, dict):
        for key, each in value.items():
            yield from _leaves(each, f"{path}.{key}")
    elif isinstance(value, list) and all(isinstance(each, dict) for each in value):
        for index, item in enumerate(value):
            inner = f"{path}[{item.get('name', index)}]"
            yield from _leaves({key: item[key] for key in item if key != "name"}, inner)
    elif value is not None:
        yield path, " ".join(map(str, value)) if isinstance(value, list) else value


def short_path(path: str) -> str:
    """A container's field without the path of its Pod spec, and a variable without `.value`."""
    start = max(path.find(f".{each}") for each in CONTAINER_LISTS) + 1
    return path[start:].removesuffix(".value") if start else path


def kept_by_apply(past: History, stored: Stored) -> Iterator[Statement]:
    """Reports the fields that another command has last set in an applied object, and that its manifest lacks."""
    manifest = manifest_of(stored.object)
    if not manifest or stored.object["kind"] == "Secret":  # The command can contain a Secret's values.
        return
    extra = fields_of(stored.object).keys() - fields_of(manifest).keys()
    life = takewhile(lambda each: each.change.new.uid == stored.uid, past.life(subject_name(stored)))
    for write in islice(life, WRITES_MAX):
        old = write.change.old
        if old is None or write.origin.by != "kubectl":
            continue
        before = fields_of(old.object)
        after = fields_of(write.change.object)
        changed = [path for path in after if path in extra and after[path] != before.get(path)]
        extra.difference_update(changed)
        if not changed or manifest_of(old.object) != manifest_of(write.change.object):  # Apply has set defaults.
            continue
        remaining = fields_of(_reapplied(stored.object, manifest))
        if kept := [path for path in changed if path in remaining and not path.endswith(GENERATED)]:
            commands = (f"`{each}`" for each in map(str, write.origin.causes) if each.startswith("kubectl "))
            yield Statement(
                "`kubectl apply` removes only fields that are in the annotation last-applied-configuration, so it "
                f"keeps {join_names([f'`{short_path(each)}`' for each in kept])} of {stored.object['kind']} "
                f"{stored.name}. The annotation was not updated when {next(commands, 'another command')} set "
                f"{'that field' if len(kept) == 1 else 'these fields'}.",
                "Add the field to the manifest and apply it, and then remove it and apply again.",
                time_ns=write.time_ns,
                concise="",
            )
            return


def _reapplied(obj: Object, manifest: Object) -> Object:
    """The object after another `kubectl apply`, which replaces some lists as a whole, such as the tolerations."""
    patch_type = STRATEGIC_MERGE_PATCH if Schema.load().kind(obj["apiVersion"], obj["kind"]) else MERGE_PATCH
    try:
        return patched(obj, three_way(manifest, manifest, obj), patch_type)
    except KubectlError:  # A user can write anything into the annotation.
        return {}
