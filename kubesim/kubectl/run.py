"""`kubectl run`, `expose` and `autoscale`: create a Pod, a Service or a HorizontalPodAutoscaler from flags.

Upstream: the packages of these names in k8s.io/kubectl/pkg/cmd.
"""

import re
from contextlib import suppress

from kubesim.api import quantity
from kubesim.api.errors import NotFoundError
from kubesim.api.image_names import REFERENCE
from kubesim.api.meta import field
from kubesim.api.resources import HORIZONTAL_POD_AUTOSCALERS, PODS, SERVICES, resource_of
from kubesim.api.services import TERMINAL_PHASES
from kubesim.api.stored import Object
from kubesim.kubectl.builder import Info, continue_on_error, select
from kubesim.kubectl.command import Command, is_number
from kubesim.kubectl.create import create_one, int_or_text, send_new
from kubesim.kubectl.delete import delete_one, delete_options
from kubesim.kubectl.documents import from_yaml
from kubesim.kubectl.errors import KubectlError, PlainError, quoted
from kubesim.kubectl.patches import PATCH_TYPES, patched
from kubesim.kubectl.printing import Printer
from kubesim.kubectl.session import Session
from kubesim.kubectl.wait import deadline, has_condition, in_time, until
from kubesim.kubectl.writing import is_local_only, labels_in, new, omit_empty, pairs, typed

# The kinds that can be exposed: the path of the selector, and the error message if there is none.
SELECTORS = {
    "Pod": ("metadata.labels", "the pod has no labels and cannot be exposed"),
    "Service": ("spec.selector", "the service has no pod selector set"),
    "ReplicationController": ("spec.selector", "selector must be specified"),
    "Deployment": ("spec.selector.matchLabels", "invalid deployment: no selectors, therefore cannot be exposed"),
    "ReplicaSet": ("spec.selector.matchLabels", "invalid replicaset: no selectors, therefore cannot be exposed"),
}
SERVICE_NAME_LENGTH_MAX = 63
RESTART_POLICIES = ("Always", "OnFailure", "Never")
PULL_POLICIES = ("Always", "IfNotPresent", "Never")


async def run(session: Session) -> None:
    """Creates a bare Pod, and optionally attaches to it."""
    command = session.command
    printer = Printer(session, is_typed=True)
    attaches = command.switch("attach" if "attach" in command.flags else "stdin")
    _check_run(session, attaches=attaches)
    pod = _pod(command)
    made = [await send_new(session, _overridden(command, pod))]
    if command.switch("expose"):
        spec = {"ports": _ports(command, {}), "selector": pod["metadata"]["labels"]}
        service = new(SERVICES, command.arguments[0], {"labels": labels_in(command.flag("labels"))}, spec=spec)
        with continue_on_error(session, Info(SERVICES, session.namespace, command.arguments[0])):
            made.append(await send_new(session, service))
    if not attaches:
        for obj in made:
            printer.print(obj, "created")
        return
    infos = [Info(resource_of(obj), session.namespace, obj["metadata"]["name"]) for obj in made]
    try:
        await _attach(session, infos[0])
    finally:
        for info in infos if command.switch("rm") else ():
            with suppress(NotFoundError):
                await delete_one(session, info, delete_options(session, -1), is_quiet=command.switch("quiet"))


def _check_run(session: Session, *, attaches: bool) -> None:
    command = session.command
    image, pull, port = map(command.flag, ("image", "image-pull-policy", "port"))
    restart = _restart_policy(command)
    for is_wrong, words in (
        (
            restart not in RESTART_POLICIES,
            f"invalid restart policy: {restart}, valid values are: {', '.join(RESTART_POLICIES)}",
        ),
        (
            pull and pull not in PULL_POLICIES,
            f"invalid image pull policy: {pull}, valid values are: {', '.join(PULL_POLICIES)}",
        ),
        (not command.arguments, "NAME is required for run"),
        (not image, "--image is required"),
        (not REFERENCE.fullmatch(image), f"invalid image name {quoted(image)}: invalid reference format"),
        (
            command.switch("tty") and not command.switch("stdin"),
            "-i/--stdin is required for containers with -t/--tty=true",
        ),
        (command.switch("expose") and not port, "--port must be set when exposing a service"),
        (port and not is_number(port), "--port must be a number"),
        (command.switch("rm") and not attaches, "--rm should only be used for attached containers"),
        (
            attaches and session.dry_run,
            "--dry-run=[server|client] can't be used with attached containers options (--attach, --stdin, or --tty)",
        ),
    ):
        if is_wrong:
            raise KubectlError(words)


