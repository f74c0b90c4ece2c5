"""Repeats a read-modify-write after a conflict, without going through a work queue.

Left out: the jitter of the delays.
Upstream: k8s.io/client-go/util/retry.
"""

import asyncio
from collections.abc import Awaitable, Callable, Sequence

from kubesim.api.errors import ConflictError

# The delay before each retry, in seconds.
DEFAULT_RETRY = (0.01, 0.01, 0.01, 0.01)
DEFAULT_BACKOFF = (0.01, 0.05, 0.25)


async def retry_on_conflict[Result](delays: Sequence[float], attempt: Callable[[], Awaitable[Result]]) -> Result:
    """Calls `attempt`, and again after each of the delays while it raises ConflictError."""
    for seconds in delays:
        try:
            return await attempt()
        except ConflictError:
            await asyncio.sleep(seconds)
    return await attempt()
