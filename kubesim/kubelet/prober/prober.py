"""Runs a probe once, as a command or as an HTTP, TCP or gRPC request, and records the events for its result.

Upstream: pkg/kubelet/prober/prober.go.
"""

import asyncio
from collections.abc import Callable
from functools import partial

import msgspec

from kubesim.api.views import ExecAction, HTTPGetAction
from kubesim.kubelet.pod_events import PodEvents
from kubesim.kubelet.pod_state import pod_ip
from kubesim.kubelet.prober.container_probe import ContainerProbe
from kubesim.kubelet.prober.http_probe import HttpProbeResult, do_http_probe
from kubesim.kubelet.prober.messages import failure_message
from kubesim.kubelet.prober.results import ProbeRun, Result
from kubesim.kubelet.prober.targets import expand_container_command_only_static, format_url, resolve_container_port
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Container, ContainerState, Deferred, ExecProbeResult


class Prober:
    """Probes the containers of one node."""

    def __init__(self, runtime: ContainerRuntime, events: PodEvents) -> None:
        self._runtime = runtime
        self._events = events

    def probe(self, probe: ContainerProbe) -> ProbeRun:
        """Runs the probe as far as it can without waiting. If the run is deferred, `wait_for_result` completes it."""
        container = probe.container
        failed, seconds, is_up = self._runtime.probe(container, probe.kind)  # What the container's behaviour says.
        run = ProbeRun(failed, is_up)
        port = _port_of(probe)
        if isinstance(port, str) and not port.isdigit() and not self._runtime.is_hollow:
            run.error = f'strconv.Atoi: parsing "{port}": invalid syntax'
        elif container.state is not ContainerState.RUNNING:
            run.failed = True
            run.is_up = False
        elif not (failed or container.is_assumed_healthy or self._runtime.is_hollow):
            result = self._run_probe(probe, str(port))
            if callable(result):
                run.deferred = result
                run.failed = True
            elif result is not None:
                seconds += self._store_result(probe, run, result)
        run.timed_out = seconds > probe.timeout_seconds
        return run

    async def wait_for_result(self, probe: ContainerProbe, run: ProbeRun) -> None:
        """Completes a deferred run, or lets it time out."""
        assert run.deferred is not None, "any other run is complete"
        try:
            async with asyncio.timeout(probe.timeout_seconds):
                seconds = self._store_result(probe, run, await run.deferred())
            run.timed_out = seconds > probe.timeout_seconds
        except TimeoutError:
            run.timed_out = True

    def _run_probe(self, probe: ContainerProbe, port: str) -> Result | Deferred[Result] | None:
        """Runs the probe's command or sends its request. Returns None if the action is not simulated."""
        spec = probe.spec
        container = probe.container
        if spec.exec is not None:
            command = expand_container_command_only_static(spec.exec.command, container)
            return self._runtime.probe_exec(container, command)
        if spec.grpc is not None:
            return self._runtime.probe_tcp(container, spec.grpc.port)
        if not port.isdigit():
            return None
        if spec.http_get is None:
            return self._runtime.probe_tcp(container, int(port), spec.tcp_socket.host if spec.tcp_socket else "")
        address = pod_ip(probe.pod, self._runtime.pod_status(probe.pod.uid))
        return run_http_probe(self._runtime, container, spec.http_get, address, port)

    def _store_result(self, probe: ContainerProbe, run: ProbeRun, result: Result) -> float:
        """Stores the result of an action in `run`. Returns the seconds for which a command slept."""
        if isinstance(result, ExecProbeResult):
            run.failed = result.code != 0
            run.output = result.output
            run.error = result.error and f"rpc error: code = Unknown desc = {result.error}"
            run.is_waiting = result.is_waiting
            return result.seconds
        if isinstance(result, bool):
            run.failed = not result
            run.is_up = result
            return 0.0
        run.failed = bool(result.failure)
        run.output = result.failure
        if result.warning:
            self._warn(probe, "ProbeWarning", f"warning: {result.warning}")
        return 0.0

    # -- the state of the runtime ----------------------------------------------------------------------

    def runtime_error(self, probe: ContainerProbe) -> str:
        """The error of an exec probe while the runtime is down, and otherwise empty."""
        if probe.spec.exec is None or self._runtime.is_up:
            return ""
        return str(self._runtime.unavailable())

    def postpone(self, probe: ContainerProbe, retry: Callable[[], None]) -> bool:
        """Whether the container's simulated process has to catch up first. If so, `retry` is called later."""
        return probe.container.state is ContainerState.RUNNING and self._runtime.postpone_probe(probe.container, retry)

    def has_constant_result(self, probe: ContainerProbe, since_ns: int) -> bool:
        """Whether, from `since_ns` on, time alone cannot change the result. That of a command can always change."""
        if probe.spec.exec is not None and not (self._runtime.is_hollow or probe.container.is_assumed_healthy):
            return False
        return self._runtime.has_constant_responses(probe.pod.uid, since_ns)

    # -- events ----------------------------------------------------------------------------------------

    def record_unhealthy(self, probe: ContainerProbe, run: ProbeRun) -> str:
        """Records an Unhealthy event, and returns why the probe failed."""
        detail = run.output if run.output and not run.timed_out else self._failure_message(probe, run)
        self._warn(probe, "Unhealthy", f"failed: {detail}")
        return detail

    def record_errored(self, probe: ContainerProbe, error: str) -> None:
        """Records an Unhealthy event for a probe that could not be run."""
        self._warn(probe, "Unhealthy", f"errored and resulted in unknown state: {error}")

    def _failure_message(self, probe: ContainerProbe, run: ProbeRun) -> str:
        pod = probe.pod
        address = pod_ip(pod, self._runtime.pod_status(pod.uid))
        containers = (*pod.spec.containers, *pod.spec.init_containers)
        ports = next((each.ports for each in containers if each.name == probe.container.name), ())
        spec = probe.spec
        if spec.exec is not None:
            command = expand_container_command_only_static(spec.exec.command, probe.container)
            spec = msgspec.structs.replace(spec, exec=ExecAction(command=command))
        return failure_message(spec, probe.kind, ports, address, is_up=run.is_up, timed_out=run.timed_out)

    def _warn(self, probe: ContainerProbe, reason: str, text: str) -> None:
        self._events.warning(probe.pod, probe.container.name, reason, f"{probe.kind.capitalize()} probe {text}")


def _port_of(probe: ContainerProbe) -> int | str | None:
    """The port of an HTTP or TCP probe. It is still a name if the container has no port with that name."""
    action = probe.spec.http_get or probe.spec.tcp_socket
    container = probe.container.spec
    if action is None or container is None:
        return None
    return resolve_container_port(action.port, container.ports)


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
