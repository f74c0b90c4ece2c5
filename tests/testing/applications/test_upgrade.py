"""`kubesim test app --from`: the upgrade between two releases, and only what is new or worse."""

from pathlib import Path

import pytest
from click.testing import CliRunner

from kubesim.api import json_codec
from kubesim.api.errors import ApiError, FieldError, invalid
from kubesim.api.resources import STATEFUL_SETS
from kubesim.cli.main import kubesim
from kubesim.kubectl.manifests import parse_manifests
from kubesim.scenario import load_scenario, run_scenario
from kubesim.sim import run
from kubesim.testing.applications.diagnosis.upgrade_fixes import for_rejection
from kubesim.testing.applications.installing.assumptions import Installation, plan_installation
from kubesim.testing.applications.installing.upgrade_plan import missing_prerequisites, plan_upgrade
from kubesim.testing.applications.model.monitor import Outage
from kubesim.testing.applications.searching.upgrade import describe_lasting_outage

# On a busy machine, a search can exceed the default.
pytestmark = [pytest.mark.timeout(600), pytest.mark.full("searches")]

WEB = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: web:1
        ports: [{name: http, containerPort: 8080}]
        readinessProbe: {tcpSocket: {port: http}}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: http}]}
"""
JOB = """---
apiVersion: batch/v1
kind: Job
metadata: {name: migrate}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: migrate, image: "web:1"}]}}}
"""
HOOK = JOB.replace("{name: migrate}", "{name: migrate, annotations: {helm.sh/hook: 'pre-install,pre-upgrade'}}")
WEB_HOOK = WEB.replace("{name: web}", "{name: web, annotations: {helm.sh/hook: 'post-install,post-upgrade'}}")
SINGLE = WEB.replace("replicas: 2", "replicas: 1")
RECREATE = "strategy: {type: Recreate}\n  replicas"
WITH_SECRET = WEB.replace("image: web:1", "image: web:1\n        envFrom: [{secretRef: {name: db}}]")
SECRET = "---\n{apiVersion: v1, kind: Secret, metadata: {name: db}, stringData: {password: x}}\n"
EXTERNAL_SECRET = "---\n{apiVersion: external-secrets.io/v1, kind: ExternalSecret, metadata: {name: db}}"
SERVICE = "Service default/shop"
DEPLOYMENT = "Deployment default/web"


def command(directory: Path, old: str, new: str, *options: str):
    (directory / "old.yaml").write_text(old, encoding="utf-8")
    (directory / "new.yaml").write_text(new.replace("web:1", "web:2"), encoding="utf-8")
    arguments = [str(directory / "new.yaml"), "--from", str(directory / "old.yaml"), "--save", str(directory)]
    return CliRunner().invoke(
        kubesim, ["test", "app", *arguments, "--depth=1", *options], standalone_mode=False, catch_exceptions=False
    )


def compare(directory: Path, old: str, new: str, *options: str):
    return json_codec.loads(command(directory, old, new, "-ojson", *options).stdout)


def changes(report):
    return [(each["kind"], each["fix"]["object"], each["fix"]["field"]) for each in report["findings"]]


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        (WEB + HOOK, WEB + HOOK, []),
        (WEB + JOB, WEB + JOB, [("upgrade-rejected", "Job default/migrate", "spec.template")]),
        (WEB, WEB.replace("http", "api"), [("outage", SERVICE, "spec.ports[].targetPort")]),
        (WEB, WEB.replace("8080", "9090"), []),
        (WITH_SECRET + SECRET, WITH_SECRET, [("not-started", DEPLOYMENT, "spec")]),
        (WITH_SECRET + SECRET, WITH_SECRET + EXTERNAL_SECRET, []),
        (
            WEB.replace("targetPort: http", "targetPort: 8080"),
            WEB.replace("targetPort: http", "targetPort: 8080").replace("8080", "9090"),
            [("outage", SERVICE, "spec.ports[].targetPort")],
        ),
        (WEB, WEB.replace("{name: web}", "{name: web-2}"), [("outage", DEPLOYMENT, "metadata.name")]),
        (
            WEB,
            WEB.replace("replicas", RECREATE),
            [
                ("upgrade-rejected", DEPLOYMENT, "spec.strategy.rollingUpdate"),
                ("outage", DEPLOYMENT, "spec.strategy.type"),
            ],
        ),
    ],
    ids=["hook", "job", "renamed-port", "named-port", "secret", "external", "moved-port", "renamed", "strategy"],
)
def test_the_upgrade_is_judged_and_its_findings_replay(tmp_path, old, new, expected) -> None:
    report = compare(tmp_path, old, new)
    assert changes(report) == expected
    assert report["has_upgrade"]
    for finding in report["findings"]:
        loaded = load_scenario(Path(finding["scenario"]) / "scenario.yaml")
        assert run(lambda loaded=loaded: run_scenario(loaded, lambda _: None)).ok


def test_no_limit_tolerates_the_outage_after_a_changed_selector(tmp_path) -> None:
    versioned = SINGLE.replace("app: web", "app: web, version: v1")
    report = compare(tmp_path, versioned, versioned.replace("version: v1", "version: v2"), "--max-downtime=1h")
    assert changes(report) == [("upgrade-rejected", DEPLOYMENT, "spec.selector"), ("outage", SERVICE, "spec.selector")]
    assert "field is immutable" in report["findings"][0]["cause"][0]


def test_a_known_finding_is_not_reported_and_a_removed_port_is_a_warning(tmp_path) -> None:
    result = command(tmp_path, SINGLE, SINGLE.replace("port: 80,", "port: 81,"))
    assert result.return_value == 0
    assert result.stdout.startswith(f"! Warning (removed): {SERVICE} no longer has the port 80")
    assert "Not reported: 1 finding" in result.stdout
    assert result.stdout.splitlines()[-1].startswith("✔ No new findings in the upgrade and ")


def test_a_known_finding_is_reported_if_another_disruption_now_causes_it(tmp_path) -> None:
    explicit = SINGLE.replace("replicas", "strategy: {rollingUpdate: {maxSurge: 1}}\n  replicas")
    (finding,) = compare(tmp_path, explicit, SINGLE.replace("replicas", RECREATE))["findings"]
    assert (finding["kind"], finding["sequence"][0]["kind"]) == ("single-replica", "rollout")
    assert finding["worse_than"] == "the previous release, in which no rollout has this effect"


def test_an_outage_that_only_the_placement_reveals_is_new_only_if_the_workload_changed(tmp_path) -> None:
    """The new workload fills one of two nodes, so both replicas of web share the other."""
    web = WEB.replace("image: web:1", "image: web:1\n        resources: {requests: {cpu: 1}}")
    large = (
        "{apiVersion: apps/v1, kind: Deployment, metadata: {name: large}, spec: {selector: {matchLabels: {app: a}}, "
        "template: {metadata: {labels: {app: a}}, spec: {nodeSelector: {kubernetes.io/hostname: node-1}, "
        "containers: [{name: a, image: a, resources: {requests: {cpu: 3500m}}}]}}}}\n---"
    )
    options = ("--nodes=2", "--cpu=4")
    unchanged = compare(tmp_path, web, large + web, *options)
    assert {"kind": "outage", "subject": SERVICE, "by": "previous-release", "reason": ""} in unchanged["accepted"]
    assert "outage" not in [each["kind"] for each in unchanged["findings"]]
    scaled_down = compare(tmp_path, web.replace("replicas: 2", "replicas: 3"), large + web, *options)
    assert "outage" in [each["kind"] for each in scaled_down["findings"]]


def test_an_upgrade_that_gets_stuck_is_reported_although_the_mistake_is_old(tmp_path) -> None:
    blocked = SINGLE.replace("containerPort: 8080", "containerPort: 8080, hostPort: 80")
    (finding,) = compare(tmp_path, blocked, blocked, "--nodes=1", "--allow-single-replica")["findings"]
    assert (finding["kind"], finding["sequence"][0]["kind"], finding["worse_than"]) == ("stuck-rollout", "upgrade", "")


def test_a_hook_cannot_use_an_object_that_the_upgrade_creates_after_it(tmp_path) -> None:
    metadata = "{name: a, annotations: {helm.sh/hook: pre-install}}"
    account = f"---\n{{apiVersion: v1, kind: ServiceAccount, metadata: {metadata}}}"
    hook = HOOK.replace("restartPolicy", "serviceAccountName: a, restartPolicy")
    (finding,) = compare(tmp_path, WEB + HOOK, f"{WEB}{hook}{account}")["findings"]
    assert finding["summary"] == "Job default/migrate blocks the upgrade"


def test_a_hook_that_blocks_the_upgrade_is_reported_although_it_has_always_blocked_an_installation(tmp_path) -> None:
    hook = HOOK.replace('"web:1"', '"web:1", envFrom: [{secretRef: {name: db}}]')
    report = compare(tmp_path, WEB + hook + SECRET, WEB + (hook + SECRET).replace("db", "database"), "--nodes=1")
    assert [each["summary"] for each in report["findings"]] == ["Job default/migrate blocks the upgrade"]


def test_a_hook_that_runs_only_at_the_installation_is_not_upgraded(tmp_path) -> None:
    hook = WEB.replace("{name: web}", "{name: web, annotations: {helm.sh/hook: pre-install}}")
    assert changes(compare(tmp_path, hook, hook)) == []


def test_an_unchanged_deployment_that_is_a_hook_has_an_outage_in_each_upgrade(tmp_path) -> None:
    """On two nodes, the previous release has another outage, which says nothing about its upgrades."""
    hook = WEB_HOOK.replace("web:1", "unchanged")
    (finding,) = compare(tmp_path, hook, hook + SECRET, "--nodes=2", "--depth=2")["findings"]
    assert (finding["kind"], finding["subject"], finding["worse_than"]) == ("outage", SERVICE, "")
    assert finding["cause"] == [f"{DEPLOYMENT} is a Helm hook, so each upgrade deletes it first."]
    assert "--take-ownership" in finding["fix"]["advice"]


def test_a_recreated_hook_is_the_cause_of_a_lost_quorum(tmp_path) -> None:
    worker = WEB_HOOK.partition("---")[0]
    report = compare(tmp_path, worker, worker, "--quorum=web=1")
    assert changes(report) == [("lost-quorum", DEPLOYMENT, "metadata.annotations")]


@pytest.mark.parametrize(
    ("kind", "phases", "policy", "is_recreated"),
    [
        ("Deployment", "post-install,post-upgrade", "", True),
        ("StatefulSet", "pre-install, pre-upgrade", "hook-failed, before-hook-creation", True),
        ("DaemonSet", "pre-install,post-upgrade", "before-hook-creation", True),
        ("Deployment", "post-install", "", False),
        ("Deployment", "pre-install,pre-upgrade", "hook-failed", False),
        ("DaemonSet", "pre-install,pre-upgrade", "before-hook-creation,hook-succeeded", False),
    ],
)
def test_the_phases_and_the_policy_decide_whether_an_unchanged_hook_is_recreated(kind, phases, policy, is_recreated):
    annotations = {"helm.sh/hook": phases} | ({"helm.sh/hook-delete-policy": policy} if policy else {})
    release = Installation(({"kind": kind, "metadata": {"name": "a", "annotations": annotations}},), ())
    assert bool(plan_upgrade(release, release, []).recreated) == is_recreated


def test_a_larger_pvc_needs_a_storage_class_that_allows_expansion(tmp_path) -> None:
    spec = "{accessModes: [ReadWriteOnce], resources: {requests: {storage: 5Gi}}}"
    claim = f"---\n{{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {{name: data}}, spec: {spec}}}"
    volumes = "volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]\n      containers:"
    old = SINGLE.replace("containers:", volumes) + claim
    (finding,) = compare(tmp_path, old, old.replace("5Gi", "10Gi"), "--nodes=1")["findings"]
    assert finding["fix"]["advice"].startswith("Its StorageClass needs allowVolumeExpansion")


def test_other_nodes_are_a_warning_and_a_request_in_the_wrong_unit_is_a_finding(tmp_path) -> None:
    def requesting(cpu: str) -> str:
        return SINGLE.replace("image: web:1", f"image: web:1\n        resources: {{requests: {{cpu: {cpu}}}}}")

    (warning,) = compare(tmp_path, requesting("250m"), requesting("25"))["warnings"]
    assert (warning["kind"], "cpu: 64" in warning["summary"]) == ("new-nodes", True)
    (finding,) = compare(tmp_path, requesting("250m"), requesting("250"))["findings"]
    assert finding["fix"]["field"].endswith("resources.requests")


@pytest.mark.parametrize("old", [WEB.replace("replicas: 2", "replicas: -1"), JOB], ids=["invalid", "no-workload"])
def test_an_unusable_previous_release_leaves_the_upgrade_untested(tmp_path, old) -> None:
    result = command(tmp_path, old, WEB)
    assert result.return_value == 1
    assert "? The upgrade was not tested" in result.stdout
    assert "✔" not in result.stdout


def test_a_secret_that_neither_release_has_is_a_warning_unless_it_misspells_the_previous_one(tmp_path) -> None:
    user = HOOK.replace("pre-", "post-").replace('"web:1"', '"web:1", envFrom: [{secretRef: {name: db}}]')
    new = WITH_SECRET.replace("{name: db}}", "{name: bd}}, {secretRef: {name: db-2}}")
    report = compare(tmp_path, WITH_SECRET + user + SECRET, new + user + SECRET, "--nodes=1")
    assert changes(report) == [("not-started", DEPLOYMENT, "spec")]
    assert "they used Secret default/db" in report["findings"][0]["cause"][0]
    assert [(each["kind"], each["subject"]) for each in report["warnings"]] == [("new-secret", "Secret default/db-2")]


def test_removing_the_replicas_for_an_autoscaler_is_the_cause_of_a_lost_quorum(tmp_path) -> None:
    autoscaler = (
        "---\n{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web}, spec: "
        "{minReplicas: 4, maxReplicas: 8, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}}}"
    )
    old = WEB.replace("replicas: 2", "replicas: 4")
    report = compare(tmp_path, old, WEB.replace("replicas: 2", "") + autoscaler, "--quorum=web=2")
    assert changes(report) == [("lost-quorum", DEPLOYMENT, "spec.replicas")]
    assert report["findings"][0]["cause"][0].endswith("from 4 to 1.")
    assert "removed" not in [each["kind"] for each in report["warnings"]]


def test_reset_replicas_a_new_service_account_and_a_probe_that_moves_to_an_undeclared_port_are_warnings(
    tmp_path,
) -> None:
    new = WEB.replace("{port: http}", "{port: 8081}").replace("containers:", "serviceAccountName: a\n      containers:")
    warnings = compare(tmp_path, WEB, new.replace("replicas: 2", ""), "--nodes=1")["warnings"]
    assert [(each["kind"], each["subject"]) for each in warnings] == [
        ("removed", DEPLOYMENT),
        ("new-service-account", "ServiceAccount default/a"),
        ("undeclared-port", DEPLOYMENT),
    ]


def test_a_missing_service_of_an_ingress_is_a_finding_only_if_that_route_had_one(tmp_path) -> None:
    def routing(**services: str) -> str:
        route = "{path: /%s, pathType: Prefix, backend: {service: {name: %s, port: {number: 80}}}}"
        spec = f"{{rules: [{{http: {{paths: [{', '.join(route % each for each in services.items())}]}}}}]}}"
        return f"{WEB}---\n{{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {{name: a}}, spec: {spec}}}"

    report = compare(tmp_path, routing(cart="shop"), routing(cart="shpo", blog="blog"), "--nodes=1")
    (finding,) = report["findings"]
    assert (finding["kind"], finding["subject"]) == ("partial-outage", "Ingress default/a")
    assert "the route */cart led to Service default/shop" in finding["cause"][0]
    (warning,) = report["warnings"]
    assert "Service blog" in warning["summary"]


def immutable_error(path: str) -> ApiError:
    return invalid(STATEFUL_SETS, "db", [FieldError("FieldValueInvalid", path, "Invalid value: x: field is immutable")])


@pytest.mark.parametrize(("size", "advice"), [("2Gi", "Resize the"), ("1M", "cannot shrink"), ("1024Mi", "labels")])
def test_the_advice_for_a_rejected_volume_claim_template_depends_on_its_size(size, advice) -> None:
    def release(storage: str):
        claim = {"metadata": {"name": "data"}, "spec": {"resources": {"requests": {"storage": storage}}}}
        spec = {"volumeClaimTemplates": [claim]}
        return Installation(({"kind": "StatefulSet", "metadata": {"name": "db"}, "spec": spec},), ())

    plan = plan_upgrade(release("1Gi"), release(size), [])
    _, fix = for_rejection("StatefulSet db", plan, immutable_error("spec.volumeClaimTemplates"))
    assert advice in fix.advice


def test_a_chart_that_begins_to_name_its_namespace_is_upgraded_in_place(tmp_path: Path) -> None:
    old = (WEB + JOB).replace("{name: web}", "{name: web, labels: {helm.sh/chart: shop}}")
    report = compare(tmp_path, old, old.replace("{name: shop}", "{name: shop, namespace: prod}"), "--nodes=1")
    assert changes(report) == [("upgrade-rejected", "Job prod/migrate", "spec.template")]


def test_a_job_that_may_be_named_after_the_revision_is_rejected_with_a_caveat(tmp_path) -> None:
    """The only change is in a field that is not installed."""
    job = JOB.replace("migrate}", "migrate-1}").replace("web:1", "job").replace("Never", "Never, schedulerName: %s")
    (finding,) = compare(tmp_path, WEB + job % "a", WEB + job % "b")["findings"]
    assert ".Release.Revision" in finding["cause"][0]


def test_findings_that_cannot_be_saved_are_still_printed(tmp_path) -> None:
    (tmp_path / "upgrade-rejected-migrate").touch()
    result = command(tmp_path, WEB + JOB, WEB + JOB, f"--junit={tmp_path / 'junit.xml'}")
    assert (result.return_value, "--save" in result.stderr) == (1, True)
    assert ("is rejected" in result.stdout, "Replay" in result.stdout) == (True, False)


RENAMED = WEB.replace("{name: web}", "{name: web-2}")


def with_pod_field(text: str, line: str) -> str:
    return text.replace("containers:", f"{line}\n      containers:")


def plan_of(old: str, new: str):
    return plan_upgrade(
        *(plan_installation([each.object for each in parse_manifests(text)]) for text in (old, new)), []
    )


def test_a_release_may_add_its_first_pvc_use_another_key_and_move_a_service_outside(tmp_path) -> None:
    old = SINGLE.replace("web:1", "web:1\n        env: [{name: A, valueFrom: {secretKeyRef: {name: db, key: a}}}]")
    claim = "{spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}"
    new = with_pod_field(old, f"volumes: [{{name: a, ephemeral: {{volumeClaimTemplate: {claim}}}}}]")
    new = new.replace("key: a", "key: b").replace("selector: {app: web}", "type: ExternalName, externalName: a.b")
    report = compare(tmp_path, old, new, "--nodes=1")
    assert (report["has_upgrade"], changes(report)) == (True, [])


def test_a_known_partial_outage_and_an_equivalent_port_do_not_hide_a_renamed_workload(tmp_path) -> None:
    def with_dead_port(text: str, target: str) -> str:
        return text.replace("targetPort: http", f"name: a, targetPort: {target}}}, {{name: b, port: 81, targetPort: x")

    report = compare(tmp_path, with_dead_port(WEB, "8080"), with_dead_port(RENAMED, "http"), "--nodes=1")
    assert ("outage", DEPLOYMENT, "metadata.name") in changes(report)


def test_the_only_workload_can_be_rejected_when_it_changes_its_kind(tmp_path) -> None:
    quota = "---\n{apiVersion: v1, kind: ResourceQuota, metadata: {name: a}, spec: {hard: {pods: 1}}}"
    pod = "{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: a, image: a}]}}\n"
    finding = compare(tmp_path, SINGLE + quota, f"---\n{pod}{quota}", "--nodes=1", "--quorum=pod/web")["findings"][0]
    assert (finding["kind"], "keep the old name" in finding["fix"]["advice"]) == ("upgrade-rejected", True)


def test_the_advice_for_a_changed_selector_also_applies_to_a_stateful_set() -> None:
    old = WEB.replace("Deployment", "StatefulSet")
    plan = plan_of(old, old.replace("app: web", "app: shop"))
    _, fix = for_rejection("StatefulSet default/web", plan, immutable_error("spec.selector"))
    assert fix.advice.startswith("Keep the old selector")


@pytest.mark.parametrize(("is_partial", "where"), [(True, " on port 90"), (False, "")])
def test_a_lasting_outage_names_its_port_if_the_others_answer(is_partial: bool, where: str) -> None:
    outage = Outage(SERVICE, 0, 1, is_over=False, ports=(90,), is_partial=is_partial)
    assert describe_lasting_outage(SERVICE, [outage]).endswith(f"answers{where} after the upgrade")


def test_flux_recreates_a_workload_only_if_an_immutable_field_changes() -> None:
    old = WEB.replace("{name: web}", "{name: web, annotations: {kustomize.toolkit.fluxcd.io/force: enabled}}")
    assert plan_of(old, old.replace("web:1", "web:2")).recreated == ()
    assert plan_of(old, old.replace("app: web", "app: shop")).recreated == (DEPLOYMENT,)


@pytest.mark.parametrize(
    ("kind", "name"), [("PriorityClass", "priorityClassName"), ("ServiceAccount", "serviceAccount")]
)
def test_unchanged_pods_need_their_class_and_service_account(kind: str, name: str) -> None:
    new = with_pod_field(WEB, f"{name}: a")
    (mistake,) = missing_prerequisites(
        plan_of(f"{new}---\n{{apiVersion: v1, kind: {kind}, metadata: {{name: a}}}}", new)
    )
    assert kind in mistake.cause
