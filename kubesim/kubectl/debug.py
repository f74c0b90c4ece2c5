"""`kubectl debug`: a container with tools, in a running Pod, in a copy of it, or on a node.

Upstream: k8s.io/kubectl/pkg/cmd/debug.
"""

import csv
from hashlib import sha256

from kubesim.api.image_names import REFERENCE
from kubesim.api.meta import field, merged, with_fields
from kubesim.api.resources import NODES, PODS
from kubesim.api.stored import Object
from kubesim.kubectl.builder import Info, has_files
from kubesim.kubectl.command import Command
from kubesim.kubectl.documents import from_yaml
from kubesim.kubectl.errors import KubectlError, quoted
from kubesim.kubectl.pods import containers_of, targets
from kubesim.kubectl.session import Session
from kubesim.kubectl.streams import attach_when_started

PROFILES: dict[str, Object] = {  # The security context of the container.
    "legacy": {},
    "general": {"capabilities": {"add": ["SYS_PTRACE"]}},
    "baseline": {},
    "restricted": {
        "allowPrivilegeEscalation": False,
        "capabilities": {"drop": ["ALL"]},
        "runAsNonRoot": True,
        "seccompProfile": {"type": "RuntimeDefault"},
    },
    "netadmin": {"capabilities": {"add": ["NET_ADMIN", "NET_RAW"]}},
    "sysadmin": {"privileged": True},
}
CONFINED = ("baseline", "restricted")
LETTERS = "bcdfghjklmnpqrstvwxz2456789"
NOT_ROOT = (
    "Non-root user is configured for the entire target Pod, and some capabilities granted by debug profile may not "
    'work. Please consider using "--custom" with a custom profile that specifies "securityContext.runAsUser: 0".'
)


async def debug(session: Session) -> None:
    """Creates the debug container, and attaches to it with -i."""
    command = session.command
    _check(command, has_target=bool(command.arguments) or has_files(session))
    if command.flag("target"):
        _print_unless_quiet(
            session,
            f"Targeting container {quoted(command.flag('target'))}. If you don't see processes from this container it "
            "may be because the container runtime doesn't support this feature.",
        )
    if command.flag("profile") == "legacy":
        session.err(
            "--profile=legacy is deprecated and planned to be removed in v1.39. "
            'It is recommended to specify other profile, for example "--profile=general".\n'
        )
    for info in await targets(session, command.arguments):
        if (row := info.resource) not in (PODS, NODES):
            raise KubectlError(f'"{row.group}/{row.version}, Kind={row.kind}" not supported by debug')
        make = _on_node if row == NODES else _in_copy if command.flag("copy-to") else _in_pod
        pod, container = await make(session, info)
        if container and command.switch("attach" if "attach" in command.flags else "stdin"):
            await attach_when_started(session, info.namespace or session.namespace, pod, container)


def _check(command: Command, *, has_target: bool) -> None:
    image = command.flag("image")
    copy = command.flag("copy-to")
    policy = command.flag("image-pull-policy")
    is_vague = not image and not command.flag("container")
    only_copies = [name for name in ("replace", "same-node") if command.switch(name)]
    if command.flag("set-image"):
        only_copies.append("set-image")
    problems = {
        f"unknown profile: {command.flag('profile')}": command.flag("profile") not in PROFILES,
        "you must specify --container or create a new container using --image in order to attach.": is_vague
        and command.switch("attach"),
        "you must specify --image, --set-image or command arguments.": copy
        and not (image or command.flag("set-image") or command.rest),
        "you must specify an existing container or a new image when specifying args.": copy
        and command.rest
        and is_vague,
        **{f"--{name} may only be used with --copy-to.": not copy for name in only_copies},
        "you must specify --image when not using --copy-to.": not copy and not image,
        f"invalid image name {quoted(image)}: invalid reference format": image and not REFERENCE.fullmatch(image),
        "NAME or filename is required for debug": not has_target,
        f"invalid image pull policy: {policy}": policy not in ("", "Always", "IfNotPresent", "Never"),
        "--target is incompatible with --copy-to. Use --share-processes instead.": copy and command.flag("target"),
        "-i/--stdin is required for containers with -t/--tty=true": command.switch("tty")
        and not command.switch("stdin"),
    }
    for words, holds in problems.items():
        if holds:
            raise KubectlError(words)


