"""Builds the Pod of a service: its container, its volumes, and init containers that wait for its dependencies."""

import base64
import posixpath
import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import msgspec

from kubesim.api.files import read_file
from kubesim.api.quantity import BINARY_SI, format_quantity
from kubesim.api.stored import Object
from kubesim.api.validation.metadata import dns_subdomain
from kubesim.importing.compose.errors import ComposeError
from kubesim.importing.compose.objects.context import (
    PORT_MAX,
    Context,
    add_once,
    dns_name,
    literal,
    manifest,
    non_empty,
    numbered,
)
from kubesim.importing.compose.objects.losses import NO_NEW_PRIVILEGES, PULL_POLICIES
from kubesim.importing.compose.objects.own_host import with_localhost
from kubesim.importing.compose.objects.placement import placement_of, resources_of
from kubesim.importing.compose.objects.project_files import (
    NOT_IN_KEY,
    UnsuitableFilesError,
    holds_data,
    needs_server_side_apply,
    read_project_files,
)
from kubesim.importing.compose.origins import read_env_files
from kubesim.importing.compose.schema.service import FileMount, Hook, Mount, Service

WAITING_IMAGE = "busybox:1.37"
# Without -w, an attempt hangs if the name already resolves but kube-proxy has no rule for the Service yet.
WAIT_FOR_PORT = "until nc -z -w 2 {name} {port}; do sleep 1; done"
WAIT_FOR_NAME = "until nslookup {name}.$(cat {folder}/namespace).svc.cluster.local; do sleep 1; done"
ACCOUNT_FOLDER = "/var/run/secrets/kubernetes.io/serviceaccount"
ACCOUNT_PARENTS = ("/run", "/run/secrets", "/var/run", "/var/run/secrets")  # /var/run links to /run.
SYSTEM_USERS = {"root": 0, "nobody": 65534}


def pod_spec(context: Context, name: str, objects: list[Object]) -> Object:
    """The Pod spec. The ConfigMaps, Secrets and PVCs that it refers to are added to `objects`."""
    service = context.services[name]
    init_containers: dict[str, Object] = {}
    mounts = _prepare(context, name, init_containers, {}, objects)
    spec = non_empty(
        {
            "initContainers": list(init_containers.values()),
            "containers": [_container(context, name, mounts, objects)],
            "volumes": list(mounts.volumes.values()),
            **placement_of(context, name),
            "hostname": dns_name(service.hostname),
            # The pause container becomes process 1 and reaps zombies, as the init process of Docker does.
            "shareProcessNamespace": service.init and service.pid != "host",
            "hostNetwork": service.network_mode == "host",
            "dnsPolicy": "ClusterFirstWithHostNet" if service.network_mode == "host" else "",
            "hostPID": service.pid == "host",
            "hostIPC": service.ipc == "host",
            "hostAliases": _host_aliases(context, name),
            "dnsConfig": non_empty(
                {
                    "nameservers": service.dns,
                    "searches": service.dns_search,
                    "options": [
                        non_empty(dict(zip(("name", "value"), option.split(":", 1), strict=False)))
                        for option in service.dns_opt
                    ],
                }
            ),
            "securityContext": non_empty(
                {
                    "supplementalGroups": [int(group) for group in service.group_add if group.isdigit()],
                    "sysctls": [{"name": key, "value": value or ""} for key, value in service.sysctls.items()],
                }
            ),
            "terminationGracePeriodSeconds": None
            if service.stop_grace_period is None
            else round(service.stop_grace_period),
        }
    )
    reads_account = any(ACCOUNT_FOLDER in word for each in init_containers.values() for word in each.get("command", ()))
    if _blocks_token_mount(mounts) and not reads_account:
        spec["automountServiceAccountToken"] = False
    return spec


def _blocks_token_mount(mounts: Mounts) -> bool:
    """A container does not start if the directory for its ServiceAccount token would be in a read-only volume."""
    parents = (each for each in mounts.mounts if each["mountPath"] in ACCOUNT_PARENTS)
    return any(each.get("readOnly") or "configMap" in mounts.volumes[each["name"]] for each in parents)


