"""The transport of the cleanup, which waits for an API server that is restarting or briefly unreachable."""

import asyncio
from collections.abc import Callable

from kubesim.api.errors import ApiError, TooManyRequestsError, TransportError
from kubesim.api.session import Session
from kubesim.api.wire import Request, Response, Transport, WatchStream

WAIT_SECONDS_MAX = 60.0
ATTEMPT_SECONDS_MAX = 30.0  # A new connection may work although a pooled one is stalled.
RETRY_SECONDS = 1.0


class RetryingTransport:
    """Repeats requests, so they must be idempotent. `speed` is the number of loop seconds in a real one."""

    def __init__(self, inner: Transport, speed: float, tell: Callable[[str], None]) -> None:
        self._inner = inner
        self._speed = speed
        self._tell = tell

    async def request(self, request: Request) -> Response:
        """Raises TransportError if the API server has not answered in time."""
        cause = ""
        try:
            async with asyncio.timeout(WAIT_SECONDS_MAX * self._speed):
                while True:
                    try:
                        async with asyncio.timeout(ATTEMPT_SECONDS_MAX * self._speed):
                            return await self._inner.request(request)
                    except (ApiError, TransportError, TimeoutError) as error:
                        if not is_outage(error):
                            raise
                        if not cause:
                            self._tell("clean up: waiting for the cluster to respond")
                        cause = str(error) or "the request timed out"
                    await asyncio.sleep(RETRY_SECONDS * self._speed)
        except TimeoutError:
            message = f"the cluster has not responded for {WAIT_SECONDS_MAX:g} s ({cause})"
            raise TransportError(message, definite=False) from None

    async def watch(self, request: Request) -> WatchStream:
        """Starts a watch, without retries."""
        return await self._inner.watch(request)

    async def connect(self, request: Request) -> Session:
        """Opens a stream to a process, without retries."""
        return await self._inner.connect(request)


def is_outage(error: Exception) -> bool:
    """Whether an error means that the cluster is unavailable, and not that it has rejected the request."""
    return not isinstance(error, ApiError) or error.code >= 500 or isinstance(error, TooManyRequestsError)
