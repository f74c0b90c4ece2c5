"""The main commands with Python for Windows. `make windows` runs this file under Wine; CI does not collect it."""

import asyncio
import gc
import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import redirect_stderr, redirect_stdout
from functools import partial
from http.cookiejar import CookieJar
from io import BytesIO, TextIOWrapper
from pathlib import Path
from urllib.request import HTTPCookieProcessor, ProxyHandler, build_opener

import click
import pytest

from kubesim.cli.cluster.minikube_env import variables
from kubesim.cli.inspect.top.app import Top
from kubesim.cli.main import COMMANDS, main
from kubesim.cli.main import kubesim as root_command
from kubesim.serve.control.client import ask
from kubesim.serve.profiles.daemon import wait_until_gone
from kubesim.serve.profiles.profile import Profile
from kubesim.system.processes import Signal, send_signal
from kubesim.testing import crd, eventually, kopf_operator

ROOT = Path(__file__).parents[3]
KUBESIM = Path(sys.executable).with_name("kubesim.exe")
LINUX_TRACE = ROOT / os.environ["LINUX_TRACE"]

pytestmark = pytest.mark.timeout(1800)


def executable(*words: str | Path, stdin: str = "") -> str:
    done = subprocess.run([KUBESIM, *words], input=stdin.encode(), capture_output=True, check=False)
    printed = (done.stdout + done.stderr).decode()
    assert done.returncode == 0, printed
    return printed


def kubesim(*words: str | Path, code: int = 0) -> str:
    """Runs a command in this process, because imports are slow under Wine."""
    with TextIOWrapper(BytesIO(), "utf-8") as output:
        with redirect_stdout(output), redirect_stderr(output), pytest.raises(SystemExit) as ended:
            main([str(word) for word in words])
        gc.enable()
        output.seek(0)
        printed = output.read()
    assert ended.value.code == code, printed
    return printed


def kubectl(*words: str) -> str:
    return kubesim("kubectl", "--builtin", "--", *words)


