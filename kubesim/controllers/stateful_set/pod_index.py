"""An index of a StatefulSet's Pods by ordinal, so that a sync need not read them all. It does not affect behaviour.

An ordinal is *settled* if its Pod is available and needs no repair. A sync has nothing to do for such a Pod unless it
is outdated or surplus, so settled Pods are only counted. An ordinal is unsettled again when its Pod or PVC changes.
"""

from bisect import bisect_left, bisect_right, insort
from collections.abc import Callable, Iterator, Sequence
from heapq import merge
from itertools import islice

from kubesim.api.stored import Stored
from kubesim.controllers.blockers import BLOCKERS_MAX
from kubesim.controllers.pod_tracker import PodChanges
from kubesim.controllers.stateful_set.pods import get_ordinal, get_pod_revision


class PodIndex:
    """The Pods of one StatefulSet as of the start of a sync. `desired` are the ordinals in its spec."""

    def __init__(self, desired: range) -> None:
        self.desired = desired
        self._clear()

    def _clear(self) -> None:
        self._count = 0
        # Ordinal → key → Pod. Names such as db-1 and db-01 share an ordinal, and then the later Pod is the replica.
        self._pods: dict[int, dict[str, Stored]] = {}
        # These lists of ordinals are sorted. Invariant: each existing ordinal is either unsettled or settled.
        self._existing: list[int] = []
        self._unsettled: list[int] = []
        self._settled: dict[str, list[int]] = {}  # By the Pod's revision. No list is empty.

    # -- updating -------------------------------------------------------------------------------------

    def apply(self, changes: PodChanges) -> None:
        """Updates the Pods. The ordinals that have changed are unsettled."""
        if changes.is_complete:
            self._clear()
        for key in changes.removed:
            self._remove(key)
        for pod in changes.updated:
            self._put(pod)

    def settle(self, is_settled: Callable[[Stored], bool]) -> None:
        """Settles the ordinals whose only Pod passes the test."""
        unsettled = []
        for ordinal in self._unsettled:
            pod, *others = self._pods[ordinal].values()
            if ordinal >= 0 and not others and is_settled(pod):
                insort(self._settled.setdefault(get_pod_revision(pod), []), ordinal)
            else:
                unsettled.append(ordinal)
        self._unsettled = unsettled

    def unsettle(self, ordinal: int) -> None:
        """Makes syncs examine the Pod with this ordinal again, including a sync that is in progress."""
        pod = self.replica(ordinal)
        if pod is None:
            return
        revision = get_pod_revision(pod)
        if _discard(self._settled.get(revision, []), ordinal):
            insort(self._unsettled, ordinal)
            if not self._settled[revision]:
                del self._settled[revision]

    def _put(self, pod: Stored) -> None:
        ordinal = get_ordinal(pod.name)
        self.unsettle(ordinal)
        if ordinal not in self._pods:
            self._pods[ordinal] = {}
            insort(self._existing, ordinal)
            insort(self._unsettled, ordinal)
        if pod.key not in self._pods[ordinal]:
            self._count += 1
        self._pods[ordinal][pod.key] = pod

    def _remove(self, key: str) -> None:
        ordinal = get_ordinal(key)
        if key not in self._pods.get(ordinal, ()):
            return  # The Pod was created and deleted between two syncs.
        self.unsettle(ordinal)
        self._count -= 1
        del self._pods[ordinal][key]
        if not self._pods[ordinal]:
            del self._pods[ordinal]
            _discard(self._existing, ordinal)
            _discard(self._unsettled, ordinal)

    # -- all Pods -------------------------------------------------------------------------------------

    def __len__(self) -> int:
        return self._count

    def unsettled_pods(self) -> list[Stored]:
        """Returns all Pods that are not settled."""
        return [pod for ordinal in self._unsettled for pod in self._pods[ordinal].values()]

    def settled_counts(self) -> dict[str, int]:
        """Returns the number of settled Pods by revision."""
        return {revision: len(ordinals) for revision, ordinals in self._settled.items()}

    def revisions_in_use(self) -> set[str]:
        """Returns the revisions of all Pods."""
        return {*self._settled, *map(get_pod_revision, self.unsettled_pods())}

    # -- replicas: the Pods with a desired ordinal ----------------------------------------------------

    def replica(self, ordinal: int) -> Stored | None:
        """Returns the Pod with this ordinal."""
        pods = self._pods.get(ordinal)
        return next(reversed(pods.values())) if pods else None

    def count_replicas(self, below: int) -> int:
        """Returns how many of the desired ordinals below this one have a Pod."""
        return len(_positions(self._existing, range(self.desired.start, below)))

    def missing(self) -> Iterator[int]:
        """Yields the desired ordinals without a Pod, lowest first."""
        return _absent(self._existing, self.desired)

    def next_unsettled(self, start: int) -> int | None:
        """Returns the lowest desired ordinal from `start` on that is unsettled."""
        positions = _positions(self._unsettled, range(start, self.desired.stop))
        return self._unsettled[positions[0]] if positions else None

    def unsettled_replicas(self) -> list[Stored]:
        """Returns the replicas that are not settled, lowest ordinal first."""
        return self._replicas(_within(self._unsettled, self.desired))

    def outdated_descending(self, update_revision: str, ordinals: range) -> Iterator[Stored]:
        """Yields the Pods with these ordinals that have another revision, highest ordinal first."""
        groups = [settled for revision, settled in self._settled.items() if revision != update_revision]
        highest = merge(*(_within_descending(group, ordinals) for group in (*groups, self._unsettled)), reverse=True)
        pods = filter(None, map(self.replica, highest))
        return (pod for pod in pods if get_pod_revision(pod) != update_revision)

    def outdated(self, update_revision: str) -> tuple[int, list[Stored]]:
        """Returns how many replicas have another revision, and the first few of them."""
        groups = [ordinals for revision, ordinals in self._settled.items() if revision != update_revision]
        unsettled = [pod for pod in self.unsettled_replicas() if get_pod_revision(pod) != update_revision]
        groups.append([get_ordinal(pod.name) for pod in unsettled])
        count = sum(len(_positions(ordinals, self.desired)) for ordinals in groups)
        lowest = merge(*(_within(ordinals, self.desired) for ordinals in groups))
        return count, self._replicas(islice(lowest, BLOCKERS_MAX))

    def _replicas(self, ordinals: Iterator[int]) -> list[Stored]:
        return [pod for pod in map(self.replica, ordinals) if pod is not None]

    # -- condemned Pods: those with any other ordinal -------------------------------------------------

    def condemned(self, *, only_unsettled: bool = False) -> Iterator[Stored]:
        """Yields the surplus Pods, highest ordinal first. An ordinal that becomes unsettled meanwhile is included."""
        ordinals = self._unsettled if only_unsettled else self._existing
        position = len(ordinals)
        while position > 0 and (ordinal := ordinals[position - 1]) >= 0:
            if ordinal in self.desired:
                position = bisect_left(ordinals, self.desired.start)
            else:
                yield from self._pods[ordinal].values()
                position = bisect_left(ordinals, ordinal)


