"""A counterexample keeps the option `strict_images` of its test."""

from pathlib import Path

import pytest

from kubesim.scenario import load_scenario, run_scenario
from kubesim.sim import run
from tests.testing.test_plugin import outcomes

pytest_plugins = ["pytester"]

HEAD = """
import pytest
from hypothesis import given, settings, strategies as st

async def check(cluster):
    await cluster.kubectl("run web --image=nginx:1.161")
    await cluster.run_for(10)
    assert False
"""
GIVEN = """
@settings(database=None)
@given(st.booleans())
async def test_it(cluster, _):
    await check(cluster)
"""


@pytest.mark.parametrize("is_strict", [False, True])
def test_a_counterexample_keeps_the_rules_of_its_test(pytester: pytest.Pytester, is_strict: bool) -> None:
    outcomes(pytester, f"{HEAD}\n@pytest.mark.cluster(strict_images={is_strict}){GIVEN}")
    (file,) = Path(".kubesim").rglob("scenario.yaml")
    assert ("strictImages: false" in file.read_text()) != is_strict
    result = run(lambda: run_scenario(load_scenario(file), lambda _: None))
    assert (result.has_failed, result.advice) == (True, "")