def _restart_policy(command: Command) -> str:
    return command.flag("restart") or ("OnFailure" if command.switch("stdin") else "Always")


def _pod(command: Command) -> Object:
    name, *words = *command.arguments, *command.rest
    container = {"name": name, "image": command.flag("image"), "resources": {}} | omit_empty(
        ports=command.flag("port") and [{"containerPort": int(command.flag("port"))}],
        **{"command" if command.switch("command") else "args": words},
        env=[
            omit_empty(name=key, value=value)
            for word in command.values("env")
            for key, value in pairs([word], "invalid env: {}").items()
        ],
        imagePullPolicy=command.flag("image-pull-policy"),
        securityContext=omit_empty(privileged=command.switch("privileged")),
        stdin=command.switch("stdin"),
        stdinOnce=command.switch("stdin") and not command.switch("leave-stdin-open"),
        tty=command.switch("tty"),
    )
    metadata = {
        "labels": labels_in(command.flag("labels")) or {"run": name},
        "annotations": pairs(command.values("annotations"), "invalid annotations format: {}"),
    }
    spec = {"containers": [container], "dnsPolicy": "ClusterFirst", "restartPolicy": _restart_policy(command)}
    return new(PODS, name, metadata, spec=spec)


def _number(text: str) -> int:
    if not is_number(text):
        raise KubectlError(f"strconv.Atoi: parsing {quoted(text)}: invalid syntax")
    return int(text)


def _overridden(command: Command, obj: Object) -> Object:
    if not command.flag("overrides"):
        return obj
    if command.flag("override-type") not in PATCH_TYPES:
        raise KubectlError(f"invalid override type: {command.flag('override-type')}")
    try:
        changed = patched(obj, from_yaml(command.flag("overrides")), PATCH_TYPES[command.flag("override-type")])
    except ValueError:
        raise KubectlError("Invalid JSON Patch") from None
    return typed(resource_of(obj), {**changed, "apiVersion": obj["apiVersion"], "kind": obj["kind"]})


async def _attach(session: Session, info: Info) -> None:
    """Attaches once the Pod is ready. If it is not restarted, kubectl ends with the exit code of its container."""
    from kubesim.kubectl.streams import attach_when_started

    command = session.command
    seconds = command.seconds("pod-running-timeout")
    restart = _restart_policy(command)
    async with in_time(deadline(seconds)):
        pod = await until(session, info, lambda pod: _has_ended(pod) or has_condition("ready", "true", pod))
    await attach_when_started(session, info.namespace, info.name, pod["spec"]["containers"][0]["name"])
    if restart == "Always" or command.switch("leave-stdin-open"):
        return
    async with in_time(deadline(seconds)):
        status = (await until(session, info, _has_ended))["status"]
    if status["phase"] == "Failed":
        name = f"pod {info.namespace}/{info.name}"
        end = field((status.get("containerStatuses") or [{}])[0], "state.terminated") or {}
        if not end.get("exitCode"):
            raise KubectlError(f"{name} failed with unknown exit code")
        raise PlainError(f"{name} terminated ({end.get('reason', '')})\n{end.get('message', '')}", end["exitCode"])


def _has_ended(pod: Object) -> bool:
    if not pod:
        raise NotFoundError('pods "" not found')
    return field(pod, "status.phase") in TERMINAL_PHASES


# -- expose -------------------------------------------------------------------------------------------


async def expose(session: Session) -> None:
    """Creates a Service with the selector, ports and labels of an object."""
    for info in await select(session, session.command.arguments, latest=False):
        with continue_on_error(session, info):
            await create_one(session, _overridden(session.command, _service(session.command, info)), done="exposed")


