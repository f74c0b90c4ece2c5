"""Runs an operator as a child process, serves it the API on a loopback port, and restarts it when it exits.

Each start gets a new port, a new home directory and a kubeconfig for only that port. Like a container, the program does
not inherit the user's environment, so it finds neither the user's kubeconfig nor cloud credentials by default.
"""

import asyncio
import json
import os
import re
import socket
import subprocess
import weakref
from collections.abc import Iterator, Mapping, Sequence
from contextlib import AsyncExitStack, ExitStack, contextmanager, suppress
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, BinaryIO
from urllib.parse import urlsplit

from kubesim.api.stored import Object
from kubesim.client.client import Client
from kubesim.client.informer import Informers
from kubesim.history.recording.moments import PROGRAM
from kubesim.system.child_clock import ChildClock
from kubesim.system.processes import detached, kill_group, tied_to_parent
from kubesim.system.sockets import is_port_free, reserved_port
from kubesim.testing.conditions.over_time import present
from kubesim.testing.operators.hosting.child_output import Output
from kubesim.testing.operators.hosting.container import HOST, KUBECONFIG
from kubesim.testing.operators.hosting.lockstep import Gate, Lockstep
from kubesim.testing.operators.hosting.programs import RESTART_SECONDS, SHORT_LIVES_MAX, SHORT_SECONDS
from kubesim.testing.operators.hosting.socket_pair_server import SocketPairServer
from kubesim.testing.operators.hosting.webhook_manifests import CERTIFICATES, PORT, has_own_port
from kubesim.testing.operators.hosting.webhook_server import Exchange, WebhookServer
from kubesim.testing.operators.hosting.webhook_service import WebhookService
from kubesim.testing.test_run.errors import CrashLoopError, MistakeError

CONNECT_SECONDS = 30.0
PACED_POLL_SECONDS = 0.5  # Virtual seconds between two checks for output and for an exit.
INHERITED = ("PATH", "LD_LIBRARY_PATH", "LANG", "SYSTEMROOT", "PATHEXT")
# With one processor and no garbage collection below the limit, goroutines run in nearly the same order every time.
GO_RUNTIME = {"GOMAXPROCS": "1", "GOGC": "off", "GOMEMLIMIT": "1GiB"}
# What a program prints when its configuration does not suit a test, and the fix.
HINTS = {
    "address already in use": (
        "several copies of the operator run at once, so turn off its listening ports, for example with "
        "--health-probe-bind-address=0 --metrics-bind-address=0"
    ),
    "unable to find leader election namespace": (
        "outside a Pod, controller-runtime needs the manager option LeaderElectionNamespace; set it, or turn off "
        "leader election"
    ),
    "serving-certs.*(no such file|cannot find)": (
        f"it finds no serving certificate. Give its webhook configurations with `webhooks`, which writes one to "
        f"{CERTIFICATES}, or turn its webhooks off: ENABLE_WEBHOOKS=false"
    ),
}
NO_CONNECTION = (
    "kubesim sets $KUBECONFIG; if the program needs a flag instead, add --kubeconfig={kubeconfig}. It does not inherit "
    "your environment variables: write NAME=value before the command"
)


