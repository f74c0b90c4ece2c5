"""Measures work as a number of function calls, which does not depend on the speed of the machine."""

import sys
from contextlib import contextmanager
from types import SimpleNamespace


@contextmanager
def counting_calls():
    """Yields an object whose `calls` counts the Python function calls and generator steps in the block."""
    counter = SimpleNamespace(calls=0)

    def count(_frame, event, _argument):
        if event == "call":
            counter.calls += 1

    previous = sys.getprofile()
    sys.setprofile(count)
    try:
        yield counter
    finally:
        sys.setprofile(previous)
