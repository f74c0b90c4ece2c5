"""Which lookups count as failed."""

import asyncio

import pytest

from kubesim.api.traffic import Addresses, Name
from kubesim.proxy.attempt_log import AttemptLog


@pytest.mark.parametrize(("seconds", "failures"), [(0, 0), (0.01, 0), (5, 1)])
async def test_the_queries_of_one_nslookup_are_one_lookup_although_time_passes(sim, seconds, failures):
    log = AttemptLog(sim)
    log.note_lookup("node-1", Name("web.default.svc.cluster.local.", "10.244.1.2"), Addresses(("10.96.0.5",)))
    await asyncio.sleep(seconds)
    log.note_lookup("node-1", Name("web.svc.cluster.local.", "10.244.1.2"), Addresses(reason="NXDOMAIN"))
    assert len(sim.trace.attempts) == failures
