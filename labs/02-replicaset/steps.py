"""The steps of the generated cases. There are no kubelets, so a Pod changes only when a step changes it."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from typing import override

from kubesim.api.errors import InternalError
from kubesim.api.resources import NAMESPACES, PODS, REPLICA_SETS
from kubesim.api.stored import Object
from kubesim.api.wire import Request, Response, Transport
from kubesim.labs import Run, Step, Write

from .replica_sets import PROGRAM, active_pods, belongs_to, controller_of

SLOW_LIST_SECONDS = 3
OUTAGE_SECONDS = 10


class Change(Step):
    """A step of this lab."""

    async def apply(self, run: Run) -> None:
        """Performs the step, or does nothing if its object does not exist."""
        raise NotImplementedError


@dataclass(frozen=True)
class Start(Change):
    """Starts the student's program."""

    is_list_slow: bool = False

    def __str__(self) -> str:
        slow = f"; its first list of Pods takes {SLOW_LIST_SECONDS} s" if self.is_list_slow else ""
        return f"start your program{slow}"

    @override
    def simpler(self) -> list[Step]:
        return [Start()] if self.is_list_slow else []

    @override
    async def apply(self, run: Run) -> None:
        if self.is_list_slow:
            run.cluster.between[PROGRAM] = partial(SlowFirstList, run)
        await run.start()
        await run.wait(0.013)  # No later step falls between two requests of a program that polls.


class SlowFirstList:
    """A transport on which the first list of Pods is slow, as in a large cluster."""

    def __init__(self, run: Run, transport: Transport) -> None:
        self.watch = transport.watch
        self.connect = transport.connect
        self._run = run
        self._transport = transport
        self._is_first = True

    async def request(self, request: Request) -> Response:
        """Sends a request with any verb except watch."""
        if self._is_first and (request.verb, request.resource) == ("list", PODS):
            self._is_first = False
            await self._run.wait(SLOW_LIST_SECONDS)
        return await self._transport.request(request)


@dataclass(frozen=True)
class CreateReplicaSet(Change):
    """Creates a ReplicaSet. Its template has one more label than its selector, two containers and a volume."""

    key: str
    replicas: int
    selector: Mapping[str, str]
    existing: int = 0  # The Pods that an earlier controller has created for it.

    def __str__(self) -> str:
        existing = f"; it already owns {self.existing} Pods" if self.existing else ""
        return f"create ReplicaSet {self.key} (replicas {self.replicas}; selector {shown(self.selector)}{existing})"

    @override
    def simpler(self) -> Iterator[Step]:
        return (replace(self, replicas=replicas) for replicas in range(1, self.replicas))

    @override
    async def apply(self, run: Run) -> None:
        if run.get(REPLICA_SETS, self.key) is not None:
            return
        namespace, name = self.key.split("/")
        if run.get(NAMESPACES, namespace) is None:
            await run.cluster.kubectl.run(f"create namespace {namespace}")
            await run.wait(0.5)  # For its ServiceAccount.
        main = {"name": "main", "image": "nginx:1.26", "env": [{"name": "OWNER", "value": name}]}
        containers = [main, {"name": "logs", "image": "busybox"}]
        template = {
            "metadata": {"labels": {**self.selector, "track": "stable"}},
            "spec": {"containers": containers, "volumes": [{"name": "cache", "emptyDir": {}}]},
        }
        spec = {"replicas": self.replicas, "selector": {"matchLabels": dict(self.selector)}, "template": template}
        metadata = {"name": name, "namespace": namespace}
        manifest = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": metadata, "spec": spec}
        stored = (await run.cluster.client.create(REPLICA_SETS, manifest)).object
        owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": name, "uid": stored["metadata"]["uid"]}
        for _ in range(self.existing):
            await create_pod(run, self.key, template["metadata"]["labels"], owner)


@dataclass(frozen=True)
class CreateOtherPod(Change):
    """Creates a Pod that belongs to no ReplicaSet. With `job`, a Job of that name controls it."""

    labels: Mapping[str, str] = field(default_factory=dict)
    job: str = ""

    def __str__(self) -> str:
        owner = f"the Job {self.job} as its owner" if self.job else "no owner"
        return f"create a Pod in the namespace default with the labels {shown(self.labels)} and {owner}"

    @override
    async def apply(self, run: Run) -> None:
        owner = {"apiVersion": "batch/v1", "kind": "Job", "name": self.job, "uid": run.cluster.sim.chance.uid()}
        await create_pod(run, "default/other", self.labels, owner if self.job else None)


