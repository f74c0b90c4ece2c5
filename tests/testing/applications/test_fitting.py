"""An application that depends on its cluster is tested under stated assumptions, together with its own webhooks."""

from contextlib import suppress
from pathlib import Path

import click
import pytest
from click.testing import CliRunner

from kubesim.api import json_codec
from kubesim.api.resources import DEPLOYMENTS, PODS
from kubesim.cli.main import kubesim
from kubesim.cluster import SimCluster
from kubesim.kubectl.manifests import parse_manifests
from kubesim.scenario import load_scenario, run_scenario
from kubesim.sim import run
from kubesim.testing.applications.installing.assumptions import BEHAVIOR, RejectedError, install, plan_installation

# On a busy machine, a search can exceed the default.
pytestmark = pytest.mark.timeout(600)

WEB = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers: [{name: web, image: example.com/web, readinessProbe: {tcpSocket: {port: 443}}}]
      %s
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 443}]}}
---
"""
EXPECTATIONS = """nodeSelector: {example.com/pool: apps, kubernetes.io/os: windows, kubernetes.io/hostname: db-1}
      os: {name: windows}
      serviceAccountName: cloud-identity
      schedulerName: volcano
      readinessGates: [{conditionType: lb.example.com/web}]
      schedulingGates: [{name: example.com/quota}]
      resourceClaims: [{name: gpu, resourceClaimTemplateName: one-gpu}]
      volumes:
        - {name: vault, csi: {driver: secrets-store.csi.k8s.io, readOnly: true}}
        - {name: trust, configMap: {name: company-ca, items: [{key: ca.pem, path: ca.pem}]}}
        - {name: login, secret: {secretName: login, items: [{key: password, path: password}]}}
        - {name: shared, persistentVolumeClaim: {claimName: shared}}"""
DEPENDENCIES = """
{apiVersion: trust.cert-manager.io/v1alpha1, kind: Bundle, metadata: {name: company-ca}}
---
{apiVersion: external-secrets.io/v1, kind: ExternalSecret, metadata: {name: login}}
---
{apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {user: web}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: shared}
spec: {volumeName: filer, accessModes: [ReadWriteMany], resources: {requests: {storage: 1Gi}}}
"""
POLICY = """
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: volcano}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: ["*"], apiVersions: [v1], operations: [CREATE], resources: [%s]}]
  validations: [{expression: "object.%s.schedulerName == 'volcano'"}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: volcano}
spec: {policyName: volcano, validationActions: [Deny]}
"""
WEBHOOK = """
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: guard}
webhooks:
  - name: guard.example.com
    admissionReviewVersions: [v1]
    sideEffects: None
    clientConfig: {service: {name: web, namespace: default}}
    rules: [{apiGroups: ["*"], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: ["*"]}]
