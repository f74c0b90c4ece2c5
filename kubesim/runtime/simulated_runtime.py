"""The base class of containerd, Docker and CRI-O, which implements all CRI calls.

`ImageService` manages images and `RuntimeService` manages Pods. This module adds access to running containers:
probes, exec, attach, logs and ports. Probes see the same open ports as other clients (`containers/listening.py`),
but do not appear in a server's access log.
"""

import asyncio
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial
from typing import NamedTuple

from kubesim import KUBERNETES_MINOR
from kubesim.api.dependency_records import VOLUME_FILES
from kubesim.api.session import Session
from kubesim.api.traffic import ANSWERED, CONNECTED, NO_TLS, TCP, HttpCall
from kubesim.containers.bind_addresses import is_loopback
from kubesim.containers.commands import SHELLS
from kubesim.containers.diagnosis import log_tail, needs_pod_details, open_ports, unsaved_files
from kubesim.containers.environment import ContainerEnvironment, File, Folder, Programs
from kubesim.containers.http_message import HttpAnswer, HttpRequest
from kubesim.containers.listening import follows_services, is_unknown_without_ports, listener_of
from kubesim.containers.profile import Profile
from kubesim.containers.program import Dial, Lookup
from kubesim.containers.running_container import RunningContainer
from kubesim.containers.server_notices import protocol_notice
from kubesim.containers.sockets import ProbeSockets, Sockets
from kubesim.containers.web_servers import Response
from kubesim.runtime.cluster_view import ClusterView
from kubesim.runtime.cri import (
    NO_HOST_STATUS,
    NO_TLS_STATUS,
    Container,
    ContainerState,
    Credentials,
    Deferred,
    EnvironmentOf,
    ExecError,
    ExecProbeResult,
    ExecResult,
    ProbeResponse,
    RuntimePod,
    SubPathData,
)
from kubesim.runtime.disks import Disks
from kubesim.runtime.exec_sync import exec_sync, run_exec_probe
from kubesim.runtime.http_handler import answer_http, begin_response, finish_response, page_for
from kubesim.runtime.journal import Journal
from kubesim.runtime.layers import Manifest
from kubesim.runtime.live_programs import LivePrograms, reads_volumes
from kubesim.runtime.log_reader import LogReader, Options
from kubesim.runtime.port_forward import forward, page_at
from kubesim.runtime.processes import EXIT_CODE_KILLED
from kubesim.runtime.registry import Registries
from kubesim.runtime.request_queue import Handling
from kubesim.runtime.runtime_service import RuntimeService
from kubesim.runtime.streaming import StreamingServer
from kubesim.sim import NANOSECONDS_PER_SECOND, Simulation

REFRESH_NS = 10 * NANOSECONDS_PER_SECOND  # The kubelet does not update volumes more often than this.
STARTUP_SECONDS = 0.001  # Until a container has read its configuration and run the first commands of its script.
LOOPBACK = "127.0.0.1"
REFUSED = HttpAnswer(0, {}, b"")
HEADERS = {"user-agent": f"kube-probe/1.{KUBERNETES_MINOR}", "accept": "*/*", "connection": "close"}


class RuntimeSnapshot(NamedTuple):
    """The runtime state that is copied when a node is cloned."""

    images: Sequence[Manifest]
    pull_records: Mapping[str, list[Credentials]]
    finished_pods: Mapping[str, RuntimePod]
    recorded_logs: Mapping[str, RunningContainer]  # By container ID. Other logs are computed again when they are read.


