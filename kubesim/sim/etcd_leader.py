"""Resolves the fault target `etcd-leader` to a member's name.

A fault usually causes an election. So a verb that ends a fault refers to the member that had the name when that fault
was injected.
"""

from collections.abc import Callable, Sequence
from typing import NamedTuple

from kubesim.sim.fault_targets import ETCD_LEADER, LEADER_NAMES, UnknownTargetError

ENDS = {  # By verb: the faults that it ends.
    "restart": ("crash", "stop", "pause"),
    "resume": ("pause",),
    "free": ("fill",),
    "release": ("hold",),
    "repair": ("partition", "hold", "slow", "drop"),
}


class NoLeaderError(UnknownTargetError):
    """`etcd-leader` is a valid name, but there is no member at present to which the fault could apply."""

    def __init__(self, reason: str) -> None:
        LookupError.__init__(self, reason)
        self.name = ETCD_LEADER


class _Injected(NamedTuple):
    verb: str
    names: frozenset[str]
    member: str


class EtcdLeader:
    """`current` returns the name of the leader's host, or "" if there is no leader."""

    def __init__(self, current: Callable[[], str]) -> None:
        self._current = current
        self._injected: list[_Injected] = []  # The faults that have used the name and have not ended.

    def resolve(self, verb: str, names: Sequence[str], *, is_zero: bool) -> tuple[str, ...]:
        """The targets of a fault that is about to be injected. With `is_zero`, it ends one with the same verb."""
        ended = ENDS.get(verb, (verb,) if is_zero else ())
        if any(name in LEADER_NAMES for name in names):
            member = self._former_leader(ended, names) or self._current()
            if not member:
                raise NoLeaderError("etcd has no leader")
            resolved = _with_member(names, member)
            if len(set(resolved)) < len(set(names)):
                raise NoLeaderError(f"the leader of etcd is {member}, the other end of the link")
            names = resolved
            if not ended:
                self._injected.append(_Injected(verb, frozenset(names), member))
        self._injected = [each for each in self._injected if each.verb not in ended or each.names != set(names)]
        return tuple(names)

    def _former_leader(self, verbs: Sequence[str], names: Sequence[str]) -> str:
        for verb, injected, member in reversed(self._injected):
            if verb in verbs and injected == set(_with_member(names, member)):
                return member
        return ""


def _with_member(names: Sequence[str], member: str) -> tuple[str, ...]:
    return tuple(name.replace(ETCD_LEADER, member) if name in LEADER_NAMES else name for name in names)