def _discard(numbers: list[int], number: int) -> bool:
    """Removes a number from a sorted list, and returns whether it was there."""
    positions = _positions(numbers, range(number, number + 1))
    del numbers[positions.start : positions.stop]
    return bool(positions)


def _positions(numbers: Sequence[int], bounds: range) -> range:
    """Returns the positions in a sorted list of the numbers that are within the bounds."""
    return range(bisect_left(numbers, bounds.start), bisect_left(numbers, bounds.stop))


def _within(numbers: Sequence[int], bounds: range) -> Iterator[int]:
    return (numbers[position] for position in _positions(numbers, bounds))


def _within_descending(numbers: Sequence[int], bounds: range) -> Iterator[int]:
    return (numbers[position] for position in reversed(_positions(numbers, bounds)))


def _absent(numbers: Sequence[int], candidates: range) -> Iterator[int]:
    """Yields the candidates that are not in a sorted list. It skips consecutive numbers with a binary search."""

    def offset(position: int) -> int:
        return numbers[position] - position  # It is the same for consecutive numbers, and grows at each gap.

    number = candidates.start
    while number in candidates:
        found = _positions(numbers, range(number, number + 1))
        if not found:
            yield number
            number += 1
        else:
            number = numbers[bisect_right(range(len(numbers)), offset(found[0]), key=offset) - 1] + 1
