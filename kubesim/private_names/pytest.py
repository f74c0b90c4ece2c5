"""The private name of pytest, for `kubesim sweep`."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

import pytest

from kubesim.private_names import needed_to


def unreported_runner() -> Callable[[pytest.Item], list[pytest.TestReport]]:
    """A function that runs a test with new fixtures, and returns its reports without passing them to the plugins.

    After the public hook, pytest would count one run's failed subtest against all later runs of the test.
    """
    with needed_to("run a test with many seeds", "pytest"):
        from _pytest.runner import runtestprotocol

        return partial(runtestprotocol, log=False, nextitem=None)
