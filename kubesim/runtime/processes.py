"""Process 1 of each container: its exit, its signals and its resource usage.

A running container needs at most two timers: one for its exit, and one for the time at which it exceeds its memory
limit and is OOMKilled (exit code 137). Both are known at the start, because behaviours are data. Memory added by
requests is checked after each request.

A Pod-level memory limit adds one timer (`PodMemory`): when the containers exceed it together, the kernel kills the
largest process.

A program with `dependsOn` (`Dependencies`) tries to connect to its Services every two seconds, through the node's
network like any client. Until it succeeds, it is unready and returns 503, or it exits. A name may include a port:
`db:5432`, `db.shop:5432`. The default is 80 if the Service has that port, and otherwise its first TCP port. Without a
simulated network, or from the host network, every Service is reachable.

Upstream: containerd's shims, the kernel's memory cgroups, pkg/kubelet/cm/pod_container_manager_linux.go.
"""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from contextvars import Context
from functools import partial
from random import Random

import msgspec

from kubesim.api.node_records import CONTAINER_EXITED, CONTAINER_STARTED, NODE_POWERED_OFF
from kubesim.api.quantity import value
from kubesim.api.traffic import ANSWERED, CONNECTED, Addresses, Connection, Name, Reply, containers_on, kernel_of
from kubesim.containers.behaviour import Dependency
from kubesim.runtime.cluster_view import ClusterView
from kubesim.runtime.cpu_time import add_cpu_time, average_cpu_milli
from kubesim.runtime.cri import (
    CONTAINER_MEMORY,
    Container,
    ContainerState,
    ContainerStats,
    CriError,
    Peak,
    RuntimePod,
    Sandbox,
)
from kubesim.runtime.request_queue import Handling, RequestQueue
from kubesim.sim import NANOSECONDS_PER_SECOND, Clock, Simulation

EXIT_CODE_KILLED = 137
EXIT_CODE_LOST = 255
SIGTERM = 15
ENDING_SIGNALS = (2, 3, SIGTERM)  # With SIGINT and SIGQUIT.
SEND_SECONDS = 0.001  # The time to send a delayed response.
OOM_KILLED = "OOMKilled"
OOM_SECONDS_MIN = 0.05  # A process has to start before it can exceed its limit.
REQUEST_CPU_MILLISECONDS = 5  # Unless the user has described the container. One `wget` loop then scales an HPA.
HORIZON_SECONDS = 1e6  # How far to look beyond the last change in any container's usage.
PERIOD_SECONDS = 2.0
PATIENCE_SECONDS = 1.0  # The timeout of one connection attempt.
DEFAULT_PORT = 80
Trap = Callable[[Container], None]  # Runs a script's SIGTERM trap.


class Process(msgspec.Struct):
    """The timers of a running container, and the future that completes when it exits."""

    exit_timer: asyncio.TimerHandle | None = None
    oom_timer: asyncio.TimerHandle | None = None
    trap_timer: asyncio.TimerHandle | None = None
    stop_timer: asyncio.TimerHandle | None = None  # The exit that a signal has caused.
    ended: asyncio.Future[None] | None = None

    def cancel_timers(self) -> None:
        """Cancels all timers."""
        for timer in (self.exit_timer, self.oom_timer, self.trap_timer, self.stop_timer):
            if timer is not None:
                timer.cancel()


