"""Tests here need programs that pip does not install. Where one is missing: a failure in CI, else a skip."""

import fcntl
import importlib.util
import json
import os
import shutil
import subprocess
import sys
import warnings
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from functools import cache
from pathlib import Path
from typing import NamedTuple, NoReturn

import pytest

from tests.e2e.support.brokers import Broker, Watcher
from tests.e2e.support.browser import Browser

TOOLS = Path(__file__).parents[2] / "tools"
SECONDS_MAX = 60
GO_RUNTIME = {"GOGC": "400", "GOMAXPROCS": "1"}  # Saves a quarter of the CPU time of a kubectl command.
PROGRAMS = {
    "test_actions": ("chromium", "npm"),
    "test_addons": ("kubectl",),
    "test_as_minikube": ("kubectl",),
    "test_autograder": ("bash", "kubectl"),
    "test_both_kubectls": ("bash",),
    "test_classroom": ("chromium",),
    "test_comparing": ("kubectl",),
    "test_component": ("kubectl",),
    "test_compose": ("kubectl",),
    "test_dashboard": ("kubectl", "chromium", "npm"),
    "test_dashboard_memory": ("chromium",),
    "test_documentation": ("kubectl", "etcdctl", "curl", "openssl"),
    "test_drills": ("chromium",),
    "test_row_drills": ("chromium",),
    "test_etcd_differential": ("etcd", "etcdctl"),
    "test_etcd_servers": ("etcd", "etcdctl", "kubectl"),
    "test_etcdctl": ("etcd", "etcdctl"),
    "test_exercise": ("kubectl",),
    "test_undecided": ("kubectl", "bash"),
    "test_explain": ("kubectl",),
    "test_fidelity_timeline": ("kubectl", "bash"),
    "test_fresh_clone": ("git", "make"),
    "test_fuzz_http": ("kubectl",),
    "test_go_operators": ("go", "gofmt"),
    "test_helm": (),
    "test_kubeconfig_names": ("kubectl",),
    "test_kubectl": ("kubectl",),
    "test_kubectl_versions": (),
    "test_go_labs": ("go",),
    "test_labs": ("kubectl",),
    "test_long_use": ("kubectl", "chromium"),
    "test_library_commands": ("bash",),
    "test_minikube_env": ("kubectl", "bash", "zsh", "fish"),
    "test_mqtt": ("kubectl", "mosquitto", "mosquitto_pub", "openssl"),
    "test_mqtt_memory": ("kubectl", "mosquitto"),
    "test_onward": ("node",),
    "test_notebooks": (),
    "test_packaging_files": ("kubectl", "bash", "git"),
    "test_shell_and_agents": (),
    "test_neighbours": ("etcd", "etcdctl", "curl", "docker-compose"),
    "test_lesson_library": ("chromium", "npm"),
    "test_lesson_page": ("npm", "chromium"),
    "test_live_cluster_figure": ("chromium",),
    "test_live_panel": ("kubectl", "chromium", "npm"),
    "test_service_figure": ("npm", "chromium"),
    "test_picture_lessons": ("node", "npm", "chromium"),
    "test_practices": ("chromium", "npm"),
    "test_progress": ("chromium",),
    "test_probe_notice": ("kubectl",),
    "test_prometheus": ("kubectl", "prometheus", "curl"),
    "test_pyodide": ("node", "npm"),
    "test_exercises_in_pyodide": ("node", "npm"),
    "test_pytest_asyncio": (),
    "test_python_clients": ("kubectl",),
    "test_real_components": ("kubectl", "kube-scheduler", "kube-controller-manager"),
    "test_real_control_plane": ("kubectl", "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"),
    "test_real_hpa": ("kube-controller-manager",),
    "test_real_kubelet": ("kubectl",),
    "test_real_search": ("kube-controller-manager",),
    "test_realcluster": ("kubectl",),
    "test_recorded_runs": ("kubectl",),
    "test_report": ("chromium",),
    "test_view_apiserver": ("chromium",),
    "test_page_scripts": ("chromium", "npm"),
    "test_panel": ("chromium", "npm"),
    "test_view_etcd": ("chromium",),
    "test_view_scheduler": ("chromium",),
    "test_view_nodes": ("chromium",),
    "test_break_and_rewind": ("node", "npm", "chromium"),
    "test_course_edits": ("chromium", "npm"),
    "test_course_pages": ("chromium", "npm"),
    "test_experiment_page": ("chromium",),
    "test_course": ("kubectl", "bash"),
    "test_saved_work": ("node", "npm", "chromium", "firefox-esr"),
    "test_signals": ("kubectl", "bash"),
    "test_site": ("node", "npm", "chromium", "firefox-esr"),
    "test_site_course": ("node", "npm", "chromium"),
    "test_site_own_course": ("node", "npm", "chromium"),
    "test_site_preload": ("node", "npm", "chromium"),
    "test_site_previews": ("node", "npm", "chromium", "firefox-esr"),
    "test_start": ("kubectl",),
    "test_stored_pages": ("chromium", "npm"),
    "test_streams": ("kubectl", "curl"),
    "test_transcripts": ("kubectl", "bash"),
    "test_top": (),
    "test_teacher": ("bash", "chromium", "node", "npm"),
    "test_terminal": ("chromium", "npm"),
    "test_tutorials": ("kubectl", "bash", "curl", "openssl"),
    "test_tutorial_pages": ("bash", "kubectl", "sed"),
    "test_view_controller_manager": ("chromium", "npm"),
    "test_watch": ("kubectl",),
    "test_webhook": ("kubectl",),
    "test_workload_grid": ("kubectl", "chromium"),
    "test_workspace": ("kubectl", "chromium", "npm"),
}