class SimulatedRuntime(RuntimeService):
    """The container runtime of `node`."""

    def __init__(
        self, sim: Simulation, node: str, profile: Profile, *, pod_cidr: str, present_images: Iterable[str] = (),
        registries: Registries | None = None, disk_bytes: int = 62 << 30, disks: Disks | None = None,
        cpu_milli: int = 2000,
    ) -> None:  # fmt: skip
        super().__init__(
            sim, node, profile, pod_cidr=pod_cidr, present_images=present_images, registries=registries,
            disk_bytes=disk_bytes, disks=disks, cpu_milli=cpu_milli,
        )  # fmt: skip
        self._sockets = Sockets(sim.network, node)
        self._probe_sockets = ProbeSockets(sim.network, node)
        self._environment_of: EnvironmentOf | None = None
        self._cluster: ClusterView | None = None
        self._streaming = StreamingServer(sim.clock, self, self._sockets)
        self.journal = Journal(sim.clock, node)
        self.sub_path_data: SubPathData = {}  # The kubelet's bind mounts, which outlive its process.
        self.is_resuming = False  # The cluster was suspended, so the next kubelet does not repeat admission.
        self._resumed: list[Container] = []

    # -- probes ---------------------------------------------------------------------------------------

    def probe(self, container: Container, kind: str) -> ProbeResponse:
        """The current response of `container` to a probe of `kind` (startup, readiness, liveness)."""
        return probe_answer(container, kind, self._sim.clock.now_ns())

    def has_constant_responses(self, pod_uid: str, since_ns: int) -> bool:
        """Whether, from `since_ns` on, time alone cannot change how the containers of a Pod respond to probes."""
        containers = self.pod_status(pod_uid).running()
        if any(responses_may_change(each, since_ns) for each in containers):
            return False
        if not self._profile.interprets_commands:
            return True
        return not any(self.running_container(each).simulates_entrypoint() for each in containers)

    def probe_exec(
        self, container: Container, words: Sequence[str]
    ) -> ExecProbeResult | Deferred[ExecProbeResult] | None:
        """The result of an exec probe; None if its command cannot be simulated."""
        if container.pod_uid not in self._pods:
            return None
        inside = self.running_container(container)
        inside.files.saw_volume = False
        played = run_exec_probe(inside, container, words, self._probe_sockets)
        if inside.files.saw_volume:  # Refresh the volumes, so that the next probe sees changes.
            self._sim.loop.create_task(self.refresh(container.pod_uid), name=f"volumes/{container.name}")
        return played

    def postpone_probe(self, container: Container, retry: Callable[[], None]) -> bool:
        """Whether the last probe found a container that is starting or has a backlog. If so, calls `retry` later."""
        inside = self._running_containers.get(container.id)
        if inside is not None and inside.is_starting:
            self._sim.loop.call_later(STARTUP_SECONDS, retry)
            return True
        log = inside.backlog() if inside is not None else None
        if log is not None:
            self.catch_up.start(log, retry, is_abandoned=lambda: container.state is not ContainerState.RUNNING)
        return log is not None

    def listens(self, container: Container, port: int) -> bool:
        """Whether this container or another one in its Pod listens on a port, at any address."""
        return self._listening(container, port).listens(port)

    def _listening(self, container: Container, port: int) -> RunningContainer:
        """The container that a probe of this one reaches. All containers of a Pod share its IP address."""
        others = [each for each in self.pod_status(container.pod_uid).running() if each is not container]
        found = (each for each in (container, *others) if not others or self.running_container(each).listens(port))
        return self.running_container(next(found, container))

    def probe_tcp(self, container: Container, port: int, host: str = "") -> bool | Deferred[bool]:
        """Whether the kubelet can connect to a port of a container's Pod, or of `host`."""
        if self._is_another_host(container, host):

            async def connect() -> bool:
                response = await self._connect_from_node(host, port, None)
                return response is None or response.code > 0

            return connect
        inside = self._listening(container, port)
        return inside.listens(port) and _is_reachable(inside, port, host)

    def probe_http(
        self, container: Container, port: int, path: str, *, tls: bool = False, host: str = "",
        headers: Mapping[str, str] | None = None,
    ) -> HttpAnswer | Deferred[HttpAnswer | None] | None:  # fmt: skip
        """The response to a GET, with the code 0 if the port is closed; None if its protocol is not simulated."""
        headers = HEADERS | dict(headers) if headers else HEADERS
        if self._is_another_host(container, host):
            return partial(self._connect_from_node, host, port, HttpCall("GET", path, headers, tls=tls))
        inside = self._listening(container, port)
        page = inside.page(port)
        if (page is None and not inside.listens(port)) or not _is_reachable(inside, port, host):
            return REFUSED
        if page is None:
            return None
        if (page := page_for(page, tls=tls)) is None:
            return HttpAnswer(NO_TLS_STATUS, {}, b"")
        response = begin_response(self, inside.container, page, HttpRequest("GET", path, headers))
        return response if isinstance(response, HttpAnswer) else partial(self._wait_for, inside.container, response)

    async def _wait_for(self, container: Container, response: Response) -> HttpAnswer:
        answer = await finish_response(self._sim.clock, self, container, response, self._probe_sockets)
        if answer is None and container.state is ContainerState.RUNNING:
            await asyncio.Event().wait()  # The server never responds, so the probe times out.
        return answer or REFUSED

    def _is_another_host(self, container: Container, host: str) -> bool:
        """Whether a probe's `host` is outside the Pod. The loopback address is that of the node."""
        sandbox = self.pod_status(container.pod_uid).sandbox() if host else None
        return sandbox is not None and sandbox.ip not in ("", host)

    async def _connect_from_node(self, host: str, port: int, call: HttpCall | None) -> HttpAnswer | None:
        lookup = Lookup(host, LOOPBACK, "", asks_cluster=False)
        await self._sockets.perform(lookup)
        if lookup.found is None or not lookup.found.addresses:
            return HttpAnswer(NO_HOST_STATUS, {}, b"")
        dial = Dial(LOOPBACK, lookup.found.addresses[0], port, data=call)
        await self._probe_sockets.perform(dial)
        reply = dial.reply
        if reply is None or reply.outcome not in (ANSWERED, CONNECTED, NO_TLS):
            return REFUSED
        if reply.outcome == CONNECTED:
            return None
        return HttpAnswer(NO_TLS_STATUS if reply.outcome == NO_TLS else reply.code, reply.headers, reply.body)

    # -- programs and terminals -----------------------------------------------------------------------

    async def exec_sync(
        self, container: Container, words: Sequence[str], environment: ContainerEnvironment
    ) -> ExecResult:
        """Runs a command to completion, or until its container exits; raises ExecError if it cannot start."""
        inside = self.running_container(container)
        await self.catch_up.wait(inside.log(environment))
        if container.state is not ContainerState.RUNNING:
            raise ExecError(f"failed to exec in container: container is in CONTAINER_{container.state.name} state")
        deadline = asyncio.timeout(None)
        unsubscribe = self.on_exit(container, lambda: deadline.reschedule(0))
        try:
            async with deadline:
                return await exec_sync(inside, words, environment, self._sockets, partial(self.control, container))
        except TimeoutError:
            return ExecResult(EXIT_CODE_KILLED, b"", b"")
        finally:
            unsubscribe()

    async def exec(
        self, container: Container, words: Sequence[str], environment: ContainerEnvironment, session: Session, *,
        stdin: bool, tty: bool,
    ) -> None:  # fmt: skip
        """Runs a program with its input and output on `session`."""
        await self._streaming.exec(container, words, environment, session, stdin=stdin, tty=tty)
        if VOLUME_FILES in self._sim.trace.details and (pod := self._pods.get(container.pod_uid)) and pod.places:
            files = {name: self._volumes.file_names(pod, name) for name in pod.places}
            self._sim.trace.publish(VOLUME_FILES, uid=container.pod_uid, files=files)

    async def attach(
        self,
        container: Container,
        environment: ContainerEnvironment,
        session: Session,
        *,
        stdin: bool,
        tty: bool = False,
    ) -> None:
        """Attaches `session` to process 1."""
        await self._streaming.attach(container, environment, session, stdin=stdin, tty=tty)

    def use_cluster(self, cluster: ClusterView) -> None:
        """Gives the simulated programs access to the cluster's objects."""
        self._cluster = self._dependencies.cluster = cluster

    def run_live_programs(self, environment_of: EnvironmentOf) -> Callable[[], None]:
        """Starts running process 1 of live containers, such as network clients. Returns a function to unsubscribe."""
        self._environment_of = environment_of
        programs = LivePrograms(self._sim, self, self._sockets, environment_of, self.refresh, self._cluster)
        self.on_trap = programs.trap
        return self.subscribe(programs.changed)

    def read_log(self, container: Container, environment: ContainerEnvironment, options: Options) -> LogReader:
        """Returns a reader for the part of the log that `options` (those of `kubectl logs`) select."""
        inside = self.running_container(container)
        return LogReader(self._sim.clock, self, container, lambda: inside.log(environment), options)

    def log_tail(self, container: Container) -> tuple[str, ...]:
        """The last lines of a terminated container's log. Reading them does not affect `kubectl logs`."""
        if container.log_tail is None:
            inside = self._running_containers.get(container.id)
            if inside is None or not inside.has_log:
                inside = self._replay(container)
            container.log_tail = () if inside is None else log_tail(inside)
        return container.log_tail

    def unsaved_files(self, container: Container) -> list[str]:
        """Some of the files that are known to have been written outside a container's volumes."""
        inside = self._running_containers.get(container.id)
        if inside is None and container.main.name in SHELLS:
            inside = self._replay(container)
        return [] if inside is None else unsaved_files(inside)

    def _replay(self, container: Container) -> RunningContainer | None:
        """Runs a terminated container's program in a temporary instance; None if the result could differ."""
        if self.is_hollow or needs_pod_details(container):
            return None
        inside = self._new_running_container(container)
        inside.log(inside.bare)
        return inside

    # -- the node -------------------------------------------------------------------------------------

    def power_off(self) -> None:
        """Powers the node off, which also clears the volumes in its memory."""
        for inside in self._running_containers.values():
            file_systems = (inside.environment or inside.bare).file_systems
            for path, folder, _ in self.mounts(inside.container):
                if file_systems.get(path) == "tmpfs" and folder is not self.written_files:
                    folder.clear()
        super().power_off()

    def machine_programs(self) -> Programs:
        """The programs that exist only on the node, by path."""
        from kubesim.runtime.machine_programs import machine_programs  # Lazy: most runs do not need the shell.

        return machine_programs(self, self._sim.clock, self.journal)

    def log_files(self) -> Mapping[str, File]:
        """The container logs, as files on the node."""
        from kubesim.runtime.machine_programs import log_files

        return log_files(self)

    @property
    def written_files(self) -> Folder:
        """The files written to the node's disk, by path."""
        return self._volumes.machine

    def snapshot(self) -> RuntimeSnapshot:
        """Returns its images and its finished Pods, for a copy of the cluster."""
        finished = {uid: pod.copy() for uid, pod in self._pods.items() if pod.is_finished()}
        live = (each.id for pod in finished.values() for each in pod.containers if each.is_live)
        return RuntimeSnapshot(
            images=self.images.manifests(),
            pull_records={image: list(credentials) for image, credentials in self.pull_records.items()},
            finished_pods=finished,
            recorded_logs={each: self._running_containers[each] for each in live if each in self._running_containers},
        )

    def restore(self, snapshot: RuntimeSnapshot) -> None:
        """Loads a snapshot into a runtime that has not started."""
        for manifest in snapshot.images:
            self.images.add(manifest)
        self.pull_records.update(snapshot.pull_records)
        self._pods.update({uid: pod.copy() for uid, pod in snapshot.finished_pods.items()})
        self._running_containers.update(snapshot.recorded_logs)

    @property
    def pod_cidr(self) -> str:
        """The CIDR from which new sandboxes get their IPs."""
        return self._pod_cidr

    def used_container(self, container: Container) -> RunningContainer | None:
        """A container's internal state; None if nothing has needed it yet."""
        return self._running_containers.get(container.id)

    def add_stored_pod(self, pod_uid: str, pod: RuntimePod) -> None:
        """Adds a Pod of an earlier simulation to a runtime that has not started. Its running containers continue."""
        self._pods[pod_uid] = pod
        for sandbox in pod.sandboxes:
            if sandbox.ready:
                self._network.reserve(sandbox.ip)
        for container in pod.running():
            self._processes.resume(container)
            self._resumed.append(container)

    def start_stored_programs(self) -> None:
        """Starts the programs of those containers. They get their environment from a kubelet that knows its Pods."""
        resumed = self._resumed
        self._resumed = []
        for container in resumed:
            if container.state is ContainerState.RUNNING:
                self._tell(container)

    # -- ports ----------------------------------------------------------------------------------------

    def open_ports(self, pod_uid: str, protocol: str = TCP) -> list[str]:
        """The ports on which a Pod listens, as text."""
        return open_ports(map(self.running_container, self.pod_status(pod_uid).running()), protocol)

    async def port_forward(self, pod_uid: str, port: int, session: Session) -> None:
        """Forwards `session` to a port of a Pod."""
        await self.refresh(pod_uid)
        await self.prepare_port(pod_uid, port)
        unknown = next(filter(is_unknown_without_ports, self.pod_status(pod_uid).running()), None)
        if unknown is not None and not self.listens(unknown, port):
            self.running_container(unknown).forwarded_ports.add(port)
        await forward(self._sim.clock, self, pod_uid, port, session, self._sockets.connect_here)

    async def wait_for_cpu(self, container: Container) -> Handling:
        """Passes a request through the container's queue, if its behaviour has a `requestCpu`."""
        if container.behaviour.request_cpu_milliseconds <= 0:
            return Handling.DONE
        sandbox = self.pod_status(container.pod_uid).sandbox()
        if sandbox is None or container.state is not ContainerState.RUNNING:
            return Handling.ABORTED
        return await self._processes.handle_request(container, sandbox)

    async def answer_http(self, pod_uid: str, port: int, request: HttpRequest) -> HttpAnswer | None:
        """A Pod's HTTP response on a port; None if the connection is refused."""
        await self.refresh(pod_uid)
        await self.prepare_port(pod_uid, port)
        found = page_at(self, pod_uid, port)
        if found is None:
            is_open = any(self.probe_tcp(each, port) for each in self.pod_status(pod_uid).running())
            return HttpAnswer(501, {}, f"{protocol_notice(port)}\n".encode()) if is_open else None
        if self.running_container(found[0]).binds_to_loopback(port):
            return None
        earliest = self._sim.clock.now() + found[0].behaviour.answer_seconds
        if await self.wait_for_cpu(found[0]) is not Handling.DONE:
            return None
        if (seconds := earliest - self._sim.clock.now()) > 0:
            await asyncio.sleep(seconds)
        if found[0].state is not ContainerState.RUNNING:
            return None
        return await answer_http(self._sim.clock, self, *found, request, self._sockets, port=port)

    async def send_http(self, container: Container, port: int, request: HttpRequest) -> bool:
        """Sends a request to one container and ignores the response; False if the connection is refused."""
        await self._catch_up_server(container)
        inside = self.running_container(container)
        if inside.listens(port) and inside.binds_to_loopback(port):
            return False
        if (page := inside.page(port)) is not None:
            await answer_http(self._sim.clock, self, container, page, request, self._sockets, port=port)
            return True
        return inside.listens(port)

    async def prepare_port(self, pod_uid: str, port: int) -> None:
        """Brings the servers of a Pod up to date before a connection to one of its ports."""
        for container in self.pod_status(pod_uid).running():
            await self._catch_up_server(container)
        await self._follow_services(pod_uid, port)

    async def _catch_up_server(self, container: Container) -> None:
        """A script that starts a server may also write the server's pages and configuration."""
        if not container.main.is_own and listener_of(container.main) is not None:
            inside = self.running_container(container)
            if not container.is_live and inside.simulates_entrypoint():
                await self.catch_up.wait(inside.log(inside.bare))

    async def _follow_services(self, pod_uid: str, port: int) -> None:
        """If no container listens on a port, lets an unknown program listen on its Services' target ports."""
        running = self.pod_status(pod_uid).running()
        unknown = next(filter(follows_services, running), None)
        if unknown is None or self._environment_of is None or self.listens(unknown, port):
            return
        if (environment := await self._environment_of(pod_uid, unknown)) is not None:
            self.running_container(unknown).target_ports = environment.target_ports

    async def refresh(self, pod_uid: str, *, everything: bool = False) -> None:
        """Updates the volume content of a Pod's containers that read it, or with `everything` of all containers."""
        now_ns = self._sim.clock.now_ns()
        for container in self.pod_status(pod_uid).running():
            needs_environment = container.is_live or container.makes_calls or reads_volumes(container)
            if self._environment_of is None or not (everything or needs_environment):
                continue
            inside = self.running_container(container)
            is_fixed = inside.environment is not None and not inside.environment.is_changing
            if is_fixed or now_ns - inside.refreshed_ns < REFRESH_NS:
                continue
            inside.refreshed_ns = now_ns
            if (environment := await self._environment_of(pod_uid, container)) is not None:
                inside.environment = environment
                inside.files.show(environment)