@dataclass(frozen=True)
class Scale(Change):
    """Scales a ReplicaSet to each of the numbers, a second apart."""

    key: str
    numbers: tuple[int, ...]

    def __str__(self) -> str:
        return f"scale ReplicaSet {self.key} to {', and a second later to '.join(map(str, self.numbers))}"

    @override
    def simpler(self) -> list[Step]:
        return [replace(self, numbers=rest) for rest in (self.numbers[:-1], self.numbers[1:]) if rest]

    @override
    async def apply(self, run: Run) -> None:
        for index, replicas in enumerate(self.numbers):
            if index:
                await run.wait(1)
                run.note(f"scale ReplicaSet {self.key} to {replicas}")
            await patch_replica_set(run, self.key, {"spec": {"replicas": replicas}})


@dataclass(frozen=True)
class SetImage(Change):
    """Changes the template of a ReplicaSet, which affects only new Pods."""

    key: str

    def __str__(self) -> str:
        return f"change the image in the template of ReplicaSet {self.key}"

    @override
    async def apply(self, run: Run) -> None:
        containers = [{"name": "main", "image": "nginx:1.27"}]
        await patch_replica_set(run, self.key, {"spec": {"template": {"spec": {"containers": containers}}}})


@dataclass(frozen=True)
class DeleteReplicaSet(Change):
    """Deletes a ReplicaSet. Its Pods remain until `CollectGarbage`."""

    key: str
    has_finalizer: bool = False

    def __str__(self) -> str:
        finalizer = ", which has a finalizer" if self.has_finalizer else ""
        return f"delete ReplicaSet {self.key}{finalizer}; its Pods remain"

    @override
    async def apply(self, run: Run) -> None:
        if run.get(REPLICA_SETS, self.key) is None:
            return
        if self.has_finalizer:
            await patch_replica_set(run, self.key, {"metadata": {"finalizers": ["example.com/backup"]}})
            await run.wait(0.5)
        namespace, name = self.key.split("/")
        await run.cluster.client.delete(REPLICA_SETS, name, namespace)


@dataclass(frozen=True)
class CollectGarbage(Change):
    """Deletes the Pods of deleted ReplicaSets."""

    def __str__(self) -> str:
        return "delete the Pods of the deleted ReplicaSets"

    @override
    async def apply(self, run: Run) -> None:
        living = [each for each in run.objects(REPLICA_SETS) if "deletionTimestamp" not in each["metadata"]]
        for pod in run.objects(PODS):
            owner = controller_of(pod)
            if owner and owner["kind"] == "ReplicaSet" and not any(belongs_to(pod, each) for each in living):
                metadata = pod["metadata"]
                await run.cluster.client.delete(PODS, metadata["name"], metadata["namespace"], grace_period_seconds=0)


@dataclass(frozen=True)
class Together(Change):
    """Two changes in quick succession. With late events, the events of the second one wait for those of the first."""

    first: Change
    second: Change

    def __str__(self) -> str:
        return f"{self.first}, and then {self.second}"

    @override
    def simpler(self) -> list[Step]:
        return [self.second, *(Together(self.first, each) for each in self.second.simpler())]

    @override
    async def apply(self, run: Run) -> None:
        await self.first.apply(run)
        await run.wait(0.25)
        await self.second.apply(run)


@dataclass(frozen=True)
class SetPodStatus(Change):
    """Reports the status of the first `count` active Pods of a ReplicaSet, as their kubelet would."""

    key: str
    phase: str = "Running"
    is_ready: bool = False
    count: int = 1

    def __str__(self) -> str:
        return f"set {self.count} of the Pods of ReplicaSet {self.key} to {self.phase} and Ready={self.is_ready}"

    @override
    async def apply(self, run: Run) -> None:
        # A readiness gate can keep a Pod from being Ready although its containers are.
        statuses = {"Initialized": "True", "Ready": str(self.is_ready), "ContainersReady": "True"}
        conditions = [{"type": name, "status": status} for name, status in statuses.items()]
        for pod in first_pods(run, self.key, self.count):
            pod = await bound(run, pod)
            await run.cluster.client.update_status(
                PODS, {**pod, "status": {"phase": self.phase, "conditions": conditions}}
            )


