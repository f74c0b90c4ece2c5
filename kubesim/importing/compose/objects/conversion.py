"""Converts a whole project in file order: first the objects that a service refers to, then its workload."""

import re
from collections.abc import Mapping
from itertools import combinations
from pathlib import Path
from posixpath import basename
from typing import Any

import msgspec
import yaml

from kubesim.api.stored import Object
from kubesim.api.yaml_writer import UNLIMITED_WIDTH, Dumper, dump_all
from kubesim.containers.commands import SHELLS, simple_commands, simple_words
from kubesim.containers.known_images import known_image
from kubesim.importing.compose.interpolation import read_env_file
from kubesim.importing.compose.objects.build import build_command
from kubesim.importing.compose.objects.calls import with_calls
from kubesim.importing.compose.objects.context import Context, dns_name, manifest, non_empty
from kubesim.importing.compose.objects.losses import INIT_CONTAINER, report_project_losses, report_service_losses
from kubesim.importing.compose.objects.placement import strategy_of
from kubesim.importing.compose.objects.pod import pod_spec
from kubesim.importing.compose.objects.port_forwards import LOOPBACK, port_forwards
from kubesim.importing.compose.project import ComposeProject
from kubesim.importing.compose.schema import Service
from kubesim.importing.compose.schema.service import Port

FLOW_LENGTH_MAX = 90  # A list of strings up to this length is written on one line.


class Conversion(msgspec.Struct, frozen=True):
    """The converted objects, and notes for the user by service name ("" for the whole project)."""

    objects: list[Object]
    notes: dict[str, list[str]]
    port_forwards: tuple[tuple[str, str], ...] = ()  # A Service, and the command that opens a published port of it.
    note_on_calls: str = ""  # It is also among the project's notes.

    def text(self) -> str:
        """The objects as a manifest for `kubectl apply -f`."""
        return dump_all(self.objects, width=UNLIMITED_WIDTH, dumper=ManifestDumper)


class ManifestDumper(Dumper):
    """Writes multi-line strings as blocks, and never uses anchors."""

    def ignore_aliases(self, data: object) -> bool:  # noqa: ARG002
        """Disables anchors."""
        return True


ManifestDumper.add_representer(
    str,
    lambda dumper, text: dumper.represent_scalar("tag:yaml.org,2002:str", text, style="|" if "\n" in text else None),
)


def _sequence(dumper: Dumper, items: list[object]) -> yaml.Node:
    is_short = (
        all(isinstance(item, str) for item in items) and sum(len(str(item)) + 2 for item in items) < FLOW_LENGTH_MAX
    )
    return dumper.represent_sequence("tag:yaml.org,2002:seq", items, flow_style=is_short)


ManifestDumper.add_representer(list, _sequence)


READS_AN_ANSWER = re.compile(r"\b(curl|wget)\b[^|]*\|\s*(e?grep|jq)\b")
MADE_UP_ANSWER = (
    "its healthcheck reads the body of a response, which kubesim only simulates, so the Pod may never become "
    "Ready here; `curl -f URL` alone works in kubesim and in a real cluster"
)


def convert(project: ComposeProject, unset_places: Mapping[str, str] | None = None) -> Conversion:
    """Turns a project into objects. For a variable in `unset_places`, a note has the place instead of the name."""
    context = Context(project, unset_places)
    objects: list[Object] = []
    for variable in project.unset:
        context.report_unset(variable)
    for name, network in project.project.networks.items():
        if network is not None and network.internal:
            context.say("", f"the network {name} is no longer internal; that requires an egress NetworkPolicy")
    report_project_losses(context)
    for name, service in project.services.items():
        kind = _kind(context, name)
        report_service_losses(context, name, kind)
        _report_build(context, name)
        if kind == INIT_CONTAINER:
            context.say(name, "it runs as an init container in each Pod that depends on it")
            continue
        if service.healthcheck is not None and READS_AN_ANSWER.search(" ".join(service.healthcheck.test)):
            context.say(name, MADE_UP_ANSWER)
        objects += [workload(context, name, objects), *services_of(context, name)]
    objects, note_on_calls = with_calls(context, objects)
    if note_on_calls:
        context.say("", note_on_calls)
    commands = tuple(port_forwards(context))
    return Conversion([*objects, *network_policies(context)], context.notes, commands, note_on_calls)


def _report_build(context: Context, name: str) -> None:
    service = context.services[name]
    if service.build is None:
        return
    directory = context.shown(service.build.context)
    command = build_command(service.build, context.image(name), directory, service.platform)
    stdin = ", with the text of dockerfile_inline on standard input" if service.build.dockerfile_inline else ""
    context.say(name, f"its image is not built here: `{command}`{stdin}")


