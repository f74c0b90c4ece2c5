"""A finding whose downtime depends on the assumed start time says so."""

from pathlib import Path

import pytest
from click.testing import CliRunner

from kubesim.api import json_codec, yaml_writer
from kubesim.cli.main import kubesim
from kubesim.scenario import load_scenario
from kubesim.testing import install_application, survives
from kubesim.testing.availability import crash, rollout
from tests.testing.applications.test_checks import WEB, deployment, service, starting_in

EXAMPLES = Path(__file__).parents[3] / "examples" / "availability"
ASSUMED = "A container listens 5 s after it starts."
WITHOUT_PROBE = {name: WEB[name] for name in ("name", "image", "ports")}


def output_of(path: Path, directory: Path, *options: str) -> str:
    arguments = ["test", "app", str(path), "--depth=1", "--save", str(directory / "findings"), *options]
    return CliRunner().invoke(kubesim, arguments, standalone_mode=False, catch_exceptions=False).stdout


def test_the_text_the_junit_report_and_the_scenario_state_it(tmp_path):
    text = output_of(EXAMPLES / "no-readiness-probe/broken.yaml", tmp_path, "--junit", str(tmp_path / "junit.xml"))
    assert f"  Assumed:  {ASSUMED}" in text
    assert "readyAfter" in text
    assert f"Assumed:  {ASSUMED}" in (tmp_path / "junit.xml").read_text(encoding="utf-8")
    (saved,) = tmp_path.glob("findings/*/scenario.yaml")
    assert ASSUMED in load_scenario(saved).scenario.spec.about


def test_the_annotation_replaces_the_assumption(tmp_path):
    path = tmp_path / "shop.yaml"
    findings = []
    for workload in (deployment(WITHOUT_PROBE), starting_in("20s", WITHOUT_PROBE)):
        workload["spec"]["replicas"] = 2
        path.write_text(yaml_writer.dump_all([workload, service(8080)]), encoding="utf-8")
        findings.append(json_codec.loads(output_of(path, tmp_path, "-o", "json"))["findings"][0])
    assumed, annotated = findings
    assert assumed["assumption"].startswith(ASSUMED)
    assert annotated["assumption"] == ""
    assert annotated["seconds"] == pytest.approx(assumed["seconds"] + 15, abs=1)


@pytest.mark.cluster(behavior="healthy", nodes=2)
@pytest.mark.parametrize("is_crash", [False, True])
async def test_survives_states_it_except_after_a_crash(cluster, is_crash):
    await install_application(deployment(WITHOUT_PROBE), service(8080))
    await cluster.run_for(10)
    with pytest.raises(AssertionError, match="no endpoint that answers") as failure:
        await survives(crash(cluster.pods()[0].object["spec"]["nodeName"]) if is_crash else rollout())
    assert (f"assumed: {ASSUMED}" in str(failure.value)) != is_crash


@pytest.mark.cluster(behavior="healthy", nodes=2)
async def test_an_annotation_with_only_calls_keeps_the_assumption(cluster):
    workload = deployment(WITHOUT_PROBE)
    workload["spec"]["template"]["metadata"]["annotations"] = {"kubesim.dev/behavior": '{"calls": ["http://db"]}'}
    await install_application(workload, service(8080))
    with pytest.raises(AssertionError, match=f"assumed: {ASSUMED}"):
        await survives(rollout())
