"""Throttles Pod creation for a workload that requests more Pods than any cluster can hold.

A real controller creates 20 Pods per second, so a user who typed too many digits has time to correct the number.
Simulated requests take no time, so without this limit the Pods would fill the memory first.
"""

import asyncio

from kubesim.client.throttle import CONTROLLER_RATE_LIMIT

CLUSTER_PODS_MAX = 150_000  # The largest cluster that Kubernetes supports.
UNLIMITED_PODS = 500  # Up to this many Pods are created without throttling.
PODS_PER_SECOND = int(CONTROLLER_RATE_LIMIT.qps)


def creations_allowed(desired: int, existing: int) -> int:
    """Returns the maximum number of Pods that one sync may create."""
    if desired <= CLUSTER_PODS_MAX:
        return desired
    return max(UNLIMITED_PODS - existing, PODS_PER_SECOND)


async def wait_if_oversized(desired: int, existing: int) -> None:
    """Limits an oversized workload to one sync per second. Call it at the end of a sync."""
    if desired > CLUSTER_PODS_MAX and existing >= UNLIMITED_PODS:
        await asyncio.sleep(1)
