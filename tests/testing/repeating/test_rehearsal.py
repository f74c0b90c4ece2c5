"""The simulated runs of a repeated test: what they refuse, what they need, and how they end."""

import contextlib
import inspect

import pytest

from kubesim.api.resources import CONFIG_MAPS, LEASES, PODS, SERVICES
from kubesim.compare.real_cluster.drivers import Driver
from kubesim.compare.real_cluster.drivers.choosing import CONTAINERS
from kubesim.compare.real_cluster.errors import RealClusterError
from kubesim.kubectl import KubectlError
from kubesim.serve.checkpoint.faults import active_faults
from kubesim.testing import always, eventually
from kubesim.testing.repeating.limits import NotPortable
from kubesim.testing.repeating.needs import Needs
from kubesim.testing.repeating.real_nodes import NodeLoad, by_test_name
from kubesim.testing.repeating.rehearsal import Rehearsal, Setting
from kubesim.testing.repeating.runs import failure_of


def rehearsal(*, may_disrupt=True, loads=None, seed=1, timing=None, **options):
    driver = Driver("k3d", CONTAINERS, {"network": "k3d"})
    setting = Setting(seed, loads or {}, timing or {})
    return contextlib.closing(Rehearsal(options, driver, setting, may_disrupt=may_disrupt))


@pytest.mark.parametrize(
    ("action", "may_disrupt", "reason"),
    [
        (lambda c: c.runtimes, True, "cluster.runtimes"),
        (lambda c: c.faults.slow("node-1", "control-plane", 1), True, "cluster.faults.slow"),
        (lambda c: c.faults.crash("apiserver"), True, "cannot be injected"),
        (lambda c: c.faults.crash("scheduler"), True, "the driver k3d cannot crash scheduler"),
        (lambda c: c.faults.crash(name="node-1"), False, "--kubesim-allow-disruption"),
        (lambda c: c.kubectl("cordon node-1"), False, "--kubesim-allow-disruption"),
        (lambda c: c.kubectl("--as=bob get secrets -n kube-system"), True, "other namespaces"),
        (lambda c: c.client.list(PODS, "kube-system"), True, "the namespace kube-system"),
        (lambda c: c.kubectl("get namespaces"), True, "other namespaces"),
        (lambda c: c.kubectl("get service kubernetes"), True, "the Service kubernetes"),
        (lambda c: c.get(LEASES, "default/lock"), True, "only the Leases of nodes"),
        (lambda c: c.kubectl.run("create namespace shop"), True, "deletes a namespace"),
        (lambda c: c.kubectl("get --raw /api"), True, "--raw"),
        (lambda c: c.kubectl("get pods --kubeconfig=other"), True, "needs a kubeconfig"),
        (lambda c: c.get(PODS, "kube-system/dns"), True, "other namespaces"),
    ],
)
def test_an_action_that_a_real_run_lacks_ends_the_run_at_its_line(action, may_disrupt, reason):
    async def act(cluster):
        if inspect.isawaitable(result := action(cluster)):
            await result

    with rehearsal(may_disrupt=may_disrupt) as world:
        with pytest.raises(NotPortable):
            world.run(act(world.cluster))
        assert reason in world.refusal
        assert "test_rehearsal.py:" in world.refused_at
        with pytest.raises(NotPortable):
            world.run(world.cluster.run_for(1))


def test_only_the_objects_of_a_real_run_are_visible():
    with rehearsal() as world:
        cluster = world.cluster
        listed = world.run(cluster.client.list(CONFIG_MAPS)).items
        assert [each.key for each in (*cluster.all(CONFIG_MAPS), *listed)] == ["default/kube-root-ca.crt"] * 2
        assert not world.run(cluster.client.list(SERVICES, "default")).items
        assert not world.run(cluster.kubectl("get services,endpointslices")).objects
        assert "kubernetes" not in world.run(cluster.kubectl("get services -o name"))


def test_two_waits_for_the_same_condition_are_different_failures():
    with rehearsal() as world:
        assert world.cluster.nodes
        with pytest.raises(AssertionError) as first:
            world.run(eventually(lambda c: c.pods(), within=1))
        with pytest.raises(AssertionError) as second:
            world.run(eventually(lambda c: c.pods(), within=1))
    assert str(first.value) == str(second.value)
    assert not failure_of(first.value).is_like(failure_of(second.value))


def test_the_load_of_the_real_nodes_decides_the_placement_but_is_not_visible():
    def load(name, requests):
        return NodeLoad({"metadata": {"name": name}, "status": {"allocatable": {"cpu": "8"}}}, requests)

    loads = by_test_name([load("b", []), load("a", [{"cpu": "4"}])], ())
    for seed in range(5):
        with rehearsal(loads=loads, nodes=2, seed=seed) as world:
            world.run(world.cluster.kubectl("run web --image=nginx"))
            world.run(world.cluster.run_for(5))
            assert [pod.object["spec"]["nodeName"] for pod in world.cluster.pods()] == ["node-2"]
    assert list(world.activity.images) == ["nginx"]


def needs_of(*commands, seconds=5, **options):
    with rehearsal(**options) as world:
        for command in commands:
            world.run(world.cluster.kubectl(command))
        world.run(world.cluster.run_for(seconds))
    needs = Needs("test")
    needs.add(world)
    return needs.as_scenario().scenario.spec


