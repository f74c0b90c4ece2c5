"""Says what the test's actions have set and changed, because a page shows neither their files nor their patches."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from itertools import groupby

from kubesim.api.meta import field
from kubesim.api.stored import Object
from kubesim.api.wire import MODIFIED
from kubesim.history.decision_text import short_name
from kubesim.history.recording.moments import Write
from kubesim.presentation.figures.cluster_state import key_of
from kubesim.presentation.stops.counterexample.episodes import Episode
from kubesim.presentation.stops.counterexample.reads import Reads, format_value
from kubesim.why.applied import fields_of, manifest_of, short_path

OBJECTS_MAX = 4
SETTINGS_MAX = 8  # Of an object or a container.
CHANGES_MAX = 4
EDITING_COMMAND = re.compile(r"kubectl (apply|replace|patch|set|scale|label|annotate|rollout undo)\b")
CONTAINER_FIELD = re.compile(r"(containers|initContainers)\[([^]]*)\]\.(.*)")
SPEC = re.compile(r"^spec\.((jobTemplate\.spec\.)?template\.spec\.)?")


def describe_edits(action: Episode, reads: Reads) -> list[str]:
    """Returns plain sentences with `code`."""
    if action.commands and not action.writes and all(map(EDITING_COMMAND.match, action.commands)):
        return ["This changes no field of any object."]
    created = [each for each in action.writes if each.change.old is None and manifest_of(each.change.object)]
    sentences = [text for each in created[:OBJECTS_MAX] for text in _settings(key_of(each), each.change.object)]
    changes = [text for _, text in changes_of(action.writes, reads)]
    return sentences + changes[:OBJECTS_MAX]


def _settings(key: str, obj: Object) -> Iterator[str]:
    """One sentence for the object, and one for each container. A selector that repeats the labels is left out."""
    manifest = manifest_of(obj)
    fields = fields_of(manifest)
    labels = field(manifest, "spec.template.metadata.labels")
    usual = ("spec.selector.", "spec.template.metadata.labels.")
    if labels and labels == field(manifest, "spec.selector.matchLabels"):
        fields = {path: value for path, value in fields.items() if not path.startswith(usual)}
    settings = []
    for path, value in fields.items():
        subject = short_name(key)
        name = SPEC.sub("", path)
        if found := CONTAINER_FIELD.fullmatch(short_path(path)):
            role = "Container" if found[1] == "containers" else "Init container"
            subject = f"{role} {found[2]} of {subject}"
            name = found[3]
        settings.append((bool(found), subject, f"{name}: {format_value(value)}"))
    for subject, group in groupby(sorted(settings, key=lambda each: each[0]), key=lambda each: each[1]):
        yield f"{subject} has {_listed([text for _, _, text in group], SETTINGS_MAX)}."


def changes_of(writes: Sequence[Write], reads: Reads) -> Iterator[tuple[str, str]]:
    """Yields each existing object that has changed, with a sentence. Fields that the test read are first."""
    for write in writes:
        if write.change.old is None or write.change.verb != MODIFIED:
            continue
        old = fields_of(write.change.old.object)
        new = fields_of(write.change.object)
        paths = [path for path in new | old if old.get(path) != new.get(path)]
        paths = [path for path in paths if not any(each.startswith(f"{path}.") for each in paths)]  # It was or is `{}`.
        before, after = (fields_of(manifest_of(each)) for each in (write.change.old.object, write.change.object))
        is_applied = before and after and before != after  # `kubectl replace` removes the manifest.
        if is_applied:  # The other fields are defaults.
            paths = [path for path in paths if path in before or path in after]
        paths.sort(key=lambda path: not any(name in reads.fields for name in re.findall(r"\w+", path)))
        if not paths:
            continue
        changes = [_change(short_path(path), old.get(path), new.get(path)) for path in paths]
        text = f"The test changes {short_name(key_of(write))}: {_listed(changes, CHANGES_MAX)}."
        defaulted = [short_path(path) for path in paths if path in before and path in new and path not in after]
        if is_applied and defaulted:
            text += (
                f" The manifest no longer has {_listed(defaulted, CHANGES_MAX)}, so `kubectl apply` removes the value, "
                "and the API server sets the default."
            )
        yield key_of(write), text


def _change(path: str, old: object, new: object) -> str:
    return f"{path}: {' → '.join('(unset)' if each is None else format_value(each) for each in (old, new))}"


def _listed(texts: Sequence[str], limit: int) -> str:
    shown = ", ".join(f"`{each.replace('`', '')}`" for each in texts[:limit])
    return f"{shown} and {len(texts) - limit} more" if texts[limit:] else shown