class Processes:
    """The processes of one node. `tell` is called when one starts or exits; `jitter` randomizes delays.

    `postpone_exit` returns True if a container's termination message is not computed yet, and calls back when it is.
    """

    def __init__(
        self, sim: Simulation, tell: Callable[[Container], None], jitter: Random,
        postpone_exit: Callable[[Container, Callable[[], None]], bool], *, node: str, cpu_milli: int,
    ) -> None:  # fmt: skip
        self._node = node
        self._cpu_milli = cpu_milli
        self._queues: dict[str, RequestQueue] = {}  # By container ID; created by the first request.
        self._postpone_exit = postpone_exit
        self._postponed: set[str] = set()  # The IDs of containers whose exit is decided but not reported yet.
        self._sim = sim
        self._tell = tell
        self._jitter = jitter
        self._processes: dict[str, Process] = {}

    def start(self, container: Container) -> None:
        """Starts the container's process and schedules its exit."""
        behaviour = container.behaviour
        clock = self._sim.clock
        loop = self._sim.loop
        container.state = ContainerState.RUNNING
        container.started_at = clock.timestamp()
        container.started_ns = clock.now_ns()
        self._publish(CONTAINER_STARTED, container, ready_after=behaviour.ready_after_seconds)
        if behaviour.exits_by_itself(container.attempt):
            if not behaviour.run_seconds:
                self._exit_by_itself(container)  # It exits immediately and is never reported as running.
                return
            timer = loop.call_later(behaviour.run_seconds, self._exit_by_itself, container)
            self._processes[container.id] = Process(timer)
        self.limits_changed(container)
        self._tell(container)

    def _publish(self, event: str, container: Container, **fields: object) -> None:
        trace = self._sim.trace
        if event in trace.details:
            trace.publish(event, pod_uid=container.pod_uid, container=container.name, run=container.attempt, **fields)

    def limits_changed(self, container: Container) -> None:
        """Applies the CPU limit, and schedules the OOM kill for the memory limit unless the container exits first."""
        record_memory(self._sim, container)
        if (queue := self._queues.get(container.id)) is not None:
            queue.limit_changed()
        process = self._processes.get(container.id)
        if process is not None and process.oom_timer is not None:
            process.oom_timer.cancel()
        age_seconds = (self._sim.clock.now_ns() - container.started_ns) / NANOSECONDS_PER_SECOND
        seconds = self._seconds_until_oom(container, age_seconds)
        if seconds is None:
            return
        behaviour = container.behaviour
        if behaviour.exits_by_itself(container.attempt) and (behaviour.run_seconds or 0) <= seconds:
            return
        left = max(seconds - age_seconds, OOM_SECONDS_MIN)
        process = self._processes.setdefault(container.id, Process())
        process.oom_timer = self._sim.loop.call_later(left, self._out_of_memory, container)

    def resume(self, container: Container) -> None:
        """Schedules the exit of a container that was started before the simulation was suspended."""
        behaviour = container.behaviour
        if behaviour.exits_by_itself(container.attempt):
            age_seconds = (self._sim.clock.now_ns() - container.started_ns) / NANOSECONDS_PER_SECOND
            left = max(0.0, (behaviour.run_seconds or 0) - age_seconds)
            self._processes[container.id] = Process(self._sim.loop.call_later(left, self._exit_by_itself, container))
        self.limits_changed(container)

    async def stop(self, container: Container, timeout_seconds: float, trap: Trap) -> None:
        """Sends SIGTERM, then SIGKILL after `timeout_seconds`. Returns when the container has exited.

        If the call is cancelled or the daemon crashes, there is no SIGKILL, but the process continues to shut down.
        """
        container.received_sigterm = True
        behaviour = container.behaviour
        loop = self._sim.loop
        delay_seconds = 0.0
        if behaviour.stop_jitter_seconds and (behaviour.stop_seconds is not None or behaviour.has_trap):
            delay_seconds = self._jitter.uniform(0, behaviour.stop_jitter_seconds)
        if stop_signal(container) == "SIGKILL":
            timeout_seconds = 0.0
        else:
            self._begin_shutdown(container, delay_seconds, trap)
        process = self._processes.setdefault(container.id, Process())
        if process.ended is None:
            process.ended = loop.create_future()
        kill_timer = None
        if (
            process.stop_timer is None
            or (behaviour.stop_seconds or 0) + behaviour.stop_jitter_seconds > timeout_seconds
        ):
            kill_timer = loop.call_later(timeout_seconds, self.exit, container, EXIT_CODE_KILLED, "", "")
        try:
            await asyncio.shield(process.ended)
        finally:
            if kill_timer is not None:
                kill_timer.cancel()

    def _begin_shutdown(self, container: Container, delay_seconds: float, trap: Trap | None) -> None:
        """Schedules the trap and the exit that a signal causes. A repeated signal has no effect."""
        behaviour = container.behaviour
        loop = self._sim.loop
        process = self._processes.setdefault(container.id, Process())
        if trap is not None and behaviour.has_trap and process.trap_timer is None:
            process.trap_timer = loop.call_later(delay_seconds, trap, container)
        if behaviour.stop_seconds is not None and process.stop_timer is None:
            seconds = behaviour.stop_seconds + delay_seconds
            process.stop_timer = loop.call_later(seconds, self.exit, container, behaviour.stop_exit_code, "", "")

    def signal(self, container: Container, number: int, trap: Trap) -> None:
        """Delivers a signal sent from inside the container.

        Only SIGINT, SIGQUIT and SIGTERM terminate it. SIGKILL and SIGSTOP do not reach process 1, and signals such as
        SIGHUP are used for reloading.
        """
        if number in ENDING_SIGNALS and container.state is ContainerState.RUNNING:
            self._begin_shutdown(container, 0.0, trap if number == SIGTERM else None)

    def exit(self, container: Container, code: int, reason: str, message: str) -> None:
        """Terminates the container, unless it has already exited."""
        if container.state is not ContainerState.RUNNING or container.id in self._postponed:
            return
        finish = partial(self._finish, container, code, reason, message)
        if not message and self._postpone_exit(container, finish):
            self._postponed.add(container.id)
        else:
            finish()

    def _finish(self, container: Container, code: int, reason: str, message: str) -> None:
        self._postponed.discard(container.id)
        if container.state is not ContainerState.RUNNING:
            return
        end(container, self._sim.clock, code, reason or ("Completed" if code == 0 else "Error"), message)
        self._publish(CONTAINER_EXITED, container, code=code, reason=container.reason)
        self.forget(container)
        self._tell(container)

    def forget(self, container: Container) -> None:
        """Cancels the container's timers and wakes the callers that wait for its exit."""
        if (queue := self._queues.pop(container.id, None)) is not None:
            queue.close()
        process = self._processes.pop(container.id, None)
        if process is None:
            return
        process.cancel_timers()
        if process.ended is not None and not process.ended.done():
            process.ended.set_result(None)

    def drop_all(self) -> None:
        """Cancels all timers when the node is powered off."""
        if NODE_POWERED_OFF in self._sim.trace.details:
            self._sim.trace.publish(NODE_POWERED_OFF, node=self._node)
        for queue in self._queues.values():
            queue.close()
        self._queues.clear()
        for process in self._processes.values():
            process.cancel_timers()
        self._processes.clear()

    def fail_stops(self, error: CriError) -> None:
        """Fails all pending `stop` calls with `error` after the daemon has crashed."""
        for process in self._processes.values():
            if process.ended is not None and not process.ended.done():
                process.ended.set_exception(error)
                process.ended.exception()  # Keeps asyncio from logging an unretrieved exception.
            process.ended = None

    # -- resource usage -------------------------------------------------------------------------------

    def stats(self, container: Container, window_seconds: float) -> ContainerStats:
        """The current resource usage, capped at the limits. Counted CPU time is averaged over the window."""
        behaviour = container.behaviour
        now_ns = self._sim.clock.now_ns()
        workload = container.workload
        seconds = (now_ns - container.started_ns) / NANOSECONDS_PER_SECOND
        cpu, memory = workload.usage(seconds) if workload is not None else behaviour.usage_at(seconds)
        if container.cpu_milliseconds:  # An assumed cost limits no rate, so it can add up to more than the node has.
            cpu = max(cpu, min(cpu + round(average_cpu_milli(container, now_ns, window_seconds)), self._cpu_milli))
        memory += added_memory(container)
        queue = self._queues.get(container.id)
        cpu_limit = container.limit("cpu") if queue is None else queue.capacity_milli
        memory_limit = container.limit("memory")
        return ContainerStats(
            cpu if cpu_limit is None else min(cpu, cpu_limit),
            memory if memory_limit is None else min(memory, memory_limit),
            behaviour.disk_bytes + round(behaviour.disk_bytes_per_second * seconds),
            behaviour.disk_volume,
            behaviour.processes + int(behaviour.processes_per_second * seconds),
        )

    async def handle_request(self, container: Container, sandbox: Sandbox) -> Handling:
        """Waits until a running container has spent the `requestCpu` of its behaviour on a request."""
        if container.id not in self._queues:
            pod = f"Pod {sandbox.namespace}/{sandbox.name}"
            report = partial(self._sim.decisions.record, f"runtime/{self._node}", pod)
            count_cpu = partial(self.count_cpu, container)
            self._queues[container.id] = RequestQueue(self._sim, container, self._cpu_milli, count_cpu, report)
        return await self._queues[container.id].handle()

    def count_request(self, container: Container) -> None:
        """Accounts for a served request: the default CPU time, leaked memory and a possible exit."""
        behaviour = container.behaviour
        container.requests += 1
        default = REQUEST_CPU_MILLISECONDS if container.explains_empty_log else 0.0
        milliseconds = behaviour.typical_request_cpu_milliseconds or default
        if milliseconds and not behaviour.request_cpu_milliseconds:  # Otherwise the queue has counted it.
            self.count_cpu(container, milliseconds)
        last = behaviour.exit_after_requests
        if last is not None and container.requests >= last:
            if behaviour.answer_seconds:  # In both cases, the response is sent first.
                self._sim.loop.call_later(behaviour.answer_seconds + SEND_SECONDS, self._exit_by_itself, container)
            else:
                self._sim.loop.call_soon(self._exit_by_itself, container)
        elif behaviour.request_leak_bytes:
            self.check_memory(container)

    def count_cpu(self, container: Container, milliseconds: float) -> None:
        """Accounts for CPU time."""
        add_cpu_time(container, self._sim.clock.now_ns(), milliseconds)

    def check_memory(self, container: Container) -> None:
        """OOM-kills the container if it exceeds its memory limit."""
        record_memory(self._sim, container)
        limit = container.limit("memory")
        if limit is not None and memory_demand(container, self._sim.clock.now_ns()) > limit:
            self._sim.loop.call_soon(self._out_of_memory, container)

    def _seconds_until_oom(self, container: Container, since_seconds: float = 0.0) -> float | None:
        limit = container.limit("memory")
        return None if limit is None else container.behaviour.seconds_until(limit, since_seconds)

    def _out_of_memory(self, container: Container) -> None:
        self.exit(container, EXIT_CODE_KILLED, OOM_KILLED, "")

    def _exit_by_itself(self, container: Container) -> None:
        behaviour = container.behaviour
        self.exit(container, behaviour.exit_code, behaviour.reason, behaviour.message)


