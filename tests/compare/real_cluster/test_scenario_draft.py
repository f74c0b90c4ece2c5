"""Drafting a scenario from a recording of what a user did."""

from pathlib import Path
from typing import Any

import yaml

from kubesim.api.manifest import short_manifest_of
from kubesim.api.resources import NAMESPACES, PERSISTENT_VOLUME_CLAIMS, PODS, Resource
from kubesim.api.stored import Stored
from kubesim.compare.real_cluster.scenario_draft import draft, is_root
from kubesim.history.recording import Change
from kubesim.history.scenario_writer import ScenarioWriter, UserAction, image_changes, node_commands, only_replicas
from kubesim.history.where import Where
from kubesim.scenario import load_scenario
from tests.rows import assert_for_each

OWNER = {"kind": "ReplicaSet", "name": "web-1", "uid": "u", "apiVersion": "apps/v1", "controller": True}


def deployment(replicas: int = 2, image: str = "nginx:1", **metadata: Any) -> dict[str, Any]:
    container = {"name": "web", "image": image, "resources": {}, "terminationMessagePolicy": "File"}
    return {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {
            "name": "web",
            "namespace": "shop",
            "uid": "x",
            "resourceVersion": "5",
            "generation": 3,
            **metadata,
        },
        "spec": {
            "replicas": replicas,
            "selector": {"matchLabels": {"app": "web"}},
            "template": {
                "metadata": {"labels": {"app": "web"}, "creationTimestamp": None},
                "spec": {"containers": [container], "restartPolicy": "Always", "schedulerName": "default-scheduler"},
            },
        },
        "status": {"readyReplicas": replicas},
    }


def pod(name: str = "pod", **metadata: Any) -> dict[str, Any]:
    token = {"name": "kube-api-access-abc", "projected": {}}
    container = {"name": "c", "image": "busybox", "volumeMounts": [{"name": "kube-api-access-abc", "mountPath": "/x"}]}
    spec = {
        "containers": [container],
        "volumes": [token],
        "nodeName": "node-1",
        "serviceAccountName": "default",
        "tolerations": [
            {
                "key": "node.kubernetes.io/not-ready",
                "operator": "Exists",
                "effect": "NoExecute",
                "tolerationSeconds": 300,
            }
        ],
    }
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, **metadata}, "spec": spec}


def node(name: str, ready: str = "True", *, cordoned: bool = False) -> dict[str, Any]:
    return {
        "apiVersion": "v1",
        "kind": "Node",
        "metadata": {"name": name},
        "spec": {"unschedulable": True} if cordoned else {},
        "status": {
            "conditions": [{"type": "Ready", "status": ready}],
            "allocatable": {"cpu": "4", "memory": "8Gi", "pods": "20", "hugepages-2Mi": "0"},
        },
    }


def line(time: float, obj: dict[str, Any], verb: str = "MODIFIED", **more: Any) -> dict[str, Any]:
    return {"t": time, "verb": verb, "kind": obj["kind"], "namespace": "", "name": obj["metadata"]["name"],
            "object": obj, **more}  # fmt: skip


def test_a_drafted_manifest_omits_fields_set_by_the_server() -> None:
    assert short_manifest_of(deployment()) == {
        "apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"},
        "spec": {"replicas": 2, "selector": {"matchLabels": {"app": "web"}},
                 "template": {"metadata": {"labels": {"app": "web"}},
                              "spec": {"containers": [{"name": "web", "image": "nginx:1"}]}}},
    }  # fmt: skip
    assert short_manifest_of(pod())["spec"] == {"containers": [{"name": "c", "image": "busybox"}]}


def test_objects_managed_by_controllers_are_not_user_actions() -> None:
    assert is_root(pod())
    assert not is_root(pod(ownerReferences=[OWNER]))
    assert not is_root({"kind": "ConfigMap", "metadata": {"name": "kube-root-ca.crt"}})
    assert not is_root({"kind": "EndpointSlice", "metadata": {"name": "web"}})


def test_a_small_change_becomes_scale_or_set_image_instead_of_a_manifest() -> None:
    before = short_manifest_of(deployment())
    assert only_replicas(before, short_manifest_of(deployment(replicas=5)))
    assert not only_replicas(before, short_manifest_of(deployment(replicas=5, image="nginx:2")))
    assert image_changes(before, short_manifest_of(deployment(image="nginx:2"))) == "web=nginx:2"
    assert image_changes(before, short_manifest_of(deployment(replicas=5, image="nginx:2"))) == ""


