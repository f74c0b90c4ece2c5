"""The YAML of every revision in a recording, as `kubectl get -o yaml` prints it, for pages that have no Python.

Revisions share most of their text. So each manifest is split into pieces, one per field of `metadata`, `spec` and
`status`, and each distinct piece is encoded and stored once.
"""

from collections.abc import Iterable, Iterator

from kubesim.api import json_codec
from kubesim.api.meta import merged
from kubesim.api.stored import Object
from kubesim.api.yaml_writer import sorted_keys, to_yaml

SPLIT_FIELDS = ("metadata", "spec", "status")


def manifests_of(changes: Iterable[Object]) -> Object:
    """Encodes the `changes` of a page's data. `revisions` has, for each change, the indices of its `pieces`."""
    objects: dict[tuple[str, str, str], Object] = {}
    indices: dict[bytes, int] = {}
    pieces: list[str] = []
    revisions = []
    for change in changes:
        key = change["kind"], change.get("namespace", ""), change["name"]
        obj = objects.pop(key, {})  # A deletion shows the last state.
        if "patch" in change:
            obj = objects[key] = merged(obj, change["patch"])
        revision = []
        for part, is_continued in _parts(obj):
            index = indices.setdefault(json_codec.dumps([part, is_continued]), len(pieces))
            if index == len(pieces):
                text = to_yaml(part)
                pieces.append(text.partition("\n")[2] if is_continued else text)
            revision.append(index)
        revisions.append(revision)
    return {"pieces": pieces, "revisions": revisions}


def _parts(obj: Object) -> Iterator[tuple[Object, bool]]:
    """Splits an object in the encoder's order. A part is continued if it repeats the first line of the one before."""
    for name in sorted_keys(obj):
        value = obj[name]
        if name in SPLIT_FIELDS and isinstance(value, dict) and value:
            for number, field in enumerate(sorted_keys(value)):
                yield {name: {field: value[field]}}, number > 0
        else:
            yield {name: value}, False
