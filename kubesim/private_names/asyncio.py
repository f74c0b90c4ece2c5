"""Marks a function as async on Python 3.11, which has no public way to do so."""

from __future__ import annotations

import asyncio
import inspect
import sys
from collections.abc import Callable


def mark_as_async(function: Callable[..., object]) -> None:
    """Makes `unittest.mock` treat a function that returns a coroutine like an `async def`."""
    if sys.version_info >= (3, 12):
        inspect.markcoroutinefunction(function)
    else:
        vars(function)["_is_coroutine"] = vars(asyncio.coroutines)["_is_coroutine"]
