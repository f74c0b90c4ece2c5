"""The entries of a behaviour's `calls`: a URL, or `NAME:PORT`."""

import re
from functools import lru_cache
from typing import NamedTuple

TARGET = re.compile(
    r"(?:(?P<scheme>https?)://)?(?P<host>[a-z0-9][a-z0-9_.-]*)(?::(?P<port>[0-9]{1,5}))?(?P<path>/[!-~]*)?",
    re.IGNORECASE | re.ASCII,
)
DEFAULT_PORTS = {"http": 80, "https": 443}
ADVICE = 'write a URL such as "http://backend:5000/api", or NAME:PORT such as "db:5432"'


class CallTarget(NamedTuple):
    """What a container calls."""

    host: str
    port: int
    path: str
    tls: bool

    @property
    def authority(self) -> str:
        """The value of the Host header."""
        return self.host if self.port == DEFAULT_PORTS["https" if self.tls else "http"] else f"{self.host}:{self.port}"


@lru_cache(maxsize=1024)
def parse_call(text: str) -> CallTarget:
    """Parses an entry, or raises ValueError."""
    match = TARGET.fullmatch(text)
    if match is None:
        raise ValueError(f'calls: "{text}" is not valid; {ADVICE}')
    scheme = (match["scheme"] or "").lower()
    if not (scheme or match["port"]):
        raise ValueError(f'calls: "{text}" has no port; {ADVICE}')
    port = int(match["port"] or DEFAULT_PORTS[scheme])
    if not 1 <= port <= 65535:
        raise ValueError(f'calls: the port of "{text}" must be between 1 and 65535')
    return CallTarget(match["host"].lower(), port, match["path"] or "/", scheme == "https")
