"""The view model of the picture: actors, the layout, the ownership tree and the reconciles."""

from io import BytesIO
from pathlib import Path
from typing import Any

import pytest

from kubesim.api.quota.amounts import pod_requests
from kubesim.api.resources import RESOURCES
from kubesim.api.stored import Stored
from kubesim.cluster import SimCluster
from kubesim.controllers.reconcile_tracing import RECONCILE
from kubesim.history.narration.events import What
from kubesim.history.recording import Change, decode_lines
from kubesim.presentation.picture.actors import component_of
from kubesim.presentation.picture.entries import slice_of, total_requests
from kubesim.presentation.picture.layout import announce_layout
from kubesim.presentation.picture.overview import Picture, PictureBuilder
from kubesim.presentation.picture.ownership import OwnershipTree
from kubesim.presentation.picture.pods import state_of
from kubesim.presentation.picture.view_model import apply_views
from kubesim.scenario import ScenarioError, load_scenario, run_scenario
from kubesim.serve.dashboard.feed import Feed
from kubesim.sim import run
from kubesim.sim.outages import OutageChange
from kubesim.web import data_of

SCENARIO = """
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: rollback}
spec:
  title: A rollback
  until: 30s
  cluster: {nodes: 1}
  unfold: [scheduler]
  steps:
    - {at: 0s, hide: [etcd], kubectl: create deployment web --image=nginx:1.26}
    - {at: 10s, open: controller-manager, kubectl: set image deployment/web nginx=nginx:1.27}
    - {at: 20s, hide: [], kubectl: rollout undo deployment/web}
"""


def rows_until(data: dict[str, Any], seconds: float) -> list[dict[str, Any]]:
    rows = (row for row in data["changes"] + data["lines"] + data["details"] if "turn" in row)
    return sorted((row for row in rows if row.get("t", row.get("seconds", 0)) <= seconds), key=lambda row: row["turn"])


def views_at(data: dict[str, Any], seconds: float) -> dict[str, Any]:
    views = {name: dict(entries) for name, entries in data["views"].items()}
    for row in rows_until(data, seconds):
        apply_views(views, row.get("views", {}))
    return views


@pytest.fixture(scope="module")
def data(tmp_path_factory: pytest.TempPathFactory) -> dict[str, Any]:
    path = tmp_path_factory.mktemp("rollback") / "scenario.yaml"
    path.write_text(SCENARIO)
    recording = BytesIO()
    run(lambda: run_scenario(load_scenario(path), lambda _: None, trace_to=recording))
    return data_of(decode_lines(recording.getvalue().splitlines()))


@pytest.mark.parametrize(
    ("actor", "component"),
    [
        ("kubelet/node-2", "node/node-2"),
        ("generic-garbage-collector", "controller-manager"),
        ("node-controller", "controller-manager"),
        ("kube-scheduler", "scheduler"),
        ("apiserver-1", "apiserver"),
        ("kubectl", "clients"),
        ("website-controller", "clients"),
        ("scheduler-of-mine", "clients"),
        ("fault", ""),
    ],
)
def test_each_actor_has_its_component(actor: str, component: str) -> None:
    """A user's controller is not shown in the controller manager, whatever its name is."""
    assert component_of(actor) == component


def test_the_layout_lasts_until_a_step_changes_it(data: dict[str, Any]) -> None:
    assert [views_at(data, seconds)["layout"] for seconds in (5, 15, 25)] == [
        {"open": "scheduler"},
        {"open": "controller-manager"},
        {"open": "controller-manager"},
    ]


def test_an_unknown_component_is_refused(tmp_path: Path) -> None:
    path = tmp_path / "scenario.yaml"
    path.write_text(SCENARIO.replace("open: controller-manager", "open: kubelet"))
    with pytest.raises(ScenarioError, match="controller-manager, scheduler, apiserver, etcd, node/NAME or none"):
        load_scenario(path)