async def _in_pod(session: Session, info: Info) -> tuple[str, str]:
    """Adds an ephemeral container: the only kind that can be added to a running Pod. It cannot be removed."""
    container = _container(session, {"name": _new_name(session, info)}, info)
    container = with_fields(container, {"targetContainerName": session.command.flag("target") or None})
    spec = info.object["spec"]
    order = [{"name": each["name"]} for each in (*spec.get("ephemeralContainers", ()), container)]
    patch = {"spec": {"$setElementOrder/ephemeralContainers": order, "ephemeralContainers": [container]}}
    await session.client.patch(PODS, info.name, patch, info.namespace, subresource="ephemeralcontainers")
    return info.name, container["name"]


async def _in_copy(session: Session, info: Info) -> tuple[str, str]:
    command = session.command
    images = _pairs(session.command, "set-image")
    for container, image in images.items():
        if not REFERENCE.fullmatch(image):
            words = f"invalid image name {quoted(image)} for container {quoted(container)}: invalid reference format"
            raise KubectlError(words)
    name = session.command.flag("container")
    spec = with_fields(info.object["spec"], {"ephemeralContainers": None})
    spec = spec if command.switch("same-node") else with_fields(spec, {"nodeName": None})
    if "share-processes" in command.flags:
        spec["shareProcessNamespace"] = command.switch("share-processes")
    spec["containers"] = [
        each | {"image": images.get(each["name"], images.get("*", each["image"]))} for each in spec["containers"]
    ]
    metadata = {key: value for key, value in info.object["metadata"].items() if key in ("labels", "annotations")}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": command.flag("copy-to"), **metadata}, "spec": spec}
    if name not in containers_of(pod):
        if not command.flag("image") and not images:
            raise KubectlError("you must specify image when creating new container")
        name = _new_name(session, info) if command.flag("image") else ""
        spec["containers"] += [{"name": name}] if name else []
    for key in (key for key in ("containers", "initContainers") if key in spec):
        spec[key] = [_container(session, each, info) if each["name"] == name else each for each in spec[key]]
    await session.client.create(PODS, _left_alone(pod, command) if name else pod, info.namespace)
    if command.switch("replace"):
        await session.client.delete(PODS, info.name, info.namespace, grace_period_seconds=0)
    return command.flag("copy-to"), name


def _left_alone(pod: Object, command: Command) -> Object:
    """Removes labels, so that no Service or ReplicaSet selects the copy, and probes, so that it is not restarted."""
    if command.flag("profile") == "legacy":
        return with_fields(pod, {"labels": None}, "metadata")
    marks = {key: None for key in ("labels", "annotations") if not command.switch(f"keep-{key}")}
    probes = {
        f"{kind}Probe": None for kind in ("liveness", "readiness", "startup") if not command.switch(f"keep-{kind}")
    }
    spec = {
        "containers": [with_fields(each, probes) for each in pod["spec"]["containers"]],
        "initContainers": pod["spec"].get("initContainers") if command.switch("keep-init-containers") else None,
        "shareProcessNamespace": pod["spec"].get("shareProcessNamespace", True),
    }
    return merged(pod, {"metadata": marks, "spec": spec})


