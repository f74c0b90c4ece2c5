"""A failed test names the images that `strict_images` would have refused, and a counterexample keeps that option."""

from __future__ import annotations

from pathlib import Path

import pytest

from kubesim.lessons.scenario import load_scenario, run_scenario
from kubesim.sim import run
from tests.testing.test_plugin import outcomes

pytest_plugins = ["pytester"]

NOTICE = "kubesim pulled nginx:1.161, but a real cluster probably cannot. To make such a pull fail, "
HEAD = """
import pytest
from hypothesis import given, settings, strategies as st
from hypothesis.stateful import rule
from kubesim.sim import run
from kubesim.testing import ClusterMachine, checked_cluster, simulate

async def check(cluster, holds=False):
    await cluster.kubectl("run web --image=nginx:1.161")
    await cluster.run_for(10)
    assert holds
"""
GIVEN = """
@settings(database=None)
@given(st.booleans())
async def test_it(cluster, _):
    await check(cluster)
"""
FAILING = {
    "fixture": ("async def test_it(cluster):\n    await check(cluster)", "use `@pytest.mark.cluster(strict_images"),
    "given": (GIVEN, "use `@pytest.mark.cluster(strict_images=True)`."),
    "machine": (
        """
class Machine(ClusterMachine):
    @rule()
    def pull(self):
        self.cluster.run(check(self.cluster))

def test_it():
    Machine.run_seed(1)
""",
        'add `"strict_images": True` to the state machine\'s `options`.',
    ),
    "checked_cluster": (
        """
def test_it():
    async def main():
        async with checked_cluster() as cluster:
            await check(cluster)
    run(main)
""",
        "give the test's cluster the option `strict_images=True`.",
    ),
    "simulate": (
        '@simulate(behavior="plausible", runs=1)\nasync def test_it(cluster):\n    await check(cluster)',
        "give the test's cluster the option `strict_images=True`.",
    ),
    "server": (
        """
@pytest.mark.cluster(speed=1000, nodes=1)
def test_it(kubesim_server):
    kubesim_server.run(check(kubesim_server.cluster))
""",
        "use `@pytest.mark.cluster(strict_images=True)`.",
    ),
}


@pytest.mark.parametrize(("test", "remedy"), FAILING.values(), ids=FAILING)
def test_a_failed_test_names_the_image_and_the_option_once(pytester: pytest.Pytester, test: str, remedy: str) -> None:
    found, printed = outcomes(pytester, HEAD + test, "-rN")
    assert found == {"failed": 1}
    assert printed.count(NOTICE) == 1
    assert NOTICE + remedy in printed


def test_a_test_that_passes_gets_no_notice_and_no_warning(pytester: pytest.Pytester) -> None:
    test = "async def test_it(cluster):\n    await check(cluster, holds=True)"
    found, printed = outcomes(pytester, HEAD + test, "-rA", "-W", "error")
    assert found == {"passed": 1}
    assert "nginx:1.161" not in printed


@pytest.mark.parametrize("is_strict", [False, True])
def test_a_counterexample_keeps_the_rules_of_its_test(pytester: pytest.Pytester, is_strict: bool) -> None:
    _, printed = outcomes(pytester, f"{HEAD}\n@pytest.mark.cluster(strict_images={is_strict}){GIVEN}")
    assert (NOTICE in printed) != is_strict
    (file,) = Path(".kubesim").rglob("scenario.yaml")
    assert ("strictImages" in file.read_text()) == is_strict
    result = run(lambda: run_scenario(load_scenario(file), lambda _: None))
    assert (result.ok, result.advice) == (False, "")
