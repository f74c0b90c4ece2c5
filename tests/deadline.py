"""Fails an async test that is still running after a day of virtual time. The traceback shows where it was waiting.

A cluster always has a next heartbeat, so the loop cannot report such a test as a deadlock. A test that simulates more
time says so with `@pytest.mark.virtual_deadline(days=8)`.
"""

import asyncio
import inspect
from collections.abc import Iterator
from datetime import timedelta
from functools import wraps

import pytest


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers", "virtual_deadline(days): an async test's limit in virtual time; None for no limit"
    )


@pytest.fixture(autouse=True)
def _virtual_deadline(request: pytest.FixtureRequest) -> Iterator[None]:
    item = request.node
    marker = item.get_closest_marker("virtual_deadline")
    days = marker.kwargs["days"] if marker else 1
    owner, name = (item.obj.hypothesis, "inner_test") if hasattr(item.obj, "hypothesis") else (item, "obj")
    test = getattr(owner, name)
    with pytest.MonkeyPatch.context() as patch:
        if days is not None and inspect.iscoroutinefunction(test):
            patch.setattr(owner, name, with_deadline(test, timedelta(days=days)))
        yield


def with_deadline(test, limit: timedelta):
    @wraps(test)
    async def limited(*arguments, **named):
        async with asyncio.timeout(limit.total_seconds()) as deadline:
            waiting = None
            try:
                await test(*arguments, **named)
            except asyncio.CancelledError as error:
                if not deadline.expired():
                    raise
                waiting = error.__traceback__
        if deadline.expired():  # Also if the test has suppressed its cancellation.
            raise AssertionError(
                f"the test was still running after {limit} of virtual time; "
                "if it needs longer, use @pytest.mark.virtual_deadline(days=...)"
            ).with_traceback(waiting)

    return limited
