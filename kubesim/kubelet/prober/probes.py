"""Startup, readiness and liveness probes: runs them periodically, and acts when a threshold is reached.

A failed readiness probe makes the container unready. A failed liveness or startup probe makes the kubelet kill it.

Upstream runs one goroutine per probe, whose period starts when the Pod is admitted (or at a random offset after a
kubelet restart). A readiness probe also runs as soon as its container starts, and its period starts then. Here each
probe is a timer, and an unchanged result causes no API request.

Upstream: pkg/kubelet/prober, and pkg/probe for the messages. Left out: the extra readiness probe that each sync of a
Pod triggers for a container that is not ready.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from functools import partial
from random import Random
from typing import Any

import msgspec

from kubesim.api.durations import go_duration
from kubesim.api.go_text import go_quote
from kubesim.api.node_records import CONTAINER_PROBED
from kubesim.api.views import ContainerPort, ExecAction, HTTPGetAction, Probe
from kubesim.kubelet.container.container_environment import expand_variables
from kubesim.kubelet.decisions import KubeletDecisions
from kubesim.kubelet.pod_events import PodEvents
from kubesim.kubelet.pod_state import PodState, Stage, pod_ip
from kubesim.kubelet.prober import probe_rules
from kubesim.kubelet.prober.http_probe import HttpProbeResult, do_http_probe
from kubesim.kubelet.status.status_manager import readiness
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Container, ContainerState, Deferred, ExecProbeResult
from kubesim.sim import NANOSECONDS_PER_SECOND, Decision, Simulation, because

STARTUP = "startup"
READINESS = "readiness"
LIVENESS = "liveness"
Result = ExecProbeResult | HttpProbeResult | bool  # A TCP or gRPC probe only reports whether it has connected.
OnChange = Callable[[PodState], None]
STATUS_CODES = {"startup": 503, "readiness": 503, "liveness": 500}


class ProbeWorker(msgspec.Struct, eq=False):
    """One probe of one running container."""

    pod: PodState
    container: Container
    kind: str
    probe: Probe
    timer: asyncio.TimerHandle | None = None
    successes: int = 0  # Consecutive results.
    failures: int = 0
    output: str = ""  # The output of the last run.
    error: str = ""  # Why the probe could not be run.
    is_waiting: bool = False  # Whether the last run has no result yet.
    is_postponed: bool = False  # Whether the probe is waiting for the container's simulated process to catch up.
    deferred: Deferred[Result] | None = None  # Set if the last run had to wait for a program or for another Pod.
    task: asyncio.Task[None] | None = None  # Waits for that run.
    is_overdue: bool = False  # Whether a period has ended during that run. Go's ticker keeps one such tick.
    is_up: bool = False  # Whether the container listened at the last probe.
    has_passed: bool = False  # Whether any run has succeeded.
    is_explained: bool = False  # Whether a decision about this probe must be replaced when it passes.

    def __str__(self) -> str:
        kind = self.kind if self.probe.exec is None else f"exec {self.kind}"
        return f"the {kind} probe of pod/{self.pod.stored.name}"

    @property
    def failure_threshold(self) -> int:
        """`failureThreshold`, with its default."""
        return self.probe.failure_threshold or 3

    @property
    def period_seconds(self) -> int:
        """`periodSeconds`, with its default."""
        return self.probe.period_seconds or 10

    @property
    def period_ns(self) -> int:
        """`periodSeconds` in nanoseconds."""
        return self.period_seconds * NANOSECONDS_PER_SECOND

    def stop(self) -> None:
        """Cancels the next run and the current one."""
        if self.timer is not None:
            self.timer.cancel()
        if self.task is not None:
            self.task.cancel()

    def count(self, *, succeeded: bool) -> bool | None:
        """Counts a result; returns it once the success or failure threshold is reached, else None."""
        if succeeded:
            self.has_passed = True
            self.successes += 1
            self.failures = 0
            return True if self.successes >= (self.probe.success_threshold or 1) else None
        self.successes = 0
        self.failures += 1
        return False if self.failures >= self.failure_threshold else None


class ProbeManager:
    """Runs the probes of all containers of one kubelet.

    `on_readiness` is called when a container's readiness changes. `on_sync_needed` is called when a container must be
    restarted, or has passed its startup probe.
    """

    def __init__(
        self,
        sim: Simulation,
        runtime: ContainerRuntime,
        events: PodEvents,
        decisions: KubeletDecisions,
        random: Random,
        *,
        on_readiness: OnChange,
        on_sync_needed: OnChange,
    ) -> None:
        self._sim = sim
        self._runtime = runtime
        self._events = events
        self._decisions = decisions
        self._random = random
        self._on_readiness = on_readiness
        self._on_sync_needed = on_sync_needed
        self._workers: dict[str, list[ProbeWorker]] = {}  # By Pod UID.
        self._began_ns = sim.clock.now_ns()

    def container_started(self, pod: PodState, container: Container) -> None:
        """Starts the container's probes, if it has any. During a postStart hook, only resets their results."""
        if pod.uid in self._workers and any(worker.container is container for worker in self._workers[pod.uid]):
            return  # A restarted runtime reports its containers again.
        everything = (*pod.spec.init_containers, *pod.spec.containers, *pod.spec.ephemeral_containers)
        spec = next(each for each in everything if each.name == container.name)
        probes = {STARTUP: spec.startup_probe, READINESS: spec.readiness_probe, LIVENESS: spec.liveness_probe}
        is_inherited = container.started_ns < self._began_ns  # From the kubelet's previous run.
        for kind, probe in probes.items():
            if probe is None:
                continue
            if kind != LIVENESS:
                known = is_inherited and self._previous_result(pod, spec.name, kind)
                results = pod.started if kind == STARTUP else pod.ready
                results[spec.name] = known
            if spec.name in pod.starting or (kind == STARTUP and pod.started[spec.name]):
                continue
            worker = ProbeWorker(pod, container, kind, probe)
            self._workers.setdefault(pod.uid, []).append(worker)
            if kind == STARTUP:
                delay = probe.initial_delay_seconds
                self._explain(
                    worker, probe_rules.STARTUP_PENDING(part=spec.name, delay=delay, period=worker.period_seconds)
                )
            # After a kubelet restart, no status may be published until the results of all containers are restored.
            is_due = not is_inherited and not probe.initial_delay_seconds and pod.started.get(spec.name, True)
            if kind == READINESS and is_due and not any(self._run_probe(worker)) and not worker.error:
                self._do_probe(worker)  # The container is ready in the same status update that shows it running.
            else:
                self._set_timer(worker, self._first_probe_ns(worker))

    def container_ended(self, pod: PodState, container: Container) -> None:
        """Stops the container's probes. In a terminating Pod, readiness probes other than exec keep running."""
        if pod.stage is Stage.TERMINATING and not self._runtime.is_hollow:
            self._remove_workers(pod, lambda worker: worker.container is container and worker.probe.exec is not None)
            return
        for worker in self._remove_workers(pod, lambda worker: worker.container is container):
            if worker.kind == READINESS:
                pod.ready[container.name] = False
            elif worker.kind == STARTUP:
                pod.started[container.name] = False
        pod.failed_probes.pop(container.id, None)

    def stop_liveness_and_startup(self, pod: PodState) -> None:
        """Stops the liveness and startup probes of a terminating Pod. Its readiness probes continue."""
        self._remove_workers(pod, lambda worker: worker.kind != READINESS)

    def remove(self, pod: PodState) -> None:
        """Stops all probes of a terminated Pod."""
        self._remove_workers(pod, lambda _: True)

    def stop(self) -> None:
        """Stops all probes."""
        for workers in self._workers.values():
            for worker in workers:
                worker.stop()
        self._workers.clear()

    def _previous_result(self, pod: PodState, name: str, kind: str) -> bool:
        """The probe result in the Pod's status, for a container that started before this kubelet."""
        if kind == READINESS and readiness(pod.status) == "False":
            return False
        statuses = (*pod.status.get("initContainerStatuses", ()), *pod.status.get("containerStatuses", ()))
        field = "started" if kind == STARTUP else "ready"
        return any(status["name"] == name and status.get(field, False) for status in statuses)

    # -- running probes --------------------------------------------------------------------------------

    def _first_probe_ns(self, worker: ProbeWorker) -> int:
        """The time of the first probe: readiness at once, others at the next tick since the Pod was admitted."""
        now_ns = self._sim.clock.now_ns()
        period_ns = worker.period_ns
        if worker.kind == READINESS:
            return now_ns
        origin_ns = worker.pod.admitted_ns
        if origin_ns - self._began_ns < period_ns and worker.container.started_ns < self._began_ns:
            return now_ns + int(self._random.random() * period_ns)
        return now_ns + (origin_ns - now_ns) % period_ns

    def _do_probe(self, worker: ProbeWorker) -> None:
        self._set_timer(worker, self._sim.clock.now_ns() + worker.period_ns)
        if worker.task is not None:
            worker.is_overdue = True
        elif not worker.is_postponed:
            self._probe(worker)

    def _retry(self, worker: ProbeWorker) -> None:
        worker.is_postponed = False
        if worker in self._workers.get(worker.pod.uid, ()):
            self._probe(worker)

    def _probe(self, worker: ProbeWorker) -> None:
        age_ns = self._sim.clock.now_ns() - worker.container.started_ns
        started = worker.pod.started.get(worker.container.name, True)
        if started == (worker.kind == STARTUP):
            return  # Until the startup probe succeeds, only it runs. After that, only the others do.
        if (early_ns := worker.probe.initial_delay_seconds * NANOSECONDS_PER_SECOND - age_ns) > 0:
            self._explain_delay(worker, early_ns)
            return
        if worker.probe.exec is not None and not self._runtime.is_up:
            self._record_errored(worker)
            return
        failed, timed_out = self._run_probe(worker)
        if worker.container.state is ContainerState.RUNNING:
            worker.is_postponed = self._runtime.postpone_probe(worker.container, partial(self._retry, worker))
        if worker.is_waiting or worker.is_postponed:
            return
        if worker.error:
            self._record_errored(worker)
        elif worker.deferred is not None and not timed_out:
            work = self._wait_for_result(worker, worker.deferred)
            worker.task = self._sim.loop.create_task(work, name=f"{worker.kind}-probe/{worker.container.name}")
        else:
            self._count_result(worker, failed=failed, timed_out=timed_out)

    async def _wait_for_result(self, worker: ProbeWorker, deferred: Deferred[Result]) -> None:
        timeout_seconds = worker.probe.timeout_seconds or 1
        try:
            async with asyncio.timeout(timeout_seconds):
                failed, seconds = self._store_result(worker, await deferred())
        except TimeoutError:
            failed, seconds = True, float("inf")
        worker.task = None
        self._count_result(worker, failed=failed, timed_out=seconds > timeout_seconds)
        if worker.is_overdue:
            worker.is_overdue = False
            self._retry(worker)

    def _count_result(self, worker: ProbeWorker, *, failed: bool, timed_out: bool) -> None:
        with because(f"timer kubelet/{worker.kind}-probe {worker.pod.stored.key}"):
            result = worker.count(succeeded=not (failed or timed_out))
            if CONTAINER_PROBED in self._sim.trace.details:
                self._publish_result(worker, result)
            if failed or timed_out:
                self._explain_failure(worker, self._record_unhealthy(worker, timed_out=timed_out).strip())
            elif worker.is_explained or result is None:
                self._explain_success(worker)
            if result is not None:
                self._apply_result(worker, result)

    def _run_probe(self, worker: ProbeWorker) -> tuple[bool, bool]:
        """Runs the probe once: whether it failed, and whether it timed out. A deferred run has not passed yet."""
        failed, seconds, worker.is_up = self._runtime.probe(worker.container, worker.kind)
        worker.output = ""
        worker.error = ""
        worker.is_waiting = False
        worker.deferred = None
        action = worker.probe.http_get or worker.probe.tcp_socket
        spec = worker.container.spec
        port = resolve_container_port(action.port, spec.ports) if action is not None and spec is not None else None
        if isinstance(port, str) and not port.isdigit() and not self._runtime.is_hollow:
            worker.error = f'strconv.Atoi: parsing "{port}": invalid syntax'
        elif worker.container.state is not ContainerState.RUNNING:
            failed = True
            worker.is_up = False
        elif worker.container.is_assumed_healthy:
            pass  # Only its behaviour decides.
        elif not failed and not self._runtime.is_hollow:
            result = self._start_probe(worker, str(port))
            if callable(result):
                worker.deferred = result
                failed = True
            elif result is not None:
                failed, own_seconds = self._store_result(worker, result)
                seconds += own_seconds
        return failed, seconds > (worker.probe.timeout_seconds or 1)

    def _start_probe(self, worker: ProbeWorker, port: str) -> Result | Deferred[Result] | None:
        """Runs the probe's action as far as it can without waiting; None if the action is not simulated."""
        probe = worker.probe
        container = worker.container
        if probe.exec is not None:
            return self._runtime.probe_exec(
                container, expand_container_command_only_static(probe.exec.command, container)
            )
        if probe.grpc is not None:
            return self._runtime.probe_tcp(container, probe.grpc.port)
        if not port.isdigit():
            return None
        if probe.http_get is None:
            return self._runtime.probe_tcp(container, int(port), probe.tcp_socket.host if probe.tcp_socket else "")
        address = pod_ip(worker.pod, self._runtime.pod_status(worker.pod.uid))
        return run_http_probe(self._runtime, container, probe.http_get, address, port)

    def _store_result(self, worker: ProbeWorker, result: Result) -> tuple[bool, float]:
        """Stores the output of a run. Returns whether it failed, and the seconds for which a command slept."""
        if isinstance(result, ExecProbeResult):
            worker.output = result.output
            worker.error = result.error and f"rpc error: code = Unknown desc = {result.error}"
            worker.is_waiting = result.is_waiting
            return result.code != 0, result.seconds
        if isinstance(result, bool):
            worker.is_up = result
            return not result, 0.0
        worker.output = result.failure
        if result.warning:
            message = f"{worker.kind.capitalize()} probe warning: {result.warning}"
            self._events.warning(worker.pod, worker.container.name, "ProbeWarning", message)
        return bool(result.failure), 0.0

    def _apply_result(self, worker: ProbeWorker, result: bool) -> None:
        """Acts on a probe's result after its threshold was reached."""
        pod = worker.pod
        name = worker.container.name
        if worker.kind == READINESS:
            if pod.ready.get(name) != result:
                pod.ready[name] = result
                self._on_readiness(pod)
        elif not result:
            worker.failures = 0
            pod.failed_probes[worker.container.id] = worker.kind
            self._remove_workers(pod, lambda other: other.container is worker.container and other.kind != READINESS)
            self._on_sync_needed(pod)
        elif worker.kind == STARTUP:
            pod.started[name] = True
            for other in self._workers.get(pod.uid, ()):
                if other.container is worker.container and other.kind == READINESS:
                    self._set_timer(other, self._sim.clock.now_ns())
            self._remove_workers(pod, lambda other: other is worker)
            self._on_readiness(pod)
            self._on_sync_needed(pod)

    def _record_unhealthy(self, worker: ProbeWorker, *, timed_out: bool) -> str:
        """Records an Unhealthy event, and returns why the probe failed."""
        address = pod_ip(worker.pod, self._runtime.pod_status(worker.pod.uid))
        spec = worker.pod.spec
        name = worker.container.name
        ports = next((each.ports for each in (*spec.containers, *spec.init_containers) if each.name == name), ())
        detail = worker.output
        if timed_out or not detail:
            probe = worker.probe
            if probe.exec is not None:
                command = expand_container_command_only_static(probe.exec.command, worker.container)
                probe = msgspec.structs.replace(probe, exec=ExecAction(command=command))
            detail = failure_message(probe, worker.kind, ports, address, is_up=worker.is_up, timed_out=timed_out)
        message = f"{worker.kind.capitalize()} probe failed: {detail}"
        self._events.warning(worker.pod, worker.container.name, "Unhealthy", message)
        return detail

    def _record_errored(self, worker: ProbeWorker) -> None:
        """Records that the probe could not be run. This counts as neither a success nor a failure."""
        detail = (
            'rpc error: code = Unavailable desc = connection error: desc = "transport: Error while dialing: dial unix '
            f'{self._runtime.socket}: connect: connection refused"'
        )
        message = f"{worker.kind.capitalize()} probe errored and resulted in unknown state: {worker.error or detail}"
        self._events.warning(worker.pod, worker.container.name, "Unhealthy", message)
        name = worker.container.name
        error = worker.error or detail
        if worker.kind == LIVENESS:
            if not worker.is_explained:
                self._explain(worker, probe_rules.LIVENESS_ERRORED(part=name, error=error))
        elif worker.kind == STARTUP or not worker.pod.ready.get(name):
            self._explain(worker, probe_rules.CANNOT_PROBE(part=name, probe=worker.kind, error=error))

    # -- recording decisions ---------------------------------------------------------------------------

    def _explain(self, worker: ProbeWorker, decision: Decision) -> None:
        """Records a decision, unless the container is being stopped: then that is what it waits for."""
        if worker.pod.stage is Stage.SYNC and not worker.pod.kill_cause(worker.container):
            worker.is_explained = True
            self._decisions.record(worker.pod, decision)

    def _publish_result(self, worker: ProbeWorker, result: bool | None) -> None:
        """Publishes a probe for the figures. A readiness probe that keeps passing would only fill the recording."""
        is_repeated = worker.kind == READINESS and worker.successes > (worker.probe.success_threshold or 1)
        if is_repeated or worker.pod.stored.namespace == "kube-system":
            return
        self._sim.trace.publish(
            CONTAINER_PROBED,
            pod_uid=worker.pod.uid,
            container=worker.container.name,
            probe=worker.kind,
            passed=not worker.failures,
            reaches_threshold=result is not None,
        )

    def _explain_delay(self, worker: ProbeWorker, early_ns: int) -> None:
        if worker.kind == READINESS and not self._runtime.always_ready:
            wait_seconds = (early_ns + -early_ns % worker.period_ns) / NANOSECONDS_PER_SECOND  # Whole periods.
            delay = worker.probe.initial_delay_seconds
            name = worker.container.name
            self._explain(worker, probe_rules.INITIAL_DELAY(part=name, delay=delay, wait_seconds=wait_seconds))

    def _explain_failure(self, worker: ProbeWorker, error: str) -> None:
        facts: dict[str, Any] = {}
        if "connection refused" in error or "failed to connect service" in error:
            facts["listens"] = self._runtime.open_ports(worker.pod.uid)
        age_seconds = (self._sim.clock.now_ns() - worker.container.started_ns) / NANOSECONDS_PER_SECOND
        decision = failure_decision(worker, error or "the command exited with an error", age_seconds, **facts)
        self._explain(worker, decision)
        if decision.rule is probe_rules.PROBE_KILL:
            cause = f"was killed because its {worker.kind} probe failed ({decision.values['error']})"
            worker.pod.kills[worker.container.name] = (worker.container.id, cause)

    def _explain_success(self, worker: ProbeWorker) -> None:
        name = worker.container.name
        threshold = worker.probe.success_threshold or 1
        if worker.successes < threshold and not worker.pod.ready.get(name):
            successes = worker.successes
            self._explain(worker, probe_rules.TOO_FEW_SUCCESSES(part=name, successes=successes, threshold=threshold))
        elif worker.is_explained:
            rule = probe_rules.LIVENESS_RECOVERED if worker.kind == LIVENESS else probe_rules.PROBE_PASSED
            self._explain(worker, rule(part=name, probe=worker.kind))
            worker.is_explained = False

    # -- timers ----------------------------------------------------------------------------------------

    def _set_timer(self, worker: ProbeWorker, when_ns: int) -> None:
        if worker.timer is not None:
            worker.timer.cancel()
        is_idle = partial(self._keeps_passing, worker)
        worker.timer = self._sim.loop.call_periodic(
            when_ns, worker.period_ns, self._do_probe, worker, is_idle=is_idle, subject=worker
        )

    def _keeps_passing(self, worker: ProbeWorker) -> bool:
        """Whether a probe passes, and will until something else changes. A command or another Pod may change it."""
        if worker.successes < (worker.probe.success_threshold or 1) or worker.is_explained or worker.is_postponed:
            return False
        if worker.probe.exec is not None and not (self._runtime.is_hollow or worker.container.is_assumed_healthy):
            return False
        if worker.deferred is not None or not self._sim.loop.idle.is_quiet_for(worker.period_seconds):
            return False
        return self._runtime.has_constant_responses(worker.pod.uid, self._sim.clock.now_ns() - worker.period_ns)

    def _remove_workers(self, pod: PodState, matches: Callable[[ProbeWorker], bool]) -> list[ProbeWorker]:
        """Removes and returns the Pod's matching probe workers."""
        workers = self._workers.get(pod.uid)
        if not workers:
            return []
        taken = [worker for worker in workers if matches(worker)]
        for worker in taken:
            worker.stop()
        kept = [worker for worker in workers if worker not in taken]
        if kept:
            self._workers[pod.uid] = kept
        else:
            del self._workers[pod.uid]
        return taken


