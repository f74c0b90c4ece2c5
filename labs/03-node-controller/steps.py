"""The steps of the generated cases."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import override

from kubesim.api.errors import InternalError
from kubesim.api.resources import NAMESPACES, NODES, PODS
from kubesim.labs import Run, Step, Write

from .kubelets import Kubelet, kubelets_of, report_ready
from .nodes import SKEWS, get_node
from .rules import CONCURRENT_TAINT

CONFLICT_AT = "conflict at"  # The key in `run.state` for the time of the last injected conflict.
OUTAGE_SECONDS = 10
FAULT_GRACE_SECONDS = 60
LAG_SECONDS = 12  # Between the two kinds of heartbeat of a kubelet that comes back.


class Change(Step):
    """A step of this lab."""

    async def apply(self, run: Run) -> None:
        """Performs the step, or does nothing if its node does not exist."""


@dataclass(frozen=True)
class Start(Change):
    """Starts the student's program."""

    def __str__(self) -> str:
        return "start your program"

    @override
    async def apply(self, run: Run) -> None:
        await run.start()
        await run.wait(0.013)  # No later step falls between two requests of a program that polls.


@dataclass(frozen=True)
class Wait(Change):
    """Lets time pass."""

    seconds: int

    def __str__(self) -> str:
        return f"wait {self.seconds} s"


@dataclass(frozen=True)
class Settle(Change):
    """Waits until the controller has nothing left to do."""

    def __str__(self) -> str:
        return "wait until your program has reacted"


@dataclass(frozen=True)
class AddNode(Change):
    """Creates a Node. If `ready` is "" or "Unknown", its kubelet is not running, and it has no Lease."""

    name: str
    ready: str = "True"
    taints: tuple[str, ...] = ()  # An administrator's, as in `kubectl taint`.
    skew_seconds: int = 0

    def __str__(self) -> str:
        details = [f"Ready={self.ready}" if self.ready else "no conditions"]
        details += [] if self.ready in ("True", "False") else ["no Lease"]
        details += [f"taint {taint}" for taint in self.taints]
        if self.skew_seconds:
            details.append(f"its clock is {abs(self.skew_seconds)} s {'ahead' if self.skew_seconds > 0 else 'behind'}")
        return f"add Node {self.name} ({'; '.join(details)})"

    @override
    def simpler(self) -> Iterator[Step]:
        yield from (replace(self, taints=tuple(each for each in self.taints if each != taint)) for taint in self.taints)
        if self.skew_seconds:
            yield replace(self, skew_seconds=0)

    @override
    async def apply(self, run: Run) -> None:
        run.state.setdefault(SKEWS, {})[self.name] = self.skew_seconds
        kubelet = kubelets_of(run)[self.name] = Kubelet(self.name, self.ready)
        spec = {"taints": [parse_taint(taint) for taint in self.taints]}
        status = kubelet.status(run) if self.ready else {}
        node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": self.name}, "spec": spec, "status": status}
        await run.cluster.client.create(NODES, node)
        if self.ready in ("True", "False"):
            kubelet.renews_at = run.now
            await kubelet.tick(run)


@dataclass(frozen=True)
class Fail(Change):
    """Stops the heartbeats of a node."""

    name: str

    def __str__(self) -> str:
        return f"power off {self.name}"

    @override
    async def apply(self, run: Run) -> None:
        if kubelet := kubelets_of(run).get(self.name):
            kubelet.stop()


@dataclass(frozen=True)
class Recover(Change):
    """Makes the kubelet of a node send heartbeats and report Ready=True. `late` is "Lease" or "status"."""

    name: str
    late: str = ""

    def __str__(self) -> str:
        late = f"; it updates its {self.late} {LAG_SECONDS} s later" if self.late else ""
        return f"let the kubelet of {self.name} run and report Ready=True{late}"

    @override
    def simpler(self) -> list[Step]:
        return [Recover(self.name)] if self.late else []

    @override
    async def apply(self, run: Run) -> None:
        if kubelet := kubelets_of(run).get(self.name):
            kubelet.ready = "True"
            kubelet.renews_at = run.now + LAG_SECONDS * (self.late == "Lease")
            kubelet.reports_at = run.now + LAG_SECONDS * (self.late == "status")
            await kubelet.tick(run)


