"""Saving the actions on a cluster as a scenario, and running it again."""

import json
from io import BytesIO
from pathlib import Path
from typing import Any
from zipfile import ZipFile

import pytest
import yaml

from kubesim.addons import Addons
from kubesim.api.errors import ConflictError
from kubesim.api.manifest import manifest_of
from kubesim.api.stored import Stored
from kubesim.apiserver.auth.users import MASTERS, User
from kubesim.client.observer import Change
from kubesim.cluster import SimCluster
from kubesim.history.recording.moments import resource_made_up
from kubesim.history.scenario_writer import ScenarioWriter
from kubesim.scenario import find_scenario, load_scenario
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.serve.control.saved_scenario import saved_scenario, section_of, zipped
from kubesim.serve.daemon.control_api import PREFIX, Control
from kubesim.serve.profiles.profile import Settings
from kubesim.sim import run

ADMIN = User("kubernetes-admin", (MASTERS,))


def write(files: dict[str, str], folder: Path) -> Path:
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, "utf-8")
    return folder / "scenario.yaml"


def pods(cluster: SimCluster) -> dict[str, tuple[str, str]]:
    """Where every Pod is, and in which phase."""
    found = cluster.observer.latest["Pod"]
    return {key: (pod.object["spec"]["nodeName"], pod.object["status"]["phase"]) for key, pod in found.items()}


def test_a_saved_node_failure_affects_the_same_pods_on_the_same_nodes(tmp_path: Path) -> None:
    async def first() -> tuple[dict[str, str], dict[str, tuple[str, str]]]:
        async with SimCluster(3, seed=7) as cluster:
            await cluster.run_for(12.3)
            await cluster.kubectl.run("create deployment web --image=nginx --replicas=4")
            await cluster.run_for(20)
            await cluster.kubectl.run("scale deployment/web --replicas=6")
            await cluster.run_for(20)
            await cluster.kubectl.run(f"delete {min(pods(cluster)).replace('default/', 'pod/')}")
            await cluster.run_for(7)
            cluster.faults.crash("node-2")
            await cluster.run_for(400)
            return await saved_scenario(cluster, "lesson", {}, {}), pods(cluster)

    async def again() -> tuple[bool, dict[str, tuple[str, str]]]:
        scenario = ScenarioRun(load_scenario(write(files, tmp_path)), lambda _: None)
        async with scenario.cluster:
            return (await scenario.play()).ok, pods(scenario.cluster)

    files, outcome = run(first)
    steps = yaml.safe_load(files["scenario.yaml"])["spec"]["steps"]
    assert [step["at"] for step in steps] == ["12.3s", "32.3s", "52.3s", "59.3s"]
    assert steps[0]["kubectl"] == "apply -f steps/01-web.yaml"
    assert steps[1]["kubectl"] == "scale deployment/web --replicas=6"
    assert steps[3]["fault"] == {"crash": "node-2"}
    assert ("node-2", "Running") in outcome.values()
    assert run(again) == (True, outcome)


async def test_everything_that_kubectl_and_the_control_endpoint_can_do_becomes_a_step(cluster: SimCluster) -> None:
    control = Control(cluster, name="lesson")

    async def asked(path: str, body: Any = None) -> dict[str, Any]:
        return await control.handle(ADMIN, "POST", PREFIX + path, body)

    for command in (
        "create namespace shop", "create configmap colours --from-literal=sky=blue -n shop",
        "label node/node-1 disk=fast", "taint nodes node-1 only=db:NoSchedule", "cordon node-3",
        "label node/node-1 disk-", "delete configmap/colours -n shop",
    ):  # fmt: skip
        await cluster.kubectl.run(command)
        await cluster.run_for(1)
    await asked("registry", {"down": "docker.io"})
    await asked("fault", {"slow": ["node-1", "control-plane"], "latency": 0.5})
    await asked("fault", {"repair": ["node-1", "control-plane"]})
    files = (await asked("scenario"))["files"]
    steps = yaml.safe_load(files["scenario.yaml"])["spec"]["steps"]
    assert [{key: value for key, value in step.items() if key != "at"} for step in steps] == [
        {"kubectl": "apply -f steps/01-shop.yaml"},
        {"kubectl": "apply -f steps/02-colours.yaml"},
        {"kubectl": "label node/node-1 disk=fast --overwrite"},
        {"kubectl": "taint nodes node-1 only=db:NoSchedule --overwrite"},
        {"kubectl": "cordon node-3"},
        {"kubectl": "label node/node-1 disk- --overwrite"},
        {"kubectl": "delete configmap/colours -n shop"},
        {"registry": {"down": "docker.io"}},
        {"fault": {"slow": ["node-1", "control-plane"], "latency": 0.5}},
        {"fault": {"repair": ["node-1", "control-plane"]}},
    ]
    assert yaml.safe_load(files["steps/02-colours.yaml"])["metadata"] == {"name": "colours", "namespace": "shop"}