def end(container: Container, clock: Clock, code: int, reason: str, message: str) -> None:
    """Records the termination state of a container."""
    container.state = ContainerState.EXITED
    container.finished_at = clock.timestamp()
    container.finished_ns = clock.now_ns()
    container.exit_code = code
    container.reason = reason
    container.message = message


def record_memory(sim: Simulation, container: Container) -> None:
    """Records how the memory of a running container will change, if a recording or a viewer needs that."""
    if CONTAINER_MEMORY not in sim.trace.details or container.state is not ContainerState.RUNNING:
        return
    behaviour = container.behaviour
    now = (sim.clock.now_ns() - container.started_ns) / NANOSECONDS_PER_SECOND
    changes = (point.after_seconds for point in behaviour.usage if point.after_seconds > now)
    ages = [now, *(age for seconds in changes for age in (max(now, seconds - 0.001), seconds))]
    sim.trace.publish(
        CONTAINER_MEMORY,
        pod_uid=container.pod_uid,
        container=container.name,
        attempt=container.attempt,
        points=[[age - now, behaviour.usage_at(age)[1] + added_memory(container)] for age in ages],
        leak=behaviour.leak_bytes_per_second,
        limit=container.limit("memory") or 0,
    )


def memory_demand(container: Container, when_ns: int) -> int:
    """The memory that the program would use at a time if it had no limit."""
    behaviour = container.behaviour
    age_seconds = max(0.0, (when_ns - container.started_ns) / NANOSECONDS_PER_SECOND)
    return behaviour.usage_at(age_seconds)[1] + added_memory(container)


