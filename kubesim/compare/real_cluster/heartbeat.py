"""Shows other machines that a replay is still running, so that their cleanup leaves it alone.

The replay counts in an annotation of its namespace. A reader waits for the next number, so the clocks need not agree.
`speed` is the number of loop seconds in a real one.
"""

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from itertools import count

from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.meta import field
from kubesim.api.resources import NAMESPACES
from kubesim.api.stored import Stored
from kubesim.client.client import Client

HEARTBEAT_ANNOTATION = "kubesim.dev/heartbeat"
PERIOD_SECONDS = 3.0
SILENCE_SECONDS = 10.0  # A replay that sends no heartbeat for this long has ended.


async def send_heartbeats(client: Client, namespace: str, speed: float) -> None:
    """Runs until cancelled."""
    for number in count():
        patch = {"metadata": {"annotations": {HEARTBEAT_ANNOTATION: str(number)}}}
        with suppress(ApiError, TransportError):  # The connection monitor reports an outage.
            await client.merge_patch(NAMESPACES, namespace, patch)
        await asyncio.sleep(PERIOD_SECONDS * speed)


async def still_running(client: Client, namespaces: Sequence[Stored], speed: float) -> list[str]:
    """Waits for the next heartbeats, and returns the names of the namespaces that have got one."""
    await asyncio.sleep(SILENCE_SECONDS * speed)
    names = []
    for earlier in namespaces:
        with suppress(NotFoundError):
            if _heartbeat(await client.get(NAMESPACES, earlier.name)) != _heartbeat(earlier):
                names.append(earlier.name)
    return names


def _heartbeat(namespace: Stored) -> str | None:
    annotations: dict[str, str] = field(namespace.object, "metadata.annotations") or {}
    return annotations.get(HEARTBEAT_ANNOTATION)