async def test_a_cluster_without_actions_is_saved_as_a_valid_scenario(cluster: SimCluster, tmp_path: Path) -> None:
    files = await saved_scenario(cluster, "lesson", {}, {})
    assert load_scenario(write(files, tmp_path)).scenario.spec.steps[0].say == "There are no actions yet."
    with ZipFile(BytesIO(zipped(files, "lesson"))) as archive:
        assert archive.namelist() == ["lesson/scenario.yaml"]


def test_non_default_cluster_settings_are_saved_with_the_scenario(tmp_path: Path) -> None:
    (tmp_path / "mine.yaml").write_text("kind: KubeSchedulerConfiguration\n")
    assert section_of(Settings(), None) == ({}, {})
    settings = Settings(
        behavior="hollow", etcd_members=3, addons=("ingress",), scheduler_config=str(tmp_path / "mine.yaml")
    )
    section, files = section_of(settings, None)
    assert section == {
        "addons": ["ingress"],
        "behavior": "hollow",
        "etcdMembers": 3,
        "schedulerConfig": "scheduler.yaml",
    }
    assert files == {"scheduler.yaml": "kind: KubeSchedulerConfiguration\n"}


@pytest.mark.parametrize("name", ["memory-pressure", "node-failure"])
def test_a_cluster_created_from_a_scenario_keeps_its_image_settings(name: str) -> None:
    loaded = load_scenario(find_scenario(name))
    section, _ = section_of(Settings(), loaded)
    assert section.get("images", {}).keys() == loaded.scenario.spec.cluster.images.keys()


async def test_changes_to_an_addon_are_saved_but_its_installation_is_not(cluster: SimCluster) -> None:
    addons = Addons(cluster)
    await addons.enable("ingress")
    await addons.enable("dns")
    await cluster.run_for(10)
    await addons.disable("ingress")
    await cluster.kubectl.run("scale deployment/coredns -n kube-system --replicas=0")
    await cluster.run_for(10)
    files = await saved_scenario(cluster, "outage", {"addons": ["dns"]}, {})
    (step,) = yaml.safe_load(files["scenario.yaml"])["spec"]["steps"]
    assert step["kubectl"] == "scale deployment/coredns -n kube-system --replicas=0"


def test_a_saved_scenario_repeats_removals_resizes_and_grace_periods(tmp_path: Path) -> None:
    def requests(cpu: str) -> str:
        return json.dumps({"spec": {"containers": [{"name": "big", "resources": {"requests": {"cpu": cpu}}}]}})

    commands = [
        "create deployment web --image=nginx:1.26",
        "rollout restart deployment/web",
        "set image deployment/web nginx=nginx:1.27",
        "rollout undo deployment/web --to-revision=1",
        "label pods -l app=web app-",
        f"run big --image=nginx --override-type=strategic --overrides='{requests('100m')}'",
        f"patch pod/big --subresource=resize -p '{requests('200m')}'",
        "run slow --image=busybox -- sleep 999",
        "delete pod/slow --grace-period=1",
        "create role 'pod reader' --verb=get --resource=pods",
        """patch role 'pod reader' -p '{"metadata": {"finalizers": ["example.com/a"]}}'""",
        "delete role 'pod reader' --wait=false",
        """patch role 'pod reader' -p '{"metadata": {"finalizers": null}}'""",
    ]

    def manifests(cluster: SimCluster) -> dict[str, Any]:
        return {key: manifest_of(pod.object) for key, pod in cluster.observer.latest["Pod"].items()}

    async def first() -> tuple[dict[str, str], dict[str, Any]]:
        async with SimCluster(1) as cluster:
            for command in commands:
                await cluster.kubectl.run(command)
                await cluster.run_for(5)
            return await saved_scenario(cluster, "lesson", {}, {}), manifests(cluster)

    async def again() -> tuple[bool, dict[str, Any]]:
        scenario = ScenarioRun(load_scenario(write(files, tmp_path)), lambda _: None)
        async with scenario.cluster:
            return (await scenario.play()).ok, manifests(scenario.cluster)

    files, outcome = run(first)
    assert run(again) == (True, outcome)


