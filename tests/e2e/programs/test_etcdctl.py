"""A real etcdctl against a real etcd and against `kubesim etcd serve`: the same commands, the same answers."""

import itertools
import os
import re
import signal
import socket
import subprocess
import sys
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import pytest

pytestmark = pytest.mark.e2e

SECONDS_MAX = 30
TXN = 'mod("a") > "0"\n\nput a changed\nget a\n\nget missing\n\n'


class Typed(NamedTuple):
    """A command of etcdctl. Of one that never ends by itself, so many `lines` are read."""

    text: str
    stdin: str = ""
    lines: int = 0


def typed(*commands: str | Typed) -> tuple[Typed, ...]:
    return tuple(command if isinstance(command, Typed) else Typed(command) for command in commands)


KEYS = typed(
    "get a", "put a 1", "put a 2 --prev-kv", "put b 0 -w json", "put c 3", "get a -w json", "get a -w fields",
    "get a --rev=2", "get a --rev=99", "get --prefix '' --keys-only", "get --prefix '' --limit=2 -w json",
    "get --prefix '' --sort-by=VALUE --order=DESCEND", "get --prefix '' --sort-by=MODIFY --order=ASCEND --limit=1",
    "get --from-key b --print-value-only", "get a c", "get --prefix '' --count-only -w fields", "put a --ignore-value",
    "put missing --ignore-value", "put a 1 --lease=77", "del b --prev-kv", "del missing", "put '' x", "get b --hex",
    Typed("txn", TXN), Typed("txn -w json", TXN), Typed("txn", 'value("a") = "no"\n\n\n\nget a\nput d 4\n\n'),
    Typed("txn", '\n\nput a 1\nput a 2\n\n\n\n'), Typed("watch a --rev=2", lines=6),
    Typed("watch --prefix '' --rev=2 --prev-kv -w json", lines=1), "endpoint hashkv",
    "compaction 4", "endpoint hashkv", "compaction 4", "compaction 99",
    "get a --rev=3", Typed("watch a --rev=2", lines=1), "del --prefix ''", "get --prefix ''",
    "endpoint hashkv",
)  # fmt: skip
LEASES = typed(
    "lease list", "lease grant 500", "lease grant 0", "lease list", "put held 1 --lease={lease}",
    "lease timetolive {lease} --keys", "lease keep-alive {lease} --once", "get held -w json", "lease revoke {lease}",
    "get held", "lease revoke {lease}", "lease timetolive {lease}", "lease keep-alive {lease} --once",
)  # fmt: skip
CLUSTER = typed(
    "member list", "member list -w json", "member list -w table", "endpoint health", "endpoint status",
    "endpoint status -w json", "endpoint hashkv", "alarm list", "alarm disarm", "defrag",
    "move-leader 8e9e05c52164694d", "move-leader 1234", "member remove 1234", "member promote 8e9e05c52164694d",
    "member remove 8e9e05c52164694d", "version",
)  # fmt: skip
LOCKS = typed(
    "lock mutex echo held", "get --prefix mutex", Typed("elect leader me", lines=2), "put leader/1 x",
    Typed("elect -l leader", lines=2),
)  # fmt: skip
AUTH = typed(
    "role add r", "role add r", "role grant-permission r readwrite a", "role grant-permission r read b c",
    "role grant-permission r write --prefix p/", "role grant-permission none read a", "role get r", "role list",
    "user add u:secret", "user add u:secret", "user add nobody --no-password", "user grant-role u r",
    "user grant-role u none", "user get u", "user get u --detail", "user get none", "user list", "auth status",
    "auth enable", "user add root:pw", "auth enable", "auth status", "get a", "--user=root:pw auth status",
    "--user=root:no get a", "--user=u:secret put a 1", "--user=u:secret get a", "--user=u:secret put b 1",
    "--user=u:secret get b", "--user=u:secret get b c", "--user=u:secret get b d", "--user=u:secret put p/x 1",
    "--user=u:secret get p/x", "--user=u:secret user list", "--user=u:secret user get u", "--user=nobody:x get a",
    Typed("--user=u:secret watch zzz", lines=1), "--user=root:pw user revoke-role root root",
    "--user=root:pw user delete root", "--user=root:pw role revoke-permission r a",
    "--user=root:pw role revoke-permission r a", "--user=u:secret get a",
    "--user=root:pw user delete u", "--user=root:pw role delete r", "--user=root:pw auth disable",
    "auth status", "get a",
)  # fmt: skip
CHAPTERS = {"keys": KEYS, "leases": LEASES, "cluster": CLUSTER, "locks": LOCKS, "auth": AUTH}

SEEN = ("get --prefix '' -w json", "get b", "endpoint hashkv")
KUBESIM = (sys.executable, "-m", "kubesim.cli.main")

NORMAL = (
    (re.compile(r"\b(127\.0\.0\.1|localhost):\d+"), "ADDRESS"),
    (re.compile(r"\b3\.\d+\.\d+\b"), "VERSION"),
    (re.compile(r"(took = |took )[\d.]+\w+"), r"\1TIME"),
    (re.compile(r'^\{"level".*\n', re.MULTILINE), ""),  # What the client logs, with its dates.
    (re.compile(r'"(raftIndex|raftAppliedIndex|dbSize|dbSizeInUse)":\d+'), r'"\1":N'),
    (re.compile(r"(\d+(\.\d+)? k?M?B)(, true, false, 2, )\d+, \d+"), r"SIZE\3N, N"),
)


