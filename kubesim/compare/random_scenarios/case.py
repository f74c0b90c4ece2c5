"""A test case: a few workloads and a list of kubectl commands, and the smaller cases that it can be shrunk to.

The Pods run the pause image, which starts and stops quickly on every node. A broken revision has a readiness gate that
nothing sets, so it stays unready with any kubelet. Only the Pods of a Job that exit by themselves run a shell.
"""

from collections.abc import Iterator
from typing import NamedTuple

import msgspec
from msgspec.structs import replace

from kubesim.api.stored import Object

IMAGE = "registry.k8s.io/pause:3.10"
SHELL_IMAGE = "busybox:1.36"
QUOTA = "pods"
HOSTNAME = "kubernetes.io/hostname"
TAINT = "kubesim.dev/random"
APP = "app"
VERSION = "version"  # A label of the Pod template that identifies the revision in both clusters.
FIRST_VERSION = "v1"
BROKEN_VERSION = "broken"
BROKEN_GATES = [{"conditionType": "kubesim.dev/never-ready"}]

DEPLOYMENT = "Deployment"
STATEFUL_SET = "StatefulSet"
DAEMON_SET = "DaemonSet"
REPLICA_SET = "ReplicaSet"
JOB = "Job"
RESOURCE_QUOTA = "ResourceQuota"
NAMES = {DEPLOYMENT: "web", STATEFUL_SET: "db", DAEMON_SET: "agent", REPLICA_SET: "cache", JOB: "work"}


class Nodes(NamedTuple):
    """The nodes that a case may use."""

    usable: tuple[str, ...]  # Pods may be pinned to these.
    disruptable: tuple[str, ...] = ()  # These may be cordoned, drained and given a NoSchedule taint.
    empty: tuple[str, ...] = ()  # These may get a NoExecute taint, which also evicts the Pods of other namespaces.


class Workload(msgspec.Struct, frozen=True):
    """A workload and the objects that belong to it. The entries of the three mappings are independent options."""

    kind: str
    replicas: int = 1  # The parallelism of a Job. A DaemonSet ignores it.
    spec: Object = {}
    pod_spec: Object = {}
    companions: dict[str, Object] = {}  # The specs of its Service and its PodDisruptionBudget, by kind.

    @property
    def name(self) -> str:
        """The name of the workload and its companions, which is also the `app` label of its Pods."""
        return NAMES[self.kind]

    @property
    def reference(self) -> str:
        """`deployment/web`."""
        return f"{self.kind.lower()}/{self.name}"

    @property
    def file(self) -> str:
        """The path of its manifests in the scenario's directory."""
        return f"manifests/{self.name}.yaml"


class Command(msgspec.Struct, frozen=True):
    """A kubectl command, and the kind of the object that it needs, if any."""

    line: str
    kind: str = ""


class Case(msgspec.Struct, frozen=True):
    """The first steps create the quota, if any, and apply all workloads. Each command is one further step."""

    workloads: tuple[Workload, ...]
    commands: tuple[Command, ...] = ()
    quota_pods: int = 0  # 0 if the namespace has no ResourceQuota.

    @property
    def steps(self) -> list[str]:
        """The kubectl command of each step."""
        files = " ".join(f"-f {workload.file}" for workload in self.workloads)
        quota = [f"create quota {QUOTA} --hard=pods={self.quota_pods}"] if self.quota_pods else []
        return [*quota, f"apply {files}", *(command.line for command in self.commands)]

    def first_steps(self, count: int) -> Case:
        """The same case with only its first `count` steps. The workloads are always applied."""
        setup_steps = len(self.steps) - len(self.commands)
        return replace(self, commands=self.commands[: max(0, count - setup_steps)])

    def without_quota(self) -> Case:
        """The same case without the quota and its changes."""
        return Case(self.workloads, tuple(command for command in self.commands if command.kind != RESOURCE_QUOTA))


def manifests_of(workload: Workload) -> list[Object]:
    """The workload's object, followed by its companions."""
    labels = {APP: workload.name}
    pod_spec = {"containers": [{"name": "main", "image": IMAGE}], **workload.pod_spec}
    spec: Object = {"selector": {"matchLabels": labels}}
    if workload.kind == JOB:
        # An evicted Pod counts as failed or succeeded, depending on whether its container has exited by then.
        pod_spec |= {"restartPolicy": "Never", "tolerations": [{"key": TAINT, "operator": "Exists"}]}
        spec = {"parallelism": workload.replicas, "completions": 3}
    elif workload.kind != DAEMON_SET:
        spec["replicas"] = workload.replicas
    template = {"metadata": {"labels": {**labels, VERSION: FIRST_VERSION}}, "spec": pod_spec}
    api_version = "batch/v1" if workload.kind == JOB else "apps/v1"
    objects = [_object(api_version, workload.kind, workload.name, {**spec, **workload.spec, "template": template})]
    for kind, companion in workload.companions.items():
        objects.append(_object("v1" if kind == "Service" else "policy/v1", kind, workload.name, companion))
    return objects


def _object(api_version: str, kind: str, name: str, spec: Object) -> Object:
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, "spec": spec}


def for_older_release(case: Case) -> Case:
    """Removes a StatefulSet's `minReadySeconds`, for which releases before v1.36 can wait up to twice as long."""
    workloads = (
        replace(workload, spec=_without(workload.spec, "minReadySeconds"))
        if workload.kind == STATEFUL_SET
        else workload
        for workload in case.workloads
    )
    return replace(case, workloads=tuple(workloads))


def smaller_cases(case: Case) -> Iterator[tuple[str, Case]]:
    """Yields each simplification's name and result, the largest simplifications first."""
    if len(case.workloads) > 1:
        for workload in case.workloads:
            commands = tuple(
                command for command in case.commands if command.kind in ("", RESOURCE_QUOTA, workload.kind)
            )
            yield f"only the {workload.kind}", replace(case, workloads=(workload,), commands=commands)
    if case.quota_pods:
        yield "without the quota", case.without_quota()
    if len(case.commands) > 2:
        yield "only the last command", replace(case, commands=case.commands[-1:])
    for index, command in enumerate(case.commands):
        fewer = case.commands[:index] + case.commands[index + 1 :]
        yield f"without `kubectl {command.line}`", replace(case, commands=fewer)
    for index, workload in enumerate(case.workloads):
        for name, simpler in _simpler_workloads(workload):
            workloads = (*case.workloads[:index], simpler, *case.workloads[index + 1 :])
            yield f"the {workload.kind} {name}", replace(case, workloads=workloads)


def _simpler_workloads(workload: Workload) -> Iterator[tuple[str, Workload]]:
    for field in ("companions", "pod_spec", "spec"):
        options = getattr(workload, field)
        for omitted in options:
            yield f"without {omitted}", replace(workload, **{field: _without(options, omitted)})
    if workload.kind != DAEMON_SET:
        for replicas in range(1, workload.replicas):
            yield f"with replicas: {replicas}", replace(workload, replicas=replicas)


def _without(options: Object, omitted: str) -> Object:
    return {name: value for name, value in options.items() if name != omitted}
