"""Validates a manifest as it is typed in the editor: invalid YAML, unknown kinds and fields, and wrong types.

It does not query the cluster, so typing adds nothing to the journal. `kubectl apply` reports the remaining errors.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from difflib import get_close_matches

from kubesim.api.resources import BY_KIND
from kubesim.api.schema import DecodeError, Schema
from kubesim.api.stored import Object
from kubesim.kubectl.manifests import Manifest, ManifestError, compose, parse_manifests

LOCATED = re.compile(r"(?:, line (\d+))?: (.*)", re.DOTALL)
LOOKS_LIKE_ONE = re.compile(r'^\W*(apiVersion|kind)"?:', re.MULTILINE)
FOR_KUBECTL = re.compile(r"^kind: *(Config|Kustomization|Component)\b", re.MULTILINE)  # Never sent to the API server.


def problems_in(text: str) -> list[Object]:
    """A {"line", "text"} for each problem. Other YAML, such as a Compose file, only has its syntax checked."""
    try:
        compose(text, "")
        manifests = parse_manifests(text, "") if LOOKS_LIKE_ONE.search(text) and not FOR_KUBECTL.search(text) else []
    except ManifestError as error:
        found = LOCATED.match(str(error))
        return [{"line": int(found[1] or 1) if found else 1, "text": found[2] if found else str(error)}]
    return [{"line": each.line_of(field), "text": why} for each in manifests for field, why in problems_of(each)]


def problems_of(manifest: Manifest) -> Iterator[tuple[str, str]]:
    """Yields the field and the message of each problem."""
    version = str(manifest.object.get("apiVersion"))
    kind = str(manifest.object.get("kind"))
    schema = Schema.load()
    if (version, kind) not in BY_KIND:
        kinds = [known for its_version, known in BY_KIND if its_version == version]
        versions = [its_version for its_version, known in BY_KIND if known == kind]
        if versions and (kinds or "." not in version or ".k8s.io/" in version):  # Other groups have custom kinds.
            yield "apiVersion", f"a {kind} has the apiVersion {versions[0]}"
        elif kinds:
            yield "kind", f'{version} has no kind "{kind}"{did_you_mean(kind, kinds)}'
        return
    try:
        warnings = schema.decode(version, kind, manifest.object).warnings
    except DecodeError as error:
        yield error.path, str(error).removeprefix("json: ")
        return
    for warning in warnings:
        field = warning.partition('"')[2].removesuffix('"')
        above, _, name = re.sub(r"\[\d+\]", "", field).rpartition(".")
        node = schema.look_up(version, kind, above) if above else schema.kind(version, kind)
        yield field, warning + did_you_mean(name, list((node.item or node).fields) if node is not None else [])


def did_you_mean(word: str, known: list[str]) -> str:
    """A message suffix that suggests the closest known word, or ""."""
    return "".join(f'; did you mean "{near}"?' for near in get_close_matches(word, known, n=1))
