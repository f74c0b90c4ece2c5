"""The GitHub Action and the hooks for pre-commit, run as their hosts would run them."""

import os
import shlex
import sys
from pathlib import Path

import pytest
import yaml

from tests.e2e.conftest import Done, Served

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900), pytest.mark.full("programs")]

ROOT = Path(__file__).parents[3]
SINGLE_REPLICA = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: nginx, readinessProbe: {httpGet: {port: 80}}}]}
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}
"""


@pytest.fixture(scope="module")
def runner_temp(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Shared as by two steps of one job, so the dependencies are installed once."""
    return tmp_path_factory.mktemp("runner")


def run_action(runner: Served, temp: Path, given: dict[str, str]) -> Done:
    """Runs the action's step with these inputs. GitHub's files for its results are in `runner.home`."""
    action = yaml.safe_load((ROOT / "action.yml").read_text())
    inputs = {name: each["default"] for name, each in action["inputs"].items()}
    assert given.keys() <= inputs.keys()
    inputs |= {"python": sys.executable, **given}
    (step,) = (each for each in action["runs"]["steps"] if "run" in each)
    paths = {name: runner.home / name for name in ("GITHUB_PATH", "GITHUB_ENV", "GITHUB_OUTPUT", "GITHUB_STEP_SUMMARY")}
    paths |= {"RUNNER_TEMP": temp, "GITHUB_ACTION_PATH": ROOT, "HOME": Path.home()}  # pip's settings.
    runner.environment |= {name: str(path) for name, path in paths.items()}
    runner.environment |= {
        name: inputs[value.split()[1].removeprefix("inputs.")] for name, value in step["env"].items()
    }
    return runner.try_("bash", "-eo", "pipefail", "-c", step["run"], seconds=700)


def test_the_action_tests_an_application(unstarted: Served, runner_temp: Path) -> None:
    """A finding fails the step, and is in the summary and the outputs."""
    manifest = unstarted.home / "my app.yaml"
    manifest.write_text(SINGLE_REPLICA)
    given = {"manifests": f"{manifest}\n\n", "nodes": "4", "test-options": "--zones 2 --depth 1"}
    done = run_action(unstarted, runner_temp, given)
    assert done.code == 1, done.output
    assert "1 finding" in (unstarted.home / "GITHUB_STEP_SUMMARY").read_text()
    outputs = dict(line.split("=", 1) for line in (unstarted.home / "GITHUB_OUTPUT").read_text().splitlines())
    assert "<failure" in Path(outputs["junit"]).read_text()
    assert [path.parent.name for path in Path(outputs["findings"]).glob("*/scenario.yaml")] == ["single-replica-web"]
    assert "kubeconfig" not in outputs


