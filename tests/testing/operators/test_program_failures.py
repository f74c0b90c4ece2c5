"""What goes wrong in a user's program is visible: in the verdict, and under the program's name in the narration."""

import io
import signal
import sys
import threading
import time
from importlib import import_module
from pathlib import Path

import pytest

from kubesim.api.resources import SERVICES
from kubesim.cluster import SimCluster
from kubesim.history.narration.events import Line
from kubesim.sim import run
from kubesim.system.worker_main import RECIPE
from kubesim.testing import executable, program
from kubesim.testing.conditions.over_time import PRESENT
from kubesim.testing.operators.fault_search.play import OperatorTest, Runner
from kubesim.testing.operators.hosting.program_output import ProgramOutput
from kubesim.testing.operators.hosting.programs import isolated_imports
from kubesim.testing.operators.injection.injection_points import MISS, Fault
from kubesim.testing.test_run.errors import MistakeError, ThreadCrashError
from kubesim.testing.test_run.failure_timeline import Story, last_lines

PROGRAMS = Path(__file__).with_name("programs")


def lines_of(operator: object, seconds: float = 5, **options: object) -> list[tuple[float, str, str]]:
    """The narration of a program that runs as `mine`."""

    async def main() -> list[Line]:
        async with SimCluster(0, without=["controller-manager", "scheduler"]) as cluster:
            PRESENT.set(cluster)
            story = Story(cluster)
            cluster.add("mine", program(operator, **options))
            await cluster.run_for(seconds)
            await story.catch_up()
            if shop := cluster.get(SERVICES, "default/shop"):  # Its field manager is the same as on a real cluster.
                assert shop.object["metadata"]["managedFields"][0]["manager"] == "OpenAPI-Generator"
            return story.lines()

    return [(line.seconds, line.actor, line.text) for line in run(main)]


def test_writes_output_crashes_and_restarts_appear_under_the_programs_name(tmp_path: Path) -> None:
    (tmp_path / "main.py").write_text(
        "import sys, time\n"
        "from kubernetes import client, config\n"
        "config.load_kube_config()\n"
        "print('starting', file=sys.stderr)\n"
        "time.sleep(6)\n"
        "service = {'metadata': {'name': 'shop'}, 'spec': {'ports': [{'port': 80}]}}\n"
        "client.CoreV1Api().create_namespaced_service('default', service)\n"
        "time.sleep(1)\n"
        "raise KeyError('oops')\n"
    )
    lines = lines_of(f"python {tmp_path / 'main.py'}", seconds=18)
    assert {actor for _, actor, _ in lines} == {"mine"}
    assert [(seconds, text) for seconds, _, text in lines if "shop" not in text] == [
        (0, "starting"),
        (7, "crashes with KeyError: 'oops'"),
        (17, "is restarted"),
        (17, "starting"),
    ]
    assert [seconds for seconds, _, text in lines if "shop" in text] == [6]


def test_a_verbose_log_does_not_displace_the_narration() -> None:
    changes = [Line(second, "kubelet", "starts a container") for second in range(12)]
    log = [Line(20, "mine", f"line {number}", style="output") for number in range(100)]
    assert last_lines([*changes, *log]) == [*changes, *log[-6:]]


def test_missed_events_reach_the_official_client() -> None:
    async def create_and_delete(cluster: SimCluster) -> None:
        await cluster.kubectl.run("create configmap a")
        await cluster.run_for(5)
        await cluster.kubectl.run("delete configmap a")
        await cluster.run_for(5)

    test = OperatorTest(create_and_delete, program(f"python {PROGRAMS / 'plain_watch.py'}"), (), {"nodes": 0})
    told = [line.text for line in Runner(test, [Fault(MISS, 2)], {}).run().story.lines()]
    assert "ADDED a" in told
    assert "DELETED a" not in told
    assert any(text.startswith("crashes with ApiException: (410)") for text in told)


def test_a_broken_watch_closes_its_connection() -> None:
    async def crashes(cluster: SimCluster) -> None:
        await cluster.run_for(1)
        cluster.faults.crash("apiserver")
        await cluster.run_for(1)
        cluster.faults.restart("apiserver")

    test = OperatorTest(crashes, program(f"python {PROGRAMS / 'plain_watch.py'}"), (), {"nodes": 0})
    story = str(Runner(test, [], {}).run().story)
    assert "crashes with ProtocolError" in story
    assert "HTTP/1.1 500" not in story


def start_a_thread_that_crashes() -> None:
    threading.Thread(target=lambda: 1 / 0).start()
    time.sleep(600)


def test_an_exception_in_a_thread_fails_the_test() -> None:
    with pytest.raises(ThreadCrashError, match=r"mine crashed: ZeroDivisionError.*failures\.py:\d+") as raised:
        lines_of(start_a_thread_that_crashes)
    assert isinstance(raised.value.__cause__, ZeroDivisionError)