def next_usage_change_ns(container: Container, since_ns: int) -> int | None:
    """The first time from `since_ns` on at which the container's age alone changes its CPU or memory usage."""
    behaviour = container.behaviour
    if container.workload is not None or behaviour.leak_bytes_per_second:
        return since_ns
    for point in behaviour.usage:
        point_ns = container.started_ns + round(point.after_seconds * NANOSECONDS_PER_SECOND)
        if point_ns >= since_ns:
            return since_ns if point.ramp else point_ns
    return None


def added_memory(container: Container) -> int:
    """The memory allocated by requests and simulated programs."""
    return container.requests * container.behaviour.request_leak_bytes + container.held_bytes + container.cached_bytes


def memory_at(container: Container, when_ns: int) -> int:
    """The predicted memory usage at a future time."""
    limit = container.limit("memory")
    wanted = memory_demand(container, when_ns)
    return wanted if limit is None else min(wanted, limit)


def peak_of(container: Container) -> Peak:
    """The upper bound of a container's usage. A leaking program or a Python workload is bounded only by its limit."""
    behaviour = container.behaviour
    limit = container.limit("memory")
    memory: int | None = max([behaviour.memory_bytes, *(point.memory_bytes or 0 for point in behaviour.usage)])
    if container.workload is not None or behaviour.leak_bytes_per_second or behaviour.request_leak_bytes:
        memory = None
    if memory is not None:
        memory += added_memory(container)
    if limit is not None:
        memory = limit if memory is None else min(memory, limit)
    disk = None if behaviour.disk_bytes_per_second else behaviour.disk_bytes
    processes = None if behaviour.processes_per_second else behaviour.processes
    return Peak(memory, disk, processes)


