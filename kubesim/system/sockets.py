"""Connects an existing socket to a new one in the same process."""

from __future__ import annotations

import os
import socket
from collections.abc import Callable

from kubesim.system import IS_WINDOWS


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