def failure_decision(worker: ProbeWorker, error: str, age_seconds: float = 0.0, **facts: Any) -> Decision:
    """What a failed probe means for its container, after the failure has been counted."""
    name = worker.container.name
    probe = worker.probe
    threshold = worker.failure_threshold
    period = worker.period_seconds
    is_below_threshold = worker.failures < threshold
    facts["error"] = error
    if worker.kind == READINESS:
        if is_below_threshold and worker.pod.ready.get(name):
            return probe_rules.STILL_READY(part=name, failures=worker.failures, threshold=threshold, **facts)
        return probe_rules.NOT_READY(part=name, period=period, successes=probe.success_threshold or 1, **facts)
    if is_below_threshold:
        rule = probe_rules.STARTUP_FAILING if worker.kind == STARTUP else probe_rules.LIVENESS_FAILED
        return rule(part=name, failures=worker.failures, threshold=threshold, period=period, **facts)
    return probe_rules.PROBE_KILL(
        part=name,
        probe=worker.kind,
        threshold=threshold,
        delay=probe.initial_delay_seconds,
        period=period,
        timeout=probe.timeout_seconds or 1,
        age=round(age_seconds),
        has_passed=worker.has_passed,
        **facts,
    )


def failure_message(
    probe: Probe,
    kind: str,
    ports: Sequence[ContainerPort],
    address: str,
    *,
    is_up: bool,
    timed_out: bool,
) -> str:
    """The message for a failed probe: a refused connection, a failed check or a timeout."""
    timeout = go_duration(probe.timeout_seconds or 1)
    if probe.http_get is not None:
        port = str(resolve_container_port(probe.http_get.port, ports))
        where = f"{probe.http_get.host or address}:{port}"
        url = format_url(probe.http_get, address, port)
        if timed_out:
            return f'Get "{url}": context deadline exceeded (Client.Timeout exceeded while awaiting headers)'
        if not is_up:
            return f'Get "{url}": dial tcp {where}: connect: connection refused'
        return f"HTTP probe failed with statuscode: {STATUS_CODES[kind]}"
    if probe.tcp_socket is not None:
        where = f"{probe.tcp_socket.host or address}:{resolve_container_port(probe.tcp_socket.port, ports)}"
        return f"dial tcp {where}: {'i/o timeout' if timed_out else 'connect: connection refused'}"
    if probe.grpc is not None:
        if is_up and timed_out:
            return f"timeout: health rpc did not complete within {timeout}"
        if not is_up:
            return (
                f'timeout: failed to connect service "{address}:{probe.grpc.port}" within {timeout}: '
                "context deadline exceeded"
            )
        return 'service unhealthy (responded with "NOT_SERVING")'
    command = probe.exec.command if probe.exec is not None else ()
    if timed_out:
        return f"command timed out: {go_quote(' '.join(command))} timed out after {timeout}"
    if len(command) == 2 and command[0].rsplit("/", 1)[-1] == "cat":
        return f"cat: can't open '{command[1]}': No such file or directory\n"
    return ""


