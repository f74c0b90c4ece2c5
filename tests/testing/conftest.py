"""Runs the text of a test file with pytest."""

import pytest

from kubesim.testing.test_run.evidence import OF_TEST

IMPORTS = """
import pytest
from hypothesis import given, settings, strategies as st
from hypothesis.stateful import rule
from kubesim.testing import ClusterMachine, checked_cluster, leads_to, simulate
from kubesim.sim import run

UNRUN_JOB = "create job work --image=node:22 -- node -e 'process.exit(1)'"
pytestmark = pytest.mark.cluster(nodes=1, races=False, without=["leader-election"])
"""


@pytest.fixture
def results(pytester):
    """Runs a test file, and returns each test's failure ("" if it passed) and the output."""

    def run_file(text):
        pytester.makepyfile(test_mine=IMPORTS + text)
        without = ("-p", "no:asyncio", "-p", "no:xdist", "-p", "no:cacheprovider", "-p", "no:hypothesispytest")
        with OF_TEST.set(None):  # Otherwise the summary of this test would get their lines.
            result = pytester.runpytest_inprocess(*without)
        reports = [each for each in result.reprec.getreports("pytest_runtest_logreport") if each.when == "call"]
        return {each.nodeid.split("::")[1]: each.longreprtext for each in reports}, result.stdout.str()

    return run_file
