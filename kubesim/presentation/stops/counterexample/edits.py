"""Says what the test's actions have set and changed, because a page shows neither their files nor their patches."""

import re
from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import NamedTuple

from kubesim.api.meta import field
from kubesim.api.stored import Object
from kubesim.api.wire import MODIFIED
from kubesim.history.decision_text import short_name
from kubesim.history.recording.moments import Write
from kubesim.phrases import join_names, pluralize
from kubesim.presentation.figures.cluster_state import key_of
from kubesim.presentation.stops.counterexample.episodes import Episode
from kubesim.presentation.stops.counterexample.reads import Reads, format_value
from kubesim.presentation.stops.counterexample.relevance import PLAIN_FIELDS, Relevance
from kubesim.why.facts.applied import fields_of, manifest_of, short_path

SETTINGS_MAX = 5  # Of all objects that an action creates.
CHANGES_MAX = 4  # Of all objects that it changes.
PATH_CHARACTERS_MAX = 50
EDITING_COMMAND = re.compile(r"kubectl (apply|replace|patch|set|scale|label|annotate|rollout undo)\b")
CONTAINER_FIELD = re.compile(r"(containers|initContainers)\[([^]]*)\]\.(.*)")
SPEC = re.compile(r"^spec\.((jobTemplate\.spec\.)?template\.spec\.)?")


class Setting(NamedTuple):
    """A field in the manifest of a new object."""

    key: str
    subject: str  # The object, or one of its containers.
    is_of_container: bool
    path: str  # Relative to the subject's spec.
    value: str


class Edit(NamedTuple):
    """The change of an existing object, in words."""

    key: str
    text: str
    sets_defaults: bool  # The text also explains why fields that left the manifest have other values now.


def describe_edits(action: Episode, relevance: Relevance) -> list[str]:
    """Returns plain sentences with `code`."""
    if action.commands and not action.writes and all(map(EDITING_COMMAND.match, action.commands)):
        return ["This changes no field of any object."]
    created = (each for each in action.writes if each.change.old is None and manifest_of(each.change.object))
    settings = [setting for each in created for setting in _settings_of(key_of(each), each.change.object)]
    edits = list(changes_of(action.writes, relevance.reads))
    if len(edits) > 1:
        edits = list(changes_of(action.writes, relevance.reads, max(1, CHANGES_MAX // len(edits))))
    sentences = [*_describe_settings(settings, relevance), *(each.text for each in edits[:CHANGES_MAX])]
    if others := edits[CHANGES_MAX:]:
        sentences.append(f"The test also changes {pluralize(len(others), 'other object')}.")
    return sentences


def _describe_settings(settings: Sequence[Setting], relevance: Relevance) -> Iterator[str]:
    """Gives the few settings that are closest to the test, in one sentence for each object or container."""

    def rank(setting: Setting) -> tuple[float, ...]:
        is_plain = not PLAIN_FIELDS.isdisjoint(re.findall(r"\w+", setting.path))
        shared_words = relevance.claim_words(f"{setting.path} {setting.value}")
        return -shared_words, is_plain, setting.is_of_container, -relevance.of_object(setting.key)

    best = sorted(settings, key=rank)[:SETTINGS_MAX]
    for subject, group in groupby((each for each in settings if each in best), key=lambda each: each.subject):
        texts = [f"{_abbreviated(each.path)}: {each.value}" for each in group]
        yield f"{subject} has {_listed(texts, SETTINGS_MAX)}."
    if others := settings[SETTINGS_MAX:]:
        yield f"The test sets {pluralize(len(others), 'more field')}."


def _settings_of(key: str, obj: Object) -> list[Setting]:
    """Those of the object, and then those of its containers. A selector that repeats the labels is left out."""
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
        settings.append(Setting(key, subject, bool(found), name, format_value(value)))
    return sorted(settings, key=lambda each: each.is_of_container)


def _abbreviated(path: str) -> str:
    """Leaves out the middle of a long path, as in `affinity.podAffinity.preferred…weight`."""
    parts = path.split(".")
    if len(path) <= PATH_CHARACTERS_MAX or len(parts) <= 3:
        return path
    first_word = re.split("[A-Z[]", parts[2])[0]
    return f"{parts[0]}.{parts[1]}.{first_word}…{parts[-1]}"


def changes_of(writes: Sequence[Write], reads: Reads, fields_max: int = CHANGES_MAX) -> Iterator[Edit]:
    """Yields the change of each existing object. Fields that the test read are first."""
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
        text = f"The test changes {short_name(key_of(write))}: {_listed(changes, fields_max)}."
        defaulted = [short_path(path) for path in paths if path in before and path in new and path not in after]
        if is_applied and defaulted:
            text += (
                f" The manifest no longer has {_listed(defaulted, fields_max)}, so `kubectl apply` removes the value, "
                "and the API server sets the default."
            )
        yield Edit(key_of(write), text, sets_defaults=bool(is_applied and defaulted))


def _change(path: str, old: object, new: object) -> str:
    return f"{path}: {' → '.join('(unset)' if each is None else format_value(each) for each in (old, new))}"


def _listed(texts: Sequence[str], limit: int) -> str:
    return join_names((f"`{each.replace('`', '')}`" for each in texts), limit=limit)
