"""Startup, readiness and liveness probes: probes each container periodically and reports when the result changes.

Upstream has a goroutine per probe, ticking from the moment the Pod was admitted (after a restart of the kubelet: from a
random part of a period). A readiness probe is also asked at once when its container has started, and ticks from there.
An answer that changes nothing costs one timer and no request.
Upstream: pkg/kubelet/prober, k8s.io/kubernetes/pkg/probe (the texts).
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from random import Random

from kubesim.api.views import ContainerPort, HTTPGetAction, Probe
from kubesim.kubelet.pod_state import PodEvents, PodState, Stage
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import NO_TLS_STATUS, Container, ContainerState, Sandbox
from kubesim.sim import NANOSECONDS_PER_SECOND, Simulation, because

STARTUP = "startup"
READINESS = "readiness"
LIVENESS = "liveness"
OnChange = Callable[[PodState], None]
STATUS_CODES = {"startup": 503, "readiness": 503, "liveness": 500}


@dataclass(slots=True, eq=False)
class Prober:
    """One probe of one running container."""

    pod: PodState
    container: Container
    kind: str
    probe: Probe
    timer: asyncio.TimerHandle | None = None
    successes: int = 0  # In a row.
    failures: int = 0
    output: str = ""  # Of the program that it ran last.
    error: str = ""  # Why it cannot be run.
    is_waiting: bool = False  # Whether it could not be run yet.
    is_postponed: bool = False  # Whether it waits for the runtime to catch up with the container.
    is_up: bool = False  # Whether the container listened at the last probe.

    @property
    def period_ns(self) -> int:
        """`periodSeconds` in nanoseconds."""
        return (self.probe.period_seconds or 10) * NANOSECONDS_PER_SECOND

    def count(self, *, succeeded: bool) -> bool | None:
        """Counts a result; returns it once the success or failure threshold is reached, else None."""
        if succeeded:
            self.successes = self.successes + 1
            self.failures = 0
            return True if self.successes >= (self.probe.success_threshold or 1) else None
        self.successes = 0
        self.failures = self.failures + 1
        return False if self.failures >= (self.probe.failure_threshold or 3) else None


class ProbeManager:
    """The probes of all containers of one kubelet.

    `on_readiness` is called when a container became ready or unready, `on_attention` when the Pod must be
    looked at (a container is to be restarted, or has started up).
    """

    def __init__(
        self, sim: Simulation, runtime: ContainerRuntime, events: PodEvents, random: Random, *,
        on_readiness: OnChange, on_attention: OnChange,
    ) -> None:  # fmt: skip
        self._sim = sim
        self._runtime = runtime
        self._events = events
        self._random = random
        self._on_readiness = on_readiness
        self._on_attention = on_attention
        self._probers: dict[str, list[Prober]] = {}  # By Pod UID.
        self._began_ns = sim.clock.now_ns()

    def container_started(self, pod: PodState, container: Container) -> None:
        """Starts the container's probes, if it has any."""
        everything = (*pod.spec.init_containers, *pod.spec.containers, *pod.spec.ephemeral_containers)
        spec = next(each for each in everything if each.name == container.name)
        probes = {STARTUP: spec.startup_probe, READINESS: spec.readiness_probe, LIVENESS: spec.liveness_probe}
        for kind, probe in probes.items():
            if probe is None:
                continue
            if kind != LIVENESS:
                known = container.started_ns < self._began_ns and self._known(pod, spec.name, kind)
                (pod.started if kind == STARTUP else pod.ready)[spec.name] = known
            prober = Prober(pod, container, kind, probe)
            self._probers.setdefault(pod.uid, []).append(prober)
            if kind == READINESS and not any(self._ask(prober)) and not prober.error:
                self._tick(prober)  # Ready in the same status that says it runs.
            else:
                self._set_timer(prober, self._first_ns(prober))

    def container_ended(self, pod: PodState, container: Container) -> None:
        """Stops the container's probes; in a Pod that terminates, readiness is asked until all is over."""
        if pod.stage is Stage.TERMINATING and not self._runtime.is_hollow:
            self._take(pod, lambda prober: prober.container is container and prober.probe.exec is not None)
            return
        for prober in self._take(pod, lambda prober: prober.container is container):
            if prober.kind == READINESS:
                pod.ready[container.name] = False
            elif prober.kind == STARTUP:
                pod.started[container.name] = False
        pod.failed_probes.pop(container.id, None)

    def pod_ends(self, pod: PodState) -> None:
        """The Pod is terminating: nothing of it is restarted any more, but readiness still counts."""
        self._take(pod, lambda prober: prober.kind != READINESS)

    def remove(self, pod: PodState) -> None:
        """The Pod has ended."""
        self._take(pod, lambda _: True)

    def stop(self) -> None:
        """The kubelet ends."""
        for probers in self._probers.values():
            for prober in probers:
                if prober.timer is not None:
                    prober.timer.cancel()
        self._probers.clear()

    def _known(self, pod: PodState, name: str, kind: str) -> bool:
        """The API's status of a container that ran before this kubelet started."""
        statuses = (*pod.status.get("initContainerStatuses", ()), *pod.status.get("containerStatuses", ()))
        field = "started" if kind == STARTUP else "ready"
        return any(status["name"] == name and status.get(field, False) for status in statuses)

    # -- asking ---------------------------------------------------------------------------------------

    def _first_ns(self, prober: Prober) -> int:
        """The time of the first probe: readiness at once, others at the next tick since the Pod was admitted."""
        now_ns = self._sim.clock.now_ns()
        period_ns = prober.period_ns
        if prober.kind == READINESS:
            return now_ns
        origin_ns = prober.pod.admitted_ns
        if origin_ns - self._began_ns < period_ns and prober.container.started_ns < self._began_ns:
            return now_ns + int(self._random.random() * period_ns)
        return now_ns + (origin_ns - now_ns) % period_ns

    def _tick(self, prober: Prober) -> None:
        self._set_timer(prober, self._sim.clock.now_ns() + prober.period_ns)
        if not prober.is_postponed:
            self._probe(prober)

    def _retry(self, prober: Prober) -> None:
        prober.is_postponed = False
        if prober in self._probers.get(prober.pod.uid, ()):
            self._probe(prober)

    def _probe(self, prober: Prober) -> None:
        age_ns = self._sim.clock.now_ns() - prober.container.started_ns
        if age_ns < prober.probe.initial_delay_seconds * NANOSECONDS_PER_SECOND:
            return
        started = prober.pod.started.get(prober.container.name, True)
        if started == (prober.kind == STARTUP):
            return  # Before it has started up only the startup probe asks, afterwards only the others.
        if prober.probe.exec is not None and not self._runtime.is_up:
            self._say_errored(prober)
            return
        failed, timed_out = self._ask(prober)
        if prober.container.state is ContainerState.RUNNING:
            prober.is_postponed = self._runtime.postpone_probe(prober.container, partial(self._retry, prober))
        if prober.is_waiting or prober.is_postponed:
            return
        if prober.error:
            self._say_errored(prober)
            return
        with because(f"timer kubelet/{prober.kind}-probe {prober.pod.stored.key}"):
            if failed or timed_out:
                self._say_unhealthy(prober, timed_out=timed_out)
            opinion = prober.count(succeeded=not (failed or timed_out))
            if opinion is not None:
                self._believe(prober, opinion)

    def _ask(self, prober: Prober) -> tuple[bool, bool]:
        """Runs the probe once: whether it failed, and whether it timed out."""
        failed, seconds, prober.is_up = self._runtime.probe(prober.container, prober.kind)
        prober.output = ""
        prober.error = ""
        prober.is_waiting = False
        action = prober.probe.http_get or prober.probe.tcp_socket
        spec = prober.container.spec
        port = number_of(action.port, spec.ports) if action is not None and spec is not None else None
        if isinstance(port, str) and not port.isdigit() and not self._runtime.is_hollow:
            prober.error = f'strconv.Atoi: parsing "{port}": invalid syntax'
        elif prober.container.state is not ContainerState.RUNNING:
            failed = True
            prober.is_up = False
        elif prober.probe.exec is not None and not failed and not self._runtime.is_hollow:
            ran = self._runtime.probe_exec(prober.container, prober.probe.exec.command)
            if ran is not None:
                failed = ran.code != 0
                seconds = seconds + ran.seconds
                prober.output = ran.output
                prober.error = ran.error and f"rpc error: code = Unknown desc = {ran.error}"
                prober.is_waiting = ran.is_waiting
        elif not failed and not self._runtime.is_hollow:
            sandbox = self._runtime.pod_status(prober.pod.uid).sandbox()
            address = sandbox.ip if sandbox is not None else ""
            if prober.probe.http_get is not None:
                prober.output = http_failure(self._runtime, prober.container, prober.probe.http_get, address)
            else:
                prober.output = port_failure(self._runtime, prober.container, prober.probe, address)
            failed = bool(prober.output)
        return failed, seconds > (prober.probe.timeout_seconds or 1)

    def _believe(self, prober: Prober, opinion: bool) -> None:
        """Acts on a probe's result after its threshold was reached."""
        pod = prober.pod
        name = prober.container.name
        if prober.kind == READINESS:
            if pod.ready.get(name) != opinion:
                pod.ready[name] = opinion
                self._on_readiness(pod)
        elif not opinion:
            prober.failures = 0
            pod.failed_probes[prober.container.id] = prober.kind
            self._take(pod, lambda other: other.container is prober.container and other.kind != READINESS)
            self._on_attention(pod)
        elif prober.kind == STARTUP:
            pod.started[name] = True
            for other in self._probers.get(pod.uid, ()):
                if other.container is prober.container and other.kind == READINESS:
                    self._set_timer(other, self._sim.clock.now_ns())
            self._take(pod, lambda other: other is prober)
            self._on_readiness(pod)
            self._on_attention(pod)

    def _say_unhealthy(self, prober: Prober, *, timed_out: bool) -> None:
        sandbox = self._runtime.pod_status(prober.pod.uid).sandbox()
        spec = prober.pod.spec
        name = prober.container.name
        ports = next((each.ports for each in (*spec.containers, *spec.init_containers) if each.name == name), ())
        words = prober.output
        if timed_out or not words:
            words = failure_words(prober.probe, prober.kind, ports, sandbox, is_up=prober.is_up, timed_out=timed_out)
        message = f"{prober.kind.capitalize()} probe failed: {words}"
        self._events.warning(prober.pod, prober.container.name, "Unhealthy", message)

    def _say_errored(self, prober: Prober) -> None:
        """A program cannot be run in the container: that is no answer, and changes nothing."""
        words = (
            'rpc error: code = Unavailable desc = connection error: desc = "transport: Error while dialing: dial unix '
            f'{self._runtime.socket}: connect: connection refused"'
        )
        message = f"{prober.kind.capitalize()} probe errored and resulted in unknown state: {prober.error or words}"
        self._events.warning(prober.pod, prober.container.name, "Unhealthy", message)

    def _set_timer(self, prober: Prober, when_ns: int) -> None:
        if prober.timer is not None:
            prober.timer.cancel()
        prober.timer = self._sim.loop.call_at_ns(when_ns, self._tick, prober)

    def _take(self, pod: PodState, matches: Callable[[Prober], bool]) -> list[Prober]:
        """Removes the Pod's probers that match, and returns them."""
        probers = self._probers.get(pod.uid)
        if not probers:
            return []
        taken = [prober for prober in probers if matches(prober)]
        for prober in taken:
            if prober.timer is not None:
                prober.timer.cancel()
        kept = [prober for prober in probers if prober not in taken]
        if kept:
            self._probers[pod.uid] = kept
        else:
            del self._probers[pod.uid]
        return taken


