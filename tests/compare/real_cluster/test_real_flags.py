"""The flags of a real cluster, and the command that creates a cluster with those of a scenario."""

from types import SimpleNamespace

import pytest

from kubesim.api.errors import ForbiddenError
from kubesim.compare.real_cluster.new_cluster import NewCluster
from kubesim.compare.real_cluster.real_flags import KUBELET_FIELDS, fit_flags, flags_of_pod, read_flags
from kubesim.flags.table import FLAGS, METRIC_RESOLUTION

GRACE = "controller-manager.node-monitor-grace-period"
LEASE = "kubelet.nodeLeaseDurationSeconds"
ONE_NODE = NewCluster("minikube", 1)
THREE_NODES = NewCluster("three", 3)


def manager(*options: str) -> list[tuple[str, str]]:
    container = {"command": ["kube-controller-manager", "--leader-elect=false", *options]}
    pod = {"metadata": {"labels": {"component": "kube-controller-manager"}}, "spec": {"containers": [container]}}
    return list(flags_of_pod(pod).items())


def test_the_command_has_the_missing_flag_and_keeps_the_others_of_the_scenario() -> None:
    wanted = {GRACE: "20s", "controller-manager.node-monitor-period": "2s"}
    profile = NewCluster("three", 3, flags=wanted).profile
    assert fit_flags(wanted, manager("--node-monitor-period=2s"), THREE_NODES).lacks == [
        f"needs {GRACE}=20s (the cluster has 50s); create a cluster with `minikube start -p {profile} --nodes=3 "
        f"--extra-config={GRACE}=20s --extra-config=controller-manager.node-monitor-period=2s`, "
        f"and use `--context {profile}`"
    ]


@pytest.mark.parametrize("option", ["--node-monitor-grace-period=2m0s", "--node-monitor-grace-period 120s"])
def test_flags_are_compared_by_value(option: str) -> None:
    assert fit_flags({GRACE: "2m"}, manager(*option.split()), ONE_NODE) == ([], [])


@pytest.mark.parametrize("defaults", [{}, {GRACE: "50s"}])
def test_a_changed_flag_of_the_cluster_is_refused_only_if_the_scenario_changes_it(defaults: dict[str, str]) -> None:
    real = manager("--node-monitor-grace-period=20s")
    assert f"--extra-config={GRACE}=40s" in fit_flags({GRACE: "40s"}, real, ONE_NODE).lacks[0]
    lacks, (warning,) = fit_flags(defaults, real, ONE_NODE)
    assert not lacks
    assert f"--extra-config={GRACE}=50s" in warning


def test_leader_election_counts_only_if_the_scenario_sets_it() -> None:
    assert fit_flags({}, manager(), ONE_NODE) == ([], [])
    assert fit_flags({"controller-manager.leader-elect": "true"}, manager(), ONE_NODE).lacks


def test_a_flag_that_cannot_be_read_is_a_warning_unless_it_has_its_default() -> None:
    assert fit_flags({GRACE: "50s"}, [], ONE_NODE) == ([], [])
    lacks, (warning,) = fit_flags({GRACE: "20s"}, [], ONE_NODE)
    assert not lacks
    assert "could not be checked" in warning


def test_the_flag_of_an_addon_is_neither_checked_nor_advised() -> None:
    """`scenarios save` stores it for a cluster of `minikube-env`, and minikube would reject it."""
    assert fit_flags({METRIC_RESOLUTION: "60s"}, manager(), ONE_NODE) == ([], [])
    with_addon = fit_flags({METRIC_RESOLUTION: "60s", GRACE: "20s"}, manager(), ONE_NODE)
    assert with_addon == fit_flags({GRACE: "20s"}, manager(), ONE_NODE)


def test_every_flag_of_the_kubelet_has_a_field() -> None:
    assert set(KUBELET_FIELDS) == {key for key, flag in FLAGS.items() if flag.component == "kubelet"}


async def test_every_readable_kubelet_must_have_a_setting(cluster) -> None:
    async def read(path: str) -> bytes:
        if "/c/" in path:
            raise ForbiddenError("nodes/proxy")
        return b'{"kubeletconfig": {"nodeLeaseDurationSeconds": %d}}' % (40 if "/a/" in path else 20)

    real = await read_flags(cluster.client, SimpleNamespace(read=read, patience=1), "abc")
    (lack,) = fit_flags({LEASE: "20"}, real, THREE_NODES).lacks
    assert " --nodes=3`, set `nodeLeaseDurationSeconds: 20` in each node's" in lack
