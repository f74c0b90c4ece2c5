"""The steps of a generated case. Each one skips what no longer applies, so that a case can be shrunk."""

import shlex
from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import NamedTuple

from kubesim.api.resources import PODS
from kubesim.api.stored import Object
from kubesim.labs import Run, Step

from . import node, pods
from .instances import container_names, instances_of, is_finished, is_running, label_of, pod_with_uid

START, STATUS, RESTART_POLICY, BACK_OFF, TERMINATION, HEARTBEATS, ADOPTION = range(1, 8)  # The stages.
OWN_NODE = "on your node"
OTHER_NODE = "on another node"
NO_NODE = "without a node"
ORPHAN_SECONDS = 5  # For each container of an orphan.


class Container(NamedTuple):
    """An entry of spec.containers."""

    name: str
    image: str
    command: tuple[str, ...] = ()
    args: tuple[str, ...] = ()

    def __str__(self) -> str:
        parts = [f"{field} `{shlex.join(words)}`" for field, words in self.words().items()]
        return f"{self.name} ({', '.join([self.image, *parts])})"

    def words(self) -> dict[str, list[str]]:
        """The command and the args, if it has them."""
        return {field: list(words) for field, words in (("command", self.command), ("args", self.args)) if words}


class Case:
    """What the steps so far have done, and what the kubelet has to do about it. `stage` is a number."""

    def __init__(self, run: Run, stage: int) -> None:
        self.run = run
        self.stage = stage
        self.deleted: list[Object] = []  # The Pods that the kubelet may not have removed yet.
        self.is_image_missing = True
        self.start_seconds = node.DEADLINE_SECONDS

    def pod(self, label: str) -> Object | None:
        """The Pod NAME or NAMESPACE/NAME, if it exists."""
        return next((each for each in self.run.objects(PODS) if label_of(each) == label), None)

    def is_active(self, pod: Object) -> bool:
        """Whether a Pod is on the student's node, and not deleted."""
        return pod["spec"].get("nodeName") == node.own_node(self.run) and "deletionTimestamp" not in pod["metadata"]

    def lacks_image(self, pod: Object) -> bool:
        """Whether one of its images cannot be pulled."""
        return self.is_image_missing and any(each["image"] == pods.MISSING_IMAGE for each in pod["spec"]["containers"])

    async def settle(self) -> None:
        """Waits until the kubelet has handled every change. Nothing is expected while it is down."""
        if not node.is_kubelet_up(self.run):
            return
        await self._expect_removals()
        for pod in filter(self.is_active, self.run.objects(PODS)):
            if self.lacks_image(pod):
                await pods.expect_pull_error(self.run, pod)
                continue
            await pods.expect_started(self.run, pod, seconds=self.start_seconds)
            for name in container_names(pod):
                if not is_finished(pod, instances_of(self.run, pod, name)):
                    await pods.expect_restarted(self.run, pod, name)
            if self.stage >= STATUS:
                await pods.expect_status(self.run, pod)
        self.start_seconds = node.DEADLINE_SECONDS
        if self.stage >= HEARTBEATS:
            await node.expect_node_ready(self.run)

    async def _expect_removals(self) -> None:
        """The deadline allows a kubelet to stop all containers one after another."""
        stored = [pod_with_uid(self.run, pod["metadata"]["uid"]) for pod in self.deleted]
        seconds = node.DEADLINE_SECONDS
        for pod, terminating in zip(self.deleted, stored, strict=True):
            timeout = ORPHAN_SECONDS if terminating is None else terminating["metadata"]["deletionGracePeriodSeconds"]
            seconds += timeout * len(container_names(pod))
        for pod, terminating in zip(self.deleted, stored, strict=True):
            rule = "orphaned-pod" if terminating is None else "not-terminated"
            await pods.expect_removed(self.run, pod, rule, seconds=seconds)
        self.deleted.clear()


class KubeletStep(Step):
    """A step of this lab."""

    async def apply(self, case: Case) -> None:
        """Changes the cluster."""
        raise NotImplementedError


@dataclass(frozen=True)
class CreatePod(KubeletStep):
    """`place` is OWN_NODE, OTHER_NODE or NO_NODE."""

    label: str
    containers: tuple[Container, ...]
    policy: str = "Always"
    place: str = OWN_NODE

    def __str__(self) -> str:
        policy = "" if self.policy == "Always" else f" restartPolicy {self.policy} and"
        return f"create Pod {self.label} {self.place} with{policy} {', '.join(map(str, self.containers))}"

    def simpler(self) -> Iterator[Step]:
        """With one container less, or the default policy."""
        for dropped in self.containers if len(self.containers) > 1 else ():
            yield replace(self, containers=tuple(each for each in self.containers if each != dropped))
        if self.policy != "Always":
            yield replace(self, policy="Always")

    async def apply(self, case: Case) -> None:
        """Only `Delete` reuses a name while the kubelet may still know the old Pod."""
        if case.pod(self.label) is not None or self.label in map(label_of, case.deleted):
            return
        spec = {} if self.policy == "Always" else {"restartPolicy": self.policy}
        if self.place != OWN_NODE:
            spec["nodeName"] = node.other_node(case.run) if self.place == OTHER_NODE else ""
        containers = [{"name": each.name, "image": each.image, **each.words()} for each in self.containers]
        await pods.create_pod(case.run, self.label, *containers, **spec)


