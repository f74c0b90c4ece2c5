"""Says in a failure which messages were late, and whether the test may only have waited too briefly."""

import asyncio
from collections.abc import Mapping
from traceback import walk_tb

from kubesim.client.observer import Observer
from kubesim.history.narration.latencies import format_delay, kind_of_plural
from kubesim.history.narration.words import plural_of
from kubesim.sim.latencies import WRITES, Delay, Subject
from kubesim.sim.loop import nanoseconds
from kubesim.testing.properties.races.lost_time import ACTION_SECONDS, LOST_SECONDS_MAX
from kubesim.testing.test_run.cluster import TestedCluster

RACE = "This example fails in a race:"
SLOW = "This example fails with a delay:"
RELATIVE = "Everything else took no time, so a real cluster may need a longer delay."
TOO_SHORT = "The cluster was still changing. If the property needs time to become true, the wait may be too short."


def describe_race(delays: Mapping[Subject, Delay], *, may_be_slow: bool) -> str:
    """The note for a failure with these delays."""
    lines = [f"  {describe_delay(subject, delay)}" for subject, delay in sorted(delays.items())]
    return "\n".join([SLOW, *lines, RELATIVE, TOO_SHORT] if may_be_slow else [RACE, *lines, RELATIVE])


def describe_delay(subject: Subject, delay: Delay) -> str:
    """`controller-manager saw changes to Pods 0.01 s late`."""
    name, what = subject
    amount = f"{'up to ' if delay.shortest_ns < delay.longest_ns else ''}{format_delay(delay.longest_ns / 1e9)}"
    if what == WRITES:
        return f"each write of {name} took {amount}" if delay.has_arrived else f"a write of {name} had not arrived yet"
    kinds = plural_of(kind) if (kind := kind_of_plural(what)) else what
    if not delay.has_arrived:
        return f"{name} had not yet seen a change to {kinds}"
    return f"{name} saw changes to {kinds} {amount} late"


async def may_be_slow(cluster: TestedCluster, error: BaseException) -> bool:
    """Whether the test has ended a wait and failed before the cluster had caught up. This advances the time."""
    trace = cluster.sim.trace
    last_change = trace.last_change
    recent_ns = cluster.sim.clock.now_ns() - nanoseconds(ACTION_SECONDS)
    is_at_change = any(frame.f_code is Observer.flush.__code__ for frame, _ in walk_tb(error.__traceback__))
    has_acted = any(each.time_ns >= recent_ns and cluster.is_user_write(each) for each in trace.origins.values())
    if is_at_change or (has_acted and not cluster.lost_time.was_behind):
        return False
    is_holding = cluster.sim.network.latencies.is_holding
    await catch_up(cluster)
    return is_holding or trace.last_change is not last_change


async def catch_up(cluster: TestedCluster) -> None:
    """Ends the latencies, and gives the cluster back the time that it has lost."""
    cluster.lost_time.stop()
    await asyncio.sleep(min(LOST_SECONDS_MAX, cluster.lost_time.total_ns / 1e9) + ACTION_SECONDS)
