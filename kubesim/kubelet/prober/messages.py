"""The message of a failed probe that has no output: it timed out, could not connect, or a behaviour made it fail.

Upstream: pkg/probe.
"""

from collections.abc import Sequence

from kubesim.api.durations import go_duration
from kubesim.api.go_text import go_quote
from kubesim.api.views import ContainerPort, Probe
from kubesim.kubelet.prober.targets import format_url, resolve_container_port

STATUS_CODES = {"startup": 503, "readiness": 503, "liveness": 500}


def failure_message(
    probe: Probe,
    kind: str,
    ports: Sequence[ContainerPort],
    address: str,
    *,
    is_up: bool,
    timed_out: bool,
) -> str:
    """The message for a failed probe: a refused connection, a failed check or a timeout."""
    timeout = go_duration(probe.timeout_seconds or 1)
    if probe.http_get is not None:
        port = str(resolve_container_port(probe.http_get.port, ports))
        where = f"{probe.http_get.host or address}:{port}"
        url = format_url(probe.http_get, address, port)
        if timed_out:
            return f'Get "{url}": context deadline exceeded (Client.Timeout exceeded while awaiting headers)'
        if not is_up:
            return f'Get "{url}": dial tcp {where}: connect: connection refused'
        return f"HTTP probe failed with statuscode: {STATUS_CODES[kind]}"
    if probe.tcp_socket is not None:
        where = f"{probe.tcp_socket.host or address}:{resolve_container_port(probe.tcp_socket.port, ports)}"
        return f"dial tcp {where}: {'i/o timeout' if timed_out else 'connect: connection refused'}"
    if probe.grpc is not None:
        if is_up and timed_out:
            return f"timeout: health rpc did not complete within {timeout}"
        if not is_up:
            return (
                f'timeout: failed to connect service "{address}:{probe.grpc.port}" within {timeout}: '
                "context deadline exceeded"
            )
        return 'service unhealthy (responded with "NOT_SERVING")'
    command = probe.exec.command if probe.exec is not None else ()
    if timed_out:
        return f"command timed out: {go_quote(' '.join(command))} timed out after {timeout}"
    if len(command) == 2 and command[0].rsplit("/", 1)[-1] == "cat":
        return f"cat: can't open '{command[1]}': No such file or directory\n"
    return ""
