"""`kubesim test app`: its options, its output formats, `--on` and bad input."""

from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import click
import pytest
import yaml
from click.testing import CliRunner, Result

from kubesim.api import json_codec
from kubesim.cli.main import kubesim

pytestmark = pytest.mark.timeout(600)  # On a busy machine, a search can exceed the default.

EXAMPLES = Path(__file__).parents[3] / "examples" / "availability"
RECREATE = str(EXAMPLES / "recreate" / "broken.yaml")
SINGLE = (EXAMPLES / "single-replica" / "broken.yaml").read_text(encoding="utf-8").rpartition("---")[0]
SECRET = "---\n{apiVersion: v1, kind: Secret, metadata: {name: db}, stringData: {password: hunter2}}\n"
AUTOSCALER = """---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: web}
spec: {scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}, minReplicas: 1, maxReplicas: 5}
"""
SCENARIO = """\
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: mine}
spec:
  title: Mine
  until: 10s
  cluster: {nodes: [{name: large}, {name: small, taints: [{key: reserved, effect: NoSchedule}]}]}
  steps: [{kubectl: apply -f manifests/app.yaml}]
"""


@pytest.fixture(autouse=True)
def in_temporary_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def invoke(*arguments: str, stdin: str = "") -> Result:
    return CliRunner().invoke(kubesim, arguments, input=stdin, standalone_mode=False, catch_exceptions=False)


def report_of(*arguments: str, stdin: str = "") -> dict[str, Any]:
    report: dict[str, Any] = json_codec.loads(
        invoke("test", "app", *arguments, "--depth=1", "-ojson", stdin=stdin).stdout
    )
    return report


def test_a_finding_is_printed_written_as_junit_and_replayed_with_failing_requests() -> None:
    result = invoke("test", "app", RECREATE, "--depth=1", "--junit", "out/junit.xml")
    assert result.return_value == 1
    assert "✘ Service default/shop has no endpoint that answers for 12 s\n  Sequence: rollout\n" in result.stdout
    assert "  Change:   spec.strategy.type of Deployment default/shop\n" in result.stdout
    suite = ElementTree.parse("out/junit.xml").getroot()[0]
    assert (suite.get("tests"), suite.get("failures")) == ("1", "1")
    assert [each.get("type") for each in suite.iter("failure")] == ["outage"]
    replay = invoke("run", ".kubesim/findings/outage-shop")
    assert not replay.return_value
    assert "12 failed" in replay.stdout


def test_downtime_within_the_limit_is_no_finding() -> None:
    report = report_of(RECREATE, "--max-downtime=15s")
    assert report["ok"]
    assert round(report["tolerated_seconds"]) == 12
    assert not Path(".kubesim").exists()
    assert not report_of(RECREATE, "--max-downtime=10s")["ok"]


def test_single_replicas_share_one_line_and_can_be_allowed() -> None:
    both = f"{SINGLE}---\n{SINGLE.replace('web', 'api')}"
    lines = invoke("test", "app", "-", "--depth=1", stdin=both).stdout.splitlines()
    assert lines[0].startswith("✘ Single replica")
    assert "api (" in lines[0]
    assert "web (" in lines[0]
    assert sum(each.startswith("✘") for each in lines) == 2  # The other line is the verdict.
    assert sum("assumption" in each or "programs work" in each for each in lines) == 1
    assert report_of("-", "--allow-single-replica", stdin=SINGLE)["ok"]


def test_an_autoscaled_workload_is_tested_at_its_minimum_and_secrets_are_not_saved() -> None:
    report = report_of("-", stdin=SINGLE.replace("replicas: 1", "replicas: 3") + AUTOSCALER + SECRET)
    (finding,) = report["findings"]
    assert finding["kind"] == "single-replica"
    assert finding["fix"]["object"].startswith("HorizontalPodAutoscaler default/")
    assert finding["fix"]["field"] == "spec.minReplicas"
    saved = (Path(finding["scenario"]) / "application.yaml").read_text(encoding="utf-8")
    assert "password" in saved
    assert "hunter2" not in saved


def test_an_application_that_does_not_start_is_the_finding() -> None:
    huge = SINGLE.replace("          ports:", "          resources: {requests: {cpu: 3}}\n          ports:")
    report = report_of("-", "--cpu=2", stdin=huge)
    (finding,) = report["findings"]
    assert (finding["kind"], finding["sequence"], report["sequences"]) == ("not-started", [], 0)
    assert finding["fix"]["field"] == "spec.template.spec.containers[].resources.requests"
    assert "Each node has 2 CPUs" in report["assumptions"][0]


