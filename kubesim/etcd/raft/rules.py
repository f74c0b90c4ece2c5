"""The rules of elections: why a member changed its role (topic `raft`), and how it voted (topic `raft.vote`)."""

from kubesim.sim.rules import Effect, Rule

RESTORE_QUORUM = (
    "Start the stopped members or heal the partition, so that {quorum} members can reach each other. If they are lost "
    "for good, restore a snapshot."
)

PRE_VOTE = Rule(
    "raft.pre-vote",
    Effect.ACTS,
    brief="no heartbeat from a leader, so it asks for pre-votes for term {term}",
    text="{name} had no current heartbeat from a leader, so it started a pre-vote: it asked whether a quorum of "
    "{quorum} would vote for it in term {term}, without incrementing its own term yet.",
    controlled_by="--election-timeout, --pre-vote",
)
TIMEOUT = Rule(
    "raft.timeout",
    Effect.ACTS,
    brief="no heartbeat from a leader, so it is a candidate in term {term}",
    text="{name} had no current heartbeat from a leader, so it became a candidate in term {term} and requested votes.",
    controlled_by="--election-timeout, --pre-vote",
)
CAMPAIGN = Rule(
    "raft.campaign",
    Effect.ACTS,
    brief="won the pre-vote: candidate in term {term}",
    text="{name} won the pre-vote with {votes} of {voters} votes, so it became a candidate in term {term}, voted for "
    "itself and requested the other members' votes.",
)
TRANSFER = Rule(
    "raft.transfer",
    Effect.ACTS,
    brief="the leader hands over, so it is a candidate in term {term}",
    text="{name} became a candidate in term {term} without a pre-vote, because the leader was transferring leadership "
    "to it.",
)
ELECTED = Rule(
    "raft.elected",
    Effect.ACTS,
    brief="elected leader of term {term} with {votes} of {voters:#vote}",
    text="{name} became the leader of term {term} with the votes of {granted:list}: {votes} of {voters} members, and "
    "the quorum is {quorum}.",
)
NO_QUORUM = Rule(
    "raft.no-quorum",
    Effect.WAITS,
    brief="no quorum: {votes} of {voters} votes, {quorum} needed",
    text="{name} has no leader and has not been elected: its last try got {votes} of {voters} votes, and the quorum "
    "is {quorum}. It tries again after each election timeout, and cannot commit writes until it has a leader.",
    remedy=RESTORE_QUORUM,
)
LOST = Rule(
    "raft.election-lost",
    Effect.ACTS,
    brief="lost the election: {refused} of {voters} members refused their vote",
    text="{name} became a follower again, because {refused} of {voters} members refused their vote, so it could not "
    "reach the quorum of {quorum}.",
)
LOST_QUORUM = Rule(
    "raft.lost-quorum",
    Effect.ACTS,
    brief="steps down, because only {active} of {voters} members {active:?is|are} active",
    text="{name} stepped down as the leader of term {term}, because only {active} of {voters} members, including "
    "itself, were active during the last election timeout, and the quorum is {quorum}.",
    remedy=RESTORE_QUORUM,
    controlled_by="--election-timeout",
)
DEPOSED = Rule(
    "raft.deposed",
    Effect.ACTS,
    brief="steps down, because the newer term {term} has begun",
    text="{name} stepped down as the leader of term {old_term}, because a message from {sender} had the higher term "
    "{term}.",
)
NEW_TERM = Rule(
    "raft.new-term",
    Effect.ACTS,
    brief="joins the newer term {term}, and knows no leader yet",
    text="{name} moved to term {term} as a follower, because a message from {sender} had that higher term.",
)
FOLLOWS = Rule(
    "raft.follows",
    Effect.SETTLED,
    brief="follows {leader} in term {term}",
    text="{name} follows {leader}, the leader of term {term}, and starts no election while it receives its heartbeats.",
    controlled_by="--heartbeat-interval, --election-timeout",
)

PRE_VOTE_GRANTED = Rule(
    "raft.vote.pre-vote-granted",
    Effect.ACTS,
    brief="grants {candidate} a pre-vote for term {term}",
    text="{name} granted {candidate} a pre-vote for term {term}, because it had no recent leader and the candidate's "
    "log was at least as up to date as its own.",
)
VOTE_GRANTED = Rule(
    "raft.vote.granted",
    Effect.ACTS,
    brief="votes for {candidate} in term {term}",
    text="{name} voted for {candidate} in term {term}, because it had not voted for another member in that term and "
    "the candidate's log was at least as up to date as its own.",
)
ALREADY_VOTED = Rule(
    "raft.vote.already-voted",
    Effect.ACTS,
    brief="refuses {candidate}: already voted for {voted_for} in term {term}",
    text="{name} refused {candidate} its {ballot}, because it had already voted for {voted_for} in term {term}. Each "
    "member has one vote per term.",
)
LOG_BEHIND = Rule(
    "raft.vote.log-behind",
    Effect.ACTS,
    brief="refuses {candidate}: the candidate's log is behind",
    text="{name} refused {candidate} its {ballot} for term {term}, because the candidate's log ended at index "
    "{candidate_index} of term {candidate_log_term}, and its own at index {index} of term {log_term}. A leader must "
    "have every committed entry.",
)
HAS_LEADER = Rule(
    "raft.vote.has-leader",
    Effect.ACTS,
    brief="no {ballot} for {candidate}: {leader} is still the leader",
    text="{name} gave {candidate} no {ballot} for term {term}, because it still had a current leader, {leader}.",
    controlled_by="--election-timeout",
)
STALE_TERM = Rule(
    "raft.vote.stale-term",
    Effect.ACTS,
    brief="refuses {candidate}: term {term} is over",
    text="{name} refused {candidate} its {ballot} for term {term}, because it was already in term {current_term}.",
)