class Done(NamedTuple):
    """How a program ended."""

    code: int
    output: str  # Both channels.


class Served:
    """A cluster of `kubesim start`, and programs that are pointed at it."""

    def __init__(self, home: Path) -> None:
        self.home = home
        dropped = ("KUBECONFIG", "XDG_STATE_HOME", "KUBESIM_PROFILE")
        self.environment = {key: value for key, value in os.environ.items() if key not in dropped}
        self.environment |= {"HOME": str(home), "KUBESIM_HOME": str(home / "profiles")}
        self.environment |= {"KUBECONFIG": str(home / "kubeconfig"), **GO_RUNTIME}

    def try_(self, *command: str, stdin: str = "", seconds: float = SECONDS_MAX) -> Done:
        """Runs a program to its end, however that is."""
        done = subprocess.run(
            command, env=self.environment, input=stdin, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            timeout=seconds,
        )  # fmt: skip
        return Done(done.returncode, done.stdout)

    def run(self, *command: str, stdin: str = "", seconds: float = SECONDS_MAX) -> str:
        """Runs a program that must succeed."""
        done = self.try_(*command, stdin=stdin, seconds=seconds)
        assert done.code == 0, f"{command}: {done.code}\n{done.output}"
        return done.output

    def kubesim(self, *arguments: str, seconds: float = SECONDS_MAX) -> str:
        return self.run(sys.executable, "-m", "kubesim.cli.main", *arguments, seconds=seconds)

    def kubectl(self, *arguments: str, stdin: str = "") -> str:
        return self.run("kubectl", *arguments, stdin=stdin)

    def clock(self) -> float:
        """Virtual seconds since the start."""
        return float(json.loads(self.kubesim("clock", "-o", "json"))["seconds"])


@pytest.fixture(autouse=True)
def _programs_are_there(request: pytest.FixtureRequest) -> None:
    if request.node.get_closest_marker("e2e") is None:
        return
    require(*PROGRAMS[request.module.__name__.rpartition(".")[2]])


def require(*programs: str) -> None:
    missing = [program for program in programs if shutil.which(program) is None]
    if missing:
        without(f"{', '.join(missing)} is not installed; .ci/install installs it")


def without(what: str) -> NoReturn:
    """Something is missing that a test needs."""
    if os.environ.get("KUBESIM_CI"):
        pytest.fail(what)
    pytest.skip(what)