@dataclass(frozen=True)
class AddPod(Change):
    """Creates a Pod on a running node. One that is not ready is Pending, and has no conditions."""

    key: str
    node: str
    is_ready: bool = True

    def __str__(self) -> str:
        return f"create Pod {self.key} on {self.node} ({'Ready=True' if self.is_ready else 'no conditions'})"

    @override
    async def apply(self, run: Run) -> None:
        if (kubelet := kubelets_of(run).get(self.node)) is None or not kubelet.is_running:
            return
        namespace, name = self.key.split("/")
        if run.get(NAMESPACES, namespace) is None:
            await run.cluster.kubectl.run(f"create namespace {namespace}")
            await run.wait(0.5)  # For its ServiceAccount.
        spec = {"nodeName": self.node, "containers": [{"name": "main", "image": "nginx"}]}
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "namespace": namespace}, "spec": spec}
        stored = await run.cluster.client.create(PODS, pod)
        if self.is_ready:
            await report_ready(run, stored.object)


@dataclass(frozen=True)
class Interfere(Change):
    """Adds a taint just before each of the controller's next writes to a Node, or to its status."""

    name: str
    times: int = 1
    subresource: str = ""

    def __str__(self) -> str:
        writes = "your next write" if self.times == 1 else f"each of your next {self.times} writes"
        target = f"the status of {self.name}" if self.subresource else self.name
        return f"let an administrator add a taint just before {writes} to {target}"

    @override
    def simpler(self) -> list[Step]:
        return [replace(self, times=1)] if self.times > 1 else []

    @override
    async def apply(self, run: Run) -> None:
        left = [None] * self.times

        async def taint_first(write: Write) -> None:
            if (write.resource, write.name, write.subresource) != (NODES, self.name, self.subresource) or not left:
                return
            left.pop()
            taints = get_node(run, self.name)["spec"].get("taints", [])
            number = 1 + sum(each["key"].startswith("maintenance") for each in taints)
            added = {"key": f"maintenance-{number}", "effect": "NoSchedule"}
            run.state[CONCURRENT_TAINT] = f"{added['key']}:NoSchedule"
            run.state[CONFLICT_AT] = run.now
            run.note_fault(f"an administrator adds the taint {added['key']} to {self.name} just before your write")
            await run.cluster.client.merge_patch(NODES, self.name, {"spec": {"taints": [added, *taints]}})

        run.connection.before_write.append(taint_first)


@dataclass(frozen=True)
class Refuse(Change):
    """Makes the writes to a `target` such as `pods/status` fail for some time, after the first `successes`."""

    target: str
    successes: int = 0

    def __str__(self) -> str:
        return f"after {self.successes} more, fail the writes to {self.target} with status 500 for {OUTAGE_SECONDS} s"

    @override
    async def apply(self, run: Run) -> None:
        attempts: list[float] = []

        async def refuse(write: Write) -> None:
            if f"{write.resource.plural}/{write.subresource}".removesuffix("/") != self.target:
                return
            attempts.append(run.now)
            failed = attempts[self.successes :]
            if len(failed) == 1:
                run.note_fault(f"fail writes to {self.target} with status 500 for {OUTAGE_SECONDS} s")
                run.grace_seconds = FAULT_GRACE_SECONDS
            if failed and run.now < failed[0] + OUTAGE_SECONDS:
                raise InternalError("etcdserver: request timed out")

        run.connection.before_write.append(refuse)


def parse_taint(text: str) -> dict[str, str]:
    """Converts `key=value:Effect`."""
    pair, effect = text.split(":")
    key, value = pair.split("=")
    return {"key": key, "value": value, "effect": effect}
