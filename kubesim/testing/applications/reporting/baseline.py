"""Reads and writes the baseline: a YAML file of accepted findings and warnings that a team keeps in its repository."""

import math
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Annotated, Literal

import msgspec

from kubesim.api import yaml_writer
from kubesim.kubectl.manifests import ManifestError, compose, read_text
from kubesim.system.files import replace_file
from kubesim.testing.applications.reporting.acceptance import BASELINE_KINDS, OCCASIONS, Key, Known

HEADER = """\
# What `kubesim test app --baseline` accepts. `--update-baseline` rewrites this file, and keeps each `reason`.
# `after` has the disruptions that reveal a finding, with its downtime in seconds.
"""


class Entry(msgspec.Struct, forbid_unknown_fields=True):
    """An accepted mistake."""

    kind: str
    subject: str
    after: dict[str, Annotated[float, msgspec.Meta(ge=0, le=1e9)]] = {}
    reason: str | None = ""


class BaselineFile(msgspec.Struct, forbid_unknown_fields=True):
    """The format of the file."""

    version: Literal[1]
    accepted: list[Entry] | None = None


def read_baseline(path: Path, *, may_be_missing: bool = False) -> dict[Key, Known]:
    """Raises ManifestError if the file is missing or is not a baseline."""
    if not path.exists():
        if may_be_missing:
            return {}
        raise ManifestError(f"{path}: this baseline does not exist; create it with --update-baseline")
    _, documents = compose(read_text(path), str(path))
    if len(documents) > 1:
        raise ManifestError(f"{path} is not a baseline: it has several YAML documents")
    try:
        entries = [each for document in documents for each in msgspec.convert(document, BaselineFile).accepted or ()]
    except msgspec.ValidationError as error:
        raise ManifestError(f"{path} is not a baseline: {error}") from None
    if unknown := [each.kind for each in entries if each.kind not in BASELINE_KINDS]:
        raise ManifestError(f'{path}: the kind "{unknown[0]}" must be one of {", ".join(BASELINE_KINDS)}')
    if unknown := [name for each in entries for name in each.after if name not in OCCASIONS]:
        raise ManifestError(f'{path}: "{unknown[0]}" in `after` must be one of {", ".join(OCCASIONS)}')
    if unknown := [each.subject for each in entries if " " not in each.subject]:
        raise ManifestError(f'{path}: the subject "{unknown[0]}" needs its kind, as in "Deployment default/web"')
    return {(each.kind, each.subject): Known(each.after, each.reason or "") for each in entries}


def describe_additions(baseline: Mapping[Key, Known], before: Mapping[Key, Known]) -> Iterator[str]:
    """One line for each entry that is new, or that accepts more disruptions or more downtime than `before`."""
    for (kind, subject), entry in baseline.items():
        if (kind, subject) not in before:
            yield f"  Added: {kind} of {subject}"
        elif any(seconds > before[kind, subject].after.get(name, -1) for name, seconds in entry.after.items()):
            yield f"  Extended: {kind} of {subject}"


def write_baseline(path: Path, mistakes: Mapping[Key, Known], before: Mapping[Key, Known]) -> None:
    """Writes the mistakes in a stable order, with the reasons that they had `before`. Raises OSError if that fails."""
    entries = []
    for kind, subject in sorted(mistakes):
        entry: dict[str, object] = {"kind": kind, "subject": subject}
        if after := mistakes[kind, subject].after:
            entry["after"] = {occasion: math.ceil(after[occasion]) for occasion in sorted(after)}
        entries.append(entry | {"reason": before.get((kind, subject), Known()).reason})
    path = path.resolve()
    path.parent.mkdir(parents=True, exist_ok=True)
    temporary = path.with_name(f".{path.name}.new")
    temporary.write_text(HEADER + yaml_writer.dump({"version": 1, "accepted": entries}, width=120), encoding="utf-8")
    replace_file(temporary, path)
