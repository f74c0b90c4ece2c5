"""Flags in a profile and in the static Pod manifests of the control plane."""

from contextlib import asynccontextmanager
from functools import partial
from hashlib import sha256

import msgspec
import pytest

from kubesim.api.conditions import is_ready
from kubesim.api.resources import LEASES, PODS
from kubesim.cluster.control_plane_pods import manifests
from kubesim.etcd.balancer import current_state, load_state
from kubesim.flags.extra_config import DEFAULTS
from kubesim.kubelet import NodeConfig
from kubesim.lessons.exercise.cluster_copy import ClusterSnapshot
from kubesim.serve.checkpoint.restart import Restart, take_checkpoint
from kubesim.serve.control.saved_scenario import saved_scenario
from kubesim.serve.control.why import explain_object
from kubesim.serve.daemon.description import Description
from kubesim.serve.profiles.profile import Profile, Settings
from kubesim.sim import run
from tests.cluster.test_etcd_tools import on_node

TOLERATION = "default-unreachable-toleration-seconds"


@asynccontextmanager
async def served(home, saved=None, **settings):
    """Yields a cluster, and a function that returns the `saved` state from which another one starts."""
    described = Description(Settings(nodes=("node-1",), control_plane_pods=True, **settings), Profile(home, "test"))
    cluster = described.cluster(2 if saved else 1)
    if saved:
        load_state(cluster.etcd, saved[0])
        restart = Restart(cluster, described, saved[1])
        await restart.boot()
        await restart.finish()
    else:
        await cluster.start(prepare=described.start_system_pods)
    yield cluster, lambda: (current_state(cluster.etcd), take_checkpoint(cluster, described, suspends=False))
    await cluster.stop()


async def edit(cluster, program, script):
    output = await on_node(cluster, f"sed -i '{script}' /etc/kubernetes/manifests/{program}.yaml")
    await cluster.run_for(90)
    return output


async def add_flag(cluster, program, flag):
    return await edit(cluster, program, rf"s/^\( *\)- {program}$/&\n\1- {flag}/")


async def toleration(cluster, name):
    await cluster.kubectl.run(f"run {name} --image=nginx")
    return (await cluster.client.get(PODS, name, "default")).object["spec"]["tolerations"][1]["tolerationSeconds"]


def test_an_edited_flag_takes_effect_and_survives_a_restart(tmp_path):
    flags = {f"apiserver.{TOLERATION}": "20"}

    async def first():
        async with served(tmp_path, extra_config=flags) as (cluster, save):
            assert f"--{TOLERATION}=20" in str(cluster.get(PODS, "kube-system/kube-apiserver-node-1").object)
            assert await toleration(cluster, "a") == 20
            assert "no effect" not in await edit(cluster, "kube-apiserver", "s/seconds=20/seconds=7/")
            assert await toleration(cluster, "b") == 7
            assert f"{TOLERATION}: " in (await saved_scenario(cluster, "saved", {}, {}))["scenario.yaml"]
            return save()

    async def second(saved):
        async with served(tmp_path, saved, extra_config=flags) as (cluster, _):
            assert await toleration(cluster, "c") == 7

    run(partial(second, run(first)))


@pytest.mark.parametrize(
    ("program", "flag", "valid", "endpoint"),
    [
        ("kube-controller-manager", "node-monitor-period", "1s", "controller-manager"),
        ("kube-apiserver", TOLERATION, "5", "apiserver"),
        ("etcd", "election-timeout", "2000", "etcd-0"),
    ],
)
def test_an_invalid_flag_stops_the_component_until_it_is_corrected(tmp_path, program, flag, valid, endpoint):
    async def first():
        async with served(tmp_path) as (cluster, save):
            await add_flag(cluster, program, f"--{flag}=soon")
            assert cluster.sim.network.is_down(endpoint)
            assert "Error: invalid" in await on_node(cluster, f"cat /var/log/pods/*/{program}/*.log")
            return save()

    async def second(saved):
        async with served(tmp_path, saved) as (cluster, _):
            await cluster.run_for(60)
            assert cluster.sim.network.is_down(endpoint)
            await edit(cluster, program, f"s/=soon/={valid}/")
            await cluster.kubectl.run("create deployment web --image=nginx")
            await cluster.kubectl.run("rollout status deployment/web --timeout=200s")

    run(partial(second, run(first)))


