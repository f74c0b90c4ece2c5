"""A third-party scenario can run Python and read files outside its directory, so the user is asked first."""

import io
import json
import socket
from contextlib import nullcontext
from pathlib import Path
from unittest.mock import Mock

import pytest

from kubesim.cli import pre_commit
from kubesim.cli.shared import trust
from kubesim.lessons.exercise import load_exercise
from kubesim.scenario import ScenarioError
from kubesim.serve.courses.exercise_cluster import settings_of
from kubesim.serve.daemon.serve import Service
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Profile
from kubesim.site.browser.journal import OpeningError, Start
from kubesim.site.browser.links import pack_directory
from kubesim.site.browser.tab_cluster import file_for
from tests.cli.cluster.test_component import KUBECONFIG
from tests.cli.conftest import Call, Files
from tests.serve.daemon.test_host_webhooks import webhook
from tests.serve.tiny_experiment import SCENARIO as EXPERIMENT

PLUGIN = """\
from kubesim.scheduler.framework.interface import Plugin

print("I run")


class Mine(Plugin):
    name = "Mine"
"""
SCHEDULER = """\
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
profiles: [{plugins: {multiPoint: {enabled: [{name: mine.py:Mine}]}}}]
"""
PRIVATE = "{apiVersion: v1, kind: Pod, metadata: {name: secret}, spec: {containers: [{name: a, image: nginx}]}}"
SCENARIO = """\
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {{name: lesson}}
spec:
  title: A scenario from a stranger
  until: 1s
  cluster: {{nodes: 1, {cluster}}}
  steps:
    - at: 0s
      kubectl: {command}
"""
COURSE = "{name: foreign, title: A, about: A, chapters: [{title: A, minutes: 5, steps: [exercise/task]}]}"
EXERCISE = """\
apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata: {name: task}
spec:
  title: A
  question: A
  because: A
  cluster: {nodes: 1, schedulerConfig: scheduler.yaml}
  expect: [{say: a Pod exists, now: {get: pods, count: 1}}]
  hints: [A]
  solution: [run a --image=nginx]
"""


