"""Locates the values that a text has by its origin, its name or its form."""

import re
from collections.abc import Iterator, Sequence

from kubesim.drafts.credentials.connections import Connection, find_connections
from kubesim.drafts.credentials.files import find_in_file
from kubesim.drafts.credentials.places import Form, Text
from kubesim.drafts.credentials.positions import find_positions
from kubesim.drafts.credentials.values import (
    ACCOUNTS_OF_IMAGES,
    Found,
    Role,
    Services,
    is_distinctive,
    is_setting,
    mentions_credential,
    names_account,
    names_credential,
    names_port,
)
from kubesim.importing.compose.origins import Substitution

CONTEXT_LENGTH = 100
LAST_WORD = re.compile(r"[A-Za-z0-9]*[^A-Za-z0-9]*\Z")
QUOTING = re.compile(r"""[\s\0"'\\$]""")
STARTS_COMMAND = re.compile(r"""(\A|-c|[;&|]|\bexec)[\s"']*\Z""")
COMMAND_WORD = re.compile(r"--[\w.-]+=?|-\w(?!\S)|\S+")
SYNTAX = re.compile(r"""--[\w.-]+=?|-\w|["']?[a-z][a-z.-]{,15};?["']?|\W+""")
INSIDE_PATH = re.compile(r"""(?:\A|[\s\0="'])/[\w./-]*\Z""")
NUMBER = re.compile(r"(?![01]\Z)-?\d+(\.\d+)?")  # 0 and 1 are booleans.


class Finder:
    """`object_names` are the names of all objects of the application."""

    def __init__(self, services: Services, object_names: frozenset[str], substitutions: Sequence[Substitution]) -> None:
        self._services = services
        self._object_names = object_names
        self._outside = {each.value for each in substitutions if not each.is_default}
        parts = (part for each in substitutions for part in _parts_of(each))
        self._substitutions = [each for each in dict.fromkeys(parts) if self._is_replaced(each)]

    def find(self, text: Text) -> list[Found]:
        """The results may overlap."""
        is_private = text.is_private or text.form is Form.OPAQUE or text.value in self._outside
        connections = find_connections(text.value, self._services, is_private=is_private)
        found = [*self._whole(text, connections), *self._substituted(text)]
        for connection in connections:
            found += connection.parts
            if not connection.is_internal and any(each.role is not Role.ACCOUNT for each in connection.parts):
                whole = text.value[connection.start : connection.end]
                found.append(Found(connection.start, connection.end, whole, Role.CREDENTIAL))
        positions = list(find_positions(text.value, self._services))
        if text.form in (Form.FILE, Form.SCRIPT) or (text.form is Form.OPTION and "\n" in text.value):
            positions += find_in_file(text.value, self._services, is_script=text.form is Form.SCRIPT)
        found += [each for each in positions if not any(_is_part(each, connection) for connection in connections)]
        return [each for each in found if each.value and not self._is_public_login(each)]

    def _whole(self, text: Text, connections: list[Connection]) -> Iterator[Found]:
        value = text.value.strip()
        if text.form in (Form.COMMAND, Form.SCRIPT, Form.FILE) or not value:
            return
        start = text.value.index(value)
        whole = Found(start, start + len(value), value, Role.PRIVATE)
        is_named = mentions_credential(text.name)
        if names_account(text.name):
            yield whole._replace(role=Role.ACCOUNT)
        if text.form is Form.OPAQUE and self._is_kept(text.name, text.value, connections):
            yield whole._replace(role=Role.SETTING)
        elif text.form is Form.OPAQUE:
            yield whole if names_account(text.name) else whole._replace(role=Role.CREDENTIAL)
        elif text.form is Form.OPTION and value.rpartition("/")[2] in self._object_names:
            return
        elif (
            text.is_in_secret
            and NUMBER.fullmatch(value)
            and not (names_port(text.name) or value in self._services.ports)
        ):
            yield whole._replace(role=Role.CREDENTIAL)
        elif (is_named or text.is_private) and not self._is_kept(text.name, text.value, connections):
            is_credential = names_credential(text.name) or (text.is_in_secret and not names_account(text.name))
            yield whole._replace(role=Role.CREDENTIAL) if is_credential else whole

    def _is_kept(self, name: str, value: str, connections: list[Connection]) -> bool:
        """Whether a value is a setting, or consists of connection strings in which only the credentials change."""
        rest = value
        for each in sorted(connections, reverse=True):
            rest = rest[: each.start] + rest[each.end :] if each.is_internal else rest
        return is_setting(name, value.strip(), self._services) or (rest != value and not rest.strip(",; \n"))

    def _is_replaced(self, substitution: Substitution) -> bool:
        name, value, *_ = substitution
        if substitution.is_default and not mentions_credential(name):
            return False
        if value in ACCOUNTS_OF_IMAGES and not mentions_credential(name):
            return False
        return not self._is_kept(name, value, find_connections(value, self._services, is_private=True))

    def _substituted(self, text: Text) -> Iterator[Found]:
        """A common word counts only after the text that preceded it in the Compose file."""
        lead = f"{text.name}=" if text.form in (Form.VARIABLE, Form.OPTION) else ""
        for name, value, before, *_ in self._substitutions:
            role = Role.CREDENTIAL if mentions_credential(name) else Role.PRIVATE
            for match in re.finditer(pattern_of(value), text.value):
                preceding = lead + text.value[max(0, match.start() - CONTEXT_LENGTH) : match.start()]
                # In a health check, `localhost` has replaced the service's own name.
                if _last_word(preceding) not in (_last_word(before), "localhost"):
                    continue
                if role is Role.CREDENTIAL or is_distinctive(value, role) or not self._is_in_name(match):
                    yield Found(*match.span(), value, role)

    def _is_in_name(self, match: re.Match[str]) -> bool:
        """Whether a match is a part of a path, or of the name of a Service."""
        before = match.string[max(0, match.start() - CONTEXT_LENGTH) : match.start()]
        after = match.string[match.end() : match.end() + CONTEXT_LENGTH]
        word = re.split(r"[^\w.-]", before)[-1] + match[0] + re.split(r"[^\w.-]", after)[0]
        return bool(INSIDE_PATH.search(before)) or self._services.has(word)

    def _is_public_login(self, found: Found) -> bool:
        return found.role is Role.LOGIN and found.value in (*ACCOUNTS_OF_IMAGES, *self._services.names)


def pattern_of(value: str) -> str:
    """Matches a value also if a command has split it into words, or has escaped its dollar signs."""
    words = (r"\$+".join(map(re.escape, re.split(r"\$+", word))) for word in value.split())
    return r"[\s\0]+".join(words)


def _is_part(found: Found, connection: Connection) -> bool:
    """An external URL that is the value of a credential is replaced whole."""
    if found.start == connection.start:
        return connection.is_internal
    return connection.start < found.start < connection.end


def _parts_of(substitution: Substitution) -> Iterator[Substitution]:
    """A program or a list of options is a part of its command. Only its arguments are values."""
    name, value, before, is_in_command, _ = substitution
    is_syntax = is_in_command and (value.startswith("-") or STARTS_COMMAND.search(before))
    if not is_syntax or mentions_credential(name):
        yield substitution
        return
    for word in COMMAND_WORD.finditer(value):
        if not SYNTAX.fullmatch(word[0]):
            yield substitution._replace(value=word[0], before=before + value[: word.start()])


def _last_word(text: str) -> str:
    match = LAST_WORD.search(text[-CONTEXT_LENGTH:])
    return QUOTING.sub("", match[0] if match else "")
