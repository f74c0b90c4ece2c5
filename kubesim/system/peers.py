"""Finds out whether a loopback connection comes from this user, which only Linux reveals."""

import ipaddress
import os
import sys
from collections.abc import Iterable
from pathlib import Path

SOCKET_TABLES = (Path("/proc/net/tcp"), Path("/proc/net/tcp6"))
ROOT = 0

Address = tuple[str, int]


def is_this_user(client: Address, server: Address) -> bool:
    """Whether this user or root has opened an IPv4 connection. It is always true on other systems than Linux."""
    if sys.platform != "linux":
        return True
    rows = [row for table in SOCKET_TABLES if table.exists() for row in table.read_text("ascii").splitlines()[1:]]
    return owner_of(client, server, rows) in (os.geteuid(), ROOT)


def owner_of(client: Address, server: Address, rows: Iterable[str]) -> int | None:
    """The user ID of a connection's client, from the rows of the kernel's socket tables."""
    for row in rows:
        _, local, remote, _, _, _, _, uid, _, inode, *_ = row.split()
        is_open = inode != "0"  # The table shows root as the owner of a closed socket.
        if is_open and _address(local) == client and _address(remote) == server:
            return int(uid)
    return None


def _address(text: str) -> Address:
    """Reads `0100007F:0935`. The address consists of 32-bit words in the machine's byte order."""
    digits, port = text.split(":")
    words = [int(digits[start : start + 8], 16) for start in range(0, len(digits), 8)]
    address = ipaddress.ip_address(b"".join(word.to_bytes(4, sys.byteorder) for word in words))
    return str(getattr(address, "ipv4_mapped", None) or address), int(port, 16)