def failure_words(
    probe: Probe,
    kind: str,
    ports: Sequence[ContainerPort],
    sandbox: Sandbox | None,
    *,
    is_up: bool,
    timed_out: bool,
) -> str:
    """Why a container failed `probe`: it is not up yet, the check fails, or it times out."""
    address = sandbox.ip if sandbox is not None else ""
    if probe.http_get is not None:
        where = f"{probe.http_get.host or address}:{number_of(probe.http_get.port, ports)}"
        url = f"{(probe.http_get.scheme or 'HTTP').lower()}://{where}{probe.http_get.path or '/'}"
        if timed_out:
            return f'Get "{url}": context deadline exceeded (Client.Timeout exceeded while awaiting headers)'
        if not is_up:
            return f'Get "{url}": dial tcp {where}: connect: connection refused'
        return f"HTTP probe failed with statuscode: {STATUS_CODES[kind]}"
    if probe.tcp_socket is not None:
        where = f"{probe.tcp_socket.host or address}:{number_of(probe.tcp_socket.port, ports)}"
        return f"dial tcp {where}: {'i/o timeout' if timed_out else 'connect: connection refused'}"
    if probe.grpc is not None:
        seconds = probe.timeout_seconds or 1
        if is_up and timed_out:
            return f"timeout: health rpc did not complete within {seconds}s"
        if not is_up:
            return (
                f'timeout: failed to connect service "{address}:{probe.grpc.port}" within {seconds}s: '
                "context deadline exceeded"
            )
        return 'service unhealthy (responded with "NOT_SERVING")'
    command = probe.exec.command if probe.exec is not None else ()
    if timed_out:
        return f'command timed out: "{" ".join(command)}" timed out after {probe.timeout_seconds or 1}s'
    if len(command) == 2 and command[0].rsplit("/", 1)[-1] == "cat":
        return f"cat: can't open '{command[1]}': No such file or directory\n"
    return ""


