"""The environment of an operator under test: a kubeconfig, a ServiceAccount, an API server and a virtual clock.

Like a container, it works below the client libraries. Some file paths are redirected, two ports lead to the simulated
API server through a socket pair, and threads are scheduled cooperatively (`kubesim.sim.threads`). To do that, it
patches standard library functions while a container runs; code outside the container gets the original behavior.

It is not a sandbox: all other files and addresses are those of your machine.
"""

import asyncio
import json
import logging
import os
import pkgutil
import random
import signal
import socket
import ssl
import sys
import threading
import traceback
import warnings
from collections.abc import AsyncIterator, Callable, Iterator, Mapping, MutableMapping, Sequence
from contextlib import ExitStack, asynccontextmanager, contextmanager, nullcontext
from contextvars import copy_context
from functools import cache, cached_property, partial, wraps
from pathlib import Path
from selectors import EVENT_READ, EVENT_WRITE
from tempfile import mkdtemp
from typing import TYPE_CHECKING, Any, ClassVar

from kubesim.client.client import Client
from kubesim.cluster import SimCluster
from kubesim.private_names.operator_libraries import drop_cached_threads
from kubesim.sim import threads
from kubesim.sim.loop import OWNER
from kubesim.sim.threads import BlockedError, Call, Threads, owner, running
from kubesim.system import IS_WINDOWS
from kubesim.system.files import with_slashes
from kubesim.system.sockets import pair_socket
from kubesim.testing.operators.hosting.client_defaults import ClientDefaults
from kubesim.testing.operators.hosting.commands import user_kubeconfigs
from kubesim.testing.operators.hosting.interpreters import HiddenTestRunners
from kubesim.testing.test_run.errors import ExitError, ThreadCrashError

if TYPE_CHECKING:
    from kubesim.testing.operators.hosting.socket_pair_server import SocketPairServer

# No server listens at these ports, so a child process, which is outside of the container, is refused.
HOST = "127.0.0.1"
PLAIN_PORT = 1
TLS_PORT = 2
FATAL_SIGNALS = (signal.SIGINT, signal.SIGTERM, 9)  # Windows has no name for the last one.
ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount"
KUBECONFIG = {
    "apiVersion": "v1",
    "kind": "Config",
    "current-context": "kubesim",
    "clusters": [{"name": "kubesim", "cluster": {"server": f"http://{HOST}:{PLAIN_PORT}"}}],
    "users": [{"name": "kubesim", "user": {"token": "kubesim"}}],
    "contexts": [{"name": "kubesim", "context": {"cluster": "kubesim", "user": "kubesim", "namespace": "default"}}],
}


