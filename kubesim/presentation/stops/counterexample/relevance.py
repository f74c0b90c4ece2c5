"""Rates objects and sentences by how closely they concern what a test read and claimed."""

import re
from collections.abc import Sequence
from typing import NamedTuple

from kubesim.api.meta import controller_of
from kubesim.api.ownership import controllers_of
from kubesim.api.resources import Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import ADDED, MODIFIED
from kubesim.client.observer import Change
from kubesim.history.moment_order import Moment
from kubesim.history.narration.events import Line, name_of
from kubesim.history.recording.moments import Write
from kubesim.presentation.figures.cluster_state import key_of, kind_of
from kubesim.presentation.picture.entries import is_of_system
from kubesim.presentation.stops.counterexample.reads import Reads, format_value, leaves_of
from kubesim.presentation.stops.news import is_by_user
from kubesim.sim import DecisionRecord
from kubesim.why.facts.applied import manifest_of

READ = 1.0
RELATED = 0.9  # It shares its topmost owner with an object that was read.
OTHER = 0.8  # A shrunk example has few objects that do not matter.
CLAIM_WORDS_MAX = 3
SETTING_WORDS_MAX = 2
STEM_LETTERS = 5
WORD = re.compile(r"[A-Z]+(?![a-z]{2})|[A-Z]?[a-z]+")  # Splits camelCase.
SYNONYMS = {
    "%": " percent ",
    "PodDisruptionBudget": "PDB",
    "PersistentVolumeClaim": "PVC",
    "HorizontalPodAutoscaler": "HPA",
}
COMMON_TEXT = """the and that this with not for its are has have was were been after before never always every all any
    one two only than more most least when while from does get gets there should still once then pod pods node nodes
    name assert cluster object status spec metadata default len count none true false deployment web app kubectl
    timed out virtual seconds waiting within hold"""
# Every manifest has these, so they say nothing about a test.
PLAIN_FIELDS = frozenset((
    "apiVersion", "kind", "metadata", "name", "selector", "labelSelector", "image", "operator", "serviceName", "uid",
    "ports", "accessModes",
))  # fmt: skip


class Reason(NamedTuple):
    """A statement in plain text, with its score."""

    score: float
    text: str
    objects: Sequence[str]
    rule: str = ""
    remedy: str = ""
    is_routine: bool = False  # An ordinary step of a component, about which the claim says little.
    is_result: bool = False  # It follows from the reason before it.
    is_command: bool = False  # It only says what a command has changed, as the stop of that command does.


class Relevance:
    """Knows the objects of a whole run."""

    def __init__(self, reads: Reads, moments: Sequence[Moment], unwatched: Sequence[Write]) -> None:
        self.reads = reads
        self.resources: dict[str, Resource] = {}  # Of the objects that changed, in the order of their last changes.
        self._written: set[str] = set()  # By the test. Only used for membership tests.
        self.last_change: DecisionRecord | None = None  # The last decision that changed what the test read.
        self.recreated: dict[str, int] = {}  # The revision at which a Pod last got the name of an earlier one.
        self._owned: dict[str, Stored] = {}  # The last revision in which each object had a controller.
        settings: list[str] = []
        for source in (moment.source for moment in moments):
            if isinstance(source, Line) and source.style == "step":
                settings.append(source.text)
            elif isinstance(source, Write) and not source.change.initial:
                self._add(source)
                settings += settings_of(source.change.object) if is_by_user(source) else ()
        for write in unwatched:
            self._add(write)
        self._read_workloads = {self.workload_of(key) for key in self.resources if reads.has(key)}
        self.source = "\n".join([reads.claim, *settings])  # All that the test's author has written.
        self._claim = stems_of(" ".join([reads.claim, *reads.fields]))
        self._names = stems_of(" ".join(self.resources))
        self._settings = stems_of(" ".join(settings)) - self._claim

    def _add(self, write: Write) -> None:
        key = key_of(write)
        if write.change.kind == "Event" or is_of_system(key):
            return
        if self.resources.pop(key, None) and write.change.verb == ADDED and kind_of(key) == "Pod":
            self.recreated[key] = write.change.revision
        self.resources[key] = write.change.resource
        if controller_of(write.change.object):
            self._owned[key] = write.change.new
        if is_by_user(write):
            self._written.add(key)
        if write.origin.decision is not None and self.reads.has(key) and self._changes_read_values(write.change):
            self.last_change = write.origin.decision

    def _changes_read_values(self, change: Change) -> bool:
        def values(obj: Object) -> list[object]:
            return [leaf for leaf in leaves_of(obj) if leaf[0] in self.reads.fields]

        return change.verb != MODIFIED or change.old is None or values(change.old.object) != values(change.object)

    def workload_of(self, key: str) -> str:
        """The topmost owner that an object has had, or the object itself. That owner may have been deleted."""
        if (stored := self._owned.get(key)) is None:
            return key
        *_, topmost = controllers_of(stored.object, self._find_owned)
        return name_of(topmost.kind, topmost.name, stored.namespace)

    def _find_owned(self, kind: str, path: str) -> Stored | None:
        namespace, _, name = path.partition("/")
        return self._owned.get(name_of(kind, name, namespace))

    def is_used(self, key: str) -> bool:
        """Whether the test has read or written an object."""
        return key in self._written or self.reads.has(key)

    def of_object(self, key: str) -> float:
        """A weight of at most 1. A test that read nothing is taken to be about all of its objects."""
        if self.reads.has(key) or not self.reads.objects:
            return READ if kind_of(key) != "Node" or self.reads.kinds == ["Node"] else OTHER
        return RELATED if self.workload_of(key) in self._read_workloads else OTHER

    def claim_words(self, text: str) -> int:
        """Counts the words that a text shares with the claim, without the kinds and names of the run's objects."""
        return len(stems_of(text) & self._claim - self._names)

    def of_text(self, text: str) -> float:
        """Counts the words that a text shares with the claim, and at half weight with the manifests and commands."""
        stems = stems_of(text)
        return min(len(stems & self._claim), CLAIM_WORDS_MAX) + min(len(stems & self._settings), SETTING_WORDS_MAX) / 2


def stems_of(text: str) -> set[str]:
    """The beginnings of a text's words, so that `scaling` matches `scaled`."""
    for written, synonym in SYNONYMS.items():
        text = text.replace(written, synonym)
    words = {word.lower() for word in WORD.findall(text)}.difference(COMMON_TEXT.split())
    return {re.sub(r"(ing|ed|es|e|s)$", "", word)[:STEM_LETTERS] for word in words if len(word) > 2}


def settings_of(obj: Object) -> list[str]:
    """The fields that an object's manifest sets, such as `replicas: 3`, without those that every manifest has."""
    leaves = leaves_of(_without_plain_fields(manifest_of(obj)))
    return list(dict.fromkeys(f"{name}: {format_value(value)}" for name, value in leaves))


def _without_plain_fields(value: object) -> object:
    if isinstance(value, dict):
        return {key: _without_plain_fields(each) for key, each in value.items() if key not in PLAIN_FIELDS}
    if isinstance(value, list) and all(isinstance(each, str) for each in value):
        return " ".join(value)
    return list(map(_without_plain_fields, value)) if isinstance(value, list) else value
