"""Scenarios and Compose files as a teacher writes them on the first try: each gives the intended result."""

import re
from pathlib import Path

import pytest
from click.testing import CliRunner

from kubesim.cli.learn.run import run
from kubesim.cluster import SimCluster
from kubesim.importing.compose import convert, load_project
from kubesim.testing.sweeps.execution import play
from kubesim.testing.sweeps.runs import Planned

FILES = Path(__file__).parents[1] / "golden" / "teacher"


def told(name: str, *more: str, code: int = 0) -> str:
    """What `kubesim run` prints, in one line."""
    result = CliRunner().invoke(run, [str(FILES / name), *more], standalone_mode=False)
    text = " ".join(f"{result.output} {result.exception or ''}".split())
    assert getattr(result.exception, "exit_code", result.return_value) == code, text
    return text


def converted(name: str):
    return convert(load_project([FILES / name / "compose.yml"], {}))


@pytest.mark.parametrize("name", ["reboot", "traf", "probe-with-volume"])
def test_a_teachers_scenario_meets_its_expectations(name: str) -> None:
    assert "✔" in told(name)


def test_no_request_fails_during_a_drain_and_a_reboot_with_a_pdb() -> None:
    assert "3 of 3 expectations met" in told("pdb-zones", "--set=until=200s")


def test_steps_support_the_kubectl_commands_used_in_class() -> None:
    """The file creates its Service twice and execs into a Pod too early. The override inserts a wait."""
    assert re.search('line 12: .*services "web" already exists', told("verbs", code=2))
    assert "deployment.apps/web env updated" in told(
        "verbs", "--set=steps.0.kubectl.2=rollout status deployment/web --timeout=20s"
    )


def test_a_service_name_does_not_resolve_outside_the_cluster() -> None:
    assert "name not found outside the cluster" in told("traf", "--set=traffic.0.from=outside", code=1)


def test_all_mistakes_are_reported_at_once() -> None:
    assert re.findall(r"line (\d+)", told("many-mistakes", code=2)) == ["6", "9", "11", "13", "14"]


def test_square_brackets_are_not_treated_as_markup() -> None:
    text = told("markup", code=1)
    assert "[/etc/nginx]" in text
    assert "has status.containerStatuses[nginx].restartCount=0" in text


def test_never_has_no_verdict_about_an_object_that_did_not_exist() -> None:
    assert "there was no deployment/wbe at any time during the run" in told("never", code=2)


def test_stays_has_one_verdict() -> None:
    assert re.findall("[✔✘]", told("stays")) == ["✔"]


def test_refused_also_matches_the_output_of_the_command() -> None:
    """The drain fails with a timeout; only its earlier output names the PodDisruptionBudget."""
    few_losses = ("--set=traffic.0.rate=0.5", "--set=traffic.0.failed.max=2")  # Its Pods have no preStop hook.
    assert told("refused", *few_losses).count("Cannot evict pod") == 1
    assert 'was refused, but not with "quota"' in told("refused", "--set=steps.1.refused=quota", code=2)


def test_a_step_that_times_out_gets_a_line_number_verdicts_and_a_report(tmp_path: Path) -> None:
    text = told("when", f"--report={tmp_path}/when.html", code=1)
    assert "line 10: steps.1.when: a step waited" in text
    assert "1 of 1 expectations met" in text
    assert "A step that waits in vain" in (tmp_path / "when.html").read_text()


def test_the_share_of_a_canary_is_counted() -> None:
    answers = "[{selector: track=canary, atLeast: 7%, atMost: 13%}, {contains: version 1}, {code: 500, atMost: 8%}]"
    text = told("canary", f"--set=traffic.0.answers={answers}", "--set=until=140s", code=1)
    assert "✔ 7% to 13% of the requests of before are answered by Pods with track=canary" in text
    assert '✘ 100% of the requests of before are answered with "version 1"' in text
    assert "5 of 6 expectations met" in text


def test_a_sweep_counts_one_cause_once(tmp_path: Path) -> None:
    """Failures that differ only in generated names or their order have the same cause."""
    text = (FILES / "leak/scenario.yaml").read_text()
    (tmp_path / "scenario.yaml").write_text(text.replace("count: {min: 3}", "count: {min: 4}"))
    outcomes = [each for each in play(str(tmp_path), [Planned(seed) for seed in (1, 2, 3, 4)]) if each.failure]
    assert len({outcome.failure for outcome in outcomes}) > 1
    assert len({outcome.cause for outcome in outcomes}) == 1


def test_a_directory_that_two_compose_services_mount_becomes_one_pvc() -> None:
    conversion = converted("compose-shared")
    assert re.findall("claimName: (.*)", conversion.text()) == ["shared-uploads"] * 2
    assert conversion.text().count("enableServiceLinks: false") == 2
    assert "ReadWriteMany" in conversion.notes[""][0]


def test_a_health_check_that_parses_a_response_gets_a_note() -> None:
    notes = converted("compose-health").notes
    assert all(any("kubesim only simulates" in note for note in notes[name]) for name in "abc")


async def test_the_shell_supports_commands_that_real_compose_files_use(cluster: SimCluster) -> None:
    for each in (*converted("compose-arith").objects, *converted("compose-health").objects):
        await cluster.apply(each)
    await cluster.run_for(30)
    assert await cluster.kubectl("logs job/init") == "3934\n"
    asked = await cluster.kubectl("exec deploy/b -- curl -sf --noproxy localhost localhost:3000/health", check=False)
    assert asked.code == 0, asked.stderr
