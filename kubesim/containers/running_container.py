"""The inside of one container instance: its files, its log, its servers and the programs that run in it.

This state is created lazily, when logs, exec, attach or a connection first need it.
"""

from collections.abc import Callable, Generator, Sequence
from functools import partial
from hashlib import sha256
from typing import TYPE_CHECKING, Protocol

from kubesim.api.traffic import TCP
from kubesim.containers.bind_addresses import is_loopback
from kubesim.containers.cgroup import cgroup_files
from kubesim.containers.container import Container
from kubesim.containers.entrypoint import (
    FALLBACK,
    TERMINATION_LOG,
    interactive_command,
    main_command,
)
from kubesim.containers.environment import ContainerEnvironment, File, Folder, ProcessInfo, expand_variables
from kubesim.containers.http_message import HttpAnswer, HttpRequest
from kubesim.containers.image_pages import GO_WANTS_TLS, PLAIN, ImagePages
from kubesim.containers.image_programs import missing_program_error
from kubesim.containers.known_images import KnownImage
from kubesim.containers.listening import (
    DATABASES,
    Listener,
    configures_nginx,
    declared_ports,
    listener_of,
    serves_files,
    starts_listener,
    waits_for_script,
)
from kubesim.containers.log import ContainerLog, ReplayClock, Source, behaviour_output, no_output, program_output
from kubesim.containers.nginx import LOG_DIRECTORY, MAIN_CONFIG, SITES_DIRECTORY, TEMPLATES_DIRECTORY, Nginx
from kubesim.containers.nginx_config import ConfigurationError
from kubesim.containers.nginx_proxy import proxy
from kubesim.containers.prediction import TOKEN_FOLDER
from kubesim.containers.program import ENDS, ERR, OUT, SERVES, Effect, Program, ServeBytes, ServeHttp
from kubesim.containers.resumed_script import run_again
from kubesim.containers.server_arguments import ServerArguments
from kubesim.containers.server_notices import empty_log_notice, unread_files_notice
from kubesim.containers.supplied_code import SkippedCode
from kubesim.containers.visible_processes import PAUSE, process_files, processes_of
from kubesim.containers.web_servers import Page, Response, Tls, answer_of, combined, delayed, options_of, quiet
from kubesim.sim import NANOSECONDS_PER_SECOND, Clock
from kubesim.sim.clock import date_of

# The shell and its tools are imported on first use, because most runs never need them.
if TYPE_CHECKING:
    from kubesim.containers.profile import Profile
    from kubesim.containers.redis import Redis
    from kubesim.containers.shell import Interpreter
    from kubesim.containers.shell.shell import Shell

ANY = (80, 8080)  # The default ports of a program for which only responses are configured.
MESSAGE_BYTES = 4096
LOG_BYTES = 2048
LOG_LINES = 80


class ExecError(Exception):
    """The runtime's error for a program that cannot start. Some runtimes report `output` and `code` instead."""

    def __init__(self, words: str, *, output: str = "", code: int = 0) -> None:
        super().__init__(words)
        self.output = output.encode()
        self.code = code


class RuntimeCallbacks(Protocol):
    """The operations of the container runtime that a running container needs."""

    def count_request(self, container: Container) -> None:
        """Accounts for a served request, after which the container may exit."""
        ...

    def record_assumed_command(self, container: Container, code: SkippedCode) -> None:
        """Records that a probe or a hook has succeeded without running `code`."""
        ...

    def mounts(self, container: Container) -> list[tuple[str, Folder, str]]:
        """The container's mount points, each with its file store and the mounted path within that store."""
        ...

    def sizes_changed(self, container: Container) -> None:
        """Updates memory and disk accounting after the container has written or removed a large file."""
        ...

    def first_processes(self, container: Container) -> dict[int, RunningContainer]:
        """The containers whose processes are visible, by the PID of their main process."""
        ...

    def exec_error(self, word: str, why: str, number: str) -> ExecError:
        """The runtime's error for a program that cannot be run in a container."""
        ...