@dataclass(frozen=True)
class DeletePods(Change):
    """Deletes the first `count` active Pods of a ReplicaSet. After a graceful deletion, they stay Terminating."""

    key: str
    count: int = 1
    is_graceful: bool = False

    def __str__(self) -> str:
        outcome = "Terminating from now on" if self.is_graceful else "gone at once"
        return f"delete {self.count} of the Pods of ReplicaSet {self.key} ({outcome})"

    @override
    def simpler(self) -> Iterator[Step]:
        return (replace(self, count=count) for count in range(1, self.count))

    @override
    async def apply(self, run: Run) -> None:
        for pod in first_pods(run, self.key, self.count):
            metadata = (await bound(run, pod))["metadata"]
            seconds = 300 if self.is_graceful else 0
            await run.cluster.client.delete(PODS, metadata["name"], metadata["namespace"], grace_period_seconds=seconds)


@dataclass(frozen=True)
class DelayEvents(Change):
    """Makes the controller's cache of Pods stale."""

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
        return f"while watch events are lost: {', then '.join(map(str, self.changes))}; then 410 Gone"

    @override
    def simpler(self) -> list[Step]:
        return [Missed((change,)) for change in self.changes if len(self.changes) > 1]

    @override
    async def apply(self, run: Run) -> None:
        with run.connection.missed_events():
            for change in self.changes:
                await change.apply(run)
            await run.wait(1)


@dataclass(frozen=True)
class Refuse(Change):
    """Makes the writes with one verb fail for some time, after the first `successes`."""

    verb: str
    successes: int = 0

    def __str__(self) -> str:
        what = "status update" if self.verb == "status" else f"{self.verb} of a Pod"
        return f"after {self.successes} more, fail every {what} with status 500 for {OUTAGE_SECONDS} s"

    @override
    def simpler(self) -> list[Step]:
        return [Refuse(self.verb)] if self.successes else []

    @override
    async def apply(self, run: Run) -> None:
        attempts: list[float] = []

        async def refuse(write: Write) -> None:
            if self.verb != (write.subresource or write.verb) or write.resource not in (PODS, REPLICA_SETS):
                return
            attempts.append(run.now)
            failed = attempts[self.successes :]
            if len(failed) == 1:
                run.note_fault(f"fail writes with status 500 for {OUTAGE_SECONDS} s")
            if failed and run.now < failed[0] + OUTAGE_SECONDS:
                raise InternalError("etcdserver: request timed out")

        run.connection.before_write.append(refuse)


def shown(labels: Mapping[str, str]) -> str:
    """Labels as in a selector."""
    return ",".join(f"{key}={value}" for key, value in labels.items())


async def patch_replica_set(run: Run, key: str, patch: Object) -> None:
    """Patches a ReplicaSet if it exists."""
    if run.get(REPLICA_SETS, key) is not None:
        namespace, name = key.split("/")
        await run.cluster.client.merge_patch(REPLICA_SETS, name, patch, namespace)


async def create_pod(run: Run, key: str, labels: Mapping[str, str], owner: Object | None) -> None:
    """Creates a Pod whose name begins with the name in `key`."""
    namespace, name = key.split("/")
    owners = [] if owner is None else [{**owner, "controller": True}]
    metadata = {"generateName": f"{name}-", "namespace": namespace, "labels": dict(labels), "ownerReferences": owners}
    spec = {"containers": [{"name": "main", "image": "nginx:1.26"}]}
    await run.cluster.client.create(PODS, {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})


def first_pods(run: Run, key: str, count: int) -> list[Object]:
    """The first active Pods of a ReplicaSet, by name."""
    namespace = key.partition("/")[0]
    pods = [run.get(PODS, f"{namespace}/{name}") for name in sorted(active_pods(run, key))[:count]]
    return [pod for pod in pods if pod is not None]


async def bound(run: Run, pod: Object) -> Object:
    """Binds a Pod if it has no node, because only a bound Pod can run or be Terminating."""
    metadata = pod["metadata"]
    if not pod["spec"].get("nodeName"):
        await run.cluster.client.bind(metadata["namespace"], metadata["name"], metadata["uid"], "node-1")
    return (await run.cluster.client.get(PODS, metadata["name"], metadata["namespace"])).object
