"""The kubelet's API: logs, exec, attach and port-forward for its Pods, and health, metrics and statistics of the node.

A real kubelet serves HTTPS on port 10250 to authorized clients such as the API server. Here it is the endpoint
`kubelet/NODE` of the simulated network. Errors that are known immediately raise `KubeletError`; later ones are reported
on the session. `metrics.py` and `stats_summary.py` build the monitoring responses.

Upstream: pkg/kubelet/server, and `validateContainerLogStatus` in pkg/kubelet/kubelet_pods.go. Left out: checkpoints,
/debug and /run.
"""

from collections.abc import Callable, Iterable, Sequence
from functools import partial
from typing import Any

from kubesim.api import json_codec
from kubesim.api.session import STDOUT, Session, session_pair
from kubesim.api.views import Container as ContainerSpec
from kubesim.api.wire import ATTACH, EXEC, LOGS, POD_HTTP, PORT_FORWARD, KubeletCall, KubeletError
from kubesim.kubelet.container.container_environment import ContainerEnvironments
from kubesim.kubelet.node.node_files import configuration
from kubesim.kubelet.node_config import NodeConfig
from kubesim.kubelet.pod_state import PodState
from kubesim.kubelet.server.metrics import KubeletMetrics
from kubesim.kubelet.server.stats_summary import summary
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import CPU_WINDOW_SECONDS, Container, ContainerEnvironment, ContainerState, HttpRequest
from kubesim.sim import Simulation, Tasks

BAD_REQUEST = 400
NOT_FOUND = 404
SERVER_ERROR = 500
JSON_HEAD = {"code": 200, "headers": {"Content-Type": "application/json"}}
METRICS_HEAD = {"code": 200, "headers": {"Content-Type": "text/plain; version=0.0.4; charset=utf-8"}}
TEXT_HEAD = {"code": 200, "headers": {"Content-Type": "text/plain; charset=utf-8"}}


