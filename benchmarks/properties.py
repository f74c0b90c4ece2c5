"""How many examples of a passing property test run in a CPU second: one with `@given`, and a state machine.

pytest runs the two tests of this file as it runs a user's. Each test counts its examples, in all of its searches.
"""

import os
import resource
import sys
from contextlib import redirect_stdout
from tempfile import TemporaryDirectory

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from hypothesis.stateful import initialize, invariant, rule

from benchmarks.measure import Figure, cpu_seconds
from kubesim.cluster import SimCluster
from kubesim.testing import ClusterMachine

SETTINGS = settings(max_examples=60, stateful_step_count=10, derandomize=True)
REPLICAS = st.sampled_from(range(6))
FINISHED: list[float] = []  # The CPU time at the end of each example.


def given_examples() -> list[Figure]:
    """A property that creates and scales a Deployment."""
    return measure("a property", "test_scaling")


def machine_examples() -> list[Figure]:
    """A state machine that scales and updates a Deployment."""
    return measure("a state machine", "TestWeb")


def measure(what: str, test: str) -> list[Figure]:
    """Runs a test of this file. The first example is left out, because it also imports modules."""
    with TemporaryDirectory() as directory, redirect_stdout(sys.stderr):
        isolated = ["--rootdir", directory, "-c", os.devnull, "--noconftest", "-p", "no:cacheprovider"]
        if pytest.main([f"{__file__}::{test}", "-q", *isolated]):
            raise SystemExit(f"{test} failed")
    rate = (len(FINISHED) - 1) / (FINISHED[-1] - FINISHED[0])
    megabytes = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * 1024 / 1e6
    return [Figure(what, rate, "examples per CPU s"), Figure(f"{what}: peak memory", megabytes, "MB")]


@SETTINGS
@given(before=REPLICAS, seconds=st.sampled_from((0, 1, 5, 30)), after=REPLICAS)
async def test_scaling(cluster: SimCluster, before: int, seconds: int, after: int) -> None:
    await cluster.kubectl(f"create deployment web --image=nginx:1.27 --replicas={before}")
    await cluster.run_for(seconds)
    await cluster.kubectl(f"scale deployment/web --replicas={after}")
    await cluster.run_for(60)
    assert cluster.count("pods") == cluster.count("pods", ready=True) == after
    FINISHED.append(cpu_seconds())


class Web(ClusterMachine):
    @initialize()
    def deploy(self) -> None:
        assert self.kubectl("create deployment web --image=nginx:1.27")

    @rule(replicas=REPLICAS)
    def scale(self, replicas: int) -> None:
        assert self.kubectl(f"scale deployment/web --replicas={replicas}")

    @rule(tag=st.sampled_from(("1.27", "1.28")))
    def update(self, tag: str) -> None:
        assert self.kubectl(f"set image deployment/web nginx=nginx:{tag}")

    @rule(seconds=st.sampled_from((1, 5, 30)))
    def pass_time(self, seconds: int) -> None:
        self.wait(seconds)

    @invariant()
    def has_a_replica_set_for_each_image(self) -> None:
        assert self.cluster.count("replicasets") <= 2

    def finish(self) -> None:
        FINISHED.append(cpu_seconds())


TestWeb = Web.TestCase
TestWeb.settings = SETTINGS
