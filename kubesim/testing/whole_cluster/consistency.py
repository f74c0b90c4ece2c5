"""Checks that the API behaves like one register, with a counter in a ConfigMap."""

import asyncio
from collections.abc import Iterator
from contextlib import suppress

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.resources import CONFIG_MAPS
from kubesim.api.stored import Stored
from kubesim.cluster import SimCluster
from kubesim.testing.machines.cluster_machine import ClusterMachine

NAME = "counter"
READ_SECONDS = 10


class Counter:
    """Remembers the last acknowledged write. A write without a response may or may not take effect."""

    def __init__(self, machine: ClusterMachine) -> None:
        self._machine = machine
        self._acknowledged = 0
        machine.kubectl(f"create configmap {NAME}")

    def increment(self) -> Iterator[str]:
        """Reads the counter and increments it, and describes what no correct API server would answer."""
        cluster = self._machine.cluster
        versions = cluster.run(read(cluster))
        for stored in versions:
            if value_of(stored) < self._acknowledged:
                yield f"a read returned {value_of(stored)} after the write of {self._acknowledged} was acknowledged"
        if not versions:
            return
        value = value_of(versions[-1]) + 1
        write = f"label configmap {NAME} --overwrite --resource-version={versions[-1].revision}"
        if self._machine.kubectl(f"{write} value={value}"):
            self._acknowledged = value
            if self._machine.kubectl(f"{write} value=0"):
                yield "a write with an outdated resourceVersion was accepted"


async def read(cluster: SimCluster) -> list[Stored]:
    """The counter according to a get and a list, as far as they are answered."""
    versions = []
    with suppress(ApiError, TransportError, TimeoutError):
        async with asyncio.timeout(READ_SECONDS):
            versions.append(await cluster.client.get(CONFIG_MAPS, NAME, "default"))
            listed = await cluster.client.list(CONFIG_MAPS, "default")
            versions += (each for each in listed.items if each.name == NAME)
    return versions


def value_of(stored: Stored) -> int:
    """The counter's value."""
    return int(stored.object["metadata"].get("labels", {}).get("value", 0))