# Workloads: a service becomes a Deployment, a DaemonSet if it runs on every node, or a Job if it runs to completion.

ANNOTATION = re.compile(r"([a-z0-9.-]{1,253}/)?[A-Za-z0-9]([\w.-]{0,61}[A-Za-z0-9])?", re.ASCII)
NEVER = ("no", "none", "false")


def workload(context: Context, name: str, objects: list[Object]) -> Object:
    """The workload of a service. The objects that its Pods refer to are added to `objects`."""
    service = context.services[name]
    own = context.names[name]
    pod = pod_spec(context, name, objects)
    # Compose does not set REDIS_PORT=tcp://… for a service named redis, and programs mistake such variables for their
    # own settings.
    pod["enableServiceLinks"] = False
    labels = {"app": own, **network_labels(context, name)}
    template = {"metadata": {"labels": labels, **non_empty({"annotations": _annotations(context, name)})}, "spec": pod}
    replicas = service.scale if service.deploy.replicas is None else service.deploy.replicas
    kind = _kind(context, name)
    if kind == "Job":
        context.say(name, "it is not restarted when it exits, so it becomes a Job")
        count = {} if replicas in (None, 1) else {"completions": replicas, "parallelism": replicas}
        return manifest("batch/v1", "Job", own, spec={**count, **_attempts(service, pod), "template": template})
    selector = {"matchLabels": {"app": own}}
    if kind == "DaemonSet":
        return manifest("apps/v1", "DaemonSet", own, spec={"selector": selector, "template": template})
    has_claim = any("persistentVolumeClaim" in volume for volume in pod.get("volumes", ()))
    if has_claim and (replicas or 1) > 1:
        context.say(name, f"its {replicas} Pods share a volume that only one node can mount (ReadWriteOnce)")
    spec = {
        **({} if replicas in (None, 1) else {"replicas": replicas}),
        "selector": selector,
        **non_empty({"strategy": strategy_of(service, has_claim=has_claim, replicas=replicas or 1)}),
        "template": template,
    }
    return manifest("apps/v1", "Deployment", own, spec=spec)


def _kind(context: Context, name: str) -> str:
    """The workload kind for a service."""
    service = context.services[name]
    if name in context.run_first:
        return INIT_CONTAINER
    if _runs_once(context, name):
        return "Job"
    return "DaemonSet" if service.deploy.mode == "global" else "Deployment"


def _runs_once(context: Context, name: str) -> bool:
    """Whether a service is a task that runs to completion rather than a server."""
    service = context.services[name]
    if service.deploy.mode in ("replicated-job", "global-job"):
        return True
    if _restart(service)[0] not in (*NEVER, "on-failure") or service.ports or service.expose:
        return False
    if service.entrypoint or not context.ports_of_image(name):
        return True
    if not service.command:
        return False
    known = known_image(context.image(name))
    if known is None or known.one_shot:
        return True
    if service.command[0].startswith("-") or service.command[0] in known.server:
        return False
    return (_program(service.command),) != known.server  # `consul kv put` is not `consul agent`.


def _program(command: list[str]) -> str:
    """The name of the program that a command runs; for `sh -c`, the last one in the script."""
    if basename(command[0]) in SHELLS and len(command) > 2:
        script = command[-1].replace("\\\n", "")
        for operator, text in reversed(simple_commands(script)):
            if text and not text.startswith("#") and operator != "||":
                return basename(simple_words(text)[0])
    return basename(command[0])


def _restart(service: Service) -> tuple[str, int | None]:
    """The restart condition of a service, and the maximum number of attempts."""
    policy = service.deploy.restart_policy
    if policy is not None:
        return policy.condition, policy.max_attempts
    condition, _, times = service.restart.partition(":")
    return condition, int(times) if times.isdigit() else None


def _attempts(service: Service, pod: Object) -> Object:
    """The Job fields for the restart settings. Also sets the Pod's restart policy."""
    condition, times = _restart(service)
    pod["restartPolicy"] = "Never" if condition in NEVER else "OnFailure"
    limit = 0 if condition in NEVER else times
    return {} if limit is None else {"backoffLimit": limit}


def _annotations(context: Context, name: str) -> dict[str, str]:
    """Converts Compose labels to annotations, because their values need not be valid Kubernetes label values."""
    service = context.services[name]
    files = [read_env_file(Path(path), context.found.variables) for path in service.label_file]
    given: dict[str, str | None] = {key: value for file in files for key, value in file.items()}
    given |= {**service.labels, **service.deploy.labels, **service.annotations}
    for key in given:
        if not ANNOTATION.fullmatch(key):
            context.say(name, f'the label "{key}" is lost: it is not a valid Kubernetes label key')
    return {key: value or "" for key, value in given.items() if ANNOTATION.fullmatch(key)}


