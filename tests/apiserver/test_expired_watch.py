"""When a watch gets 410 Gone. The numbers of the first three tests are from a real kube-apiserver v1.34.3."""

import asyncio

import pytest

from kubesim.api.errors import ExpiredError
from kubesim.api.resources import CONFIG_MAPS, EVENTS
from kubesim.api.wire import Options
from kubesim.apiserver.watch_history import WatchHistory


async def write(cluster, numbers):
    """Returns the revisions."""
    patches = [{"data": {"n": str(number)}} for number in numbers]
    return [(await cluster.client.merge_patch(CONFIG_MAPS, "a", patch, "default")).revision for patch in patches]


async def count_events(client, revision, resource=CONFIG_MAPS):
    stream = await client.watch(resource, "default", Options(resource_version=str(revision)))
    return len(await stream.next())


async def restart_api_server(cluster):
    cluster.faults.crash("apiserver")
    await asyncio.sleep(1)
    cluster.faults.restart("apiserver")
    await asyncio.sleep(30)


@pytest.fixture
async def first(cluster):
    return (await cluster.client.create(CONFIG_MAPS, {"metadata": {"name": "a", "namespace": "default"}})).revision


async def test_a_watch_that_is_80_writes_behind_gets_them_all(cluster, first):
    await write(cluster, range(80))
    await asyncio.sleep(80)
    assert await count_events(cluster.client, first) == 80


async def test_a_watch_that_is_120_writes_and_80_seconds_behind_has_expired(cluster, first):
    revisions = await write(cluster, range(80))
    await asyncio.sleep(80)
    await write(cluster, range(80, 120))
    with pytest.raises(ExpiredError, match=rf"too old resource version: {first} \({revisions[20] - 1}\)"):
        await count_events(cluster.client, first)
    assert await count_events(cluster.client, revisions[20] - 1) == 100
    assert await count_events(cluster.observer.client, first) == 120


async def test_a_watch_from_before_a_restart_has_expired_unless_its_client_is_built_in(cluster, first):
    await write(cluster, [0])
    await restart_api_server(cluster)
    with pytest.raises(ExpiredError):
        await count_events(cluster.client, first)
    assert await count_events(cluster.observer.client, first) == 1


async def test_a_watch_of_events_outlasts_a_restart(cluster, first):
    event = {"metadata": {"name": "a", "namespace": "default"}, "involvedObject": {"namespace": "default"}}
    await cluster.client.create(EVENTS, event)
    await restart_api_server(cluster)
    assert await count_events(cluster.client, first, EVENTS) >= 1


def test_the_history_grows_in_a_burst_and_shrinks_after_it():
    history = WatchHistory(0)
    for revision in range(1, 401):
        history.add(revision, now=0)
    assert history.oldest_revision == 0
    history.add(401, now=76)
    assert history.oldest_revision == 201