@pytest.fixture(scope="module", autouse=True)
def home(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """A data directory whose name has a space and a letter outside ASCII, as the names of users do."""
    directory = tmp_path_factory.mktemp("user") / "Zoë Smith"
    directory.mkdir()
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("KUBESIM_HOME", str(directory))
        patch.setenv("KUBECONFIG", str(directory / "kubeconfig"))
        patch.setenv("KUBESIM_DEBUG", "1")
        patch.chdir(directory)
        yield directory
        kubesim("delete", "--all")


@pytest.fixture(scope="module")
def served(home: Path) -> Profile:
    assert '"kubesim" is up' in executable("start")
    kubectl("create", "deployment", "web", "--image=nginx", "--replicas=2")
    kubectl("rollout", "status", "deployment/web")
    return Profile(home)


def help_pages(command: click.Command, context: click.Context) -> Iterator[str]:
    yield command.get_help(click.Context(command, context, context.info_name))
    if isinstance(command, click.Group):
        for name in command.list_commands(context):
            yield from help_pages(command.get_command(context, name), context)


def test_every_command_has_its_help() -> None:
    assert sys.platform == "win32"
    assert "Start a cluster and point kubectl at it." in executable("--help")
    pages = list(help_pages(root_command, click.Context(root_command, info_name="kubesim")))
    assert len(pages) > len(COMMANDS)
    assert all(page.startswith("Usage: ") for page in pages)


def test_a_lesson_has_the_same_trace_as_on_linux(home: Path) -> None:
    printed = executable("run", "node-failure", "--no-ask", "--trace", "trace.jsonl", "--report", "report.html")
    assert "8 of 8 expectations met" in printed
    assert "✔" in printed
    assert (home / "trace.jsonl").read_bytes() == LINUX_TRACE.read_bytes()
    assert "node-2" in kubesim("narrate", "trace.jsonl")


def test_the_scripts_of_the_minikube_environment_run_kubesim(home: Path) -> None:
    assert "$Env:PATH = " in executable("minikube-env", "--shell", "powershell")
    changes = variables.applied(os.environ, home, sys.executable)
    environment = {name: value for name, value in {**os.environ, **changes}.items() if value is not None}
    script = 'minikube start && kubectl get nodes -l "minikube.k8s.io/primary=true" && minikube delete'
    done = subprocess.run(script, shell=True, env=environment, input=b"", capture_output=True, check=False)
    assert done.returncode == 0, done.stderr
    assert b"control-plane" in done.stdout


def test_a_sweep_uses_several_processes() -> None:
    assert "4" in kubesim("sweep", "scale-up-and-down", "--seeds", "4")


def test_a_served_cluster_is_inspected(served: Profile) -> None:
    assert "already running" in kubesim("start")
    assert "Running" in kubesim("status")
    assert "is in use" in kubesim("start", "-p", "other", "--port", str(served.settings().port), code=2)
    assert "ReplicaSet" in kubesim("why", "deployment/web")
    assert "service_is_ready" in kubesim("logs")


def test_standard_input_reaches_kubectl_and_the_shells(served: Profile) -> None:
    text = "é→\ntwo\n"
    assert executable("kubectl", "--builtin", "exec", "-i", "deployment/web", "--", "cat", stdin=text) == text
    assert executable("shell", stdin="echo é→; kubesim ssh node-2 hostname\n") == "é→\nnode-2\n"


def test_kubectl_reads_paths_with_backslashes(served: Profile, home: Path) -> None:
    (home / "app").mkdir()
    (home / "app/map.yaml").write_text("apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: map\n")
    (home / "app/kustomization.yaml").write_text("namePrefix: my-\nresources: [map.yaml]\n")
    assert kubectl("apply", "-f", r".\app\map.yaml") == "configmap/map created\n"
    assert kubectl("apply", "-k", str(home / "app")) == "configmap/my-map created\n"
    assert '"map.yaml"' in kubectl("create", "configmap", "file", r"--from-file=app\map.yaml", "-o", "json")


def test_kubectl_runs_an_editor(served: Profile, home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    editor = home / "editor.py"
    editor.write_text(
        "import pathlib, sys\n"
        "file = pathlib.Path(sys.argv[1])\n"
        "file.write_bytes(file.read_bytes().replace(b'replicas: 2', b'replicas: 3'))\n"
    )
    monkeypatch.setenv("KUBE_EDITOR", f'{sys.executable} "{editor}"')
    assert kubectl("edit", "deployment/web") == "deployment.apps/web edited\n"


def test_a_container_runs_python(served: Profile) -> None:
    kubectl("run", "sum", "--image=python:3.14", "--restart=Never", "--", "python", "-c", "print(6 * 7)")
    kubectl("wait", "pod/sum", "--for=jsonpath={.status.phase}=Succeeded", "--timeout=300s")
    assert kubectl("logs", "sum") == "42\n"


def test_the_dashboard_serves_its_page(served: Profile) -> None:
    browser = build_opener(ProxyHandler({}), HTTPCookieProcessor(CookieJar()))
    with browser.open(kubesim("dashboard", "--url").split()[0]) as response:
        assert b"<title>" in response.read()


def test_top_shows_the_nodes(served: Profile) -> None:
    service = partial(ask, served, "POST")

    async def screenshot() -> str:
        app = Top(service, service("dashboard/news"))
        async with app.run_test(size=(160, 50)) as pilot:
            for _ in range(100):  # The first frame is drawn by a timer.
                if "node-3" in app.export_screenshot():
                    break
                await pilot.pause(0.2)
            return app.export_screenshot()

    assert "node-3" in asyncio.run(screenshot())


def test_a_cluster_is_imported_recorded_and_replayed_on(served: Profile, home: Path) -> None:
    context = ("--context", "kubesim")
    kubesim("import", *context, "-o", "imported")
    assert "web" in kubesim("what-if", "drain", "node-3", "--on", "imported")
    assert " lines" in kubesim("record", *context, "--attach", "-n", "default", "--for", "2s", "-o", "seen.jsonl")
    assert "expectations met" in kubesim("replay", "scale-up-and-down", *context)


def test_a_cluster_survives_a_stop_and_a_crash(served: Profile) -> None:
    kubesim("stop")
    assert "service_ends signal=SIGTERM" in served.log_file.read_text(encoding="utf-8")
    kubesim("start")
    kubectl("create", "configmap", "late")
    pid = served.pid()
    send_signal(pid, Signal.SIGKILL)
    assert wait_until_gone(served)
    kubesim("start")
    assert kubectl("get", "configmap/late", "deployment/web", "-o", "name") == "configmap/late\ndeployment.apps/web\n"
    kubesim("delete")
    assert not served.folder.exists()


def test_a_course_replaces_its_cluster_in_the_same_process(home: Path) -> None:
    assert "first-class" in kubesim("course")
    kubesim("exercise", "start", "impatient-probe")
    (profile,) = (Profile(home, path.parent.name) for path in home.glob("*/exercise.json"))
    pid = profile.pid()
    kubesim("exercise", "check", code=1)
    kubesim("course", "start", "cka", "2", "--replace")
    assert profile.pid() == pid
    assert "service_ends signal=SIGHUP" in profile.log_file.read_text(encoding="utf-8")
    kubesim("delete", "-p", profile.name)


def test_a_lab_is_checked_and_graded(home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    work = home / "class" / "ada"
    kubesim("lab", "start", "replicaset", work)
    shutil.copytree(ROOT / "tests/labs/solutions/replicaset/reference", work, dirs_exist_ok=True)
    graded = kubesim("grade", "replicaset", "--students", "class", "--allow-scripts", "--output", "json")
    assert '"problem":""' in graded.replace(" ", "")
    monkeypatch.chdir(work)
    kubesim("lab", "check", "--stage", "1")


async def test_an_unmodified_operator_runs_in_virtual_time(cluster) -> None:
    site = crd(ROOT / "examples/sites-crd.yaml")
    await cluster.apply(site.definition)
    await cluster.run_for(1)
    cluster.add("sites", kopf_operator(ROOT / "examples/kopf_sites.py"))
    await cluster.apply(site.object("blog", text="hello"))
    await eventually(lambda c: c.count(site, characters=5) == 1, within=30)


def test_an_unsupported_feature_is_reported() -> None:
    assert "cannot run on Windows" in kubesim("envtest", code=2)