class KubeletServer:
    """Handles the requests to one kubelet. `pods` returns the Pods on its node."""

    def __init__(
        self,
        sim: Simulation,
        runtime: ContainerRuntime,
        environments: ContainerEnvironments,
        pods: Callable[[], Iterable[PodState]],
        tasks: Tasks,
        node: NodeConfig,
    ) -> None:
        self._sim = sim
        self._runtime = runtime
        self._environments = environments
        self._pods = pods
        self._tasks = tasks
        self._node = node
        self._metrics = KubeletMetrics(sim.clock, runtime, node, pods)

    async def handle(self, call: KubeletCall) -> Session:
        """Handles a request, and returns the client's end of its session."""
        if call.path == LOGS:
            return await self._logs(call)
        if call.path == EXEC:
            return await self._exec(call)
        if call.path == ATTACH:
            return await self._attach(call)
        if call.path == PORT_FORWARD:
            return self._port_forward(call)
        if call.path == POD_HTTP:
            return await self._pod_http(call)
        return self._page(call)

    def _start(self, serve: Callable[[Session], Any], name: str, head: dict[str, Any] | None = None) -> Session:
        """Serves one end of a new session in a kubelet task, and returns the other end."""
        theirs, ours = session_pair(head)

        async def work() -> None:
            try:
                await serve(ours)
            finally:
                ours.finish()

        self._tasks.spawn(work(), name)
        return theirs

    # -- logs -----------------------------------------------------------------------------------------

    async def _logs(self, call: KubeletCall) -> Session:
        pod = self._pod(call, f'pod "{call.pod}" does not exist')
        spec = spec_of(pod, call.container)
        if spec is None:
            raise KubeletError(NOT_FOUND, f'container "{call.container}" not found in pod "{call.pod}"')
        options = call.options
        wanted = validate_container_log_status(
            call.pod, pod.status, call.container, previous=bool(options.get("previous"))
        )
        container = self._by_id(pod, wanted)
        if container is None or not self._runtime.is_up:
            return _complete_response(TEXT_HEAD, f"unable to retrieve container logs for {wanted}".encode())
        environment = await self._environment(pod, spec, container)
        reader = self._runtime.read_log(container, environment, options)
        follow = bool(options.get("follow")) and not options.get("previous")
        return self._start(lambda session: reader.send(session, follow=follow), f"log/{call.pod}")

    # -- exec and attach ------------------------------------------------------------------------------

    async def _exec(self, call: KubeletCall) -> Session:
        pod, container, spec = self._running(call, f'container not found ("{call.container}")')
        options = call.options
        environment = await self._environment(pod, spec, container)

        async def serve(session: Session) -> None:
            command = options.get("command") or ()
            stdin = bool(options.get("stdin"))
            tty = bool(options.get("tty"))
            await self._runtime.exec(container, command, environment, session, stdin=stdin, tty=tty)

        return self._start(serve, f"exec/{call.pod}")

    async def _attach(self, call: KubeletCall) -> Session:
        missing = f"container {call.container} not found in pod {call.pod}_{call.namespace}"
        pod, container, spec = self._running(call, missing)
        environment = await self._environment(pod, spec, container)
        stdin = bool(call.options.get("stdin"))
        serve = partial(self._runtime.attach, container, environment, stdin=stdin, tty=bool(call.options.get("tty")))
        return self._start(serve, f"attach/{call.pod}")

    # -- ports ----------------------------------------------------------------------------------------

    def _port_forward(self, call: KubeletCall) -> Session:
        pod = self._pod(call, "pod does not exist")
        serve = partial(self._runtime.port_forward, pod.uid, int(call.options["port"]))
        return self._start(serve, f"port-forward/{call.pod}")

    async def _pod_http(self, call: KubeletCall) -> Session:
        """Sends an HTTP request to the Pod's IP. A refused connection is a network error, with code 0."""
        pod = self._pod(call, "pod does not exist")
        options = call.options
        port = int(call.options["port"])
        client = options.get("client", "127.0.0.1")
        request = HttpRequest(options["method"], options["path"], options.get("headers") or {}, client)
        answer = await self._runtime.answer_http(pod.uid, port, request)
        if answer is None:
            raise KubeletError(0, f"dial tcp {pod.status.get('podIP', '')}:{port}: connect: connection refused")
        return _complete_response({"code": answer.code, "headers": answer.headers}, answer.body)

    # -- node endpoints --------------------------------------------------------------------------------

    def _page(self, call: KubeletCall) -> Session:
        path = call.path.partition("?")[0].strip("/")
        if path in ("healthz", "healthz/log", "healthz/ping", "healthz/syncloop"):
            return _complete_response(TEXT_HEAD, b"ok")
        if path in ("pods", "runningpods"):
            pods = [pod for pod in self._pods() if path == "pods" or self._has_ready_sandbox(pod)]
            items = [{**pod.stored.object, "status": pod.status} for pod in pods]
            return _complete_response(
                JSON_HEAD, json_codec.dumps({"kind": "PodList", "apiVersion": "v1", "metadata": {}, "items": items})
            )
        if path == "configz":
            return _complete_response(JSON_HEAD, json_codec.dumps(self._configuration()))
        if path.partition("/")[0] == "metrics" and (page := self._metrics.page(path.partition("/")[2])) is not None:
            return _complete_response(METRICS_HEAD, page)
        if path == "stats/summary":
            window_seconds = call.options.get("window", CPU_WINDOW_SECONDS)
            stats = summary(self._sim.clock, self._runtime, self._node, self._pods(), window_seconds)
            return _complete_response(JSON_HEAD, json_codec.dumps(stats))
        raise KubeletError(NOT_FOUND, "404 page not found\n")

    def _configuration(self) -> dict[str, Any]:
        """The response of /configz: the configuration file, and the settings for images."""
        return {
            "kubeletconfig": {
                **configuration(self._node, self._runtime),
                "imageGCHighThresholdPercent": self._node.image_gc_high_percent,
                "imageGCLowThresholdPercent": self._node.image_gc_low_percent,
                "serializeImagePulls": self._node.serialize_image_pulls,
            }
        }

    # -- lookups ---------------------------------------------------------------------------------------

    def _pod(self, call: KubeletCall, missing: str) -> PodState:
        for pod in self._pods():
            if pod.stored.name == call.pod and pod.stored.namespace == call.namespace and not pod.gone:
                return pod
        raise KubeletError(NOT_FOUND, missing)

    def _running(self, call: KubeletCall, missing: str) -> tuple[PodState, Container, ContainerSpec]:
        """Finds the running container for exec or attach."""
        if not self._runtime.is_up:
            raise KubeletError(SERVER_ERROR, str(self._runtime.unavailable()))
        pod = self._pod(call, "pod does not exist")
        spec = spec_of(pod, call.container)
        container = self._runtime.pod_status(pod.uid).latest(call.container)
        if spec is None or container is None or container.state is not ContainerState.RUNNING:
            raise KubeletError(SERVER_ERROR, missing)
        return pod, container, spec

    def _has_ready_sandbox(self, pod: PodState) -> bool:
        return any(each.ready for each in self._runtime.pod_status(pod.uid).sandboxes)

    def _by_id(self, pod: PodState, wanted: str) -> Container | None:
        short = wanted.rpartition("/")[2]
        containers = self._runtime.pod_status(pod.uid).containers
        return next((each for each in containers if each.id == short), None)

    async def environment_of(self, uid: str, container: Container) -> ContainerEnvironment | None:
        """The environment of a process in this container, or None if its Pod no longer exists."""
        pod = next((each for each in self._pods() if each.uid == uid), None)
        spec = spec_of(pod, container.name) if pod is not None else None
        return await self._environment(pod, spec, container) if pod is not None and spec is not None else None

    async def _environment(self, pod: PodState, spec: ContainerSpec, container: Container) -> ContainerEnvironment:
        return await self._environments.for_container(
            pod.stored, pod.status, container.spec or spec, container.environment, started_at=container.started_at
        )


