"""Accepting findings of `kubesim test app` with a baseline or an annotation, and the JUnit report."""

from pathlib import Path
from xml.etree import ElementTree

import click
import pytest
from click.testing import CliRunner
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace

from kubesim.api import json_codec
from kubesim.cli.main import kubesim
from kubesim.testing.applications.model.findings import (
    Accepted,
    Disruption,
    DisruptionKind,
    Finding,
    FindingKind,
    Fix,
    Replay,
    Report,
    Untested,
)
from kubesim.testing.applications.reporting.acceptance import Known, Review, is_known, known_mistakes
from kubesim.testing.applications.reporting.junit import as_junit
from tests.testing.applications.test_upgrade import HOOK, SECRET, SINGLE, WEB

pytestmark = pytest.mark.timeout(600)  # On a busy machine, a search can exceed the default.

BASELINE = ("--baseline", "app/baseline.yaml")


@pytest.fixture(autouse=True)
def in_temporary_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("app").mkdir()


def check(manifests: str, *options: str):
    Path("app/app.yaml").write_text(manifests, encoding="utf-8")
    arguments = ["test", "app", "app", "--depth=1", *options]
    return CliRunner().invoke(kubesim, arguments, standalone_mode=False, catch_exceptions=False)


def annotated(manifests: str, annotation: str) -> str:
    return manifests.replace("{name: web}", f"{{name: web, annotations: {{kubesim.dev/accept-{annotation}}}}}")


def test_a_baseline_accepts_a_finding_until_it_is_worse_or_gone() -> None:
    path = Path(BASELINE[1])
    first = check(SINGLE, *BASELINE, "--update-baseline")
    assert first.return_value == 0
    assert "  Added: single-replica of Deployment default/web\n" in first.stderr
    path.write_text(path.read_text(encoding="utf-8").replace("reason: ''", "reason: Für Tests"), encoding="utf-8-sig")
    accepted = check(SINGLE, *BASELINE, "--update-baseline", "--verbose")
    assert "single-replica of Deployment default/web: accepted by the baseline (Für Tests)" in accepted.stdout
    assert len(accepted.stderr.splitlines()) == 1

    worse = check(SINGLE.replace("{port: http}", "{port: http}, initialDelaySeconds: 90"), *BASELINE)
    assert worse.return_value == 1
    assert "  Known:    This is worse than in the baseline, in which it lasts " in worse.stdout

    repaired = check(WEB, *BASELINE)
    assert repaired.return_value == 0
    assert "! The baseline's entry single-replica of Deployment default/web no longer applies" in repaired.stdout


def test_an_untested_workload_fails_the_run_until_the_baseline_accepts_it() -> None:
    rollout = "---\n{apiVersion: argoproj.io/v1alpha1, kind: Rollout, metadata: {name: cart}, spec: {}}"
    options = ("--nodes=1", "--max-downtime=1h", *BASELINE)
    untested = check(WEB + rollout, *options[:2], "-ojson")
    assert (untested.return_value, json_codec.loads(untested.stdout)["ok"]) == (1, False)
    assert "  Added: untested of Rollout default/cart\n" in check(WEB + rollout, *options, "--update-baseline").stderr

    accepted = check(WEB + rollout, *options)
    assert (accepted.return_value, "no longer applies" in accepted.stdout) == (0, False)
    assert "1 untested part, accepted by the baseline" in accepted.stdout

    other = check(WEB + rollout.replace("cart", "search"), *options)
    assert other.return_value == 1
    assert "? Rollout default/search was not tested" in other.stdout
    assert "entry untested of Rollout default/cart no longer applies" in other.stdout


def test_a_single_replica_that_happens_to_be_evicted_twice_is_not_worse() -> None:
    def outage(total: float, longest: float) -> Finding:
        texts = {"subject": "Deployment default/web", "summary": "", "cause": (), "fix": Fix("", "", "")}
        times = {"seconds": total, "longest_seconds": longest}
        return Finding(kind=FindingKind.SINGLE_REPLICA, sequence=(), replay=Replay((), 0), **texts, **times)

    known = known_mistakes([outage(21, 21)])
    assert is_known(outage(40, 21), known)
    assert not is_known(outage(40, 40), known)


def test_an_annotation_accepts_a_finding_and_is_reported_when_it_is_obsolete() -> None:
    accepted = check(annotated(SINGLE, "single-replica: Internal tool"), "-ojunit")
    assert accepted.return_value == 0
    (skipped,) = ElementTree.fromstring(accepted.stdout).iter("skipped")
    assert skipped.get("message") == "accepted by an annotation (Internal tool)"
    obsolete = check(annotated(WEB, "single-replica: Internal tool"))
    assert "The annotation kubesim.dev/accept-single-replica of Deployment default/web no" in obsolete.stdout


def test_the_advice_for_a_single_replica_names_its_scaled_object_and_mentions_its_data() -> None:
    scaler = "{apiVersion: keda.sh/v1alpha1, kind: ScaledObject, metadata: {name: a}, spec: {scaleTargetRef: %s}}"
    manifests = f"{SINGLE.replace('Deployment', 'StatefulSet')}---\n{scaler % '{kind: StatefulSet, name: web}'}"
    text = check(manifests, "--nodes=1", "--junit=junit.xml").stdout
    assert 'name="available"' not in Path("junit.xml").read_text(encoding="utf-8")  # Not even the Service passes.
    assert "  Change:   spec.minReplicaCount of ScaledObject default/a\n" in text
    assert "must replicate its data" in text