def probe_answer(container: Container, kind: str, now_ns: int) -> ProbeResponse:
    """The current response to a probe of `kind` (startup, readiness, liveness)."""
    behaviour = container.behaviour
    age_seconds = (now_ns - container.started_ns) / NANOSECONDS_PER_SECOND
    is_up = age_seconds >= behaviour.ready_after_seconds
    return ProbeResponse(_fails(container, kind, age_seconds), behaviour.answer_seconds, is_up)


def responses_may_change(container: Container, since_ns: int) -> bool:
    """Whether a container's age, a dependency or the number of probes may change its responses after `since_ns`."""
    behaviour = container.behaviour
    if container.workload is not None or behaviour.depends_on:
        return True
    listener = listener_of(container.main)
    known = (listener and listener.known) or container.main.known
    of_image = known.http if known is not None else ()
    if any(answer.every > 1 or answer.from_request > 1 for answer in of_image):  # Only an image counts probes.
        return True
    changes = [behaviour.ready_after_seconds, behaviour.ready_for_seconds, behaviour.live_for_seconds]
    for answer in (*behaviour.http, *of_image):
        changes += [answer.after_seconds, answer.until_seconds]
    age_seconds = (since_ns - container.started_ns) / NANOSECONDS_PER_SECOND
    return any(seconds is not None and seconds > age_seconds for seconds in changes)


def _fails(container: Container, kind: str, age_seconds: float) -> bool:
    behaviour = container.behaviour
    workload = container.workload
    if workload is not None:
        healthy = workload.is_alive(age_seconds) if kind == "liveness" else workload.is_ready(age_seconds)
        return not healthy
    if kind == "liveness":
        return behaviour.live_for_seconds is not None and age_seconds >= behaviour.live_for_seconds
    if age_seconds < behaviour.ready_after_seconds or (container.lacks and kind == "readiness"):
        return True
    ends = behaviour.ready_for_seconds
    return kind == "readiness" and ends is not None and age_seconds >= ends


def _is_reachable(inside: RunningContainer, port: int, host: str) -> bool:
    """Whether a probe reaches the server on an open port."""
    return not inside.is_starting and (not inside.binds_to_loopback(port) or is_loopback(host))
