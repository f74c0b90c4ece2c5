"""State and helpers shared by the conversion: the project, its services' Kubernetes names, and notes for the user."""

import re
from collections.abc import Container, Iterable, Iterator, Mapping
from functools import cached_property
from itertools import count
from pathlib import Path
from typing import Any

from kubesim.api.files import read_file
from kubesim.api.stored import Object
from kubesim.containers.known_images import known_image
from kubesim.importing.compose.errors import ComposeError
from kubesim.importing.compose.objects.build import exposed_ports
from kubesim.importing.compose.project import ComposeProject
from kubesim.importing.compose.schema import Service
from kubesim.importing.compose.schema.service import Port
from kubesim.importing.compose.short_forms import ports

NAME_LENGTH_MAX = 63
PORT_MAX = 65535
EXPOSED = re.compile(r"(\d{1,5})(/(tcp|udp|sctp))?")
TRAEFIK_PORT = re.compile(r"traefik\.http\.services\.[^.]+\.loadbalancer\.server\.port")
REFERENCE = re.compile(r"\$\$|\$\((\w+)\)")


class Context:
    """The state of one conversion."""

    def __init__(self, found: ComposeProject, unset_places: Mapping[str, str] | None = None) -> None:
        self.found = found
        self._unset_places = unset_places or {}
        self.services: Mapping[str, Service] = found.services
        self.names = _names(found.services)
        self._files: dict[str, Path] = {}  # By the name of the object that holds it.
        self.aliases: dict[str, str] = {}  # The name of an additional Service, and the service that it selects.
        self.notes: dict[str, list[str]] = {}  # By service; "" for the whole project.
        self._sources: dict[tuple[str, str], object] = {}
        for section in ("volumes", "configs", "secrets"):  # The user's names take precedence over generated ones.
            for key in getattr(found.project, section):
                self.declared_name(section, key)

    def say(self, service: str, words: str) -> None:
        """Adds a note for the user, unless it is a duplicate."""
        notes = self.notes.setdefault(service, [])
        if words not in notes:
            notes.append(words)

    def report_unset(self, variable: str) -> None:
        """Adds the note for a variable that is used but not set."""
        if place := self._unset_places.get(variable):
            self.say("", f"{place} has a variable that is not set; using an empty string (`$$` is a dollar sign)")
        else:
            self.say("", f"the variable {variable} is not set; using an empty string")

    def unique_name(self, section: str, name: str, source: object) -> str:
        """A name among the volumes, configs or secrets, with a number if an object from another source has it."""
        return next(each for each in numbered(name) if self._sources.setdefault((section, each), source) == source)

    def declared_name(self, section: str, key: str) -> str:
        """The name of the object for an entry of the top-level volumes, configs or secrets."""
        entry = getattr(self.found.project, section)[key]
        name = entry.name if entry is not None and entry.name else key
        return self.unique_name(section, dns_name(name), name)

    def other_hostnames(self, name: str) -> list[str]:
        """The other names that Docker resolves to a service: aliases, links, `container_name` and `hostname`."""
        service = self.services[name]
        found = [alias for network in service.networks.values() if network is not None for alias in network.aliases]
        for other in self.services.values():
            found += [link.partition(":")[2] for link in other.links if link.startswith(f"{name}:")]
        return list(filter(None, (*found, service.container_name, service.hostname)))

    @cached_property
    def renamed_hosts(self) -> dict[str, str]:
        """The new names of services and aliases. A name with a dot is kept, because it may also be a public one."""
        aliases = {old: dns_name(old) for name in self.services for old in self.other_hostnames(name) if "." not in old}
        return {old: new for old, new in (aliases | self.names).items() if old != new and new[:1].isalpha()}

    def shown(self, path: str) -> str:
        """A path relative to the project directory, if it is inside it."""
        folder = self.found.folder
        if not Path(path).is_relative_to(folder):
            return path
        return "." if Path(path) == folder else f"./{Path(path).relative_to(folder).as_posix()}"

    def file_name(self, path: Path, name: str) -> str:
        """The name of the object for a file, made unique if a file from another directory has the same name."""
        if self._files.setdefault(name, path) == path:
            return name
        return self.file_name(path, f"{dns_name(path.parent.name) or 'other'}-{name}")

    @cached_property
    def run_first(self) -> frozenset[str]:
        """The services that others wait for to complete. They become init containers."""
        return frozenset(
            other
            for service in self.services.values()
            for other, dependency in service.depends_on.items()
            if dependency.condition == "service_completed_successfully" and other in self.services
        )

    def image(self, name: str) -> str:
        """The image of a service. One that is built gets Compose's name for it, unless a well-known image has that."""
        if image := self.services[name].image:
            return image
        built = f"{dns_name(self.found.name) or 'project'}-{self.names[name]}"
        return built if known_image(built) is None else f"{built}-local"

    def ports(self, name: str) -> dict[tuple[int, str], str]:
        """Maps (port, protocol) to a name for every port of a service."""
        service = self.services[name]
        found = {(port.target, port.protocol.upper()): dns_name(port.name) for port in service.ports}
        for port in service.expose or ([] if found else self.ports_of_image(name)):
            found.setdefault((port.target, port.protocol.upper()), "")
        routed = (value or "" for key, value in service.labels.items() if TRAEFIK_PORT.fullmatch(key))
        return found or {(int(each), "TCP"): "" for each in routed if each.isdecimal() and 0 < int(each) <= PORT_MAX}

    def ports_of_image(self, name: str) -> list[Port]:
        """The ports that the image declares with EXPOSE."""
        build = self.services[name].build
        if build is None:
            known = known_image(self.image(name))
            return [Port(target=port) for port in known.ports[:1]] if known is not None else []
        try:
            text = build.dockerfile_inline or read_file(Path(build.context) / build.dockerfile).decode()
        except OSError, UnicodeDecodeError:
            return []
        words = filter(None, map(EXPOSED.fullmatch, exposed_ports(text, build.target)))
        valid = [word[0] for word in words if 0 < int(word[1]) <= PORT_MAX]
        return [Port.model_validate(port) for port in ports(valid)]


