"""Restores a runtime's records of the containers that ran before a cluster was stopped.

A real runtime keeps them on disk, and after a reboot reports each as exited with code 255. The kubelet derives
`restartCount` and `lastState` from them. A checkpoint omits them, because the Pod statuses in etcd have the same facts.
"""

from contextlib import suppress
from hashlib import sha256

import msgspec

from kubesim.api.resources import PODS
from kubesim.api.services import TERMINAL_PHASES, kubelet_uid_of
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Container as ContainerSpec
from kubesim.api.views import Pod
from kubesim.apiserver.storage import decode, etcd_prefix
from kubesim.cluster import SimCluster
from kubesim.containers.behaviour import Behaviour, LogLine
from kubesim.containers.container import Container, ContainerState
from kubesim.containers.program import ERR
from kubesim.etcd.balancer import current_state
from kubesim.runtime.cri import Sandbox
from kubesim.runtime.processes import EXIT_CODE_LOST
from kubesim.sim import Clock
from kubesim.sim.clock import parse_timestamp_ns

WITHOUT_LOG = Behaviour(log=(LogLine("kubesim: this log was not kept when the cluster stopped.", stream=ERR),))
STATUS_FIELDS = ("initContainerStatuses", "containerStatuses")


def restore_lost_containers(cluster: SimCluster) -> None:
    """Adds exited containers for the unfinished Pods that the runtimes do not know. Call this before the boot."""
    prefix = etcd_prefix(PODS).encode()
    for kv in current_state(cluster.etcd).kvs:
        if kv.key.startswith(prefix):
            with suppress(ValueError, LookupError, TypeError, msgspec.MsgspecError):  # etcdctl can store any value.
                _restore_pod(cluster, decode(kv))


def _restore_pod(cluster: SimCluster, stored: Stored) -> None:
    spec = stored.view(Pod).spec
    status = stored.object["status"]
    runtime = cluster.runtimes.get(spec.node_name)
    if runtime is None or runtime.is_hollow or runtime.is_resuming or status.get("phase") in TERMINAL_PHASES:
        return
    uid = kubelet_uid_of(stored.object)
    known = runtime.pod_status(uid)
    if known.sandboxes:
        return
    clock = cluster.sim.clock
    statuses = {each["name"]: each for field in STATUS_FIELDS for each in status.get(field) or ()}
    created_ns = _virtual_ns(clock, status["startTime"]) if "startTime" in status else 0
    sandbox = Sandbox(
        _sandbox_id(uid), uid, 0, "", ready=False, namespace=stored.namespace, name=stored.name, created_ns=created_ns
    )
    containers = [
        container
        for each in (*spec.init_containers, *spec.containers)
        if each.name in statuses and (container := _exited_container(clock, sandbox, each, statuses[each.name]))
    ]
    if containers:
        pod = known.copy()  # It has the Pod's volumes.
        pod.sandboxes.append(sandbox)
        pod.containers.extend(containers)
        runtime.add_stored_pod(uid, pod)


def _exited_container(clock: Clock, sandbox: Sandbox, spec: ContainerSpec, status: Object) -> Container | None:
    """The last instance of a container; None if it has never run."""
    state = status["state"]
    if is_running := "running" in state:
        ended = {**state["running"], "finishedAt": clock.timestamp(), "exitCode": EXIT_CODE_LOST, "reason": "Unknown"}
    else:
        ended = state.get("terminated") or status["lastState"].get("terminated") or {}
    if not (status.get("containerID") and ended.get("startedAt") and ended.get("finishedAt")):
        return None
    return Container(
        status["containerID"].rpartition("/")[2], spec.name, sandbox.pod_uid, sandbox.id, status["restartCount"],
        status["image"], status["imageID"], WITHOUT_LOG, ContainerState.EXITED,
        started_at=ended["startedAt"], started_ns=_virtual_ns(clock, ended["startedAt"]),
        finished_at=ended["finishedAt"], finished_ns=_virtual_ns(clock, ended["finishedAt"]),
        exit_code=ended["exitCode"], reason=ended.get("reason", ""), message=ended.get("message", ""),
        lost_with="node" if is_running else "", spec=spec, log_tail=(),
    )  # fmt: skip


def _sandbox_id(pod_uid: str) -> str:
    """A Pod's status does not have the ID of its sandbox."""
    return sha256(pod_uid.encode()).hexdigest()


def _virtual_ns(clock: Clock, timestamp: str) -> int:
    return parse_timestamp_ns(timestamp) - clock.unix_ns() + clock.now_ns()