class Container(Threads):
    """One run of an operator's process, whose requests are those of `client`."""

    _count: ClassVar[int] = 0  # The number of running containers; the patches are global to the process.
    _real: ClassVar[dict[str, Any]] = {}  # The original functions that are currently patched.

    def __init__(self, cluster: SimCluster, client: Client) -> None:
        super().__init__(cluster.sim.loop, self._switched)
        self.environment: dict[str, str] = {}
        self.arguments: Sequence[str] = sys.argv
        self.streams: dict[str, object] = {}  # Replacements for the standard streams, by their names in `sys`.
        self.main_globals: dict[str, Any] = {}  # Of the main function, whose module was imported before the patches.
        self.on_send: Callable[[bytes], None] | None = None  # Called in the thread that sends to the API server.
        self.http_server: SocketPairServer | None = None  # From the first connection on.
        self.ended: asyncio.Future[Exception | None] = self.loop.create_future()
        self.at_end = ExitStack()
        self.client_defaults: ClientDefaults | None = None  # None if the operator also runs outside its threads.
        self.hidden_modules: HiddenTestRunners | None = None
        self.first_directory: str | None = None  # Once the operator has changed its working directory.
        self._cluster = cluster
        self._client = client
        self._context = copy_context()
        self._main_module = sys.modules["__main__"]  # Until runpy replaces it with the program.
        self._excepthook = threading.excepthook
        self.at_end.callback(setattr, threading, "excepthook", self._excepthook)
        # Libraries read $KUBECONFIG at import time, so redirect the files it names away from any real cluster.
        self.kubeconfigs = user_kubeconfigs()

    @asynccontextmanager
    async def entered(self, more: Mapping[str, Call] | None = None) -> AsyncIterator[None]:
        """Runs the calling task inside the container, with the extra patches `more`. Kills its threads on exit."""
        for name, stand_in in {**REPLACED, **(more or {})}.items():
            if name not in Container._real:
                Container._real[name] = replace(name, stand_in)
        Container._count += 1
        drop_cached_threads(self.loop)
        token = OWNER.set(self)
        try:
            yield
        finally:
            OWNER.reset(token)
            if self.alive:
                before = logging.root.manager.disable
                logging.disable()  # A killed process does not log.
                self.kill()
                logging.disable(before)
            self.at_end.close()
            drop_cached_threads(self.loop)
            Container._count -= 1
            while Container._real and not Container._count:
                name, real = Container._real.popitem()
                setattr(*place_of(name), real)
            if self.http_server is not None:
                await self.http_server.stop()

    def end(self, error: Exception | None) -> None:
        """Reports that the program has exited."""
        if not self.ended.done():
            self.ended.set_result(error)

    def thread_failed(self, error: BaseException) -> None:
        """Fails the test, unless the operator handles such errors with its own `threading.excepthook`."""
        if threading.excepthook is not self._excepthook:
            details = (type(error), error, error.__traceback__, threading.current_thread())
            threading.excepthook(threading.ExceptHookArgs(details))
            return
        frame = traceback.extract_tb(error.__traceback__)[-1]
        what = f"{type(error).__name__}: {error} (raised at {frame.filename}:{frame.lineno})"
        crash = ThreadCrashError(f"a thread of {self._client.name} crashed: {what}")
        crash.__cause__ = error
        report = {"message": str(crash), "exception": crash}
        self.loop.call_soon(self.loop.call_exception_handler, report, context=self._context)

    def accept(self, end: socket.socket, *, has_tls: bool) -> None:
        """Serves the API on one end of a socket pair."""
        if self.http_server is None:
            self.http_server = self._context.run(self._new_http_server)
        self.loop.call_soon(self.http_server.accept, end, account_folder() if has_tls else None, context=self._context)

    def _new_http_server(self) -> SocketPairServer:
        # An operator that speaks no HTTP needs no aiohttp.
        from kubesim.testing.operators.hosting.socket_pair_server import SocketPairServer

        warnings.filterwarnings("ignore", "System time is way off")  # urllib3 warns about the virtual date.
        return SocketPairServer(self._cluster, self._client)

    @cached_property
    def _variables(self) -> dict[str, str]:
        return {
            "KUBECONFIG": str(account_folder() / "kubeconfig"),
            "KUBERNETES_SERVICE_HOST": HOST,
            "KUBERNETES_SERVICE_PORT": str(TLS_PORT),
            "HOSTNAME": self._client.name,
            "no_proxy": f"{HOST},kubernetes.default.svc,{os.environ.get('no_proxy', '')}".rstrip(","),
            **self.environment,
        }

    @cached_property
    def _imported_clocks(self) -> dict[str, Call]:
        """The replacements for the globals that came from a line such as `from time import sleep`."""
        originals = {id(real): name for name, real in Container._real.items() if name.startswith("time:")}
        imported = {alias: originals[id(value)] for alias, value in self.main_globals.items() if id(value) in originals}
        return {alias: getattr(*place_of(name)) for alias, name in imported.items()}

    @contextmanager
    def _switched(self) -> Iterator[None]:
        """A context switch: installs the operator's environment, arguments, random state and date for one turn."""
        import time_machine

        self.loop.polls_first = True
        if (caller := running()) and caller.threads is self:  # A new thread's first turn is inside its creator's turn.
            self._main_module = sys.modules["__main__"]
        chance = self._cluster.sim.chance.stream(f"random/{self._client.name}")
        outer = random.getstate()
        random.seed(chance.getrandbits(64))
        try:
            with (
                swapped(os.environ, **self._variables),
                swapped(vars(sys), argv=self.arguments, **self.streams),
                swapped(sys.modules, __main__=self._main_module),
                swapped(self.main_globals, **self._imported_clocks),
                self.client_defaults.installed() if self.client_defaults else nullcontext(),
                self.hidden_modules.installed() if self.hidden_modules else nullcontext(),
                time_machine.travel(self._cluster.sim.clock.unix_seconds(), tick=False),
            ):
                yield
                self._main_module = sys.modules["__main__"]
        finally:
            random.setstate(outer)


@cache
def account_folder() -> Path:
    """A kubeconfig, the files of a service account, and the certificate of the apiserver; the same for all runs."""
    import atexit
    import shutil

    from kubesim.serve.profiles import certificates

    folder = Path(mkdtemp(prefix="kubesim-operator-"))
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    authority = certificates.ensure(folder).authority.read_text(encoding="utf-8")
    files = {"kubeconfig": json.dumps(KUBECONFIG), "ca.crt": authority, "token": "kubesim", "namespace": "default"}
    for name, text in files.items():
        (folder / name).write_text(text, encoding="utf-8")
    return folder


