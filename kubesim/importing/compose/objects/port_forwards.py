"""Published ports: a cluster opens no port on the user's machine, so each becomes a `kubectl port-forward` command."""

from collections.abc import Container
from itertools import count

from kubesim.importing.compose.objects.context import Context
from kubesim.importing.compose.schema.service import Port

LOOPBACK = ("127.0.0.1", "::1", "localhost")
ALL_ADDRESSES = ("", "0.0.0.0", "::")
FIRST_UNPRIVILEGED_PORT = 1024
PRIVILEGED_PORT_OFFSET = 8000


def port_forwards(context: Context) -> list[tuple[str, str]]:
    """The Service and the command for each published TCP port. Every published port also gets a note."""
    ports = [
        (name, port)
        for name, service in context.services.items()
        if name not in context.run_first
        for port in service.ports
    ]
    taken = {published_number(port) for _, port in ports}
    commands = []
    for name, port in ports:
        if port.protocol != "tcp":
            context.say(name, f"port {port.published or port.target}/{port.protocol} is not published on your machine")
            continue
        local = local_port(published_number(port), taken)
        taken.add(local)
        address = "" if port.host_ip in (*LOOPBACK, *ALL_ADDRESSES) else f" --address {port.host_ip}"
        mapping = str(local) if local == port.target else f"{local or ''}:{port.target}"
        command = f"kubectl port-forward service/{context.names[name]} {mapping}{address}"
        context.say(name, f"port {port.published or port.target} is not published on your machine: `{command}`")
        commands.append((context.names[name], command))
    return commands


def published_number(port: Port) -> int:
    """The published port, or the first of a range; 0 for any free one."""
    first = port.published.partition("-")[0]
    return int(first) if first.isdecimal() else 0


def local_port(published: int, taken: Container[int]) -> int:
    """The published port, or an unused higher one if binding it would need root."""
    if not 0 < published < FIRST_UNPRIVILEGED_PORT:
        return published
    return next(port for port in count(PRIVILEGED_PORT_OFFSET + published) if port not in taken)
