"""Booting a served cluster: its initial state, and the alignment of virtual and real time."""

import io
import os
import shutil
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import timedelta
from pathlib import Path

import pytest

from kubesim.api.resources import LEASES, NODES
from kubesim.cluster import SimCluster
from kubesim.etcd.storage import Storage
from kubesim.scenario import find_scenario
from kubesim.serve.checkpoint.restart import Restart
from kubesim.serve.checkpoint.state import Checkpoint
from kubesim.serve.daemon import serve
from kubesim.serve.daemon.component_metrics import ComponentMetrics
from kubesim.serve.daemon.description import Description
from kubesim.serve.daemon.serve import Tell, boot
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Profile, Settings
from kubesim.sim.clock import UNIX_EPOCH, wall_now
from kubesim.system.processes import inherited_number


@asynccontextmanager
async def booted(cluster: SimCluster, tell: Tell = lambda _: None, *, goes_on: bool = False) -> AsyncIterator[None]:
    try:
        restart = Restart(cluster, Description(Settings(), Profile(Path())), Checkpoint())
        await boot(cluster, tell, restart.boot if goes_on else cluster.start)
        yield
    finally:
        await cluster.stop()


async def test_after_the_boot_the_cluster_has_the_date_of_the_host(monkeypatch: pytest.MonkeyPatch) -> None:
    """kubectl computes ages with the local clock, so the two clocks must agree."""
    start = wall_now()
    cluster = SimCluster(1, epoch=start - timedelta(seconds=serve.BOOT_SECONDS))
    later = start + timedelta(seconds=3)  # So long did the boot take in real time.
    monkeypatch.setattr(serve, "wall_now", lambda: later)
    async with booted(cluster):
        late_ns = cluster.sim.clock.unix_ns() - (later - UNIX_EPOCH) // timedelta(microseconds=1) * 1000
        assert 0 <= late_ns <= 1000


async def test_progress_is_reported_after_every_tenth_of_the_nodes() -> None:
    heard: list[str] = []
    cluster = SimCluster(20, epoch=wall_now())
    async with booted(cluster, lambda message: heard.append(message["progress"])):
        assert heard == [f"{count} of 20 nodes are Ready" for count in range(2, 21, 2)]


async def test_a_restored_cluster_has_new_leaders_before_it_is_served(tmp_path: Path) -> None:
    """The previous leader's Lease lasts 15 seconds. A restart waits for that in virtual time."""
    first = SimCluster(2, seed=7, epoch=wall_now())
    first.etcd.attach_storage(Storage(tmp_path))
    async with booted(first):
        revision = first.etcd.store.revision
    cluster = SimCluster(2, seed=9, epoch=wall_now())
    cluster.etcd.attach_storage(Storage(tmp_path))
    async with booted(cluster, goes_on=True):
        leases = {stored.key: stored.object["spec"] for stored in cluster.all(LEASES)}
        for name in ("kube-system/kube-controller-manager", "kube-system/kube-scheduler"):
            assert leases[name]["leaseTransitions"] == 1
        assert cluster.etcd.store.revision > revision, leases


async def test_a_new_cluster_that_is_not_ready_times_out_but_a_restored_one_is_served() -> None:
    without_kubelets = SimCluster(1, epoch=wall_now())
    without_kubelets.sim.faults.hosts["node-1"].processes.clear()
    with pytest.raises(ServiceError, match="failed to start: timed out after 120 virtual seconds"):
        await boot(without_kubelets, lambda _: None, without_kubelets.start)
    await without_kubelets.stop()
    again = SimCluster(1, epoch=wall_now())
    again.sim.faults.hosts["node-1"].processes.clear()
    async with booted(again, goes_on=True):
        assert again.all(NODES) == []


def test_the_files_of_a_lesson_omit_binary_files_and_links_to_other_directories(
    profile: Profile, tmp_path: Path
) -> None:
    folder = shutil.copytree(find_scenario("rolling-update").parent, tmp_path / "copy")
    described = Description(Settings(scenario=str(folder / "scenario.yaml")), profile)
    before = described.given_files()
    (tmp_path / "private").write_text("a: b")
    (folder / "link.yaml").symlink_to(tmp_path / "private")
    assert described.given_files() == before
    (folder / "._web.yaml").write_bytes(b"\0\xb0")
    (folder / "wide.yaml").write_bytes("a: b\r\n".encode("utf-16"))
    assert described.given_files() == {**before, "wide.yaml": "a: b\n"}


def test_scheduler_annotations_also_apply_to_a_scenario(profile: Profile) -> None:
    loaded = Description(Settings(scenario="rolling-update", scheduler_annotations=True), profile).scenario
    assert loaded is not None
    assert loaded.scenario.spec.cluster.scheduler_annotations


async def test_a_disabled_component_has_no_static_pod(tmp_path: Path) -> None:
    settings = Settings(control_plane_pods=True, without=("scheduler", "proxy"))
    node = Description(settings, Profile(tmp_path)).cluster(1).nodes[0]
    names = [pod["metadata"]["name"] for pod in node.configuration.static_pods]
    assert names == ["etcd", "kube-apiserver", "kube-controller-manager"]


def test_the_error_for_a_deleted_scheduler_configuration_names_its_option(tmp_path: Path) -> None:
    with pytest.raises(ServiceError, match="add `--scheduler-config=`"):
        Description(Settings(scheduler_config=str(tmp_path / "deleted.yaml")), Profile(tmp_path)).cluster(1)


def test_an_error_of_the_background_process_is_logged(tmp_path, monkeypatch, capsys) -> None:
    Profile(tmp_path, "a").save(Settings(extra_config={"unknown.flag": "1"}))
    monkeypatch.setattr("sys.stdin", io.StringIO("go\n"))
    report = inherited_number(os.open(os.devnull, os.O_WRONLY))
    assert serve.main([str(tmp_path), "a", str(report)]) == 2
    assert 'service_failed error="--extra-config: ' in capsys.readouterr().err


@pytest.mark.cluster(nodes=0, without=["scheduler"])
async def test_the_metrics_lack_only_a_component_that_was_left_out(cluster: SimCluster) -> None:
    assert {metric.name.partition("_")[0] for metric in ComponentMetrics(cluster).collect()} == {"workqueue"}