def story() -> list[dict[str, Any]]:
    return [
        {"t": 0, "meta": {"scenario": {"name": "shop"}}},
        line(0, node("node-1"), "ADDED", initial=True),
        line(0, deployment(), "ADDED", initial=True),
        line(0, pod("web-1-x", ownerReferences=[OWNER]), "ADDED", initial=True),
        line(10, deployment(replicas=4)),
        line(11, {**deployment(replicas=4), "status": {"readyReplicas": 4}}),
        line(20, deployment(replicas=4, image="nginx:2")),
        line(30, pod(), "ADDED"),
        line(31, node("node-1", cordoned=True)),
        {"t": 90, "lease_last": {"node": "node-1", "renewed_t": 41.0}},
        line(90, node("node-1", "Unknown", cordoned=True)),
        line(120, node("node-1", cordoned=True)),
        line(130, pod(deletionTimestamp="2026-01-01T00:00:00Z")),
        line(131, pod(deletionTimestamp="2026-01-01T00:00:00Z"), "DELETED"),
        {"t": 140, "end": True},
    ]


def test_a_recording_becomes_steps() -> None:
    """Existing objects are applied first and get one minute to start. Later actions keep their intervals."""
    drafted = draft("shop", story())
    spec = drafted.scenario["spec"]
    assert spec["steps"] == [
        {"at": "0s", "kubectl": "apply -f manifests/initial.yaml"},
        {"at": "70s", "kubectl": "scale deployment/web --replicas=4"},
        {"at": "80s", "kubectl": "set image deployment/web web=nginx:2"},
        {"at": "90s", "kubectl": ["apply -f manifests/01-pod-pod.yaml", "cordon node-1"]},
        {"at": "101s", "fault": {"crash": "node-1"}},
        {"at": "180s", "fault": {"restart": "node-1"}},
        {"at": "190s", "kubectl": "delete pod/pod"},
    ]
    assert spec["cluster"] == {"nodes": [{"name": "node-1", "cpu": "4", "memory": "8Gi", "pods": 20}]}
    assert spec["expect"][0]["eventually"] == {"get": "deployment/web", "where": {"status.readyReplicas": 4}}
    marks = [(entry["t"], entry["n"]) for entry in drafted.lines if "step" in entry]
    assert marks == [(0.0, 0), (10, 1), (20, 2), (30, 3), (41.0, 4), (120, 5), (130, 6)]
    assert [entry["t"] for entry in drafted.lines] == sorted(entry["t"] for entry in drafted.lines)


def test_a_draft_is_a_valid_scenario(tmp_path: Path) -> None:
    path = draft("shop", story()).write(tmp_path / "shop")
    loaded = load_scenario(path)
    assert loaded.scenario.metadata.name == "shop"
    assert yaml.safe_load((path.parent / "manifests" / "initial.yaml").read_text())["spec"]["replicas"] == 2


def test_an_empty_namespace_can_be_drafted(tmp_path: Path) -> None:
    loaded = load_scenario(draft("quiet", [{"t": 0, "meta": {}}, {"t": 5, "end": True}]).write(tmp_path / "quiet"))
    assert [step.say for step in loaded.scenario.spec.steps] == ["The recording contains no objects and no actions."]


def test_scaling_by_an_hpa_does_not_become_a_step() -> None:
    scaler = {
        "apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {"name": "web"},
        "spec": {"scaleTargetRef": {"kind": "Deployment", "name": "web"}},
    }  # fmt: skip
    lines = [story()[0], line(0, deployment(), "ADDED", initial=True), line(0, scaler, "ADDED", initial=True)]
    steps = draft("shop", [*lines, line(10, deployment(replicas=7)), {"t": 20, "end": True}]).scenario["spec"]["steps"]
    assert [step["at"] for step in steps] == ["0s"]


def short_spec(api_version: str, kind: str, spec: Any) -> Any:
    return short_manifest_of({"apiVersion": api_version, "kind": kind, "metadata": {"name": "a"}, "spec": spec})["spec"]


def test_a_manifest_keeps_values_that_are_not_defaults() -> None:
    toleration = {"key": "node.kubernetes.io/unreachable", "operator": "Exists", "effect": "NoExecute"}
    template = {"metadata": {"labels": {"a": "b"}}, "spec": {"restartPolicy": "Never"}}
    rows = [
        ("v1", "Pod", {"tolerations": [toleration | {"tolerationSeconds": 10}]}),
        ("v1", "Pod", {"resourceClaims": [{"name": "gpu", "resourceClaimName": "gpu"}]}),
        ("v1", "Service", {"sessionAffinity": "ClientIP", "internalTrafficPolicy": "Local"}),
        ("apps/v1", "Deployment", {"template": {"spec": {"nodeName": "node-1"}}}),
        ("batch/v1", "Job", {"manualSelector": True, "selector": {"matchLabels": {"a": "b"}}, "template": template}),
        ("example.com/v1", "Website", {"template": "blog"}),
        ("example.com/v1", "Job", {"selector": "a"}),
    ]

    def check(row: tuple[str, str, Any]) -> None:
        assert short_spec(*row) == row[2]

    assert_for_each(rows, check)
    assert short_spec("v1", "Pod", {"tolerations": [toleration | {"tolerationSeconds": 300}]}) == {}


