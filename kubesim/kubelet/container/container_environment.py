"""Builds a container's environment: its environment variables, mounted files and security settings.

A real kubelet does this when it creates a container, and then keeps the volumes up to date. kubesim resolves the
environment variables at creation, but computes the files only when exec, logs or a program need them, so that other
Pods cost nothing.

Upstream: `makeEnvironmentVariables` and `makeMounts` in pkg/kubelet/kubelet_pods.go.
"""

import re
from collections.abc import Collection, Iterable, Mapping
from zlib import crc32

from msgspec import structs

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.quantity import value as amount
from kubesim.api.resources import CONFIG_MAPS, SECRETS, Resource
from kubesim.api.services import selects
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Container as ContainerSpec
from kubesim.api.views import VolumeMount
from kubesim.kubelet.container.downward_api import UnknownContainerError, default_limits, field_of, resource_of
from kubesim.kubelet.container.env_files import EnvFileError, value_from_file
from kubesim.kubelet.container.pod_names import domain_of, host_aliases_of, hostname_of, resolver_of
from kubesim.kubelet.container.service_links import service_links
from kubesim.kubelet.node_config import NodeConfig
from kubesim.kubelet.object_cache import ObjectCache
from kubesim.kubelet.volume.mounted_files import Values
from kubesim.kubelet.volume.volume_files import VolumeFiles, clean_path, entries, is_in_memory, is_kubelet_managed
from kubesim.kubelet.volume.volume_sources import TOKEN_VOLUME
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import (
    LINK,
    ContainerEnvironment,
    File,
    Place,
    Programs,
    capabilities_of,
    id_map,
    process_status,
    user_of,
)

# Namespaced sysctls, with their defaults.
SYSCTLS = {
    "kernel.shm_rmid_forced": "0", "net.core.somaxconn": "4096", "net.ipv4.ip_local_port_range": "32768\t60999",
    "net.ipv4.ip_unprivileged_port_start": "0", "net.ipv4.ping_group_range": "0\t2147483647",
    "net.ipv4.tcp_keepalive_time": "7200", "net.ipv4.tcp_syncookies": "1",
}  # fmt: skip
PLUGINS = {
    "configMap": "configmap", "secret": "secret", "downwardAPI": "downward-api", "projected": "projected",
    "emptyDir": "empty-dir",
}  # fmt: skip
ID_MAPS = ("uid_map", "gid_map")
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
API_VARIABLES = {
    "KUBERNETES_SERVICE_HOST": "10.96.0.1", "KUBERNETES_SERVICE_PORT": "443", "KUBERNETES_SERVICE_PORT_HTTPS": "443",
}  # fmt: skip
REFERENCE = re.compile(r"\$\$|\$\(([^)]*)\)")  # An escaped dollar sign, or `$(NAME)`.
SERVICE_REFERENCE = re.compile(r"\$[({]?(\w+_(?:SERVICE_HOST|PORT\w*))")  # For the kubelet or a shell to expand.


class ConfigError(Exception):
    """A container's configuration is invalid, such as a missing ConfigMap, Secret or key. The message is upstream's."""

    def __init__(self, message: str, source: str = "") -> None:
        super().__init__(message)
        self.source = source  # The object that is missing or lacks a key, such as `Secret default/db`.