def _pull_policy(context: Context, name: str) -> str:
    image = context.image(name)
    policy = PULL_POLICIES.get(context.services[name].pull_policy, "")
    is_built = any(each.build and context.image(key) == image for key, each in context.services.items())
    if is_built and policy == "Always" and "/" not in image:
        context.say(name, f'pull_policy "always" is lost: no registry can have the built image {image}')
        return "IfNotPresent"
    return policy or ("IfNotPresent" if is_built else "")


def _container(context: Context, name: str, mounts: Mounts, objects: list[Object], *, is_init: bool = False) -> Object:
    service = context.services[name]
    known = service.environment
    ports = {} if is_init else context.ports(name)
    return non_empty(
        {
            "name": context.names[name],
            "image": context.image(name),
            "imagePullPolicy": _pull_policy(context, name),
            "command": [literal(word, known) for word in service.entrypoint or ()],
            "args": [literal(word, known) for word in service.command or ()],
            "workingDir": service.working_dir,
            "ports": [
                {"containerPort": port, **({"protocol": protocol} if protocol != "TCP" else {})}
                for port, protocol in ports
            ],
            "envFrom": _files(context, name, objects),
            "env": _variables(context, name, service.environment, objects),
            "resources": resources_of(service),
            "readinessProbe": None if is_init else readiness_probe(context, name),
            "lifecycle": {} if is_init else _hooks(context, name),
            "volumeMounts": mounts.mounts,
            "securityContext": _security(context, name, service.user),
            "stdin": service.stdin_open,
            "tty": service.tty,
        }
    )


def _prepare(
    context: Context, name: str, init_containers: dict[str, Object], volumes: dict[str, Object], objects: list[Object]
) -> Mounts:
    """Adds the init containers and volumes that a service needs to those of a Pod, and returns the service's mounts."""
    service = context.services[name]
    for other, dependency in service.depends_on.items():
        if other not in context.services or context.names[other] in init_containers:
            continue
        if dependency.condition == "service_healthy":
            waiting = _waiting(context, other)
            init_containers[waiting["name"]] = waiting
        elif dependency.condition == "service_completed_successfully":
            mounts = _prepare(context, other, init_containers, volumes, objects)
            init_containers[context.names[other]] = _container(context, other, mounts, objects, is_init=True)
    mounts = mounts_of(context, name, volumes, objects)
    for number, hook in enumerate(service.pre_start, 1):
        unused = next(each for each in numbered(f"pre-start-{number}") if each not in init_containers)
        init_containers[unused] = _hook_container(context, name, hook, mounts, objects) | {"name": unused}
    return mounts


def _waiting(context: Context, name: str) -> Object:
    """An init container that waits until a service is ready: only then does its name resolve to a Pod."""
    own = context.names[name]
    ports = [port for port, protocol in context.ports(name) if protocol == "TCP"]
    line = WAIT_FOR_PORT.format(name=own, port=ports[0]) if ports else ""
    line = line or WAIT_FOR_NAME.format(name=own, folder=ACCOUNT_FOLDER)
    return {"name": dns_name(f"wait-for-{own}"), "image": WAITING_IMAGE, "command": ["sh", "-c", line]}


def _hook_container(context: Context, name: str, hook: Hook, mounts: Mounts, objects: list[Object]) -> Object:
    """The container for a `pre_start` command, which inherits the settings and volumes of its service."""
    service = context.services[name]
    environment = service.environment | hook.environment
    return non_empty(
        {
            **_container(context, name, mounts, objects, is_init=True),
            "image": hook.image or context.image(name),
            "command": [literal(word, environment) for word in hook.command],
            "args": None,
            "workingDir": hook.working_dir or service.working_dir,
            "env": _variables(context, name, environment, objects),
            "securityContext": _security(context, name, hook.user or service.user),
        }
    )


