"""Describes Pods and Pod templates."""

from urllib.parse import quote

from kubesim.api.quantity import milli, value
from kubesim.kubectl.describe.lines import (
    NONE,
    Context,
    Fields,
    Lines,
    amounts,
    annotation_lines,
    bracketed,
    column,
    controlled_by,
    given,
    go_bool,
    host_and_port,
    indented,
    labels,
    labels_and_annotations,
    names,
    phase,
    section,
    selector,
)
from kubesim.kubectl.describe.storage import volumes
from kubesim.kubectl.errors import quoted

CONTAINER_LISTS = (
    ("Init Containers", "initContainers", "initContainerStatuses"),
    ("Containers", "containers", "containerStatuses"),
    ("Ephemeral Containers", "ephemeralContainers", "ephemeralContainerStatuses"),
)


def pod(obj: Fields, context: Context) -> Lines:
    """A Pod."""
    spec = obj.spec
    status = obj.status
    yield from names(obj)
    yield from given(spec, priority="Priority", priorityClassName="Priority Class Name")
    yield from given(spec, runtimeClassName="Runtime Class Name", serviceAccountName="Service Account")
    yield f"Node:\t{spec.nodeName}/{status.hostIP}" if spec.nodeName else f"Node:\t{NONE}"
    if status.startTime:
        yield f"Start Time:\t{context.date(status.startTime)}"
    yield from labels_and_annotations(obj)
    if obj.metadata.deletionTimestamp and status.phase not in ("Failed", "Succeeded"):
        yield f"Status:\t{phase(obj, context)}"
        yield f"Termination Grace Period:\t{obj.metadata.deletionGracePeriodSeconds:d}s"
    else:
        yield f"Status:\t{status.phase}"
    yield from given(status, reason="Reason", message="Message")
    yield from _seccomp_profile(spec.securityContext.seccompProfile)
    yield f"IP:\t{status.podIP}"
    yield from _section_or_none("IPs", [f"IP:\t{each.ip}" for each in status.podIPs])
    yield from controlled_by(obj)
    yield from given(status, nominatedNodeName="NominatedNodeName")
    if "resources" in spec:
        yield "Resources:"
        yield from indented(_resources(spec))
    yield from _containers(obj, context, is_template=False)
    yield from _conditions(obj)
    yield from volumes(spec, is_template=False)
    yield f"QoS Class:\t{status.qosClass}"
    yield from _placement(spec)
    yield from _spread(spec)
    yield from section("SchedulingGroup", given(spec.schedulingGroup, podGroupName="PodGroupName"))


def pod_template(template: Fields, context: Context) -> Lines:
    """The Pod template of a workload."""
    spec = template.spec
    yield "Pod Template:"
    yield labels("  Labels", template.metadata.labels)
    if template.metadata.annotations:
        yield annotation_lines("  Annotations", template.metadata.annotations)
    yield from given(spec, serviceAccountName="  Service Account")
    yield from _containers(Fields({"spec": spec.plain}), context, is_template=True)
    yield from volumes(spec, is_template=True)
    yield from indented(_spread(spec))
    yield from given(spec, priorityClassName="  Priority Class Name")
    yield from indented(_placement(spec))
    yield from section("  SchedulingGroup", given(spec.schedulingGroup, podGroupName="PodGroupName"))


def _conditions(obj: Fields) -> Lines:
    known = [(each.type, each.status) for each in obj.status.conditions]
    gates = [(gate.conditionType, dict(known[::-1]).get(gate.conditionType, NONE)) for gate in obj.spec.readinessGates]
    for title, rows in (("Readiness Gates", gates), ("Conditions", known)):
        if rows:
            yield from section(title, ["Type\tStatus", *(f"{kind} \t{status} " for kind, status in rows)])


def _placement(spec: Fields) -> Lines:
    yield labels("Node-Selectors", spec.nodeSelector)
    yield column("Tolerations", map(_toleration, sorted(spec.tolerations, key=lambda each: str(each.key))))