async def test_a_service_account_from_before_the_retained_history_is_saved(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create serviceaccount bot")
    cluster.etcd.store.compact(cluster.etcd.store.revision)
    files = await saved_scenario(cluster, "lesson", {}, {})
    assert yaml.safe_load(files["steps/before.yaml"])["metadata"] == {"name": "bot"}


async def saved_spec(cluster: SimCluster, **made_of: Any) -> Any:
    return yaml.safe_load((await saved_scenario(cluster, "lesson", made_of, {}))["scenario.yaml"])["spec"]


async def test_late_events_are_saved(cluster: SimCluster) -> None:
    cluster.faults.late_events("scheduler", 2)
    cluster.faults.late_events("kube-proxy/node-1", 1, only="services")
    assert [step["fault"] for step in (await saved_spec(cluster))["steps"]] == [
        {"lateEvents": "scheduler", "seconds": 2},
        {"lateEvents": "kube-proxy/node-1", "seconds": 1, "only": "services"},
    ]


async def test_objects_that_resemble_built_in_ones_are_saved(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create quota default --hard=pods=5")
    cluster.etcd.store.compact(cluster.etcd.store.revision)
    await cluster.kubectl.run("create configmap coredns")
    await cluster.kubectl.run("create namespace ingress-nginx")
    await cluster.kubectl.run("""patch serviceaccount default -p '{"imagePullSecrets": [{"name": "login"}]}'""")
    await cluster.apply({"apiVersion": "v1", "kind": "Endpoints", "metadata": {"name": "db", "labels": {"a": "b"}}})
    await cluster.run_for(1)
    files = await saved_scenario(cluster, "lesson", {}, {})
    kinds = [obj["kind"] for text in files.values() for obj in yaml.safe_load_all(text)]
    assert kinds == ["Scenario", "ResourceQuota", "ConfigMap", "Namespace", "ServiceAccount", "Endpoints"]


async def test_added_nodes_and_loaded_images_are_saved(cluster: SimCluster) -> None:
    await Control(cluster).handle(ADMIN, "POST", PREFIX + "images", {"name": "example.com/shop:1"})
    assert (await saved_spec(cluster, nodes=[{"name": "node-1", "pods": 5}]))["cluster"]["nodes"] == [
        {"name": "node-1", "pods": 5, "images": ["example.com/shop:1"]},
        {"name": "node-2", "images": ["example.com/shop:1"]},
        {"name": "node-3", "images": ["example.com/shop:1"]},
    ]


async def test_the_registries_of_the_original_scenario_are_saved(cluster: SimCluster) -> None:
    loaded = load_scenario(find_scenario("node-failure"), ["cluster.registries=[{down: quay.io}]"])
    cluster.registries.refused["team/app:3"] = None
    spec = await saved_spec(cluster, **section_of(Settings(), loaded)[0])
    assert spec["cluster"]["registries"] == [{"down": "quay.io"}, {"delete": "team/app:3"}]


async def test_a_node_that_is_off_from_the_start_is_saved_as_stopped() -> None:
    cluster = SimCluster(2)
    await cluster.start(off=["node-2"])
    spec = await saved_spec(cluster)
    await cluster.stop()
    assert spec["steps"] == [{"at": "0s", "fault": {"stop": "node-2"}}]


def test_a_deleted_scheduler_configuration_is_reported(tmp_path: Path) -> None:
    with pytest.raises(ConflictError, match=r"gone\.yaml"):
        section_of(Settings(scheduler_config=str(tmp_path / "gone.yaml")), None)


@pytest.mark.cluster(default_storage=False)
async def test_the_release_of_a_volume_is_saved_but_not_its_binding(cluster: SimCluster) -> None:
    size = {"storage": "1Gi"}
    specs: dict[str, dict[str, Any]] = {
        "PersistentVolumeClaim": {"resources": {"requests": size}},
        "PersistentVolume": {"capacity": size, "hostPath": {"path": "/a"}},
    }
    for kind, spec in specs.items():
        spec["accessModes"] = ["ReadWriteOnce"]
        await cluster.apply({"apiVersion": "v1", "kind": kind, "metadata": {"name": "a"}, "spec": spec})
        await cluster.run_for(16)
    commands = ["delete persistentvolumeclaim/a", """patch persistentvolume/a -p '{"spec":{"claimRef":null}}'"""]
    for command in commands:
        await cluster.kubectl.run(command)
        await cluster.run_for(1)
    assert [step["kubectl"] for step in (await saved_spec(cluster))["steps"][2:]] == commands


@pytest.mark.parametrize(
    ("verbs", "metadata", "command"),
    [
        (["DELETED"], {}, "delete role.example.com/a"),
        (["DELETED"], {"ownerReferences": [{"controller": True}]}, "--ignore-not-found"),
        (["MODIFIED", "ADDED"], {"deletionTimestamp": "2026-01-01T00:00:00Z"}, "wait --for=delete"),
        (["ADDED"], {"annotations": {"a": "x" * 250_000}}, "apply --server-side"),
    ],
)
def test_a_change_is_saved_as_a_command_that_can_be_repeated(verbs: list[str], metadata: Any, command: str) -> None:
    writer = ScenarioWriter()
    for verb, fields in zip(verbs, [metadata, {}], strict=False):
        obj = {"apiVersion": "example.com/v1", "kind": "Role", "metadata": {"name": "a", **fields}}
        writer.change(0, Change(0, verb, resource_made_up(obj, "Role"), None, Stored(1, obj), False))
    assert command in str(list(writer.steps(1, "before", lambda *_: "a")))


async def test_starting_a_running_node_is_not_saved_and_a_crash_of_etcd_becomes_a_stop(cluster: SimCluster) -> None:
    cluster.faults.restart("node-2")
    cluster.sim.trace.emit("fault", verb="crash", name="etcd-0")  # As when its manifest is moved.
    assert [step["fault"] for step in (await saved_spec(cluster))["steps"]] == [{"stop": "etcd-0"}]


async def test_a_node_that_was_deleted_and_added_again_is_restarted(cluster: SimCluster) -> None:
    await Control(cluster).handle(ADMIN, "DELETE", f"{PREFIX}nodes/node-2", {})
    await cluster.run_for(1)
    await Control(cluster).handle(ADMIN, "POST", f"{PREFIX}nodes", {})
    await cluster.run_for(1)
    steps = [step.get("fault") or step["kubectl"] for step in (await saved_spec(cluster))["steps"]]
    assert steps == [{"stop": "node-2"}, "delete node/node-2", {"restart": "node-2"}]


async def test_changes_to_a_node_from_before_the_retained_history_are_saved(cluster: SimCluster) -> None:
    commands = ["cordon node-2", "label node/node-2 a=b --overwrite", "taint nodes node-2 a=b:NoSchedule --overwrite"]
    for command in commands:
        await cluster.kubectl.run(command)
    await cluster.run_for(1)
    cluster.etcd.store.compact(cluster.etcd.store.revision)
    assert (await saved_spec(cluster))["steps"] == [{"at": "0s", "kubectl": commands}]


async def test_a_saved_rollback_removes_the_service_account(cluster: SimCluster) -> None:
    for command in ("create deploy web --image=nginx", "set serviceaccount deploy/web a", "rollout undo deploy/web"):
        await cluster.kubectl.run(command)
        await cluster.run_for(1)
    files = await saved_scenario(cluster, "lesson", {}, {})
    assert "serviceAccount: null" not in files["steps/02-web.yaml"]
    assert "serviceAccount: null" in files["steps/03-web.yaml"]


def test_a_saved_scenario_has_the_image_rules_of_its_cluster(tmp_path: Path) -> None:
    """Strict images refuse the missing tag. Only the loaded image has to be deleted from its registry."""

    async def first() -> tuple[dict[str, str], dict[str, tuple[str, str]]]:
        async with SimCluster(1) as cluster:
            await Control(cluster).handle(ADMIN, "POST", PREFIX + "images", {"name": "loaded"})
            for name, image in (("missing", "nginx:1.161"), ("local", "my-app:1.0"), ("loaded", "loaded")):
                await cluster.kubectl.run(f"run {name} --image={image}")
            await cluster.run_for(30)
            return await saved_scenario(cluster, "lesson", {}, {}), pods(cluster)

    async def again() -> dict[str, tuple[str, str]]:
        scenario = ScenarioRun(load_scenario(write(files, tmp_path)), lambda _: None)
        async with scenario.cluster:
            await scenario.play()
            return pods(scenario.cluster)

    files, outcome = run(first)
    section = yaml.safe_load(files["scenario.yaml"])["spec"]["cluster"]
    assert ("strictImages" in section, section["registries"]) == (False, [{"delete": "loaded:latest"}])
    assert [key for key, (_, phase) in outcome.items() if phase == "Running"] == ["default/local"]
    assert run(again) == outcome


@pytest.mark.cluster(nodes=1)
async def test_no_replicas_are_expected_of_a_workload_that_is_scaled_by_its_usage(cluster: SimCluster) -> None:
    """A new cluster scrapes at other times, so its HPA can decide up to a minute earlier or later."""
    await Addons(cluster).enable("metrics-server")
    for command in (
        "create deploy web --image=nginx",
        "create deploy db --image=redis",
        "autoscale deploy web --max=3",
    ):
        await cluster.kubectl.run(command)
    await cluster.run_for(10)
    spec = yaml.safe_load((await saved_scenario(cluster, "lesson", {}, {}))["scenario.yaml"])["spec"]
    assert [each["eventually"]["get"] for each in spec["expect"]] == ["deployment/db"]