# Networking: a Service for each service, and NetworkPolicies where Compose networks isolate services.

NETWORK_LABEL = "network/"


def services_of(context: Context, name: str) -> list[Object]:
    """The Service for a Compose service, and one more for each of its aliases."""
    own = context.names[name]
    service = context.services[name]
    spec: dict[str, Any] = {"selector": {"app": own}}
    ports = context.ports(name)
    if ports:
        spec["ports"] = _ports(ports)
        if _public_ports(service):
            spec["type"] = "NodePort"
    else:
        spec["clusterIP"] = "None"
        context.say(
            name,
            "no port is known, so the Service is headless and resolves to the Pod's IP; declare the port with `expose`",
        )
    if service.deploy.endpoint_mode == "dnsrr":
        spec = {"selector": spec["selector"], "clusterIP": "None", "ports": _ports(ports)} if ports else spec
    for port in context.ports_of_image(name):
        if len(context.services) > 1 and not service.expose and (port.target, port.protocol.upper()) not in ports:
            context.say(name, f"other services cannot reach port {port.target} of its image, unless it is in `expose`")
    inner = {key: value for key, value in spec.items() if key != "type"}
    return [
        manifest("v1", "Service", own, spec=spec),
        *[manifest("v1", "Service", alias, spec=inner) for alias in _aliases(context, name)],
    ]


def _public_ports(service: Service) -> list[Port]:
    return [port for port in service.ports if port.published and port.host_ip not in LOOPBACK]


def _ports(ports: dict[tuple[int, str], str]) -> list[Object]:
    """A single port needs no name."""
    several = len(ports) > 1
    return [
        {
            **({"name": name or f"{protocol.lower()}-{port}"} if name or several else {}),
            "port": port,
            **({"protocol": protocol} if protocol != "TCP" else {}),
        }
        for (port, protocol), name in ports.items()
    ]


def _aliases(context: Context, name: str) -> list[str]:
    """The names of the additional Services. Reports every name that changes."""
    owners = {own: other for other, own in context.names.items()}
    for original in (name, *context.other_hostnames(name)):
        alias = context.names.get(original) or dns_name(original)
        if not alias[:1].isalpha():
            context.say(name, f'the DNS name "{original}" is lost: a Service name must start with a letter')
            continue
        owner = owners.get(alias) or context.aliases.setdefault(alias, name)
        if owner != name:
            context.say(name, f'the DNS name "{original}" is lost: the Service "{alias}" belongs to {owner}')
        elif alias != original:
            context.say(name, f'the name "{original}" is now "{alias}": Kubernetes needs a DNS label')
    return [alias for alias, owner in context.aliases.items() if owner == name]


def network_labels(context: Context, name: str) -> dict[str, str]:
    """The labels that mark a Pod's networks; none if all services can reach each other."""
    return {NETWORK_LABEL + network: "true" for network in _networks(context, name)} if _keeps_apart(context) else {}


def _networks(context: Context, name: str) -> list[str]:
    return [dns_name(network) for network in context.services[name].networks] or ["default"]


def _keeps_apart(context: Context) -> bool:
    """Whether two services have no network in common."""
    networks = [set(_networks(context, name)) for name in context.services]
    return any(not one & other for one, other in combinations(networks, 2))


def network_policies(context: Context) -> list[Object]:
    """NetworkPolicies that allow traffic between Pods of a shared network, and from anywhere to published ports."""
    if not _keeps_apart(context):
        return []
    names = dict.fromkeys(network for name in context.services for network in _networks(context, name))
    found = []
    for network in names:
        members = {"matchLabels": {NETWORK_LABEL + network: "true"}}
        spec = {"podSelector": members, "ingress": [{"from": [{"podSelector": members}]}]}
        found.append(manifest("networking.k8s.io/v1", "NetworkPolicy", f"network-{network}", spec=spec))
    for name, service in context.services.items():
        for other, dependency in service.depends_on.items():
            waits = dependency.condition == "service_healthy" and other in context.services
            if waits and set(_networks(context, name)).isdisjoint(_networks(context, other)):
                context.say(name, f"it shares no network with {other}, so its init container may wait forever")
        ports = [{"port": port.target, "protocol": port.protocol.upper()} for port in _public_ports(service)]
        if ports:
            own = context.names[name]
            spec = {"podSelector": {"matchLabels": {"app": own}}, "ingress": [{"ports": ports}]}
            found.append(manifest("networking.k8s.io/v1", "NetworkPolicy", f"{own}-published", spec=spec))
    return found