def _service(command: Command, info: Info) -> Object:
    obj = typed(info.resource, info.object)
    row = info.resource
    if row.kind not in SELECTORS:
        raise KubectlError(f"cannot expose a {row.kind}.{row.group}".removesuffix("."))
    path, problem = SELECTORS[row.kind]
    own = field(obj, path)
    if own and field(obj, "spec.selector.matchExpressions"):
        own = None
        problem = "couldn't convert expressions to map-based selector format"
    if not (selector := labels_in(command.flag("selector")) or own):
        raise KubectlError(f"couldn't retrieve selectors via --selector flag or introspection: {problem}")
    if not (ports := _ports(command, obj)) and command.flag("cluster-ip") != "None":
        raise KubectlError("couldn't find port via --port flag or introspection")
    if command.flag("session-affinity") not in ("", "None", "ClientIP"):
        raise KubectlError(f"unknown session affinity: {command.flag('session-affinity')}")
    spec = omit_empty(
        ports=ports,
        selector=selector,
        clusterIP=command.flag("cluster-ip"),
        type=command.flag("type"),
        externalIPs=command.flag("external-ip") and [command.flag("external-ip")],
        sessionAffinity=command.flag("session-affinity"),
        loadBalancerIP=command.flag("type") == "LoadBalancer" and command.flag("load-balancer-ip"),
    )
    labels = labels_in(command.flag("labels")) or obj["metadata"].get("labels")
    return new(SERVICES, command.flag("name") or info.name[:SERVICE_NAME_LENGTH_MAX], {"labels": labels}, spec=spec)


def _ports(command: Command, obj: Object) -> list[Object]:
    """The ports of --port, or else all that the object declares, each with its declared protocols."""
    containers = field(obj, "spec.template.spec.containers") or field(obj, "spec.containers") or [obj.get("spec", {})]
    declared: dict[int, list[str]] = {}
    for port in (port for container in containers for port in container.get("ports", ())):
        declared.setdefault(port.get("containerPort") or port.get("port"), []).append(port.get("protocol", "TCP"))
    numbers = list(map(_number, command.flag("port").split(","))) if command.flag("port") else list(declared)
    ports = []
    for at, number in enumerate(numbers, 1):
        protocols = command.values("protocol")[-1:] or declared.get(number, ["TCP"])
        for protocol in protocols:
            name = f"port-{at}-{protocol.lower()}" if len(protocols) > 1 else f"port-{at}" if len(numbers) > 1 else ""
            target = int_or_text(command.flag("target-port")) or number
            ports.append(omit_empty(name=name, protocol=protocol, port=number, targetPort=target))
    return ports


# -- autoscale ----------------------------------------------------------------------------------------


async def autoscale(session: Session) -> None:
    """Creates a HorizontalPodAutoscaler."""
    command = session.command
    least, most, percent = (int(command.flag(name)) for name in ("min", "max", "cpu-percent"))
    if most < 1:
        raise KubectlError(f"--max=MAXPODS is required and must be at least 1, max: {most}")
    if most < least:
        raise KubectlError(f"--max=MAXPODS must be larger or equal to --min=MINPODS, max: {most}, min: {least}")
    if percent > 0 and command.flag("cpu"):
        raise KubectlError("--cpu-percent and --cpu are mutually exclusive")
    wanted = omit_empty(cpu=f"{percent}%" if percent > 0 else command.flag("cpu"), memory=command.flag("memory"))
    metrics = [
        {"type": "Resource", "resource": {"name": name, "target": _target(name, text)}} for name, text in wanted.items()
    ]
    for info in await select(session, command.arguments, latest=False):
        with continue_on_error(session, info):
            row = info.resource
            if "scale" not in row.subresources:
                raise KubectlError(
                    f"cannot autoscale a {row.kind}: could not find scale subresource for {row.group}/{row.version}, "
                    f"Resource={row.plural} in discovery information"
                )
            target = {"kind": row.kind, "name": info.name, "apiVersion": row.api_version}
            spec = omit_empty(scaleTargetRef=target, minReplicas=max(least, 0), maxReplicas=most, metrics=metrics)
            made = new(HORIZONTAL_POD_AUTOSCALERS, command.flag("name") or info.name, spec=spec)
            await create_one(session, made, done="created" if is_local_only(session) else "autoscaled")


def _target(name: str, text: str) -> Object:
    """Parses a target: `70%` of the request, or a quantity. A bare number is in millicores or mebibytes."""
    if text.endswith("%"):
        if not text[:-1].isdecimal():
            raise KubectlError(f"invalid percentage value: {text[:-1]}")
        return {"type": "Utilization", "averageUtilization": int(text[:-1])}
    unit = {"cpu": "m", "memory": "Mi"}[name] if re.fullmatch("[0-9.]+", text) else ""
    try:
        return {"type": "AverageValue", "averageValue": quantity.canonical(text + unit)}
    except ValueError:
        raise KubectlError(f"invalid resource {name} value: {text}") from None
