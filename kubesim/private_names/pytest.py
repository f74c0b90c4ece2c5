"""The private names of pytest, for `kubesim sweep` and for fixtures under `@given`."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

import pytest

from kubesim.private_names import needed_to, wanted_to


def unreported_runner() -> Callable[[pytest.Item], list[pytest.TestReport]]:
    """A function that runs a test with new fixtures, and returns its reports without passing them to the plugins.

    After the public hook, pytest would count one run's failed subtest against all later runs of the test.
    """
    with needed_to("run a test with many seeds", "pytest"):
        from _pytest.runner import runtestprotocol

        return partial(runtestprotocol, log=False, nextitem=None)


def is_overridden(fixture: pytest.FixtureDef[Any], item: pytest.Function) -> bool:
    """Whether a test has a closer fixture of the same name. The public hooks see that one only after this has run."""
    closest = fixture
    with wanted_to("recognise an overridden fixture", "pytest"):
        closest = item._fixtureinfo.name2fixturedefs[fixture.argname][-1]
    return closest is not fixture
