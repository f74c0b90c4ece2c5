"""Decides which containers `program.py` replaces on a real cluster, and with which settings.

It replaces a container whose image no cluster can pull, or whose behavior describes its responses or its start. The
settings come from the behavior that kubesim gives that container.
"""

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress

import msgspec

from kubesim.api.image_names import default_pull_policy, normalised
from kubesim.api.meta import field
from kubesim.api.quantity import milli, value
from kubesim.api.stored import Object
from kubesim.api.views import Container
from kubesim.api.views.base import read
from kubesim.compare.real_cluster.in_pod.container import target_settings
from kubesim.compare.real_cluster.in_pod.handlers import HandlerError, adapted_handlers, ready_file_of
from kubesim.compare.real_cluster.in_pod.own_hosts import OwnHosts, own_hosts_of
from kubesim.containers.behaviour import Answer, Behaviour
from kubesim.containers.call_targets import parse_call
from kubesim.containers.entrypoint import MainProcess, main_process
from kubesim.containers.known_images import known_image
from kubesim.containers.listening import configures_nginx, declared_ports, listener_of, mounts_volumes
from kubesim.containers.prediction import StartContext
from kubesim.containers.profile import (
    BEHAVIOUR_ANNOTATION,
    PLAUSIBLE,
    Profile,
    behaviour_of,
    configured_behaviour,
    configured_calls,
    is_live,
)
from kubesim.containers.program import ENDS, SERVES
from kubesim.containers.web_servers import NGINX_PAGE
from kubesim.runtime.well_known_tags import absence_of, is_local_image
from kubesim.scenario.spec.containers import behaviour
from kubesim.scenario.spec.schema import Spec

TEMPLATES = ((), ("spec", "template"), ("spec", "jobTemplate", "spec", "template"))
CONTAINER_LISTS = ("initContainers", "containers")
IMITATED = (
    "ready_after_seconds", "answer_seconds", "http", "calls", "run_seconds", "exit_code", "stop_seconds",
    "stop_exit_code",
)  # fmt: skip
WITHOUT_EFFECT = ("cpu_milli", "memory_bytes", "typical_request_cpu_milliseconds", "log", "has_trap")  # On a verdict.
PYTHON_BYTES = 32 << 20
PYTHON_MILLI_CPU = 1000  # Its start takes most of a second of CPU time.
CPU_LIMIT = "resources.limits.cpu"
WEB_SERVERS = ("nginx", "httpd")
FICTIONAL_REGISTRY = re.compile(r"([^/]+\.)?example\.(com|org|net)/")
PORT_FLAG = re.compile(r"--(?:target-port|port|tcp)[= ](?:\d+:)?(\d+)")
DEFAULT_ANSWER = Answer(body="{hostname}\n")  # That of a program that kubesim does not know.
NGINX_PAGES = dict.fromkeys(("/", "/index.html"), Answer(body=NGINX_PAGE))
NOT_FOUND = Answer(code=404, body="404 Not Found\n")


