"""The state that a profile's cluster restores at its next start, however the last run ended."""

import gzip
import io
import shutil
from pathlib import Path
from typing import Any

import msgspec
import pytest

from kubesim.api.conditions import condition
from kubesim.api.resources import CONFIG_MAPS, NODES, PODS
from kubesim.cluster import SimCluster
from kubesim.flags.extra_config import ExtraConfig
from kubesim.kubelet import NodeConfig
from kubesim.serve.checkpoint.restart import Restart
from kubesim.serve.checkpoint.state import Checkpoint
from kubesim.serve.control.saved_nodes import machines_of, node_overrides, save_nodes_on_change
from kubesim.serve.daemon.description import Description
from kubesim.serve.daemon.log import Log
from kubesim.serve.daemon.serve import boot
from kubesim.serve.daemon.state import State
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Profile, Settings
from kubesim.sim import Tasks
from kubesim.sim.clock import wall_now

STORED = Path(__file__).parents[2] / "golden/stored/format-1"


def state_of(profile: Profile) -> State:
    return State(profile, Log(io.StringIO()))


async def started(profile: Profile, settings: Settings, **options: Any) -> tuple[SimCluster, State]:
    """A cluster as the service makes it, in virtual time."""
    state = state_of(profile)
    cluster = SimCluster(machines_of(settings, {}), seed=state.unix_ns % 1000, epoch=wall_now())
    await state.install(cluster.etcd, survives_power_loss=False)
    restart = Restart(cluster, Description(settings, profile), Checkpoint())
    await boot(cluster, lambda _: None, cluster.start if state.is_new else restart.boot)
    return cluster, state


async def test_a_profile_of_the_first_release_is_restored_completely(profile: Profile) -> None:
    """The old state file is deleted only after this version has shut down cleanly."""
    profile.make_folder()
    shutil.copy(STORED / "profile.json", profile.settings_file)
    profile.state_file.write_bytes(gzip.decompress((STORED / "state.gz").read_bytes()))
    settings = profile.settings()
    assert (settings.speed, settings.addons, settings.history_bytes) == (2.0, ("metrics-server",), 64_000_000)
    cluster, _ = await started(profile, settings)  # And this run is killed.
    assert profile.state_file.exists()
    await cluster.stop()
    cluster, state = await started(profile, settings)
    assert cluster.get(CONFIG_MAPS, "default/settings").object["data"] == {"color": "green"}  # type: ignore[union-attr]
    assert len([pod for pod in cluster.all(PODS) if pod.namespace == "default"]) == 3
    assert [node.name for node in cluster.all(NODES)] == ["node-1", "node-2", "node-3"]
    await cluster.stop()
    await state.end(cluster)
    assert not profile.state_file.exists()
    assert profile.has_state()


async def test_a_node_without_a_machine_or_a_powered_off_node_does_not_block_the_start(profile: Profile) -> None:
    settings = Settings(nodes=("node-1", "node-2"))
    cluster, _ = await started(profile, settings)
    await cluster.client.create(NODES, {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "by-hand"}})
    await cluster.stop()
    settings = msgspec.structs.replace(settings, off=("node-2",))
    cluster, _ = await started(profile, settings)
    assert not cluster.faults.hosts["node-2"].is_on
    await cluster.run_for(60)
    ready = {node.name: condition(node.object, "Ready").get("status") for node in cluster.all(NODES)}
    assert ready == {"by-hand": "Unknown", "node-1": "True", "node-2": "Unknown"}
    await cluster.stop()


async def test_the_settings_record_every_machine_and_its_power_state() -> None:
    kept = Settings(nodes=("node-1", "node-2"))

    def keep(**changes: Any) -> None:
        nonlocal kept
        kept = msgspec.structs.replace(kept, **changes)

    async with SimCluster(2) as cluster:
        save_nodes_on_change(cluster, {}, keep)
        capacity = {"cpu": "8", "ephemeral-storage": "10Gi", "memory": "8Gi", "pods": "20"}
        large = NodeConfig(name="pool-1", capacity=capacity, labels={"a": "b"}, address="192.168.50.3")
        cluster.add_node(large)
        cluster.faults.crash("node-2")
        assert (kept.nodes, kept.off) == (("node-1", "node-2", "pool-1"), ("node-2",))
        assert kept.machines == {"pool-1": {"capacity": capacity, "labels": {"a": "b"}, "address": "192.168.50.3"}}
        assert tuple(machines_of(msgspec.json.decode(msgspec.json.encode(kept), type=Settings), {})) == cluster.nodes
        cluster.faults.restart("node-2")
        await cluster.remove_node("pool-1")
        assert (kept.nodes, kept.off, kept.machines) == (("node-1", "node-2"), (), {})


async def test_a_crash_is_reported_at_the_next_start(profile: Profile) -> None:
    cluster, state = await started(profile, Settings(nodes=()))
    assert state.found == []
    await cluster.stop()
    cluster, state = await started(profile, Settings(nodes=()))
    assert state.found[0].startswith("The last run was not stopped cleanly; ")
    await cluster.stop()
    await state.end(cluster)
    assert state_of(profile).found == []


def test_a_damaged_state_is_reported_with_its_location_and_how_to_continue(profile: Profile) -> None:
    assert state_of(profile).is_new
    (log,) = profile.etcd_folder.glob("*.wal")
    content = bytearray(log.read_bytes())
    content[14] ^= 1
    log.write_bytes(content)
    with pytest.raises(ServiceError, match=r"is damaged at byte 0 .*--discard-damaged"):
        state_of(profile)
    log.unlink()
    profile.state_file.write_bytes(b"nonsense")
    with pytest.raises(ServiceError, match="to start with an empty cluster"):
        state_of(profile)


async def test_a_partial_snapshot_of_a_killed_run_is_removed(profile: Profile) -> None:
    profile.etcd_folder.mkdir(parents=True)
    half = profile.etcd_folder / "00000000000004d2.tmp"
    half.write_bytes(b"half")
    cluster, state = await started(profile, Settings(nodes=()))
    async with Tasks("test") as tasks:
        tasks.spawn(state.keep_log_short(cluster.etcd), "log")
        await cluster.run_for(1)
    await cluster.stop()
    await state.end(cluster)
    assert not half.exists()


def test_a_stored_node_keeps_its_container_runtime() -> None:
    settings = Settings(container_runtime="docker", cpus=4)
    nodes = machines_of(settings, {})
    stored = {node.name: node_overrides(node, {}) for node in nodes}
    assert machines_of(msgspec.structs.replace(settings, machines=stored), {}) == nodes


def test_kubelet_flags_are_not_stored_with_a_node() -> None:
    node = machines_of(Settings(), {})[0]
    flags = ExtraConfig({"kubelet.node-status-update-frequency": "4s"})
    configuration = msgspec.structs.replace(node.configuration, heartbeats=flags.kubelet)
    assert node_overrides(msgspec.structs.replace(node, configuration=configuration), {node.name: node}) == {}
