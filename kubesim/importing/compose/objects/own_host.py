"""Replaces a service's own name with localhost in its health check.

Docker resolves that name to the container at once. In Kubernetes it leads to the Service, which has no endpoint until
the check has passed. The name often is a program, a user or a database too, so only the positions of a host count.
"""

import re
from collections.abc import Iterable, Sequence

SEPARATOR = "\0"  # Between the words of a command. No argument can contain it.
NO_HOST = "\1"  # Temporarily precedes a name that is a user or a password.
SPACE = r"[\s\0]"
END = r"""(?=[\s\0"';&|)]|$)"""
# Their host needs no option. Only the first word of a command counts, because `mysqladmin ping` is no such tool.
NETWORK_TOOL = (
    rf"(?:(?:^CMD|^CMD-SHELL|-c|\bif|\btimeout{SPACE}\w+){SPACE}|^|[;&|(]){SPACE}*[\"']?[\w/]*"
    r"\b(?:curl|wget|nc|ncat|netcat|ping|telnet|cqlsh)"
)
LOGIN_OPTION = rf"""{SPACE}(?:-[fksSL]*u|-p|--user(?:name)?|--password)(?:{SPACE}+|=)["']?"""
# What precedes a host, and what follows it.
POSITIONS = (
    (r"""://(?:[^\s\0/@"']*@)?""", r"(?![-\w.@]|:[^\s\0/@]*@)"),  # In `NAME:password@`, NAME is a user.
    (r"/dev/(?:tcp|udp)/|tcp\(", r"(?=[/:)])"),
    (rf"""{SPACE}(?:-[hHS]{SPACE}*|--?(?:host|hostname|server){SPACE}+)["']?""", rf"(?:{END}|(?=,\d))"),
    (r"""(?:\b(?i:host|hostname|server)|\b[A-Z_]+HOST)=["']?""", END),
    (rf"""(?:{SPACE}|[=,])["']?""", r"(?=:(?:\d+(?![\w@])|\$))"),
    (
        rf"""{NETWORK_TOOL}(?:{SPACE}+[^\s\0;&|]+)*?(?<!:){SPACE}+["']?""",
        rf"(?:{END}|(?=/))",
    ),
)


def with_localhost(words: Sequence[str], names: Iterable[str]) -> list[str]:
    """Returns the words of a command, with localhost wherever one of the names is used as a host."""
    host = "|".join(map(re.escape, names))
    text = re.sub(f"({LOGIN_OPTION})(?=(?i:{host}))", rf"\1{NO_HOST}", SEPARATOR.join(words))
    for before, after in POSITIONS:
        text = re.sub(f"({before})(?i:{host}){after}", r"\1localhost", text)
    return text.replace(NO_HOST, "").split(SEPARATOR)
