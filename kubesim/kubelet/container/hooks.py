"""Container lifecycle hooks: runs postStart and preStop handlers (exec, HTTP or sleep).

A postStart hook delays the start of the following containers, and the container is killed if the hook fails. A preStop
hook runs before SIGTERM and counts against the grace period; its failure only causes an event. An HTTP hook fails only
if the connection does: any response counts as success.

Upstream: pkg/kubelet/lifecycle/handlers.go. Left out: redirects, and the LifecycleHTTPFallback event.
"""

import asyncio
import re
from collections.abc import Sequence

from kubesim import KUBERNETES_MINOR
from kubesim.api.go_text import go_quote
from kubesim.api.traffic import ANSWERED, NO_TLS, Connection, HttpCall, Reply, kernel_of
from kubesim.api.views import Container as ContainerSpec
from kubesim.api.views import ExecAction, HTTPGetAction, LifecycleHandler
from kubesim.kubelet.container.container_environment import ContainerEnvironments
from kubesim.kubelet.node_config import NodeConfig
from kubesim.kubelet.pod_state import PodState, pod_ip
from kubesim.kubelet.prober.targets import format_url, request_path, resolve_container_port
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Container, ExecError, HttpRequest
from kubesim.sim import Network

HEADERS = {"user-agent": f"kube-lifecycle/1.{KUBERNETES_MINOR}"}
SLEEP = re.compile(r"\bsleep\s+(\d+(?:\.\d+)?)([mhd]?)")
UNIT_SECONDS = {"": 1, "m": 60, "h": 3600, "d": 86400}


class HookRunner:
    """Runs the hooks of one kubelet's containers."""

    def __init__(
        self, network: Network, node: NodeConfig, runtime: ContainerRuntime, environments: ContainerEnvironments
    ) -> None:
        self._network = network
        self._node = node
        self._runtime = runtime
        self._environments = environments

    async def run(self, pod: PodState, spec: ContainerSpec, container: Container, handler: LifecycleHandler) -> str:
        """Runs a hook. Returns its error message, or "" on success."""
        if container.is_assumed_healthy and handler.sleep is None:
            # The hook succeeds, but a `sleep` in its command still takes its time.
            await asyncio.sleep(total_sleep_seconds(handler.exec.command if handler.exec is not None else ()))
            return ""
        if handler.exec is not None:
            why = await self._run_exec_handler(pod, spec, container, handler.exec)
            hook = f"Exec lifecycle hook ([{' '.join(handler.exec.command)}])"
        elif handler.http_get is not None:
            why = await self._run_http_handler(pod, spec, container, handler.http_get)
            hook = f"HTTP lifecycle hook ({handler.http_get.path})"
        elif handler.sleep is not None:
            await asyncio.sleep(handler.sleep.seconds)
            return ""
        else:
            return "Cannot run handler: invalid handler"
        return f'{hook} for Container "{spec.name}" in Pod "{pod.full_name}" failed - error: {why}' if why else ""

    async def _run_exec_handler(
        self, pod: PodState, spec: ContainerSpec, container: Container, action: ExecAction
    ) -> str:
        command = action.command
        environment = await self._environments.for_container(
            pod.stored, pod.status, container.spec or spec, container.environment, started_at=container.started_at
        )
        try:
            code, output, errors = await self._runtime.exec_sync(container, command, environment)
        except ExecError as error:
            return f'rpc error: code = Unknown desc = {error}, message: ""'
        if not code:
            return ""
        text = go_quote((output + errors).decode(errors="replace"))
        stderr = errors.decode(errors="replace")
        return f"command '{' '.join(command)}' exited with {code}: {stderr}, message: {text}"

    async def _run_http_handler(
        self, pod: PodState, spec: ContainerSpec, container: Container, action: HTTPGetAction
    ) -> str:
        status = self._runtime.pod_status(pod.uid)
        found = resolve_container_port(action.port, spec.ports)
        address = pod_ip(pod, status)
        if not str(found).isdigit():
            return f'strconv.Atoi: parsing "{found}": invalid syntax'
        port = int(str(found))
        path = request_path(action)
        if action.host and action.host != address:
            return await self._http_to_other_host(action, port, path)
        request = HttpRequest("GET", path, HEADERS | {each.name.lower(): each.value for each in action.http_headers})
        for each in [container, *(other for other in status.running() if other.id != container.id)]:
            if await self._runtime.send_http(each, port, request):  # All containers share the Pod's IP address.
                return ""
        return connection_refused(action, address, port)

    async def _http_to_other_host(self, action: HTTPGetAction, port: int, path: str) -> str:
        """Sends the request from the node to a host other than the Pod."""
        headers = HEADERS | {"host": f"{action.host}:{port}"}
        headers |= {each.name.lower(): each.value for each in action.http_headers}
        name = self._node.name

        async def send(*, tls: bool) -> str:
            call = HttpCall("GET", path, headers, tls=tls)
            connection = Connection(self._node.internal_ip(), action.host, port, data=call)
            reply: Reply = await self._network.request(name, kernel_of(name), connection)
            return reply.outcome

        outcome = await send(tls=action.scheme == "HTTPS")
        if outcome == NO_TLS:  # Unlike a probe, a hook falls back to HTTP.
            headers.pop("authorization", None)
            outcome = await send(tls=False)
        return "" if outcome == ANSWERED else connection_refused(action, action.host, port)


def total_sleep_seconds(command: Sequence[str]) -> float:
    """The total time of the calls of `sleep` in a command."""
    return sum(float(number) * UNIT_SECONDS[unit] for number, unit in SLEEP.findall(" ".join(command)))


def connection_refused(action: HTTPGetAction, address: str, port: int) -> str:
    """The error of an HTTP hook that could not connect."""
    return f'Get "{format_url(action, address, str(port))}": dial tcp {address}:{port}: connect: connection refused'
