"""The history of a long-running cluster is compacted."""

import asyncio
import tracemalloc
from pathlib import Path

import pytest

from kubesim.api.errors import ExpiredError
from kubesim.api.resources import CONFIG_MAPS, LEASES, NODES, REPLICA_SETS
from kubesim.cluster import SimCluster
from kubesim.etcd import storage
from kubesim.etcd.cluster import DISARMED
from kubesim.history.narration.narrator import narrate_moments
from kubesim.history.stored_past import StoredHistory
from kubesim.serve.daemon.component import DECISIONS_MAX, limit_decisions
from kubesim.serve.daemon.history_limit import REVISION_BYTES, History, enforce_history_limit, parse_size
from kubesim.sim import Simulation, Tasks, subject_name
from tests.decided import decided

LIMIT = 2_000_000  # Five minutes with all heartbeats, and some hours without.


async def test_history_beyond_the_limit_is_compacted(cluster: SimCluster) -> None:
    cluster.sim.loop.skips_idle_time = False
    began = cluster.etcd.store.revision
    async with Tasks("test") as tasks:
        tasks.spawn(enforce_history_limit(cluster, LIMIT), "history")
        await cluster.run_for(600)
        assert len(await names_at(cluster, began)) == 3  # Within the limit.
        await cluster.run_for(5 * 3600)
    store = cluster.etcd.store
    history = History(cluster)
    history.look()
    assert history.size_bytes <= LIMIT
    with pytest.raises(ExpiredError):
        await names_at(cluster, began)
    assert len(await names_at(cluster, store.revision)) == 3
    assert min(cluster.sim.trace.origins) >= store.compacted_revision
    assert min(cluster.observer.seen) >= store.compacted_revision


async def test_only_the_times_of_old_heartbeats_are_kept(cluster: SimCluster) -> None:
    cluster.sim.loop.skips_idle_time = False
    async with Tasks("test") as tasks:
        tasks.spawn(enforce_history_limit(cluster, 256_000_000), "history")
        await cluster.run_for(100)
        began = cluster.etcd.store.revision
        await cluster.kubectl.run("create configmap note --from-literal=a=b")
        await cluster.run_for(100)
        cluster.faults.crash("node-2")
        await cluster.run_for(100)
        cluster.faults.restart("node-2")
        await cluster.run_for(600)
    leases = list(cluster.etcd.store.history(b"/registry/leases/", b"/registry/leases0", began))
    assert len(leases) < 700  # Of six minutes; it were 1,300.
    assert [len(runs) for _, runs in sorted(cluster.sim.trace.heartbeats.items())] == [1, 2, 1]
    assert len((await cluster.at(began, LEASES, "kube-node-lease")).items) == 3  # The next that are known.
    missed, resumed = (line for line in narrate_moments(StoredHistory(cluster)) if line.type.startswith("heartbeat"))
    assert 200 < missed.seconds - 12 < 211
    assert 95 < resumed.seconds - (missed.seconds - 12) < 115


async def test_the_history_size_includes_values_and_the_overhead_per_revision(cluster: SimCluster) -> None:
    history = History(cluster)
    history.look()
    before = cluster.etcd.store.revision
    await cluster.run_for(60)
    history.look()
    revisions = cluster.etcd.store.revision - before
    await history.forget_down_to(0)  # The newest step stays.
    assert cluster.etcd.store.compacted_revision == before
    assert history.size_bytes > revisions * REVISION_BYTES > 0


async def test_compaction_keeps_only_the_latest_decisions_about_existing_objects(cluster: SimCluster) -> None:
    history = History(cluster)
    for name in ("kept", "deleted"):
        await cluster.kubectl.run(f"create deployment {name} --image=nginx")
    await cluster.run_for(30)
    deleted, kept = cluster.all(REPLICA_SETS)
    await cluster.kubectl.run("delete deployment deleted")
    decided(cluster.sim, kept, "replicaset.scale-up")
    for _ in range(2):
        await cluster.run_for(60)
        history.look()
    await history.forget_down_to(0)
    remaining = cluster.sim.decisions.by_subject
    assert subject_name(deleted) not in remaining
    assert [each.rule.id for each in remaining[subject_name(kept)] if each.rule.topic == "replicaset"] == [
        "replicaset.in-sync"
    ]