@contextmanager
def swapped(names: MutableMapping[str, Any], /, **values: Any) -> Iterator[None]:
    """Temporarily overrides entries of a mapping."""
    before = {name: names[name] for name in values if name in names}
    names.update(values)
    try:
        yield
    finally:
        for name in values.keys() - before.keys():
            names.pop(name, None)
        names.update(before)


@cache
def place_of(name: str) -> tuple[object, str]:
    """The module or class that has `module:name`, and the attribute."""
    *path, attribute = name.replace(":", ".").split(".")
    return pkgutil.resolve_name(".".join(path)), attribute


def replace(name: str, stand_in: Call) -> Any:
    """Patches `name` to call `stand_in(container, original, ...)` inside a container. Returns the original."""
    holder, attribute = place_of(name)
    real = getattr(holder, attribute)

    @wraps(real, updated=())
    def call(*arguments: Any, **named: Any) -> Any:
        container = owner()
        return real(*arguments, **named) if container is None else stand_in(container, real, *arguments, **named)

    if isinstance(real, type):  # It has to stay a class, for annotations such as `Lock | None`.
        members = {"__new__": lambda _: call(), "__class_getitem__": lambda kind, _: kind}
        setattr(holder, attribute, type(attribute, (), members))
    else:  # A built-in function does not become a method where a class keeps it.
        setattr(holder, attribute, call if isinstance(holder, type) else staticmethod(call))
    return real


# -- files -------------------------------------------------------------------------------------------------------------


def mounted(container: Container, path: object) -> object:
    """Maps a path inside the container to the real file."""
    if not isinstance(path, str | Path) or not path:
        return path
    if os.path.normpath(path) in container.kubeconfigs:
        return account_folder() / "kubeconfig"
    posix_path = with_slashes(str(path))
    if posix_path.startswith(ACCOUNT):
        return f"{account_folder()}{posix_path.removeprefix(ACCOUNT)}"
    return path


def with_paths(container: Container, real: Call, *arguments: Any, **named: Any) -> Any:
    """A call that takes a path."""
    paths = {name: mounted(container, value) for name, value in named.items()}
    return real(*(mounted(container, each) for each in arguments), **paths)


# -- sockets -----------------------------------------------------------------------------------------------------------


def connect(container: Container, real: Call, client: socket.socket, address: Any) -> None:
    """Connects a socket for the API server to a socket pair, where sent bytes arrive immediately."""
    if address not in ((HOST, PLAIN_PORT), (HOST, TLS_PORT)):
        real(client, address)
        return
    if container.is_killed:
        raise threads.Killed
    far = pair_socket(client, real)
    if type(client) is socket.socket:
        client.__class__ = PairedSocket
    container.accept(far, has_tls=address[1] == TLS_PORT)


def cooperative(real: Call, event: int = EVENT_READ) -> Call:
    """Wraps a socket method so that it ends the thread's turn instead of blocking."""

    def call(end: socket.socket, *arguments: Any) -> Any:
        seconds = end.gettimeout()
        thread = running()
        if seconds == 0:
            return real(end, *arguments)
        if thread is None:
            raise BlockedError(
                "a synchronous client blocks the cluster's event loop: call it in a thread, or give `simulate` the "
                "operator as a command or as a function without parameters"
            )
        ends = None if seconds is None else thread.threads.loop.time() + seconds
        while True:
            end.setblocking(False)
            try:
                return real(end, *arguments)
            except BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError:
                rest = None if ends is None else ends - thread.threads.loop.time()
            finally:
                end.settimeout(seconds)
            if rest is not None and rest <= 0:
                raise TimeoutError("timed out")
            thread.wait(rest, [(end.fileno(), event)])

    return call


class AsTcp:
    """Makes one end of a socket pair look like a TCP connection."""

    __slots__ = ()
    close: Call
    send: Call

    def setsockopt(self, *_: Any) -> None:
        """Ignores socket options."""

    def getpeername(self) -> Any:
        """Returns a fixed address."""
        return HOST, PLAIN_PORT

    getsockname = getpeername

    def sendall(self, data: Any, _flags: int = 0) -> None:
        """Sends all data, and lets the API server run whenever the buffer is full."""
        rest = memoryview(data).cast("B")
        if isinstance(container := owner(), Container) and container.on_send is not None:
            container.on_send(bytes(rest))
        while rest:
            rest = rest[self.send(rest) :]

    def __del__(self) -> None:
        self.close()  # Without a warning: a killed process closes nothing.


class PairedSocket(AsTcp, socket.socket):
    """A connection with the apiserver."""

    __slots__ = ()
    recv = cooperative(socket.socket.recv)
    recv_into = cooperative(socket.socket.recv_into)
    send = cooperative(socket.socket.send, EVENT_WRITE)


