"""Seeds every property test, so that it gets the same examples in every run, on every machine and in any selection.

Two environment variables change that, for `make release-check`:

    PROPERTY_SEED=fresh PROPERTY_SCALE=10 pytest -m property

`PROPERTY_SEED` is a number, or `fresh` for a random number, which is printed. `PROPERTY_SCALE` multiplies the number of
examples and the timeout. A test with `@given` needs nothing from this module. Any other property test is marked
`@pytest.mark.property`, and uses `seeded`, `run_state_machine`, `seeds`, `scaled` or `SEED`.
"""

import os
import secrets
from collections.abc import Callable
from typing import Any

import pytest
from hypothesis import HealthCheck, is_hypothesis_test, seed, settings
from hypothesis.internal.conjecture import providers
from hypothesis.stateful import RuleBasedStateMachine, run_state_machine_as_test

from kubesim.private_names.hypothesis import register_own_random

if os.environ.get("PROPERTY_SEED") == "fresh":
    os.environ["PROPERTY_SEED"] = str(secrets.randbelow(10**9))  # The workers of pytest-xdist inherit the number.

SEED = int(os.environ.get("PROPERTY_SEED") or 0)
SCALE = int(os.environ.get("PROPERTY_SCALE") or 1)
if SEED < 0 or SCALE < 1:
    raise pytest.UsageError("PROPERTY_SEED must be at least 0, and PROPERTY_SCALE at least 1")

# For pytest in a subprocess, which does not load this module. This profile of Hypothesis has fixed examples.
SEEDED_PROFILE = "--hypothesis-profile=ci"

# The parent is named because Hypothesis starts with another profile if $CI is set.
settings.register_profile(
    "kubesim",
    settings.get_profile("default"),
    derandomize=True,
    database=None,
    deadline=None,
    print_blob=True,
    suppress_health_check=[HealthCheck.too_slow],
)
settings.load_profile("kubesim")

# Hypothesis also draws the literals of every project module that is imported. With the same seed, a test would then
# get other examples when it runs alone, or after other tests. There is no setting for this.
providers.is_local_module_file = lambda _: False


def scaled(count: int) -> int:
    """The number of examples for a test that has `count` by default."""
    return count * SCALE


def seeds(count: int) -> range:
    """One seed for each example of a test that has `count` by default."""
    return range(SEED, SEED + scaled(count))


def seeded(test: Any, case: str = "") -> Callable[..., None]:
    """Seeds and scales a function with `@given`. Unlike `derandomize`, the seed does not depend on its source."""
    own = vars(test).setdefault("unscaled_settings", test._hypothesis_internal_use_settings)
    test._hypothesis_internal_use_settings = settings(own, max_examples=scaled(own.max_examples))
    return seed(f"{SEED} {case}")(test)


def run_state_machine(machine: type[RuleBasedStateMachine], *, max_examples: int, **options: Any) -> None:
    """Runs a state machine, seeded and scaled. The options are those of Hypothesis' `settings`."""
    run_state_machine_as_test(seed(SEED)(machine), settings=settings(max_examples=scaled(max_examples), **options))


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "property: has random examples, which tests/seeding.py seeds and scales")


@pytest.hookimpl(tryfirst=True)  # Before `-m` selects tests.
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    for item in items:
        if is_hypothesis_test(getattr(item, "obj", None)):
            item.add_marker("property")
        if SCALE > 1 and item.get_closest_marker("property"):
            own = item.get_closest_marker("timeout")
            seconds = own.args[0] if own else config.getoption("timeout")
            seconds = config.getini("timeout") if seconds is None else seconds
            item.add_marker(pytest.mark.timeout(float(seconds) * SCALE), append=False)


def pytest_runtest_setup(item: pytest.Item) -> None:
    if isinstance(item, pytest.Function) and is_hypothesis_test(item.obj):
        if not hasattr(item.function, "hypothesis"):
            pytest.fail("a state machine's TestCase is not seeded: use tests.seeding.run_state_machine", pytrace=False)
        seeded(item.function, case=item.name.partition("[")[2])


@pytest.hookimpl(trylast=True)
def pytest_sessionstart(session: pytest.Session) -> None:
    """Prints the seed first, because a long run may be interrupted. With `-q`, pytest prints no header."""
    if reporter := session.config.pluginmanager.get_plugin("terminalreporter"):
        pytest_terminal_summary(reporter)


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    if (SEED, SCALE) != (0, 1):
        terminalreporter.write_line(f"To repeat these examples: PROPERTY_SEED={SEED} PROPERTY_SCALE={SCALE}")


def pytest_collection_finish() -> None:
    """The first property of a process warns if the objects of Hypothesis are frozen, as conftest.py freezes them."""
    register_own_random()
