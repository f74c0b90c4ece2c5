"""Long spans of virtual time in which little happens besides heartbeats, Lease renewals and passing probes."""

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
    """A week and a day in which idle time is skipped, and a small and a large cluster in which it is not."""
    return [*run(week_with_probes), run(day_with_cron_job), run(many_nodes)]


async def week_with_probes() -> list[Figure]:
    web = deployment("web", 10)
    probe = {"httpGet": {"path": "/", "port": 80}}
    web["spec"]["template"]["spec"]["containers"][0] |= {"readinessProbe": probe, "livenessProbe": probe}
    async with SimCluster(3) as cluster:
        assert cluster.sim.loop.skips_idle_time, "without skipping, a week takes minutes"
        await cluster.apply(web)
        await cluster.run_for(60)
        seconds = await time_span(cluster, WEEK_SECONDS)
        speed = await speed_without_skipping(cluster, HOUR_SECONDS)
        assert [pod.object["status"]["containerStatuses"][0]["ready"] for pod in cluster.all(PODS)] == [True] * 10
    return [
        Figure("an idle virtual week: 3 nodes, 10 Pods with probes", seconds, "CPU s"),
        Figure("the same cluster, every heartbeat simulated", speed, "virtual s per CPU s"),
    ]


async def day_with_cron_job() -> Figure:
    async with SimCluster(3) as cluster:
        await cluster.kubectl.run("create cronjob tick --image=busybox --schedule='0 * * * *' -- true")
        await cluster.run_for(60)
        seconds = await time_span(cluster, DAY_SECONDS)
        assert all("lastSuccessfulTime" in cron_job.object["status"] for cron_job in cluster.all(CRON_JOBS))
    return Figure("a virtual day with an hourly CronJob", seconds, "CPU s")


async def many_nodes() -> Figure:
    async with SimCluster(NODES, behavior="hollow", rate_limits=False) as cluster:
        await cluster.run_for(20)
        speed = await speed_without_skipping(cluster, 60)
    return Figure(f"{NODES:,} idle nodes, every heartbeat simulated", speed, "virtual s per CPU s")


async def speed_without_skipping(cluster: SimCluster, span_seconds: int) -> float:
    cluster.sim.loop.skips_idle_time = False
    return span_seconds / await time_span(cluster, span_seconds)


async def time_span(cluster: SimCluster, span_seconds: int) -> float:
    """The CPU seconds of a span of virtual time."""
    started = cpu_seconds()
    await cluster.run_for(span_seconds)
    return cpu_seconds() - started