def applied_specs(resource: Resource, *specs: Any) -> list[Any]:
    """The specs in the manifests for the creation and the updates of one object."""
    writer = ScenarioWriter()
    old = None
    for spec in specs:
        obj = {"apiVersion": resource.api_version, "kind": resource.kind, "metadata": {"name": "a"}, "spec": spec}
        writer.change(0, Change(0, "MODIFIED" if old else "ADDED", resource, old, Stored(1, obj)))
        old = Stored(1, obj)
    return [deed.applied and deed.applied["spec"] for deed in writer.deeds]


def test_a_manifest_keeps_the_node_or_volume_only_if_the_object_was_created_with_it() -> None:
    placed = {"nodeName": "node-2"}
    update = {"activeDeadlineSeconds": 5}
    assert applied_specs(PODS, placed, placed | update) == [placed, placed | update]
    assert applied_specs(PODS, {}, placed | update) == [{}, update]
    assert applied_specs(PERSISTENT_VOLUME_CLAIMS, {"volumeName": "data"}) == [{"volumeName": "data"}]


def test_a_change_to_a_custom_resource_is_applied_as_a_manifest() -> None:
    specs = [{"replicas": 1}, {"replicas": 2}, {"template": "blog"}]
    assert applied_specs(Resource("example.com", "v1", "Website", "websites"), *specs) == specs


def test_a_workload_without_ready_pods_meets_its_own_expectation() -> None:
    for kind, status in (("Deployment", {}), ("DaemonSet", {"numberReady": 0})):
        obj = {"kind": kind, "metadata": {"name": "a"}, "status": status}
        assert Where(ScenarioWriter().expectation(Stored(1, obj))["eventually"]["where"]).holds(obj, {})


def test_the_out_of_service_taint_is_a_user_action() -> None:
    taints = [{"key": f"node.kubernetes.io/{key}", "effect": "NoExecute"} for key in ("unreachable", "out-of-service")]
    commands = node_commands("a", node("a"), node("a") | {"spec": {"taints": taints}})
    assert commands == ["taint nodes a node.kubernetes.io/out-of-service=:NoExecute --overwrite"]


def test_an_initial_namespace_is_applied_before_its_objects() -> None:
    writer = ScenarioWriter()
    namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop"}}
    for resource, obj in ((PODS, pod(namespace="shop")), (NAMESPACES, namespace)):
        writer.change(0, Change(0, "ADDED", resource, None, Stored(1, obj), initial=True))
    list(writer.steps(1, "first", lambda *_: ""))
    assert [obj["kind"] for obj in writer.manifests["first.yaml"]] == ["Namespace", "Pod"]


def test_a_manifest_never_overwrites_another() -> None:
    writer = ScenarioWriter()
    writer.deeds = [UserAction(time, applied=pod(name)) for time, name in enumerate(["a", "a-3", "a"])]
    list(writer.steps(0, "first", lambda _, obj: obj["metadata"]["name"]))
    assert len(writer.manifests) == 3


def test_a_draft_has_a_provisioner_for_its_claims_and_no_reserved_node_name(tmp_path: Path) -> None:
    lines = []
    for kind, name in (("Node", "control-plane"), ("PersistentVolumeClaim", "data")):
        obj = {"apiVersion": "v1", "kind": kind, "metadata": {"name": name, "uid": name}, "spec": {}, "status": {}}
        lines.append({"t": 0, "rev": 1, "verb": "ADDED", "kind": kind, "namespace": "", "name": name, "object": obj})
    loaded = load_scenario(draft("shop", lines).write(tmp_path))
    assert loaded.scenario.spec.cluster.default_storage


def test_a_drafted_node_keeps_its_labels_and_taints() -> None:
    taint = {"key": "node-role.kubernetes.io/control-plane", "value": "", "effect": "NoSchedule"}
    obj = node("a") | {"spec": {"taints": [taint, {"key": "node.kubernetes.io/not-ready", "effect": "NoSchedule"}]}}
    obj["metadata"]["labels"] = {"disk": "ssd", "kubernetes.io/hostname": "a"}
    (drafted,) = draft("shop", [line(0, obj, "ADDED", initial=True)]).scenario["spec"]["cluster"]["nodes"]
    assert drafted["labels"] == {"disk": "ssd"}
    assert drafted["taints"] == [taint]


def test_a_node_that_reports_not_ready_around_an_outage_is_crashed_and_restarted() -> None:
    changes = [line(time, node("a", ready)) for time, ready in enumerate(["False", "Unknown", "False", "True"], 1)]
    steps = draft("shop", [line(0, node("a"), "ADDED", initial=True), *changes]).scenario["spec"]["steps"]
    assert steps == [{"at": "2s", "fault": {"crash": "a"}}, {"at": "3s", "fault": {"restart": "a"}}]


def test_a_job_with_a_ttl_may_be_gone_before_its_recorded_deletion() -> None:
    job = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "a"}, "spec": {"ttlSecondsAfterFinished": 0}}
    steps = draft("shop", [line(1, job, "ADDED"), line(30, job, "DELETED")]).scenario["spec"]["steps"]
    assert steps[-1]["kubectl"] == "delete job/a --ignore-not-found"
