"""A long-running command ends after SIGINT, SIGTERM or SIGHUP, and leaves no process and no temporary file."""

import os
import pty
import shlex
import signal
import socket
import subprocess
import sys
import time
from contextlib import contextmanager, suppress
from itertools import product
from pathlib import Path
from typing import NamedTuple

import pytest

pytestmark = [
    pytest.mark.e2e,
    pytest.mark.skipif(sys.platform != "linux", reason="reads /proc"),
    pytest.mark.full("real-time"),
]

ROOT = Path(__file__).parents[3]
KUBESIM = (sys.executable, "-m", "kubesim.cli.main")
SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
DEFAULT_SIGNALS = ("env", "--default-signal")  # The test run itself may ignore some, as under nohup.
SECONDS_MAX = 90
EXERCISE = "service-without-an-answer"
CRD = ROOT / "examples" / "go-operators" / "crd.yaml"
GRANDCHILD = "tail -f /dev/null"
FILES = {
    "program.sh": f"#!/bin/sh\n{GRANDCHILD} &\nwait\n",
    f"class/ana/{EXERCISE}/solve.sh": f"{GRANDCHILD} &\nwait\n",
    "starter/kubesim-lab.yaml": "lab: scheduler\ncommands: {my-scheduler: python scheduler.py}\n",
    "starter/scheduler.py": "",
    "lab/scheduler.py": f"import os\nos.system({GRANDCHILD!r})\n",
}
DAEMON = "kubesim.serve.daemon.serve"
WORKER = "kubesim.system.worker_main"


class Command(NamedTuple):
    line: str
    started: str  # Appears in its output, or in the command line of a process that it has started.
    exit_codes: tuple[int, int, int] = (130, 130, 130)  # In the order of SIGNALS.


SERVER = (130, 0, 130)  # SIGTERM is the usual way to stop a server.
COMMANDS = {
    "grade": Command(f"grade {EXERCISE} --students class --allow-scripts", GRANDCHILD),
    "grade-agent": Command(f"grade {EXERCISE} --agent {{directory}}/program.sh --times 3", GRANDCHILD),
    "grade-lab": Command("grade scheduler --submission lab --allow-scripts", GRANDCHILD),
    "test-operator": Command(f"test operator --crd {CRD} -- ./program.sh", GRANDCHILD),
    "test-operator-workers": Command(f"test operator --crd {CRD} --workers 2 -- ./program.sh", GRANDCHILD),
    "sweep": Command("sweep node-failure --seeds 100000 --jobs 2", WORKER),
    "run": Command("run node-failure --speed 0.1", "Node failure"),
    "start": Command("start --nodes 100", DAEMON),
    "start-foreground": Command("start --foreground", "kubectl", SERVER),
    "etcd-serve": Command("etcd serve --port 0", "127.0.0.1", SERVER),
    "component": Command("component scheduler", "component_starts", SERVER),
    "replay": Command("replay scale-up-and-down --context kubesim", "kubectl"),
    "record": Command("record --attach --context kubesim -o recording.jsonl", "Ctrl-C", (0, 0, 0)),
    "compare": Command("compare scenario scale-up-and-down --context kubesim", "scale-up-and-down: starting"),
    "service": Command("service kube-dns -n kube-system --url", "http://"),
    "watch": Command("watch", "Ctrl-C"),
    "logs": Command("logs --follow", "\n"),
    "tunnel": Command("tunnel", "Ctrl-C"),
    "ssh": Command("ssh -- 'echo started; sleep 9999'", "started"),
    "shell": Command("shell -c 'echo started; kubectl get pods --watch'", "started", (130, 129, 129)),
    "lab-check": Command("lab check --watch starter", "Waiting for changes"),
    "classroom": Command("classroom http://127.0.0.1:{port}/monday --page --port 0", "http://"),
}


