"""Files of earlier releases, in tests/golden/stored, must still load and keep their meaning.

Never regenerate them. Stored clusters are tested in tests/serve/daemon/test_state.py and test_stored_profiles.py.
"""

import json
import shutil
import stat
import sys
from pathlib import Path

import pytest
import yaml

from kubesim.cli.inspect.report import is_of_a_users_cluster
from kubesim.compare.real_cluster.plan import why_not_replayable
from kubesim.defaults import Defaults
from kubesim.history.recording import read_recording
from kubesim.history.recording.outages import OutageReader
from kubesim.origin import Origin
from kubesim.presentation.picture.entries import clock_of
from kubesim.presentation.picture.overview import Picture
from kubesim.presentation.stops.storyboard import stops_of
from kubesim.scenario import load_scenario
from kubesim.scenario.spec.defaults import settings_of
from kubesim.site.browser.links import unpack
from kubesim.testing.applications.installing.manifests import manifest_files
from kubesim.testing.sweeps.results import read_results
from kubesim.web import data_of
from kubesim.web.rule_sources import rule_modules, rule_sources
from tests.cli.conftest import Call
from tests.stored import EARLIER_DOWNLOAD, RELEASE_0_8, STORED, use_later_version

RECORDING = str(STORED / "run.jsonl.gz")


def test_a_stored_scenario_runs_unchanged(call: Call) -> None:
    done = call("run", str(STORED / "stale-proxy"))
    assert (done.code, done.err) == (0, "")
    assert "✔ node-1 is Ready all the time" in done.out
    assert "✔ the rollout succeeds, as far as the cluster can tell" in done.out


def test_a_stored_scenario_keeps_its_strict_images(call: Call) -> None:
    done = call("run", str(STORED / "0.6.0/strict-images"), "--no-ask")
    assert (done.code, done.err) == (0, "")
    assert "✔ The image cannot be pulled" in done.out


def test_a_stored_manifest_with_an_unquoted_question_mark_gets_one_warning(call: Call) -> None:
    done = call("run", str(STORED / "question-mark"))
    assert (done.code, done.err) == (
        0,
        f"Warning: {STORED / 'question-mark' / 'start.yaml'}, line 8: kubectl rejects the unquoted ? in "
        "'http://shop/items?page=1'; put the value in quotes\n",
    )


def test_static_pods_kustomizations_and_patches_may_also_have_syntax_that_kubectl_rejects(
    call: Call, tmp_path: Path
) -> None:
    shutil.copy(STORED / "question-mark" / "start.yaml", tmp_path)
    (tmp_path / "kustomization.yaml").write_text("resources: [start.yaml]")
    (tmp_path / "patch.yaml").write_text(r'metadata: {annotations: {path: "a\/b"}}')
    spec = {
        "title": "Syntax",
        "until": "1s",
        "cluster": {"nodes": 1, "kubelet": {"staticPods": ["start.yaml"]}},
        "steps": [{"kubectl": ["apply -k .", "patch pod a --patch-file patch.yaml"]}],
    }
    scenario = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": "a"}, "spec": spec}
    (tmp_path / "scenario.yaml").write_text(json.dumps(scenario))
    done = call("run", str(tmp_path / "scenario.yaml"))
    assert (done.code, done.err.count("Warning: ")) == (0, 3)


def test_a_stored_recording_can_be_compared(call: Call) -> None:
    told = json.loads(call("compare", RECORDING, RECORDING, "-o", "json").out)
    assert (told["apiVersion"], told["differs"]) == ("kubesim.dev/comparison/v1", False)


def test_kept_recordings_give_their_stored_comparison(call: Call, monkeypatch: pytest.MonkeyPatch) -> None:
    """They are some of the files of `--keep`. The one with `otherPods` must not count as a run of side B."""
    monkeypatch.chdir(STORED / "0.6.0/comparison")
    stored = json.loads(Path("comparison.json").read_bytes())
    found = json.loads(call("compare", "real", "simulated", "-o", "json").out)
    assert {key: found[key] for key in stored} == stored
    assert found["placements"] == {"Deployment/even": [0], "Deployment/loose": []}
    assert found["expectations"][0]["a"] == {"met": None}