def stop_signal(container: Container) -> str:
    """The stop signal, if the Pod overrides that of the image."""
    spec = container.spec
    return "" if spec is None or spec.lifecycle is None else spec.lifecycle.stop_signal


class PodMemory:
    """The Pod-level memory cgroups of one node. `kill` OOM-kills a container."""

    def __init__(self, sim: Simulation, pods: Mapping[str, RuntimePod], kill: Callable[[Container], None]) -> None:
        self._sim = sim
        self._pods = pods
        self._kill = kill
        self._timers: dict[str, asyncio.TimerHandle] = {}

    def changed(self, pod_uid: str) -> None:
        """Reschedules the OOM kill when a container starts, exits or allocates memory, or a limit changes."""
        self.forget(pod_uid)
        running = self._pods[pod_uid].running() if pod_uid in self._pods else []
        limit = next((each.pod_limits["memory"] for each in running if "memory" in each.pod_limits), None)
        if limit is None or len(running) < 2:  # A single container is already checked against the Pod's limit.
            return
        remaining = value(limit) - sum(map(added_memory, running))
        seconds = seconds_until_over(running, remaining, self._sim.clock.now_ns())
        if seconds is not None:
            wait_seconds = max(seconds, OOM_SECONDS_MIN)
            self._timers[pod_uid] = self._sim.loop.call_later(wait_seconds, self._out_of_memory, pod_uid)

    def forget(self, pod_uid: str) -> None:
        """Cancels the Pod's OOM timer."""
        timer = self._timers.pop(pod_uid, None)
        if timer is not None:
            timer.cancel()

    def drop_all(self) -> None:
        """Cancels all timers when the node is powered off."""
        for pod_uid in list(self._timers):
            self.forget(pod_uid)

    def _out_of_memory(self, pod_uid: str) -> None:
        del self._timers[pod_uid]
        now_ns = self._sim.clock.now_ns()
        self._kill(max(self._pods[pod_uid].running(), key=lambda each: memory_demand(each, now_ns)))


