"""Finds a server that cannot bind its TCP port, because another container in its network namespace has it.

`containers/listening.py` guesses the ports of unknown programs. A conflict terminates a container, so this module
counts only the ports that are certain. Upstream: EADDRINUSE in bind(2).
"""

from kubesim.containers.commands import SHELLS
from kubesim.containers.daemons import NGINX
from kubesim.containers.entrypoint import server_names
from kubesim.containers.known_images import KnownImage
from kubesim.containers.listening import DATABASES, OF_PORT, listener_of, moved_ports, numbers_in, serves_files
from kubesim.containers.prediction import TOKEN_FOLDER
from kubesim.containers.running_container import RunningContainer
from kubesim.containers.server_notices import CONFIGURATION
from kubesim.containers.web_servers import page_in_arguments
from kubesim.runtime.cri import Container
from kubesim.runtime.runtime_service import RuntimeService
from kubesim.runtime.well_known_tags import is_known_repository

SHARE_PORTS = ("caddy", "coredns", "envoy", "haproxy", "nc")  # They may set SO_REUSEPORT.
READ_NGINX_CONFIG = ("nginx", "nginx-unprivileged")  # The images whose configuration is in /etc/nginx.
BIND_ERRORS = {
    "httpd": "(98)Address already in use: AH00072: make_sock: could not bind to address 0.0.0.0:{port}",
    "nginx": "nginx: [emerg] bind() to 0.0.0.0:{port} failed (98: Address already in use)",
    "redis": "# Warning: Could not create server TCP listening socket *:{port}: bind: Address already in use",
}
OTHER_BIND_ERROR = "kubesim: the server exits, because it cannot listen on port {port}: address already in use"


def other_servers(runtime: RuntimeService, container: Container) -> list[Container]:
    """The running containers that may have a port that this one needs: in its Pod, or in the host network."""
    if not _may_be_known_server(container):
        return []
    pod_uids = [container.pod_uid]
    if _uses_host_network(runtime, container.pod_uid):
        pod_uids = [uid for uid in runtime.pods() if _uses_host_network(runtime, uid)]
    running = (each for uid in pod_uids for each in runtime.pod_status(uid).running())
    return [each for each in running if each is not container and _may_be_known_server(each)]


def bind_error(runtime: RuntimeService, container: Container) -> str:
    """The error with which a container exits because its port is in use; "" if it keeps running."""
    others = other_servers(runtime, container)
    if not others:
        return ""
    inside = runtime.running_container(container)
    taken = {port for other in others for port in certain_ports(runtime.running_container(other))}
    conflicts = taken & certain_ports(inside)
    if not conflicts or (container.main.name in SHELLS and not inside.ends_with_server):
        return ""
    known = container.main.known
    return BIND_ERRORS.get(known.serves if known else "", OTHER_BIND_ERROR).format(port=min(conflicts))


def _uses_host_network(runtime: RuntimeService, pod_uid: str) -> bool:
    sandbox = runtime.pod_status(pod_uid).sandbox()
    return sandbox is not None and not sandbox.ip


def _may_be_known_server(container: Container) -> bool:
    """Whether a container of a well-known image may listen, and has no behaviour that replaces its program."""
    if not container.explains_empty_log or container.behaviour.log or container.main.known is None:
        return False
    may_listen = container.is_live or listener_of(container.main) is not None
    return may_listen and container.spec is not None and is_known_repository(container.spec.image)


def certain_ports(inside: RunningContainer) -> set[int]:
    """The TCP ports that a container is known to bind exclusively, on all addresses."""
    return {port for port in _server_ports(inside) if port and not inside.binds_to_loopback(port)}


def _server_ports(inside: RunningContainer) -> set[int]:
    container = inside.container
    listener = listener_of(container.main)
    if listener is None:
        return inside.opened_ports()
    if (serves_files(container) and inside.environment is None) or not inside.has_started_server():
        return set()
    known = listener.known
    image = known.name if known is not None else ""
    words = inside.server_words or listener.words
    program = "" if container.main.is_own else "".join(words[:1]).rpartition("/")[2]
    if image in SHARE_PORTS or program in SHARE_PORTS:
        return set()
    if (page_and_port := page_in_arguments(image, words, inside.files, "/")) is not None:
        port = page_and_port[1]
        return {port} if port in numbers_in(words) or not numbers_in(words) else set()
    if known is None or known != container.main.known:
        return inside.opened_ports()
    if image in READ_NGINX_CONFIG and known.cmd[:1] == ("nginx",):
        return _nginx_ports(inside) if program in ("", *NGINX) else set()
    if container.main.name not in ("", *server_names(known)):  # A script may have changed the configuration.
        return set()
    return _image_ports(container, known, words[1:] if program else words)


def _nginx_ports(inside: RunningContainer) -> set[int]:
    """The ports in its configuration, unless a startup script or a hook may change that."""
    spec = inside.container.spec
    assert spec is not None, "a started container has a specification"
    has_script = any(mount.mount_path.startswith("/docker-entrypoint") for mount in spec.volume_mounts)
    has_hook = spec.lifecycle is not None and spec.lifecycle.post_start is not None
    nginx = inside.working_nginx()
    if nginx is None or has_script or has_hook or any("reuseport" in text for text in nginx.texts.values()):
        return set()
    return set(nginx.ports)


def _image_ports(container: Container, known: KnownImage, arguments: tuple[str, ...]) -> set[int]:
    """The main port of a well-known server, unless it has a setting that is not simulated and may change the port."""
    spec = container.spec
    assert spec is not None, "a started container has a specification"
    if (known.port_from or known.serves in DATABASES) and (moved := moved_ports(container, known, arguments)):
        return set(moved)
    if arguments or spec.env_from or container.behaviour.run_seconds is not None:
        return set()
    mounts = [mount.mount_path for mount in spec.volume_mounts if mount.mount_path != TOKEN_FOLDER]
    if known.is_complete:
        has_port_variable = any(OF_PORT.search(f"{each.name}={each.value}") for each in spec.env)
        is_configured = has_port_variable or any(map(CONFIGURATION.search, mounts))
    else:
        declares_other_port = any(port.container_port not in known.ports for port in spec.ports)
        is_configured = declares_other_port or bool(spec.env or mounts)
    return set() if is_configured else set(known.ports[:1])