def test_an_object_that_is_not_installed_can_accept_a_finding_and_the_baseline_keeps_what_was_not_tested() -> None:
    metadata = "{name: a, annotations: {kubesim.dev/accept-single-replica: Internal}}"
    scaler = f"apiVersion: keda.sh/v1alpha1\nkind: ScaledObject\nmetadata: {metadata}\n"
    scaler += "spec: {scaleTargetRef: {name: web}}"
    path = Path(BASELINE[1])
    path.write_text("{version: 1, accepted: [{kind: removed, subject: Service a/b, reason: Unused}]}", encoding="utf-8")
    check(f"{SINGLE}---\n{scaler}", "--nodes=1", *BASELINE, "--update-baseline")
    text = path.read_text(encoding="utf-8")
    assert ("single-replica" in text, "Unused" in text) == (False, True)


@pytest.mark.parametrize(("field", "is_reported"), [("topologySpreadConstraints", False), ("spec.replicas", True)])
def test_an_accepted_lack_of_spread_does_not_accept_too_few_replicas(field: str, is_reported: bool) -> None:
    finding = Finding(
        kind=FindingKind.LOST_QUORUM, subject="db", summary="", sequence=(Disruption(DisruptionKind.CRASH, ("a",)),),
        cause=(), fix=Fix("db", field, ""), replay=Replay((), 0), workloads=("db",),
    )  # fmt: skip
    report = Report(
        findings=[finding], workloads=[], services=[], nodes=3, zones=1, sequences=1, skipped=0, tolerated_seconds=0,
        notes=[], assumptions=[], warnings=[], untested=[],
    )  # fmt: skip
    assert bool(Review({}, {("not-spread", "db"): Known()}, None).apply(report).findings) == is_reported


def test_an_early_hook_names_all_that_it_needs_and_offers_no_replay() -> None:
    sources = "envFrom: [{secretRef: {name: db}}, {configMapRef: {name: settings}}]"
    settings = "\n---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}}"
    manifests = WEB + HOOK.replace('"web:1"', f'"web:1", {sources}') + SECRET + settings
    text = " ".join(check(manifests, "--nodes=1", "--max-downtime=1h").stdout.split())
    assert "needs Secret default/db and ConfigMap default/settings" in text
    assert "In helm.sh/hook, replace pre-install with post-install" in text
    assert "Replay:" not in text
    saved = Path(".kubesim/findings/not-started-migrate/scenario.yaml").read_text(encoding="utf-8")
    assert "does not show the failure" in " ".join(saved.split())


def test_an_application_that_does_not_start_is_never_accepted_and_keeps_its_baseline() -> None:
    Path(BASELINE[1]).write_text("version: 1\n", encoding="utf-8")
    broken = SINGLE.replace("image: web:1", "image: web:1\n        envFrom: [{configMapRef: {name: missing}}]")
    assert check(annotated(broken, "not-started: Later"), *BASELINE, "--update-baseline").return_value == 1
    assert Path(BASELINE[1]).read_text(encoding="utf-8") == "version: 1\n"


@pytest.mark.parametrize(
    ("manifests", "baseline", "options", "message"),
    [
        (annotated(WEB, "outages: Later"), None, (), "must end in one of"),
        (annotated(WEB, "outage: 'true'"), None, (), "must say why"),
        (WEB, None, BASELINE, "create it with --update-baseline"),
        (WEB, None, ("--update-baseline",), "add --baseline FILE"),
        (WEB, None, ("-", "--from", "-"), "only once"),
        (WEB, WEB, (*BASELINE, "--update-baseline"), "is not a baseline"),
        (WEB, "{version: 1, accepted: [{kind: outage}]}", BASELINE, "missing required field `subject`"),
        (WEB, "{version: 1, accepted: [{kind: down, subject: x}]}", BASELINE, 'the kind "down" must be'),
        (WEB, "{version: 1, accepted: [{kind: outage, subject: x}]}", BASELINE, "needs its kind"),
        (WEB, "{version: 1, accepted: [{kind: outage, subject: a b, after: {crashes: 1}}]}", BASELINE, "in `after`"),
    ],
    ids=lambda value: value if isinstance(value, str) and "\n" not in value else "",
)
def test_bad_input_gets_a_clear_error_and_overwrites_nothing(manifests, baseline, options, message) -> None:
    if baseline is not None:
        Path(BASELINE[1]).write_text(baseline, encoding="utf-8")
    with pytest.raises(click.ClickException) as raised:
        check(manifests, *options)
    assert message in raised.value.format_message()
    assert baseline is None or Path(BASELINE[1]).read_text(encoding="utf-8") == baseline


@given(st.text(st.characters() | st.sampled_from('\x00\x1b\ud800\uffff<&]>"')))
def test_the_junit_report_is_well_formed_for_any_text(text: str) -> None:
    fix = Fix(text, text, text)
    finding = Finding(
        kind=FindingKind.OUTAGE, subject=text, summary=text, sequence=(), cause=(text,), fix=fix, replay=Replay((), 0)
    )
    report = Report(
        findings=[finding], workloads=[f"Pod {text}"], services=[], nodes=1, zones=1, sequences=1, skipped=0,
        tolerated_seconds=0, notes=[text], assumptions=[text], warnings=[], untested=[Untested(text, text)],
        accepted=[Accepted("outage", text, "annotation", text)],
    )  # fmt: skip
    suite = ElementTree.fromstring(as_junit(report, [(finding, Path(text))]).encode())[0]
    assert [suite.get(name) for name in ("tests", "failures", "skipped")] == ["4", "2", "1"]
    assert len(suite.findall("testcase")) == 4
    outage = replace(finding, workloads=(f"Pod {text}",))
    assert 'tests="3"' in as_junit(report, [(outage, None)])  # A workload whose Pods were down does not pass.
