"""`pytest --kubesim-context` against a served kubesim, which stands for the real cluster."""

import json
import re
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from kubesim.scenario import load_scenario, run_scenario
from kubesim.sim import run
from tests.e2e.conftest import Served

PROJECTS = Path(__file__).parent / "projects"
PYTEST = (sys.executable, "-m", "pytest", "-q", "--tb=no", "-p", "kubesim.testing.plugin")
SECONDS_MAX = 280


@pytest.fixture(scope="module")
def served(tmp_path_factory):
    served = Served(tmp_path_factory.mktemp("served"))
    served.environment["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"
    served.kubesim("start", "-p", "real", "--nodes=2", "--speed=20")
    yield served
    served.kubesim("delete", "--all")


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    shutil.copytree(PROJECTS, tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)


def repeat(served, *arguments):
    """The exit code, the last line, and each test's part of the summary."""
    done = served.try_(*PYTEST, "--kubesim-context=real", *arguments, seconds=SECONDS_MAX)
    summary = done.output.partition(" kubesim and real ")[2].partition("\n")[2].partition("\n=")[0]
    parts = {part.split()[0].partition("::")[2]: part for part in summary.split("\n\n") if part}
    assert parts, done.output
    return done.code, done.output.splitlines()[-1], parts


def leftovers(served):
    """What a run has not undone."""
    items = json.loads(served.kubesim("kubectl", "-p", "real", "--", "get", "namespaces,nodes", "-o", "json"))["items"]
    return [
        item["metadata"]["name"]
        for item in items
        if {"kubesim.dev/run", "left"} & item["metadata"]["labels"].keys() or item["spec"].get("unschedulable")
    ]


def test_plain_tests_given_tests_and_machines_get_a_verdict(served):
    code, last, parts = repeat(served, "beliefs.py", "--kubesim-seeds=1", "--kubesim-runs=1")
    assert (code, last.partition(" in ")[0]) == (1, "5 failed, 4 passed")
    assert "NO FAILURE SEEN" in parts["test_fixture"]
    for name, example in [
        ("TestInClass::test_given", "test_given(count=2)"),
        ("TestNames::runTest", "uids_0 = create(); recreate(uid=uids_0)"),
    ]:
        assert f"example: {example}\n" in parts[name]
        assert "It fails in 1 of 1 run in kubesim, and in 1 of 1 run on real.\n  CONFIRMED" in parts[name]
    lines = (PROJECTS / "beliefs.py").read_text().splitlines()
    line = next(number for number, text in enumerate(lines, 1) if "cluster.sim" in text)
    assert f"NOT RUN on real: beliefs.py:{line}: it uses cluster.sim" in parts["test_simulator"]
    assert "needs --kubesim-allow-disruption" in parts["test_caught_write"]
    assert "add `@pytest.mark.kubesim_only`" in parts["test_expected_failure_in_the_simulator"]
    assert "Not repeated: 1 test without" in parts[""]
    assert "Not repeated: 2 tests with the marker kubesim_only" in parts[""]
    assert not leftovers(served)


@pytest.mark.full("real-time")
def test_a_test_cannot_leave_its_plan_and_its_faults_are_undone(served):
    served.kubesim("kubectl", "-p", "real", "--", "create", "priorityclass", "precious", "--value=1")
    code, last, parts = repeat(served, "leaving_the_plan.py", "--kubesim-runs=1", "--kubesim-allow-disruption")
    assert (code, last.partition(" in ")[0]) == (1, "4 failed, 1 passed, 1 xpassed")
    assert "NO FAILURE SEEN" in parts["test_crash"]
    assert "the fault crash node-2 did not occur in kubesim" in parts["test_unplanned_fault"]
    assert "may not delete an object that it did not create" in parts["test_foreign_object"]
    for name in ("test_only_real", "test_teardown", "test_expected_failure"):
        assert "FAILS ONLY ON THE REAL CLUSTER" in parts[name]
        assert "lists known differences" in parts[name]
    assert "Pod web is Running and ready" in parts["test_only_real"].partition("its last events:")[2]
    assert not leftovers(served)
    served.kubesim("kubectl", "-p", "real", "--", "delete", "priorityclass", "precious")
    assert "NotReady" not in served.kubesim("kubectl", "-p", "real", "--", "get", "nodes")


@pytest.mark.full("real-time")
def test_a_wait_on_the_real_cluster_sees_the_node_failure_that_the_test_has_injected(served):
    parts = repeat(served, "lost_node.py", "--kubesim-seeds=1", "--kubesim-runs=1", "--kubesim-allow-disruption")[2]
    assert "CONFIRMED" in parts["test_back_soon"]
    assert not leftovers(served)


@pytest.mark.full("real-time")
def test_an_example_that_fails_with_most_seeds_is_preferred(served):
    parts = repeat(served, "tie.py")[2]
    for name, call in [("test_given", "test_given"), ("TestMachine::runTest", "create")]:
        assert f"example: {call}(replicas=1)" in parts[name]
        assert f"so this one is used: {call}(replicas=2)" in parts[name]
        assert "It fails in 20 of 20 runs in kubesim" in parts[name]
        assert "CONFIRMED" in parts[name]
    assert "It has 1 node, so this one is used: create(nodes=2)" in parts["TestSizes::runTest"]
    assert "CONFIRMED" in parts["TestSizes::runTest"]
    assert re.search(r"tie.py:\d+: it needs 3 schedulable nodes", parts["TestTooLarge::runTest"])


@pytest.mark.full("real-time")
def test_a_wrong_timer_differs(served):
    part = repeat(served, "changed_timer.py")[2]["test_retry"]
    assert "It fails in 20 of 20 runs in kubesim, and in 0 of 2 runs on real.\n  DIFFERS" in part


@pytest.mark.full("real-time")
def test_ctrl_c_cleans_up_and_keeps_the_result(served):
    command = [*PYTEST, "long_wait.py", "--kubesim-context=real", "--kubesim-seeds=1", "--kubesim-allow-disruption"]
    with subprocess.Popen(command, env=served.environment, stdout=subprocess.PIPE, text=True) as process:
        while "node-1" not in leftovers(served):
            assert process.poll() is None
        process.send_signal(signal.SIGINT)
        output = process.stdout.read()
    assert process.returncode == pytest.ExitCode.INTERRUPTED
    assert "INTERRUPTED on real" in output
    assert "1 passed" in output
    assert not leftovers(served)


@pytest.mark.full("real-time")
@pytest.mark.parametrize(
    ("arguments", "error"),
    [
        (["--kubesim-context="], "needs the name of a context"),
        (["--kubesim-context=absent"], '"absent"'),
        (["--kubesim-context=real", "--kubesim-runs=0"], "at least 1"),
        (["--kubesim-context=real", "-p", "xdist.plugin", "-n2"], "cannot be used with -n"),
    ],
)
def test_a_wrong_option_runs_no_test(served, arguments, error):
    done = served.try_(*PYTEST, "beliefs.py", *arguments)
    assert done.code == pytest.ExitCode.USAGE_ERROR
    assert error in done.output


@pytest.mark.full("real-time")
def test_an_unknown_context_must_be_allowed_and_is_never_used_without_the_option(unused_ports):
    config = {
        "clusters": [{"name": "c", "cluster": {"server": f"http://127.0.0.1:{unused_ports}"}}],
        "users": [{"name": "u", "user": {}}],
        "contexts": [{"name": "production", "context": {"cluster": "c", "user": "u"}}],
        "current-context": "production",
    }
    other = Served(Path.cwd())
    other.environment["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"
    Path("kubeconfig").write_text(json.dumps(config))
    command = (*PYTEST, "long_wait.py", "--kubesim-context=production")
    assert "--kubesim-allow-context production" in other.try_(*command).output
    assert "cannot be reached" in other.try_(*command, "--kubesim-allow-context=production").output
    assert other.try_(*command[:-1]).code == 0


def test_the_simulated_runs_of_a_race_keep_its_timing(served):
    parts = repeat(served, "race.py", "-k", "not plain and not tie", "--kubesim-seeds=2", "--kubesim-runs=1")[2]
    for part in parts["test_data"], parts["TestMachine::runTest"]:
        assert "It fails in 2 of 2 runs in kubesim, and in 1 of 1 run on real.\n  CONFIRMED" in part
        assert "In kubesim, " in part
    assert re.search(r"example: test_data\(\); Draw 1: (\d)\n  in kubesim: \1 ", parts["test_data"])
    assert re.search(r"UNDECIDED: a pass is no contradiction.* In kubesim, .*controller-manager", parts["test_unseen"])
    assert "NO FAILURE SEEN" in parts["test_busier_if_late"]
    assert "In kubesim, " not in parts["test_busier_if_late"]


@pytest.mark.full("real-time")
def test_the_search_for_a_steadier_example_keeps_the_timing(served):
    part = repeat(served, "race.py::test_tie")[2]["test_tie"]
    assert "example: test_tie(is_certain=False)" in part
    assert "so this one is used: test_tie(is_certain=True)" in part
    assert "It fails in 20 of 20 runs in kubesim, and in 1 of 1 run on real.\n  CONFIRMED" in part


@pytest.mark.full("real-time")
def test_a_failure_on_the_real_cluster_alone_is_searched_for_a_race_and_saved(served):
    parts = repeat(served, "race.py", "-k", "plain", "--kubesim-seeds=1")[2]
    for part in parts["test_plain"], parts["test_plain_given"]:
        assert "It fails in 0 of 1 run in kubesim, and in 1 of 1 run on real.\n  CONFIRMED" in part
        loaded = load_scenario(Path(part.partition("kubesim run ")[2].split()[0], "scenario.yaml"))
        spec = loaded.scenario.spec
        assert spec.steps[0].fault.late_events == "controller-manager"
        assert "ReplicaSet" in spec.counterexample.read_objects
    assert run(lambda: run_scenario(loaded, lambda _: None)).has_failed


@pytest.mark.full("real-time")
def test_an_image_that_only_the_real_cluster_lacks_is_named(served):
    parts = repeat(served, "explained.py", "-k", "image", "--kubesim-seeds=2", "--kubesim-runs=1")[2]
    assert "CONFIRMED" in parts["test_missing_image"]
    assert "could not pull" not in parts["test_missing_image"]
    assert "real could not pull nginx:1.161, unlike kubesim" in parts["test_image_that_only_kubesim_pulls"]


@pytest.mark.full("real-time")
def test_the_advice_precedes_the_only_real_run_of_a_test_that_fails_too_early(served):
    command = (*PYTEST, "explained.py::test_too_early", "--kubesim-context=real", "--kubesim-seeds=2")
    output = served.try_(*command, seconds=SECONDS_MAX).output
    assert output.index("allow more time") < output.index("run 1 of at most 1")
    assert "run 2" not in output
    assert "run 2 on real" in served.try_(*command, "--kubesim-runs=2", seconds=SECONDS_MAX).output


@pytest.mark.full("real-time")
def test_a_delay_of_the_test_is_repeatable_and_a_wrong_call_is_not(served):
    parts = repeat(served, "explained.py", "-k", "delay or wrong", "--kubesim-seeds=2")[2]
    assert "in 0 of 3 runs on real.\n  UNDECIDED: a pass is no contradiction" in parts["test_own_delay"]
    assert 'it ended with UnknownKindError: unknown resource type "jbos"' in parts["test_wrong_call"]
