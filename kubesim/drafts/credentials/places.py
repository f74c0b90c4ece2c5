"""Rewrites the texts of an application that can hold a value: variables, commands, probes, annotations and files.

Names, labels, images, ports, mount paths and sizes are in other fields, so they never change.
"""

import json
import re
from base64 import b64decode, b64encode
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from enum import Enum, auto
from posixpath import basename
from typing import Any, NamedTuple

from kubesim.api.manifest import without
from kubesim.api.masking import COPY_ANNOTATIONS
from kubesim.api.stored import Object
from kubesim.containers.profile import BEHAVIOUR_ANNOTATION
from kubesim.drafts.credentials.positions import SEPARATOR
from kubesim.drafts.credentials.values import mentions_credential, names_account, names_credential
from kubesim.importing.compose import ComposeError
from kubesim.importing.compose.interpolation import parse_env

REFERENCES = {
    "secretKeyRef": "Secret", "configMapKeyRef": "ConfigMap", "secretRef": "Secret", "configMapRef": "ConfigMap",
}  # fmt: skip
DATA_FIELDS = {"Secret": ("data", "stringData"), "ConfigMap": ("binaryData", "data")}  # The first is in base64.
OPTION_FIELDS = ("annotations", "parameters", "options", "volumeAttributes")
CHECKSUM = re.compile(r"(?i).*(checksum|hash|sha\d).*=(sha\d+[:-])?[\da-f]+")  # The hash of a Secret confirms a guess.
ENV_FILE = re.compile(r"(.*\.|dot-?)?env|.*\.env\.(?!(js|ts|py|sh)$).*")
KEY_FILE = re.compile(
    r".*\.(key|p8|ppk|keytab)|(.*[._])?(id_(rsa|dsa|ecdsa|ed25519)|htpasswd|netrc|pgpass|npmrc|keyfile|key)|.*userlist\.txt"
)
DATA_SUFFIX = re.compile(r"\.(txt|json|ya?ml|toml|ini|properties)$")
CREDENTIAL_WORD = r"(?:passw|secret|token|credential|login|\bkey\b|\bpwd?\b)"
# After code, a quote shows that the sign may be inside a string.
COMMENT_ON_CREDENTIAL = re.compile(
    rf"""^[ \t]*(?:#+|//|--|;)[ \t].*{CREDENTIAL_WORD}.*|[ \t](?:#|//)[ \t][^\n"']*{CREDENTIAL_WORD}[^\n"']*$""",
    re.IGNORECASE | re.MULTILINE,
)


class Form(Enum):
    """How a text is searched."""

    VARIABLE = auto()
    OPTION = auto()  # An annotation or a parameter, which often names a Secret.
    COMMAND = auto()  # Also the path of a probe.
    SCRIPT = auto()
    FILE = auto()
    OPAQUE = auto()  # It is replaced whole.


class Text(NamedTuple):
    """A value, with the name by which the user knows its place."""

    name: str
    value: str
    form: Form
    is_in_secret: bool = False
    is_private: bool = False


