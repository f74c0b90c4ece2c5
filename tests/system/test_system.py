"""The parts of kubesim.system that run on Linux, including those that were written for Windows."""

import asyncio
import fcntl
import os
import socket
import ssl
import sys
from pathlib import Path

import pytest

from kubesim.serve.profiles.profile import Profile
from kubesim.system import processes
from kubesim.system.files import try_lock, write_private_files
from kubesim.system.sockets import connection_problem, pair_over_loopback
from kubesim.system.terminal import read_stdin
from kubesim.system.tls import client_context
from kubesim.system.windows_loop import WindowsEventLoop
from kubesim.system.worker_pool import WorkerPool, pickled


def test_an_exclusive_lock_conflicts_with_any_other(tmp_path: Path) -> None:
    readers = [try_lock(tmp_path, shared=True), try_lock(tmp_path, shared=True)]
    assert try_lock(tmp_path) is None
    for reader in readers:
        os.close(reader)
    writer = try_lock(tmp_path)
    assert try_lock(tmp_path, shared=True) is None
    os.close(writer)


def test_a_cluster_of_an_earlier_release_is_seen_as_running(tmp_path: Path) -> None:
    """Earlier releases hold `flock` on the PID file."""
    profile = Profile(tmp_path)
    profile.make_folder()
    profile.pid_file.write_bytes(b"4242\n")
    with profile.pid_file.open("r+b") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        assert (profile.pid(), profile.lock()) == (4242, None)
    assert profile.pid() is None


def test_a_backslash_is_part_of_a_path_only_on_windows(monkeypatch: pytest.MonkeyPatch) -> None:
    assert processes.split_command(r"a\ b 'c d' #e") == ["a b", "c d", "#e"]
    monkeypatch.setattr(processes, "IS_WINDOWS", True)
    assert processes.split_command(r'"C:\My Tools\x.exe" .\op.py') == [r"C:\My Tools\x.exe", r".\op.py"]


def test_the_windows_loop_runs_and_kills_subprocesses() -> None:
    async def run(code: str) -> asyncio.subprocess.Process:
        pipe = asyncio.subprocess.PIPE
        return await asyncio.create_subprocess_exec(sys.executable, "-S", "-c", code, stdout=pipe, stderr=pipe)

    async def main() -> None:
        process = await run("import sys; print('x' * 300_000, end=''); sys.stderr.write('no'); sys.exit(3)")
        assert (*await process.communicate(), process.returncode) == (b"x" * 300_000, b"no", 3)
        process = await run("import time; time.sleep(600)")
        process.kill()
        assert await process.wait() == -9

    with asyncio.Runner(loop_factory=WindowsEventLoop) as runner:
        runner.run(main())


def test_a_socket_that_is_paired_over_loopback_keeps_its_timeout() -> None:
    with socket.socket() as client:
        client.setblocking(False)
        with pair_over_loopback(client, socket.socket.connect) as far:
            client.send(b"hello")
            assert (far.recv(5), client.gettimeout()) == (b"hello", 0)


def test_standard_input_is_polled_only_if_reading_it_can_block(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Unlike epoll, the kqueue of macOS accepts a regular file, and then never reports its end."""
    polled = []

    class Loop(asyncio.SelectorEventLoop):
        def add_reader(self, descriptor, callback):
            polled.append(descriptor)
            callback()

    (tmp_path / "input").write_bytes(b"file")
    pipe, writer = os.pipe()
    os.write(writer, b"pipe")
    os.close(writer)
    pieces = []
    with asyncio.Runner(loop_factory=Loop) as runner:
        for source in (tmp_path / "input", os.devnull, pipe):
            with open(source, "rb") as stdin:
                monkeypatch.setattr(sys, "stdin", stdin)
                pieces += [runner.run(read_stdin()), runner.run(read_stdin())]
    assert (pieces, polled) == ([b"file", b"", b"", b"", b"pipe", b""], [pipe, pipe])


def test_what_a_task_prints_reaches_standard_error(capfd, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("PYTHONUNBUFFERED", raising=False)
    with WorkerPool(pickled(exec)) as pool:
        pool.start_worker().submit("task", "import sys; print('arguments:', sys.argv[1:])")
        assert pool.receive().error is None
    assert capfd.readouterr().err == "arguments: []\n"


def test_a_ca_bundle_may_have_comments_that_are_not_ascii() -> None:
    with pytest.raises(ssl.SSLError, match="no start line"):  # It is parsed, and has no certificate.
        client_context(cadata="# Főtanúsítvány\n")


def test_private_files_get_private_directories_but_existing_ones_keep_their_modes(tmp_path: Path) -> None:
    tmp_path.chmod(0o755)
    (tmp_path / "old").write_bytes(b"longer")
    (tmp_path / "old").chmod(0o644)
    write_private_files(tmp_path, {"a/b/new": b"new", "old": b"new"})
    modes = [(tmp_path / name).stat().st_mode & 0o777 for name in (".", "a", "a/b", "a/b/new", "old")]
    assert modes == [0o755, 0o700, 0o700, 0o600, 0o600]
    assert (tmp_path / "old").read_bytes() == b"new"


@pytest.mark.parametrize(
    ("error", "words"),
    [
        (OSError(10061, "Connect call failed"), "connection refused"),
        (OSError(10065, "Connect call failed"), "no route to host"),
        (ConnectionRefusedError(22, "The remote computer refused the network connection"), "connection refused"),
        (OSError(101, "Connect call failed"), "network is unreachable"),
    ],
)
def test_a_failed_connection_has_the_same_words_on_windows(error: OSError, words: str) -> None:
    assert connection_problem(error) == words
