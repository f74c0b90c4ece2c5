"""Reasons why a container fails to start: runc cannot create its process, or its server lacks a requirement.

The second kind affects hardened Pods with a read-only root file system, a non-root user or dropped capabilities. The
requirements of each server are in its row (`demands`).
Upstream: opencontainers/runc's libcontainer (rootfs_linux.go, init_linux.go).
"""

import posixpath
from collections.abc import Mapping
from itertools import accumulate

from kubesim.api.quantity import value
from kubesim.api.stored import Object
from kubesim.api.views import Container as ContainerSpec
from kubesim.containers.capabilities import capabilities_of
from kubesim.containers.entrypoint import MainProcess
from kubesim.containers.environment import File, Folder
from kubesim.containers.image_files import files_of
from kubesim.containers.image_programs import missing_program_error
from kubesim.containers.known_images import KnownImage, Requirement
from kubesim.containers.prediction import StartContext

RUNC_BYTES = 3 << 20  # The memory that runc itself needs in a container's cgroup.
INIT_KILLED = "container init was OOM-killed (memory limit too low?)"
READ_ONLY = (30, "Read-only file system")
DENIED = (13, "Permission denied")
NOT_PERMITTED = (1, "Operation not permitted")


def runc_message(why: str) -> str:
    """Wraps a reason from `start_error` in runc's error message."""
    return f"unable to start container process: {'error during container init: ' * (why != INIT_KILLED)}{why}"


def start_error(spec: ContainerSpec, main: MainProcess, context: StartContext) -> str:
    """runc's reason why process 1 cannot be started; "" if it can."""
    limit = spec.resources.limits.get("memory") if spec.resources is not None else None
    mounted = context.mounted
    if limit is not None and 0 < value(limit) < RUNC_BYTES:
        return INIT_KILLED
    if not (main.is_direct or context.plugins or spec.working_dir):
        return ""
    files = files_of(main.known)
    if why := _mount_error(spec, files, context):
        return why
    for folder in _way_to(spec.working_dir):
        if folder in files or folder in mounted:
            return f"mkdir {folder}: not a directory"
    why = _not_executable(spec, main, {**files, **mounted}) if main.is_direct else ""
    return f'exec: "{main.words[0]}": {why}' if why else ""


def _mount_error(spec: ContainerSpec, files: Mapping[str, File], context: StartContext) -> str:
    """The error for an invalid mount: a file over a directory, or a directory over or below a file."""
    for number, mount in enumerate(spec.volume_mounts):
        if mount.name not in context.plugins:
            continue
        path = mount.mount_path.rstrip("/")
        is_file = path in context.mounted
        is_folder = f"{path}/" in context.mounted or not mount.sub_path
        if any(above in files for above in _way_to(posixpath.dirname(path))):
            call = (
                f"create mountpoint for {path} mount: lookup mountpoint target: securejoin.OpenInRoot {path}: "
                f"openat2 {path}"
            )
        elif (is_file and f"{path}/" in files) or (is_folder and path in files):
            call = ""
        else:
            continue
        inside = f"volume-subpaths/{mount.name}/{spec.name}/{number}"
        inside = inside if mount.sub_path else f"volumes/kubernetes.io~{context.plugins[mount.name]}/{mount.name}"
        source = f"/var/lib/kubelet/pods/{context.pod_uid}/{inside}"
        flags = "MS_RDONLY|" * bool(mount.read_only) + "MS_BIND|MS_REC"
        call = call or f"mount src={source}, dst={path}, dstFd=/proc/thread-self/fd/11, flags={flags}"
        return f'error mounting "{source}" to rootfs at "{path}": {call}: not a directory'
    return ""


def _way_to(path: str) -> list[str]:
    """The prefixes of a path: `/a` and `/a/b` for `/a/b`."""
    return list(accumulate(f"/{name}" for name in path.split("/") if name))


def _not_executable(spec: ContainerSpec, main: MainProcess, files: Mapping[str, File]) -> str:
    word = main.words[0]
    if "/" in word:
        folder = spec.working_dir or (main.known.working_dir if main.known is not None else "/")
        path = posixpath.normpath(posixpath.join(folder, word))
        if path == "/" or f"{path}/" in files:
            return "is a directory"
        if path in files:
            return "" if files[path].mode & 0o111 else "permission denied"
        for mount in (f"{each.mount_path.rstrip('/')}/" for each in spec.volume_mounts):
            if f"{path}/".startswith(mount):
                return ""  # Another container may have put it there.
        return missing_program_error(main.known, path).replace(path, word)
    return missing_program_error(main.known, word)


def app_armor_profiles(machine: Folder) -> list[bytes]:
    """The content of the files in a node's /etc/apparmor.d."""
    return [file.data for path, file in machine.items() if file and file.data and path.startswith("etc/apparmor.d/")]


def missing_profile(context: Object, machine: Folder) -> str:
    """containerd's error if a seccomp or AppArmor profile is missing on the node; "" otherwise."""
    if name := (context.get("appArmorProfile") or {}).get("localhostProfile"):
        why = f"apparmor profile not found {name}"
        if not any(name.encode() in text for text in app_armor_profiles(machine)):
            return f"failed to get container spec opts: failed to generate apparmor spec opts: {why}"
    name = (context.get("seccompProfile") or {}).get("localhostProfile")
    if name and not context.get("privileged") and not machine.get((path := f"/var/lib/kubelet/seccomp/{name}")[1:]):
        why = f"open {path}: no such file or directory"
        return f'failed to create containerd container: cannot load seccomp profile "{path}": {why}'
    return ""


def unmet_requirement(spec: ContainerSpec, known: KnownImage) -> str:
    """The error that a server logs if its security context keeps it from starting; "" if it starts."""
    for demand in known.demands if spec.security_context else ():
        if not _is_mounted(spec, demand.unless) and (error := _error(spec, known, demand)) is not None:
            return demand.says.format(number=error[0], error=error[1])
    return ""


def _error(spec: ContainerSpec, known: KnownImage, demand: Requirement) -> tuple[int, str] | None:
    context = spec.security_context or {}
    user = context.get("runAsUser", known.user_id)
    if demand.capability:
        return NOT_PERMITTED if not user and demand.capability not in capabilities_of(context) else None
    if _is_mounted(spec, demand.folder):
        return None
    if context.get("readOnlyRootFilesystem"):
        return READ_ONLY
    return DENIED if user and not demand.is_open else None


def _is_mounted(spec: ContainerSpec, path: str) -> bool:
    """Whether a path is in a volume; /var/run is a link to /run."""
    mounts = (f"{mount.mount_path.rstrip('/')}/".replace("/var/run/", "/run/") for mount in spec.volume_mounts)
    return bool(path) and f"{path}/".startswith(tuple(mounts))
