"""The steps of the generated cases. Their Nodes have no kubelets, so a Pod changes only when a step changes it."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import NamedTuple, override

from kubesim.api.errors import ApiError, InternalError, ServiceUnavailableError
from kubesim.api.resources import NAMESPACES, NODES, PODS
from kubesim.api.stored import Object
from kubesim.labs import Run, Step, Write

from .pods import HOSTNAME, REQUIRED, scheduler_name
from .rules import describe_labels, feasible_nodes, name_of

SETTLE_SECONDS = 6  # After a change, so that a cache that is a few seconds old never justifies a wrong Binding.
RELIST_SECONDS = 15
IMAGE = "registry.k8s.io/pause:3.10"  # It opens no port, so a Pod can have several such containers.


class Taint(NamedTuple):
    """A taint, or the same fields of a toleration."""

    key: str = ""
    value: str = ""
    effect: str = ""
    operator: str = ""

    def __str__(self) -> str:
        return "{" + ", ".join(f"{name}: {value}" for name, value in self.manifest().items()) + "}"

    def manifest(self) -> Object:
        """The fields that are set."""
        return {name: value for name, value in self._asdict().items() if value}


class Requests(NamedTuple):
    """The requests of one container."""

    cpu: str = ""
    memory: str = ""

    def __str__(self) -> str:
        return " ".join(f"{name} {amount}" for name, amount in self._asdict().items() if amount) or "nothing"

    def container(self, name: str) -> Object:
        """A container with these requests. Its limits are higher, and do not matter to a scheduler."""
        requests = {resource: amount for resource, amount in self._asdict().items() if amount}
        limits = {resource: {"cpu": "64", "memory": "256Gi"}[resource] for resource in requests}
        return {"name": name, "image": IMAGE, "resources": {"requests": requests, "limits": limits}}


class Expression(NamedTuple):
    """An expression of a node affinity term."""

    key: str
    operator: str
    values: tuple[str, ...]

    def __str__(self) -> str:
        return f"{self.key} {self.operator} [{', '.join(self.values)}]"


class PodTerm(NamedTuple):
    """A term of a Pod affinity or anti-affinity."""

    labels: Mapping[str, str]
    topology_key: str

    def __str__(self) -> str:
        return f"{describe_labels(self.labels)} by {self.topology_key}"

    def manifest(self) -> Object:
        """The term in a Pod's spec."""
        return {"labelSelector": {"matchLabels": dict(self.labels)}, "topologyKey": self.topology_key}


class Change(Step):
    """A step of this lab."""

    async def apply(self, run: Run) -> None:
        """Performs the step, or does nothing if its object does not exist."""
        raise NotImplementedError


@dataclass(frozen=True)
class Start(Change):
    """Starts the student's program, which may assume that there is a node."""

    def __str__(self) -> str:
        return "start your program"

    @override
    async def apply(self, run: Run) -> None:
        if run.objects(NODES):
            await run.start()
            await run.wait(0.013)  # No later step falls between two requests of a program that polls.


@dataclass(frozen=True)
class Wait(Change):
    """Separates Pods that would otherwise be created at the same time."""

    def __str__(self) -> str:
        return "wait for the Bindings"

    @override
    async def apply(self, run: Run) -> None:
        pass


@dataclass(frozen=True)
class AddNode(Change):
    """Creates a Node that is Ready. `cpu` and `memory` are allocatable, and its capacity is higher."""

    name: str
    cpu: str = "4"
    memory: str = "8Gi"
    labels: Mapping[str, str] = field(default_factory=dict)
    taints: tuple[Taint, ...] = ()

    def __str__(self) -> str:
        details = [f"allocatable cpu {self.cpu} memory {self.memory}"]
        details += [f"labels {describe_labels(self.labels)}"] if self.labels else []
        details += [f"taint {taint}" for taint in self.taints]
        return f"add Node {self.name} ({'; '.join(details)})"

    @override
    def simpler(self) -> Iterator[Step]:
        return (replace(self, taints=taints) for taints in without_one(self.taints))

    @override
    async def apply(self, run: Run) -> None:
        status = {
            "capacity": {"cpu": "64", "memory": "256Gi", "pods": "110"},
            "allocatable": {"cpu": self.cpu, "memory": self.memory, "pods": "110"},
            "conditions": [{"type": "Ready", "status": "True"}],
        }
        metadata = {"name": self.name, "labels": {HOSTNAME: self.name, **self.labels}}
        spec = {"taints": [taint.manifest() for taint in self.taints]}
        node = {"apiVersion": "v1", "kind": "Node", "metadata": metadata, "spec": spec, "status": status}
        await run.cluster.client.create(NODES, node)
        await run.cluster.client.merge_patch(NODES, self.name, {"spec": spec})  # Removes the taint `not-ready`.