class Places:
    """Calls `rewrite` for each text. `outside` are the variables that the shell or an `env_file` sets."""

    def __init__(self, objects: Sequence[Object], outside: frozenset[str], rewrite: Callable[[Text], str]) -> None:
        self._outside = outside
        self._rewrite = rewrite
        self._variables: dict[tuple[str, str, str], list[str]] = {}  # By kind, name and key; "" is every key.
        self._file_names: dict[str, list[str]] = {}  # By key.
        for mapping in mappings_in(objects):
            self._note_references(mapping)

    def _note_references(self, mapping: Object) -> None:
        for source in _mappings_at(mapping, "envFrom") + _mappings_at(mapping, "valueFrom"):
            for field, kind in REFERENCES.items():
                for reference in _mappings_at(source, field):
                    place = (kind, str(reference.get("name")), str(reference.get("key", "")))
                    self._variables.setdefault(place, []).append(str(mapping.get("name")))
        for key, path in (("key", "path"), ("subPath", "mountPath")):
            if key in mapping and path in mapping:
                self._file_names.setdefault(str(mapping[key]), []).append(basename(str(mapping[path])))

    def rewritten(self, obj: Object) -> Object:
        """The object with the new texts, and without the annotations that hold a copy of it."""
        fields = DATA_FIELDS.get(obj["kind"], ())
        rest = self._walk(without(obj, fields), str(obj["metadata"].get("name", obj["kind"])))
        data = {field: self._data(obj, field) for field in fields if isinstance(obj.get(field), dict)}
        merged = rest | data
        return {field: merged[field] for field in obj if field in merged}

    def _walk(self, value: Any, owner: str) -> Any:
        if isinstance(value, list):
            return [self._walk(each, owner) for each in value]
        if isinstance(value, dict):
            return {field: self._field(field, each, owner) for field, each in value.items()}
        return value

    def _field(self, field: str, value: Any, owner: str) -> Any:
        match field, value:
            case "command" | "args", list() if value:
                command = SEPARATOR.join(map(str, value))
                new = self._rewrite(Text(f"a command of {owner}", command, Form.COMMAND))
                return value if new == command else new.split(SEPARATOR)
            case "env" | "httpHeaders", list():
                return [self._name_and_value(each) for each in value]
            case "httpGet", {"path": str(path)}:
                new = self._rewrite(Text(f"a probe of {owner}", path, Form.COMMAND))
                return self._walk(value, owner) | {"path": new}
            case _, dict() if field in OPTION_FIELDS:
                return {key: self._option(str(key), each) for key, each in without(value, COPY_ANNOTATIONS).items()}
        return self._walk(value, owner)

    def _name_and_value(self, entry: Any) -> Any:
        if not isinstance(entry, dict) or entry.get("value") is None:
            return entry
        name = str(entry.get("name"))
        text = Text(name, str(entry["value"]), Form.VARIABLE, is_private=name in self._outside)
        new = self._rewrite(text)
        return entry if new == text.value else entry | {"value": new}

    def _option(self, key: str, value: Any) -> Any:
        if not isinstance(value, str):
            return value
        if key == BEHAVIOUR_ANNOTATION and (behavior := _behavior(value)):
            new = self._in_behavior(behavior, key)
            return value if new == behavior else json.dumps(new)
        return self._rewrite(Text(key, value, Form.OPAQUE if CHECKSUM.fullmatch(f"{key}={value}") else Form.OPTION))

    def _in_behavior(self, value: Any, name: str) -> Any:
        """Rewrites the texts of a behavior, except for its calls."""
        if isinstance(value, list):
            return [self._in_behavior(each, name) for each in value]
        if isinstance(value, dict):
            return value | {
                field: self._in_behavior(each, field if names_credential(field) else BEHAVIOUR_ANNOTATION)
                for field, each in without(value, ("calls",)).items()
            }
        return self._rewrite(Text(name, value, Form.OPTION)) if isinstance(value, str) else value

    def _data(self, obj: Object, field: str) -> Object:
        is_encoded = field == DATA_FIELDS[obj["kind"]][0]
        rewritten = {}
        for key, value in obj[field].items():
            written = "" if value is None else str(value)
            content = _decoded(written) if is_encoded else written
            if content is None or field == "binaryData":  # It cannot be searched.
                new = self._rewrite(Text(str(key), written, Form.OPAQUE))
            else:
                new = self._entry(obj["kind"], str(obj["metadata"].get("name")), str(key), content)
            rewritten[key] = b64encode(new.encode()).decode() if is_encoded else new
        return rewritten

    def _entry(self, kind: str, owner: str, key: str, content: str) -> str:
        is_secret = kind == "Secret"
        variables = self._variables.get((kind, owner, key), [])
        if variables or (kind, owner, "") in self._variables:
            name = max(
                (*variables, key),
                key=lambda each: (names_credential(each), mentions_credential(each), names_account(each)),
            )
            return self._rewrite(Text(name, content, Form.VARIABLE, is_secret, is_secret or key in self._outside))
        names = [key, *self._file_names.get(key, ())]
        if any(map(ENV_FILE.fullmatch, names)):
            return self._env_file(key, content, is_secret=is_secret)
        form = Form.OPAQUE if is_secret else _form_of(names, content)
        is_file = form in (Form.SCRIPT, Form.FILE)
        return self._rewrite(Text(key, COMMENT_ON_CREDENTIAL.sub("", content) if is_file else content, form))

    def _env_file(self, key: str, content: str, *, is_secret: bool) -> str:
        """The file is written again, without its comments."""
        with suppress(ComposeError):
            if variables := parse_env(content, key, {}):
                texts = (Text(name, value, Form.VARIABLE, is_secret, True) for name, value in variables.items())
                return "".join(f"{text.name}={self._rewrite(text)}\n" for text in texts)
        return self._rewrite(Text(key, content, Form.OPAQUE))


def mappings_in(value: Any) -> Iterator[Object]:
    """Every mapping at any depth."""
    if isinstance(value, dict):
        yield value
        value = list(value.values())
    if isinstance(value, list | tuple):
        for each in value:
            yield from mappings_in(each)


def _mappings_at(mapping: Object, field: str) -> list[Object]:
    value = mapping.get(field)
    return [each for each in (value if isinstance(value, list) else [value]) if isinstance(each, dict)]


def _form_of(names: list[str], content: str) -> Form:
    """Of an entry of a ConfigMap that no variable uses. `names` are its key and the names under which it is mounted."""
    key = names[0]
    is_variable = "\n" not in content.strip() and (mentions_credential(key) or names_account(key))
    if any(map(_is_key_file, names)) and not (is_variable and key.isupper() and len(names) == 1):
        return Form.OPAQUE
    if is_variable:
        return Form.VARIABLE
    return Form.SCRIPT if content.startswith("#!") or any(name.endswith(".sh") for name in names) else Form.FILE


def _behavior(annotation: str) -> Object:
    with suppress(ValueError):
        if isinstance(behavior := json.loads(annotation), dict):
            return behavior
    return {}


def _is_key_file(name: str) -> bool:
    return bool(KEY_FILE.fullmatch(name)) or names_credential(DATA_SUFFIX.sub("", name))


def _decoded(text: str) -> str | None:
    try:
        return b64decode("".join(text.split()), validate=True).decode()
    except ValueError:
        return None
