"""The stored form of a node's disk: its files, its images, its Pods' volumes, and the logs of its finished Pods.

A suspended node also has its running containers, with their variables and files. Left out: the memory of their
programs, so a script starts again from its first line.
"""

import msgspec

from kubesim.api.views import Container as ContainerSpec
from kubesim.containers.behaviour import Behaviour
from kubesim.containers.container import Container, ContainerState
from kubesim.containers.entrypoint import MainProcess, main_process
from kubesim.containers.environment import ContainerEnvironment
from kubesim.containers.known_images import custom_image, known_image
from kubesim.containers.log_file import Entry, LogFile
from kubesim.containers.supplied_code import SkippedCode
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import Credentials, RuntimePod, Sandbox, SubPathData
from kubesim.runtime.layers import Manifest
from kubesim.serve.checkpoint.files import SavedFolder, load_folder, save_folder

LOG_LINES_MAX = 2000


class SavedContainer(msgspec.Struct, frozen=True):
    """The fields of a `Container`, without its derived and its short-lived ones."""

    id: str
    name: str
    pod_uid: str
    sandbox_id: str
    attempt: int
    image: str
    image_ref: str
    behaviour: Behaviour
    state: ContainerState
    spec: ContainerSpec
    pod_limits: dict[str, str | float]
    environment: dict[str, str] | None
    started_at: str
    started_ns: int
    finished_at: str
    finished_ns: int
    exit_code: int
    reason: str
    message: str
    lost_with: str
    requests: int
    is_live: bool
    is_operator: bool
    is_assumed_healthy: bool
    ends: bool
    explains_empty_log: bool
    calls: tuple[str, ...] = ()
    skipped_code: SkippedCode | None = None


class SavedPod(msgspec.Struct, frozen=True, omit_defaults=True):
    """A Pod's emptyDir volumes and, if it has finished or is suspended, its containers."""

    volumes: dict[str, SavedFolder] = {}
    places: dict[str, str] = {}
    sandboxes: tuple[Sandbox, ...] = ()
    containers: tuple[SavedContainer, ...] = ()
    layers: dict[str, SavedFolder] = {}  # By container ID.
    logs: dict[str, tuple[Entry, ...]] = {}  # By container ID. Other logs are computed again when they are read.


class SavedNode(msgspec.Struct, frozen=True, omit_defaults=True):
    """The content of one node's disk."""

    files: SavedFolder = {}
    images: tuple[Manifest, ...] = ()
    pull_records: dict[str, tuple[Credentials, ...]] = {}
    pods: dict[str, SavedPod] = {}  # By UID.
    pod_cidr: str = ""
    sub_path_data: SubPathData = {}
    boot_id: str = ""  # Only a suspended node keeps it.


def save_node(runtime: ContainerRuntime, *, suspends: bool) -> SavedNode:
    """Returns the current content of a node's disk and, if it `suspends`, its running containers."""
    pods = {}
    for uid in runtime.pods():
        pod = runtime.pod_status(uid)
        volumes = {name: save_folder(files) for name, files in pod.volumes.items() if files}
        if suspends or pod.is_finished():
            pods[uid] = _save_pod(runtime, pod, volumes)
        elif volumes:
            pods[uid] = SavedPod(volumes)
    return SavedNode(
        files=save_folder(runtime.written_files),
        images=tuple(runtime.images.manifests()),
        pull_records={image: tuple(credentials) for image, credentials in runtime.pull_records.items()},
        pods=pods,
        pod_cidr=runtime.pod_cidr,
        sub_path_data={key: dict(data) for key, data in runtime.sub_path_data.items() if suspends},
        boot_id=runtime.boot_id if suspends else "",
    )


def load_node(runtime: ContainerRuntime, saved: SavedNode, shift_ns: int) -> None:
    """Fills a node that has not started. `shift_ns` converts the earlier run's virtual times."""
    runtime.written_files.update(load_folder(saved.files))
    for manifest in saved.images:
        runtime.images.add(manifest)
    runtime.pull_records.update({image: list(credentials) for image, credentials in saved.pull_records.items()})
    runtime.update_pod_cidr(saved.pod_cidr)
    runtime.sub_path_data.update({key: dict(data) for key, data in saved.sub_path_data.items()})
    runtime.boot_id = saved.boot_id or runtime.boot_id
    runtime.is_resuming = bool(saved.boot_id)
    for uid, pod in saved.pods.items():
        runtime.add_stored_pod(uid, _load_pod(pod, shift_ns))
        for container in runtime.pod_status(uid).containers:
            if container.id in pod.layers:
                inside = runtime.running_container(container)
                inside.files.layer.update(load_folder(pod.layers[container.id]))
                inside.is_resumed = True
            if container.id in pod.logs:
                log = runtime.running_container(container).log(ContainerEnvironment())
                if not log.is_behind:  # Otherwise it would repeat the stored lines.
                    log.entries = LogFile(pod.logs[container.id])


def _save_pod(runtime: ContainerRuntime, pod: RuntimePod, volumes: dict[str, SavedFolder]) -> SavedPod:
    containers = []
    layers = {}
    logs = {}
    for each in pod.containers:
        if each.state is ContainerState.CREATED:  # The kubelet creates it again.
            continue
        containers.append(SavedContainer(*(getattr(each, name) for name in SavedContainer.__struct_fields__)))
        inside = runtime.used_container(each)
        if inside is None:
            continue
        if each.state is ContainerState.RUNNING and inside.files.layer:
            layers[each.id] = save_folder(inside.files.layer)
        is_server = each.main.is_own and not each.behaviour.log
        if inside.has_log and (each.is_live or is_server):
            logs[each.id] = tuple(inside.log(inside.bare).entries.tail(LOG_LINES_MAX))
    sandboxes = tuple(map(msgspec.structs.replace, pod.sandboxes))
    return SavedPod(volumes, dict(pod.places), sandboxes, tuple(containers), layers, logs)


def _load_pod(saved: SavedPod, shift_ns: int) -> RuntimePod:
    return RuntimePod(
        sandboxes=[msgspec.structs.replace(each, created_ns=each.created_ns + shift_ns) for each in saved.sandboxes],
        containers=[_load_container(each, shift_ns) for each in saved.containers],
        volumes={name: load_folder(files) for name, files in saved.volumes.items()},
        places=dict(saved.places),
    )


def _load_container(saved: SavedContainer, shift_ns: int) -> Container:
    spec = saved.spec
    known = known_image(spec.image) if saved.behaviour.image is None else custom_image(saved.behaviour)
    main = MainProcess() if saved.is_assumed_healthy else main_process(known, spec.command, spec.args)
    container = Container(**msgspec.structs.asdict(saved), main=main)
    container.started_ns += shift_ns
    if container.state is ContainerState.EXITED:
        container.finished_ns += shift_ns
    return container
