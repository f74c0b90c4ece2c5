"""The view model of the picture: actors, the layout, the ownership tree and the reconciles."""

from __future__ import annotations

from io import BytesIO
from pathlib import Path
from typing import Any

import pytest

from kubesim.cluster import SimCluster
from kubesim.controllers.reconcile_tracing import RECONCILE
from kubesim.history.recording import decode_lines
from kubesim.lessons.scenario import ScenarioError, load_scenario, run_scenario
from kubesim.presentation.picture.actors import component_of
from kubesim.presentation.picture.layout import announce_layout
from kubesim.presentation.picture.overview import Picture
from kubesim.presentation.picture.view_model import apply_views
from kubesim.serve.dashboard.feed import Feed
from kubesim.sim import run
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