def _hooks(context: Context, name: str) -> Object:
    """Converts `post_start` and `pre_stop`. Kubernetes allows one command for each."""
    service = context.services[name]
    found = {}
    for field, key in (("post_start", "postStart"), ("pre_stop", "preStop")):
        hooks: list[Hook] = getattr(service, field)
        if hooks:
            found[key] = {"exec": {"command": hooks[0].command}}
        if len(hooks) > 1:
            context.say(name, f"{field}: only the first of {len(hooks)} commands is kept")
    return found


def _security(context: Context, name: str, run_as: str) -> Object:
    service = context.services[name]
    user, _, group = run_as.partition(":")
    numbers = {text: int(text) if text.isdigit() else SYSTEM_USERS.get(text) for text in (user, group) if text}
    for text, number in numbers.items():
        if number is None:
            context.say(name, f'the user "{text}" is lost: Kubernetes needs a numeric user ID')
    identity = {"runAsUser": numbers.get(user), "runAsGroup": numbers.get(group)}
    capabilities = {
        "add": [each.removeprefix("CAP_") for each in service.cap_add],
        "drop": [each.removeprefix("CAP_") for each in service.cap_drop],
    }
    confined = not service.privileged and any(option in NO_NEW_PRIVILEGES for option in service.security_opt)
    return {
        **{key: value for key, value in identity.items() if value is not None},
        **non_empty(
            {
                "privileged": service.privileged,
                "readOnlyRootFilesystem": service.read_only,
                "capabilities": non_empty(capabilities),
            }
        ),
        **({"allowPrivilegeEscalation": False} if confined else {}),
    }


def _host_aliases(context: Context, name: str) -> list[Object]:
    """`extra_hosts`, by address."""
    found: dict[str, list[str]] = {}
    for host, addresses in context.services[name].extra_hosts.items():
        for address in addresses:
            if address == "host-gateway":
                context.say(name, f'the host "{host}" is lost: Pods have no hostname for your machine')
            elif dns_subdomain(host.lower()):
                context.say(name, f'the host "{host}" is lost: it is not a valid DNS name')
            else:
                found.setdefault(address.strip("[]"), []).append(host.lower())
    return [{"ip": address, "hostnames": hosts} for address, hosts in found.items()]


# Environment variables: plain values in the Pod, passwords in a Secret, files in a ConfigMap.

SECRET_NAME = re.compile(
    r"PASSW|PASSPHRASE|SECRET|TOKEN|CREDENTIAL|(API|PRIVATE|ACCESS|ENCRYPTION)_?KEY|_(PASS|PWD)$", re.I
)
LOGIN = re.compile(r"://[^/@:\s]*:[^/@\s]+@|:[^:@\s]+@tcp\(|\b(password|pwd)=", re.I)
ENV_SUFFIX = re.compile(r"\.?env\b")
ADDRESS_NAME = re.compile(r"HOST|URL|URI|ADDR|SERVER|ENDPOINT|BROKER|NODES?$", re.I)
BEFORE_HOST = r"(?<!/)//|@|@tcp\(|(?i:host|server)=|(?:^|,)(?=[\w.-]+:\d+(?:[,/]|$))"
AFTER_HOST = r"(?=[:/,?;)\s]|$)(?!:[^/@,\s]*@)"  # In `NAME:password@`, NAME is a user.


def _variables(context: Context, name: str, written: Mapping[str, str | None], objects: list[Object]) -> list[Object]:
    """The `env` field of a container. The Secret that it refers to is added to `objects`."""
    given = {key: context.found.variables.get(key) if value is None else value for key, value in written.items()}
    values = {key: _with_new_names(context, name, key, value) for key, value in given.items() if value is not None}
    secrets = {key: NOT_IN_KEY.sub(".", key) for key, value in values.items() if _is_secret(key, value)}
    data = {secrets[key]: values[key] for key in secrets}
    secret = context.unique_name("secrets", context.names[name], ("environment", name, data))
    if secrets:
        add_once(objects, manifest("v1", "Secret", secret, stringData=data))
    return [
        {"name": key, "valueFrom": {"secretKeyRef": {"name": secret, "key": secrets[key]}}}
        if key in secrets
        else {"name": key, "value": literal(value, values)}
        for key, value in values.items()
    ]