def test_on_tests_the_workloads_of_a_scenario_and_saves_its_files() -> None:
    Path("mine/manifests").mkdir(parents=True)
    Path("mine/scenario.yaml").write_text(SCENARIO, encoding="utf-8")
    Path("mine/manifests/app.yaml").write_text(SINGLE, encoding="utf-8")
    report = report_of("--on", "mine")
    assert (report["nodes"], report["workloads"]) == (2, ["Deployment default/web"])
    assert [each["kind"] for each in report["findings"]] == ["unschedulable", "single-replica"]
    assert "until the node is back" in report["findings"][1]["summary"]
    Path("mine/manifests/app.yaml").unlink()
    assert not invoke("run", report["findings"][0]["scenario"]).return_value


def test_on_an_imported_cluster_only_the_given_manifests_are_judged() -> None:
    status = {"capacity": {"cpu": "2", "memory": "4Gi", "pods": "110"}}
    nodes = [{"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}, "status": status} for name in "ab"]
    Path("cluster.yaml").write_text(f"{yaml.safe_dump_all(nodes)}---\n{SINGLE}", encoding="utf-8")
    invoke("import", "cluster.yaml", "-o", "copy")
    report = report_of(RECREATE, "--on", "copy")
    assert report["workloads"] == ["Deployment default/shop"]
    assert [each["subject"] for each in report["findings"]] == ["Service default/shop"]


@pytest.mark.parametrize(
    ("arguments", "stdin", "message"),
    [
        ("", "", "specify the application's manifests"),
        ("missing.yaml", "", "missing.yaml"),
        ("- --zones 4 --nodes 3", SINGLE, "4 zones need at least as many nodes"),
        ("- --on drain --nodes 2", SINGLE, "omit --nodes"),
        ("- --on no-such-scenario", SINGLE, "no-such-scenario"),
        ("- --cpu many", SINGLE, "not a positive quantity"),
        ("- --memory 16", SINGLE, "add a unit"),
        ("- --quorum web=0", SINGLE, "at least 1"),
        ("- --quorum db", SINGLE, 'no workload "db"; it has web'),
        ("- --quorum deployment/web=2", SINGLE, "needs 2 Pods, but has 1"),
        ("-", SECRET, "nothing to test"),
        ("-", SINGLE.replace("replicas: 1", "replicas: 0"), "have no Pods"),
        ("-", SINGLE.replace("replicas: 1", "replicas: -1"), "Deployment web cannot be installed"),
    ],
    ids=lambda value: value if "\n" not in value else "",
)
def test_bad_input_gets_a_clear_error(arguments: str, stdin: str, message: str) -> None:
    with pytest.raises(click.ClickException) as raised:
        invoke("test", "app", *arguments.split(), stdin=stdin)
    assert message in raised.value.format_message()


def test_a_service_across_single_replicas_is_a_single_replica_finding() -> None:
    labels = {"ring": "member"}
    objects: list[dict[str, Any]] = [
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "ring"}, "spec": {"selector": labels}}
    ]
    objects[0]["spec"]["ports"] = [{"port": 7946}]
    for name in ("reader", "writer"):
        own = {**labels, "app": name}
        template = {"metadata": {"labels": own}, "spec": {"containers": [{"name": name, "image": name}]}}
        spec = {"selector": {"matchLabels": own}, "template": template}
        objects.append({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": spec})
    findings = report_of("-", stdin=yaml.safe_dump_all(objects))["findings"]
    assert [(each["kind"], each["fix"]["field"]) for each in findings] == [("single-replica", "spec.replicas")]


@pytest.mark.parametrize(("kind", "is_reported"), [("ServiceMonitor", True), ("Prometheus", False)])
def test_only_a_custom_resource_with_pods_explains_a_service_without_any(kind: str, is_reported: bool) -> None:
    custom = f"---\n{{apiVersion: monitoring.coreos.com/v1, kind: {kind}, metadata: {{name: a}}}}\n"
    service = "---\n{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {selector: {a: b}, ports: [{port: 1}]}}"
    result = invoke("test", "app", "-", "--depth=1", "--allow-single-replica", stdin=SINGLE + custom + service)
    assert ("✘ Service default/a has no endpoint" in result.stdout) is is_reported
    assert result.stdout.splitlines()[-1][0] == ("✘" if is_reported else "?")
