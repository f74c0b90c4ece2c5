"""Repeats the scheduler's bindings and status patches after errors that are likely to be brief.

Upstream: `Retriable` and `BindPod` in pkg/scheduler/util/utils.go.
"""

import asyncio
from collections.abc import Awaitable, Callable

from kubesim.api.errors import ApiError, ConflictError, InternalError, ServiceUnavailableError, TransportError
from kubesim.client.retry import DEFAULT_BACKOFF


async def retry_on_error(is_retriable: Callable[[Exception], bool], write: Callable[[], Awaitable[object]]) -> None:
    """Calls `write` up to four times within a third of a second. Raises its last error."""
    for seconds in DEFAULT_BACKOFF:
        try:
            await write()
            return
        except (ApiError, TransportError) as error:
            if not is_retriable(error):
                raise
        await asyncio.sleep(seconds)
    await write()


def retriable(error: Exception) -> bool:
    """Whether the API server has reported a server error, or has certainly not received the request."""
    if isinstance(error, TransportError):
        return error.definite
    return isinstance(error, InternalError | ServiceUnavailableError)


def retriable_with_conflict(error: Exception) -> bool:
    """Like `retriable`, for a patch, which can succeed after a conflict."""
    return retriable(error) or isinstance(error, ConflictError)
