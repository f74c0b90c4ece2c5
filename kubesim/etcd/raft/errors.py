"""The errors of Raft. Each is definite: no member has appended an entry for the request.

RaftError
├── ProposalDroppedError      there is no leader, or a leadership transfer is in progress: retry later
├── ConfChangeError           the membership change is invalid, or another one is in progress
└── NotVoterError             the target of a leadership transfer is not a voter

An accepted proposal can still be lost if the leader fails. It has taken effect only once its entry is committed.

Upstream: ErrProposalDropped in raft.go.
"""


class RaftError(Exception):
    """Raft rejected a request. No log has changed."""


class ProposalDroppedError(RaftError):
    """No leader can accept the proposal or the read."""


class ConfChangeError(RaftError):
    """The membership change is not possible."""


class NotVoterError(RaftError):
    """Only a voter can lead: promote a learner first."""
