"""Whose a loopback connection is."""

import os
import socket
import sys

import pytest

from kubesim.system import peers

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux reveals the owner of a socket")
CLIENT = ("127.0.0.1", 0x9000)
SERVER = ("127.0.0.1", 2379)


def row(local, remote, uid, inode=7):
    return f"0: {local} {remote} 01 00000000:00000000 00:00000000 00000000 {uid} 0 {inode} 1"


@pytest.mark.parametrize("host", ["0100007F", "0000000000000000FFFF00000100007F"])
def test_the_owner_is_that_of_the_clients_socket(host):
    rows = [row(f"{host}:094B", f"{host}:9000", 1000), row(f"{host}:9000", f"{host}:094B", 1001)]
    assert peers.owner_of(CLIENT, SERVER, rows) == 1001


def test_a_closed_socket_does_not_count_as_roots():
    assert peers.owner_of(CLIENT, SERVER, [row("0100007F:9000", "0100007F:094B", 0, inode=0)]) is None


def test_only_the_user_who_has_connected_is_accepted(monkeypatch):
    with socket.create_server(("127.0.0.1", 0)) as server, socket.create_connection(server.getsockname()) as client:
        ends = client.getsockname(), client.getpeername()
        assert peers.is_this_user(*ends)
        other = os.geteuid() + 1
        monkeypatch.setattr(peers, "ROOT", other)
        monkeypatch.setattr(os, "geteuid", lambda: other)
        assert not peers.is_this_user(*ends)
