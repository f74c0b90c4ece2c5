"""Quorums: the arithmetic behind elections and commitment.

A quorum is a majority of the voters. Any two quorums share at least one member, which has seen both decisions, so the
decisions cannot conflict. During a membership change there are two sets of voters, and a decision needs a majority of
each (joint consensus).

Paper: 5.2 (votes), 5.3 and 5.4.2 (commitment), 6 (joint consensus). Upstream: quorum/.
"""

from collections.abc import Iterable, Mapping, Sequence
from enum import StrEnum

INFINITY = 2**63


class VoteResult(StrEnum):
    """The outcome of an election so far."""

    PENDING = "pending"
    WON = "won"
    LOST = "lost"


def committed_index(indexes: Sequence[int]) -> int:
    """The highest index that a quorum has reached, given each voter's index. INFINITY if there are no voters."""
    if not indexes:
        return INFINITY
    return sorted(indexes)[(len(indexes) - 1) // 2]


def vote_result(voters: Sequence[int], votes: Mapping[int, bool]) -> VoteResult:
    """The outcome of an election among `voters` after `votes`. With no voters it is won."""
    majority = len(voters) // 2 + 1 if voters else 0
    granted = sum(votes.get(voter, False) for voter in voters)
    if granted >= majority:
        return VoteResult.WON
    missing = sum(voter not in votes for voter in voters)
    return VoteResult.PENDING if granted + missing >= majority else VoteResult.LOST


def joint_result(results: Iterable[VoteResult]) -> VoteResult:
    """The outcome in a joint configuration: won if both majorities are won, and lost if either is lost."""
    found = set(results)
    if VoteResult.LOST in found:
        return VoteResult.LOST
    return VoteResult.PENDING if VoteResult.PENDING in found else VoteResult.WON
