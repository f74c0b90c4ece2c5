"""The stored form of a node's disk: its files, its images, its Pods' volumes, and the logs of its finished Pods.

Left out: the containers of other Pods. They start again, and their earlier logs and their own files are lost.
"""

from __future__ import annotations

import msgspec

from kubesim.api.views import Container as ContainerSpec
from kubesim.containers.behaviour import Behaviour
from kubesim.containers.container import Container, ContainerState
from kubesim.containers.entrypoint import main_process
from kubesim.containers.environment import ContainerEnvironment
from kubesim.containers.known_images import custom_image, known_image
from kubesim.containers.log import Entry
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Credentials, RuntimePod, Sandbox
from kubesim.runtime.layers import Manifest
from kubesim.runtime.simulated_runtime import RuntimeSnapshot
from kubesim.serve.checkpoint.files import SavedFolder, load_folder, save_folder


class SavedContainer(msgspec.Struct, frozen=True):
    """The fields of a terminated `Container` that its status and its log need."""

    id: str
    name: str
    pod_uid: str
    sandbox_id: str
    attempt: int
    image: str
    image_ref: str
    behaviour: Behaviour
    spec: ContainerSpec
    environment: dict[str, str] | None
    started_at: str
    started_ns: int
    finished_at: str
    finished_ns: int
    exit_code: int
    reason: str
    message: str
    is_live: bool
    ends: bool
    explains_empty_log: bool


class SavedPod(msgspec.Struct, frozen=True, omit_defaults=True):
    """A Pod's emptyDir volumes and, if it has finished, its containers."""

    volumes: dict[str, SavedFolder] = {}
    sandboxes: tuple[Sandbox, ...] = ()
    containers: tuple[SavedContainer, ...] = ()
    logs: dict[str, tuple[Entry, ...]] = {}  # By container ID. Other logs are computed again when they are read.


class SavedNode(msgspec.Struct, frozen=True, omit_defaults=True):
    """The content of one node's disk."""

    files: SavedFolder = {}
    images: tuple[Manifest, ...] = ()
    pull_records: dict[str, tuple[Credentials, ...]] = {}
    pods: dict[str, SavedPod] = {}  # By UID.


def save_node(runtime: ContainerRuntime) -> SavedNode:
    """Returns the current content of a node's disk."""
    snapshot = runtime.snapshot()
    pods = {}
    for uid in runtime.pods():
        volumes = {name: save_folder(files) for name, files in runtime.pod_status(uid).volumes.items() if files}
        if uid in snapshot.finished_pods:
            pods[uid] = _save_finished_pod(snapshot, uid, volumes)
        elif volumes:
            pods[uid] = SavedPod(volumes)
    pull_records = {image: tuple(credentials) for image, credentials in snapshot.pull_records.items()}
    return SavedNode(save_folder(runtime.written_files), tuple(snapshot.images), pull_records, pods)


def load_node(runtime: ContainerRuntime, saved: SavedNode, shift_ns: int) -> None:
    """Fills the disk of a node that has not started. `shift_ns` converts the earlier run's virtual times."""
    runtime.written_files.update(load_folder(saved.files))
    pods = {uid: _load_pod(pod, shift_ns) for uid, pod in saved.pods.items()}
    pull_records = {image: list(credentials) for image, credentials in saved.pull_records.items()}
    runtime.restore(RuntimeSnapshot(saved.images, pull_records, pods, recorded_logs={}))
    for uid, pod in saved.pods.items():
        for container in runtime.pod_status(uid).containers:
            if container.id in pod.logs:
                log = runtime.running_container(container).log(ContainerEnvironment())
                log.entries[:] = pod.logs[container.id]


def _save_finished_pod(snapshot: RuntimeSnapshot, uid: str, volumes: dict[str, SavedFolder]) -> SavedPod:
    pod = snapshot.finished_pods[uid]
    exited = [each for each in pod.containers if each.state is ContainerState.EXITED]
    containers = (
        SavedContainer(*(getattr(each, name) for name in SavedContainer.__struct_fields__)) for each in exited
    )
    logs = {
        each.id: tuple(inside.log(inside.bare).entries)
        for each in exited
        if (inside := snapshot.recorded_logs.get(each.id)) is not None and inside.has_log
    }
    return SavedPod(volumes, tuple(pod.sandboxes), tuple(containers), logs)


def _load_pod(saved: SavedPod, shift_ns: int) -> RuntimePod:
    return RuntimePod(
        sandboxes=[msgspec.structs.replace(each, created_ns=each.created_ns + shift_ns) for each in saved.sandboxes],
        containers=[_load_container(each, shift_ns) for each in saved.containers],
        volumes={name: load_folder(files) for name, files in saved.volumes.items()},
    )


def _load_container(saved: SavedContainer, shift_ns: int) -> Container:
    spec = saved.spec
    known = known_image(spec.image) if saved.behaviour.image is None else custom_image(saved.behaviour)
    main = main_process(known, spec.command, spec.args)
    container = Container(**msgspec.structs.asdict(saved), state=ContainerState.EXITED, main=main)
    container.started_ns += shift_ns
    container.finished_ns += shift_ns
    return container
