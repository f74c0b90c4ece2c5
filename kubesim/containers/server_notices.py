"""The notices of programs and servers that are simulated only in part, or not at all."""

import re
from collections.abc import Iterable

from kubesim.containers.behaviour import LogLine
from kubesim.containers.container import Container
from kubesim.containers.listening import follows_services, listener_of, starts_unknown_server
from kubesim.containers.prediction import TOKEN_FOLDER
from kubesim.containers.program import ERR
from kubesim.containers.unknown_program import not_simulated

CONFIGURATION = re.compile(r"/(etc|conf|configs?|conf\.d)(/|$)|\.(conf|cfg|cnf|ini|properties|toml|xml|ya?ml)$")
CREDENTIALS = re.compile(r"cert|password|secret|ssl|tls|localtime")
PAGES = re.compile(r"/(html|public|share/caddy|srv|webapps|www)(/|$)")
READ_CONFIGURATION = ("nginx", "redis")


def empty_log_notice(container: Container) -> tuple[LogLine, ...]:
    """The notice logged for a program that is not simulated; empty if the real program logs nothing either."""
    main = container.main
    known = main.known
    image = container.spec.image if container.spec is not None else container.image
    if not container.explains_empty_log:
        return ()
    if known is not None and (known.name == "pause" or (main.is_own and known.is_base and known.shell)):
        return ()
    if not main.is_own:
        subject = f"the program {main.name}"
    elif known is None:
        subject = f"the program of the image {image}"
    elif known.serves or known.logs_requests:
        return ()
    else:
        subject = f"the output of the image {image}"
    return (LogLine(not_simulated(subject), stream=ERR),)


def unread_files_notice(container: Container) -> tuple[LogLine, ...]:
    """The notice logged for a well-known server that does not read its mounted configuration or pages."""
    listener = listener_of(container.main)
    if not container.explains_empty_log or container.spec is None or listener is None or listener.known is None:
        return ()
    if listener.serves in READ_CONFIGURATION:
        return ()
    paths = [
        path
        for path in (mount.mount_path for mount in container.spec.volume_mounts)
        if path != TOKEN_FOLDER
        and not CREDENTIALS.search(path)
        and (CONFIGURATION.search(path) or (listener.known.http and PAGES.search(path)))
    ]
    text = f"kubesim: {listener.known.name}: reading {', '.join(paths)} is not simulated. The server uses its defaults."
    return (LogLine(text, stream=ERR),) if paths else ()


def protocol_notice(port: int) -> str:
    """The notice for a client that sent data to an open port whose server cannot respond to it."""
    return f"kubesim: port {port} is open, but the server's response to this protocol is not simulated"


def undeclared_port_notice(containers: Iterable[Container], port: int) -> str:
    """The notice for a refused client of a Pod whose real program might listen on the port; otherwise ""."""
    for each in containers:
        if each.spec and not each.is_live and follows_services(each) and starts_unknown_server(each.main, each.spec):
            return (
                f"kubesim: the program in the image {each.spec.image} is not run, and its Pod declares no ports, so "
                f"port {port} is closed. If the real program listens there, add `containerPort: {port}` to the "
                f"container's `ports`, or create a Service with `targetPort: {port}`."
            )
    return ""
