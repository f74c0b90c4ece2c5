"""A script whose memory grows without bound is OOMKilled within minutes, however small each increment is."""

import pytest

from kubesim.containers.shell.leak import LeakDetector
from kubesim.sim import NANOSECONDS_PER_SECOND
from tests.containers.conftest import Pods


@pytest.fixture(autouse=True)
def _early_throttling(monkeypatch: pytest.MonkeyPatch) -> None:
    """Reaches minutes of virtual CPU time after fewer steps, which keeps these tests cheap."""
    monkeypatch.setattr("kubesim.containers.shell.work.FREE_STEPS", 100_000)
    monkeypatch.setattr("kubesim.containers.shell.work.DOUBLING_STEPS", 30_000)


@pytest.mark.parametrize(
    "script",
    [
        "echo a | sed ':x;s/a/aa/;bx'",
        """awk 'BEGIN { while (1) s = s "x" }'""",
        "while true; do s=${s}x; done",
    ],
)
async def test_a_loop_that_grows_a_string_is_oom_killed(pods: Pods, script: str) -> None:
    await pods.run("leak", "busybox", "sh", "-c", script, seconds=300)
    state = pods.state("leak")
    assert (state["reason"], state.get("exitCode")) == ("OOMKilled", 137)


@pytest.mark.parametrize(
    ("script", "reason"),
    [
        ("echo a | sed ':x;bx'", "Running"),
        ("while true; do i=$((i+1)); done", "Running"),
        ("while true; do s=${s}xxxxxxxxxx; sleep 1; done", "Running"),
        ("i=0; while [ $i -lt 2500 ]; do s=${s}x; i=$((i+1)); done", "Completed"),
    ],
)
async def test_other_loops_are_not_killed(pods: Pods, script: str, reason: str) -> None:
    """CPU load alone, a slow leak and a counted loop do not exhaust memory."""
    await pods.run("loop", "busybox", "sh", "-c", script, seconds=300)
    assert pods.state("loop")["reason"] == reason


@pytest.mark.parametrize(("period_seconds", "is_leak"), [(1, True), (10, False)])
def test_only_a_busy_session_is_extrapolated(period_seconds: int, *, is_leak: bool) -> None:
    """A session that is mostly idle runs until it reaches the real limit."""
    ticks: list[int] = []
    detector = LeakDetector(lambda: len(ticks) * period_seconds * NANOSECONDS_PER_SECOND, lambda: len(ticks) * 1000)
    results = []
    for tick in range(200):
        ticks.append(tick)
        results.append(detector.observe(1.0))
    assert any(results) is is_leak
