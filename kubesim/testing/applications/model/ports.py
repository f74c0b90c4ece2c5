"""What the manifests reveal about the ports on which a Pod listens.

A program may listen on a port that its Pod does not declare, so a missing declaration alone proves nothing. A port
counts as closed only if other evidence points to a mistake, and its number occurs nowhere in the Pod's configuration.
"""

import re
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from kubesim.api import json_codec
from kubesim.api.meta import field
from kubesim.api.resources import CONFIG_MAPS, SERVICES
from kubesim.api.services import selects
from kubesim.api.stored import Object, Stored
from kubesim.cluster import SimCluster
from kubesim.testing.applications.model.workloads import containers_of, labels_of

PROBES = ("startupProbe", "readinessProbe", "livenessProbe")
MONITORING = re.compile(r"metric|prom|monitor|telemetry|exporter|debug|pprof|jmx")  # Matches the names of ports.
INTERNAL = re.compile(rf"{MONITORING.pattern}|health|probe|live|read[iy]|stat|admin|manage|mgmt|actuator|ping")
URL = re.compile(r"://(?!localhost)[a-z][\w.-]*:\d+")


class Port(NamedTuple):
    """A port that a container declares."""

    number: int
    protocol: str
    name: str


class PodPorts:
    """The ports of a Pod or a Pod template in `namespace`."""

    def __init__(self, cluster: SimCluster, namespace: str, template: Object) -> None:
        self._cluster = cluster
        self._namespace = namespace
        self._template = template
        self.containers = containers_of(template)

    @property
    def declared(self) -> list[Port]:
        """The ports of all containers."""
        return [port for container in self.containers for port in _declared(container)]

    def servers(self, service_port: Object) -> list[Object]:
        """The containers that declare or probe the target of a Service's port."""
        target = service_port["targetPort"]
        protocol = service_port["protocol"]
        return [
            container
            for container in self.containers
            if any(target in (port.number, port.name) and port.protocol == protocol for port in _declared(container))
            or (isinstance(target, int) and protocol == "TCP" and target in probed_ports(container).values())
        ]

    def lacks(self, service_port: Object) -> bool:
        """Whether nothing suggests that the Pod has the target of a Service's port."""
        target = service_port["targetPort"]
        return not self.servers(service_port) and (isinstance(target, str) or not self.mentions(target))

    def differs_from(self, server: PodPorts, service_port: Object) -> bool:
        """Whether only `server` has a numeric target. Settings that they share and URLs of other hosts do not count."""
        shared = set(server._configuration())  # Only used for membership tests.
        own = (URL.sub("", text) for text in self._configuration() if text not in shared)
        return not self.servers(service_port) and not _occurs(service_port["targetPort"], own)

    def is_closed(self, service_port: Object) -> bool:
        """Whether a numeric target is a mistake: all containers declare ports, and a probed one gets no traffic."""
        if self.servers(service_port) or not all(map(_declared, self.containers)):
            return False
        probed = [port for container in self.containers for port in probed_ports(container).values()]
        is_replaced = any(port.number in probed or port.name in probed for port in self._unused())
        return is_replaced and self.lacks(service_port)

    def is_doubtful(self, service_port: Object) -> bool:
        """Whether a numeric target may be a mistake: the first container declares a port that gets no traffic."""
        return any(port in _declared(self.containers[0]) for port in self._unused()) and self.lacks(service_port)

    def _unused(self) -> list[Port]:
        """The declared ports that seem to be meant for clients, but are the target of no Service."""
        targets = [
            (port["targetPort"], port["protocol"])
            for service in self._cluster.all(SERVICES)
            if selects(service.object, self._namespace, labels_of(self._template))
            for port in client_ports(service)
        ]
        return [
            port
            for port in self.declared
            if not INTERNAL.search(port.name)
            and (port.number, port.protocol) not in targets
            and (port.name, port.protocol) not in targets
        ]

    def mentions(self, word: int | str) -> bool:
        """Whether a number or a name occurs in the Pod's commands, variables, annotations or ConfigMaps."""
        return _occurs(word, self._configuration())

    def _configuration(self) -> Iterator[str]:
        annotations = field(self._template, "metadata.annotations") or {}
        yield from (value for name, value in annotations.items() if "port" in name.lower())
        for container in self.containers:
            yield from (*container.get("command", ()), *container.get("args", ()))
            yield from (variable.get("value", "") for variable in container.get("env", ()))
        spec = json_codec.dumps(self._template["spec"]).decode()
        for config_map in self._cluster.all(CONFIG_MAPS):
            if config_map.namespace == self._namespace and f'"{config_map.name}"' in spec:
                yield from (config_map.object.get("data") or {}).values()


def client_ports(service: Stored) -> list[Object]:
    """The ports of a Service to which kube-proxy sends clients' requests.

    A client of a headless Service chooses the Pod and the port itself, and so does a monitoring system.
    """
    spec = service.object["spec"]
    if spec.get("clusterIP") == "None":
        return []
    return [port for port in spec.get("ports", ()) if not MONITORING.search(f"{port.get('name')} {port['targetPort']}")]


def probed_ports(container: Object) -> dict[str, int | str]:
    """The port of each probe of a container that has one."""
    return {
        name: port
        for name in PROBES
        for action in ("httpGet", "tcpSocket", "grpc")
        if (port := field(container, f"{name}.{action}.port")) and not field(container, f"{name}.{action}.host")
    }


def _occurs(word: int | str, texts: Iterable[str]) -> bool:
    boundary = r"\d" if isinstance(word, int) else r"[\w-]"
    pattern = re.compile(rf"(?<!{boundary}){re.escape(str(word))}(?!{boundary})")
    return any(map(pattern.search, texts))


def _declared(container: Object) -> list[Port]:
    return [Port(each["containerPort"], each["protocol"], each.get("name", "")) for each in container.get("ports", ())]
