"""Decides what is masked, so that the values of Secrets stay out of recordings, reports and MQTT messages.

A value is found by its place: a field of a Secret, an argument of a command, the password of a registry. No other text
is searched, so the output of a program that prints its Secret is not masked. No function changes its argument.
"""

import re
from base64 import b64encode
from collections.abc import Callable, Mapping
from typing import Any

from kubesim.api.services import LAST_APPLIED
from kubesim.api.stored import Object

MASK = "REDACTED"
ENCODED_MASK = b64encode(MASK.encode()).decode()  # For a command that decodes the value before it prints it.
VALUE_FIELDS = ("data", "stringData")
# The annotations in which kubectl and other tools keep a copy of the manifest or of the command.
COPY_ANNOTATIONS = (
    LAST_APPLIED,
    "kubernetes.io/change-cause",
    "kapp.k14s.io/original",
    "objectset.rio.cattle.io/applied",
)

LOGIN_FLAGS = ("--docker-username", "--docker-password", "--docker-email")
LITERAL_FLAG = "--from-literal"
PATCH_FLAGS = ("-p", "--patch")
WAIT_FLAG = "--for"
# A shell word with its quotes. An unclosed quote extends to the end.
WORD = re.compile(r"""(?:[^\s'"\\]|\\.|'[^']*'|"(?:\\.|[^"\\])*"|['"].*)+""", re.DOTALL)
QUOTING = re.compile(r"""\\\n|['"\\]""")
FLAG = re.compile(r"(--[\w-]+|-R*p)(=?)(.*)", re.DOTALL)
SECRET_TARGET = re.compile(r"(?:[^/]*,)?secrets?(?:[.,/].*)?", re.IGNORECASE)  # `Secret/db`, `cm,secrets.v1.`
FILE_FLAG = re.compile(r"-R*[fk]|--filename|--kustomize")  # The kind of the target is then unknown.
VALUE_PATH = re.compile(r"(?<!meta)data|annotations|anyOf", re.IGNORECASE)

QUOTED_PATCH = re.compile(r'(?<=patch: Invalid value: )"(?:\\.|[^"\\])*"')  # It can be the whole patched object.
# The parts of kubectl's errors that repeat its input.
QUOTED_INPUT = re.compile(
    rf"{QUOTED_PATCH.pattern}|(?<=applying patch:\n).+|(?<=invalid literal source ).*(?=, expected)"
    r'|(?<=unable to parse )"(?:\\.|[^"\\])*"'
)


def masked_object(obj: Object, mask: str = MASK) -> Object:
    """A Secret without its values. It may be in a list, or in a watch event."""
    kind = obj.get("kind")
    if kind == "Secret":
        return _masked_secret(obj, mask)
    if kind in ("List", "SecretList") and obj.get("items"):
        masked_item = masked_object if kind == "List" else _masked_secret  # The items of a SecretList have no kind.
        return obj | {"items": [masked_item(item, mask) for item in obj["items"]]}
    if isinstance(obj.get("object"), dict):
        return obj | {"object": masked_object(obj["object"], mask)}
    return obj


def _masked_secret(secret: Object, mask: str) -> Object:
    masked = dict(secret)
    for name in VALUE_FIELDS:
        if values := secret.get(name):
            masked[name] = dict.fromkeys(values, mask) if isinstance(values, dict) else mask
    metadata = secret.get("metadata") or {}
    if annotations := metadata.get("annotations"):
        copies = {key: MASK for key in COPY_ANNOTATIONS if key in annotations}
        masked["metadata"] = metadata | {"annotations": annotations | copies}
    return masked


def masked_command(line: str) -> str:
    """A kubectl command line without the values of `create secret` or those that it patches or awaits in a Secret.

    The line need not be valid.
    """
    if "secret" not in line.lower() and "patch" not in line:
        return line
    matches = [match for match in WORD.finditer(line) if match[0] != "\\\n"]
    words = [QUOTING.sub("", match[0]) for match in matches]
    flags: tuple[str, ...] = ()
    if "create" in words and "secret" in words:
        flags = (LITERAL_FLAG, *LOGIN_FLAGS)
    elif "patch" in words and any(SECRET_TARGET.fullmatch(word) or FILE_FLAG.match(word) for word in words):
        flags = PATCH_FLAGS
    elif "wait" in words and any(map(SECRET_TARGET.fullmatch, words)):
        flags = (WAIT_FLAG,)
    for index, match in reversed(list(enumerate(matches))):
        word = words[index]
        masked = _masked_argument(word, words[index - 1] if index else "", flags)
        if masked == word and "create secret" in word:  # The script of `exec POD -- sh -c`.
            masked = match[0][0] + masked_command(match[0][1:-1]) + match[0][-1]
        if masked != word:
            line = line[: match.start()] + masked + line[match.end() :]
    return line


def _masked_argument(word: str, previous: str, flags: tuple[str, ...]) -> str:
    """Masks the value of one of the `flags`. It is in the flag's word, or follows it."""
    if previous.replace("_", "-") in flags:
        return _masked_value(previous.replace("_", "-"), word)
    if match := FLAG.fullmatch(word):
        flag, equals, value = match.groups()
        name = flag.replace("_", "-").replace("R", "")
        return flag + equals + _masked_value(name, value) if name in flags and value else word
    is_literal_without_flag = LITERAL_FLAG in flags and "=" in word and not word.startswith("-")
    if is_literal_without_flag and ("=" in previous or not previous.startswith("-")):
        return _masked_value(LITERAL_FLAG, word)
    return word


def _masked_value(flag: str, value: str) -> str:
    if flag in (*PATCH_FLAGS, WAIT_FLAG) and not VALUE_PATH.search(value):
        return value
    if flag == LITERAL_FLAG and "=" in value:
        return f"{value.partition('=')[0]}={MASK}"
    return MASK


def masked_error(message: str, line: str) -> str:
    """The error of a command, without the input that it quotes if that belongs to a Secret."""
    if "secret" in message.lower() or masked_command(line) != line:
        return QUOTED_INPUT.sub(MASK, message)
    return message


def masked_where(target: str, where: Mapping[str, Any]) -> dict[str, Any]:
    """The `where` of a check, without the values that it expects in a Secret."""
    if not SECRET_TARGET.fullmatch(target):
        return dict(where)
    existence_tests = ({"exists": True}, {"exists": False})
    return {
        path: MASK if VALUE_PATH.search(path) and wanted not in existence_tests else wanted
        for path, wanted in where.items()
    }


def masked_registry_change(change: Object) -> Object:
    """A change to a registry, without the password of `private`."""
    return change | {"password": MASK} if change.get("password") else change


def masked_step(step: Object) -> Object:
    """A scenario's step with masked commands, registry changes and `when`."""
    masked = dict(step)
    if "kubectl" in step:
        masked["kubectl"] = _each(masked_command, step["kubectl"])
    if "registry" in step:
        masked["registry"] = _each(masked_registry_change, step["registry"])
    if isinstance(when := step.get("when"), dict) and when.get("where"):
        masked["when"] = when | {"where": masked_where(when["get"], when["where"])}
    return masked


def _each(mask: Callable[[Any], Any], one_or_list: Any) -> Any:
    return list(map(mask, one_or_list)) if isinstance(one_or_list, list | tuple) else mask(one_or_list)
