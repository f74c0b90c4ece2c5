"""Container lifecycle hooks: runs postStart and preStop handlers (exec, HTTP or sleep).

A postStart hook delays the start of the following containers, and the container is killed if the hook fails. A preStop
hook runs before SIGTERM and counts against the grace period; its failure only causes an event. An HTTP hook fails only
if the connection does: any response counts as success.

Upstream: pkg/kubelet/lifecycle/handlers.go. Left out: certificate verification.
"""

from __future__ import annotations

import asyncio
import re

from kubesim import KUBERNETES_MINOR
from kubesim.api.traffic import ANSWERED, Connection, HttpCall, Reply, kernel_of
from kubesim.api.views import Container as ContainerSpec
from kubesim.api.views import ExecAction, HTTPGetAction, LifecycleHandler
from kubesim.kubelet.container_environment import ContainerEnvironments
from kubesim.kubelet.node_config import NodeConfig
from kubesim.kubelet.pod_state import PodState
from kubesim.kubelet.probes import resolve_container_port
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Container, ExecError, HttpRequest
from kubesim.sim import Network

HEADERS = {"user-agent": f"kube-lifecycle/1.{KUBERNETES_MINOR}"}
SLEEP = re.compile(r"\bsleep\s+(\d+(?:\.\d+)?)")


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
            command = " ".join(handler.exec.command) if handler.exec is not None else ""
            await asyncio.sleep(sum(map(float, SLEEP.findall(command))))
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
            return "invalid handler: cannot run handler"
        return f'{hook} for Container "{spec.name}" in Pod "{pod.full_name}" failed - error: {why}' if why else ""

    async def _run_exec_handler(
        self, pod: PodState, spec: ContainerSpec, container: Container, action: ExecAction
    ) -> str:
        command = action.command
        environment = await self._environments.for_container(
            pod.stored, pod.status, container.spec or spec, container.environment
        )
        try:
            code, output, errors = await self._runtime.exec_sync(container, command, environment)
        except ExecError as error:
            return f'rpc error: code = Unknown desc = {error}, message: ""'
        if not code:
            return ""
        text = (output + errors).decode(errors="replace").replace("\\", "\\\\").replace('"', '\\"')
        text = text.replace("\n", "\\n").replace("\t", "\\t")
        stderr = errors.decode(errors="replace")
        return f"command '{' '.join(command)}' exited with {code}: {stderr}, message: \"{text}\""

    async def _run_http_handler(
        self, pod: PodState, spec: ContainerSpec, container: Container, action: HTTPGetAction
    ) -> str:
        status = self._runtime.pod_status(pod.uid)
        sandbox = status.sandbox()
        found = resolve_container_port(action.port, spec.ports)
        address = sandbox.ip if sandbox is not None else ""
        if not str(found).isdigit():
            return f"couldn't find port: {found} for {spec.name}"
        port = int(str(found))
        path = "/" + action.path.lstrip("/")
        if action.host and action.host != address:
            return await self._http_to_other_host(action, port, path)
        request = HttpRequest("GET", path, HEADERS | {each.name.lower(): each.value for each in action.http_headers})
        for each in [container, *(other for other in status.running() if other.id != container.id)]:
            if await self._runtime.send_http(each, port, request):  # All containers share the Pod's IP address.
                return ""
        where = f"{address}:{port}"
        return f'Get "http://{where}{path}": dial tcp {where}: connect: connection refused'

    async def _http_to_other_host(self, action: HTTPGetAction, port: int, path: str) -> str:
        """Sends the request from the node to a host other than the Pod."""
        headers = HEADERS | {"host": f"{action.host}:{port}"}
        headers |= {each.name.lower(): each.value for each in action.http_headers}
        call = HttpCall("GET", path, headers, tls=action.scheme == "HTTPS")
        connection = Connection(self._node.internal_ip(), action.host, port, data=call)
        name = self._node.name
        reply: Reply = await self._network.request(name, kernel_of(name), connection)
        if reply.outcome == ANSWERED:
            return ""
        where = f"{action.scheme.lower() or 'http'}://{action.host}:{port}{path}"
        return f'Get "{where}": dial tcp {action.host}:{port}: connect: connection refused'
