"""One run in which clients write, read and watch while members crash, stall and are partitioned."""

import asyncio
from random import Random

from kubesim.etcd import PutRequest, RangeRequest, RequestTimedOutError, WatchRequest, prefix_end
from kubesim.etcd.balancer import Balancer
from kubesim.etcd.cluster import Cluster
from kubesim.sim import Simulation, Tasks
from tests.etcd.cluster.history import History, Operation

KEYS = (b"/a", b"/b", b"/c")
CLIENTS = 3
FAULTS = 6
REQUESTS = 12
PREFIX = b"/"


def started(sim: Simulation, members: int = 3) -> Balancer:
    """An etcd whose members boot in the next turn of the loop, and the host of its client."""
    client = Balancer(sim, Cluster(sim, members))
    host = sim.add_host("control-plane", "192.168.49.2")
    sim.network.attach("apiserver", host.name)
    for machine in sim.faults.hosts.values():
        machine.start()
    return client


class Trouble:
    """Seeded: the same number is the same run."""

    def __init__(self, sim: Simulation, seed: int, members: int = 3) -> None:
        self.sim = sim
        self.random = Random(seed)
        self.etcd = started(sim, members)
        self.history = History()
        self.seen: list[tuple[int, bytes, bytes]] = []  # What a watch told: (revision, key, value).
        self.number = 0

    async def run(self) -> None:
        """Checks everything that etcd promises."""
        watch = self.etcd.watch(WatchRequest(PREFIX, prefix_end(PREFIX), start_revision=1))
        async with Tasks("trouble") as tasks:
            tasks.spawn(self.follow(watch), "watch")
            clients = [tasks.spawn(self.client(), f"client {number}") for number in range(CLIENTS)]
            await self.faults()
            for client in clients:
                await client
            await self.recover()
        final = {kv.mod_revision: (kv.key, kv.value) for kv in self.etcd.store.history(PREFIX, prefix_end(PREFIX), 1)}
        self.history.check(final)
        assert self.seen == [(revision, *change) for revision, change in sorted(final.items())]

    async def client(self) -> None:
        for _ in range(REQUESTS):
            await asyncio.sleep(self.random.random())
            key, began = self.random.choice(KEYS), self.sim.clock.now()
            try:
                if self.random.random() < 0.6:
                    await self.write(key, began)
                else:
                    found = await self.etcd.range(RangeRequest(key))
                    value = found.kvs[0].value if found.kvs else None
                    self.note(Operation(began, self.sim.clock.now(), found.revision, key, value, False))
            except RequestTimedOutError:
                continue

    async def write(self, key: bytes, began: float) -> None:
        self.number += 1
        value = b"%d" % self.number
        self.history.unanswered.add(value)
        done = await self.etcd.put(PutRequest(key, value))
        self.history.unanswered.discard(value)
        self.note(Operation(began, self.sim.clock.now(), done.revision, key, value, True))

    def note(self, operation: Operation) -> None:
        self.history.operations.append(operation)

    async def follow(self, watch) -> None:
        while True:
            response = await watch.next()
            assert not response.canceled
            self.seen += [(event.kv.mod_revision, event.kv.key, event.kv.value) for event in response.events]

    async def faults(self) -> None:
        faults, names = self.sim.faults, list(self.etcd.cluster.names)
        for _ in range(FAULTS):
            await asyncio.sleep(self.random.random() * 3)
            name, other = self.random.sample(names, 2)
            match self.random.randrange(7):
                case 0:
                    faults.crash(name)
                case 1:
                    faults.crash(f"etcd/{name}")
                case 2:
                    faults.restart(name)
                case 3:
                    faults.partition(name, other, one_way=self.random.random() < 0.3)
                case 4:
                    faults.slow(name, other, self.random.random())
                case 5:
                    if name == "etcd-0":  # One at a time, or a majority forgets.
                        faults.crash(name)
                        faults.wipe(name)
                        faults.restart(name)
                case 6:
                    faults.slow(f"etcd/{name}", f"disk/{name}", self.random.choice((0.0, 0.05, 0.4)))

    async def recover(self) -> None:
        """Everything is repaired: a write succeeds, and all members come to the same state and to rest."""
        cluster = self.etcd.cluster
        for name in cluster.names:
            self.sim.faults.repair(f"etcd/{name}", f"disk/{name}")
            self.sim.faults.restart(name)
            self.sim.faults.restart(f"etcd/{name}")
            for other in cluster.names:
                if name != other:
                    self.sim.faults.repair(name, other)
        await asyncio.sleep(60)
        await self.etcd.put(PutRequest(b"last", b""))
        await asyncio.sleep(60)
        assert len({replica.store.revision for replica in cluster.replicas.values()}) == 1
        assert cluster.is_quiesced(), "a healthy cluster needs no ticks"


async def run(seed: int, sim: Simulation, members: int = 3) -> None:
    await Trouble(sim, seed, members).run()