class Etcd:
    """An etcd that serves, and what is typed at it."""

    def __init__(self, port: int) -> None:
        self._command = ["etcdctl", f"--endpoints=127.0.0.1:{port}", "--command-timeout=20s"]
        self._environment = {**os.environ, "ETCDCTL_API": "3"}
        self._leases: dict[str, str] = {}

    def type(self, typed: Typed) -> str:
        """What is printed and the exit code, with ids, times and sizes replaced."""
        text = typed.text.replace("{lease}", next(iter(self._leases), ""))
        command = [*self._command, *(word.strip("'") for word in text.split())]
        with subprocess.Popen(
            command, env=self._environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            text=True,
        ) as process:  # fmt: skip
            assert process.stdout is not None
            patience = threading.Timer(SECONDS_MAX, process.kill)
            patience.start()
            if typed.lines:
                printed = "".join(itertools.islice(process.stdout, typed.lines))
                process.send_signal(signal.SIGINT)
                process.communicate()
            else:
                printed = process.communicate(typed.stdin)[0] + f"exit {process.poll()}"
            patience.cancel()
        return self._normal(printed)

    def _normal(self, printed: str) -> str:
        for found in re.findall(r"lease ([0-9a-f]{6,16}) granted|mutex/([0-9a-f]+)|leader/([0-9a-f]+)", printed):
            lease = "".join(found)
            self._leases.setdefault(lease, f"LEASE{len(self._leases)}")
        for lease, name in self._leases.items():
            printed = printed.replace(lease, name).replace(f'"lease":{int(lease, 16)}', f'"lease":"{name}"')
        for pattern, replacement in NORMAL:
            printed = pattern.sub(replacement, printed)
        return printed


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as listening:
        port: int = listening.getsockname()[1]
        return port


class Machines:
    """Starts etcds, real ones and ours, and ends them."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self._processes: list[subprocess.Popen[bytes]] = []

    def real(self, data: str) -> Etcd:
        client, peer = free_port(), free_port()
        address = f"http://127.0.0.1:{client}"
        return self._start(
            client, "etcd", "--data-dir", str(self.folder / data), "--logger=zap", "--log-level=error",
            "--listen-client-urls", address, "--advertise-client-urls", address,
            "--listen-peer-urls", f"http://127.0.0.1:{peer}",
        )  # fmt: skip

    def ours(self, data: str) -> Etcd:
        port = free_port()
        return self._start(port, *KUBESIM, "etcd", "serve", "--port", str(port), "--data-dir", str(self.folder / data))

    def run(self, *command: str | Path) -> str:
        done = subprocess.run(command, cwd=self.folder, capture_output=True, text=True, timeout=SECONDS_MAX)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def end(self) -> None:
        for process in self._processes:
            process.terminate()
        for process in self._processes:
            process.wait(SECONDS_MAX)

    def _start(self, port: int, *command: str) -> Etcd:
        self._processes.append(subprocess.Popen(command))
        etcd = Etcd(port)
        wait_until_healthy(etcd)
        return etcd


@pytest.fixture
def machines(tmp_path: Path) -> Iterator[Machines]:
    machines = Machines(tmp_path)
    try:
        yield machines
    finally:
        machines.end()


def wait_until_healthy(etcd: Etcd) -> None:
    for _ in range(10):
        if "exit 0" in (said := etcd.type(Typed("endpoint health"))):
            return
    pytest.fail(said)


@pytest.mark.full("programs")
@pytest.mark.parametrize("chapter", CHAPTERS)
def test_etcdctl_gets_the_same_output_as_from_a_real_etcd(machines: Machines, chapter: str) -> None:
    """The output is identical except for IDs, times and sizes."""
    real, ours = machines.real("real"), machines.ours("ours")
    differing = {}
    for command in CHAPTERS[chapter]:
        expected, got = real.type(command), ours.type(command)
        if expected != got:
            differing[command.text] = f"\n--- real\n{expected}\n--- ours\n{got}"
    assert not differing, "\n".join(f"$ etcdctl {text}{both}" for text, both in differing.items())


def test_our_snapshot_restores_a_real_etcd_and_the_reverse(machines: Machines) -> None:
    ours = machines.ours("ours")
    for command in ("put a 1", "put a 2", "put b 3", "del b", "put c 4"):
        ours.type(Typed(command))
    seen = [ours.type(Typed(command)) for command in SEEN]
    ours.type(Typed(f"snapshot save {machines.folder / 'ours.db'}"))
    machines.run("etcdctl", "snapshot", "restore", "ours.db", "--data-dir", "real")
    real = machines.real("real")
    assert [real.type(Typed(command)) for command in SEEN] == seen
    real.type(Typed(f"snapshot save {machines.folder / 'real.db'}"))
    machines.run(*KUBESIM, "etcd", "snapshot", "restore", "real.db", "--data-dir", "again")
    again = machines.ours("again")
    assert [again.type(Typed(command)) for command in SEEN[:2]] == seen[:2]