def _is_secret(key: str, value: str) -> bool:
    """Whether a value belongs in a Secret, which fewer users may read than Pods."""
    return bool(value) and (
        (
            bool(SECRET_NAME.search(key))
            and not key.endswith("_FILE")
            and value.lower() not in ("true", "false", "yes", "no")
        )
        or bool(LOGIN.search(value))
    )


def _files(context: Context, name: str, objects: list[Object]) -> list[Object]:
    """A ConfigMap for each file, and a Secret for the passwords in it. Services that share the file share them."""
    found = []
    for path, written in read_env_files(context.found, name, context.report_unset):
        values = {key: _with_new_names(context, name, key, value) for key, value in written.items()}
        secrets = {key: value for key, value in values.items() if _is_secret(key, value)}
        plain = {key: value for key, value in values.items() if key not in secrets}
        stem = dns_name(ENV_SUFFIX.sub("", path.name)) or dns_name(path.parent.name) or "project"
        for section, kind, field, data, reference in (
            ("configs", "ConfigMap", "data", plain, "configMapRef"),
            ("secrets", "Secret", "stringData", secrets, "secretRef"),
        ):
            if data:
                config = context.unique_name(section, context.file_name(path, f"{stem}-env"), data)
                found.append({reference: {"name": config}})
                add_once(objects, manifest("v1", kind, config, **{field: data}))
    return found


def _with_new_names(context: Context, service: str, key: str, value: str) -> str:
    """Updates addresses in a value for services that were renamed because their names are invalid in Kubernetes."""
    before = rf"{BEFORE_HOST}|^|," if ADDRESS_NAME.search(key) else BEFORE_HOST
    for old, new in context.renamed_hosts.items():
        value, count = re.subn(f"({before}){re.escape(old)}{AFTER_HOST}", rf"\g<1>{new}", value)
        if count:
            context.say(service, f'{key}: the host "{old}" is now called "{new}"')
    return value


# A health check becomes a readiness probe.
#
# Docker does not restart an unhealthy container; other services only wait for it (`service_healthy`). Readiness works
# the same way: a Service has an endpoint as soon as its Pod is ready.

# A request with a variable, a pipe or another command does not match, because it needs the shell.
REQUEST = re.compile(
    r"""(?:curl|wget)(?:\s+-[-\w=/.]+)*\s+["']?(?:http://)?(?:localhost|127\.0\.0\.1)(?::(?P<port>[1-9]\d{0,4}))?"""
    r"""(?P<path>[/?](?:[-\w/.~%?=:,+@]|&(?=\w+=))*)?["']?(?:\s+-[-\w=/.]+)*(?:\s*\|\|\s*exit\s+1)?\s*"""
)
HTTP_PORT = 80
METHOD_OR_LOGIN = re.compile(r"\s(-X(?!GET)|--(method|post-|user=|http-user=))")
FAILS_ON_STATUS = re.compile(r"^wget|\s(-[A-Za-z]*f|--fail)")  # Without -f, curl also succeeds with a 401 or a 404.


def readiness_probe(context: Context, name: str) -> Object | None:
    """The probe of a service that has a health check."""
    service = context.services[name]
    check = service.healthcheck
    if check is None or check.disable or not check.test or check.test[0] == "NONE":
        return None
    given = check.model_fields_set
    test = with_localhost(check.test, (name, *context.other_hostnames(name)))
    if test != list(check.test):
        context.say(name, "the health check now calls localhost: a Service leads only to Pods that are already ready")
    action = _action(test, service)
    return {
        **action,
        **({"periodSeconds": max(1, round(check.interval))} if "interval" in given else {}),
        # The default probe timeout in Kubernetes is one second, which is short for a command.
        **({"timeoutSeconds": max(1, round(check.timeout))} if "timeout" in given or "exec" in action else {}),
        **({"failureThreshold": max(1, check.retries)} if "retries" in given else {}),
    }