def expand_container_command_only_static(command: Sequence[str], container: Container) -> tuple[str, ...]:
    """Expands `$(NAME)` with the literal values in `env`. As upstream, a variable with `valueFrom` is empty."""
    env = container.spec.env if container.spec is not None else ()
    values = {variable.name: variable.value or "" for variable in env}
    return tuple(expand_variables(word, values) if "$" in word else word for word in command)


def run_http_probe(
    runtime: ContainerRuntime, container: Container, action: HTTPGetAction, address: str, port: str
) -> HttpProbeResult | Deferred[HttpProbeResult]:
    """Probes a container of the Pod that has this IP address, or the action's `host`."""
    url = format_url(action, address, port)
    headers = {each.name.lower(): each.value for each in action.http_headers}
    try:
        return do_http_probe(partial(runtime.probe_http, container, host=action.host, headers=headers), url)
    except ValueError as error:  # `host` is not validated.
        return HttpProbeResult(f'parse "{url}": {error}')


def format_url(action: HTTPGetAction, address: str, port: str) -> str:
    """The URL of an HTTP probe or hook, for a Pod with this IP address."""
    host = f"[{action.host}]" if ":" in action.host else action.host
    return f"{(action.scheme or 'HTTP').lower()}://{host or address}:{port}{request_path(action)}"


def request_path(action: HTTPGetAction) -> str:
    """The path of an HTTP probe or hook. If `path` is a whole URL, its scheme and host are ignored."""
    path = action.path
    if path.startswith(("http://", "https://")):
        path = path.partition("://")[2].partition("/")[2]
    return "/" + path.lstrip("/")


def resolve_container_port(port: int | str | None, ports: Sequence[ContainerPort]) -> int | str | None:
    """Resolves a named port to its number. Any other value is returned unchanged."""
    return next((known.container_port for known in ports if known.name == port), port)
