"""`kubesim lab check` as a process in a terminal: the debugger and Ctrl-C."""

import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

import pytest

from kubesim.sim.clock import wall_sleep
from kubesim.system.processes import is_running

pytestmark = pytest.mark.timeout(600)


class Session(NamedTuple):
    process: subprocess.Popen[bytes]
    terminal: int

    def read_until(self, text: str) -> str:
        printed = b""
        while text.encode() not in printed:
            printed += os.read(self.terminal, 1)
        return printed.decode()

    def enter(self, line: str) -> None:
        os.write(self.terminal, f"{line}\n".encode())


@contextmanager
def checking(lab_directory: Path, student: Path, *options: str) -> Iterator[Session]:
    (student / "kubesim-lab.yaml").write_text(f"lab: {lab_directory}")
    terminal, other_end = os.openpty()
    with subprocess.Popen(
        [sys.executable, "-m", "kubesim.cli.main", "lab", "check", str(student), *options],
        env={**os.environ, "KUBESIM_HOME": str(student.parent / "home")},
        stdin=other_end,
        stdout=other_end,
        stderr=other_end,
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
    ) as process:
        os.close(other_end)
        try:
            session = Session(process, terminal)
            session.read_until("[y/N]")
            session.enter("y")
            yield session
        finally:
            process.terminate()
            os.close(terminal)


def test_a_breakpoint_opens_the_debugger_while_virtual_time_stands_still(
    lab_directory: Path, write_program: Callable[[str], Path]
) -> None:
    student = write_program("time.sleep(2)\nbefore = time.time()\nbreakpoint()\ncreate('one')\ntime.sleep(60)")
    with (lab_directory / "lab.py").open("a") as file:  # The command reads each verdict late, as on a busy machine.
        file.write("from kubesim.grading.labs import launcher\nlauncher.POLL_SECONDS = 0.5\n")
    with checking(lab_directory, student) as session:
        assert "Virtual time stands still at 0:02.000" in session.read_until("(Pdb)")
        session.enter("p ('passed', time.time() - before)")
        assert "('passed', 0.0)" in session.read_until("(Pdb)")
        session.enter("c")
        assert "PASS" in session.read_until("(Pdb)")
        session.enter("q")
        assert session.process.wait() == 130


def test_ctrl_c_stops_a_watch_during_an_endless_loop_and_leaves_no_process(
    lab_directory: Path, write_program: Callable[[str], Path]
) -> None:
    student = write_program("import os\nos.mkdir(f'worker-{os.getpid()}')\nwhile True: pass")
    with checking(lab_directory, student, "--watch") as session:
        while not (marks := list(student.glob("worker-*"))):
            wall_sleep(0.02)
        session.process.send_signal(signal.SIGINT)
        assert session.process.wait() == 130
    assert not is_running(int(marks[0].name.removeprefix("worker-")))