class ContainerEnvironments:
    """Reads the ConfigMaps, Secrets and Services that the Pods of one node refer to."""

    def __init__(self, objects: ObjectCache, node: NodeConfig, volumes: VolumeFiles, runtime: ContainerRuntime) -> None:
        self._objects = objects
        self._node = node
        self._volumes = volumes
        self._runtime = runtime  # Holds the files that containers have written to their Pod's volumes.

    async def for_container(
        self,
        pod: Stored,
        status: Object,
        spec: ContainerSpec,
        variables: Mapping[str, str] | None = None,
        *,
        started_at: str = "",
    ) -> ContainerEnvironment:
        """The environment of a process in container `spec`. `variables` are those resolved at its creation."""
        obj = pod.object
        context = security_context_of(pod, spec)
        user, group, groups = user_of(self._runtime.image_config(spec.image), context)
        volumes = {each["name"]: each for each in obj["spec"].get("volumes") or ()}
        files = sysctls(obj["spec"])
        program = (spec.command or (spec.name,))[0].rpartition("/")[2]
        own = {"status": process_status(context, program, user, group, groups)} | dict.fromkeys(ID_MAPS, id_map(obj))
        files |= {f"/proc/{process}/{name}": file for process in ("1", "self") for name, file in own.items()}
        if spec.termination_message_path:
            files[spec.termination_message_path] = File(mode=0o666)
        files = await self._with_mounts(files, pod, status, spec)
        known = self._runtime.image_config(spec.image)
        services = await self._objects.services(pod)
        links = self._service_links(pod, spec.name, started_at, services)
        if variables is None:
            declared = await self.make_environment_variables(pod, status, spec, strict=False)
            variables = self.with_runtime_variables(pod, spec, declared)
        paths = {each.mount_path.rstrip("/"): volumes.get(each.name, {}) for each in spec.volume_mounts}
        read_only = [each.mount_path.rstrip("/") for each in spec.volume_mounts if each.read_only]
        return ContainerEnvironment(
            hostname=hostname_of(pod.object, self._node.name),
            namespace=pod.namespace,
            image=spec.image,
            pod_ip=status.get("podIP", ""),
            host_network=bool(obj["spec"].get("hostNetwork")),
            variables=links | dict(variables),
            files=files,
            mounts=tuple(each.mount_path.rstrip("/") for each in spec.volume_mounts if not each.sub_path),
            file_systems={path: "tmpfs" for path, volume in paths.items() if is_in_memory(volume)},
            read_only=(*read_only, *(["/"] if context.get("readOnlyRootFilesystem") else ())),
            is_changing=any(
                is_kubelet_managed(each) for name, each in volumes.items() if not name.startswith(TOKEN_VOLUME)
            ),
            working_dir=spec.working_dir or (known.working_dir if known is not None else "/"),
            row=known,
            sizes={path: size for path, volume in paths.items() if (size := tmpfs_bytes(volume))},
            target_ports=target_ports(obj, services),
            user_id=user,
            group_id=group,
            groups=groups,
            capabilities=capabilities_of(context),
            is_net_admin="NET_ADMIN" in capabilities_of(context),
            is_privileged=bool(context.get("privileged")),
            may_become_root=context.get("allowPrivilegeEscalation") is not False,
            domain=domain_of(obj),
            host_aliases=host_aliases_of(obj),
            resolver=resolver_of(obj),
            programs=self._programs(paths),
        )

    def _service_links(self, pod: Stored, name: str, started_at: str, services: Iterable[Object]) -> dict[str, str]:
        """A container's Service variables. Once computed, they stay even if their Service is changed or deleted."""
        links = service_links(services if pod.object["spec"].get("enableServiceLinks", True) else [], started_at)
        known = self._objects.of(pod).service_links
        previous_start, previous_links = known.get(name, ("", {}))
        if previous_start == started_at:
            links |= previous_links
        if started_at:
            known[name] = (started_at, links)
        return links

    async def _with_mounts(
        self, files: dict[str, File], pod: Stored, status: Object, spec: ContainerSpec
    ) -> dict[str, File]:
        """Adds the files of a container's volumes. A mount hides the files below it, also those of an outer mount."""
        volumes = {each["name"]: each for each in pod.object["spec"].get("volumes") or ()}
        for mount in sorted(spec.volume_mounts, key=lambda each: each.mount_path):
            volume = volumes.get(mount.name, {})
            sub_path_user = spec.name if mount.sub_path else ""
            content = await self._volumes.files_of(pod, status, volume, sub_path_user)
            if not sub_path_user and is_kubelet_managed(volume) and "image" not in volume:
                content = atomic_writer_layout(content, pod.object["metadata"].get("creationTimestamp") or "")
            hidden = f"{mount.mount_path}/"
            files = {path: file for path, file in files.items() if not path.startswith(hidden)}
            files |= files_at_mount(mount, content)
        return files

    def _programs(self, paths: Mapping[str, Object]) -> Programs:
        """The node's programs, under each path at which the node's root directory is mounted."""
        roots = [path for path, volume in paths.items() if (volume.get("hostPath") or {}).get("path") == "/"]
        return {f"{root}{path}": each for root in roots for path, each in self._runtime.machine_programs().items()}

    async def mount_volumes(self, pod: Stored, status: Object, spec: ContainerSpec) -> dict[str, Place]:
        """Mounts the volumes of a new container. Returns the places of the volumes that outlive the Pod."""
        with_sub_path = {mount.name for mount in spec.volume_mounts if mount.sub_path}
        if volumes := [each for each in pod.object["spec"].get("volumes") or () if each["name"] in with_sub_path]:
            await self._volumes.keep(pod, status, filter(is_kubelet_managed, volumes), spec.name)
        return self._volumes.places(pod)

    async def startup_files(self, pod: Stored, status: Object, spec: ContainerSpec) -> dict[str, File]:
        """The mounted files that affect whether a container starts: its command, and mounts that hide image files."""
        found: dict[str, File] = {}
        volumes = {each["name"]: each for each in pod.object["spec"].get("volumes") or () if is_kubelet_managed(each)}
        for mount in spec.volume_mounts:
            if mount.name in volumes and not mount.name.startswith(TOKEN_VOLUME):
                words = (*spec.command, *spec.args)[:3]  # Up to the script in `sh -c /scripts/run`.
                is_read = mount.sub_path or any(word.startswith((mount.mount_path, ".")) for word in words)
                content = await self._volumes.files_of(pod, status, volumes[mount.name]) if is_read else {"/": File()}
                found |= files_at_mount(mount, content)
        return found

    async def make_environment_variables(
        self, pod: Stored, status: Object, spec: ContainerSpec, *, strict: bool = True
    ) -> dict[str, str]:
        """The variables that `$(NAME)` can refer to. If `strict`, a missing required source raises ConfigError."""
        found: dict[str, str] = {}
        for source in spec.env_from:
            reference, resource = (
                (source.config_map_ref, CONFIG_MAPS) if source.config_map_ref else (source.secret_ref, SECRETS)
            )
            values = await self._source(resource, pod, reference or {}, strict=strict)
            found |= {source.prefix + key: value.decode(errors="replace") for key, value in values.items()}
        links = await self._referenced_links(pod, spec, found)
        for variable in spec.env:
            if variable.value_from is None:
                found[variable.name] = expand_variables(variable.value, {**links, **found})
            elif (value := await self._value(pod, status, spec, variable.value_from, strict=strict)) is not None:
                found[variable.name] = value
        return found | {name: value for name, value in links.items() if name not in found}

    async def _referenced_links(self, pod: Stored, spec: ContainerSpec, known: Collection[str]) -> Mapping[str, str]:
        """The Service variables that a container needs at its creation. The others are computed on demand."""
        texts = [*spec.command, *spec.args, *(each.value for each in spec.env)]
        texts += (each.sub_path_expr for each in spec.volume_mounts)
        names = set(SERVICE_REFERENCE.findall(" ".join(texts))).difference(known, API_VARIABLES)
        if not names:
            return API_VARIABLES
        services = await self._objects.services(pod) if pod.object["spec"].get("enableServiceLinks", True) else []
        return API_VARIABLES | {name: value for name, value in service_links(services, "").items() if name in names}

    def with_runtime_variables(self, pod: Stored, spec: ContainerSpec, variables: Mapping[str, str]) -> dict[str, str]:
        """Adds the variables of the image and the runtime. A kubelet never sees them, so `$(PATH)` is not expanded."""
        found = {"PATH": PATH, "HOSTNAME": hostname_of(pod.object, self._node.name)}
        if (known := self._runtime.image_config(spec.image)) is not None:
            found |= (each.replace("{version}", known.version).partition("=")[::2] for each in known.env)
        found |= variables
        user, _, _ = user_of(known, security_context_of(pod, spec))
        found.setdefault("HOME", self._home_directory(spec.image, user))
        return found

    def _home_directory(self, image: str, user: int) -> str:
        """A user's home directory in the image's /etc/passwd, or "/" if the user is not listed."""
        if user == 0:
            return "/root"
        for line in self._runtime.image_files(image).get("/etc/passwd", File()).data.decode().splitlines():
            _, _, number, *_, home, _ = line.split(":")
            if int(number) == user:
                return home
        return "/"

    async def _value(
        self, pod: Stored, status: Object, spec: ContainerSpec, source: Object, *, strict: bool
    ) -> str | None:
        """Resolves a variable's `valueFrom`. Returns None if the variable is to be omitted."""
        for name, resource in (("configMapKeyRef", CONFIG_MAPS), ("secretKeyRef", SECRETS)):
            if reference := source.get(name):
                values = await self._source(resource, pod, reference, strict=strict)
                key = reference.get("key", "")
                if key in values:
                    return values[key].decode(errors="replace")
                if strict and not reference.get("optional"):
                    where = f"{resource.kind} {pod.namespace}/{reference.get('name', '')}"
                    raise ConfigError(f"couldn't find key {key} in {where}", where)
                return None
        if reference := source.get("fieldRef"):
            return field_of(pod.object, {**status, "hostIP": self._node.internal_ip()}, reference["fieldPath"])
        try:
            if reference := source.get("fileKeyRef"):
                volumes = self._runtime.pod_status(pod.uid).volumes
                return value_from_file(reference, volumes.get(reference.get("volumeName", ""), {}), pod.uid)
            limits = default_limits(pod.object, self._node.allocatable_resources())
            return resource_of(pod.object, spec.name, source.get("resourceFieldRef") or {}, limits)
        except (EnvFileError, UnknownContainerError) as error:
            if strict:
                raise ConfigError(str(error)) from None
            return None

    async def _source(self, resource: Resource, pod: Stored, reference: Object, *, strict: bool) -> Values:
        """The `data` of the ConfigMap or Secret that a variable refers to. `binaryData` is only for volumes."""
        name = reference.get("name", "")
        try:
            found = await self._objects.get(pod, resource, name)
        except (ApiError, TransportError) as error:
            if not strict:
                return {}
            raise ConfigError(f"failed to sync {resource.kind.lower()} cache: {error}") from None
        if found is not None:
            return entries(resource, {"data": found.get("data")})
        if not strict or reference.get("optional"):
            return {}
        raise ConfigError(f'{resource.kind.lower()} "{name}" not found', f"{resource.kind} {pod.namespace}/{name}")