def test_a_rollback_gives_the_old_template_a_new_revision(data: dict[str, Any]) -> None:
    pictures = [Picture(data["shown"], rows_until(data, seconds)) for seconds in (9, 19, 30)]
    pods = [(pod.image, pod.revision, pod.colour) for picture in pictures for pod in picture.pods.values()]
    assert pods == [("nginx:1.26", 1, 1), ("nginx:1.27", 2, 2), ("nginx:1.26", 3, 1)]
    owners = [each for each in views_at(data, 30)["controller-manager"].values() if each.get("revision")]
    assert sorted((each["revision"], each["counts"]) for each in owners) == [
        (2, "0 desired, 0 actual, 0 ready"),
        (3, "1 desired, 1 actual, 1 ready"),
    ]


def assert_reconcile_between_cause_and_effect(data: dict[str, Any]) -> dict[str, Any]:
    """Returns the data of the first reconcile that creates a Pod."""
    steps = ((row, step) for row in data["details"] for step in row.get("steps", ()))
    row, step = next(each for each in steps if (each[1].get("data") or {}).get("rule") == "replicaset.scale-up")
    cause = next(change for change in data["changes"] if change["kind"] == "ReplicaSet" and not change.get("initial"))
    effect = next(change for change in data["changes"] if change.get("decided") == step["decision"])
    assert cause["turn"] < row["turn"] < effect["turn"]
    assert (effect["component"], effect["request"]) == ("controller-manager", "POST pods")
    found: dict[str, Any] = step["data"]
    assert found["trigger"] == f"ReplicaSet {cause['name']} was created"
    return found


def test_a_recorded_reconcile_has_its_caches_and_queues(data: dict[str, Any]) -> None:
    reconcile = assert_reconcile_between_cause_and_effect(data)
    revision = next(change["rev"] for change in data["changes"] if change["kind"] == "ReplicaSet")
    assert ("ReplicaSet", revision, 0) in reconcile["caches"]
    assert ("replicaset", reconcile["object"].partition(" ")[2], "processing") in reconcile["queues"]


@pytest.mark.parametrize("is_watched", [True, False])
async def test_caches_and_queues_are_traced_only_for_a_viewer(cluster: SimCluster, is_watched: bool) -> None:
    announce_layout(cluster.sim.trace, {"open": "etcd"})
    feed = Feed(cluster, lambda: None) if is_watched else None
    await cluster.kubectl.run("create deployment web --image=nginx")
    await cluster.run_for(10)
    feed = feed or Feed(cluster, lambda: None)
    await feed.remember()
    data = feed.everything()
    assert ("queues" in assert_reconcile_between_cause_and_effect(data)) == is_watched
    assert views_at(data, 1e9)["layout"] == {"open": "etcd"}
    feed.stop()
    assert RECONCILE not in cluster.sim.trace.details


def added(kind: str, name: str, metadata: dict[str, Any] | None = None, **fields: Any) -> Change:
    resource = next(each for each in RESOURCES if each.kind == kind)
    identity = {"name": name} if kind == "Node" else {"name": name, "namespace": "default"}
    return Change(0, "ADDED", resource, None, Stored(1, {"metadata": identity | (metadata or {}), **fields}))


READY = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
POD = added("Pod", "a", spec={"nodeName": "n"}, status=READY)
NODE = added("Node", "n", status=READY)
OWNED = {"ownerReferences": [{"kind": "Deployment", "name": "web", "controller": True}]}
FINALIZED = {"deletionTimestamp": "2026-01-01T00:00:00Z", "finalizers": ["a.io/b"]}
COMPLETED = added("Pod", "b", spec={"nodeName": "n"}, status={"phase": "Succeeded"})
OF_DAEMON_SET = {"ownerReferences": [{"kind": "DaemonSet", "name": "agent", "controller": True}]}
AGENT = added("Pod", "agent", OF_DAEMON_SET, spec={"nodeName": "n"}, status=READY)
DRAINED = added("Pod", "a", FINALIZED, spec={"nodeName": "n"})
EVICTION = {"type": What.EVICTION_DUE, "style": "", "nodes": ["n"], "due": 300}