def test_kept_recordings_keep_what_is_not_comparable(call: Call, monkeypatch: pytest.MonkeyPatch) -> None:
    """They are some of the files of `--keep`. The one with `withoutBehaviors` must not count as a run of side B."""
    monkeypatch.chdir(STORED / "0.7.0/comparison")
    found = json.loads(call("compare", "real", "simulated", "-o", "json").out)
    assert (found["status"], len(found["b"]), found["differences"]) == ("not comparable", 1, [])
    assert [each["status"] for each in found["expectations"]] == ["not comparable", "agrees"]


def test_a_stored_recording_explains_the_scheduler(call: Call) -> None:
    pods = json.loads(call("explain-schedule", "--trace", RECORDING, "-o", "json").out)
    assert len(pods) == 10
    assert pods[0] == {"pod": "default/web-767f58dbf7-7c55r", "attempts": 1, "node": "node-3", "message": ""}


@pytest.mark.parametrize("command", ["narrate", "why"])
def test_narrate_and_why_accept_a_stored_recording(command: str, call: Call) -> None:
    arguments = (RECORDING,) if command == "narrate" else ("deploy/web", "--trace", RECORDING, "--verbose")
    done = call(command, *arguments)
    assert done.code == 0
    assert "Deployment web is scaled from 3 to 10" in done.out


def picture_of(name: str, seconds: float) -> Picture:
    data = data_of(read_recording(STORED / name))
    rows = data["changes"] + data["lines"]
    return Picture(data["shown"], (row for row in rows if row.get("t", row.get("seconds", 0)) <= seconds))


def test_a_recording_without_narration_can_be_visualized() -> None:
    """Version 0.1.0 recorded no narration, so it is generated from the recording."""
    assert max(picture_of("run.jsonl.gz", seconds).whole.ready for seconds in (30, 60, 90)) == 10


def test_untyped_narration_lines_are_parsed_on_load() -> None:
    """An old recording has its faults and deadlines only as text."""
    clocks = [clock_of(picture_of("untyped-lines.jsonl.gz", at).nodes["Node node-2"], at) for at in (30, 95, 200, 450)]
    assert clocks == ["", "down, no heartbeat for 41 s", "Pods evicted in 3 min 25 s", "down"]


def test_at_accepts_seconds_or_a_duration(call: Call) -> None:
    file = str(STORED / "untyped-lines.jsonl.gz")
    (said,) = {call("why", "node/node-2", "--trace", file, "--at", at).out for at in ("95", "95s", "1m35s")}
    assert "In 10 s node-2 is marked Ready=Unknown" in said


def test_a_stored_recording_with_decisions_explains_a_crash_loop(call: Call) -> None:
    done = call("why", "deployment/app", "--trace", str(STORED / "0.2.0/decisions.jsonl.gz"), "--at", "100")
    text = " ".join(done.out.split())
    assert "Container app of Pod app-d59b584cc-d4csq exited with code 1" in text
    assert "The backoff is reset after the container has run for 10 min." in text


@pytest.mark.parametrize(("release", "is_strict"), [("0.2.0", False), ("0.7.0", True), ("0.8.0", True)])
def test_a_stored_finding_still_shows_its_outage_with_the_defaults_of_its_release(
    call: Call, release: str, is_strict: bool
) -> None:
    file = STORED / release / "finding/scenario.yaml"
    done = call("run", str(file), "--no-ask")
    assert (done.code, done.err) == (0, "")
    assert "1 of 1 expectations met" in done.out
    expected = Defaults(strict_images=is_strict, rate_limits=is_strict, default_storage=False)
    assert settings_of(load_scenario(file).scenario.spec) == expected


