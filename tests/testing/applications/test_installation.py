"""Reading an application's manifests, and installing it under the stated assumptions."""

import io
from pathlib import Path

import pytest

from kubesim.api.resources import CONFIG_MAPS, DEPLOYMENTS, JOBS, NODES, PERSISTENT_VOLUMES, PODS, STATEFUL_SETS
from kubesim.cluster import SimCluster
from kubesim.history.scenario_writer import files_of, scenario_named, write_files
from kubesim.kubectl.manifests import ManifestError, parse_manifests
from kubesim.kubelet import NodeConfig
from kubesim.scenario import load_scenario
from kubesim.sim import run
from kubesim.testing.applications.installing.assumptions import BEHAVIOR, RejectedError, install, plan_installation
from kubesim.testing.applications.installing.manifests import read_application
from kubesim.testing.applications.searching.environment import Environment, without_secret_values

ZONE = "topology.kubernetes.io/zone"
CONFIG_MAP = "{apiVersion: v1, kind: ConfigMap, metadata: {name: %s}}\n"
CHART = """
---
# Source: shop/templates/empty.yaml
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: shop, labels: {helm.sh/chart: shop-1.0.0}}
spec:
  replicas: 2
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      priorityClassName: important
      runtimeClassName: gvisor
      initContainers:
        - {name: wait, image: busybox, command: [sh, -c, "until nslookup queue; do sleep 1; done"]}
      containers:
        - name: db
          image: postgres
          imagePullPolicy: Never
          resources: {limits: {memory: 8Mi}}
          env:
            - {name: A, valueFrom: {secretKeyRef: {name: external, key: password}}}
            - {name: B, valueFrom: {secretKeyRef: {name: generated, key: token}}}
          startupProbe: {tcpSocket: {port: 1}, periodSeconds: 1, failureThreshold: 2}
          livenessProbe: {httpGet: {port: 2}, periodSeconds: 1, failureThreshold: 1}
          readinessProbe: {exec: {command: ["false"]}, initialDelaySeconds: 30}
          lifecycle: {postStart: {exec: {command: ["false"]}}}
          volumeMounts: [{name: data, mountPath: /data}, {name: wal, mountPath: /wal}, {name: host, mountPath: /h}]
      volumes: [{name: host, hostPath: {path: /opt/agent, type: Directory}}]
  volumeClaimTemplates:
    - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
    - metadata: {name: wal}
      spec: {storageClassName: fast, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: List
items:
  - {apiVersion: v1, kind: Service, metadata: {name: db}, spec: {selector: {app: db}, ports: [{port: 5432}]}}
  - {apiVersion: v1, kind: Secret, metadata: {name: generated}}
  - {apiVersion: policy/v1beta1, kind: PodDisruptionBudget, metadata: {name: db}, spec: {maxUnavailable: 1}}
  - {apiVersion: monitoring.coreos.com/v1, kind: ServiceMonitor, metadata: {name: db}}
  - {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: check}}
  - {apiVersion: v1, kind: Pod, metadata: {name: smoke, annotations: {helm.sh/hook: test}}}
---
apiVersion: batch/v1
kind: Job
metadata: {generateName: migrate-, annotations: {helm.sh/hook: "pre-upgrade, post-install"}}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: migrate, image: nginx}]}}}
"""
WEB = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: example.com/web, %s}]}
---
{apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {password: x}}
"""


def objects_of(text):
    return [manifest.object for manifest in parse_manifests(text)]


async def test_a_chart_starts_without_editing_and_every_assumption_is_listed():
    nodes = [NodeConfig("node-1", zone="a"), NodeConfig("node-2", zone="b")]
    async with SimCluster(nodes, behavior=BEHAVIOR) as cluster:
        installation = await install(cluster, objects_of(CHART))
        await cluster.run_for(30)
        assert not cluster.get(STATEFUL_SETS, "shop/db").object["status"].get("readyReplicas")
        await cluster.run_until(lambda: cluster.all_ready(STATEFUL_SETS), timeout_seconds=120)
        assert cluster.get(JOBS, "shop/migrate-1").object["status"]["succeeded"] == 1
        pods = cluster.pods("db")
        assert [pod.object["status"]["containerStatuses"][0]["restartCount"] for pod in pods] == [0, 0]
        assert cluster.count(PERSISTENT_VOLUMES) == 4
        for volume in cluster.all(PERSISTENT_VOLUMES):
            spec = volume.object["spec"]
            pod = next(pod for pod in pods if spec["claimRef"]["name"].endswith(pod.name))
            zone = cluster.get(NODES, pod.object["spec"]["nodeName"]).object["metadata"]["labels"][ZONE]
            assert spec["nodeAffinity"]["required"]["nodeSelectorTerms"][0]["matchExpressions"][0]["values"] == [zone]
    text = " ".join(installation.assumptions)
    for subject in ("shop", "external", "generated", "fast", "default StorageClass", "important", "gvisor", "hostPath"):
        assert subject in text
    assert "5432 of Service db" in text
    for left_out in ("ServiceMonitor", "ValidatingWebhookConfiguration", "left out: Pod.", "policy/v1beta1"):
        assert left_out in text


@pytest.mark.parametrize(
    "mistake",
    [
        "envFrom: [{configMapRef: {name: absent}}]",
        "env: [{name: A, valueFrom: {secretKeyRef: {name: login, key: pasword}}}]",
        "envFrom: [{secretRef: {name: lgoin}}]",
        "readinessProbe: {httpGet: {port: undeclared}}",
    ],
)
async def test_a_mistake_in_the_manifests_is_not_assumed_away(mistake):
    async with SimCluster(1, behavior=BEHAVIOR) as cluster:
        await install(cluster, objects_of(WEB % mistake))
        await cluster.run_for(60)
        assert not cluster.get(DEPLOYMENTS, "default/web").object["status"].get("readyReplicas")


@pytest.mark.parametrize(
    ("own", "needed", "others", "is_supplied"),
    [
        ("orders-db", "orders-bd", "", False),
        ("app-secret", "app-secrets", "", False),
        ("orders-db", "ordersdb", "", False),
        ("db-1", "db-2", "", True),
        ("db-12", "db-21", "", True),
        ("db-ro", "db-rw", "", True),
        ("sharda", "shardb", "", True),
        ("app-tls", "app-mtls", "", True),
        ("orders-db", "orders-bd", "kind: ExternalSecret, metadata: {name: orders-bd}", True),
        ("orders-db", "orders-bd", "kind: Database, metadata: {name: a}, spec: {secret: orders-db}", True),
    ],
)
def test_a_missing_secret_is_supplied_unless_it_is_a_typo_of_an_unused_one(own, needed, others, is_supplied):
    text = WEB.replace("login", own) % f"envFrom: [{{secretRef: {{name: {needed}}}}}]"
    installation = plan_installation(objects_of(text + f"---\n{{apiVersion: a.io/v1, {others}}}" * bool(others)))
    assert (needed in [obj["metadata"]["name"] for obj in installation.supplied]) == is_supplied
    assert any(f"typo of the unused Secret {own}" in each for each in installation.notes) != is_supplied


async def test_a_pre_stop_hook_keeps_its_sleep():
    async with SimCluster(1, behavior=BEHAVIOR) as cluster:
        await install(cluster, objects_of(WEB % "lifecycle: {preStop: {exec: {command: [sh, -c, 'drain; sleep 12']}}}"))
        await cluster.run_until(lambda: cluster.all_ready(DEPLOYMENTS))
        began = cluster.sim.clock.now()
        await cluster.kubectl.run("scale deployment/web --replicas=0")
        await cluster.run_until(lambda: not cluster.count(PODS))
        assert int(cluster.sim.clock.now() - began) == 12


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (WEB % "env: 5", "Deployment web cannot be installed"),
        ("{apiVersion: apps/v1, kind: Deploymnet, metadata: {name: web}}", "Deploymnet web cannot be installed"),
        ("{apiVersion: policy/v1beta1, kind: PodDisruptionBudget, metadata: {name: web}}", "policy/v1beta1"),
    ],
)
async def test_an_invalid_object_is_rejected_by_name(text, message):
    async with SimCluster(1, behavior=BEHAVIOR) as cluster:
        with pytest.raises(RejectedError, match=message):
            await install(cluster, objects_of(text))


async def test_a_storage_class_of_a_cloud_provisions_zonal_volumes():
    metadata = {"name": "gp3", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}
    fields = {"provisioner": "ebs.csi.aws.com", "volumeBindingMode": "WaitForFirstConsumer"}
    async with SimCluster([NodeConfig("node-1", zone="a")], behavior=BEHAVIOR) as cluster:
        await cluster.apply({"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": metadata, **fields})
        installation = await install(cluster, objects_of(CHART.replace("storageClassName: fast, ", "")))
        await cluster.run_until(lambda: cluster.all_ready(STATEFUL_SETS), timeout_seconds=120)
        specs = [volume.object["spec"] for volume in cluster.all(PERSISTENT_VOLUMES)]
    assert [(spec["storageClassName"], "nodeAffinity" in spec) for spec in specs] == [("gp3", True)] * 4
    assert "serves these StorageClasses: gp3" in " ".join(installation.assumptions)


def test_what_the_cluster_already_has_is_not_supplied():
    first = plan_installation(objects_of(CHART))
    second = plan_installation(objects_of(CHART), existing=first.objects)
    assert [obj["metadata"]["name"] for obj in second.objects] == ["generated", "db", "db", "db", "migrate-1"]


@pytest.mark.parametrize(
    ("other", "namespace"),
    [
        ("apiVersion: v1, kind: Service, metadata: {name: a, namespace: prod}", "prod"),
        ("apiVersion: v1, kind: ConfigMap, metadata: {name: settings, namespace: prod}", "prod"),
        ("apiVersion: v1, kind: ConfigMap, metadata: {name: dashboard, namespace: monitoring}", "default"),
        ("apiVersion: monitoring.coreos.com/v1, kind: PodMonitor, metadata: {name: a, namespace: b}", "default"),
    ],
)
def test_only_the_applications_own_objects_reveal_the_namespace_of_a_release(other, namespace):
    spec = "{containers: [{name: a, image: a, envFrom: [{configMapRef: {name: settings}}]}]}"
    pod = f"apiVersion: v1, kind: Pod, metadata: {{name: web, labels: {{helm.sh/chart: a}}}}, spec: {spec}"
    installation = plan_installation(objects_of(f"---\n{{{pod}}}\n---\n{{{other}}}"))
    assert [obj["metadata"]["namespace"] for obj in installation.objects if obj["kind"] == "Pod"] == [namespace]


def test_a_release_is_in_kube_system_if_all_its_workloads_are():
    text = (WEB % "").replace("{name: web}", "{name: web, namespace: kube-system, labels: {helm.sh/chart: a}}")
    assert {obj["metadata"]["namespace"] for obj in plan_installation(objects_of(text)).objects} == {"kube-system"}


def test_directories_and_standard_input_are_read_in_order(tmp_path, monkeypatch):
    for name, text in {
        "a.yaml": CONFIG_MAP % "a",
        "b/c.yml": CONFIG_MAP % "c",
        "d.yaml": "",
        ".ci/e.yaml": "x",
    }.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    piped = f"Pulled: example.com/shop:1\nDigest: sha256:00\n---\n{CONFIG_MAP % 'piped'}"
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(piped.encode())))
    assert [obj["metadata"]["name"] for obj in read_application([tmp_path, Path("-")])] == ["a", "c", "piped"]


@pytest.mark.parametrize(
    ("name", "text", "message"),
    [
        ("Chart.yaml", "name: shop", r"helm template .* \| kubesim test app -"),
        ("kustomization.yaml", "resources: []", "kubectl kustomize"),
        ("a.yaml", "# nothing", "no Kubernetes objects"),
        ("a.yaml", CONFIG_MAP % "[a]", "line 1: metadata.name must be a string"),
    ],
)
def test_unusable_input_gets_an_error_that_says_what_to_do(tmp_path, name, text, message):
    (tmp_path / name).write_text(text)
    with pytest.raises(ManifestError, match=message):
        read_application([tmp_path])


def test_only_baselines_and_saved_findings_are_left_out_of_a_directory(tmp_path):
    for name, text in {
        "web.yaml": CONFIG_MAP % "web",
        "ci/web.yaml": "version: 1",
        "findings/outage/application.yaml": CONFIG_MAP % "stale",
        "findings/outage/new/a.yaml": CONFIG_MAP % "stale",
        "findings/outage/scenario.yaml": "spec: {origin: {command: test app}}",
    }.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    assert [obj["metadata"]["name"] for obj in read_application([tmp_path], Path("ci/web.yaml"))] == ["web"]


def test_the_outermost_directory_is_the_one_to_render(tmp_path):
    (tmp_path / "base").mkdir()
    (tmp_path / "base/kustomization.yaml").touch()
    (tmp_path / "kustomization.yaml").touch()
    with pytest.raises(ManifestError, match=f"{tmp_path.name} has a kustomization"):
        read_application([tmp_path])


@pytest.mark.parametrize("name", ["kubectl.kubernetes.io/last-applied-configuration", "kapp.k14s.io/original"])
def test_a_saved_secret_has_no_copy_of_its_values_in_an_annotation(name):
    annotations = {name: '{"stringData":{"a":"hunter2"}}', "helm.sh/hook": "pre-install"}
    saved = without_secret_values({"kind": "Secret", "metadata": {"annotations": annotations}})
    assert saved["metadata"]["annotations"] == {"helm.sh/hook": "pre-install"}


@pytest.mark.parametrize("flag", ["-f ", "-f"])
def test_the_application_does_not_overwrite_a_file_of_the_clusters_scenario(tmp_path, flag):
    spec = {
        "title": "a",
        "until": 1,
        "cluster": {"nodes": 1},
        "steps": [{"at": 0, "kubectl": f"apply {flag}application.yaml"}],
    }
    files = files_of(scenario_named("a", spec, "record"), {"application.yaml": objects_of(CONFIG_MAP % "a")})
    environment = Environment(objects_of(CONFIG_MAP % "b"), load_scenario(write_files(files, tmp_path)), tmp_path / "b")

    async def names():
        async with environment.started() as started:
            return {each.name for each in started.cluster.all(CONFIG_MAPS)}

    assert run(names) >= {"a", "b"}


@pytest.mark.cluster(nodes=1, behavior=BEHAVIOR)
async def test_a_csi_driver_of_the_cluster_is_not_replaced(cluster):
    await cluster.apply({"apiVersion": "storage.k8s.io/v1", "kind": "CSIDriver", "metadata": {"name": "a"}, "spec": {}})
    spec = "{capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], csi: {driver: a, volumeHandle: a}}"
    volume = f"{{apiVersion: v1, kind: PersistentVolume, metadata: {{name: a}}, spec: {spec}}}"
    assert not (await install(cluster, objects_of(volume))).supplied


def test_an_app_armor_profile_in_an_annotation_is_assumed_too():
    annotations = "annotations: {container.apparmor.security.beta.kubernetes.io/web: localhost/p}"
    installation = plan_installation(objects_of((WEB % "").replace("{labels:", f"{{{annotations}, labels:")))
    assert "Every node has these AppArmor profiles: p." in installation.assumptions
    assert "localhost/p" not in str(installation.objects)


def test_the_progress_messages_of_helm_are_ignored(tmp_path):
    progress = '"a" has been added to your repositories\nSaving 1 charts\nDeleting outdated charts\n---\n'
    (tmp_path / "a.yaml").write_text(progress + CONFIG_MAP % "a" + progress + CONFIG_MAP % "b")
    assert [obj["metadata"]["name"] for obj in read_application([tmp_path])] == ["a", "b"]


GUARDED = """
{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {pod-security.kubernetes.io/enforce: %s}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  selector: {matchLabels: {app: web}}
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: web}], %s}}
"""
SYSCTL = "securityContext: {sysctls: [{name: net.core.somaxconn, value: '9'}]}"


@pytest.mark.cluster(nodes=1, behavior=BEHAVIOR)
@pytest.mark.parametrize(
    ("level", "fields", "pods"),
    [
        ("privileged", SYSCTL, 1),
        ("baseline", SYSCTL, 0),
        ("restricted", "os: {name: windows}, securityContext: {runAsNonRoot: true}", 1),
    ],
)
async def test_an_adaptation_does_not_change_what_pod_security_allows(cluster, level, fields, pods):
    await install(cluster, [each.object for each in parse_manifests(GUARDED % (level, fields))])
    await cluster.run_for(10)
    assert cluster.count(PODS) == pods


@pytest.mark.cluster(nodes=1, behavior=BEHAVIOR)
@pytest.mark.parametrize(
    "fields",
    [
        f"hostNetwork: true, {SYSCTL}",
        "readinessGates: [{conditionType: not valid}]",
        "schedulingGates: [{name: a}, {name: a}]",
        "resourceClaims: [{name: gpu}]",
        "os: {name: windows}, securityContext: {runAsUser: 1}",
        "securityContext: {appArmorProfile: {type: Localhost, localhostProfile: ''}}",
    ],
)
async def test_an_adaptation_hides_nothing_from_validation(cluster, fields):
    with pytest.raises(RejectedError):
        await install(cluster, [each.object for each in parse_manifests(GUARDED % ("privileged", fields))])


@pytest.mark.parametrize(("name", "mistakes"), [("net/core/somaxconn", 0), ("vm.max_map_count", 1)])
def test_a_sysctl_of_the_whole_node_is_a_mistake(name, mistakes):
    text = GUARDED % ("privileged", SYSCTL.replace("net.core.somaxconn", name))
    assert len(plan_installation([each.object for each in parse_manifests(text)]).mistakes) == mistakes
