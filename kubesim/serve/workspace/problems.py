"""Validates a manifest as it is typed in the editor: invalid YAML, unknown kinds and fields, and wrong types.

It does not query the cluster, so typing adds nothing to the journal. `kubectl apply` reports the remaining errors.
"""

import re
from collections.abc import Iterator
from difflib import get_close_matches

from kubesim.api.resources import BY_KIND
from kubesim.api.schema import DecodeError, Schema
from kubesim.api.stored import Object
from kubesim.kubectl.manifests import Manifest, ManifestError, compose, parse_manifests

LOCATED = re.compile(r"(?:, line (\d+))?: (.*)", re.DOTALL)
# The kinds of configuration files, and of requests that are not stored.
NOT_STORED = re.compile(r"Config|Kustomization|Component|Eviction|Scale|TokenRequest|\w+Review")


def problems_in(text: str) -> list[Object]:
    """A {"line", "text"} for each problem. Other YAML, such as a Compose file, only has its syntax checked."""
    try:
        _, documents = compose(text, "")
        manifests = parse_manifests(text, "") if any(map(is_manifest, documents)) else []
    except ManifestError as error:
        found = LOCATED.match(str(error))
        return [{"line": int(found[1] or 1) if found else 1, "text": found[2] if found else str(error)}]
    return [{"line": each.line_of(field), "text": why} for each in manifests for field, why in problems_of(each)]


def is_manifest(document: object) -> bool:
    """Whether a document is meant as a stored object, unlike a kubeconfig, a Chart.yaml or a fragment for a patch."""
    if not isinstance(document, dict) or document.keys().isdisjoint(("apiVersion", "kind")):
        return False
    is_configuration = ".config.k8s.io/" in str(document.get("apiVersion"))
    is_chart = "name" in document and "kind" not in document
    return not (is_configuration or is_chart or NOT_STORED.fullmatch(str(document.get("kind"))))


def problems_of(manifest: Manifest) -> Iterator[tuple[str, str]]:
    """Yields the field and the message of each problem."""
    version = str(manifest.object.get("apiVersion"))
    kind = str(manifest.object.get("kind"))
    schema = Schema.load()
    if (version, kind) not in BY_KIND:
        kinds = [known for its_version, known in BY_KIND if its_version == version]
        versions = [its_version for its_version, known in BY_KIND if known == kind]
        if versions and (kinds or "." not in version or ".k8s.io" in version):  # Other groups have custom kinds.
            yield "apiVersion", f"the kind {kind} has the apiVersion {versions[0]}"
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
        if name.startswith("$"):  # A directive of a strategic merge patch.
            continue
        node = schema.look_up(version, kind, above) if above else schema.kind(version, kind)
        yield field, warning + did_you_mean(name, list((node.item or node).fields) if node is not None else [])


def did_you_mean(word: str, known: list[str]) -> str:
    """A message suffix that suggests the closest known word, or ""."""
    return "".join(f'; did you mean "{near}"?' for near in get_close_matches(word, known, n=1))
