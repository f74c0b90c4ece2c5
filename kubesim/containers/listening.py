"""Determines which program in a container listens, and on which ports.

Probes, `kubectl exec`, port forwarding and Services all use this module. A well-known server listens on its default
port, or on the ports in its arguments, environment or configuration; `containerPort` does not open a port. Any other
program is assumed to listen on the ports that its Pod declares or probes, or else on the `targetPort` of its
Services. Shells, `sleep` and similar tools do not listen, and a script's ports open when it starts its server.
"""

import re
from collections.abc import Sequence
from functools import lru_cache
from typing import NamedTuple

from kubesim.api.views import Container as ContainerSpec
from kubesim.containers.bind_addresses import binds_to_loopback
from kubesim.containers.commands import ASKED_ONLY, SHELLS
from kubesim.containers.container import Container
from kubesim.containers.entrypoint import MainProcess, main_process, server_names
from kubesim.containers.known_images import KnownImage, known_image
from kubesim.containers.prediction import TOKEN_FOLDER
from kubesim.containers.web_servers import options_of

Words = tuple[str, ...]
NUMBER = re.compile(r"(?<![\d.])(\d{2,5})(?![\d.])")
# Maps a server's command to its image, where the two names differ.
IMAGE_OF = {
    "apache2-foreground": "httpd", "catalina.sh": "tomcat", "httpd-foreground": "httpd", "mariadbd": "mariadb",
    "mongod": "mongo", "mysqld": "mysql", "redis-server": "redis", "valkey-server": "valkey",
}  # fmt: skip
DATABASES = ("mysql", "postgres", "redis")
READERS = ("httpd", "nginx", *DATABASES)  # Servers whose responses depend on their files.
CONFIGURED = ("caddy", "coredns", "etcd", "haproxy", "httpd", "nats", "prometheus", "tomcat", "traefik")
SIMULATED_SERVERS = frozenset(("nc", "httpd", "http.server"))  # Words of a command, in any image.
OF_PORT = re.compile(r"port|addr|listen|bind|url|^p$", re.IGNORECASE)  # Matches option and variable names.


class Listener(NamedTuple):
    """A listening program. `known` is the image's row if the program is a well-known server."""

    known: KnownImage | None
    words: Words = ()

    @property
    def serves(self) -> str:
        """The name of the Python implementation of this server; "" if there is none."""
        return self.known.serves if self.known is not None else ""


@lru_cache(maxsize=4096)
def listener_of(main: MainProcess) -> Listener | None:
    """The program of a container that listens; None if none does."""
    if not main.is_own:
        return _started(main.known, main.words)
    return None if main.known is not None and main.known.is_base else Listener(main.known, main.words)


def _started(known: KnownImage | None, words: Words) -> Listener | None:
    """The listener among the programs that this command starts."""
    from kubesim.containers.python.command import NAMES as PYTHONS
    from kubesim.containers.python.command import reads_file, starts_web_framework
    from kubesim.containers.shell.programs import STARTERS, is_simulated, is_tool

    name = words[0].rsplit("/", 1)[-1]
    if name in SHELLS:
        return _of_script(known, words[1:])
    if name in ("exec", "nohup", *STARTERS) and (rest := tuple(word for word in words[1:] if word != "--")):
        return _started(known, rest) if not rest[0].startswith("-") else Listener(known, rest)
    if name in ("gosu", "su-exec") and words[2:]:
        return _started(known, words[2:])
    if len(words) == 2 and words[1] in ASKED_ONLY:
        return None
    is_script = name.endswith(".sh")  # In a server's image, a script most likely starts the server.
    if (
        known is not None
        and not known.is_base
        and (is_script or name in server_names(known))
        and not is_simulated(known, words)
    ):
        return Listener(known, words)
    if name in ("nc", "httpd"):
        listens = name == "httpd" or any("l" in word for word in words if word[:1] == "-")
        return Listener(None, words) if listens else None
    if name in PYTHONS and reads_file(words[1:]):
        return Listener(None)  # It may open a port at run time. If it cannot be run, it is assumed to.
    if name in PYTHONS and starts_web_framework(words[1:]):
        return Listener(None, words)
    if _is_builtin(name) or is_simulated(known, words) or is_tool(known, name):
        return None
    server = known_image(IMAGE_OF.get(name, name))
    return Listener(server if server is not None and not server.is_base else None, words)


def _of_script(known: KnownImage | None, words: Words) -> Listener | None:
    """The last server that a shell script starts, or else the last program that may be a server."""
    from kubesim.containers.shell.errors import ScriptError
    from kubesim.containers.shell.parse import parse
    from kubesim.containers.shell.script_analysis import simple_commands

    scripts = [word for word in words if not word.startswith("-")]
    if not scripts or not any(word.startswith("-") and "c" in word for word in words):
        return _started(known, (f"{scripts[0]}.sh",)) if scripts else None  # A script file.
    try:
        found = [one for each in simple_commands(parse(scripts[0])) if each and (one := _started(known, each))]
    except ScriptError:
        return None
    return max(reversed(found), key=lambda each: each.known is not None, default=None)


def starts_unknown_server(main: MainProcess, spec: ContainerSpec) -> bool:
    """Whether a container's listener is a program that kubesim can neither run nor look up."""
    listener = listener_of(main)
    if listener is None or listener.known is not None:
        return False
    if not main.is_own and not listener.words:  # Python, which can run only a file from a volume or from a script.
        return not (mounts_volumes(spec) or main.name in SHELLS)
    return SIMULATED_SERVERS.isdisjoint(listener.words)


