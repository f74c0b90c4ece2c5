"""The members of a cluster, and how they change without two leaders at once.

One voter at a time is simple: the old and the new majority overlap. For more than one the cluster passes
through a *joint* configuration, in which a decision needs a majority of the old voters and one of the new.
A learner gets the log and does not vote: a new member catches up as a learner before it counts.

As in etcd a change takes effect when its entry is applied, not when it is appended, and the next one may only
be proposed after that.

Paper: 6; thesis: 4.1 (one at a time), 4.2.1 (learners), 4.3 (joint consensus). Upstream: confchange/.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import StrEnum

import msgspec

from kubesim.etcd.raft.errors import ConfChangeError


class ConfState(msgspec.Struct, frozen=True):
    """The members at one point of the log. Each tuple is sorted.

    `voters_outgoing` are the old voters of a joint configuration, else empty. `learners_next` become learners
    when it ends: until then they still vote among the old ones. `auto_leave`: the leader ends it by itself.
    """

    voters: tuple[int, ...] = ()
    voters_outgoing: tuple[int, ...] = ()
    learners: tuple[int, ...] = ()
    learners_next: tuple[int, ...] = ()
    auto_leave: bool = False

    @property
    def joint(self) -> bool:
        """Whether two majorities decide."""
        return bool(self.voters_outgoing)

    @property
    def members(self) -> tuple[int, ...]:
        """All that get the log, in order."""
        return tuple(sorted({*self.voters, *self.voters_outgoing, *self.learners}))


class ConfChangeType(StrEnum):
    """What happens to one member."""

    ADD_NODE = "ConfChangeAddNode"
    ADD_LEARNER_NODE = "ConfChangeAddLearnerNode"
    REMOVE_NODE = "ConfChangeRemoveNode"


class ConfChangeTransition(StrEnum):
    """Whether to go through a joint configuration: AUTO only if more than one voter changes.

    The leader ends a joint configuration by itself, except after JOINT_EXPLICIT: then an empty ConfChange has to be
    proposed.
    """

    AUTO = "auto"
    JOINT_IMPLICIT = "implicit"
    JOINT_EXPLICIT = "explicit"


class ConfChangeSingle(msgspec.Struct, frozen=True):
    """One step of a change. Adding a learner as a node promotes it."""

    type: ConfChangeType
    node_id: int


class ConfChange(msgspec.Struct, frozen=True):
    """A change of the members, the data of its entry. Without `changes` it ends a joint configuration.

    `context` is the proposer's, for instance the address of a new member.
    """

    changes: tuple[ConfChangeSingle, ...] = ()
    transition: ConfChangeTransition = ConfChangeTransition.AUTO
    context: object = None


def changed(conf: ConfState, change: ConfChange) -> ConfState:
    """The configuration after `change`; raises ConfChangeError if it cannot follow `conf`."""
    if not change.changes:
        return leave_joint(conf)
    if conf.joint:
        raise ConfChangeError("the members are changing already: that change has to end first")
    after = _apply(conf, change.changes)
    if not after.voters:
        raise ConfChangeError("the last voter cannot be removed")
    if change.transition is ConfChangeTransition.AUTO and len(set(conf.voters) ^ set(after.voters)) <= 1:
        return after
    return enter_joint(conf, after, auto_leave=change.transition is not ConfChangeTransition.JOINT_EXPLICIT)


def enter_joint(conf: ConfState, after: ConfState, *, auto_leave: bool) -> ConfState:
    """From C(old) to C(old,new): the new voters decide together with the old ones."""
    return ConfState(
        voters=after.voters,
        voters_outgoing=conf.voters,
        learners=_sorted(set(after.learners) - set(conf.voters)),
        learners_next=_sorted(set(after.learners) & set(conf.voters)),
        auto_leave=auto_leave,
    )


def leave_joint(conf: ConfState) -> ConfState:
    """From C(old,new) to C(new)."""
    if not conf.joint:
        raise ConfChangeError("the change of members is empty and no joint configuration is there to leave")
    return ConfState(voters=conf.voters, learners=_sorted({*conf.learners, *conf.learners_next}))


def _apply(conf: ConfState, changes: Iterable[ConfChangeSingle]) -> ConfState:
    voters = set(conf.voters)
    learners = set(conf.learners)
    for change in changes:
        if change.node_id <= 0:
            raise ConfChangeError(f"a member's id is a positive number, not {change.node_id}")
        voters.discard(change.node_id)
        learners.discard(change.node_id)
        if change.type is ConfChangeType.ADD_NODE:
            voters.add(change.node_id)
        elif change.type is ConfChangeType.ADD_LEARNER_NODE:
            learners.add(change.node_id)
    return ConfState(_sorted(voters), learners=_sorted(learners))


def _sorted(members: set[int]) -> tuple[int, ...]:
    return tuple(sorted(members))