async def test_the_scheduler_and_the_etcd_members_restart_with_an_edited_flag(tmp_path):
    async with served(tmp_path, etcd_members=3) as (cluster, _):
        await add_flag(cluster, "etcd", "--election-timeout=3000")
        assert [each.raft.config.election_tick for each in cluster.etcd.cluster.replicas.values()] == [30] * 3
        await add_flag(cluster, "kube-scheduler", "--leader-elect-lease-duration=1m")
        assert cluster.get(LEASES, "kube-system/kube-scheduler").object["spec"]["leaseDurationSeconds"] == 60


@pytest.mark.parametrize(
    ("program", "script", "error"),
    [
        ("scheduler", "s,--kubeconfig=.*,&.old,", "stat /etc/kubernetes/scheduler.conf.old: no such file or directory"),
        ("controller-manager", "s,path: .*conf$,&.old,", "invalid configuration: no configuration has been provided"),
    ],
)
async def test_a_wrong_kubeconfig_crashes_the_component_until_it_is_corrected(tmp_path, program, script, error):
    async with served(tmp_path, complete_manifests=True) as (cluster, _):
        assert "no effect" not in await edit(cluster, f"kube-{program}", script)
        assert cluster.sim.network.is_down(program)
        pod = f"-n kube-system kube-{program}-node-1"
        assert "CrashLoopBackOff" in str(await cluster.kubectl.run(f"get pod {pod}"))
        assert f'"command failed" err="{error}' in str(await cluster.kubectl.run(f"logs {pod}"))
        [problem] = (await explain_object(cluster, {"namespace": "kube-system"}))["problems"]
        assert error in problem["cause"]
        await edit(cluster, f"kube-{program}", "s,.old$,,")
        assert not cluster.sim.network.is_down(program)
        assert "1/1" in str(await cluster.kubectl.run(f"get pod {pod}"))


async def test_removing_the_kubeconfig_flag_gets_a_notice(tmp_path):
    async with served(tmp_path, complete_manifests=True) as (cluster, _):
        assert all(is_ready(pod.object) for pod in cluster.all(PODS))
        assert "no effect: --kubeconfig." in await edit(cluster, "kube-scheduler", "/--kubeconfig=/d")
        assert not cluster.sim.network.is_down("scheduler")


def test_a_stored_cluster_keeps_the_manifests_of_release_0_4_0_apart_from_the_images():
    """With other flags or probes, the commands in a journal from a browser can have other results."""
    found = manifests(NodeConfig("node-1"), DEFAULTS, is_complete=Settings().complete_manifests)
    stored = msgspec.json.encode(found).replace(b":v1.37.0", b":v1.36.2").replace(b"etcd:3.7.0-0", b"etcd:3.6.8-0")
    assert sha256(stored).hexdigest()[:16] == "f960241db448ae8d"


async def test_a_misspelt_flag_in_a_manifest_gets_a_suggestion(tmp_path):
    async with served(tmp_path) as (cluster, _):
        assert "(did you mean --leader-elect?)" in await add_flag(cluster, "kube-scheduler", "--leader-elec=false")


async def test_a_copy_of_a_cluster_keeps_its_flags(tmp_path):
    async with served(tmp_path, extra_config={f"apiserver.{TOLERATION}": "20"}) as (cluster, _):
        snapshot = ClusterSnapshot(cluster)
    copy = await snapshot.boot_with_new_pods()
    assert await toleration(copy, "a") == 20
    await copy.stop()


def test_heartbeats_are_not_overdue_after_a_restart_with_a_longer_lease(tmp_path):
    async def first():
        async with served(tmp_path) as (_, save):
            return save()

    async def second(saved):
        async with served(tmp_path, saved, extra_config={"kubelet.nodeLeaseDurationSeconds": "120"}) as (cluster, _):
            await cluster.run_for(40)
            return [each.rule.id for each in cluster.sim.decisions.by_subject.get("Node node-1", ())]

    assert "node.heartbeat.overdue" not in run(partial(second, run(first)))


@pytest.mark.parametrize(("flag", "is_changed"), [(f"apiserver.{TOLERATION}", True), ("kubelet.max-pods", False)])
def test_a_lesson_that_is_started_with_other_flags_does_not_show_its_text(tmp_path, flag, is_changed):
    settings = Settings(scenario="node-failure", extra_config={flag: "7"})
    loaded = Description(settings, Profile(tmp_path, "test")).scenario
    assert loaded.variation.is_changed_lesson == is_changed
    assert loaded.scenario.spec.has_stops != is_changed


def test_the_settings_of_an_earlier_release_have_no_flags():
    assert msgspec.json.decode(b'{"nodes": ["node-1"]}', type=Settings).extra_config == {}
