"""Adapts a journal's inputs to a replay in which the cluster has generated other names, UIDs and addresses.

That happens when another build of kubesim has recorded the journal. A journal has the student's keys but not what the
terminal showed, so the Pod that the student meant is inferred: one of the same workload (ADR 27).
"""

import re
from collections.abc import Sequence
from functools import partial

from kubesim.api.conditions import is_ready
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.kubectl import Kubectl
from kubesim.kubectl.terminal import Terminal

RANDOM = "[bcdfghjklmnpqrstvwxz2456789]"  # The alphabet of generateName and of pod-template-hash.
SUFFIXES = {
    # The suffix of a Deployment's Pod is incomplete if tab completion finds no such name in the replay.
    "Pod": re.compile(rf"-{RANDOM}{{6,10}}-{RANDOM}{{1,5}}$|-{RANDOM}{{5}}$"),
    "ReplicaSet": re.compile(rf"-{RANDOM}{{6,10}}$"),
}
TEMPLATE_HASH = re.compile(r"-([4-9bcdf]{6,10})(?:-|$)")
# An incomplete name that reaches into the hash: the workload, the hash or its beginning, and the rest.
PARTIAL_NAME = re.compile(rf"(.+?)-([4-9bcdf]{{1,10}})(-{RANDOM}{{0,5}})?")
NAME = re.compile(r"[a-z0-9][a-z0-9.-]*[a-z0-9]")
# The values in `kubectl get -o yaml` that the API server generates, and compares on an update.
GENERATED_FIELDS = tuple(
    re.compile(pattern)
    for pattern in (
        r'\bresourceVersion"?: "(\d+)"',
        r'\buid"?: "?([0-9a-f-]{36})',
        r'\bcreationTimestamp"?: "([\dTZ:-]+)"',
        r'\bclusterIP"?: "?([\d.]+)',
        r'\bclusterIPs"?:[\s\["-]+([\d.]+)',
        r"\b(kube-api-access-\w{5})\b",
    )
)


class GeneratedValues:
    """Remembers each replacement, so that a name means the same object throughout a replay."""

    def __init__(self) -> None:
        self.names: dict[str, str] = {}  # From what the student typed to the name in the replay.
        self.has_replaced = False
        self._fields: dict[tuple[int, str], str] = {}
        self._seen: set[str] = set()

    def follow(self, cluster: SimCluster) -> None:
        """Tracks the names that exist in the replay. These are never replaced, even after their object is deleted."""
        self._seen.update(each.name for objects in cluster.observer.latest.values() for each in objects.values())
        cluster.observer.listen(lambda change: self._seen.add(change.new.name), needs_heartbeats=False)

    def in_argument(self, argument: str, cluster: SimCluster) -> str:
        """Replaces the generated names in an argument of kubectl, such as `pod/web-5d8f7c9b6d-x2k9p`."""
        return NAME.sub(lambda found: self._name_in_replay(found[0], cluster), argument)

    def in_manifest(self, saved: str, before: str) -> str:
        """Replaces the generated fields in the saved text with those that the editor was opened with in the replay."""
        is_from_cluster = "uid" in before or "resourceVersion" in before  # Otherwise the student has typed the values.
        for index, pattern in enumerate(GENERATED_FIELDS if is_from_cluster else ()):
            for recorded, replayed in zip(pattern.findall(saved), pattern.findall(before), strict=False):
                self._fields.setdefault((index, recorded), replayed)
        adapted = saved
        for index, pattern in enumerate(GENERATED_FIELDS):
            adapted = pattern.sub(partial(self._field_in_replay, index), adapted)
        adapted = NAME.sub(lambda found: self.names.get(found[0], found[0]), adapted)
        self.has_replaced |= adapted != saved
        return adapted

    def _field_in_replay(self, index: int, found: re.Match[str]) -> str:
        return found[0].replace(found[1], self._fields.get((index, found[1]), found[1]))

    def _name_in_replay(self, name: str, cluster: SimCluster) -> str:
        if name not in self.names and name not in self._seen and (similar := self._similar_to(name, cluster)):
            self.names[name] = similar
            self.has_replaced = True
        return self.names.get(name, name)

    def _similar_to(self, name: str, cluster: SimCluster) -> str | None:
        for kind, suffix in SUFFIXES.items():
            workload = suffix.sub("", name)
            candidates = [
                each.object
                for each in cluster.observer.latest.get(kind, {}).values()
                if workload not in (name, each.name) and suffix.sub("", each.name) == workload
                if each.name.count("-") == name.count("-")  # `web-https` is not a Pod of the Deployment web.
            ]
            if candidates:
                chosen: str = min(candidates, key=partial(self._rank, name))["metadata"]["name"]
                return chosen
        return None

    def _rank(self, name: str, candidate: Object) -> tuple[bool, bool, bool, bool, bool, str]:
        """Prefers the same revision and suffix, then a Pod that is not ready: students mostly work on that one."""
        metadata = candidate["metadata"]
        is_other_revision = not name.startswith(metadata.get("generateName", ""))
        is_other_suffix = metadata["name"][-5:] != name[-5:]
        is_deleted = "deletionTimestamp" in metadata
        is_taken = metadata["name"] in self.names.values()
        return is_deleted, is_other_revision, is_other_suffix, is_taken, is_ready(candidate), metadata["name"]


class AdaptingKubectl(Kubectl):
    """A kubectl that replaces generated names after the shell has read the line, so Backspace and history work."""

    def __init__(self, cluster: SimCluster, values: GeneratedValues) -> None:
        super().__init__(cluster.client)
        self._values = values
        self._adapt = partial(values.in_argument, cluster=cluster)

    async def main(self, words: Sequence[str], terminal: Terminal, objects: list[Object] | None = None) -> int:
        """Runs the command with the names of the replay."""
        return await super().main([self._adapt(word) for word in words], terminal, objects)

    async def complete(self, words: Sequence[str], terminal: Terminal) -> list[str] | None:
        """Completes a name as if its pod-template-hash began as the student typed it. `main` then replaces it."""
        found = await super().complete(words, terminal)
        typed = PARTIAL_NAME.fullmatch(words[-1])
        if found is None or found or typed is None:
            return found
        workload, beginning, rest = typed.groups()
        for name in await super().complete([*words[:-1], f"{workload}-"], terminal) or ():
            if actual := TEMPLATE_HASH.match(name, len(workload)):
                hash_ = beginning if rest else beginning + actual[1][len(beginning) :]
                candidate = name.replace(actual[1], hash_)
                if candidate.startswith(words[-1]):
                    found.append(candidate)
                    self._values.has_replaced = True
        return found