def taint(of: Fields) -> str:
    """`key=value:effect`, of a taint or of a toleration."""
    return str(of.key) + (f"={of.value}" if of.value else "") + (f":{of.effect}" if of.effect else "")


def _toleration(of: Fields) -> str:
    text = f"{taint(of)} op=Exists".lstrip() if of.operator == "Exists" and not of.value else taint(of)
    return f"{text} for {of.tolerationSeconds}s" if "tolerationSeconds" in of else text


def _spread(spec: Fields) -> Lines:
    constraints = [
        f"{each.topologyKey}:{each.whenUnsatisfiable} when max skew {each.maxSkew:d} is exceeded"
        + (f" for selector {selector(each.labelSelector)}" if "labelSelector" in each else "")
        for each in sorted(spec.topologySpreadConstraints, key=lambda each: each.topologyKey)
    ]
    if constraints:
        yield column("Topology Spread Constraints", constraints)


def _section_or_none(title: str, lines: list[str]) -> Lines:
    return section(title, lines) if lines else iter([f"{title}:\t{NONE}"])


# -- containers -------------------------------------------------------------------------------------------


def _containers(obj: Fields, context: Context, *, is_template: bool) -> Lines:
    for title, in_spec, in_status in CONTAINER_LISTS:
        statuses = {each.name: each for each in getattr(obj.status, in_status)}
        if containers := getattr(obj.spec, in_spec):
            yield f"{'  ' * is_template}{title}:"
        for each in containers:
            yield f"  {' ' * is_template}{each.name}:"
            yield from indented(_container(each, statuses.get(each.name), obj, context), "    ")


def _container(container: Fields, status: Fields | None, owner: Fields, context: Context) -> Lines:
    if status is None:
        yield f"Image:\t{container.image}"
    else:
        yield from (
            f"Container ID:\t{status.containerID}",
            f"Image:\t{container.image}",
            f"Image ID:\t{status.imageID}",
        )
    yield _ports("Port", container, "containerPort")
    yield _ports("Host Port", container, "hostPort")
    yield from _seccomp_profile(container.securityContext.seccompProfile, indent="  ")
    for title, words in (("Command", container.command), ("Args", container.args)):
        yield from section(title, (line for word in words for line in word.split("\n")))
    if status is not None:
        yield from _state("State", status.state, context)
        if "terminated" in status.lastState:
            yield from _state("Last State", status.lastState, context)
        yield f"Ready:\t{bool(status.ready)}"
        yield f"Restart Count:\t{status.restartCount:d}"
    yield from _resources(container)
    for kind in ("liveness", "readiness", "startup"):
        if probe := getattr(container, f"{kind}Probe"):
            yield f"{kind.title()}:\t{_probe(probe)}"
    yield from section("Environment Variables from", map(_variables_from, container.envFrom))
    yield "Environment:" if container.env else f"Environment:\t{NONE}"
    for variable in container.env:
        yield from indented(_variable(variable, container, owner))
    yield from _mounts(container)


def _seccomp_profile(profile: Fields, indent: str = "") -> Lines:
    yield from given(profile, type="SeccompProfile")
    if profile.type == "Localhost":
        yield f"{indent}LocalhostProfile:\t{profile.localhostProfile}"


def _ports(title: str, container: Fields, number: str) -> str:
    ports = [
        f"{getattr(port, number):d}/{port.protocol}" + (f" ({port.name})" if port.name else "")
        for port in container.ports
    ]
    return f"{title}{'s' * (len(ports) > 1)}:\t{', '.join(ports) or NONE}"


