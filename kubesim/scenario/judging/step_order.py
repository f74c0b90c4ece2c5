"""Keeps a check from being decided by the state before a step whose effect it is meant to see."""

import asyncio
from contextlib import suppress

from kubesim.api.errors import ApiError, TransportError
from kubesim.client.client import Client
from kubesim.client.observer import Observer
from kubesim.scenario.judging.check import ParsedCheck
from kubesim.scenario.spec.defaults import has_earlier_defaults
from kubesim.scenario.spec.schema import Spec

REAL_LAG_SECONDS = 2  # How long a step's writes may take to reach the observer of a real cluster.
POLL_SECONDS = 0.1


def beginning_with_a_step(spec: Spec) -> set[int]:
    """The indexes of the expectations whose `from` is the time of a step, and whose `by` is later."""
    if has_earlier_defaults(spec):
        return set()
    times = set()
    time: float | None = 0.0  # None after a step whose time depends on the run.
    for step in spec.steps:
        if step.at is not None or step.when is not None:
            time = step.at
        elif time is not None:
            time += step.after or 0
        times.add(time)
    return {index for index, each in enumerate(spec.expect) if each.from_ in times and each.by != each.from_}


async def catch_up(check: ParsedCheck, client: Client, observer: Observer) -> None:
    """Waits while a check holds in the observer's caches, but not on the API server of a real cluster."""
    namespace = "" if check.namespace == "*" else check.namespace
    with suppress(ApiError, TransportError, TimeoutError):
        async with asyncio.timeout(REAL_LAG_SECONDS):
            while check.holds(observer.latest):
                listed = await client.list(check.resource, namespace if check.resource.namespaced else "")
                if check.holds({**observer.latest, check.resource.kind: {each.key: each for each in listed.items}}):
                    return
                await asyncio.sleep(POLL_SECONDS)