def _action(test: list[str], service: Service) -> Object:
    """The probe action. The kubelet itself sends a request to the container; any other check runs as a command."""
    how, *words = test
    line = words[0] if how == "CMD-SHELL" and words else " ".join(words)
    found = REQUEST.fullmatch(line)
    is_like_probe = FAILS_ON_STATUS.search(line) and not METHOD_OR_LOGIN.search(line)
    if found and is_like_probe and (port := int(found["port"] or HTTP_PORT)) <= PORT_MAX:
        path = (found["path"] or "").removeprefix("/")
        return {"httpGet": {"path": f"/{path}", "port": port}}
    if how == "CMD-SHELL":
        command = ["sh", "-c", line]
    elif how == "CMD":
        command = words
    else:
        command = test
    return {"exec": {"command": [literal(word, service.environment) for word in command]}}


# Mounts: PVCs, project files, configs, secrets and in-memory volumes.
#
# A named volume becomes a PersistentVolumeClaim. A directory on the user's machine does not exist on the nodes, so its
# files become a ConfigMap, an empty or missing directory becomes a PVC, and the code that an image is built from
# stays in the image.

CLAIM_SIZE = "1Gi"
# Docker copies the image's files into a new volume, but Kubernetes does not.
DEPENDENCY_DIRECTORIES = ("node_modules", "vendor", ".venv", "venv", "bundle")
PRIVATE_FILE = re.compile(r"\.(env|key|pem)$|\.env\.|secret|password", re.I)
MACHINE_FOLDERS = ("/dev", "/etc", "/lib", "/proc", "/run", "/sys", "/usr", "/var/lib/docker", "/var/log", "/var/run")


class Mounts(msgspec.Struct, frozen=True):
    """The volumes of a Pod, and where its container mounts them."""

    volumes: dict[str, Object]  # By name.
    mounts: list[Object]

    def add(self, name: str, volume: Object, target: str, **options: Any) -> None:
        """Mounts a volume in place of any earlier mount at `target`. A name that another volume has gets a number."""
        for unique in numbered(name):
            named = {"name": unique, **volume}
            if unique not in self.volumes or (self.volumes[unique] == named and "emptyDir" not in volume):
                break
        self.volumes[unique] = named
        self.mounts[:] = [each for each in self.mounts if each["mountPath"] != target]
        self.mounts.append({"name": unique, "mountPath": target, **non_empty(options)})


def mounts_of(context: Context, name: str, volumes: dict[str, Object], objects: list[Object]) -> Mounts:
    """The mounts of a service. Adds their volumes to the Pod's `volumes`, and their PVCs and files to `objects`."""
    service = context.services[name]
    found = Mounts(volumes, [])
    binds = (each for each in service.volumes if each.type == "bind")
    code = tuple(f"{each.target}/" for each in binds if _is_code(context, name, Path(each.source)))
    for mount in service.volumes:
        if mount.type == "volume" and not mount.source and mount.target.startswith(code):
            continue  # It only kept a bind mount from hiding a directory of the image.
        if service.build and mount.type == "volume" and posixpath.basename(mount.target) in DEPENDENCY_DIRECTORIES:
            context.say(name, f"{mount.target}: the volume is not mounted, because it would hide the image's files")
        else:
            _mount(context, name, mount, found, objects)
    for text in service.tmpfs:
        target = text.partition(":")[0]
        found.add(_volume_name(target), {"emptyDir": {"medium": "Memory"}}, target)
    if service.shm_size is not None:
        found.add("shm", _memory(service.shm_size), "/dev/shm")
    for kind, files in (("configs", service.configs), ("secrets", service.secrets)):
        for file in files:
            _mount_file(context, kind, file, found, objects)
    return found


def _mount(context: Context, service: str, mount: Mount, found: Mounts, objects: list[Object]) -> None:
    """Mounts one volume, or reports why it is not mounted."""
    options = {"readOnly": mount.read_only, "subPath": mount.volume.subpath}
    if mount.type == "volume" and mount.source:
        claim = _claim_of_volume(context, service, mount.source, objects)
        found.add(claim, {"persistentVolumeClaim": {"claimName": claim}}, mount.target, **options)
    elif mount.type == "volume":
        found.add(_volume_name(mount.target), {"emptyDir": {}}, mount.target, readOnly=mount.read_only)
    elif mount.type == "tmpfs":
        found.add(_volume_name(mount.target), _memory(mount.tmpfs.size), mount.target, readOnly=mount.read_only)
    elif mount.type == "image":
        found.add(dns_name(mount.source), {"image": {"reference": mount.source}}, mount.target)
    elif mount.type == "bind":
        _bind(context, service, mount, found, objects)
    else:
        context.say(service, f"{mount.target}: a volume of type {mount.type} has no Kubernetes equivalent")