def spec_of(pod: PodState, name: str) -> ContainerSpec | None:
    """The spec of the regular, init or ephemeral container with this name."""
    spec = pod.spec
    everything: Sequence[ContainerSpec] = (*spec.containers, *spec.init_containers, *spec.ephemeral_containers)
    return next((each for each in everything if each.name == name), None)


def _complete_response(head: dict[str, Any], body: bytes) -> Session:
    theirs, ours = session_pair(head)
    ours.send(STDOUT, body)
    ours.finish()
    return theirs


def validate_container_log_status(pod: str, status: dict[str, Any], name: str, *, previous: bool) -> str:
    """The ID of the container whose log is requested. Raises KubeletError if there is no log to show."""
    fields = ("containerStatuses", "initContainerStatuses", "ephemeralContainerStatuses")
    entries = [entry for field in fields for entry in status.get(field) or () if entry["name"] == name]
    if not entries:
        raise KubeletError(BAD_REQUEST, f'container "{name}" in pod "{pod}" is not available')
    entry = entries[0]
    state = entry.get("state") or {}
    last = (entry.get("lastState") or {}).get("terminated") or {}
    last_id = str(last.get("containerID") or "")
    if previous:
        if not last_id:
            raise KubeletError(BAD_REQUEST, f'previous terminated container "{name}" in pod "{pod}" not found')
        return last_id
    if "running" in state:
        return str(entry["containerID"])
    found = str((state.get("terminated") or {}).get("containerID") or "") or last_id
    if found:
        return found
    if "terminated" in state or last:
        raise KubeletError(BAD_REQUEST, f'container "{name}" in pod "{pod}" is terminated')
    reason = (state.get("waiting") or {}).get("reason", "")
    why = {
        "ErrImagePull": ": image can't be pulled",
        "ImagePullBackOff": ": trying and failing to pull image",
        "": " - no logs yet",
    }.get(reason, f": {reason}")
    raise KubeletError(BAD_REQUEST, f'container "{name}" in pod "{pod}" is waiting to start{why}')