@dataclass(frozen=True)
class Bind(KubeletStep):
    """A scheduler binds a Pod."""

    label: str

    def __str__(self) -> str:
        return f"bind Pod {self.label} to your node"

    async def apply(self, case: Case) -> None:
        """Only for a Pod without a node."""
        if (pod := case.pod(self.label)) is not None and not pod["spec"].get("nodeName"):
            await pods.bind_pod(case.run, pod)


@dataclass(frozen=True)
class PushImage(KubeletStep):
    """The missing image appears."""

    def __str__(self) -> str:
        return f"push the image {pods.MISSING_IMAGE}, which did not exist"

    async def apply(self, case: Case) -> None:
        """Waits for the next pull, which may be minutes away."""
        await case.settle()
        pods.publish_image(case.run)
        case.is_image_missing = False
        case.start_seconds += pods.PULL_RETRY_SECONDS
        await case.settle()


@dataclass(frozen=True)
class Exit(KubeletStep):
    """The process of a container exits."""

    label: str
    container: str
    code: int

    def __str__(self) -> str:
        return f"container {self.container} of Pod {self.label} exits with code {self.code}"

    async def apply(self, case: Case) -> None:
        """Waits until the container runs, unless the kubelet is down."""
        run = case.run
        pod = case.pod(self.label)
        if pod is None or not case.is_active(pod) or case.lacks_image(pod):
            return
        if self.container not in container_names(pod) or is_finished(pod, instances_of(run, pod, self.container)):
            return
        if node.is_kubelet_up(run):
            await pods.expect_started(run, pod)
            await pods.expect_restarted(run, pod, self.container)
        if not is_running(instances := instances_of(run, pod, self.container)):
            return
        pods.exit_container(run, pod, self.container, self.code)
        if case.stage >= BACK_OFF and node.is_kubelet_up(run) and not is_finished(pod, instances):
            await pods.expect_crash_loop(run, pod, self.container)


@dataclass(frozen=True)
class Delete(KubeletStep):
    """A user deletes a Pod. `flags` are those of kubectl."""

    label: str
    flags: str = ""
    creates_again: bool = False

    def __str__(self) -> str:
        again = ", and create it again" if self.creates_again else ""
        return f"delete Pod {self.label} {self.flags}".rstrip() + again

    def simpler(self) -> Iterator[Step]:
        """Without the new Pod."""
        if self.creates_again:
            yield replace(self, creates_again=False)

    async def apply(self, case: Case) -> None:
        """Nothing else is due while a container stops, because `stop_container` may block the kubelet."""
        await case.settle()
        pod = case.pod(self.label)
        if pod is None or "deletionTimestamp" in pod["metadata"]:
            return
        # A late write of the old status reaches the new Pod. It must not be one that cannot be corrected.
        if self.creates_again and all(is_running(instances_of(case.run, pod, name)) for name in container_names(pod)):
            await pods.replace_pod(case.run, pod)
        else:
            await pods.delete_pod(case.run, pod, self.flags)
        if case.is_active(pod):
            case.deleted.append(pod)
        await case.settle()


@dataclass(frozen=True)
class MarkNode(KubeletStep):
    """Another client changes the Node's Ready condition."""

    status: str

    def __str__(self) -> str:
        return f"mark your node Ready={self.status}"

    async def apply(self, case: Case) -> None:
        """The next `settle` expects the correction."""
        await node.mark_not_ready(case.run, self.status)


@dataclass(frozen=True)
class Start(KubeletStep):
    """The kubelet starts. A case without this step starts it at the end."""

    def __str__(self) -> str:
        return "start your kubelet"

    async def apply(self, case: Case) -> None:
        """Waits until it has handled what happened before."""
        if not node.is_kubelet_up(case.run):
            await node.start_kubelet(case.run)
        await case.settle()


@dataclass(frozen=True)
class Kill(KubeletStep):
    """The kubelet is down until the next `Start`."""

    def __str__(self) -> str:
        return "kill your kubelet"

    async def apply(self, case: Case) -> None:
        """Kills it while it is idle."""
        if node.is_kubelet_up(case.run):
            await case.settle()
            node.kill_kubelet(case.run)


@dataclass(frozen=True)
class Settle(KubeletStep):
    """Separates changes that would otherwise happen at the same time."""

    def __str__(self) -> str:
        return "wait until your kubelet has handled that"

    async def apply(self, case: Case) -> None:
        """Checks every Pod."""
        await case.settle()