def _memory(size: int | None) -> Object:
    return {"emptyDir": {"medium": "Memory", **({"sizeLimit": _bytes(size)} if size else {})}}


def _bytes(size: int) -> str:
    return format_quantity(size * 1000, BINARY_SI)


def _claim_of_volume(context: Context, service: str, name: str, objects: list[Object]) -> str:
    volume = context.found.project.volumes.get(name)
    claim = context.declared_name("volumes", name)
    if volume is not None and volume.external:
        context.say(service, f'the PersistentVolumeClaim "{claim}" must already exist: the volume is external')
        return claim
    if volume is not None and volume.driver_opts:
        context.say(service, f"{name}: driver_opts are lost; the cluster's StorageClass provides the volume")
    _claim(context, claim, objects)
    return claim


def _claim(context: Context, name: str, objects: list[Object]) -> None:
    resources = {"requests": {"storage": CLAIM_SIZE}}
    add_once(
        objects,
        manifest("v1", "PersistentVolumeClaim", name, spec={"accessModes": ["ReadWriteOnce"], "resources": resources}),
    )
    context.say("", f"each volume requests {CLAIM_SIZE}: Compose files do not specify a size")


def _bind(context: Context, service: str, mount: Mount, found: Mounts, objects: list[Object]) -> None:
    """Converts a bind mount from the user's machine."""
    path = Path(mount.source)
    if _is_code(context, service, path):
        context.say(service, f"{mount.target}: {path.name}/ is not mounted; the code is expected to be in the image")
        return
    is_own = path.resolve().is_relative_to(context.found.folder.resolve())
    is_system = mount.source == "/" or any(map(path.is_relative_to, MACHINE_FOLDERS))
    if not is_own and (path.suffix or is_system):
        kept = {"readOnly": mount.read_only}
        found.add(_volume_name(mount.target), {"hostPath": {"path": mount.source}}, mount.target, **kept)
        context.say(service, f"{mount.target}: {mount.source} is a path on the node, not on your machine")
        return
    problem = "" if is_own else "it is outside the project"
    try:
        if is_own and _mount_project_files(context, service, mount, found, objects):
            return
    except UnsuitableFilesError as error:
        problem = str(error)
    claim, first = _claim_of_folder(context, service, mount)
    _claim(context, claim, objects)
    found.add(claim, {"persistentVolumeClaim": {"claimName": claim}}, mount.target, readOnly=mount.read_only)
    if problem and service == first:
        advice = "Build code into the image, and copy data into the running container with `kubectl cp`"
        context.say(service, f"{mount.target}: an empty volume replaces {path.name}, because {problem}. {advice}")


def _is_code(context: Context, service: str, path: Path) -> bool:
    """Whether a directory is the build context, or a directory in it to which no service writes data."""
    build = context.services[service].build
    if build is None or not path.is_relative_to(build.context) or not path.is_dir():
        return False
    writable_at = _writable_at(context, path)
    return path == Path(build.context) or not writable_at or not holds_data(path, context.found.folder, writable_at)


def _writable_at(context: Context, path: Path) -> list[str]:
    """The paths at which any service mounts a file or a directory without `:ro`."""
    mounts = (one for each in context.services.values() for one in each.volumes if Path(one.source) == path)
    return [each.target for each in mounts if not each.read_only]