@dataclass(frozen=True)
class ChangeNode(Change):
    """Runs a kubectl command, such as `cordon {}`, for a node."""

    name: str
    command: str

    def __str__(self) -> str:
        return f"kubectl {self.command.format(self.name)}"

    @override
    async def apply(self, run: Run) -> None:
        if run.get(NODES, self.name) is not None:
            await run.cluster.kubectl.run(self.command.format(self.name))


@dataclass(frozen=True)
class DeleteNode(Change):
    """Deletes a Node, unless it has Pods or is the last one."""

    name: str

    def __str__(self) -> str:
        return f"delete Node {self.name}"

    @override
    async def apply(self, run: Run) -> None:
        is_used = any(pod["spec"].get("nodeName") == self.name for pod in run.objects(PODS))
        if run.get(NODES, self.name) is not None and len(run.objects(NODES)) > 1 and not is_used:
            await run.cluster.client.delete(NODES, self.name)


@dataclass(frozen=True)
class CreatePod(Change):
    """Creates a Pod. With a `node`, it is already bound and Running, and is only created if it fits there.

    `scheduler` is the pattern of its schedulerName, in which `{}` is the name of the student's scheduler.
    """

    key: str
    requests: tuple[Requests, ...] = (Requests(),)
    selector: Mapping[str, str] = field(default_factory=dict)
    tolerations: tuple[Taint, ...] = ()
    node_terms: tuple[tuple[Expression, ...], ...] = ()
    affinity: tuple[PodTerm, ...] = ()
    anti_affinity: tuple[PodTerm, ...] = ()
    labels: Mapping[str, str] = field(default_factory=dict)
    scheduler: str = "{}"
    node: str = ""

    def __str__(self) -> str:
        details = {
            "nodeName": self.node,
            "schedulerName": "" if self.scheduler == "{}" else self.scheduler.format("YOURS"),
            "labels": describe_labels(self.labels),
            "requests": "" if self.requests == (Requests(),) else " + ".join(map(str, self.requests)),
            "nodeSelector": describe_labels(self.selector),
            "tolerations": ", ".join(map(str, self.tolerations)),
            "nodeAffinity": " or ".join(f"({' and '.join(map(str, term))})" for term in self.node_terms),
            "podAffinity": " and ".join(map(str, self.affinity)),
            "podAntiAffinity": " and ".join(map(str, self.anti_affinity)),
        }
        shown = "; ".join(f"{name} {text}" for name, text in details.items() if text)
        return f"create Pod {self.key} ({shown})".removesuffix(" ()")

    @override
    def simpler(self) -> Iterator[Step]:
        yield from (replace(self, requests=requests) for requests in without_one(self.requests) if requests)
        for name in ("tolerations", "node_terms", "affinity", "anti_affinity"):
            yield from (replace(self, **{name: rest}) for rest in without_one(getattr(self, name)))
        yield from (replace(self, selector=dict(rest)) for rest in without_one(tuple(self.selector.items())))

    @override
    async def apply(self, run: Run) -> None:
        pod = self._manifest(run)
        namespace = pod["metadata"]["namespace"]
        if run.get(PODS, self.key) is not None or (self.node and self.node not in feasible_nodes(run, pod)):
            return
        if run.get(NAMESPACES, namespace) is None:
            await run.cluster.kubectl.run(f"create namespace {namespace}")
            await run.wait(0.5)  # For its ServiceAccount.
        await run.cluster.client.create(PODS, pod)
        if self.node:
            await SetPhase(self.key, "Running").apply(run)

    def _manifest(self, run: Run) -> Object:
        terms = [
            {"matchExpressions": [{**each._asdict(), "values": list(each.values)} for each in term]}
            for term in self.node_terms
        ]
        required = {
            "nodeAffinity": terms and {"nodeSelectorTerms": terms},
            "podAffinity": [term.manifest() for term in self.affinity],
            "podAntiAffinity": [term.manifest() for term in self.anti_affinity],
        }
        spec = {
            "schedulerName": self.scheduler.format(scheduler_name(run)),
            "nodeName": self.node,
            "containers": [each.container(f"container-{number}") for number, each in enumerate(self.requests, 1)],
            "nodeSelector": dict(self.selector),
            "tolerations": [toleration.manifest() for toleration in self.tolerations],
            "affinity": {kind: {REQUIRED: value} for kind, value in required.items() if value},
        }
        namespace, name = self.key.split("/")
        metadata = {"name": name, "namespace": namespace, "labels": {"app": "lab", **self.labels}}
        spec = {name: value for name, value in spec.items() if value}
        return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


