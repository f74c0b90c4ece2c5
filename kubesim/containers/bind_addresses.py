"""Decides whether a server binds only to a loopback address, so that only processes in its Pod can connect.

The address comes from the server's arguments. nginx and Redis also read it from their configuration files.
"""

import re
from collections.abc import Sequence

from kubesim.containers.web_servers import options_of

# The options that set the address of a server, by the name of its program, its Python module or its image.
ADDRESS_OPTIONS = {
    "flask": ("h", "host"), "gunicorn": ("b",), "http.server": ("b", "bind"), "httpd": ("p",),
    "mariadb": ("bind-address",), "memcached": ("l", "listen"), "mongo": ("bind_ip",), "mysql": ("bind-address",),
    "nc": ("s",), "php": ("S",), "postgres": ("h", "listen_addresses"), "uvicorn": ("host",),
}  # fmt: skip
# In any program, such an option with HOST:PORT sets the address of that port.
OF_LISTENER = re.compile(r"bind|listen")
ADDRESS = re.compile(r"(?:\w+://)?(\[.*\]|[^:]*)(?::(\d+))?/?")


def is_loopback(host: str) -> bool:
    """Whether a name or an address refers to the loopback interface."""
    return host.startswith("127.") or host.strip("[]") in ("localhost", "::1")


def binds_to_loopback(image: str, words: Sequence[str], port: int) -> bool:
    """Whether the arguments name addresses for a port, and all are loopback addresses. `image` is the row's name."""
    programs = {image, *(word.rpartition("/")[2] for word in words[:3])}
    names = {name for program in programs for name in ADDRESS_OPTIONS.get(program, ())}
    options = options_of(words) | dict(word.split("=", 1) for word in words if word.startswith("listen_addresses="))
    if "nc" in programs:  # OpenBSD's `nc -l HOST PORT`.
        options.setdefault("s", next(filter(is_loopback, words), ""))
    hosts = []
    for name, value in options.items():
        for host, number in map(_split_address, value.strip("\"'").split(",")):
            if (name in names and number in (None, port)) or (number == port and OF_LISTENER.search(name)):
                hosts.append(host)
    return bool(hosts) and all(map(is_loopback, hosts))


def _split_address(text: str) -> tuple[str, int | None]:
    match = ADDRESS.fullmatch(text.strip())
    if match is None:
        return text, None
    return match[1], int(match[2]) if match[2] else None