def test_a_program_can_handle_a_thread_exception_with_an_excepthook() -> None:
    def main() -> None:
        threading.excepthook = lambda details: print("handled", details.exc_type.__name__)
        start_a_thread_that_crashes()

    before = threading.excepthook
    assert lines_of(main) == [(0, "mine", "handled ZeroDivisionError")]
    assert threading.excepthook is before


def test_only_a_function_inherits_that_a_configuration_was_loaded(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A command starts like a new process. Neither may see the real cluster that the test process has loaded."""
    from kubernetes.client import Configuration

    def print_host() -> None:
        print("host:", Configuration.get_default_copy().host)
        time.sleep(600)

    (tmp_path / "main.py").write_text(
        "import time\n"
        "from kubernetes.client import Configuration\n"
        "print('host:', Configuration.get_default_copy().host)\n"
        "time.sleep(600)\n"
    )
    monkeypatch.setattr(Configuration, "_default", None)
    unconfigured = [(0, "mine", f"host: {Configuration().host}".rstrip())]
    assert lines_of(print_host) == unconfigured
    real = Configuration(host="https://production.invalid")
    monkeypatch.setattr(Configuration, "_default", real)
    assert lines_of(f"python {tmp_path / 'main.py'}") == unconfigured
    assert lines_of(print_host) == [(0, "mine", "host: https://127.0.0.1:2")]
    assert Configuration._default is real


def test_a_new_thread_has_the_configuration_that_was_just_loaded(tmp_path: Path) -> None:
    (tmp_path / "main.py").write_text(
        "import threading, time\n"
        "from kubernetes import client, config\n"
        "config.load_kube_config()\n"
        "threading.Thread(target=lambda: print(client.Configuration.get_default_copy().host)).start()\n"
        "time.sleep(600)\n"
    )
    assert lines_of(f"python {tmp_path / 'main.py'}") == [(0, "mine", "http://127.0.0.1:1")]


def test_a_replica_keeps_its_configuration_when_another_one_exits(tmp_path: Path) -> None:
    (tmp_path / "main.py").write_text(
        "import os, time\n"
        "from kubernetes import client, config\n"
        "config.load_kube_config()\n"
        "client.CoreV1Api().list_namespace()\n"
        "time.sleep(1 if os.environ['HOSTNAME'] == 'first' else 2)\n"
        "print(client.Configuration.get_default_copy().host)\n"
    )

    async def main() -> list[Line]:
        async with SimCluster(0, without=["controller-manager", "scheduler"]) as cluster:
            PRESENT.set(cluster)
            story = Story(cluster)
            for name in ("first", "second"):
                cluster.add(name, program(f"python {tmp_path / 'main.py'}"))
            await cluster.run_for(3)
            await story.catch_up()
            return story.lines()

    hosts = {line.actor: line.text for line in run(main) if line.style == "output"}
    assert hosts == {"first": "http://127.0.0.1:1", "second": "http://127.0.0.1:1"}


async def test_the_timeline_reports_missing_heartbeats_but_not_skipped_ones(cluster):
    story = Story(cluster)
    await cluster.run_for(3000)
    cluster.faults.crash("node-2")
    await cluster.run_for(3000)
    assert cluster.sim.loop.idle.skips
    assert [line.actor for line in story.lines() if "heartbeats" in line.text] == ["kubelet/node-2"]


CONNECT = "import os, signal, socket, sys, time\nconnection = socket.create_connection(('127.0.0.1', 1))\n"


@pytest.fixture
def main_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    return Path("mine.py")


def texts_of(command: str, seconds: float = 5) -> list[str]:
    return [text for _, _, text in lines_of(command, seconds)]


@pytest.mark.parametrize(
    ("call", "text"),
    [
        ("os._exit(0)", "exits"),
        ("os._exit(3)", "exits with 3"),
        ("os.kill(os.getpid(), signal.SIGTERM)", "exits with 143"),
        ("signal.raise_signal(signal.SIGTERM)", "exits with 143"),
    ],
)
def test_a_program_ends_only_itself(main_file: Path, call: str, text: str) -> None:
    main_file.write_text(CONNECT + call)
    before = signal.signal(signal.SIGTERM, signal.SIG_IGN)
    try:
        assert texts_of("python mine.py") == [text]
    finally:
        signal.signal(signal.SIGTERM, before)


@pytest.mark.parametrize("more", ["", "os.chdir('parts')"])
def test_a_restart_resets_namespace_packages_and_the_working_directory(main_file: Path, more: str) -> None:
    Path("parts").mkdir()
    Path("parts/state.py").write_text("print('imported')")
    main_file.write_text(f"{CONNECT}from parts import state\n{more}")
    assert texts_of("python mine.py", 15).count("imported") == 2


def test_modules_below_the_prefix_of_python_are_reset(main_file: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "base_prefix", str(Path.cwd().parent))  # As /usr is for /usr/src/app.
    main_file.touch()
    with isolated_imports(["mine.py"], "", may_use_kopf=False):
        import_module("mine")
    assert sys.modules.pop("mine", None) is None


def test_a_module_runs_as_main_and_gets_the_path_of_the_kubeconfig(main_file: Path) -> None:
    main_file.write_text(f"{CONNECT}print(vars(sys.modules[__name__]) is globals(), os.path.isfile(sys.argv[1]))")
    assert texts_of("python -m mine {kubeconfig}") == ["True True", "exits"]


@pytest.mark.parametrize("command", ["python3 -B -u mine.py", "python -W ignore -um mine", "kopf run --module=mine"])
def test_the_source_is_found_among_options(main_file: Path, command: str) -> None:
    main_file.touch()
    assert program(command).__name__ == "mine"


def test_an_installed_script_returns_its_exit_code(main_file: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    Path("mine-1.dist-info").mkdir()
    Path("mine-1.dist-info/entry_points.txt").write_text("[console_scripts]\nmy-script = mine:main")
    main_file.write_text(f"{CONNECT}def main(): return 3")
    monkeypatch.syspath_prepend(Path.cwd())
    assert texts_of("my-script") == ["exits with 3"]


@pytest.mark.parametrize(
    "command",
    [
        "KUBECONFIG=other.yaml python -m mine",
        "python -m mine --master=https://other",
        "python -m mine --kubeconfig-path other.yaml",
        "KUBECONFIG_FILE=other.yaml python -m mine",
    ],
)
def test_a_command_cannot_name_another_cluster(main_file: Path, command: str) -> None:
    main_file.with_name("other.yaml").touch()
    with pytest.raises(MistakeError, match="could connect the operator to a real cluster"):
        program(command)


def test_only_the_allowed_values_may_name_another_system(main_file: Path) -> None:
    main_file.write_text(f"{CONNECT}print(*sys.argv[1:])")
    main_file.with_name("other.yaml").touch()
    flags = "--master=http://127.0.0.1:7077 --remote-kubeconfig other.yaml"
    command = f"python mine.py {flags}"
    for make in (program, executable):
        with pytest.raises(
            MistakeError, match=r"--remote-kubeconfig=other\.yaml could .* If other\.yaml is .*allow_external="
        ):
            make(command, allow_external="http://127.0.0.1:7077")
    allowed = ["http://127.0.0.1:7077", "other.yaml"]
    assert executable([sys.executable, *flags.split()], allow_external=allowed, speed=1).words[1:] == flags.split()
    assert [text for _, _, text in lines_of(command, allow_external=allowed)] == [flags, "exits"]
    create_in_worker = getattr(program(command, allow_external=allowed), RECIPE)
    assert create_in_worker().__name__ == "mine"


def test_a_functions_variables_cannot_name_another_cluster(main_file: Path) -> None:
    main_file.with_name("other.yaml").touch()
    program(print, env={"SETTINGS": "other.yaml"})
    with pytest.raises(MistakeError, match="could connect the operator to a real cluster"):
        program(print, env={"KUBECONFIG": "other.yaml"})


def test_the_users_kubeconfig_is_replaced_in_a_command_and_similar_flags_are_kept(main_file: Path) -> None:
    main_file.write_text(f"{CONNECT}print(' '.join(sys.argv[1:]).replace(os.environ['KUBECONFIG'], 'OURS'))")
    flags = "--master redis-0 --tenant-kubeconfig secret-name --kubeconfig="
    assert texts_of(f"python -m mine {flags}~/.kube/config") == [f"{flags}OURS", "exits"]


def test_a_programs_output_has_an_encoding_can_be_flushed_and_keeps_its_last_line():
    lines = []
    terminal = io.TextIOWrapper(io.BytesIO(), encoding="utf-8")
    output = ProgramOutput(terminal, lines.append, echoes=True)
    print("no newline", end="", file=output, flush=True)
    output.end()
    assert (output.encoding, terminal.buffer.getvalue(), lines) == ("utf-8", b"no newline", ["no newline"])


def test_a_restart_resets_modules_in_the_working_directory_and_log_handlers(main_file: Path) -> None:
    main_file.write_text(
        "import logging\nlog = logging.getLogger('mine')\nlog.propagate = False\n"
        "if not log.handlers: log.addHandler(logging.StreamHandler())\nlog.error('imported')"
    )
    Path("bin").mkdir()
    Path("bin/start.py").write_text(f"{CONNECT}sys.path.append(os.getcwd())\nimport mine")
    assert texts_of("python bin/start.py", 15).count("imported") == 2


def test_only_libraries_register_exit_handlers(main_file: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    main_file.write_text(CONNECT)
    texts_of("python mine.py")  # kubesim registers its handlers at the first start.
    names = []
    monkeypatch.setattr("atexit.register", lambda function: names.append(function.__name__))
    handlers = "lambda: 0, functools.partial(lambda: 0), socket.getfqdn"
    main_file.write_text(f"{CONNECT}import atexit, functools\nfor each in {handlers}: atexit.register(each)")
    assert (texts_of("python mine.py"), names) == (["exits"], ["getfqdn"])
