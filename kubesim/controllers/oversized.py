"""Slows down the creation of Pods for a workload that asks for more Pods than any cluster can hold.

A real controller creates 20 Pods a second, so a user who typed too many digits has time to correct the number.
Simulated requests take no time, and the Pods would fill the memory first.
"""

from __future__ import annotations

import asyncio

from kubesim.client.throttle import CONTROLLER_RATE_LIMIT

CLUSTER_PODS_MAX = 150_000  # The largest cluster that Kubernetes supports.
UNLIMITED_PODS = 500  # So many are created at once, as for any other workload.
PODS_PER_SECOND = int(CONTROLLER_RATE_LIMIT.qps)


def creations_allowed(desired: int, existing: int) -> int:
    """The maximum number of Pods that one sync creates."""
    if desired <= CLUSTER_PODS_MAX:
        return desired
    return max(UNLIMITED_PODS - existing, PODS_PER_SECOND)


async def wait_if_oversized(desired: int, existing: int) -> None:
    """Called at the end of a sync, so that an oversized workload is synced once a second."""
    if desired > CLUSTER_PODS_MAX and existing >= UNLIMITED_PODS:
        await asyncio.sleep(1)