def _state(title: str, state: Fields, context: Context) -> Lines:
    if "running" in state:
        yield f"{title}:\tRunning"
        yield f"  Started:\t{context.date(state.running.startedAt)}"
    elif "terminated" in state and "waiting" not in state:
        ended = state.terminated
        yield f"{title}:\tTerminated"
        yield from indented(given(ended, reason="Reason", message="Message", exitCode="Exit Code", signal="Signal"))
        yield f"  Started:\t{context.date(ended.startedAt)}"
        yield f"  Finished:\t{context.date(ended.finishedAt)}"
    else:
        yield f"{title}:\tWaiting"
        yield from given(state.waiting, reason="  Reason")


def _resources(holder: Fields) -> Lines:
    yield from amounts("Limits", holder.resources.limits)
    yield from amounts("Requests", holder.resources.requests)


def _probe(probe: Fields) -> str:
    if "exec" in probe:
        action = f"exec {bracketed(probe.exec.command)}"
    elif get := probe.httpGet:
        path = quote(f"/{get.path.removeprefix('/')}", safe="/$&+,:;=@") if get.path else ""
        host = quote(host_and_port(get.host, get.port), safe="!$&'()*+,;=:[]<>\"")
        action = f"http-get {str(get.scheme).lower()}://{host}{path}"
    elif probe.tcpSocket:
        action = f"tcp-socket {probe.tcpSocket.host}:{probe.tcpSocket.port}"
    else:
        action = f"grpc <pod>:{probe.grpc.port} {probe.grpc.service}" if probe.grpc else "unknown"
    return (
        f"{action} delay={probe.initialDelaySeconds:d}s timeout={probe.timeoutSeconds:d}s "
        f"period={probe.periodSeconds:d}s successThreshold={probe.successThreshold:d} "
        f"failureThreshold={probe.failureThreshold:d}"
    )


def _variables_from(source: Fields) -> str:
    kind, reference = ("ConfigMap", source.configMapRef) if source.configMapRef else ("Secret", source.secretRef)
    prefix = f" with prefix '{source.prefix}'" if source.prefix else ""
    return f"{reference.name}\t{kind}{prefix}\tOptional: {go_bool(reference.optional)}"


def _variable(variable: Fields, container: Fields, owner: Fields) -> Lines:
    name = variable.name
    source = variable.valueFrom
    if not source:
        yield column(name, str(variable.value).split("\n"))
    elif field := source.fieldRef:
        known = {"metadata.name": owner.metadata.name, "metadata.namespace": owner.metadata.namespace}
        yield f"{name}:\t{known.get(field.fieldPath, '')} ({field.apiVersion}:{field.fieldPath})"
    elif field := source.resourceFieldRef:
        yield f"{name}:\t{_resource_value(field, container)} ({field.resource})"
    elif key := source.secretKeyRef or source.configMapKeyRef:
        where = "in secret" if source.secretKeyRef else "of config map"
        yield f"{name}:\t<set to the key '{key.key}' {where} '{key.name}'>\tOptional: {go_bool(key.optional)}"


def _resource_value(field: Fields, container: Fields) -> str:
    kind, _, resource = field.resource.partition(".")
    count = milli if resource == "cpu" else value
    amount = count(getattr(container.resources, kind).get(resource, 0))
    if not amount and field.resource in ("limits.cpu", "limits.memory"):
        return "node allocatable"
    return str(-(-amount // (count(field.divisor or 0) or count(1))))


def _mounts(container: Fields) -> Lines:
    none = "" if container.volumeMounts else f"\t{NONE}"
    yield f"Mounts:{none}"
    for mount in sorted(container.volumeMounts, key=lambda each: each.mountPath):
        part = f",path={quoted(mount.subPath)}" if mount.subPath else ""
        yield f"  {mount.mountPath} from {mount.name} ({'ro' if mount.readOnly else 'rw'}{part})"
    if container.volumeDevices:
        yield f"Devices:{none}"  # Upstream repeats the text that it printed for the mounts.
    for device in sorted(container.volumeDevices, key=lambda each: each.devicePath):
        yield f"  {device.devicePath} from {device.name}"
