"""Selects the facts about a workload's Pods that belong to its history: failures, losses and the recovery from them.

The steps of a start, a rollout or scaling are routine. `kubesim why` and the tab "History" both show this selection.
"""

from collections.abc import Iterator
from typing import NamedTuple

from kubesim.api.meta import controller_of
from kubesim.history.narration.causes import POD_LOSSES
from kubesim.history.narration.events import Fact, What
from kubesim.history.narration.meaning import STARTING
from kubesim.history.recording.moments import Write

FAILURES = (What.POD_UNREADY, What.POD_RESTARTED, What.POD_WAITS)
START_STEPS = (What.POD_BOUND, What.PHASE_CHANGED, What.POD_READY)  # A history that is too long omits these first.
CHANGES_PER_POD_MAX = 4  # Besides its first one. A crash loop repeats them indefinitely.


class Selected(NamedTuple):
    """The number of a selected fact, and that of an earlier one which is no longer selected, or 0."""

    number: int
    replaces: int


class PodDisruptions:
    """Follows the Pods of one workload. It needs no later facts, so it also works on a running cluster."""

    def __init__(self, numbers: Iterator[int]) -> None:
        self._numbers = numbers  # Positive and distinct. Several workloads can share them.
        self._unreplaced = 0
        self._ended: set[str] = set()  # UIDs. Only used for membership tests.
        self._selected: dict[str, list[int]] = {}  # The numbers, by the Pod's UID.
        self._narrated_once: dict[str, set[str]] = {}  # By the Pod's UID. A repetition of such a fact has no line.

    def select(self, written: Write, fact: Fact) -> Selected | None:
        """Processes the next fact about a Pod. Returns None if it is routine."""
        uid = written.change.new.uid
        if fact.once:
            narrated = self._narrated_once.setdefault(uid, set())
            if fact.once in narrated:
                return None
            narrated.add(fact.once)
        selected = self._add(uid) if self._follow(written, fact) else None
        if fact.what is What.GONE:
            self._ended.discard(uid)
            self._selected.pop(uid, None)
            self._narrated_once.pop(uid, None)
        return selected

    def _follow(self, written: Write, fact: Fact) -> bool:
        """Counts the Pods that are lost and replaced. Returns whether the fact is part of a disruption."""
        uid = written.change.new.uid
        if uid in self._ended:
            return False
        if fact.what in POD_LOSSES:
            self._ended.add(uid)
            if fact.get("phase") == "Succeeded" or _is_by_owner(written):
                return False
            self._unreplaced += 1
            return True
        if fact.what is What.CREATED and self._unreplaced:
            self._unreplaced -= 1
            return True
        return _is_failure(fact) or (uid in self._selected and _is_recovery(fact))

    def _add(self, uid: str) -> Selected:
        number = next(self._numbers)
        numbers = self._selected.setdefault(uid, [])
        numbers.append(number)
        return Selected(number, numbers.pop(1) if len(numbers) > 1 + CHANGES_PER_POD_MAX else 0)


def _is_recovery(fact: Fact) -> bool:
    return fact.what is What.POD_READY or bool(fact.get("is_ready"))


def _is_failure(fact: Fact) -> bool:
    return fact.what in FAILURES and fact.get("reason") not in STARTING


def _is_by_owner(written: Write) -> bool:
    """Whether the writer is named after the kind of the Pod's owner, such as `replicaset-controller`."""
    owner = controller_of(written.change.object)
    return owner is not None and written.origin.by.replace("-", "").startswith(owner["kind"].lower())