class ExternalProgram:
    """Runs a program until cancelled: in virtual time, or with the cluster paced at `speed`."""

    def __init__(self, client: Client, words: Sequence[str], variables: Mapping[str, str], speed: float | None) -> None:
        self._cluster = present()
        self._loop = self._cluster.sim.loop
        self.informers = Informers(self._cluster.sim, client)  # None: it has its own.
        self.directory: Path | None = None  # Its working directory, if not that of this process.
        self.webhooks: WebhookService | None = None  # If it serves any.
        self._client = client
        self._words = words
        self._variables = variables
        self._speed = speed
        self._has_connected = False
        self._starting = ExitStack()  # In paced time, it is open from the program's start until it connects.
        network = self._cluster.sim.network
        refusal = network.host_call_refusal
        network.host_call_refusal = lambda hook: refuse_other_hosts(hook) or refusal(hook)

    async def run(self) -> None:
        """Raises an error if the program never connects, cannot run in a test, or is in a crash loop."""
        short_lives = 0
        while True:
            began = self._loop.time()
            status, output = await self._run_once()
            self._record(f"exits with {status}" if status else "exits", "warning")
            short_lives = short_lives + 1 if status and self._loop.time() - began < SHORT_SECONDS else 0
            self._exited(status, output, is_crash_loop=short_lives >= SHORT_LIVES_MAX)
            await asyncio.sleep(RESTART_SECONDS)
            self._record("is restarted", "change")

    def _exited(self, status: int, output: Output, *, is_crash_loop: bool) -> None:
        """Raises an error if the program is not to be restarted."""
        exits = f"{self._client.name} exits with {status}"
        for symptom, hint in HINTS.items():
            if status and any(re.search(symptom, line, re.IGNORECASE) for line in output.last_lines):
                raise MistakeError(output.after(f"{exits}: {hint}"))
        if not self._has_connected:
            raise MistakeError(output.after(f"{exits} before its first request: {NO_CONNECTION}"))
        if is_crash_loop and self.webhooks is not None and not self.webhooks.was_ready:
            advice = "if it generates its own certificate, turn that off"
            raise MistakeError(output.after(f"{exits} before its webhook server answers; {advice}"))
        if is_crash_loop:
            raise CrashLoopError(output.after(f"crash loop: {exits} right after each start"))

    def _printed(self, text: str) -> None:
        """Called with all of the program's output, of which the trace has only a part."""

    async def _run_once(self) -> tuple[int, Output]:
        """Returns the program's exit code and output. It is killed if this task is cancelled."""
        self._has_connected = False
        async with AsyncExitStack() as stack:
            home = Path(stack.enter_context(TemporaryDirectory(prefix="kubesim-operator-", ignore_cleanup_errors=True)))
            gate = Gate(self._client.transport)
            transport = gate if self._speed is None else self._client.transport
            port = self._serve(stack, Client(transport, self._client.name, self._client.credential))
            # A file never blocks the program, as a full pipe would.
            log = stack.enter_context((home / "output.log").open("wb"))
            output = Output(
                stack.enter_context((home / "output.log").open("rb")),
                partial(self._record, style="output"),
                self._printed,
            )
            stack.callback(output.read)
            stack.callback(self._loop.call_later(CONNECT_SECONDS, self._check_connected, output).cancel)
            values = {"{kubeconfig}": str(write_kubeconfig(home, port))}
            values |= self._prepare_webhooks(stack, home, gate, output)
            process, clock = self._start(home, values, log)
            stack.callback(process.wait)
            stack.callback(weakref.finalize(process, kill_group, process.pid))  # Also if a worker process exits.
            if clock is None:
                await self._run_paced(process, output)
            else:
                stack.callback(clock.close)
                await Lockstep(self._cluster.sim, self._client.name, clock, gate, output.read).run()
            return process.returncode, output

    def _serve(self, stack: AsyncExitStack, client: Client) -> int:
        """Serves the API until the stack is closed, and returns the port."""
        server = SocketPairServer(self._cluster, client)
        stack.push_async_callback(server.stop)
        listener = stack.enter_context(socket.create_server((HOST, 0), backlog=socket.SOMAXCONN))
        listener.setblocking(False)

        def accept() -> None:
            with suppress(BlockingIOError, ConnectionError):  # The program has closed the connection again.
                connection = listener.accept()[0]
                connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                server.accept(connection, None)
                self._starting.close()
                self._has_connected = True

        self._loop.add_reader(listener, accept)
        stack.callback(self._loop.remove_reader, listener)
        return int(listener.getsockname()[1])

    def _prepare_webhooks(self, stack: AsyncExitStack, home: Path, gate: Gate, output: Output) -> dict[str, str]:
        """Forwards webhook calls to the program until the stack is closed. Returns the values of the placeholders."""
        if self.webhooks is None:
            return {}
        port = self.webhooks.port
        if has_own_port(self._words, self._variables):
            port = stack.enter_context(reserved_port())
        elif self.webhooks.is_port_used(port) or not is_port_free(port):
            raise MistakeError(f"webhook port {port}: address already in use; stop the other process, or use {PORT}")
        server = WebhookServer(home, port, gate.call_webhook if self._speed is None else self._call_in_real_time)
        stack.callback(gate.close)
        stack.enter_context(self.webhooks.serving(self._client.name, server, output))
        return {PORT: str(port), CERTIFICATES: str(server.directory)}

    async def _call_in_real_time(self, exchange: Exchange) -> bytes:
        """Slows the cluster down during a webhook call, so that its timeout is in the program's seconds."""
        with self._at_real_speed():
            return await exchange()

    @contextmanager
    def _at_real_speed(self) -> Iterator[None]:
        """The cluster speeds up again only when no other program, such as a second replica, needs real speed."""
        assert self._speed is not None, "it runs in paced time"
        self._loop.real_time_waits += 1
        self._loop.pace(1.0, work_takes_time=False)
        try:
            yield
        finally:
            self._loop.real_time_waits -= 1
            if not self._loop.real_time_waits:
                self._loop.pace(self._speed, work_takes_time=False)

    def _start(
        self, home: Path, values: Mapping[str, str], log: BinaryIO
    ) -> tuple[subprocess.Popen[bytes], ChildClock | None]:
        variables = {
            **{name: os.environ[name] for name in INHERITED if name in os.environ},
            **(GO_RUNTIME if self._speed is None else {}),
            **dict.fromkeys(("TMPDIR", "TEMP"), str(home)),
            "HOSTNAME": self._client.name,
            **{name: filled_in(value, values) for name, value in self._variables.items()},
            **dict.fromkeys(("HOME", "USERPROFILE"), str(home)),
            "KUBECONFIG": values["{kubeconfig}"],
        }
        command = [filled_in(word, values) for word in self._words]
        options: dict[str, Any] = {"env": variables, "stdin": subprocess.DEVNULL, "stdout": log, "stderr": log}
        options["cwd"] = self.directory
        try:
            if self._speed is not None:
                return subprocess.Popen(command, **options, **detached(), **tied_to_parent()), None
            clock = ChildClock(command, self._cluster.sim.clock.unix_ns(), **options, **detached())
        except OSError as error:
            raise MistakeError(f"cannot start {command[0]}: {error.strerror or error}") from None
        return clock.process, clock

    async def _run_paced(self, process: subprocess.Popen[bytes], output: Output) -> None:
        with self._starting:
            self._starting.enter_context(self._at_real_speed())  # So that a slow start costs little virtual time.
            while process.poll() is None:
                await asyncio.sleep(PACED_POLL_SECONDS)
                output.read()

    def _check_connected(self, output: Output) -> None:
        if not self._has_connected:
            what = f"{self._client.name} has sent no request in {CONNECT_SECONDS:g} s"
            raise MistakeError(output.after(f"{what}: {NO_CONNECTION}"))

    def _record(self, text: str, style: str) -> None:
        self._cluster.sim.trace.emit(PROGRAM, name=self._client.name, text=text, style=style)


def filled_in(text: str, values: Mapping[str, str]) -> str:
    """Replaces the placeholders in a word of the command."""
    for placeholder, value in values.items():
        text = text.replace(placeholder, value)
    return text


def refuse_other_hosts(hook: Object) -> str:
    """Why the API server may not call a webhook's URL. In virtual time it calls none anyway."""
    is_loopback = urlsplit(hook["clientConfig"]["url"]).hostname in (HOST, "localhost", "::1")
    return "" if is_loopback else "a test calls webhooks only on loopback"


def write_kubeconfig(home: Path, port: int) -> Path:
    """Writes ~/.kube/config, for programs that ignore $KUBECONFIG."""
    path = home / ".kube" / "config"
    path.parent.mkdir()
    clusters = [{"name": "kubesim", "cluster": {"server": f"http://{HOST}:{port}"}}]
    path.write_text(json.dumps({**KUBECONFIG, "clusters": clusters}), encoding="utf-8")
    return path
