"""`connect`: tries to connect to a host and port.

On failure, its output starts with UNKNOWN, TIMEOUT, DNS, REFUSED or OTHER.
"""

from kubesim.api.traffic import ANSWERED, CONNECTED, LOST, REFUSED, TCP, UDP
from kubesim.containers.conformance.agnhost.flags import Flags
from kubesim.containers.conformance.agnhost.serving import seconds_of
from kubesim.containers.program import ERR, Program, Write
from kubesim.containers.shell.net_tools import dial, look_up
from kubesim.containers.shell.shell import Shell

FLAGS = {"timeout": "", "protocol": "tcp", "udp-data": "hostname", "sctp-data": "hostname"}


def connect(shell: Shell, flags: Flags) -> Program:
    """Exits with 0 if a server accepts the connection."""
    protocol = (flags.text("protocol") or "tcp").upper()
    if len(flags.arguments) != 1:
        yield Write(ERR, f"Error: accepts 1 arg(s), received {len(flags.arguments)}\n".encode())
        return 1
    host, colon, port = flags.arguments[0].rpartition(":")
    if not colon or not port.isdigit():
        yield Write(ERR, f"UNKNOWN: address {flags.arguments[0]}: missing port in address\n".encode())
        return 1
    seconds = seconds_of(flags.text("timeout")) or 0.0
    found = yield from look_up(shell, host.strip("[]"), seconds)
    if not found.addresses:
        yield Write(ERR, f"DNS: lookup {host}: no such host\n".encode())
        return 1
    data = None if protocol == TCP else f"{flags.text(f'{protocol.lower()}-data')}\n".encode()
    reply = yield from dial(shell, found.addresses[0], int(port), data=data, seconds=seconds, protocol=protocol)
    if reply.outcome == ANSWERED or (reply.outcome == CONNECTED and protocol != UDP):
        return 0
    word = {LOST: "TIMEOUT", CONNECTED: "TIMEOUT", REFUSED: "REFUSED"}.get(reply.outcome, f"OTHER: {reply.reason}")
    yield Write(ERR, f"{word}\n".encode())
    return 1
