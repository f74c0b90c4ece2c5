"""The key-value store lab. Seven stages call the student's store directly, and the last one runs a cluster on it."""

from contextlib import suppress
from typing import Any

from kubesim.labs import Lab, Run, Stage, Workload

from . import outages
from .adapter import StoreClient
from .calls import KEYS, PREFIXES, VALUES, RandomCalls, workload
from .checked import CheckedStore
from .memory import traced_value
from .model import CompactedError, ConflictError
from .outages import Scale

WEB = "/pods/web"
DB = "/pods/db"
NODE = "/nodes/node-1"
LONG_HISTORY = 1100


def with_history(run: Run, *, is_durable: bool = False) -> CheckedStore:
    """A store at revision 6, after an update and a deletion."""
    store = CheckedStore(run, is_durable=is_durable)
    for key, value in ((NODE, "Ready"), (WEB, "Pending"), (DB, "Pending"), (WEB, "Running"), (DB, None)):
        store.write(key, value)
    return store


def write_unusual_entries(store: CheckedStore) -> None:
    """Writes every key and every value that the generated calls choose from."""
    for index, key in enumerate(KEYS):
        store.write(key, VALUES[index % len(VALUES)])


async def write_long_history(run: Run, store: CheckedStore, count: int = LONG_HISTORY) -> None:
    """Writes more than a buffer of a fixed size is likely to hold."""
    for number in range(count):
        store.write(NODE, f"heartbeat {number}")
        if number % 50 == 0:
            await run.wait(0.001)  # Virtual time must advance, or this looks like an endless loop.


async def revisions(run: Run) -> None:
    """Every write gets the next revision."""
    store = with_history(run)
    for key in (NODE, WEB, DB):
        store.get(key)
    store.write(DB, None)
    store.current_revision()
    write_unusual_entries(store)
    for key in KEYS:
        store.get(key)
    empty = CheckedStore(run)
    empty.current_revision()
    empty.get(WEB)
    empty.write(WEB, None)


async def compare_and_swap(run: Run) -> None:
    """A write with a stale revision changes nothing."""
    store = with_history(run)
    for key, value, expected in (
        (WEB, "Failed", 5),
        (WEB, "Succeeded", 5),
        (WEB, "Pending", 0),
        (WEB, None, 3),
        (DB, "Running", 4),
        (DB, None, 4),
        (DB, "Pending", 0),
    ):
        with suppress(ConflictError):
            store.write(key, value, expected)
        store.get(key)
        store.current_revision()
    await write_long_history(run, store, 300)
    store.write(NODE, "NotReady", store.model.revision)


async def snapshots(run: Run) -> None:
    """A list shows the state at one revision."""
    store = with_history(run)
    for revision in (None, 6, 5, 4, 3, 1):
        store.entries("/pods/", revision)
    write_unusual_entries(store)
    for prefix in PREFIXES:
        store.entries(prefix)
        store.entries(prefix, store.model.revision - 1)
    await write_long_history(run, store)
    for revision in (2, 5, 100):
        store.entries("", revision)


async def watches(run: Run) -> None:
    """A watch receives each later write under its prefix."""
    store = with_history(run)
    watch = store.watch("/pods/")
    for key, value in ((DB, "Pending"), (NODE, "NotReady"), (WEB, None), (WEB, None)):
        store.write(key, value)
    store.cancel(watch)
    store.write(DB, "Running")
    for prefix in dict.fromkeys(PREFIXES):
        store.watch(prefix)
    write_unusual_entries(store)


async def resume(run: Run) -> None:
    """A watch from an earlier revision has no gap and no duplicate."""
    store = with_history(run)
    for after in (6, 3, 1):
        watch = store.watch("/pods/", after)
        store.write(WEB, f"restart {after}")
        store.cancel(watch)
    write_unusual_entries(store)
    for prefix in PREFIXES:
        store.cancel(store.watch(prefix, 2))
    await write_long_history(run, store)
    store.watch("", 2)


async def compaction(run: Run) -> None:
    """Compaction frees old values, and keeps the state at its revision."""
    store = with_history(run)
    store.compact(5)
    for revision in (None, 5, 4):
        with suppress(CompactedError):
            store.entries("", revision)
        with suppress(CompactedError):
            store.cancel(store.watch("/pods/", revision))
    for number, key in enumerate((NODE, NODE, DB)):
        store.write(key, traced_value(number))
    store.write(DB, None)
    store.write(NODE, "Ready")
    for revision in (8, 10, 11):
        store.compact(revision)


async def write_ahead_log(run: Run) -> None:
    """A new store recovers everything from the disk."""
    store = with_history(run, is_durable=True)
    store.restart()
    store.watch("/pods/", 3)
    store.write(WEB, None)
    store.compact(7)
    store.restart()
    store.restart()
    with suppress(CompactedError):
        store.entries("", 6)
    write_unusual_entries(store)
    store.restart()
    await write_long_history(run, store)
    store.restart()
    store.entries("", 8)


async def cluster(run: Run) -> None:
    """Two API servers, the controllers, the scheduler and a kubelet run on the store, under faults."""
    faults = (outages.CRASH, outages.DISCONNECT, outages.COMPACT, outages.CRASH_BOTH)
    await outages.run_case(run, list(map(Scale, (2, 1, 3, 2), faults, strict=True)))
    cancel_equal_watches(with_history(run))


def cancel_equal_watches(store: CheckedStore) -> None:
    """Cancels the middle, the last and the first of several watches on one prefix."""
    equal = [store.watch("/pods/", after) for after in (None, 3, None, 3)]
    for index in (1, 3, 0):
        store.cancel(equal[index])
        store.write(WEB, f"restart {index}")
        store.watch("/pods/")


def cluster_on_store(run: Run) -> dict[str, Any]:
    """The options of a cluster whose etcd is the student's store."""
    client = run.state["client"] = StoreClient(run)
    return {"nodes": 1, "apiservers": 2, "without": ["proxy"], "etcd": lambda _sim, _source: client}


CALLS = (
    RandomCalls.compare_and_swap,
    RandomCalls.list_entries,
    RandomCalls.watch,
    RandomCalls.resume,
    RandomCalls.compact,
    RandomCalls.restart,
)
# Each of these stages adds the next kind of call.
SCRIPTS = (revisions, compare_and_swap, snapshots, watches, resume, compaction, write_ahead_log)

LAB = Lab(
    cluster={"nodes": 0, "without": ["controller-manager", "scheduler", "proxy"]},
    stages=[
        *(Stage(script, workload=workload(*CALLS[:index])) for index, script in enumerate(SCRIPTS)),
        Stage(cluster, cluster=cluster_on_store, workload=Workload(outages.generate, outages.run_case, shrink_runs=4)),
    ],
)