def sysctls(spec: Object) -> dict[str, File]:
    """The files in /proc/sys: the default sysctls, overridden by the Pod's."""
    found = dict(SYSCTLS)
    for each in (spec.get("securityContext") or {}).get("sysctls") or ():
        found[each["name"].replace("/", ".")] = each["value"]
    return {f"/proc/sys/{name.replace('.', '/')}": File(f"{value}\n".encode()) for name, value in found.items()}


def security_context_of(pod: Stored, spec: ContainerSpec) -> Object:
    """The Pod's security context, overridden by the container's."""
    return {**(pod.object["spec"].get("securityContext") or {}), **(spec.security_context or {})}


def expand_variables(value: str, known: Mapping[str, str]) -> str:
    """Replaces `$(NAME)` with known variables. `$$` escapes a dollar sign, so `$$(NAME)` becomes `$(NAME)`."""

    def substitute(match: re.Match[str]) -> str:
        return "$" if match[0] == "$$" else known.get(match[1], match[0])

    return REFERENCE.sub(substitute, value)


def target_ports(pod: Object, services: Collection[Object]) -> tuple[int, ...]:
    """The numeric target ports of the Services that select the Pod."""
    metadata = pod["metadata"]
    selecting = (each for each in services if selects(each, metadata["namespace"], metadata.get("labels")))
    ports = (port for each in selecting for port in each["spec"].get("ports") or ())
    return tuple(port["targetPort"] for port in ports if isinstance(port.get("targetPort"), int))