@pytest.fixture
def foreign(files: Files, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Files:
    """A scenario with a scheduler plugin of its own."""
    monkeypatch.setenv("KUBESIM_HOME", str(tmp_path / "home"))
    files.change("scenario.yaml", "    nodes: 1\n", "    nodes: 1\n    schedulerConfig: scheduler.yaml\n")
    (tmp_path / "scheduler.yaml").write_text(SCHEDULER)
    (tmp_path / "mine.py").write_text(PLUGIN)
    return files


def test_without_a_terminal_python_needs_the_option_every_time(foreign: Files, call: Call) -> None:
    code, out, err = call("run", foreign.scenario, "--allow-scripts")
    assert (code, "I run" in out, err) == (0, True, "")
    code, out, err = call("run", foreign.scenario)
    assert (code, out) == (2, "")
    assert err.endswith("runs Python on this machine (mine.py:Mine); if you trust it, add --allow-scripts\n")


def test_a_pre_commit_hook_passes_the_option_on(foreign: Files) -> None:
    assert pre_commit.check_files("scenario", ["--allow-scripts", str(foreign.scenario)]) == 0
    assert pre_commit.check_files("scenario", [str(foreign.scenario)]) == 2


def test_untrusted_refuses_python_and_show_never_runs_it(foreign: Files, call: Call) -> None:
    code, out, err = call("run", foreign.scenario, "--untrusted", "--allow-scripts")
    assert (code, out) == (2, "")
    assert err.endswith("runs Python on this machine (mine.py:Mine); --untrusted forbids that\n")
    code, out, _ = call("scenarios", "show", foreign.scenario)
    assert (code, "I run" in out, "schedulerConfig" in out) == (0, False, True)


def test_on_a_terminal_trust_is_requested_once_per_directory(foreign: Files, monkeypatch: pytest.MonkeyPatch) -> None:
    answers = [False, True]
    monkeypatch.setattr(trust, "has_terminal", lambda: True)
    monkeypatch.setattr(trust.click, "confirm", lambda *_, **__: answers.pop(0))
    with pytest.raises(ScenarioError, match="you do not trust it"):
        trust.load_with_consent(foreign.scenario)
    for _ in range(2):
        assert trust.load_with_consent(foreign.scenario).path == Path(foreign.scenario)
    assert answers == []


def scenario_with(directory: Path, cluster: str = "", command: str = "get nodes") -> str:
    """Writes DIRECTORY/lesson, with links to a private manifest and a private directory beside it."""
    lesson = directory / "lesson"
    for name in ("lesson/m", "lesson/deep/er", "lesson/k", "lesson/lib:", "private"):
        (directory / name).mkdir(parents=True)
    (directory / "private" / "pod.yaml").write_text(PRIVATE)
    for link in ("m/pod.yaml", "deep/er/pod.yaml", "k/pod.yaml", "pod.yaml"):
        (lesson / link).symlink_to(directory / "private" / "pod.yaml")
    (lesson / "linked").symlink_to(directory / "private")
    (lesson / "k" / "kustomization.yaml").write_text("resources: [pod.yaml]")
    for name in ("mine.py", "lib:/mine.py"):
        (lesson / name).write_text(PLUGIN)
    (lesson / "scheduler.yaml").write_text(SCHEDULER)
    (lesson / "like-a-url.yaml").write_text(SCHEDULER.replace("mine.py:Mine", '"lib://mine.py:Mine"'))
    (lesson / "extender.yaml").write_text(SCHEDULER.partition("profiles")[0] + "extenders: [{urlPrefix: 'mine.py:f'}]")
    (lesson / "scenario.yaml").write_text(SCENARIO.format(cluster=cluster, command=command))
    return str(lesson)


@pytest.mark.parametrize(
    "cluster",
    ["scheduler_config: scheduler.yaml", "schedulerConfig: like-a-url.yaml", "schedulerConfig: extender.yaml"],
)
@pytest.mark.parametrize("command", ["run", "sweep"])
def test_untrusted_python_is_refused_however_it_is_named(
    tmp_path: Path, call: Call, command: str, cluster: str
) -> None:
    code, out, err = call(command, scenario_with(tmp_path, cluster), "--untrusted")
    assert (code, out) == (2, "")
    assert "runs Python on this machine" in err


@pytest.mark.parametrize(
    ("cluster", "command"),
    [
        ("", "apply -f m"),
        ("", "apply -f linked"),
        ("", "apply -R -f deep"),
        ("", "apply -R -f .."),
        ("", "create -f linked/../private/pod.yaml"),
        ("", "apply -k k"),
        ("", "apply -k linked"),
        ("", "create configmap a --from-file=m"),
        ("", "create configmap a --from-file=linked"),
        ("", "create configmap a --from-env-file=pod.yaml"),
        ("", "patch node node-1 --patch-file=pod.yaml"),
        ("schedulerConfig: pod.yaml", "get nodes"),
        ("kubelet: {staticPods: [pod.yaml]}", "get nodes"),
    ],
)
def test_an_untrusted_scenario_reads_no_outside_file(tmp_path: Path, call: Call, cluster: str, command: str) -> None:
    code, out, err = call("run", scenario_with(tmp_path, cluster, command), "--untrusted")
    assert (code, "secret" in out + err) == (2, False)
    assert "reads files outside its directory" in err or "can only read files in its own directory" in err


@pytest.mark.parametrize(
    "command",
    [
        "sweep LESSON --seeds 1 --results RESULTS",
        "what-if drain node-1 --on LESSON",
        "report LESSON --output markdown",
        "start --scenario LESSON",
        "scheduler compare LESSON default scheduler.yaml",
    ],
)
def test_every_command_asks_for_trust_before_it_imports_python(
    tmp_path: Path, call: Call, monkeypatch: pytest.MonkeyPatch, command: str
) -> None:
    monkeypatch.setenv("KUBESIM_HOME", str(tmp_path / "home"))
    monkeypatch.setenv("KUBECONFIG", str(tmp_path / "config"))
    monkeypatch.setattr(trust, "has_terminal", lambda: True)
    monkeypatch.setattr(trust.click, "confirm", lambda *_, **__: False)
    places = {"LESSON": scenario_with(tmp_path, "schedulerConfig: scheduler.yaml"), "RESULTS": str(tmp_path / "out")}
    code, out, err = call(*(places.get(word, word) for word in command.split()))
    assert (code, "I run" in out) == (2, False)
    assert "runs Python on this machine (mine.py:Mine), and you do not trust it" in err


@pytest.mark.parametrize(
    "command",
    [
        "run lesson",
        "sweep lesson --seeds 1 --results out",
        "what-if drain node-1 --on lesson",
        "test app private/pod.yaml --on lesson",
        "report lesson --output markdown",
        "narrate lesson",
        "why pod/a --scenario lesson",
        "explain-schedule a --scenario lesson",
        "trace-packet a b --scenario lesson",
        "start --scenario lesson",
        "scheduler compare lesson default lesson/scheduler.yaml",
        "replay lesson",
        "record --scenario lesson -o out.jsonl",
        "compare scenario lesson",
        "compare lessons lesson",
        "exercise start course/task",
        "exercise test course/task",
        "grade course/task --students private",
        "new autograder out course",
        "course start ./course",
        "course open ./course",
        "course check course",
        "lab start ./lab out",
    ],
)
def test_without_a_terminal_every_command_needs_the_option_to_import_python(
    tmp_path: Path, call: Call, monkeypatch: pytest.MonkeyPatch, command: str
) -> None:
    """The Python exits at once, so that the command does no more."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("KUBESIM_HOME", str(tmp_path / "home"))
    monkeypatch.setenv("KUBECONFIG", str(tmp_path / "config"))
    scenario_with(tmp_path, "schedulerConfig: scheduler.yaml")
    exits = "print('I run'); raise KeyboardInterrupt"
    for name, text in {
        "config": KUBECONFIG,
        "lesson/mine.py": exits,
        "lab/lab.py": exits,
        "course/course.yaml": COURSE,
        "course/task/exercise.yaml": EXERCISE,
        "course/task/scheduler.yaml": SCHEDULER,
        "course/task/mine.py": exits,
    }.items():
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text(text)
    code, out, err = call(*command.split())
    assert (code != 0, "I run" in out) == (True, False)
    assert "if you trust it, add --allow-scripts" in out + err
    assert "I run" in call(*command.split(), "--allow-scripts").out


@pytest.mark.parametrize("had_python", [False, True])
def test_python_that_an_exercise_gets_after_its_start_does_not_run(
    tmp_path: Path, call: Call, had_python: bool
) -> None:
    file = Path(scenario_with(tmp_path)) / "exercise.yaml"
    file.write_text(EXERCISE if had_python else EXERCISE.replace(", schedulerConfig: scheduler.yaml", ""))
    profile = Profile(tmp_path / "home", "exercise")
    profile.save(settings_of(load_exercise(file), tmp_path))
    file.write_text(EXERCISE)
    code, out, err = call("exercise", "question", "--data-dir", str(profile.home))
    assert (code == 0, "I run" in out, "not allowed" not in err) == (had_python,) * 3
    with nullcontext() if had_python else pytest.raises(ServiceError, match="not allowed"):
        Service(profile, profile.settings(), print, io.StringIO())


@pytest.mark.parametrize(
    ("file", "test", "needs_consent"),
    [
        (".kubesim/a.json", "test_a.py", False),
        ("report/a.json", "test_a.py", True),
        (".kubesim/a.json", "../test_a.py", True),
        (".kubesim/a.json", "-pmodule", True),
    ],
)
def test_only_a_failure_of_the_current_project_is_replayed_without_consent(
    tmp_path: Path, call: Call, monkeypatch: pytest.MonkeyPatch, file: str, test: str, needs_consent: bool
) -> None:
    (tmp_path / "project" / file).parent.mkdir(parents=True)
    monkeypatch.chdir(tmp_path / "project")
    monkeypatch.setattr("subprocess.run", lambda *_, **__: Mock(returncode=0))
    Path("test_a.py").touch()
    Path("../test_a.py").touch()
    Path(file).write_text(json.dumps({"test": f"{test}::test_a", "faults": [], "arguments": {}, "reason": ""}))
    assert ("--allow-scripts" in call("test", "replay", file).err) == needs_consent
    assert call("test", "replay", file, "--allow-scripts").code == 0


@pytest.mark.parametrize("options", [(), ("--untrusted",)])
def test_a_scenario_calls_no_webhook_url_without_consent(tmp_path: Path, call: Call, options: tuple[str, ...]) -> None:
    """With --speed the event loop can use sockets, so the URL needs consent."""
    lesson = Path(scenario_with(tmp_path, command="[apply -f hook.json, create configmap a]"))
    with socket.create_server(("127.0.0.1", 0)) as server:
        (lesson / "hook.json").write_text(json.dumps(webhook(f"https://127.0.0.1:{server.getsockname()[1]}/")))
        code, _, err = call("run", str(lesson), *options, "--speed", "1000")
    assert code == 2
    assert "kubesim blocks this call to the network of your machine" in err


def test_the_settings_of_a_download_cannot_select_python(tmp_path: Path) -> None:
    shared = tmp_path / "tiny"
    shared.mkdir()
    text = EXPERIMENT.replace("default: 1}", "default: 1}\n    config: {title: A, values: [a, b], default: a}")
    (shared / "scenario.yaml").write_text(text.replace("{nodes: 1}", '{nodes: 1, schedulerConfig: "${config}"}'))
    (shared / "a").write_text(SCHEDULER.partition("profiles")[0])
    (shared / "b").write_text(SCHEDULER.replace("mine.py", "module"))
    start = Start(shared=pack_directory(shared), settings=("config=b",))
    with pytest.raises(OpeningError, match="contains Python code"):
        file_for(start, tmp_path)


def test_control_sequences_in_a_scenario_are_escaped(files: Files, call: Call) -> None:
    files.change("scenario.yaml", "title: Mine", 'title: "Mine \\e[2J"')
    files.change("scenario.yaml", "say: the Pod runs", 'say: "the \\e]0;x\\a Pod runs"')
    (files.folder / "lesson.md").write_text("# \x1b[31mred\n")
    for arguments in (("run", files.scenario), ("scenarios", "show", files.scenario)):
        code, out, _ = call(*arguments)
        assert (code, "\x1b" in out, "^[" in out) == (0, False, True)