def test_pods_that_fill_the_nodes_and_cron_jobs_change_the_plan():
    plain = needs_of("create deployment web --image=nginx", nodes=2).replay
    assert (plain.min_nodes, plain.free_cpu, plain.clock_period) == (2, None, 0)
    commands = ("create deployment web --image=nginx", "set resources deployment web --requests=cpu=1")
    special = needs_of(*commands, "create cronjob tick --image=busybox --schedule=@hourly").replay
    assert special.free_cpu is not None
    assert special.clock_period == 60


@pytest.mark.parametrize(
    ("commands", "options", "reason"),
    [
        ((), {"without": ["scheduler"]}, "the option without"),
        ((), {"etcd_members": 3}, "highly available"),
        ((), {"seconds": 7200}, "2.0 hours"),
        (("create deployment web --image=nginx", "set resources deploy web --requests=memory=1Ti"), {}, "more memory"),
    ],
)
def test_a_run_that_no_real_cluster_can_repeat_is_refused(commands, options, reason):
    with pytest.raises(RealClusterError, match=reason):
        needs_of(*commands, **options)


@pytest.mark.parametrize(("seconds", "ending"), [(0.001, (True, True, 1)), (5, (False, False, 0))])
def test_the_ending_says_whether_the_cluster_was_still_reacting(seconds, ending):
    with rehearsal() as world:
        world.run(world.cluster.kubectl("run web --image=nginx"))
        world.run(world.cluster.run_for(seconds))
    assert world.ending[1:4] == ending


@pytest.mark.parametrize(
    ("command", "seconds", "is_refused"),
    [("create configmap a", 0, True), ("create configmap a", 2, False), ("delete configmap b", 0, False)],
)
def test_the_ending_says_whether_a_write_has_just_been_refused(command, seconds, is_refused):
    with rehearsal() as world:
        world.run(world.cluster.kubectl("create configmap a"))
        with pytest.raises(KubectlError):
            world.run(world.cluster.kubectl(command))
        world.run(world.cluster.run_for(seconds))
    assert world.ending.is_refused == is_refused


@pytest.mark.parametrize(("seconds", "is_slow"), [(0.5, True), (30, False)])
def test_the_ending_names_the_delay_and_says_whether_the_wait_may_be_too_short(seconds, is_slow):
    with rehearsal(timing={("scheduler", "pods"): 1}) as world:
        world.run(world.cluster.kubectl("run web --image=nginx"))
        world.run(world.cluster.run_for(seconds))
    assert world.ending.delay.startswith("scheduler ")
    assert (world.ending.is_slow, world.ending.is_race) == (is_slow, not is_slow)


def test_the_placeholders_of_the_real_nodes_are_not_late():
    node = {"metadata": {"name": "a"}, "status": {"allocatable": {"cpu": "8"}}}
    loads = by_test_name([NodeLoad(node, [{"cpu": "4"}])], ())
    with rehearsal(loads=loads, nodes=1, timing={("scheduler", "pods"): 1}) as world:
        assert world.cluster.nodes
        assert not world.simulated.sim.network.latencies.is_holding


@pytest.mark.parametrize(("pods", "is_at_change"), [(0, True), (1, False)])
def test_a_condition_that_is_false_from_the_start_is_not_broken_by_a_change(pods, is_at_change):
    async def test(cluster):
        always(lambda c: c.count(PODS) == pods)
        await cluster.kubectl("run web --image=nginx")
        await cluster.run_for(1)

    with rehearsal() as world, pytest.raises(AssertionError) as caught:
        world.run(test(world.cluster))
    assert failure_of(caught.value).is_at_change == is_at_change


def test_the_name_of_a_kind_has_the_limits_of_that_kind():
    with rehearsal() as world:
        assert world.cluster.count("cm") == len(world.run(world.cluster.client.list("cm")).items) == 1
        assert CONFIG_MAPS in world.kinds
        with pytest.raises(NotPortable, match="only the Leases of nodes"):
            world.cluster.get("lease", "default/lock")


@pytest.mark.parametrize(("seconds", "only"), [(0, ""), (2, ""), (2, "pods")])
def test_a_test_may_delay_watch_events(seconds, only):
    with rehearsal(may_disrupt=False) as world:
        world.cluster.faults.late_events("scheduler", seconds, only=only)
        assert bool(active_faults(world.simulated)) == bool(seconds)
    assert ("late_events" in world.ending.delay) == bool(seconds)


@pytest.mark.parametrize(("strict_images", "missing"), [(False, []), (True, ["nginx:1.161"])])
def test_a_run_notes_the_images_that_cannot_be_pulled(strict_images, missing):
    with rehearsal(strict_images=strict_images) as world:
        world.run(world.cluster.kubectl("run web --image=nginx:1.161"))
        world.run(world.cluster.run_for(10))
    needs = Needs("test")
    needs.add(world)
    assert world.activity.missing_images == missing
    assert needs.pulled_images == {"nginx:1.161"} - set(missing)


def test_an_image_is_not_missing_if_a_later_pull_succeeds():
    with rehearsal() as world:
        cluster = world.cluster
        world.simulated.registries.down("docker.io")
        world.run(cluster.kubectl("run web --image=nginx"))
        world.run(cluster.run_for(5))
        assert world.activity.missing_images == ["nginx"]
        world.simulated.registries.up("docker.io")
        world.run(cluster.run_for(60))
        assert world.activity.missing_images == []
