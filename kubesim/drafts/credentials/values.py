"""Decides from its name and its form whether a value is a credential, or a setting that reveals nothing."""

from __future__ import annotations

import re
from enum import Enum, auto
from typing import NamedTuple

WORD_START = re.compile(r"(?<=[a-z0-9])(?=[A-Z])|[^A-Za-z0-9]+")
# These patterns apply to a name in snake case.
CREDENTIAL_AT_END = re.compile(
    r"(passw(or)?d|passphrase|secret|token|credential|(api|access|private|master)key|requirepass|masterauth"
    r"|_key|(^|_)(pass|pwd|pw|pin|auth|authorization|salt|dsn|creds|cookie))s?_?\d*$"
)
CREDENTIAL_INSIDE = re.compile(
    r"passw|passphrase|secret|token(?!i)|credential|(api|private|access|encryption)_?key|webhook_ur"
)
REFERS_TO_CREDENTIAL = re.compile(r"(^|_)no_|_(file|path|dir|name|namespace)$")
ACCOUNT_NAME = re.compile(r"(user(_?name|_?id)?|uid|(db|database)(_?name)?|catalog)(_txt)?$")
ACCOUNTS_OF_IMAGES = ("root", "postgres", "default", "sa")  # A server has them whatever its variables say.

SWITCH = re.compile(r"|[01]|true|false|yes|no|on|off|null|none|trust", re.IGNORECASE)
REFERENCE = re.compile(r"\$+\(.*\)|\$+\{.*\}|\$+[A-Z_][A-Z\d_]*|\{\{.*\}\}", re.DOTALL)
PATH = re.compile(r"/|\.{0,2}(/[a-z\d_.-]{1,24})+/?")
QUANTITY = re.compile(r"(-X[a-z]{2}|-)?\d+(\.\d+)?([kmgt]i?b?|b|ms|[shd%])?", re.IGNORECASE)
PLAIN_WORD = re.compile(r"[A-Za-z][a-z]{,11}|[A-Z]{,12}|\d+")
LOCAL_HOSTS = ("", "localhost", "127.0.0.1", "0.0.0.0", "[::]", "[::1]")
HOST_AND_PORT = re.compile(r"(\[[:\d]+\]|[\w.-]*|.*\$[({]?\w+[)}]?[\w.-]*)(?::(?:\d+|\$+[({]?\w+[)}]?))?")
IN_CLUSTER = re.compile(r"\.svc(\.cluster\.local\.?)?$")
POD_PREFIX = re.compile(r"^[\w-]+-\d+\.")


class Role(Enum):
    """Why a part of a text may be replaced."""

    CREDENTIAL = auto()
    PRIVATE = auto()  # Only its origin marks it: a Secret, the shell or an env file.
    LOGIN = auto()  # The user of a connection string. It stays if the application also spells it out.
    ACCOUNT = auto()  # A user or a database. It is replaced if that name is private in another place.


class Found(NamedTuple):
    """A part of a text, and its value without URL encoding."""

    start: int
    end: int
    value: str
    role: Role


class Services(NamedTuple):
    """The names under which an application reaches its Services."""

    names: frozenset[str] = frozenset()
    namespaces: frozenset[str] = frozenset()

    def has(self, addresses: str) -> bool:
        """Whether each `HOST[:PORT]` of a list is a Service, the Pod itself, or a reference to a variable."""
        matches = [HOST_AND_PORT.fullmatch(each.strip()) for each in addresses.lower().split(",")]
        return all(match and self._has_host(match[1]) for match in matches)

    def _has_host(self, host: str) -> bool:
        if host in LOCAL_HOSTS or "$" in host or IN_CLUSTER.search(host):
            return True
        parts = (each.replace("_", "-").partition(".") for each in (host, POD_PREFIX.sub("", host)))
        return any(name in self.names and namespace in ("", *self.namespaces) for name, _, namespace in parts)


def names_credential(name: str) -> bool:
    """Whether a name ends with a word for a credential: `DB_PASSWORD`, `apiKey`."""
    snake = _snake_case(name)
    return bool(CREDENTIAL_AT_END.search(snake)) and not REFERS_TO_CREDENTIAL.search(snake)


def mentions_credential(name: str) -> bool:
    """Also true for `SECRET_KEY_BASE` and `TOKEN_TTL`, of which only the value shows what they are."""
    snake = _snake_case(name)
    return names_credential(name) or (bool(CREDENTIAL_INSIDE.search(snake)) and not REFERS_TO_CREDENTIAL.search(snake))


def names_account(name: str) -> bool:
    """Whether a name is that of a user or a database: `PGUSER`, `DB_NAME`."""
    return bool(ACCOUNT_NAME.search(_snake_case(name)))


def holds_no_value(text: str) -> bool:
    """Whether the text in the position of a credential is a switch, a variable or the path of a file."""
    return bool(SWITCH.fullmatch(text) or REFERENCE.fullmatch(text) or (PATH.fullmatch(text) and text.count("/") > 1))


def is_setting(name: str, value: str, services: Services) -> bool:
    """Whether a value stays, although it is private or its name mentions a credential."""
    if names_credential(name):
        return holds_no_value(value) and not re.fullmatch(r"\$\w+", value)  # A password may begin with `$`.
    if holds_no_value(value) or PATH.fullmatch(value) or all(map(QUANTITY.fullmatch, value.split())):
        return True
    is_address = "$" not in value and services.has(value)
    return is_address or (names_account(name) and value in ACCOUNTS_OF_IMAGES)


def is_distinctive(value: str, role: Role) -> bool:
    """Whether another occurrence of a value can hardly be a coincidence."""
    if role is Role.CREDENTIAL:
        return len(value) >= 6 and not PLAIN_WORD.fullmatch(value)
    return len(value) >= 12 and not PLAIN_WORD.fullmatch(value) and not re.fullmatch(r"[a-z_. -]+", value)


def _snake_case(name: str) -> str:
    return WORD_START.sub("_", name).strip("_").lower()
