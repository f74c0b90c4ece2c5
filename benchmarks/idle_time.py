"""Long spans of virtual time in which little happens besides heartbeats, Lease renewals and passing probes."""

from __future__ import annotations

from typing import Any

from benchmarks.measure import Figure, cpu_seconds
from benchmarks.user import deployment
from kubesim.api.resources import CRON_JOBS, PODS
from kubesim.cluster import SimCluster
from kubesim.sim import run

HOUR_SECONDS = 3600
DAY_SECONDS = 24 * HOUR_SECONDS
WEEK_SECONDS = 7 * DAY_SECONDS
NODES = 1000


def idle_time() -> list[Figure]:
    """The CPU time of a week and of a day. A kubesim that does not skip idle time runs only a part of the span."""
    return [run(week_with_probes), run(week_with_many_nodes), run(day_with_cron_job)]


async def week_with_probes() -> Figure:
    web = deployment("web", 10)
    probe = {"httpGet": {"path": "/", "port": 80}}
    web["spec"]["template"]["spec"]["containers"][0] |= {"readinessProbe": probe, "livenessProbe": probe}
    async with SimCluster(3) as cluster:
        await cluster.apply(web)
        await cluster.run_for(60)
        seconds, note = await time_span(cluster, WEEK_SECONDS, sample_seconds=HOUR_SECONDS)
        assert [pod.object["status"]["containerStatuses"][0]["ready"] for pod in cluster.all(PODS)] == [True] * 10
    return Figure("an idle virtual week: 3 nodes, 10 Pods with probes", seconds, "CPU s", "≤", 1, note)


async def week_with_many_nodes() -> Figure:
    async with SimCluster(NODES, behavior="hollow") as cluster:
        await cluster.run_for(30)
        seconds, note = await time_span(cluster, WEEK_SECONDS, sample_seconds=60)
    what = f"an idle virtual week: {NODES:,} nodes"
    return Figure(what, WEEK_SECONDS / seconds, "virtual s per CPU s", "≥", 10_000, note)


async def day_with_cron_job() -> Figure:
    async with SimCluster(3) as cluster:
        await cluster.kubectl.run("create cronjob tick --image=busybox --schedule='0 * * * *' -- true")
        await cluster.run_for(60)
        seconds, note = await time_span(cluster, DAY_SECONDS, sample_seconds=2 * HOUR_SECONDS)
        assert all("lastSuccessfulTime" in cron_job.object["status"] for cron_job in cluster.all(CRON_JOBS))
    return Figure("a virtual day with an hourly CronJob", seconds, "CPU s", "≤", 2, note)


async def time_span(cluster: SimCluster, span_seconds: int, sample_seconds: int) -> tuple[float, str]:
    """The CPU seconds of a span of virtual time, and a note if they were extrapolated from a sample."""
    skips = getattr(cluster.sim.loop, "skips_idle_time", False)
    started = cpu_seconds()
    await cluster.run_for(span_seconds if skips else sample_seconds)
    seconds = cpu_seconds() - started
    if skips:
        return seconds, ""
    return seconds * span_seconds / sample_seconds, f"extrapolated from {sample_seconds:,} virtual s"


def simulate_every_heartbeat(cluster: SimCluster) -> None:
    """Turns off the skipping of idle time."""
    loop: Any = cluster.sim.loop  # Older versions lack the attribute.
    loop.skips_idle_time = False
