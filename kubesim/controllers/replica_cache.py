"""Caches that make the sync of a large ReplicaSet cheap. They do not affect behaviour.

Every Pod event causes a sync, and every sync reads all Pods of the ReplicaSet. So the result for each Pod is computed
once per revision of that Pod, and the selector is parsed once per generation of the ReplicaSet.
"""

from collections.abc import Callable, Iterable, Mapping
from typing import NamedTuple

from kubesim.api.selectors import Selector
from kubesim.api.stored import Stored
from kubesim.api.views import Pod
from kubesim.controllers.pods import get_pod_ready_condition, is_pod_active, is_pod_terminating
from kubesim.sim import parse_timestamp


class Replica:
    """The properties of a Pod that every ReplicaSet sync reads. Use it through `Stored.derived`."""

    __slots__ = ("_matched_labels", "_selected_by", "is_active", "is_terminating", "labels", "node_name", "ready_since")

    def __init__(self, stored: Stored) -> None:
        pod = stored.view(Pod)
        self.is_active = is_pod_active(pod)
        self.is_terminating = is_pod_terminating(pod)
        self.labels = pod.metadata.labels
        self.node_name = pod.spec.node_name
        condition = get_pod_ready_condition(pod)
        self.ready_since: str | None = None
        if condition is not None and condition.status == "True":
            self.ready_since = condition.last_transition_time
        self._selected_by: Selector | None = None
        self._matched_labels: Mapping[str, str] | None = None

    def is_selected_by(self, selector: Selector) -> bool:
        """Whether the Pod's labels match the selector. The last match is cached by identity."""
        if self._selected_by is selector:
            return True
        if selector.matches(self.labels):
            self._selected_by = selector
            return True
        return False

    def has_labels(self, labels: Mapping[str, str]) -> bool:
        """Whether the Pod has at least these labels. The last match is cached by identity."""
        if self._matched_labels is labels:
            return True
        if labels.items() <= self.labels.items():
            self._matched_labels = labels
            return True
        return False

    def seconds_until_available(self, min_ready_seconds: int, now: float) -> float | None:
        """Like `pods.seconds_until_available`, but without searching the Pod's conditions again."""
        if self.ready_since is None:
            return None
        if min_ready_seconds == 0:
            return 0.0
        if not self.ready_since:
            return float(min_ready_seconds)
        return parse_timestamp(self.ready_since) + min_ready_seconds - now


class OwnedPods(NamedTuple):
    """The Pods that a ReplicaSet controls."""

    active: list[Stored]
    terminating: int
    all_match: bool  # Whether all active Pods still match the selector.


def classify_owned_pods(pods: Iterable[Stored], selector: Selector) -> OwnedPods:
    """Collects the active Pods, counts the terminating ones and checks the selector, all in one pass."""
    active: list[Stored] = []
    terminating = 0
    all_match = True
    for pod in pods:
        replica = pod.derived(Replica)
        if replica.is_active:
            active.append(pod)
            all_match = all_match and replica.is_selected_by(selector)
        elif replica.is_terminating and replica.is_selected_by(selector):
            terminating += 1
    return OwnedPods(active, terminating, all_match)


class SelectorCache:
    """Returns the same Selector object for an owner until its spec changes, which `Replica` relies on."""

    def __init__(self, parse: Callable[[Stored], Selector]) -> None:
        self._parse = parse
        self._entries: dict[str, tuple[str, int, Selector]] = {}  # Owner key → (UID, generation, selector).

    def get(self, owner: Stored) -> Selector:
        """Returns the owner's selector."""
        generation = owner.metadata.generation
        entry = self._entries.get(owner.key)
        if entry is not None and entry[:2] == (owner.uid, generation):
            return entry[2]
        selector = self._parse(owner)
        self._entries[owner.key] = (owner.uid, generation, selector)
        return selector

    def remove(self, key: str) -> None:
        """Drops the selector of a deleted owner."""
        self._entries.pop(key, None)