@pytest.mark.parametrize(
    ("text", "size"), [("256MB", 256_000_000), ("1Gi", 2**30), ("1.5kB", 1500), ("1000000", 1_000_000)]
)
def test_sizes_accept_decimal_and_binary_units(text: str, size: int) -> None:
    assert parse_size(text) == size


@pytest.mark.parametrize("text", ["", "much", "-1MB", "10 apples"])
def test_an_invalid_size_is_rejected(text: str) -> None:
    with pytest.raises(ValueError, match="^" + text.strip()):
        parse_size(text)


async def names_at(cluster: SimCluster, revision: int) -> list[str]:
    return [stored.key for stored in (await cluster.at(revision, NODES)).items]


@pytest.mark.parametrize("members", [1, 3])
async def test_the_limits_are_enforced_while_time_is_paused(
    members: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Timers do not fire in a paused cluster, so writes have to trigger the check."""
    limit = 10_000_000
    monkeypatch.setattr(storage, "LOG_BYTES_MAX", 1_000_000)
    cluster, disk = SimCluster(1, etcd_members=members), storage.Storage(tmp_path)
    cluster.etcd.attach_storage(disk)
    async with cluster, Tasks("test") as tasks:
        tasks.spawn(enforce_history_limit(cluster, limit), "history")
        tasks.spawn(disk.snapshot_when_log_is_large(cluster.etcd.save, pytest.fail), "log")
        await cluster.client.create(CONFIG_MAPS, {"metadata": {"name": "big", "namespace": "default"}})
        began = cluster.sim.clock.now_ns()
        tracemalloc.start()
        for number in range(400):  # 40 MB.
            await cluster.client.merge_patch(CONFIG_MAPS, "big", {"data": {"a": f"{number:100000}"}}, "default")
        _, peak = tracemalloc.get_traced_memory()
        tracemalloc.stop()
        assert cluster.sim.clock.now_ns() == began
    await cluster.etcd.end()
    assert peak < limit
    assert sum(file.stat().st_size for file in tmp_path.iterdir()) < 3_000_000  # noqa: ASYNC240


async def test_compaction_keeps_faults_and_the_scheduling_attempts_of_existing_pods(cluster: SimCluster) -> None:
    for command in ("run stays --image=nginx", "run goes --image=nginx", "delete pod goes"):
        await cluster.kubectl.run(command)
        await cluster.run_for(40)
    cluster.faults.restart("scheduler")
    history = History(cluster)
    for _ in range(2):
        await cluster.run_for(60)
        history.look()
    await history.forget_down_to(0)
    left = [(record.event, record.fields.get("pod")) for record in cluster.sim.trace.records]
    assert left == [("scheduling_attempt", "default/stays"), ("fault", None)]


@pytest.mark.cluster(nodes=0, etcd_members=3)
async def test_revisions_from_before_an_etcd_restore_do_not_compact_the_new_history(cluster: SimCluster) -> None:
    history = History(cluster)
    members = cluster.etcd.cluster
    snapshot = members.take_snapshot()
    await cluster.run_for(20)
    history.look()
    await members.restore(snapshot)
    await cluster.run_for(60)
    history.look()
    await history.forget_down_to(0)
    assert cluster.etcd.store.compacted_revision <= snapshot.revision


async def test_a_standalone_component_discards_its_old_decisions(sim: Simulation) -> None:
    limit_decisions(sim)
    for number in range(DECISIONS_MAX):
        await asyncio.sleep(1)
        sim.decisions.record("test", f"Member {number}", DISARMED())
    assert len(sim.decisions.by_subject) == 1