class RunningContainer:
    """The state inside `container`, which started at `started_unix_ns`."""

    def __init__(
        self,
        runtime: RuntimeCallbacks,
        clock: Clock,
        container: Container,
        profile: Profile,
        started_unix_ns: int,
        bare: ContainerEnvironment,
    ) -> None:
        self._runtime = runtime
        self._clock = clock
        self.container = container
        self._profile = profile
        self._started_unix_ns = started_unix_ns
        from kubesim.containers.shell.files import Files, Volume

        volumes = (Volume(*each) for each in runtime.mounts(container) if each[0] != TOKEN_FOLDER)
        self.files = Files(tuple(volumes), lambda: runtime.sizes_changed(container))
        self.target_ports: tuple[int, ...] = ()  # Its Services' target ports, if its ports are otherwise unknown.
        self.forwarded_ports: set[int] = set()  # The ports of an unknown program that `kubectl port-forward` used.
        self.refreshed_ns = -(10**18)  # When the content of volumes was last read.
        self.files.write_log = self._write_log
        self.bare = bare  # The environment without what only the kubelet can provide.
        self.files.show(self.bare)
        self._nginx: Nginx | None = None
        self.environment: ContainerEnvironment | None = None  # The full environment, once it has been loaded.
        self._log: ContainerLog | None = None
        self._servers: dict[tuple[str, int], ServeHttp | ServeBytes] = {}  # By protocol and port.
        self._programs = 0
        self._main_shell: Interpreter | None = None
        self._database: ServeBytes | None = None
        self._redis: Redis | None = None
        self._parsed_arguments: ServerArguments | None = None
        self._image_pages = ImagePages(container, self.files)
        self._serves_files = serves_files(container)
        self._reloads = 0
        self.awaits_server = waits_for_script(container)  # Until its script starts the server.
        self.on_server_start: Callable[[], None] = lambda: None
        self.server_words: tuple[str, ...] = ()  # The command with which a script started it, expanded.
        self._server_directory = ""  # Where the script ran that command.
        self.ends_with_server = False  # Whether that is the last command of the script.
        self.is_resumed = False  # Whether its files were restored from a checkpoint.

    def log(self, environment: ContainerEnvironment) -> ContainerLog:
        """The log up to now, or up to the container's exit. Callers that need all of it wait while it `is_behind`."""
        if environment is self.bare or not environment.hostname:
            environment = self.environment or self.bare
        if self._log is None:
            self._log = ContainerLog(self._source(environment), self._started_unix_ns)
        container = self.container
        end_ns = self._clock.unix_ns()
        if container.finished_ns:
            end_ns = self._started_unix_ns + container.finished_ns - container.started_ns
        self._log.read_to(end_ns)
        return self._log

    @property
    def has_log(self) -> bool:
        """Whether its log has been read or written."""
        return self._log is not None

    def backlog(self) -> ContainerLog | None:
        """The log, if an earlier read left process 1 with a backlog."""
        return self._log if self._log is not None and self._log.is_behind else None

    def simulates_entrypoint(self) -> bool:
        """Whether process 1 is a simulated script, so that the files it writes are known."""
        main = self.container.main
        behaviour = self.container.behaviour
        if main.is_own or behaviour.log or behaviour.start_error or not self._profile.interprets_commands:
            return False
        from kubesim.containers.shell.programs import is_simulated

        return is_simulated(main.known, main.words) or bool(missing_program_error(main.known, main.words[0]))

    def termination_message(self, environment: ContainerEnvironment, code: int) -> str:
        """The termination message: the content of a file or, after a failure, the end of the log."""
        spec = self.container.spec
        assert spec is not None, "a started container has a specification"
        log = self.log(environment)
        data = self.files.read(spec.termination_message_path or TERMINATION_LOG) or b""
        if not data and code and spec.termination_message_policy == FALLBACK:
            return b"".join(entry.data for entry in log.entries.tail(LOG_LINES))[-LOG_BYTES:].decode(errors="replace")
        return data[-MESSAGE_BYTES:].decode(errors="replace")

    def program(
        self, words: Sequence[str], environment: ContainerEnvironment, *, tty: bool, unknown: str = ""
    ) -> Program:
        """Starts a command, or raises ExecError if it does not exist. For `unknown`, see `unknown_program`."""
        self.log(environment)  # Apply the file changes that process 1 has made so far.
        shell = self._interpreter(environment, self._clock.unix_ns, tty=tty, unknown=unknown)
        self.files.show(environment)
        if shell.programs.find(shell, words[0]) is None:
            raise self._not_found(words[0])
        return self._handler(shell, words) if unknown else shell.command(words)

    def _handler(self, shell: Interpreter, words: Sequence[str]) -> Program:
        """Runs the command of a probe or a hook."""
        code = yield from shell.command(words)
        if not code and shell.skipped_code is not None:
            self._runtime.record_assumed_command(self.container, shell.skipped_code)
        return code

    @property
    def skipped_code(self) -> SkippedCode | None:
        """The first code of the user's that process 1 has not run so far."""
        return self._main_shell.skipped_code if self._main_shell is not None else None

    def entrypoint(self, environment: ContainerEnvironment) -> Program:
        """The program that is process 1, to be run from its beginning."""
        assert self.container.spec is not None, "a started container has a specification"
        return self._script(environment, self._clock.unix_ns, tty=self.container.spec.tty)

    def _script(self, environment: ContainerEnvironment, unix_ns: Callable[[], int], *, tty: bool = False) -> Program:
        self._main_shell = self._interpreter(environment, unix_ns, tty=tty, unknown=self._as_main())
        script = self._main_shell.command(self.container.main.words)
        return run_again(script, self.files.layer) if self.is_resumed else script

    def trap(self, signal: str = "TERM", number: int = 15) -> Program | None:
        """The trap for a signal in the script that is process 1. The log must have been read first."""
        if self._main_shell is None:
            return None
        return self._main_shell.trapped(signal, number)

    def operator(self, environment: ContainerEnvironment, work: Callable[[Shell], Program]) -> Program:
        """Starts work that an unknown operator is assumed to do with the permissions of its ServiceAccount."""
        self.files.show(environment)
        return work(self._interpreter(environment, self._clock.unix_ns))

    def log_request(self, line: bytes) -> None:
        """Writes an access log line. nginx's access.log links to stdout, unless a volume is mounted over it."""
        if self._nginx is not None and LOG_DIRECTORY in (self.environment or self.bare).mounts:
            self.files.write(f"{LOG_DIRECTORY}/access.log", line, append=True)
        else:
            self.log(self.bare).append(self._clock.unix_ns(), OUT, line)

    def _write_log(self, stream: int, data: bytes) -> None:
        if self._log is not None and data:
            self._log.append(self._clock.unix_ns(), stream, data)

    def log_notice(self, line: str) -> None:
        """Writes a `kubesim:` notice to the log, unless it is already there."""
        self.log(self.bare).append_once(self._clock.unix_ns(), ERR, f"{line}\n".encode())

    def reload(self) -> None:
        """Handles SIGHUP: nginx reloads its configuration and replaces its workers, unless it is invalid."""
        before = self._nginx
        self._nginx = None
        try:
            if self.nginx() is None:
                return
            self._reloads = self._reloads + 1
            said = "[notice] 1#1: signal 1 (SIGHUP) received, reconfiguring"
        except ConfigurationError as error:
            self._nginx = before
            said = f"[emerg] 1#1: {error}"
        now_ns = self._clock.unix_ns()
        self.log(self.bare).append(now_ns, ERR, f"{date_of(now_ns):%Y/%m/%d %H:%M:%S} {said}\n".encode())

    def _running(self) -> list[ProcessInfo]:
        """The visible processes, other than those of an exec session."""
        first = self._runtime.first_processes(self.container)
        found = [] if 1 in first else [PAUSE]
        for pid, inside in first.items():
            found += processes_of(inside.container, pid, inside._reloads, is_own=inside is self)
        return found

    def _process_files(self) -> dict[str, File]:
        """The /proc/PID entries of the visible containers, with the current files of the others."""
        found: dict[str, File] = {}
        for pid, inside in self._runtime.first_processes(self.container).items():
            files = process_files(inside.container, pid)
            if inside is self:
                del files[f"/proc/{pid}/environ"]  # `Files` has it, with the variables for Services.
            else:
                files |= {f"/proc/{pid}/root{path}": file for path, file in inside.files.everything().items()}
            found |= files
        return found

    def main_shell(self, environment: ContainerEnvironment) -> Program:
        """The interactive shell that is the container's main process."""
        assert self.container.spec is not None, "a started container has a specification"
        shell = self._interpreter(environment, self._clock.unix_ns, tty=self.container.spec.tty)
        visible = self._runtime.first_processes(self.container)
        shell.pid = next((pid for pid, inside in visible.items() if inside is self), shell.pid)
        return shell.command(interactive_command(self.container.main))

    def serve(self, server: ServeHttp | ServeBytes) -> None:
        """Registers a port that a program has opened."""
        self._servers[TCP if isinstance(server, ServeHttp) else server.protocol, server.port] = server

    def bytes_server(self, port: int, protocol: str) -> ServeBytes | None:
        """The handler for non-HTTP traffic on a port."""
        server = self._servers.get((protocol, port))
        if server is not None:
            return server if isinstance(server, ServeBytes) else None
        known = self.container.main.known
        if known is not None and known.replies and port == known.ports[0] and self.listens(port, protocol):
            return ServeBytes(port, partial(_reply, known), protocol)
        return self._start_database() if self.listens(port, protocol) else None

    def _start_database(self) -> ServeBytes | None:
        """The container's database server, if it runs one. The server reads its configuration only once."""
        listener = listener_of(self.container.main)
        if self._database is None and listener is not None and listener.serves in DATABASES:
            if self.awaits_server or (self._serves_files and self.environment is None):
                return None
            from kubesim.containers.redis import Redis
            from kubesim.containers.sql import SqlServer

            environment = self.environment or self.bare
            clock = self._clock.unix_ns
            if listener.serves == "redis":
                words = listener.words or (listener.known.cmd if listener.known is not None else ())
                self._redis = Redis(self.files, environment, self.server_words or words, clock)
                self._database = ServeBytes(0, self._redis.answer, TCP)
            else:
                self._database = ServeBytes(0, SqlServer(listener.serves, self.files, environment, clock).answer, TCP)
        return self._database

    def page(self, port: int) -> Page | None:
        """The HTTP handler of a port; None if nothing listens yet."""
        container = self.container
        spec = self.container.spec
        if not self._is_up() or spec is None:
            return None
        server = self._servers.get((TCP, port))
        if isinstance(server, ServeHttp):
            return page_of(server, lambda: self._runtime.count_request(container))
        if not self.has_started_server():
            return None
        listener = listener_of(container.main)
        told = container.behaviour.http
        page = self._own_page(listener, port) if listener is not None else None
        if told and (self.listens(port) or port in (*(each.port for each in told), *(() if spec.ports else ANY))):
            page = page or self._image_pages.unknown
        if page is None:
            return None
        count = partial(self._runtime.count_request, container)
        return Page(self._answering(page, port), page.log_line, count, tls=page.tls)

    def show(self, environment: ContainerEnvironment) -> str:
        """Updates the content of volumes; returns the error that keeps the server from starting, or ""."""
        self.environment = environment
        self._nginx = None
        self.files.show(environment)
        for name in self.files.entries(TEMPLATES_DIRECTORY):
            if name.endswith(".template") and (text := self.files.read(f"{TEMPLATES_DIRECTORY}/{name}")):
                filled = expand_variables(text.decode(errors="replace"), environment.variables)
                self.files.write(f"{SITES_DIRECTORY}/{name.removesuffix('.template')}", filled.encode())
        self._start_database()
        try:
            for name in ("access.log", "error.log") if self.nginx() and LOG_DIRECTORY in environment.mounts else ():
                self.files.write(f"{LOG_DIRECTORY}/{name}", b"", append=True)
        except ConfigurationError as error:
            return str(error)
        return ""

    def nginx(self) -> Nginx | None:
        """The active nginx configuration; None if nginx does not run. Raises ConfigurationError if it is invalid."""
        listener = listener_of(self.container.main) if self._nginx is None else None
        if listener is not None and listener.known is not None and listener.serves == "nginx":
            if not self.container.main.is_own:
                self.log(self.bare)  # A script may have written it.
            self._nginx = Nginx(self.files, listener.known.version, options_of(listener.words).get("c") or MAIN_CONFIG)
        return self._nginx

    def working_nginx(self) -> Nginx | None:
        """Like `nginx`, but None if the configuration is invalid."""
        try:
            return self.nginx()
        except ConfigurationError:
            return None

    def _arguments(self) -> ServerArguments:
        """They are parsed again when the environment has been replaced, or a script has started the server."""
        environment = self.environment or self.bare
        if self._parsed_arguments is None or self._parsed_arguments.environment is not environment:
            self._parsed_arguments = ServerArguments(
                self.container, environment, self.files, self.server_words, self._server_directory
            )
        return self._parsed_arguments

    def _nginx_page(self, site: Nginx, port: int) -> Page | None:
        def answer(request: HttpRequest, hostname: str) -> Response:
            found = site.answer(request, hostname, port)
            return (
                proxy(request, found.upstream, self.files, self.environment or self.bare) if found.upstream else found
            )

        return Page(answer, combined, tls=site.tls(port)) if port in site.ports else None

    def _own_page(self, listener: Listener, port: int) -> Page | None:
        """The HTTP handler of a program that has no configured behaviour."""
        if self._serves_files and self.environment is None:
            return None
        if not self.container.main.is_own:
            self.log(self.bare)  # A script may have written its pages.
        if (site := self.working_nginx()) is not None:
            return self._nginx_page(site, port)
        arguments = self._arguments()
        if (asked := arguments.page) is not None:
            return asked[0] if port == asked[1] else None
        if not (arguments.listens_at(port, TCP) or self._is_expected_at(port)):
            return None
        return self._image_pages.page(listener, port, self._age_seconds())

    def listens(self, port: int, protocol: str = "TCP") -> bool:
        """Whether a port accepts connections."""
        spec = self.container.spec
        if not self._is_up() or spec is None:
            return False
        if (protocol, port) in self._servers:
            return True
        if not self.has_started_server():
            return False
        if self.container.behaviour.http and (port, protocol) in declared_ports(spec):
            return True
        if self._serves_files and self.environment is None:
            return True  # Its mounted configuration is still being loaded.
        if (site := self.working_nginx()) is not None:
            return port in site.ports and protocol == "TCP"
        arguments = self._arguments()
        if (asked := arguments.page) is not None:
            return port == asked[1]
        return self._is_expected_at(port) or arguments.listens_at(port, protocol)

    def opened_ports(self) -> set[int]:
        """The TCP ports that simulated programs have opened."""
        return {port for protocol, port in self._servers if protocol == TCP}

    def bound_ports(self) -> set[int]:
        """The ports that its programs have opened or its configuration names, so far."""
        configured = self._nginx.ports if self._nginx is not None else ()
        return {*(port for _, port in self._servers), *configured, *self.target_ports}

    def binds_to_loopback(self, port: int, protocol: str = TCP) -> bool:
        """Whether the server on an open port accepts connections only from its own Pod."""
        server = self._servers.get((protocol, port))
        if server is not None and server.host:
            return is_loopback(server.host)
        if self._nginx is not None:
            return port in self._nginx.loopback_ports
        listener = listener_of(self.container.main)
        if listener is None:
            return False
        if listener.serves == "redis" and self._start_database() and self._redis is not None:
            return self._redis.binds_to_loopback
        return self._arguments().binds_to_loopback(port)

    @property
    def is_starting(self) -> bool:
        """Whether the container has only just started, and it is not known yet whether its server will."""
        container = self.container
        if self._clock.now_ns() > container.started_ns or container.spec is None:
            return False
        if self.environment is None and self._serves_files and not container.is_assumed_healthy:
            return True
        return (container.is_live and self.awaits_server) or configures_nginx(container.main, container.spec)

    def has_started_server(self) -> bool:
        """False while a script has not reached the command that starts its server."""
        if self.awaits_server:
            self.log(self.bare)  # Runs a lazy script up to now.
        return not self.awaits_server

    def _on_program(self, words: tuple[str, ...], directory: str, is_last: bool) -> None:
        if self.awaits_server and starts_listener(self.container.main, words, is_last=is_last):
            self.awaits_server = False
            self.server_words = words
            self._server_directory = directory
            self._parsed_arguments = None
            self.ends_with_server = is_last
            self._nginx = None  # The script may have written the configuration.
            self.on_server_start()

    def _is_expected_at(self, port: int) -> bool:
        return port in self.target_ports or port in self.forwarded_ports

    def _is_up(self) -> bool:
        """Whether the program has finished starting and listens."""
        container = self.container
        return self._age_seconds() >= container.behaviour.ready_after_seconds

    def _age_seconds(self) -> float:
        return (self._clock.now_ns() - self.container.started_ns) / NANOSECONDS_PER_SECOND

    def _answering(self, page: Page, port: int) -> Callable[[HttpRequest, str], Response]:
        """The HTTP handler: that of the Workload class, the behaviour or the image, in this order."""
        container = self.container

        def answer(request: HttpRequest, hostname: str) -> Response:
            seconds = self._age_seconds()
            if container.workload is not None:
                said = container.workload.answer(request, seconds)
                if said is not None:
                    return said
            if container.lacks:
                return HttpAnswer(503, PLAIN, f"cannot reach {container.lacks}\n".encode())
            found = answer_of(container.behaviour.http, request.path, port, seconds, container.requests + 1)
            if found is not None:
                body = found.body.replace("{hostname}", hostname)
                response = HttpAnswer(found.code, {"Content-Type": found.content_type}, body.encode())
                return delayed(response, found.delay_seconds) if found.delay_seconds > 0 else response
            return page.answer(request, hostname)

        return answer

    def _interpreter(
        self, environment: ContainerEnvironment, unix_ns: Callable[[], int], *, tty: bool = False, unknown: str = ""
    ) -> Interpreter:
        from kubesim.containers.shell import Interpreter

        if environment is not self.bare:
            self.environment = environment
        if self.container.spec is not None:
            environment.main_command = main_command(self.container.main, self.container.image)
            environment.row = self.container.main.known
            environment.running = self._running
            environment.programs = {**environment.programs, **self.container.programs()}
            environment.on_program = self._on_program
            environment.received_sigterm = lambda: self.container.received_sigterm
            environment.explains_empty_log = self.container.explains_empty_log
            environment.files = environment.files | cgroup_files(self.container) | self._process_files()
        return Interpreter(environment, self.files, unix_ns, is_terminal=tty, unknown=unknown)

    def _as_main(self) -> str:
        """The assumed behaviour of an unknown program that runs as process 1."""
        return ENDS if self.container.ends else SERVES

    def _source(self, environment: ContainerEnvironment) -> Source:
        container = self.container
        spec = self.container.spec
        if container.behaviour.log:
            return behaviour_output(container.behaviour.log, self._started_unix_ns)
        if (
            spec is None
            or not self._profile.interprets_commands
            or (spec.stdin and interactive_command(container.main))
        ):
            return no_output()
        if container.is_live or container.behaviour.start_error:
            return no_output()
        if self.simulates_entrypoint():
            elapsed = ReplayClock(self._started_unix_ns)
            return elapsed.follow(program_output(self._script(environment, elapsed.unix_ns)))
        known = container.main.known if container.main.is_own or listener_of(container.main) else None
        lines = known.lines(self.bare.variables.get("HOSTNAME", "")) if known is not None else ()
        lines = (*lines, *unread_files_notice(container)) if lines else empty_log_notice(container)
        return behaviour_output(lines or unread_files_notice(container), self._started_unix_ns)

    def _not_found(self, word: str) -> ExecError:
        self._programs += 1
        number = sha256(f"{self.container.id}/{self._programs}".encode()).hexdigest()
        why = missing_program_error(self.container.main.known, word) or f"stat {word}: no such file or directory"
        if "/" in word and self.files.exists(word):
            why = "is a directory" if self.files.is_directory(word) else "permission denied"
        return self._runtime.exec_error(word, why, number)


def _reply(known: KnownImage, data: bytes, _client: str) -> Generator[Effect, bytes | None, bytes]:
    yield from ()
    return (
        dict(known.replies).get(data.decode(errors="replace").strip(), "").replace("{version}", known.version).encode()
    )


def page_of(server: ServeHttp, answered: Callable[[], None]) -> Page:
    """The HTTP handler of a listening program."""
    tls = Tls(lambda _: server.certificates, GO_WANTS_TLS) if server.tls else None
    return Page(lambda request, _: server.answer(request), quiet, answered, tls)
