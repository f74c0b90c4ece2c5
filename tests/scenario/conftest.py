"""The fixture that runs lessons."""

from collections.abc import Callable

import pytest

from tests.scenario.playing import Played, play


@pytest.fixture(scope="session")
def played() -> Callable[..., Played]:
    """Runs a scenario from the library, given its name, seed and permute_seed."""
    return play
