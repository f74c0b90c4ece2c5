"""Locates the credentials in connection strings: URLs, JDBC URLs, Go's DSNs and lists of `key=value`."""

import re
from collections.abc import Iterator
from typing import NamedTuple
from urllib.parse import unquote

from kubesim.drafts.credentials.values import (
    REFERENCE,
    Found,
    Role,
    Services,
    holds_no_value,
    is_setting,
    mentions_credential,
    names_account,
)

SCHEME = r"(?:jdbc:(?:\w+:)?)?[A-Za-z][\w+.-]{0,30}://"
BEFORE_NEXT_URL = rf"(?![,;\s]\s?{SCHEME})"
URL = re.compile(rf"""\b{SCHEME}(?P<rest>(?:{BEFORE_NEXT_URL}[^\s\0"'`<>\\])+(?<![;,]))""")
# A variable needs no quotes around its URL, so the password can contain any character.
URL_AS_VALUE = re.compile(rf"{SCHEME}(?P<rest>(?:{BEFORE_NEXT_URL}.)*@(?:{BEFORE_NEXT_URL}\S)+)")
DSN = re.compile(
    r"(?<![\w./:-])(?P<rest>[\w.$()-]{1,64}:(?!//)[^\s\0]{1,256}@"
    r"""(?:(?:tcp6?|unix)\(|/|(?!sha256:)[\w.-]+:\d)[^\s\0"'`]*)"""
)
HOSTS = re.compile(r"tcp6?\((.*?)\)(?=/|$)|unix\(.*?\)|([^/?#;@]*)(?=[/?#;]|$)")
DATABASE = re.compile(r"/([\w-]+)(?=[?;]|$)")
PARAMETER = re.compile(r"[?&;#]([\w.-]+)=(\{[^}]*\}(?=;|$)|[^&;]*)")
TOKEN_IN_PATH = re.compile(r"(?<=/)(?=[\w-]*[\dA-Z])(?!(?:[a-z]{1,16}[_-])+[a-z]{,16}\d{,4}(?![\w-]))[\w-]{16,}")
PAIR = r"""\s*(\w[\w .]*?)\s*=\s*(?:"((?:[^"]|"")*)"|'((?:[^'\\]|\\.)*)'|\{{([^}}]*)\}}|([^{0}]*))(?:[{0}]|$)"""
FIRST_ADDRESSES = re.compile(r"(?:[\w.-]+(?::\d+)?,)+")  # As in `cache:6379,password=…`.
HOST_KEYS = ("server", "host", "hostname", "data source", "address", "addr")
SHORT_PARAMETERS = ("key", "sig", "code")
OPTION_LENGTH_MAX = 12  # A longer value of an unknown parameter may be a token.


class Connection(NamedTuple):
    """A connection string in a text, and its parts that may have to be replaced."""

    start: int
    end: int
    is_internal: bool  # It names one of the application's Services.
    parts: list[Found]


def find_connections(text: str, services: Services, *, is_private: bool) -> list[Connection]:
    """In a private text, a long part of a path or of a query counts as a token."""
    found = list(_pair_list(text, services, is_private=is_private))
    as_value = URL_AS_VALUE.match(text)
    matches = [as_value] if as_value else []
    for match in (*matches, *URL.finditer(text), *(DSN.finditer(text) if "@" in text else ())):
        if not any(each.start < match.end() and match.start() < each.end for each in found):
            found.append(_url(match, services, is_private=is_private))
    return found


def _url(match: re.Match[str], services: Services, *, is_private: bool) -> Connection:
    text = match.string
    start, end = match.span("rest")
    # A password can contain `@` and `/` without encoding, so the host follows the last `@`.
    after_login = max(start, text.rfind("@", start, end) + 1)
    candidates = [hosts for at in (after_login, start) if (hosts := HOSTS.match(text, at, end))]
    internal = [each for each in candidates if _is_internal(each, services)]
    has_login = re.match(r"[^/?]*@|[^/?:]*:(?!\d+[/?]).*@", text[start:end])
    hosts = next(iter(internal or (candidates if has_login else candidates[-1:])), None)
    login_end, tail = hosts.span() if hosts else (end + 1, end)
    parts = list(_login(text, start, login_end - 1)) if login_end > start else []
    if database := DATABASE.match(text, tail, end):
        parts.append(Found(*database.span(1), database[1], Role.ACCOUNT))
    if is_private:
        parts += [Found(*each.span(), each[0], Role.PRIVATE) for each in TOKEN_IN_PATH.finditer(text, tail, end)]
    for each in PARAMETER.finditer(text, tail, end):
        if role := _role_of(each[1], each[2], services, is_private=is_private):
            parts.append(Found(*each.span(2), unquote(each[2]), role))
    return Connection(match.start(), end, bool(internal), parts)


def _is_internal(hosts: re.Match[str], services: Services) -> bool:
    """No host at all stands for a local socket, if a database follows."""
    names = hosts[1] or hosts[2] or ""
    if not names and not hosts[0]:
        return bool(DATABASE.match(hosts.string, hosts.end(), hosts.endpos))
    return services.has(names)


def _login(text: str, start: int, end: int) -> Iterator[Found]:
    user, _, password = text[start:end].partition(":")
    if user and not REFERENCE.fullmatch(user):
        yield Found(start, start + len(user), unquote(user), Role.LOGIN)
    if password and not REFERENCE.fullmatch(password):
        yield Found(end - len(password), end, unquote(password), Role.CREDENTIAL)


def _pair_list(text: str, services: Services, *, is_private: bool) -> Iterator[Connection]:
    """A whole text such as `Server=db;Password=…` or `host=db password=…`."""
    if "\n" in text or "\0" in text:
        return
    first = FIRST_ADDRESSES.match(text)
    separator = ";" if ";" in text and not re.match(r"\w+=[^\s;]* \w+=", text) else r"\s"
    pattern = re.compile(PAIR.format("," if first else separator))
    hosts = [first[0].rstrip(",")] if first else []
    parts = []
    at = first.end() if first else 0
    while pair := pattern.match(text, at):
        at = pair.end()
        group = pair.lastindex or 0
        if pair[1].lower() in HOST_KEYS:
            hosts.append(re.sub(r"^tcp:|,\d+$", "", pair[group]))
        elif role := _role_of(pair[1], pair[group], services, is_private=is_private):
            parts.append(Found(*pair.span(group), pair[group], role))
    if hosts and parts:
        is_complete = not text[at:].strip()  # The rest could be a part of the password.
        yield Connection(0, len(text), is_complete and all(map(services.has, hosts)), parts)


def _role_of(name: str, value: str, services: Services, *, is_private: bool) -> Role | None:
    if holds_no_value(value):
        return None
    if name.lower() in SHORT_PARAMETERS or (mentions_credential(name) and not is_setting(name, value, services)):
        return Role.CREDENTIAL
    if names_account(name):
        return Role.LOGIN if name.lower().startswith("u") else Role.ACCOUNT
    is_long = len(value) > OPTION_LENGTH_MAX and not is_setting(name, value, services)
    return Role.PRIVATE if is_private and is_long else None