"""
ROLLOUT = "{apiVersion: argoproj.io/v1alpha1, kind: Rollout, metadata: {name: shop}, spec: {workloadRef: {name: web}}}"


def objects_of(text):
    return [manifest.object for manifest in parse_manifests(text)]


@pytest.fixture
def search(tmp_path):
    def report_of(text):
        arguments = ["test", "app", "-", "--depth=1", "--allow-single-replica", "-ojson", f"--save={tmp_path}"]
        result = CliRunner().invoke(kubesim, arguments, input=text, standalone_mode=False, catch_exceptions=False)
        return json_codec.loads(result.stdout)

    return report_of


def is_replayed(finding):
    loaded = load_scenario(Path(finding["scenario"]) / "scenario.yaml")
    replay = run(lambda: run_scenario(loaded, lambda _: None))
    return replay.judged and replay.ok


def test_what_a_workload_expects_is_assumed_and_its_only_node_is_still_a_finding(search):
    report = search(WEB % EXPECTATIONS + DEPENDENCIES)
    (finding,) = report["findings"]
    assert (finding["kind"], finding["fix"]["field"]) == ("unschedulable", "spec.template.spec.nodeSelector")
    assert is_replayed(finding)
    text = " ".join(report["assumptions"])
    names = "pool=apps windows db-1 cloud-identity volcano lb.example.com/web quota gpu company-ca login filer"
    assert [name for name in names.split() if name not in text] == []


def test_a_pod_that_selects_a_zone_waits_for_it_by_design(search):
    report = search(WEB % "nodeSelector: {topology.kubernetes.io/zone: eu-west-1a}")
    assert (report["findings"], report["nodes"], report["zones"]) == ([], 5, 3)
    assert "it selects the zone that is lost" in " ".join(report["notes"])


@pytest.mark.parametrize("rule", [("deployments", "spec.template.spec"), ("pods", "spec")])
@pytest.mark.parametrize(("scheduler", "pods"), [("volcano", 1), ("other", 0)])
async def test_a_policy_judges_a_workload_as_it_was_written(rule, scheduler, pods):
    manifests = parse_manifests(WEB % f"schedulerName: {scheduler}" + POLICY % rule)
    async with SimCluster(nodes=1, behavior=BEHAVIOR) as cluster:
        with suppress(RejectedError):
            await install(cluster, [each.object for each in manifests])
        await cluster.run_for(5)
        assert len(cluster.all(PODS)) == pods


async def test_what_a_kubelet_has_to_allow_is_assumed():
    context = (
        "{sysctls: [{name: net.core.somaxconn, value: '9'}], appArmorProfile: {type: Localhost, localhostProfile: p}}"
    )
    async with SimCluster(1, behavior=BEHAVIOR) as cluster:
        installation = await install(cluster, objects_of(WEB % f"securityContext: {context}"))
        await cluster.run_until(lambda: cluster.all_ready(DEPLOYMENTS))
    assert "The kubelets allow these sysctls: net.core.somaxconn." in installation.assumptions
    assert "Every node has these AppArmor profiles: p." in installation.assumptions


@pytest.mark.parametrize(
    ("defined", "supplied"),
    [("{name: other}", ["identity"]), ("{name: identtiy}", []), ("{name: identity, namespace: kube-system}", [])],
)
def test_a_service_account_is_not_supplied_if_the_manifests_have_it_with_a_mistake(defined, supplied):
    account = f"{{apiVersion: v1, kind: ServiceAccount, metadata: {defined}}}"
    installation = plan_installation(objects_of(WEB % "serviceAccountName: identity" + account))
    assert [obj["metadata"]["name"] for obj in installation.supplied] == supplied


def test_a_webhook_that_blocks_its_own_replacement_is_found_and_replayed(search):
    (finding,) = search(WEB % "" + WEBHOOK)["findings"]
    assert finding["kind"] == "not-recovered"
    fix = finding["fix"]
    assert (fix["object"], fix["field"]) == ("ValidatingWebhookConfiguration guard", "webhooks[].namespaceSelector")
    assert is_replayed(finding)


def test_a_webhook_that_excludes_its_namespace_passes(search):
    selector = "{matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [default]}]}"
    assert search(f"{WEB % ''}{WEBHOOK}    namespaceSelector: {selector}")["findings"] == []


def test_a_webhook_with_a_port_that_its_service_lacks_blocks_the_rollout(search):
    findings = search(WEB % "" + WEBHOOK.replace("namespace: default", "namespace: default, port: 9443"))["findings"]
    assert "stuck-rollout" in [each["kind"] for each in findings]
    assert {each["fix"]["field"] for each in findings} == {"webhooks[].clientConfig.service.port"}


async def test_a_webhook_whose_service_never_gets_an_endpoint_is_left_out():
    text = (WEB % "").replace("selector: {app: web}, ports", "selector: {app: operand}, ports") + WEBHOOK
    async with SimCluster(1, behavior=BEHAVIOR) as cluster:
        installation = await install(cluster, objects_of(text))
    assert [obj["kind"] for obj in installation.objects] == ["Service", "Deployment"]


def test_custom_resources_that_stand_for_pods_are_untested():
    template = {"template": {"spec": {"containers": [{"image": "shop"}]}}}
    specs = {
        "serving.knative.dev/v1 Service": template,
        "postgresql.cnpg.io/v1 Cluster": {"instances": 3},
        "example.com/v1 Queue": {"brokers": {"replicas": 3}},
        "kafka.strimzi.io/v1 KafkaTopic": {"replicas": 3},
        "kyverno.io/v1 ClusterPolicy": {"rules": [{"pattern": template}]},
        "monitoring.coreos.com/v1 ServiceMonitor": {"endpoints": [{"port": "http"}]},
        "cert-manager.io/v1 Certificate": {"secretName": "tls"},
    }
    objects = [
        {"apiVersion": name.split()[0], "kind": name.split()[1], "metadata": {"name": "a"}, "spec": spec}
        for name, spec in specs.items()
    ]
    subjects = [each.subject for each in plan_installation(objects).untested]
    assert subjects == ["Service.serving.knative.dev default/a", "Cluster default/a", "Queue default/a"]


@pytest.mark.parametrize("others", ["", (WEB % "").replace("spec:\n", "spec:\n  replicas: 0\n", 1)], ids=["", "scaled"])
def test_the_error_for_nothing_to_test_names_the_custom_workloads(search, others):
    with pytest.raises(click.ClickException, match=r"nothing to test: .* Rollout default/shop"):
        search(others + ROLLOUT)