def test_a_stored_import_answers_why_and_what_if(call: Call) -> None:
    imported = str(STORED / "0.2.0/imported")
    assert "Deployment web has 2 of 2 replicas" in call("why", "deployment/web", "--scenario", imported).out
    assert "1 never evicted" in call("what-if", "drain", "node-2", "--on", imported).out


def test_a_stored_import_keeps_its_powered_off_node_and_its_default_storage(call: Call) -> None:
    file = STORED / "0.7.0/imported/scenario.yaml"
    assert "node-2 is down, so no Pod can run there" in call("what-if", "drain", "node-1", "--on", str(file)).out
    assert settings_of(load_scenario(file).scenario.spec).default_storage


def test_a_stored_lab_directory_keeps_its_progress(call: Call, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("KUBESIM_HOME", str(tmp_path / "home"))
    monkeypatch.chdir(shutil.copytree(STORED / "0.2.0/lab", tmp_path / "lab"))
    assert "Hint 1 of 2 for cordoned-node" in call("lab", "hint").out
    done = call("lab", "check")
    assert [line[:7] for line in done.out.splitlines()[:2]] == ["PASS  1", "FAIL  2"]
    assert "Broken rule: cordoned-node" in done.out


def test_a_stored_scenario_keeps_all_its_stops(call: Call) -> None:
    done = call("run", str(STORED / "0.3.0/stops"), "--no-ask", "--strict")
    assert (done.code, done.err) == (0, "")
    assert "The desired state changes from 3 to 10 replicas." in done.out


def test_a_stored_recording_keeps_all_its_stops() -> None:
    stops, omitted = stops_of(read_recording(STORED / "0.3.0/stops.jsonl.gz"))
    assert not omitted
    assert (len(stops), stops[3].words.title) == (10, "One number changes")


@pytest.mark.parametrize(("release", "accepted"), [("0.3.0", "1 finding and 1 warning"), ("0.7.0", "1 untested part")])
def test_a_stored_baseline_still_accepts_its_entries(call: Call, release: str, accepted: str) -> None:
    directory = STORED / release / "baseline"
    done = call("test", "app", str(directory / "app.yaml"), "--depth=1", "--baseline", str(directory / "baseline.yaml"))
    assert done.code == 0
    assert f"{accepted}, accepted by the baseline" in done.out


def test_a_stored_recording_keeps_its_outages(call: Call) -> None:
    file = STORED / "0.4.0/outages.jsonl.gz"
    changes = filter(None, map(OutageReader().read, read_recording(file)))
    assert [(each.time_ns / 1e9, each.states, list(each.cut)) for each in changes] == [
        (0, {}, []),
        (10, {"node-1": "stopped"}, []),
        (10, {}, [("control-plane", "node-2")]),
        (45, {"node-1": "running"}, []),
    ]
    text = " ".join(call("why", "node/node-2", "--trace", str(file), "--at", "40").out.split())
    assert "A network partition between node-2 and control-plane began 30 s ago." in text


@pytest.mark.parametrize(("name", "count"), [("0.2.0/decisions.jsonl.gz", 37), ("0.4.0/outages.jsonl.gz", 39)])
def test_all_rules_of_a_stored_recording_find_their_source_although_modules_have_moved(name: str, count: int) -> None:
    modules = rule_modules(read_recording(STORED / name))
    sources = rule_sources(modules)["rules"]
    assert (len(sources), list(sources)) == (count, list(modules))
    of_kubelet = {rule: module for rule, module in modules.items() if module.startswith("kubesim.kubelet.")}
    assert all(sources[rule]["applied_by"] for rule in of_kubelet)
    files = {f"{module.replace('.', '/')}.py" for module in of_kubelet.values()}
    assert {sources[rule]["path"] for rule in of_kubelet} - files, "at least one of the modules has moved"


def test_a_stored_counterexample_recording_ends_with_its_property() -> None:
    stops, omitted = stops_of(read_recording(STORED / "0.4.0/counterexample.jsonl.gz"), draws=False)
    assert not omitted
    assert "This does not hold: **No Pod exists**." in stops[-1].words.say


def test_stored_parameters_change_a_manifest_a_flag_and_an_expectation(call: Call) -> None:
    command = ("run", str(STORED / "0.4.0/parameters"), "--no-ask")
    assert "2 of 2 expectations met" in call(*command).out
    done = call(*command, "--set=replicas=3", "--set=grace=50s", "--set=delay=5")
    assert (done.code, done.err) == (0, "")
    text = " ".join(done.out.split())
    assert "0:06.000 All replicas available" in text
    assert "web has 3 of 3 replicas" in text
    assert 'where it checks "node-1 is marked Ready=Unknown" Same result as the lesson in 1 of 2 checks' in text


def test_a_stored_course_passes_its_check(call: Call) -> None:
    done = call("course", "check", str(STORED / "0.4.0/class-8"))
    assert done.code == 0
    for step in ("lesson/deleted-pods", "exercise/too-few-replicas", "experiment/drain-budget"):
        assert f"✔ {step}" in done.out


def test_a_stored_download_solves_the_exercise_of_its_course(call: Call) -> None:
    done = call("run", str(STORED / "0.4.0/too-few-replicas.tab.json"), "--course", str(STORED / "0.4.0/class-8"))
    assert (done.code, done.err) == (0, "")
    assert "✔ Four web Pods are available" in done.out
    assert "Solved; hints used: 0." in done.out


def test_a_stored_download_of_a_built_in_exercise_keeps_its_points(call: Call, tmp_path: Path) -> None:
    (tmp_path / "ana").mkdir()
    shutil.copy(STORED / "0.6.0/image-that-is-not-there.tab.json", tmp_path / "ana")
    result = json.loads(call("grade", "image-that-is-not-there", "--students", str(tmp_path), "-o", "json").out)
    assert (result["solved"], result["points"], result["possible"]) == (True, 2, 2)
    assert (result["problem"], result["ignored"]) == ("", [])
    assert result["notes"] == [f"image-that-is-not-there.tab.json: {note}" for note in EARLIER_DOWNLOAD]


def test_a_stored_sweep_of_an_experiment_is_resumed_without_a_run(call: Call, tmp_path: Path) -> None:
    stored = STORED / "0.4.0/drain-budget.sweep.jsonl"
    results = Path(shutil.copy(stored, tmp_path))
    done = call("sweep", str(STORED / "0.4.0/class-8/drain-budget"), "--resume", "--results", str(results))
    assert (done.code, read_results(results)) == (0, read_results(stored))
    assert "6 1 ✔ 5 ✘ 40 s 6 2 ✔ 4 ✔ 20 s yes 6 4 ✘ 3 ✔ 200 ms" in " ".join(done.out.split())


def test_a_stored_link_contains_its_experiment(tmp_path: Path) -> None:
    """tests/js/experiment.test.js reads the results in this link."""
    link = (STORED / "0.4.0/drain-budget.link.txt").read_text("utf-8")
    file = unpack(link.partition("#shared=")[2].partition("&")[0], tmp_path)
    assert file.read_bytes() == (STORED / "0.4.0/class-8/drain-budget/scenario.yaml").read_bytes()
    loaded = load_scenario(file)
    assert (list(loaded.parameters), len(loaded.experiment.measurements)) == (["replicas", "budget"], 2)


def test_a_stored_link_contains_the_manifest_that_its_course_shares(tmp_path: Path) -> None:
    link = (STORED / "0.7.0/no-database.link.txt").read_text("utf-8").strip()
    file = unpack(link.partition("#shared=")[2], tmp_path)
    course = STORED / "0.7.0/class-10"
    assert file.read_bytes() == (course / "no-database/exercise.yaml").read_bytes()
    assert (file.parent.parent / "app.yaml").read_bytes() == (course / "app.yaml").read_bytes()


def test_a_stored_course_whose_exercise_applies_a_shared_manifest_passes_its_check(call: Call) -> None:
    done = call("course", "check", str(STORED / "0.7.0/class-10"))
    assert (done.code, done.err) == (0, "")
    assert "✔ exercise/no-database" in done.out


def test_a_stored_draft_of_a_lesson_fails_the_node_of_its_database_and_the_requests_that_need_it(call: Call) -> None:
    """The frontend's requests fail only through the `calls` of two tiers."""
    done = call("run", str(STORED / "0.7.0/shop"), "--no-ask", "--strict")
    assert (done.code, done.err) == (0, "")
    assert "✔ db has no ready Pod after the failure is detected" in done.out
    assert "✔ at least 1 request from users failed" in done.out


def test_a_stored_draft_of_an_experiment_passes_its_load_on_to_the_backend(call: Call) -> None:
    done = call("run", str(STORED / "0.7.0/rush"), "--no-ask", "--strict")
    assert (done.code, done.err) == (0, "")
    assert "At 12 requests a second, backend has 2 ready Pods." in done.out
    assert "✘ Failed requests" in done.out


def copy_with_other_texts(name: str, parent: Path) -> Path:
    """A copy of a stored scenario in which only `origin` identifies the command that wrote it."""
    file = shutil.copytree(STORED / "0.8.0" / name, parent / name) / "scenario.yaml"
    scenario = yaml.safe_load(file.read_bytes())
    scenario["spec"] |= {"title": "Another title", "about": "Another text."}
    file.write_text(json.dumps(scenario), "utf-8")
    return file


@pytest.mark.parametrize(
    ("name", "command"),
    [
        ("lost-requests", "pytest"),
        ("finding", "test app"),
        ("imported", "import"),
        ("saved", "scenarios save"),
        ("shop", "new"),
    ],
)
def test_a_stored_scenario_keeps_its_origin_after_its_texts_are_edited(name: str, command: str, tmp_path: Path) -> None:
    origin = load_scenario(copy_with_other_texts(name, tmp_path)).scenario.spec.origin
    assert origin.as_origin() == Origin(command, "0.8.0", "v1.37")


def test_a_stored_finding_with_edited_texts_is_not_read_as_a_part_of_the_application(tmp_path: Path) -> None:
    copy_with_other_texts("finding", tmp_path)
    manifest = Path(shutil.copy(STORED / "0.8.0/finding/application.yaml", tmp_path))
    assert manifest_files(tmp_path, "") == [manifest]


def test_a_saved_scenario_keeps_its_result_its_metric_resolution_and_its_private_report(
    call: Call, tmp_path: Path
) -> None:
    file = copy_with_other_texts("saved", tmp_path)
    report, recording = tmp_path / "report.html", tmp_path / "run.jsonl"
    done = call("run", str(file), "--no-ask", "--report", str(report), "--trace", str(recording))
    assert (done.code, done.err) == (0, "")
    assert "✔ Deployment web has 1 ready Pod" in done.out
    assert "--metric-resolution=20s" in recording.read_text("utf-8")
    assert sys.platform == "win32" or stat.S_IMODE(report.stat().st_mode) == 0o600


def test_the_stored_recording_of_a_saved_scenario_with_another_title_is_of_a_users_cluster() -> None:
    """The report of such a recording is private."""
    assert is_of_a_users_cluster(list(read_recording(STORED / "0.8.0/saved.jsonl.gz")))


def test_a_saved_scenario_whose_result_differs_names_its_releases(call: Call, monkeypatch: pytest.MonkeyPatch) -> None:
    use_later_version(monkeypatch)
    done = call("run", str(STORED / "0.8.0/saved"), "--no-ask", "--set", "steps.0.kubectl=get pods")
    assert done.code == 1
    assert f"The file is from {RELEASE_0_8}." in " ".join(done.out.split())


def test_a_stored_import_keeps_the_error_of_its_failing_pod(call: Call) -> None:
    """The copy has a placeholder for the missing Secret, so only the Pod's annotation keeps it from starting."""
    done = call("what-if", "drain", "node-1", "--on", str(STORED / "0.8.0/imported"))
    failing = " ".join(done.out.split()).partition("These Pods were not running before the change")[2]
    assert done.code == 1
    assert "default/unconfigured" in failing
    assert 'CreateContainerConfigError: secret "settings" not found' in failing
    assert "default/training" not in failing


def test_a_stored_draft_can_be_replayed_and_stops_at_the_eviction_of_its_workload(call: Call) -> None:
    file = STORED / "0.8.0/shop/scenario.yaml"
    loaded = load_scenario(file)
    assert (why_not_replayable(loaded), loaded.scenario.spec.replay.host_path_storage) == ("", True)
    done = call("run", str(file), "--no-ask", "--strict")
    assert (done.code, done.err) == (0, "")
    assert "3 of 3 expectations met" in done.out


def test_a_stored_recording_shows_one_call_for_each_request() -> None:
    """It has the paths of only some calls. The results of all are in the `calls` of their requests."""
    stops, omitted = stops_of(read_recording(STORED / "0.8.0/shop.jsonl.gz"))
    assert not omitted
    outage, recovery = (stop.frames[-1].state.flows for stop in stops if stop.figure == "request-path")
    for (requests, calls), failure in ((outage, "timed out"), (recovery, "")):
        assert (calls.title, len(requests.results)) == ("api → cache:6379", 20)
        assert [result.failure for result in calls.results] == [failure] * 20


def test_kept_recordings_keep_the_outage_and_the_answers_of_their_requests(call: Call) -> None:
    kept = STORED / "0.8.0/comparison"
    found = json.loads(call("compare", str(kept / "real"), str(kept / "simulated"), "-o", "json").out)
    assert (found["status"], found["unchecked"]) == ("agrees", [])
    assert [each["remark"] for each in found["expectations"][2:]] == [
        "minikube: 43 until 1:19 (20%, HTTP 500); kubesim: 48 until 1:19 (24%, HTTP 500)",
        "22% of 200 requests on minikube, 24% on kubesim",
        "0 of 39 on minikube, 0 of 39 on kubesim",
    ]


def test_the_stored_recording_of_an_experiment_ends_with_its_measurements_and_settings() -> None:
    last = data_of(read_recording(STORED / "0.8.0/reports.jsonl.gz"))["stops"][-1]
    assert last["title"] == "Results"
    assert {table["heading"]: table["rows"] for table in last["tables"]} == {
        "Measurements": [{"title": "Ready Pods", "value": "2", "goal": "at least 2", "isMet": True}],
        "Settings": [{"title": "Replicas", "value": "2"}],
    }


def test_the_stored_recording_of_a_run_without_a_verdict_ends_with_its_doubt() -> None:
    last = stops_of(read_recording(STORED / "0.8.0/no-verdict.jsonl.gz"), draws=False)[0][-1].words
    assert last.title == "No verdict"
    assert "did not run the code in container report of Job default/report" in last.note


def test_a_stored_sweep_does_not_count_a_run_without_a_verdict_as_a_solution(call: Call, tmp_path: Path) -> None:
    stored = STORED / "0.8.0/reports.sweep.jsonl"
    results = Path(shutil.copy(stored, tmp_path))
    done = call("sweep", str(STORED / "0.8.0/reports"), "--resume", "--results", str(results))
    assert (done.code, read_results(results)) == (2, read_results(stored))
    assert "1 ✘ 1 2 ✔ 2 no verdict" in " ".join(done.out.split())