async def _on_node(session: Session, info: Info) -> tuple[str, str]:
    profile = session.command.flag("profile")
    container = session.command.flag("container") or "debugger"
    revision = (await session.client.list(PODS, session.namespace)).revision
    name = f"node-debugger-{info.name}-{_suffix(info, revision)}"
    _print_unless_quiet(session, f"Creating debugging pod {name} with container {container} on node {info.name}.")
    bare: Object = {"name": container}
    spec: Object = {"nodeName": info.name, "restartPolicy": "Never", "tolerations": [{"operator": "Exists"}]}
    if profile not in CONFINED:
        spec |= {"hostIPC": True, "hostNetwork": True, "hostPID": True}
    if profile not in (*CONFINED, "netadmin"):
        spec["volumes"] = [{"name": "host-root", "hostPath": {"path": "/"}}]
        bare["volumeMounts"] = [{"name": "host-root", "mountPath": "/host"}]
    spec["containers"] = [_container(session, bare, info)]
    metadata = {"name": name, "labels": {"app.kubernetes.io/managed-by": "kubectl-debug"}}
    await session.client.create(
        PODS, {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}, session.namespace
    )
    return name, container


def _container(session: Session, before: Object, target: Info) -> Object:
    """Builds the container from the flags and the profile."""
    command = session.command
    profile = session.command.flag("profile")
    security = {} if (profile, target.resource) == ("general", NODES) else PROFILES[profile]
    if added := field(security, "capabilities.add"):
        security = {"capabilities": {"add": [*(field(before, "securityContext.capabilities.add") or ()), *added]}}
    given = {
        "image": command.flag("image"),
        "imagePullPolicy": command.flag("image-pull-policy"),
        "env": [{"name": name, "value": value} for name, value in _pairs(command, "env").items()],
        "args" if command.switch("arguments-only") else "command": list(command.rest),
        "securityContext": security,
        **{name: command.switch(name) for name in ("stdin", "tty")},
    }
    dropped = ["stdin", "tty", *["args"] * bool(command.rest), *["securityContext"] * (profile in CONFINED)]
    container = merged(with_fields(before, dict.fromkeys(dropped)), {key: each for key, each in given.items() if each})
    container = merged(container, _custom(session))
    is_mighty = field(container, "securityContext.privileged") or field(container, "securityContext.capabilities.add")
    if (
        is_mighty
        and field(target.object, "spec.securityContext.runAsUser")
        and field(container, "securityContext.runAsUser") != 0
    ):
        session.warn(NOT_ROOT)
    return container


def _custom(session: Session) -> Object:
    if not (path := session.command.flag("custom")):
        return {}
    data = session.read_file(path, "must pass a container spec json file for custom profile: ")
    try:
        custom = dict(from_yaml(data.decode()))
    except (TypeError, ValueError) as error:
        raise KubectlError(f"{path} does not contain a valid container spec: {error}") from None
    if custom.keys() & {"name", "command", "image", "lifecycle", "volumeDevices"}:
        raise KubectlError("name, command, image, lifecycle and volume devices are not modifiable via custom profile")
    return custom


def _pairs(command: Command, flag: str) -> dict[str, str]:
    """Parses `a=1,b=2`. The value of a single pair may contain commas."""
    pairs: list[str] = []
    for text in command.flags.get(flag, ()):
        pairs += [text] if text.count("=") == 1 else next(csv.reader(text.splitlines()), [])
    for pair in pairs:
        if "=" not in pair:
            raise command.misused(
                f'invalid argument {quoted(pair)} for "--{flag}" flag: {pair} must be formatted as key=value'
            )
    return dict(pair.partition("=")[::2] for pair in pairs)


def _new_name(session: Session, info: Info) -> str:
    if name := session.command.flag("container"):
        return name
    name = f"debugger-{_suffix(info, len(containers_of(info.object)))}"
    _print_unless_quiet(session, f"Defaulting debug container name to {name}.")
    return name


def _suffix(info: Info, number: int) -> str:
    """A random-looking five-character suffix that is the same in every run with the same seed."""
    digest = sha256(f"{info.object['metadata']['uid']}/{number}".encode()).digest()
    return "".join(LETTERS[byte % len(LETTERS)] for byte in digest[:5])


def _print_unless_quiet(session: Session, line: str) -> None:
    if not session.command.switch("quiet"):
        session.say(line)
