"""Node failures on a clock that does not wait for the machine, as `kubesim start` runs it: do all of them evict?

In virtual time a controller's caches are up to date whenever it looks. On a paced clock they are not, the less so the
faster time passes. `python -m benchmarks.served RUNS [SPEED…]` plays more of them and prints each that failed.
"""

from __future__ import annotations

import asyncio
import sys
from collections.abc import Sequence

from benchmarks.measure import Figure
from kubesim.api.resources import PODS
from kubesim.cluster import SimCluster
from kubesim.history.recording import condition
from kubesim.sim import SimLoop, run

SPEEDS = (20, 60, 200, 500, 1000)
REPLICAS = 6
FOUND_OUT_SECONDS = 60  # Before that nobody misses the node.
PATIENCE_SECONDS = 1800
CATCH_UP_SECONDS = 600  # On a clock that waits: at 1,000 times the pace a busy machine never catches up by itself.


def served() -> list[Figure]:
    """One node failure at each speed."""
    evicted = sum(fails_over(speed, seed) for seed, speed in enumerate(SPEEDS))
    what = f"of {len(SPEEDS)} nodes that died on a paced clock: evicted"
    return [Figure(what, evicted, "nodes", "≥", len(SPEEDS))]


def fails_over(speed: float, seed: int) -> bool:
    """Whether a dead node's Pods are evicted and replaced, when `speed` virtual seconds pass in a real one."""

    async def main() -> bool:
        async with SimCluster(seed=seed) as cluster:
            loop = asyncio.get_running_loop()
            assert isinstance(loop, SimLoop), "a simulated cluster lives on a SimLoop"
            loop.pace(speed)
            await cluster.kubectl.run(f"create deployment web --image=nginx --replicas={REPLICAS}")
            await cluster.run_for(60)
            cluster.faults.crash("node-2")
            await cluster.run_for(FOUND_OUT_SECONDS)
            until = cluster.sim.clock.now() + PATIENCE_SECONDS
            while not is_moved(cluster) and cluster.sim.clock.now() < until:
                await cluster.run_for(5)
            loop.virtual()
            if not is_moved(cluster):
                await cluster.run_for(CATCH_UP_SECONDS)
            return is_moved(cluster)

    return run(main)


def is_moved(cluster: SimCluster) -> bool:
    """Whether no Pod of node-2 is to stay, and as many as wanted are ready on the others."""
    pods = [pod.object for pod in cluster.all(PODS)]
    left = [
        pod for pod in pods if pod["spec"].get("nodeName") == "node-2" and "deletionTimestamp" not in pod["metadata"]
    ]
    others = [pod for pod in pods if pod["spec"].get("nodeName") != "node-2"]
    return not left and sum(condition(pod, "Ready").get("status") == "True" for pod in others) == REPLICAS


def main(arguments: Sequence[str]) -> int:
    """Plays as many as are asked for, the speeds in turn; the exit code says whether all evicted."""
    runs = int(arguments[0]) if arguments else len(SPEEDS)
    speeds = [float(speed) for speed in arguments[1:]] or SPEEDS
    failed = [
        (seed, speeds[seed % len(speeds)]) for seed in range(runs) if not fails_over(speeds[seed % len(speeds)], seed)
    ]
    for seed, speed in failed:
        print(f"seed {seed} at speed {speed:g}: the Pods of the dead node stayed")
    print(f"{runs - len(failed)} of {runs} evicted")
    return bool(failed)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