def seconds_until_over(containers: Sequence[Container], limit: int, now_ns: int) -> float | None:
    """The seconds until the containers' combined memory usage first exceeds `limit`; None if it never does.

    The total is linear between two points at which a behaviour changes.
    """
    ages = [(now_ns - each.started_ns) / NANOSECONDS_PER_SECOND for each in containers]
    changes = {
        point.after_seconds - age
        for each, age in zip(containers, ages, strict=True)
        for point in each.behaviour.usage
        if point.after_seconds > age
    }

    def total(seconds: float) -> int:
        return sum(each.behaviour.usage_at(age + seconds)[1] for each, age in zip(containers, ages, strict=True))

    points = [0.0, *sorted(changes)]
    for begin, end in zip(points, [*points[1:], points[-1] + HORIZON_SECONDS], strict=True):
        low = total(begin)
        high = total(end - 1e-6)
        if low > limit:
            return begin
        if high > limit:
            return begin + (end - 1e-6 - begin) * (limit - low) / (high - low)
    return None


class Dependencies:
    """The containers of one node that depend on Services. `exit` terminates one whose retries have run out."""

    def __init__(self, sim: Simulation, node: str, exit_: Callable[[Container, int], None]) -> None:
        self._sim = sim
        self._node = node
        self._exit = exit_
        self._tasks: dict[str, asyncio.Task[None]] = {}
        self.cluster: ClusterView | None = None

    def changed(self, container: Container, sandbox: Sandbox | None) -> None:
        """Starts or stops the connection attempts when a container with dependencies starts or exits."""
        if container.state is ContainerState.RUNNING and sandbox is not None and container.id not in self._tasks:
            container.lacks = container.behaviour.depends_on[0].service
            watch = self._watch(container, sandbox)
            # An empty context keeps the task alive when the kubelet that started the container crashes.
            task = self._sim.loop.create_task(watch, name=f"dependencies/{container.name}", context=Context())
            self._tasks[container.id] = task
        elif container.state is ContainerState.EXITED:
            self._forget(container.id)

    def drop_all(self) -> None:
        """Stops all connection attempts when the node is powered off."""
        for name in list(self._tasks):
            self._forget(name)

    def _forget(self, name: str) -> None:
        task = self._tasks.pop(name, None)
        if task is not None:
            task.cancel()

    async def _watch(self, container: Container, sandbox: Sandbox) -> None:
        while container.state is ContainerState.RUNNING:
            missing = await self._missing(container, sandbox)
            container.lacks = missing.service if missing is not None else ""
            if missing is not None and missing.otherwise == "exit":
                age_seconds = (self._sim.clock.now_ns() - container.started_ns) / NANOSECONDS_PER_SECOND
                if age_seconds >= missing.patience_seconds:
                    self._exit(container, missing.exit_code)
                    return
            await asyncio.sleep(PERIOD_SECONDS)

    async def _missing(self, container: Container, sandbox: Sandbox) -> Dependency | None:
        """The first unreachable dependency, if any."""
        for dependency in container.behaviour.depends_on:
            if not await self._reaches(sandbox, dependency.service):
                return dependency
        return None

    async def _reaches(self, sandbox: Sandbox, service: str) -> bool:
        """Whether a Service is reachable from the sandbox."""
        network = self._sim.network
        kernel = kernel_of(self._node)
        if network.handler(kernel) is None or not sandbox.ip:
            return True
        name, _, port = service.partition(":")
        if port and not port.isdecimal():
            return False
        try:
            async with asyncio.timeout(PATIENCE_SECONDS):
                question = Name(name, sandbox.ip, sandbox.namespace)
                found: Addresses = await network.request(containers_on(self._node), kernel, question)
                for address in found.addresses[:1]:
                    connection = Connection(sandbox.ip, address, int(port or self._default_port(found)))
                    reply: Reply = await network.request(containers_on(self._node), kernel, connection)
                    return reply.outcome in (ANSWERED, CONNECTED)
        except TimeoutError:
            pass
        return False

    def _default_port(self, found: Addresses) -> int:
        """The port for a name without one. The last record names the Service, also after an ExternalName."""
        name = found.records[-1].name if found.records else found.full_name
        key = "/".join(reversed(name.rpartition(".svc.")[0].split(".")[-2:]))
        service = self.cluster.service(key) if self.cluster is not None else None
        declared = (service["spec"].get("ports") or ()) if service is not None else ()
        ports: list[int] = [each["port"] for each in declared if each["protocol"] == "TCP"]
        return ports[0] if ports and DEFAULT_PORT not in ports else DEFAULT_PORT
