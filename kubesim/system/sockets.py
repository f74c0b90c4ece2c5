"""Sockets: pairs within a process, free and reserved loopback ports, and the errors of connections."""

import os
import socket
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from kubesim.system import IS_WINDOWS

CONNECT_SECONDS = 0.25  # Windows retries a refused connection for two seconds.
WINSOCK_ERRORS = {  # `os.strerror` does not know these numbers.
    10013: "permission denied",
    10049: "cannot assign requested address",
    10050: "network is down",
    10051: "network is unreachable",
    10053: "software caused connection abort",
    10054: "connection reset by peer",
    10060: "connection timed out",
    10061: "connection refused",
    10064: "host is down",
    10065: "no route to host",
}


def pair_socket(client: socket.socket, connect: Callable[[socket.socket, object], object]) -> socket.socket:
    """Makes an unconnected TCP socket one end of a pair, and returns the other end. `connect` is `socket.connect`."""
    if IS_WINDOWS:  # It has no Unix sockets, and cannot replace the descriptor of a socket.
        return pair_over_loopback(client, connect)
    near, far = socket.socketpair()
    with near:
        near.settimeout(client.gettimeout())
        os.dup2(near.fileno(), client.fileno(), inheritable=False)
    return far


def pair_over_loopback(client: socket.socket, connect: Callable[[socket.socket, object], object]) -> socket.socket:
    """Like `pair_socket`, with a TCP connection that sends without delay."""
    timeout = client.gettimeout()
    with socket.create_server(("127.0.0.1", 0)) as listener:
        client.setblocking(True)
        connect(client, listener.getsockname())
        client.settimeout(timeout)
        far, address = listener.accept()
    if address != client.getsockname():
        far.close()
        raise ConnectionError("another program has connected to the socket pair")
    for end in (client, far):
        end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return far


@contextmanager
def reserved_port() -> Iterator[int]:
    """A free port for a child process to listen on. On Linux, no other process is assigned that port meanwhile."""
    with socket.socket() as holder:
        holder.bind(("127.0.0.1", 0))
        port = holder.getsockname()[1]
        if sys.platform == "linux":  # There, a server with SO_REUSEADDR can share the port of an idle socket.
            holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        else:
            holder.close()
        yield port


def hold_port(port: int) -> socket.socket | None:
    """A socket that keeps other programs off a closed port, while connections to it are refused.

    Returns None if the port is taken, and on other systems than Linux, where connections may hang instead.
    """
    if sys.platform != "linux":
        return None
    holder = socket.socket()
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # Closed connections may still have the port.
    try:
        holder.bind(("127.0.0.1", port))
    except OSError:
        holder.close()
        return None
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 0)
    return holder


def is_listening(port: int) -> bool:
    """Whether a server accepts connections on this loopback port."""
    with socket.socket() as client:
        client.settimeout(CONNECT_SECONDS)
        return client.connect_ex(("127.0.0.1", port)) == 0


def connection_problem(error: OSError) -> str:
    """Why a connection has failed, in the same words on every system."""
    if isinstance(error, ConnectionRefusedError):
        return "connection refused"
    if not error.errno:
        return str(error)
    return WINSOCK_ERRORS.get(error.errno) or os.strerror(error.errno).lower()


def is_port_free(port: int) -> bool:
    """Whether a server can listen on this loopback port."""
    try:
        socket.create_server(("127.0.0.1", port)).close()
    except OSError:
        return False
    return True