def _mount_project_files(context: Context, service: str, mount: Mount, found: Mounts, objects: list[Object]) -> bool:
    """Mounts a file or a directory as a ConfigMap; False if there are no files. Raises UnsuitableFilesError."""
    path = Path(mount.source)
    files = read_project_files(path, context.found.folder, _writable_at(context, path))
    if not files.items:
        return False
    name = context.file_name(path, f"{context.names[service]}-{dns_name(path.name) or 'files'}")
    name = context.unique_name("configs", name, path)
    config_map = manifest("v1", "ConfigMap", name, data=files.data, binaryData=files.binary_data)
    add_once(objects, config_map)
    source = {"name": name, "items": files.items} if files.needs_items else {"name": name}
    found.add(name, {"configMap": source}, mount.target, subPath="" if path.is_dir() else path.name)
    if (path.is_dir() or files.binary_data) and not mount.read_only:
        shown = f"{path.name}/" if path.is_dir() else path.name
        context.say(service, f"{mount.target}: {shown} becomes a read-only ConfigMap; use a named volume for data")
    if private := [item["path"] for item in files.items if PRIVATE_FILE.search(f"{path.name}/{item['path']}")]:
        context.say(service, f'the ConfigMap "{name}" contains {", ".join(private)}; move credentials into `secrets`')
    if needs_server_side_apply(config_map):
        context.say("", f'the ConfigMap "{name}" is so large that it needs `kubectl apply --server-side`')
    return True


def _claim_of_folder(context: Context, service: str, mount: Mount) -> tuple[str, str]:
    """The name of the PVC that replaces a directory for all services that mount it, and the first such service."""
    path = Path(mount.source)
    users = [name for name, each in context.services.items() if any(Path(one.source) == path for one in each.volumes)]
    if len(users) == 1:
        return context.unique_name("volumes", f"{context.names[service]}-{_volume_name(mount.target)}", path), service
    claim = context.unique_name("volumes", context.file_name(path, f"shared-{dns_name(path.name) or 'files'}"), path)
    shared = f'{", ".join(users)} share {context.shown(mount.source)} as the PersistentVolumeClaim "{claim}"'
    context.say("", f"{shared}; to run on different nodes they need ReadWriteMany instead of ReadWriteOnce")
    return claim, users[0]


def _volume_name(target: str) -> str:
    return dns_name(posixpath.basename(target)) or "root"


def _mount_file(context: Context, kind: str, file: FileMount, found: Mounts, objects: list[Object]) -> None:
    """Mounts a config or a secret as a single file."""
    shared = getattr(context.found.project, kind)[file.source]
    name = context.declared_name(kind, file.source)
    target = file.target or file.source
    if not target.startswith("/"):
        target = f"/run/secrets/{target}" if kind == "secrets" else f"/{target}"
    if not shared.external:
        content = _content(context, shared.file, shared.environment, shared.content)
        add_once(objects, _file_object(kind, name, file.source, content))
    elif kind == "secrets":
        context.say("", f'the Secret "{name}" must already exist, with the key "{file.source}": it is external')
    else:
        context.say("", f'the ConfigMap "{name}" must already exist, with the key "{file.source}": it is external')
    source = {"secretName": name} if kind == "secrets" else {"name": name}
    mode = {"defaultMode": file.mode} if file.mode is not None else {}
    volume = {"secret" if kind == "secrets" else "configMap": {**source, **mode}}
    found.add(name, volume, target, subPath=file.source, readOnly=True)


def _content(context: Context, file: str, variable: str, text: str | None) -> bytes:
    if text is not None:
        return text.encode()
    if variable:
        if variable not in context.found.variables:
            context.report_unset(variable)
        return context.found.variables.get(variable, "").encode()
    try:
        return read_file(Path(file))
    except OSError as error:
        raise ComposeError(f"{file} cannot be read ({error.strerror})") from None


def _file_object(kind: str, name: str, key: str, content: bytes) -> Object:
    """A Secret or a ConfigMap with one file."""
    what = "Secret" if kind == "secrets" else "ConfigMap"
    try:
        return manifest("v1", what, name, **{"stringData" if kind == "secrets" else "data": {key: content.decode()}})
    except UnicodeDecodeError:
        field = "data" if kind == "secrets" else "binaryData"
        return manifest("v1", what, name, **{field: {key: base64.b64encode(content).decode()}})