def port_failure(runtime: ContainerRuntime, container: Container, probe: Probe, address: str) -> str:
    """Why a TCP or gRPC probe fails when no process listens on the port; "" if one does."""
    action = probe.tcp_socket or probe.grpc
    port = str(number_of(action.port, container.spec.ports if container.spec is not None else ())) if action else ""
    if not port.isdigit() or (probe.tcp_socket is not None and probe.tcp_socket.host):
        return ""
    if runtime.listens(container, int(port)):
        return ""
    if probe.tcp_socket is not None:
        return f"dial tcp {address}:{port}: connect: connection refused"
    seconds = probe.timeout_seconds or 1
    return f'timeout: failed to connect service "{address}:{port}" within {seconds}s: context deadline exceeded'


def http_failure(runtime: ContainerRuntime, container: Container, action: HTTPGetAction, address: str) -> str:
    """Why an HTTP probe fails; "" if it does not. From 200 to 399 is a success. Left out: redirects."""
    number = str(number_of(action.port, container.spec.ports if container.spec is not None else ()))
    if not number.isdigit() or action.host:
        return ""
    path = "/" + action.path.lstrip("/")
    scheme = (action.scheme or "HTTP").lower()
    code = runtime.probe_http(container, int(number), path, tls=scheme == "https")
    if code is None:
        return ""
    if code <= 0:
        where = f"{address}:{number}"
        no_tls = "http: server gave HTTP response to HTTPS client"
        words = no_tls if code == NO_TLS_STATUS else f"dial tcp {where}: connect: connection refused"
        return f'Get "{scheme}://{where}{path}": {words}'
    return "" if 200 <= code < 400 else f"HTTP probe failed with statuscode: {code}"


def number_of(port: int | str | None, ports: Sequence[ContainerPort]) -> int | str | None:
    """The number behind a port's name."""
    return next((known.container_port for known in ports if known.name == port), port)