def test_the_job_of_the_manual_compares_with_the_base_branch(
    unstarted: Served, runner_temp: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The pull request is a shallow clone. A stub script replaces Helm."""
    workflow = (ROOT / "packaging/github/test-app.yml").read_text()
    assert workflow.partition("\n")[2] in (ROOT / "docs/testing-applications.md").read_text()
    given = next(step["with"] for step in yaml.safe_load(workflow)["jobs"]["test"]["steps"] if "id" in step)
    origin = unstarted.home / "origin"
    (origin / "chart").mkdir(parents=True)
    (origin / "chart" / "app.yaml").write_text(SINGLE_REPLICA)
    (origin / given["baseline"]).write_text("{version: 1, accepted: [{kind: outage, subject: Service default/old}]}")
    script = f"""
        cd {shlex.quote(str(origin))}; git init -q -b main; git add .
        commit="git -c user.name=a -c user.email=a@b commit"
        $commit -qm one; git checkout -qb change; sed -i.old 's/app: web/app: shop/g' chart/app.yaml; $commit -qam two
        git clone -q --depth=1 "file://$PWD" ../clone
        mkdir ../tools; printf '#!/bin/sh\\ncat "$3/app.yaml"\\n' > ../tools/helm; chmod +x ../tools/helm
    """
    unstarted.run("bash", "-ec", script)
    unstarted.environment["PATH"] = f"{unstarted.home / 'tools'}:{unstarted.environment['PATH']}"
    monkeypatch.chdir(unstarted.home / "clone")
    done = run_action(unstarted, runner_temp, {**given, "compare-with": "main", "test-options": "--depth 1"})
    assert done.code == 1, done.output
    assert "✘ The upgrade of Deployment default/web is rejected" in done.output
    assert "Single replica" not in done.output
    assert "entry outage of Service default/old no longer applies" in done.output
    assert len(unstarted.run("git", "worktree", "list").splitlines()) == 1


def test_the_example_of_the_action_passes(unstarted: Served, runner_temp: Path) -> None:
    uses, later = yaml.safe_load((ROOT / "packaging/github/example.yml").read_text())["jobs"]["test"]["steps"]
    done = run_action(unstarted, runner_temp, uses["with"])
    assert done.code == 0, done.output
    environment = unstarted.environment
    environment |= dict(line.split("=", 1) for line in (unstarted.home / "GITHUB_ENV").read_text().splitlines())
    environment |= {
        "PATH": f"{(unstarted.home / 'GITHUB_PATH').read_text().strip()}:{os.environ['PATH']}",
        "HOME": str(unstarted.home),
    }
    assert unstarted.run("bash", "-ec", later["run"]).endswith("node/node-2 condition met\n")


def test_the_action_finds_the_programs_of_a_windows_environment(unstarted: Served, tmp_path: Path) -> None:
    scripts = tmp_path / "kubesim" / "venv" / "Scripts"
    scripts.mkdir(parents=True)
    for name in ("python", "kubesim"):
        (scripts / f"{name}.exe").write_text(f'#!/bin/sh\necho {name} "$1"\n')
        (scripts / f"{name}.exe").chmod(0o755)
    done = run_action(unstarted, tmp_path, {"python": "true"})
    assert (done.code, done.output.splitlines()) == (0, ["python -m", "python -m", "kubesim start"])


@pytest.mark.parametrize("kind", ["scenario", "exercise"])
def test_a_hook_fails_when_a_lesson_does(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, kind: str) -> None:
    hooks = {hook["id"]: hook for hook in yaml.safe_load((ROOT / ".pre-commit-hooks.yaml").read_text())}
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(Path(sys.executable).parent))  # As on Windows, it has no `sh`.
    author, file = Served(tmp_path), Path("mine", f"{kind}.yaml")
    author.kubesim("new", kind, "mine")
    hook = (*shlex.split(hooks[f"kubesim-{kind}s"]["entry"]), str(file))
    author.run(*hook)
    met, unmet = {"scenario": ("[Available]", "[ReplicaFailure]"), "exercise": (".available", ".unavailable")}[kind]
    file.write_text(file.read_text().replace(met, unmet))
    assert author.try_(*hook).code == 1


@pytest.mark.parametrize(
    ("inputs", "code", "words"),
    [
        ("RENDER='helm template old --dependency-update'", 0, "--from"),
        ("RENDER='helm template old'", 2, "`render` fails in a new checkout of main"),
        ('RENDER="helm template $PWD/old"', 2, "`render` fails"),
        ("RENDER='helm template old --dependency-update -f new/values.yaml'", 2, "`render` fails"),
        ("RENDER='helm template ./new -f old/values.yaml'", 0, "the application does not exist in main"),
        ("MANIFESTS=new", 0, "the application does not exist in main"),
        ("MANIFESTS=rendered.yaml", 2, "rendered.yaml is not committed"),
        ("MANIFESTS='old\nrendered.yaml'", 0, "The upgrade of rendered.yaml is not tested"),
    ],
)
def test_the_action_skips_the_upgrade_only_for_a_new_application(
    unstarted: Served, inputs: str, code: int, words: str
) -> None:
    """`echo` replaces kubesim. A function replaces Helm, and needs the chart's dependencies and its values."""
    script = f"""
        cd {shlex.quote(str(unstarted.home))}; git init -q -b main work; cd work; git remote add origin .
        commit="git -c user.name=a -c user.email=a@b commit"
        add() {{ mkdir $1; touch $1/{{Chart,values}}.yaml; git add .; $commit -qm $1; }}
        add old; git checkout -qb change; add new; touch {{old,new}}/charts rendered.yaml
        helm() {{ [[ -e $2/charts || $3 = --dependency-update ]] && [ -e "${{5:-$2}}" ]; }}; export -f helm
        export GITHUB_OUTPUT=../output GITHUB_STEP_SUMMARY=../summary COMPARE_WITH=main {inputs}
        bash {shlex.quote(str(ROOT / "packaging/github/test-app.sh"))} echo "$(dirname "$PWD")"
    """
    done = unstarted.try_("bash", "-ec", script)
    assert (done.code, words in done.output) == (code, True), done.output