def report_retry(reason: str) -> None:
    """Lists a retry in pytest's summary of warnings, without failing the test."""
    with warnings.catch_warnings(action="always"):
        warnings.warn(f"retry: {reason}", stacklevel=2)


@contextmanager
def locked(file: Path) -> Iterator[None]:
    """Excludes the other pytest workers that lock the same existing file."""
    with file.open("rb") as handle:
        fcntl.flock(handle, fcntl.LOCK_EX)
        yield


@pytest.fixture(scope="module")
def served(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Served]:
    """One cluster for the tests of a module."""
    served = Served(tmp_path_factory.mktemp("served"))
    served.kubesim("start")
    try:
        yield served
    finally:
        served.kubesim("delete", "--all")


@pytest.fixture
def unstarted(tmp_path: Path) -> Iterator[Served]:
    """A home where the test itself starts the cluster."""
    served = Served(tmp_path)
    try:
        yield served
    finally:
        served.kubesim("delete", "--all")


@pytest.fixture(scope="session")
def chromium(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Browser]:
    require("chromium")
    with closing(Browser(tmp_path_factory.mktemp("chromium"))) as running:
        yield running


@pytest.fixture
def browser(chromium: Browser) -> Iterator[Browser]:
    """A window with empty storage, cookies and cache."""
    with chromium.private_window():
        yield chromium


@pytest.fixture
def watch(tmp_path: Path) -> Iterator[Callable[..., Watcher]]:
    """Begins to listen to a broker."""
    started: list[Watcher] = []

    def begin(broker: Broker, *arguments: str, session: str = "") -> Watcher:
        started.append(Watcher(broker, tmp_path, *arguments, session=session))
        return started[-1]

    yield begin
    for watcher in started:
        watcher.stop()


class RealEtcd:
    """A real etcd on this machine that can be ended and started again."""

    def __init__(self, folder: Path, port: int, *options: str) -> None:
        self.port = port
        self.address = f"127.0.0.1:{port}"
        self._command = (
            "etcd", "--data-dir", str(folder), "--logger=zap", "--log-level=error",
            "--listen-client-urls", f"http://{self.address}", "--advertise-client-urls", f"http://{self.address}",
            "--listen-peer-urls", f"http://127.0.0.1:{port + 1}", *options,
        )  # fmt: skip
        self.start()

    def start(self) -> None:
        """Returns when it answers."""
        self._process = subprocess.Popen(self._command)
        self.ctl("--command-timeout=30s", "get", "a")

    def ctl(self, *arguments: str) -> str:
        """What a real etcdctl prints."""
        command = ("etcdctl", f"--endpoints={self.address}", *arguments)
        return subprocess.run(command, check=True, capture_output=True, text=True, timeout=SECONDS_MAX).stdout

    def stop(self) -> None:
        """Returns when it has ended."""
        self._process.terminate()
        self._process.wait(SECONDS_MAX)


@pytest.fixture
def real_etcd(tmp_path: Path, unused_ports: int) -> Iterator[RealEtcd]:
    """One for a test; nothing waits for its disk."""
    etcd = RealEtcd(tmp_path / "real.etcd", unused_ports, "--unsafe-no-fsync")
    try:
        yield etcd
    finally:
        etcd.stop()


@pytest.fixture(scope="session")
def programs_of() -> Callable[[str], Path]:
    """The folder with kubectl and helm of a version, fetched at the first call (tools/fetch_kubectl.py)."""

    return lambda version: fetched("fetch_kubectl.py", version)


@cache
def fetched(tool: str, *arguments: str) -> Path:
    """The folder that a tool has filled."""
    command = (sys.executable, str(TOOLS / tool), *arguments)
    with locked(TOOLS / tool):
        done = subprocess.run(command, capture_output=True, text=True, timeout=300)
    if done.returncode:
        without(done.stderr.strip())
    return Path(done.stdout.strip())


@pytest.fixture
def needs() -> Callable[..., None]:
    """Asks for Python packages of the extra `dev`."""

    def ask(*modules: str) -> None:
        missing = [module for module in modules if importlib.util.find_spec(module) is None]
        if missing:
            without(f"the Python package {', '.join(missing)} is not installed")

    return ask