def _names(services: Iterable[str]) -> dict[str, str]:
    names: dict[str, str] = {}
    for service in services:
        name = dns_name(service)
        if not name[:1].isalpha() or name == "kubernetes":  # Invalid, or the Service of the API server.
            name = f"service-{name}".strip("-")
        if name in names.values():
            other = next(each for each, known in names.items() if known == name)
            raise ComposeError(f'the services "{other}" and "{service}" would both be named "{name}"; rename one')
        names[service] = name
    return names


def dns_name(text: str) -> str:
    """Turns a text into a valid Kubernetes name."""
    return re.sub("[^a-z0-9]+", "-", text.lower()).strip("-")[:NAME_LENGTH_MAX].strip("-")


def numbered(name: str) -> Iterator[str]:
    """`name`, `name-2`, `name-3` and so on, each shortened to a DNS label."""
    yield dns_name(name)
    for number in count(2):
        suffix = f"-{number}"
        yield dns_name(name[: NAME_LENGTH_MAX - len(suffix)] + suffix)


def literal(text: str, variables: Container[str]) -> str:
    """Escapes a text for the kubelet, which expands `$$` to a dollar sign and `$(NAME)` to one of the `variables`."""

    def escaped(found: re.Match[str]) -> str:
        if found[0] == "$$":
            return "$$$$"
        return f"${found[0]}" if found[1] in variables else found[0]

    return REFERENCE.sub(escaped, text)


def manifest(api_version: str, kind: str, name: str, **fields: Any) -> Object:
    """Builds an object, omitting empty fields."""
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, **non_empty(fields)}


def non_empty(fields: Mapping[str, Any]) -> Object:
    """The fields that are not empty."""
    return {
        name: value for name, value in fields.items() if not (value is None or value is False or value in ("", [], {}))
    }


def add_once(objects: list[Object], new: Object) -> None:
    """Adds an object, unless another service has already added it."""
    if new not in objects:
        objects.append(new)
