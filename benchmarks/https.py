"""The CPU time in which a served cluster handles creates, lists and watches over HTTPS.

The cluster has no nodes, and its Pods name a scheduler that does not exist, so only the API server works on them.
"""

import asyncio
import json
import ssl
from typing import Any

import aiohttp

from benchmarks.measure import Figure
from benchmarks.user import PODS, User, credentials, new_user

POD_COUNT = 2_000
CONNECTIONS = 8
LISTS = 30
WATCHERS = 500
EVENTS = 20


def https() -> list[Figure]:
    """All requests go to one cluster."""
    with new_user() as user:
        user.run("start", "--nodes", 0)
        return asyncio.run(measure(user))


async def measure(user: User) -> list[Figure]:
    async with session(*credentials(user.home)) as client:
        return [
            Figure("HTTPS: a Pod create", await create_seconds(user, client) * 1000, "CPU ms"),
            Figure(f"HTTPS: a LIST of {POD_COUNT:,} Pods", await list_seconds(user, client) * 1000, "CPU ms"),
            Figure(f"HTTPS: an event for {WATCHERS} watchers", await event_seconds(user, client) * 1000, "CPU ms"),
        ]


def session(url: str, context: ssl.SSLContext) -> aiohttp.ClientSession:
    """A client with a few connections, without compression."""
    connector = aiohttp.TCPConnector(ssl=context, limit=CONNECTIONS)
    return aiohttp.ClientSession(url, connector=connector, headers={"Accept-Encoding": "identity"})


async def create_seconds(user: User, client: aiohttp.ClientSession) -> float:
    """Creates Pods over all connections at once."""
    numbers = iter(range(POD_COUNT))

    async def work() -> None:
        for number in numbers:
            async with client.post(PODS, json=pod(f"web-{number}")) as answer:
                assert answer.status == 201, await answer.text()
                await answer.read()

    before = user.service_seconds()
    await asyncio.gather(*(work() for _ in range(CONNECTIONS)))
    return (user.service_seconds() - before) / POD_COUNT


def pod(name: str) -> dict[str, Any]:
    """A Pod that is never scheduled."""
    container = {"name": "c", "image": "nginx:1.25", "resources": {"requests": {"cpu": "100m"}}}
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": name, "labels": {"app": "web"}},
        "spec": {"schedulerName": "nobody", "containers": [container]},
    }


async def list_seconds(user: User, client: aiohttp.ClientSession) -> float:
    before = user.service_seconds()
    for _ in range(LISTS):
        async with client.get(PODS) as answer:
            body = await answer.read()
    seconds = (user.service_seconds() - before) / LISTS
    assert len(json.loads(body)["items"]) == POD_COUNT
    return seconds


async def event_seconds(user: User, client: aiohttp.ClientSession) -> float:
    """Changes a Pod that all watchers select, and waits until each has received the event."""
    url, context = credentials(user.home)
    connector = aiohttp.TCPConnector(ssl=context, limit=0)
    async with aiohttp.ClientSession(url, connector=connector, timeout=aiohttp.ClientTimeout(None)) as watching:
        path = f"{PODS}?watch=1&fieldSelector=metadata.name%3Dweb-0&resourceVersion=0"
        streams = [await watching.get(path) for _ in range(WATCHERS)]
        await asyncio.gather(*(stream.content.readline() for stream in streams))
        before = user.service_seconds()
        for number in range(EVENTS):
            body = {"metadata": {"labels": {"n": str(number)}}}
            headers = {"Content-Type": "application/merge-patch+json"}
            await (await client.patch(f"{PODS}/web-0", json=body, headers=headers)).read()
            await asyncio.gather(*(stream.content.readline() for stream in streams))
        seconds = (user.service_seconds() - before) / EVENTS
        for stream in streams:
            stream.close()
    return seconds
