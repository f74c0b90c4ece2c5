"""Decides from its name and its form whether a value is a credential, or a setting that reveals nothing."""

import re
from enum import Enum, auto
from typing import NamedTuple

WORD_START = re.compile(r"(?<=[a-z0-9])(?=[A-Z])|[^A-Za-z0-9]+")
# These patterns apply to a name in snake case.
CREDENTIAL_AT_END = re.compile(
    r"(passw(or)?d|passphrase|secret|token|credential|(api|app|access|private|master)key|masterauth"
    r"|_key|(?<!by)(?<!com)pass|(^|_)(pat|pwd|pw|pin|auth|authorization|salt|dsn|creds|cookie))s?_?\d*$"
)
CREDENTIAL_INSIDE = re.compile(
    r"passw|passphrase|secret|token(?!i)|credential|(api|private|access|encryption)_?key|webhook"
    r"|((?<!by)(?<!com)pass|[a-z\d_](?<!val)key|(^|_)(pat|pwd))(_|$)"
)
REFERS_TO_CREDENTIAL = re.compile(r"(^|_)no_|_(file|path|dir|name|namespace)$")
NGINX_DIRECTIVE = re.compile(r"(proxy|fastcgi|uwsgi|scgi|grpc|memcached)_pass(_|$)")  # `PROXY_PASS` may be a password.
PASSWORD_NAME = re.compile(r"pass|secret|(^|_)pwd?(_|$)")
PORT_NAME = re.compile(r"(^|_|pg|db)ports?(_|$)")
ACCOUNT_NAME = re.compile(r"(user(_?name|_?id)?|uid|(db|database)(_?name)?|catalog)(_txt)?$")
ACCOUNTS_OF_IMAGES = ("root", "postgres", "default", "sa")  # A server has them whatever its variables say.

SWITCH = re.compile(r"|[01]|true|false|yes|no|on|off|null|none|trust", re.IGNORECASE)
REFERENCE = re.compile(r"\$+\(.*\)|\$+\{.*\}|\$+[A-Z_][A-Z\d_]*|\{\{.*\}\}", re.DOTALL)
# Base64 can begin with `/`, but it has no dot, and it does not consist of words.
SEGMENT = r"(?:[a-z\d_.-]{1,24}|(?:[A-Z]?[a-z]{2,16}|[A-Z]{2,16}|[_.-])++)"
PATH = re.compile(rf"/|\.{{0,2}}(/{SEGMENT}(?![^/]))++/?")
CERTAIN_PATH = re.compile(r"\.{0,2}(/[a-z\d_.-]{1,24}){2,}/?|\.{0,2}(/[\w.-]{1,40})+\.[a-z][a-z\d]{1,5}")
QUANTITY = re.compile(r"(-X[a-z]{2}|-)?\d+(\.\d+)?([kmgt]i?b?|b|ms|[shd%])?", re.IGNORECASE)
PLAIN_WORD = re.compile(r"[A-Za-z][a-z]{,11}|[A-Z]{,12}|\d+")
LOCAL_HOSTS = ("", "localhost", "127.0.0.1", "0.0.0.0", "*", "+", "[::]", "[::1]")
HOST_AND_PORT = re.compile(r"(\[[:\d]+\]|[*+]|[\w.-]*|.*\$[({]?\w+[)}]?[\w.-]*)(?::(?:\d+|\$+[({]?\w+[)}]?))?")
IN_CLUSTER = re.compile(r"\.svc(\.cluster\.local\.?)?$")
POD_PREFIX = re.compile(r"^[\w-]+-\d+\.")


class Role(Enum):
    """Why a part of a text may be replaced."""

    CREDENTIAL = auto()
    PRIVATE = auto()  # Only its origin marks it: a Secret, the shell or an env file.
    SETTING = auto()  # It is replaced as a part of a Secret or a key file, but stays in other places.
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
    ports: frozenset[str] = frozenset()  # Also those of containers.

    def is_address(self, value: str) -> bool:
        """Like `has`, for a value that may be a password with a dollar sign."""
        return "$" not in value and self.has(value)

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
    return bool(CREDENTIAL_AT_END.search(snake)) and not _is_exempt(name)


def mentions_credential(name: str) -> bool:
    """Also true for `SECRET_KEY_BASE` and `TOKEN_TTL`, of which only the value shows what they are."""
    return names_credential(name) or (bool(CREDENTIAL_INSIDE.search(_snake_case(name))) and not _is_exempt(name))


def _is_exempt(name: str) -> bool:
    return bool(REFERS_TO_CREDENTIAL.search(_snake_case(name)) or NGINX_DIRECTIVE.match(name))


def names_password(name: str) -> bool:
    """False for `ROUTING_KEY` and `AUTH`, whose values are often ordinary words of a command."""
    return names_credential(name) and bool(PASSWORD_NAME.search(_snake_case(name)))


def names_port(name: str) -> bool:
    """Whether a name is that of a port: `SMTP_PORT`, `PGPORT`."""
    return bool(PORT_NAME.search(_snake_case(name)))


def names_account(name: str) -> bool:
    """Whether a name is that of a user or a database: `PGUSER`, `DB_NAME`."""
    return bool(ACCOUNT_NAME.search(_snake_case(name)))


def holds_no_value(text: str) -> bool:
    """Whether the text in the position of a credential is a switch, a variable or the path of a file."""
    return bool(SWITCH.fullmatch(text) or REFERENCE.fullmatch(text) or CERTAIN_PATH.fullmatch(text))


def is_setting(name: str, value: str, services: Services) -> bool:
    """Whether a value stays, although it is private or its name mentions a credential."""
    if ":" in value and services.is_address(value) and value.rpartition(":")[2] in services.ports:
        return True
    if names_credential(name):
        return holds_no_value(value) and not re.fullmatch(r"\$\w+", value)  # A password may begin with `$`.
    if holds_no_value(value) or PATH.fullmatch(value) or all(map(QUANTITY.fullmatch, value.split())):
        return True
    return services.is_address(value) or (names_account(name) and value in ACCOUNTS_OF_IMAGES)


def is_distinctive(value: str, role: Role) -> bool:
    """Whether another occurrence of a value can hardly be a coincidence."""
    if role is Role.CREDENTIAL:
        return len(value) >= 6 and not PLAIN_WORD.fullmatch(value)
    return len(value) >= 12 and not PLAIN_WORD.fullmatch(value) and not re.fullmatch(r"[a-z_. -]+", value)


def _snake_case(name: str) -> str:
    return WORD_START.sub("_", name).strip("_").lower()