@pytest.mark.parametrize(
    ("history", "words"),
    [
        ([NODE], "The cluster has no workloads."),
        ([added("Deployment", "web", spec={"replicas": 0})], "Nothing has changed"),
        ([added("ReplicationController", "web", spec={"replicas": 3})], "0 of 3 Pods ready."),
        ([POD], "nothing to reconcile"),
        ([POD, AGENT], "1 more ready Pod than desired"),
        ([POD, added("ReplicaSet", "web-2", OWNED)], "ReplicaSet web-2 reports 0 of 1 Pod ready."),
        ([POD, added("Pod", "b", FINALIZED)], "finalizer"),
        ([NODE, POD, OutageChange(states={"n": "stopping"})], "n is shutting down."),
        ([NODE, POD, OutageChange(states={"n": "stopped"})], "until the node controller notices"),
        ([NODE, POD, COMPLETED, EVICTION], "its Pods are evicted."),
        ([NODE, POD, AGENT, EVICTION, DRAINED], "Nothing has changed"),
    ],
)
def test_the_headline_is_true_of_the_cluster(history: list[Any], words: str) -> None:
    builder = PictureBuilder()
    handlers: dict[type, Any] = {Change: builder.change, OutageChange: builder.outages, dict: builder.line}
    headline = Picture({}, [handlers[type(each)](each) for each in history]).whole.headline
    assert words in f"{headline.what} {headline.why}"


@pytest.mark.parametrize(
    ("phase", "state", "of_init", "of_others", "expected"),
    [
        ("Pending", "waiting", [], ["ContainerCreating"], ("starting", "Pending")),
        ("Pending", "waiting", [], ["InvalidImageName"], ("stopped", "InvalidImageName")),
        ("Pending", "waiting", [], ["ContainerCreating", "ErrImagePull"], ("stopped", "ErrImagePull")),
        ("Pending", "waiting", ["ErrImagePull"], ["PodInitializing"], ("stopped", "ErrImagePull")),
        ("Pending", "terminated", ["Completed"], [], ("starting", "Pending")),
        ("Pending", "terminated", ["Error"], [], ("stopped", "Error")),
        ("Failed", "terminated", ["Error"], ["OOMKilled"], ("stopped", "OOMKilled")),
    ],
)
def test_a_pod_shows_the_container_that_has_failed(
    phase: str, state: str, of_init: list[str], of_others: list[str], expected: tuple[str, str]
) -> None:
    inits, others = ([{"state": {state: {"reason": each}}} for each in reasons] for reasons in (of_init, of_others))
    status = {"phase": phase, "initContainerStatuses": inits, "containerStatuses": others}
    assert state_of({"metadata": {}, "status": status}) == expected


def test_the_requests_of_a_pod_are_those_that_a_quota_counts() -> None:
    small, large = ({"resources": {"requests": {"cpu": cpu}}} for cpu in ("1", "4"))
    sidecar = small | {"restartPolicy": "Always"}
    for fields in (
        {"initContainers": [large, sidecar]},
        {"initContainers": [sidecar, large]},
        {"overhead": {"cpu": 1}},
    ):
        spec = {"containers": [small], **fields}
        assert total_requests(spec, "cpu") * 10**6 == pod_requests({"spec": spec})["cpu"].nano


def test_an_endpoint_counts_without_a_pod_and_without_conditions() -> None:
    endpoints = [{"addresses": ["10.0.0.1"]}, {"addresses": ["10.0.0.2"], "conditions": {"ready": False}}]
    assert slice_of({"metadata": {}, "endpoints": endpoints}).pods == ["10.0.0.1"]


def test_a_job_without_completions_has_no_desired_count() -> None:
    tree = OwnershipTree()
    tree.update_workload("Job a/b", {"metadata": {}, "spec": {"parallelism": 3}, "status": {"succeeded": 3}})
    entry = tree.entry("Job a/b")
    assert entry is not None
    assert entry.counts == "3 succeeded, 0 active"


def test_the_overview_lists_the_workloads_of_an_operator() -> None:
    of_operator = {"ownerReferences": [{"kind": "Website", "name": "web", "controller": True}]}
    changes = (added("Deployment", "web", of_operator), added("ReplicaSet", "web-1", OWNED))
    assert list(Picture({}, map(PictureBuilder().change, changes)).workloads) == ["Deployment default/web"]
