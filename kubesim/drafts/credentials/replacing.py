"""Collects an application's credentials, and replaces each of them wherever it is used."""

import json
import re
from base64 import b64encode
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple
from urllib.parse import quote, quote_plus

from kubesim.api.stored import Object
from kubesim.drafts.credentials.examples import Examples, with_required_form
from kubesim.drafts.credentials.finder import Finder, pattern_of
from kubesim.drafts.credentials.places import Places, Text, mappings_in
from kubesim.drafts.credentials.positions import find_password_option
from kubesim.drafts.credentials.values import ACCOUNTS_OF_IMAGES, Found, Role, Services, is_distinctive, names_password
from kubesim.importing.compose.origins import Origins
from kubesim.phrases import join_names

NAME_FIELDS = ("name", "namespace", "image", "mountPath", "workingDir")
PORT_FIELDS = ("port", "targetPort", "containerPort")
LISTED_NAMES_MAX = 30


class Replaced(NamedTuple):
    """An application with example values, and the names of the variables, files and commands that have them."""

    objects: list[Object]
    names: list[str]

    @property
    def notes(self) -> list[str]:
        """One line for the author of a draft, if anything was replaced."""
        listed = join_names(self.names, limit=LISTED_NAMES_MAX) if self.names else ""
        return [f"The draft has example values in place of yours in {listed}."] if listed else []

    @property
    def advice(self) -> list[str]:
        """For an application that did not work with the example values."""
        advice = (
            f"kubesim ran the application with example values in {join_names(self.names, limit=LISTED_NAMES_MAX)}. "
            "If it needs one of your values, move that out of the Secret or the env file: put a "
            "configuration file into a ConfigMap, and write a setting into the manifest or the Compose file."
        )
        return [advice] if self.names else []


class Known(NamedTuple):
    """The values that one place has marked, and that others may use."""

    distinctive: dict[str, str]  # By each spelling. Any occurrence is replaced.
    passwords: list[str]  # Common words. They are replaced only where a password is expected.
    accounts: set[str]  # They are replaced only where a user or a database is expected.


def replace_credentials(objects: Sequence[Object], origins: Origins) -> Replaced:
    """`origins` is empty for manifests."""
    metadata = [obj["metadata"] for obj in objects]
    services = Services(
        frozenset(str(obj["metadata"].get("name")) for obj in objects if obj["kind"] == "Service"),
        frozenset(each.get("namespace") or "default" for each in metadata),
        frozenset(_values_of(PORT_FIELDS, objects)),
    )
    finder = Finder(services, frozenset(str(each.get("name")) for each in metadata), origins.substitutions)
    found: dict[Text, list[Found]] = {}

    def collect(text: Text) -> str:
        if text not in found:
            found[text] = finder.find(text)
        return text.value

    collecting = Places(objects, origins.variables, collect)
    for obj in objects:
        collecting.rewritten(obj)
    known = _known_values(found, objects, services)
    examples = Examples()
    new = {text: _with_examples(text.value, _to_replace(text, parts, known), examples) for text, parts in found.items()}
    rewritten = map(Places(objects, origins.variables, new.__getitem__).rewritten, objects)
    return Replaced(
        [with_required_form(obj, objects) if obj["kind"] == "Secret" else obj for obj in rewritten],
        list(dict.fromkeys(text.name for text, value in new.items() if value != text.value)),
    )


def _values_of(fields: Sequence[str], objects: Sequence[Object]) -> list[str]:
    return [str(each[field]) for each in mappings_in(objects) for field in fields if field in each]


def _known_values(texts: Mapping[Text, list[Found]], objects: Sequence[Object], services: Services) -> Known:
    names = " ".join(_values_of(NAME_FIELDS, objects))
    spelled_out = {each.value for parts in texts.values() for each in parts if each.role is Role.ACCOUNT}
    known = Known({}, [], set())
    for parts in texts.values():
        accounts = {each[:2] for each in parts if each.role in (Role.ACCOUNT, Role.LOGIN)}
        for start, end, value, role in parts:
            if role in (Role.ACCOUNT, Role.SETTING) or (role is Role.LOGIN and value in spelled_out):
                continue
            if (start, end) in accounts:
                known.accounts.add(value)
            if is_distinctive(value, role) and value not in names and not services.is_address(value):
                known.distinctive.update(dict.fromkeys(_spellings(value), value))
            elif role is Role.CREDENTIAL and not value.isdecimal() and value not in known.passwords:
                known.passwords.append(value)
    named = {text.value.strip() for text in texts if names_password(text.name)}
    # An image has the name of its program.
    public = {image.rpartition("/")[2].partition(":")[0] for image in _values_of(("image",), objects)}
    public |= {*ACCOUNTS_OF_IMAGES, *(str(obj["metadata"].get("name")) for obj in objects)}
    known.accounts.update(each for each in known.passwords if each in named and each not in public)
    return known


def _spellings(value: str) -> tuple[str, ...]:
    data = value.encode(errors="replace")
    return value, quote(data, safe=""), quote_plus(data), json.dumps(value)[1:-1], b64encode(data).decode()


def _to_replace(text: Text, parts: Sequence[Found], known: Known) -> Iterator[Found]:
    """Of two results for the same part, the first one has the value that other places know."""
    for spelling, value in known.distinctive.items():
        if re.split(r"[\s$]", spelling, maxsplit=1)[0] in text.value:
            for match in re.finditer(pattern_of(spelling), text.value):
                yield Found(*match.span(), value, Role.CREDENTIAL)
    for password in known.passwords:
        if password in text.value:
            yield from find_password_option(text.value, password)
    yield from (each for each in parts if each.role not in (Role.ACCOUNT, Role.LOGIN) or each.value in known.accounts)


def _with_examples(text: str, parts: Iterator[Found], examples: Examples) -> str:
    """Overlapping parts get one example."""
    pieces = []
    at = 0
    for start, end, value, _ in sorted(parts, key=lambda each: (each.start, -each.end)):
        if start >= at:
            pieces += [text[at:start], examples.of(value, is_whole=end - start == len(text.strip()))]
        at = max(at, end)
    return "".join([*pieces, text[at:]])