def tmpfs_bytes(volume: Object) -> int:
    """The `sizeLimit` of a memory-backed emptyDir, or 0 for any other volume."""
    return amount((volume.get("emptyDir") or {}).get("sizeLimit") or 0) if is_in_memory(volume) else 0


def atomic_writer_layout(content: Mapping[str, File], date: str) -> dict[str, File]:
    """Lays out files as the kubelet does: in a directory behind the symlink `..data`, to replace them atomically."""
    directory = f"..{re.sub(r'[-T:]', '_', date.rstrip('Z'))}.{crc32(b''.join(each.data for each in content.values()))}"
    found = {
        "/": content["/"],
        f"{directory}/": content["/"]._replace(mode=0o755),
        "..data": File(directory.encode(), LINK),
    }
    for path, file in content.items():
        if first := path.partition("/")[0]:
            found |= {f"{directory}/{path}": file, first: File(f"..data/{first}".encode(), LINK)}
    return found


def plugins_of(volumes: Iterable[Object]) -> dict[str, str]:
    """The volume plugin of each volume in the Pod's directory, by name. The service account token is omitted."""
    own = (each for each in volumes if not each["name"].startswith(TOKEN_VOLUME))
    return {each["name"]: PLUGINS[kind] for each in own for kind in each if kind in PLUGINS}