def passes_http_probes(spec: ContainerSpec) -> bool:
    """Whether an unknown server has HTTP probes that all reach it: their ports resolve, and are not only local."""
    listener = listener_of(main_process(known_image(spec.image), spec.command, spec.args))
    words = () if listener is None else listener.words
    named = {port.name: port.container_port for port in spec.ports}
    probes = (spec.startup_probe, spec.readiness_probe, spec.liveness_probe)
    ports = [probe.http_get.port for probe in probes if probe is not None and probe.http_get is not None]
    numbers = [named.get(port) if isinstance(port, str) else port for port in ports]
    return bool(numbers) and all(number and not binds_to_loopback("", words, number) for number in numbers)


def waits_for_script(container: Container) -> bool:
    """Whether a container's ports stay closed until its script starts the server. A behaviour overrides this."""
    main = container.main
    return container.explains_empty_log and main.name in SHELLS and listener_of(main) is not None


def starts_listener(main: MainProcess, words: Words, *, is_last: bool) -> bool:
    """Whether a command that a script runs is the container's listener."""
    listener = listener_of(main)
    started = _started(main.known, words)
    if listener is None or started is None:
        return False
    if is_last or started.known is not None or not listener.words:
        return True
    # The name of the server is not known in advance if it is in a variable or in another script.
    expected = listener.words[0].strip("\"'").rpartition("/")[2]
    return expected == words[0].rpartition("/")[2] or "$" in expected or expected.endswith(".sh")


def configures_nginx(main: MainProcess, spec: ContainerSpec) -> bool:
    """Whether a container runs nginx with a custom configuration, which may keep it from starting."""
    is_mounted = any(mount.mount_path.startswith("/etc/nginx") for mount in spec.volume_mounts)
    if not is_mounted and not _has_proxy_pass(main):
        return False
    listener = listener_of(main)
    return listener is not None and listener.serves == "nginx"


@lru_cache(maxsize=4096)
def _has_proxy_pass(main: MainProcess) -> bool:
    """Whether the command or the image has a configuration that makes nginx a proxy."""
    files = main.known.files if main.known is not None else ()
    return any("proxy_pass" in word for word in main.words) or any("proxy_pass" in text for _, text in files)


def _is_builtin(name: str) -> bool:
    from kubesim.containers.shell.builtins import BUILTINS

    return name in BUILTINS


def listens_at(container: Container, port: int, protocol: str = "TCP") -> bool:
    """Whether a container's program listens on a port, according to its Pod spec and its image's row."""
    if container.is_assumed_healthy:
        return not container.ends
    listener = listener_of(container.main)
    spec = container.spec
    if listener is None or spec is None:
        return False
    variables = container.environment or {}
    is_wanted = (port, protocol) in declared_ports(spec)
    named = numbers_in((*listener.words, *(variables.get(each.name, each.value or "") for each in spec.env)))
    known = listener.known
    if known is None or not known.ports:
        of_image = container.main.known  # A program without arguments most likely starts the image's server.
        return (
            is_wanted or port in named or (of_image is not None and not listener.words[1:] and port in of_image.ports)
        )
    options = options_of(listener.words)
    moved = moved_ports(container, known, listener.words)
    if port in moved or port in known.ports[bool(moved) :]:
        return True
    if port in numbers_in([text for name, text in options.items() if OF_PORT.search(name)]):
        return True
    is_configured = mounts_volumes(spec) and (known.name in CONFIGURED or not known.is_complete)
    return is_wanted and (is_configured or port in named or bool(spec.env_from))


def moved_ports(container: Container, known: KnownImage, words: Words) -> frozenset[int]:
    """The ports with which an option or a variable replaces the default port of a well-known server."""
    options = options_of(words)
    variables = container.environment or {}
    sources = (options.get(name.lstrip("-")) or variables.get(name, "") for name in known.port_from.split())
    return numbers_in([text for text in (*sources, options.get("port", "")) if "://" not in text])


def follows_services(container: Container) -> bool:
    """Whether the program's ports can only be inferred from its Services."""
    listener = listener_of(container.main)
    spec = container.spec
    if listener is None or spec is None or (listener.known is not None and listener.known.ports):
        return False
    return not container.behaviour.http and not declared_ports(spec)


def is_unknown_without_ports(container: Container) -> bool:
    """Whether the program's ports are unknown, so that it accepts any forwarded port."""
    listener = listener_of(container.main)
    is_unknown = listener is not None and listener.known is None and not container.is_live
    return is_unknown and follows_services(container) and not numbers_in(container.main.words)


def serves_files(container: Container) -> bool:
    """Whether a server's responses depend on its environment: on mounted files, or on the Pod network for a proxy."""
    if container.spec is None or not (mounts_volumes(container.spec) or _has_proxy_pass(container.main)):
        return False
    listener = listener_of(container.main)
    return listener is not None and (listener.serves in READERS or bool({"httpd", "http.server"} & {*listener.words}))


def mounts_volumes(spec: ContainerSpec) -> bool:
    """Whether a container mounts a volume other than that of its ServiceAccount token."""
    return any(mount.mount_path != TOKEN_FOLDER for mount in spec.volume_mounts)


def numbers_in(words: Sequence[str]) -> frozenset[int]:
    """The numbers that could be ports."""
    return frozenset(int(number) for word in words for number in NUMBER.findall(word))


def declared_ports(spec: ContainerSpec) -> set[tuple[int, str]]:
    """The ports that the Pod declares or probes for a container."""
    found = {(port.container_port, port.protocol or "TCP") for port in spec.ports}
    for probe in (spec.startup_probe, spec.readiness_probe, spec.liveness_probe):
        for action in (probe.http_get, probe.tcp_socket, probe.grpc) if probe is not None else ():
            if action is not None and isinstance(action.port, int):
                found.add((action.port, "TCP"))
    return found