class StandIns(msgspec.Struct, frozen=True):
    """The stand-ins of one scenario on one cluster."""

    profile: Profile = PLAUSIBLE  # It has the behaviors of `cluster.images`.
    written: frozenset[str] = frozenset()  # The images in `replay.standIns`, and their replacements.
    loaded: frozenset[str] = frozenset()  # The normalised names of the images that every node has.
    service_ports: tuple[int, ...] = ()  # For a container that declares none.
    has_registries: bool = False  # Then the scenario may be about a pull that fails.
    has_quota: bool = False  # Then admission can depend on a container's limits.
    hosts: OwnHosts = OwnHosts()

    def in_namespaces(self, real_names: dict[str, str]) -> StandIns:
        """The same with the real names of the scenario's namespaces."""
        return msgspec.structs.replace(self, hosts=msgspec.structs.replace(self.hosts, namespaces=real_names))

    def settings_for(self, container: Object, template: Object, *, ends: bool) -> Object | None:
        """The settings of the program's `StandIn`; None if the container runs its own image."""
        with suppress(HandlerError, ValueError):  # A simulated run reports an invalid behavior, field or quantity.
            spec = read(container, Container)
            annotation = (field(template, "metadata.annotations") or {}).get(BEHAVIOUR_ANNOTATION, "")
            main = main_process(known_image(spec.image), spec.command, spec.args)
            found = self._behaviour_of(spec, main, annotation, ends=ends)
            if found is not None and can_imitate(found, spec) and self._calls_only_own_hosts(found):
                return self._settings(found, spec, main) | {"ports": self._ports_of(spec, main, found, template)}
        return None

    def is_only_simulated(self, container: Object) -> bool:
        """Whether kubesim has a container's image, but neither the real nodes nor a registry have it."""
        image = container["image"]
        if image in self.written or self.has_registries or normalised(image) in self.loaded:
            return False
        if is_local_image(image):  # With the policy Always, it fails on both sides.
            return (container.get("imagePullPolicy") or default_pull_policy(image)) != "Always"
        return bool(FICTIONAL_REGISTRY.match(image)) and not absence_of(image)

    def _behaviour_of(self, spec: Container, main: MainProcess, annotation: str, *, ends: bool) -> Behaviour | None:
        described = configured_behaviour(spec, annotation, self.profile, None)
        calls = configured_calls(spec, annotation, self.profile, None)
        if not self._is_replaced(spec, main, msgspec.structs.replace(described or Behaviour(), calls=calls)):
            return None
        context = StartContext(how=ENDS if ends else SERVES)
        if is_live(spec, main, context, is_configured=described is not None):
            return None
        return msgspec.structs.replace(described or behaviour_of(spec, main, self.profile, context), calls=calls)

    def _is_replaced(self, spec: Container, main: MainProcess, described: Behaviour) -> bool:
        image = spec.image
        if self.is_only_simulated({"image": image, "imagePullPolicy": spec.image_pull_policy}):
            return True
        if image in self.written or self.has_registries or is_local_image(image) or absence_of(image):
            return False
        describes_server = described.calls or described.http or described.ready_after_seconds
        return bool(describes_server) and _knows_every_response(spec, main, described)

    def _calls_only_own_hosts(self, found: Behaviour) -> bool:
        calls = [*(found.calls or ()), *(call for each in found.http for call in each.calls or ())]
        return all(self.hosts.real_host(parse_call(each).host) for each in calls)

    def _settings(self, found: Behaviour, spec: Container, main: MainProcess) -> Object:
        fields = msgspec.to_builtins(found)
        names = dict(zip(found.__struct_fields__, found.__struct_encode_fields__, strict=True))
        pages = NGINX_PAGES if _is_plain_nginx(spec, main) else {}
        limit = None if self.has_quota else _cpu_limit_to_raise(spec)
        return {names[name]: fields[names[name]] for name in IMITATED} | {
            "http": [self._answer_settings(each) for each in found.http],
            "pages": {path: self._answer_settings(each) for path, each in pages.items()},
            "otherwise": self._answer_settings(NOT_FOUND if pages else DEFAULT_ANSWER),
            "calls": self._targets(found.calls or ()),
            "readyFile": ready_file_of(spec),
            "fields": adapted_handlers(spec, found) | ({CPU_LIMIT: "1"} if limit else {}),
            "originals": {CPU_LIMIT: f"{limit}m"} if limit else {},  # As the API server would store it.
        }

    def _answer_settings(self, answer: Answer) -> Object:
        settings: Object = msgspec.to_builtins(answer)
        return settings | {"calls": None if answer.calls is None else self._targets(answer.calls)}

    def _targets(self, calls: Sequence[str]) -> list[Object]:
        return [
            target_settings(host, each.port, each.path, header=each.authority, tls=each.tls)
            for each in map(parse_call, calls)
            if (host := self.hosts.real_host(each.host))
        ]

    def _ports_of(self, spec: Container, main: MainProcess, found: Behaviour, template: Object) -> list[int]:
        if listener_of(main) is None and not found.http:
            return []
        if _is_plain_nginx(spec, main) and not found.http:  # `containerPort` opens no port.
            return sorted(_ports_of_image(spec))
        ports = _named_ports(spec) | {each.port for each in found.http if each.port}
        containers = (read(each, Container) for key in CONTAINER_LISTS for each in template["spec"].get(key) or ())
        taken = {port for each in containers for port in _named_ports(each)}
        return sorted(ports or set(self.service_ports) - taken)


def _cpu_limit_to_raise(spec: Container) -> int | None:
    """A limit that would slow down the program's start, if neither a request nor the QoS class follows from it."""
    resources = spec.resources
    if resources is None or "cpu" not in resources.limits or "cpu" not in resources.requests:
        return None
    limit = milli(resources.limits["cpu"])
    request = milli(resources.requests["cpu"])
    is_burstable = request < limit or (request == limit and "memory" not in resources.limits)
    return limit if is_burstable and limit < PYTHON_MILLI_CPU else None


