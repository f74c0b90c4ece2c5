"""Holds the next step of a replay until the real cluster has settled, so that a slow machine only takes longer.

A cluster has settled when it is in the state that kubesim predicts, or when it has stopped changing.
"""

import asyncio
from collections.abc import Callable, Sequence

from kubesim.api.stored import Object
from kubesim.client.observer import Observer
from kubesim.history.compare.settled_state import State, differing_facts, settled_state
from kubesim.scenario import Loaded

QUIET_SECONDS = 15.0  # Longer than the scheduler's maximum back-off, and than a kubelet's period of retries.
WAIT_SECONDS_MAX = 90.0
POLL_SECONDS = 0.25

# Simulates a scenario on the described cluster, and returns the state before each step and at the end.
Predict = Callable[[Loaded, Object], Sequence[State]]


async def settle(observer: Observer, predicted: Sequence[State], step: int) -> None:
    """Waits before a step, or before the end."""
    clock = observer.sim.clock
    began = clock.now()
    changed_at = began
    state = settled_state(observer.latest)
    while step < len(predicted) and differing_facts(state, predicted[step]):
        if clock.now() >= min(changed_at + QUIET_SECONDS, began + WAIT_SECONDS_MAX):
            return
        await asyncio.sleep(POLL_SECONDS)
        if (latest := settled_state(observer.latest)) != state:
            state = latest
            changed_at = clock.now()
