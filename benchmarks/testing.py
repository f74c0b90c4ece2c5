"""Tests with the fixture `cluster`: how long each part takes of one CPU, the least of several runs."""

from __future__ import annotations

import resource
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from benchmarks.measure import Figure
from kubesim.api.resources import DEPLOYMENTS
from kubesim.cluster import SimCluster
from kubesim.sim import run
from kubesim.testing.clusters import TestedCluster

RUNS = 12
FAILURE_SECONDS = 400
PYTESTS = 3


def testing() -> list[Figure]:
    """The life of a test, and what the plugin costs those who do not use it."""
    runs = [run(live) for _ in range(RUNS)]
    ready, available, failure = (min(column) for column in zip(*runs, strict=True))
    return [
        Figure("a test: its cluster is ready", ready * 1000, "CPU ms", "≤", 32),
        Figure("a test: a Deployment of 3 is Available", available * 1000, "CPU ms", "≤", 20),
        Figure(f"a test: node failures of {FAILURE_SECONDS} virtual s", 1 / failure, "per CPU s", "≥", 15),
        Figure("pytest with the unused plugin, relative to without it", plugin_overhead(), "times", "≤", 1.05),
    ]


async def live() -> tuple[float, float, float]:
    """A cluster boots, has a Deployment, and loses a node; the seconds of each part."""
    times = [time.process_time()]
    async with TestedCluster(seed=7, behavior="hollow", without=["leader-election"]) as cluster:
        times.append(time.process_time())
        await cluster.kubectl.run("create deployment web --image=nginx --replicas=3")
        await cluster.run_until(lambda: is_available(cluster))
        times.append(time.process_time())
        cluster.faults.crash("node-2")
        await cluster.run_for(FAILURE_SECONDS)
        times.append(time.process_time())
    return times[1] - times[0], times[2] - times[1], times[3] - times[2]


def is_available(cluster: SimCluster) -> bool:
    deployment = cluster.get(DEPLOYMENTS, "default/web")
    return deployment is not None and (deployment.object.get("status") or {}).get("availableReplicas") == 3


def plugin_overhead() -> float:
    """The CPU time of one small test with the plugin installed, relative to that without it."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "test_nothing.py").write_text("def test_nothing():\n    pass\n", encoding="utf-8")
        without = [pytest_seconds(folder, "-p", "no:kubesim") for _ in range(PYTESTS)]
        return min(pytest_seconds(folder) for _ in range(PYTESTS)) / min(without)


def pytest_seconds(folder: str, *options: str) -> float:
    """The CPU seconds of one pytest."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", *options, "test_nothing.py"]
    subprocess.run(command, cwd=folder, stdout=subprocess.DEVNULL, check=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