@dataclass(frozen=True)
class SetPhase(Change):
    """Reports the phase of a bound Pod, as its kubelet would."""

    key: str
    phase: str

    def __str__(self) -> str:
        return f"set the phase of Pod {self.key} to {self.phase}"

    @override
    async def apply(self, run: Run) -> None:
        if (pod := run.get(PODS, self.key)) is not None and pod["spec"].get("nodeName"):
            await run.cluster.client.update_status(PODS, {**pod, "status": {**pod["status"], "phase": self.phase}})


@dataclass(frozen=True)
class DeletePod(Change):
    """Deletes a Pod. After a graceful deletion, a bound Pod stays Terminating."""

    key: str
    is_graceful: bool = False

    def __str__(self) -> str:
        return f"delete Pod {self.key} ({'it stays Terminating' if self.is_graceful else 'it is gone at once'})"

    @override
    async def apply(self, run: Run) -> None:
        if run.get(PODS, self.key) is not None:
            namespace, name = self.key.split("/")
            await run.cluster.client.delete(PODS, name, namespace, grace_period_seconds=300 if self.is_graceful else 0)


@dataclass(frozen=True)
class DelayEvents(Change):
    """Makes the scheduler's cache of Pods stale."""

    def __str__(self) -> str:
        return "delay the watch events of Pods"

    @override
    async def apply(self, run: Run) -> None:
        run.connection.late_events(PODS, 2)


@dataclass(frozen=True)
class Missed(Change):
    """Changes whose watch events are lost."""

    changes: tuple[Change, ...]

    def __str__(self) -> str:
        return f"while watch events are lost: {', then '.join(map(str, self.changes)) or 'nothing'}; then 410 Gone"

    @override
    def simpler(self) -> Iterator[Step]:
        return map(Missed, without_one(self.changes))

    @override
    async def apply(self, run: Run) -> None:
        with run.connection.missed_events():
            for change in self.changes:
                await change.apply(run)
            await run.wait(1)
        await run.wait(RELIST_SECONDS)


@dataclass(frozen=True)
class FailBinding(Change):
    """Makes the first Binding of a Pod fail. An error of 500 or above lasts for `seconds`."""

    key: str
    status: int
    seconds: int = 0

    def __str__(self) -> str:
        causes = {404: "a user deletes the Pod first", 409: "another scheduler binds the Pod first"}
        cause = causes.get(self.status, f"for {self.seconds} s")
        return f"let the Binding of Pod {self.key} fail with {self.status} ({cause})"

    @override
    async def apply(self, run: Run) -> None:
        attempts: list[float] = []

        async def interfere(write: Write) -> None:
            if write.subresource != "binding" or f"{write.namespace}/{write.name}" != self.key or not write.before:
                return
            attempts.append(run.now)
            if len(attempts) == 1:
                run.note_fault(f"fail the Binding of {write.name} with {self.status}")
                await self._act_first(run, write.before, write.body["target"]["name"])
            if self.status >= 500 and run.now <= attempts[0] + self.seconds:
                raise self._error()

        run.connection.before_write.append(interfere)

    async def _act_first(self, run: Run, pod: Object, selected: str) -> None:
        if self.status == 404:
            await DeletePod(self.key).apply(run)
        elif self.status == 409:
            node = next((each for each in feasible_nodes(run, pod) if each != selected), selected)
            await run.cluster.client.bind(pod["metadata"]["namespace"], name_of(pod), pod["metadata"]["uid"], node)

    def _error(self) -> ApiError:
        if self.status == 500:
            return InternalError("etcdserver: leader changed")
        return ServiceUnavailableError("the server is currently unable to handle the request")


def without_one[Item](items: tuple[Item, ...]) -> Iterator[tuple[Item, ...]]:
    """The tuples that lack one of the items."""
    return (items[:index] + items[index + 1 :] for index in range(len(items)))