def files_at_mount(mount: VolumeMount, content: Mapping[str, File]) -> dict[str, File]:
    """A volume's files at their paths in the container. With `subPath`, only that file or directory."""
    mount_path = mount.mount_path.rstrip("/")
    sub_path = mount.sub_path.strip("/")
    if sub_path in content:
        return {mount_path: content[sub_path]}
    found = {f"{mount_path}/": content["/"]}
    for path, file in content.items():
        if path != "/" and (not sub_path or path.startswith(f"{sub_path}/")):
            found[f"{mount_path}/{path[len(sub_path) :].lstrip('/')}"] = file
    return found


def resolve_container_spec(
    container: ContainerSpec, variables: Mapping[str, str], read_only: Collection[str]
) -> ContainerSpec:
    """The container's spec as it is passed to the runtime. Raises ConfigError if a `subPath` is invalid.

    `$(NAME)` is expanded in the command, the arguments and `subPathExpr`. The volumes in `read_only` are mounted
    read-only, and a relative `mountPath` starts at the root.
    """
    return structs.replace(
        container,
        command=tuple(expand_variables(word, variables) for word in container.command),
        args=tuple(expand_variables(word, variables) for word in container.args),
        volume_mounts=tuple(
            structs.replace(
                each,
                mount_path=f"/{clean_path(each.mount_path)}",
                sub_path=clean_path(_sub_path(each, variables)),
                read_only=each.read_only or each.name in read_only,
            )
            for each in container.volume_mounts
        ),
    )


def _sub_path(mount: VolumeMount, variables: Mapping[str, str]) -> str:
    """Resolves and validates the `subPath` or `subPathExpr` of a mount."""
    path = mount.sub_path
    if mount.sub_path_expr:
        names = filter(None, REFERENCE.findall(mount.sub_path_expr))
        if missing := sorted({name for name in names if not variables.get(name)}):
            raise ConfigError(f"missing value for {', '.join(missing)}")
        path = expand_variables(mount.sub_path_expr, variables)
    if path.startswith("/"):
        raise ConfigError(f"error SubPath `{path}` must not be an absolute path")
    if ".." in path.split("/"):
        raise ConfigError(f"unable to provision SubPath `{path}`: must not contain '..'")
    return path
