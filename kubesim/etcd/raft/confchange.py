"""Cluster membership, and how it changes without allowing two leaders in one term.

Adding or removing one voter is safe, because every old quorum overlaps every new one. For larger changes the cluster
passes through a *joint* configuration, in which a decision needs a majority of both the old and the new voters. A
*learner* receives the log but does not vote, so a new member can catch up before it counts toward the quorum.

As in etcd, a change takes effect when its entry is applied, not when it is appended. The next change may be proposed
only after that.

Paper: 6; thesis: 4.1 (single changes), 4.2.1 (learners), 4.3 (joint consensus). Upstream: confchange/.
"""

from collections.abc import Iterable
from enum import StrEnum

import msgspec

from kubesim.etcd.raft.errors import ConfChangeError


class ConfState(msgspec.Struct, frozen=True):
    """The membership at one point in the log. Each tuple is sorted.

    `voters_outgoing` holds the old voters of a joint configuration. `learners_next` holds old voters that become
    learners when it ends. With `auto_leave`, the leader ends the joint configuration automatically.
    """

    voters: tuple[int, ...] = ()
    voters_outgoing: tuple[int, ...] = ()
    learners: tuple[int, ...] = ()
    learners_next: tuple[int, ...] = ()
    auto_leave: bool = False

    @property
    def joint(self) -> bool:
        """Whether this is a joint configuration."""
        return bool(self.voters_outgoing)

    @property
    def members(self) -> tuple[int, ...]:
        """All voters and learners, sorted."""
        return tuple(sorted({*self.voters, *self.voters_outgoing, *self.learners}))


class ConfChangeType(StrEnum):
    """The type of change to one member."""

    ADD_NODE = "ConfChangeAddNode"
    ADD_LEARNER_NODE = "ConfChangeAddLearnerNode"
    REMOVE_NODE = "ConfChangeRemoveNode"


class ConfChangeTransition(StrEnum):
    """Whether to use a joint configuration. AUTO uses one only if more than one voter changes.

    The leader leaves a joint configuration automatically, except with JOINT_EXPLICIT, where the caller must propose an
    empty ConfChange.
    """

    AUTO = "auto"
    JOINT_IMPLICIT = "implicit"
    JOINT_EXPLICIT = "explicit"


class ConfChangeSingle(msgspec.Struct, frozen=True):
    """One step of a change. Adding a learner as a node promotes it."""

    type: ConfChangeType
    node_id: int


class ConfChange(msgspec.Struct, frozen=True):
    """A membership change, stored as the data of a log entry. Without `changes` it leaves a joint configuration.

    `context` is opaque data of the proposer, such as the address of a new member.
    """

    changes: tuple[ConfChangeSingle, ...] = ()
    transition: ConfChangeTransition = ConfChangeTransition.AUTO
    context: object = None


def next_conf_state(conf: ConfState, change: ConfChange) -> ConfState:
    """Returns the configuration after `change`. Raises ConfChangeError if the change is not valid for `conf`."""
    if not change.changes:
        return leave_joint(conf)
    if conf.joint:
        raise ConfChangeError("the configuration is already joint: the current change must finish first")
    after = _apply(conf, change.changes)
    if not after.voters:
        raise ConfChangeError("the last voter cannot be removed")
    if change.transition is ConfChangeTransition.AUTO and len(set(conf.voters) ^ set(after.voters)) <= 1:
        return after
    return enter_joint(conf, after, auto_leave=change.transition is not ConfChangeTransition.JOINT_EXPLICIT)


def enter_joint(conf: ConfState, after: ConfState, *, auto_leave: bool) -> ConfState:
    """From C(old) to C(old,new), in which decisions need a majority of both sets of voters."""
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
        raise ConfChangeError("the change is empty, but there is no joint configuration to leave")
    return ConfState(voters=conf.voters, learners=_sorted({*conf.learners, *conf.learners_next}))


def _apply(conf: ConfState, changes: Iterable[ConfChangeSingle]) -> ConfState:
    voters = set(conf.voters)
    learners = set(conf.learners)
    for change in changes:
        if change.node_id <= 0:
            raise ConfChangeError(f"a member ID must be positive, not {change.node_id}")
        voters.discard(change.node_id)
        learners.discard(change.node_id)
        if change.type is ConfChangeType.ADD_NODE:
            voters.add(change.node_id)
        elif change.type is ConfChangeType.ADD_LEARNER_NODE:
            learners.add(change.node_id)
    return ConfState(_sorted(voters), learners=_sorted(learners))


def _sorted(members: set[int]) -> tuple[int, ...]:
    return tuple(sorted(members))