class PairedTlsSocket(AsTcp, ssl.SSLSocket):
    """A TLS connection to the API server, which in-cluster clients require."""

    do_handshake = cooperative(ssl.SSLSocket.do_handshake)
    read = cooperative(ssl.SSLSocket.read)
    send = cooperative(ssl.SSLSocket.send, EVENT_WRITE)


def wrap_socket(_: Container, real: Call, context: ssl.SSLContext, sock: Any, *arguments: Any, **named: Any) -> Any:
    """Keeps a paired socket paired."""
    if isinstance(sock, PairedSocket):
        return PairedTlsSocket._create(sock, *arguments, context=context, **named)  # type: ignore[attr-defined]
    return real(context, sock, *arguments, **named)


def resolve(_: Container, real: Call, host: Any, port: Any, *arguments: Any, **named: Any) -> Any:
    """Resolves the `kubernetes` Service."""
    address = (HOST, TLS_PORT) if str(host).startswith("kubernetes.default") else (host, port)
    return real(*address, *arguments, **named)


def bind(_: Container, real: Call, server: socket.socket, address: Any) -> None:
    """Binds to a free loopback port instead, so that health and metrics ports never conflict."""
    real(server, {socket.AF_INET: (HOST, 0), socket.AF_INET6: ("::1", 0)}.get(server.family, address))


# -- the rest of a process ---------------------------------------------------------------------------------------------


def in_a_thread(instead: Callable[[threads.Turns], object]) -> Call:
    """A replacement that applies only in the container's threads."""
    return lambda _, real, *arguments, **named: instead(thread) if (thread := running()) else real(*arguments, **named)


def exit_with(code: int, container: Container, real: Call, *arguments: Any) -> None:
    """Exits the operator instead of the test process."""
    if (thread := running()) is None:
        real(*arguments)
    else:
        container.end(ExitError(code) if code else None)
        thread.wait()


def send_signal(container: Container, real: Call, *arguments: int) -> None:
    """A fatal signal to this process ends only the operator. The arguments are an optional PID and the signal."""
    *process, number = arguments
    if process in ([], [os.getpid()]) and number in FATAL_SIGNALS:
        exit_with(128 + number, container, real, *arguments)
    else:
        real(*arguments)


def change_directory(container: Container, real: Call, path: Any) -> None:
    """Changes the working directory until the operator exits."""
    if container.first_directory is None:
        container.first_directory = os.getcwd()
        container.at_end.callback(real, container.first_directory)
    real(path)


def on_the_clusters_loop(container: Container, real: Call, *arguments: Any) -> Any:
    """kubesim's own client, awaited on an event loop of the operator."""
    if running() is None:
        return real(*arguments)
    return asyncio.wrap_future(asyncio.run_coroutine_threadsafe(real(*arguments), container.loop))


def selector_loop(*_: object) -> asyncio.AbstractEventLoop:
    """Replaces Windows' proactor loop, whose waits cannot be intercepted."""
    return asyncio.SelectorEventLoop()


ONLY_ON_POSIX: dict[str, Call] = {
    "time:clock_gettime": partial(threads.clock_gettime, threads.monotonic),
    "time:clock_gettime_ns": partial(threads.clock_gettime, threads.monotonic_ns),
    "signal:pause": in_a_thread(threads.Turns.wait),
    "signal:pthread_kill": partial(exit_with, 137),
}
ONLY_ON_WINDOWS: dict[str, Call] = {
    "asyncio:new_event_loop": selector_loop,
    "asyncio.events:new_event_loop": selector_loop,
    "os.path:exists": with_paths,  # These three do not call `os.stat` there.
    "os.path:isfile": with_paths,
    "os.path:isdir": with_paths,
}
REPLACED: dict[str, Call] = {
    **threads.REPLACED,
    **(ONLY_ON_WINDOWS if IS_WINDOWS else ONLY_ON_POSIX),
    "builtins:open": with_paths,
    "io:open": with_paths,
    "os:stat": with_paths,
    "ssl:SSLContext.load_verify_locations": with_paths,
    "ssl:SSLContext.wrap_socket": wrap_socket,
    "socket:socket.connect": connect,
    "socket:socket.bind": bind,
    "socket:getaddrinfo": resolve,
    "socketserver:BaseServer.serve_forever": in_a_thread(threads.Turns.wait),
    "signal:signal": in_a_thread(lambda _: None),  # No signal comes, and only the main thread may ask for one.
    "os:_exit": lambda container, real, status: exit_with(status, container, real, status),
    "os:kill": send_signal,
    "signal:raise_signal": send_signal,
    "os:chdir": change_directory,
    "asyncio:SelectorEventLoop.add_signal_handler": in_a_thread(lambda _: None),
    "kubesim.client.in_process:InProcessTransport.request": on_the_clusters_loop,
}
