"""etcd alone: puts a second with and without a disk and on three members, and a start after a crash."""

from __future__ import annotations

import asyncio
import tempfile
from collections.abc import Callable
from pathlib import Path

from benchmarks.measure import Figure, cpu_seconds, now
from kubesim.etcd import Member, PutRequest
from kubesim.etcd.balancer import Balancer, Etcd, make_etcd
from kubesim.etcd.storage import Storage
from kubesim.sim import Simulation, run

PUTS = 20_000
SYNCED_PUTS = 2_000
WRITERS = 16
CLIENT = "apiserver"  # The network endpoint of the writers.
OBJECTS = 50_000
VALUE = b"x" * 1500  # A Lease or a small Pod.


def etcd() -> list[Figure]:
    """Each with a member, or a cluster, of its own."""
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder)
        return [
            Figure("etcd: puts in memory", rate(PUTS, lambda sim: make_etcd(sim, 1, CLIENT)), "per CPU s"),
            Figure("etcd: puts that survive the process", rate(PUTS, kept(path / "crash")), "per CPU s"),
            Figure(
                f"etcd: puts that survive a power cut, {WRITERS} writers",
                rate(SYNCED_PUTS, kept(path / "power", survives_power_loss=True), clock=now),
                "per s",
            ),
            Figure("etcd: puts on 3 members", rate(PUTS, lambda sim: make_etcd(sim, 3, CLIENT)), "per CPU s"),
            Figure(f"etcd: start after a crash with {OBJECTS:,} objects", restart_seconds(path / "restart"), "CPU s"),
        ]


def kept(folder: Path, **options: bool) -> Callable[[Simulation], Etcd]:
    """Makes a member with a disk."""

    def make(sim: Simulation) -> Etcd:
        member = Member(sim)
        member.attach_storage(Storage(folder), **options)
        return member

    return make


def rate(puts: int, make: Callable[[Simulation], Etcd], clock: Callable[[], float] = cpu_seconds) -> float:
    """Puts a second, by several writers at once."""

    async def main() -> float:
        sim = Simulation()
        member = make(sim)
        if isinstance(member, Balancer):
            sim.network.attach(CLIENT, sim.add_host("control-plane", "192.168.49.2").name)
            for host in sim.faults.hosts.values():
                host.start()
            await asyncio.sleep(1)
        numbers = iter(range(puts))

        async def write() -> None:
            for number in numbers:
                await member.put(PutRequest(b"%d" % (number % 5000), VALUE))

        began = clock()
        await asyncio.gather(*(write() for _ in range(WRITERS)))
        return puts / (clock() - began)

    return run(main)


def restart_seconds(folder: Path) -> float:
    """Reads a log of as many objects, and applies it."""

    async def main() -> float:
        sim = Simulation()
        member = kept(folder)(sim)
        for number in range(OBJECTS):
            await member.put(PutRequest(b"/registry/configmaps/default/c%d" % number, VALUE))
        began = cpu_seconds()
        kept(folder)(sim)
        return cpu_seconds() - began

    return run(main)