def processes_using(directory: Path) -> dict[int, str]:
    """The command lines of the processes whose environment names the directory. A zombie has no environment."""
    found = {}
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if bytes(directory) in (process / "environ").read_bytes():
                found[int(process.name)] = (process / "cmdline").read_text().replace("\0", " ")
    return found


def wait_until(condition, describe):
    deadline = time.monotonic() + SECONDS_MAX
    while not condition():
        assert time.monotonic() < deadline, describe()
        time.sleep(0.05)


@contextmanager
def running(command: Command, served, directory: Path, *prefix: str, **streams):
    """Yields the process once the command is at work, and then checks that it has left nothing."""
    temporary = directory / "tmp"
    temporary.mkdir()
    for name, text in FILES.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(text)
        (directory / name).chmod(0o700)
    with socket.create_server(("127.0.0.1", 0)) as unused:
        port = unused.getsockname()[1]
    words = [*DEFAULT_SIGNALS, *prefix, *KUBESIM, *shlex.split(command.line.format(directory=directory, port=port))]
    environment = {**served.environment, "TMPDIR": str(temporary), "PYTHONUNBUFFERED": "1"}
    if command.line.startswith("start"):
        environment |= {"KUBESIM_HOME": str(directory / "profiles"), "KUBECONFIG": str(directory / "kubeconfig")}
    log = directory / "output"

    def progress() -> str:
        children = [line for pid, line in processes_using(temporary).items() if pid != process.pid]
        return "\n".join([log.read_text(), *children])

    with log.open("wb") as output:
        streams = {"stdin": subprocess.PIPE, "stdout": output, "stderr": output, **streams}
        process = subprocess.Popen(words, cwd=directory, env=environment, **streams)
    with process:
        try:
            wait_until(lambda: command.started in progress() or process.poll() is not None, progress)
            assert process.poll() is None, progress()
            yield process
            wait_until(lambda: not processes_using(temporary), progress)
        finally:
            for pid in processes_using(temporary):
                with suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
    assert "Traceback" not in log.read_text()
    assert list(temporary.iterdir()) == []


CASES = [(name, signal.SIGTERM) for name in COMMANDS]
CASES += product(("grade", "sweep", "start-foreground"), (signal.SIGINT, signal.SIGHUP))


@pytest.mark.parametrize(("name", "number"), CASES, ids=lambda value: getattr(value, "name", value))
def test_a_signal_ends_the_command_and_all_its_processes(served, tmp_path, name, number):
    command = COMMANDS[name]
    with running(command, served, tmp_path) as process:
        process.send_signal(number)
        exit_code = process.wait(SECONDS_MAX)
        assert exit_code == command.exit_codes[SIGNALS.index(number)], (tmp_path / "output").read_text()


def test_a_second_signal_does_not_abort_the_cleanup_of_a_background_command(served, tmp_path):
    with running(COMMANDS["grade"], served, tmp_path, "env", "--ignore-signal=INT") as process:
        process.terminate()
        wait_until(lambda: GRANDCHILD not in str(processes_using(tmp_path / "tmp")), lambda: "the script still runs")
        process.send_signal(signal.SIGHUP)
        process.wait(SECONDS_MAX)


def test_closing_the_terminal_ends_the_command(served, tmp_path):
    ours, theirs = pty.openpty()
    streams = dict.fromkeys(("stdin", "stdout", "stderr"), theirs)
    with running(COMMANDS["grade"], served, tmp_path, "setsid", "--ctty", **streams) as process:
        os.close(theirs)
        os.close(ours)
        assert process.wait(SECONDS_MAX) == 130


def test_a_command_under_nohup_ignores_sighup(served, tmp_path):
    with running(COMMANDS["run"], served, tmp_path, "nohup") as process:
        process.send_signal(signal.SIGHUP)
        with pytest.raises(subprocess.TimeoutExpired):
            process.wait(1)
        process.terminate()
        assert process.wait(SECONDS_MAX) == 130
