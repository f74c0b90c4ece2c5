"""Finds, in an answer of `why`, the waits that lead from an object through one decision to its root cause."""

from collections.abc import Sequence
from itertools import takewhile

from kubesim.sim import Effect
from kubesim.why.statement import Statement


def chain_through(reasons: Sequence[Statement], link: Statement) -> list[Statement]:
    """Returns one blocking decision for each object on the way, the root cause first."""
    blocking = [each for each in reasons if each.is_blocking]
    place = blocking.index(link)
    chain = [link]
    for each in takewhile(lambda later: later.depth >= link.depth, blocking[place + 1 :]):
        if each.depth > chain[0].depth and _waits_for(chain[0], each):
            chain.insert(0, each)
    for each in reversed(blocking[:place]):
        if each.depth < chain[-1].depth and each.waits_for:
            chain.append(each)
    return chain


def _waits_for(waiting: Statement, other: Statement) -> bool:
    """A refusal ends a chain, because waiting does not help."""
    is_wait = waiting.decision is not None and waiting.decision.rule.effect is Effect.WAITS
    return is_wait and other.decision is not None and other.decision.subject in waiting.waits_for