def _knows_every_response(spec: Container, main: MainProcess, described: Behaviour) -> bool:
    """Whether a stand-in responds like kubesim's container of a public image, also where the behavior is silent."""
    known = main.known
    if configures_nginx(main, spec):
        return False
    if known is None or known.is_base or _is_plain_nginx(spec, main):
        return True
    speaks_only_http = known.serves in WEB_SERVERS or bool(known.http)
    return speaks_only_http and any(map(_fits_every_request, described.http))


def _fits_every_request(answer: Answer) -> bool:
    is_timed = answer.after_seconds or answer.until_seconds is not None
    return answer.path == "/" and answer.port is None and answer.every == answer.from_request == 1 and not is_timed


def _is_plain_nginx(spec: Container, main: MainProcess) -> bool:
    """Whether the container serves nginx's welcome page, and no other."""
    is_nginx = main.known is not None and main.known.serves == "nginx" and not main.known.files
    has_hook = spec.lifecycle is not None and spec.lifecycle.post_start is not None
    return is_nginx and main.is_own and not (has_hook or mounts_volumes(spec))


def _named_ports(spec: Container) -> set[int]:
    return {port for port, protocol in declared_ports(spec) if protocol == "TCP"} | _ports_of_image(spec)


def _ports_of_image(spec: Container) -> set[int]:
    known = known_image(spec.image)
    return set(known.ports if known is not None else ())


def stand_ins_of(spec: Spec, manifests: Sequence[Object], nodes: Sequence[Object]) -> StandIns:
    """The stand-ins of a scenario with these manifests, on these real nodes."""
    behaviours = {image: behaviour(found) for image, found in spec.cluster.images.items()}
    written = spec.replay.stand_ins
    images = [{normalised(name) for name in _image_names(node)} for node in nodes]
    services = (each for each in manifests if each.get("kind") == "Service")
    ports = [
        port.get("targetPort") or port.get("port") for each in services for port in field(each, "spec.ports") or ()
    ]
    ports += [int(port) for step in spec.steps for line in step.kubectl for port in PORT_FLAG.findall(line)]
    return StandIns(
        profile=msgspec.structs.replace(PLAUSIBLE, behaviours=behaviours),
        written=frozenset([*written, *(each.image for each in written.values())]),
        loaded=frozenset(set.intersection(*images) if images else ()),
        service_ports=tuple({port for port in ports if isinstance(port, int)}),
        has_registries=bool(spec.cluster.registries or any(step.registry for step in spec.steps)),
        has_quota=any(each.get("kind") in ("ResourceQuota", "LimitRange") for each in manifests)
        or any("quota" in line for step in spec.steps for line in step.kubectl),
        hosts=own_hosts_of(spec, manifests),
    )


def can_imitate(found: Behaviour, spec: Container) -> bool:
    """Whether the program has every field that the behavior sets, and fits into the container's memory."""
    default = Behaviour()
    others = {name: getattr(default, name) for name in (*IMITATED, *WITHOUT_EFFECT)}
    if found.start_seconds <= 1:  # That is how long a real container takes anyway.
        others["start_seconds"] = default.start_seconds
    limit = spec.resources.limits.get("memory") if spec.resources is not None else None
    fits = limit is None or value(limit) >= max(PYTHON_BYTES, found.memory_bytes)
    return fits and msgspec.structs.replace(found, **others) == default


def templates_of(obj: Object) -> Iterator[tuple[tuple[str, ...], Object]]:
    """Yields the Pod or the Pod template of an object, with its path."""
    for path in TEMPLATES:
        template = field(obj, ".".join(path)) if path else obj
        if isinstance(field(template or {}, "spec.containers"), list):
            yield path, template


def is_expected_to_end(obj: Object, key: str, container: Object) -> bool:
    """Whether a container in the list `key` belongs to a Job, or is an init container other than a sidecar."""
    if key == "initContainers":
        return container.get("restartPolicy") != "Always"
    owners = field(obj, "metadata.ownerReferences") or ()
    return any(each.get("kind") in ("Job", "CronJob") for each in (obj, *owners))


def _image_names(node: Object) -> Iterator[str]:
    return (name for image in field(node, "status.images") or () for name in image.get("names") or ())
