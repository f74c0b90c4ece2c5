"""Tells a misspelt name of a Secret from the name of one that is managed separately.

A similar name alone is no evidence: `db-1` and `db-2`, or `app-tls` and `app-mtls`, are different Secrets.
"""

import re
from collections.abc import Iterator, Sequence

from kubesim.api.meta import field
from kubesim.api.pod_references import pod_references
from kubesim.api.stored import Object
from kubesim.importing.cluster.world import key_of, pod_specs, secrets_of

SEPARATOR = re.compile(r"[-.]")
WORD_LENGTH_MIN = 5  # In a shorter word, such as `ro` or `mtls`, one letter changes the meaning.
# Kind → the field in which it can name Secrets.
SECRET_FIELDS = {
    "Ingress": ("spec.tls",),
    "PersistentVolume": ("spec",),
    "ServiceAccount": ("secrets", "imagePullSecrets"),
    "StorageClass": ("parameters",),
}


def misspelt_secrets(objects: Sequence[Object], custom: Sequence[Object]) -> dict[tuple[str, str], str]:
    """The namespace and name of each missing Secret that is a typo of an unused one → the name of that one."""
    used = secrets_of(list(objects))
    named = names_outside_pods(objects, custom)
    own = {key_of(obj)[1:]: obj for obj in objects if obj["kind"] == "Secret"}
    unused = {key: obj for key, obj in own.items() if key not in used and key[1] not in named}
    needed = ((key_of(obj)[1], name) for obj in objects for name in required_secrets(obj))
    return {
        (namespace, name): other[1]
        for namespace, name in needed
        if (namespace, name) not in own and name not in named
        for other, obj in unused.items()
        if other[0] == namespace and is_typo(name, str(other[1]))
        if _could_have(obj, used.get((namespace, name), set()))
    }


def required_secrets(obj: Object) -> list[str]:
    """The names of the Secrets without which the Pods of `obj` cannot start."""
    references = (each for spec in pod_specs(obj) for each in pod_references(spec))
    return list(dict.fromkeys(str(each.name) for each in references if each.kind == "Secret" and each.is_required))


def names_outside_pods(objects: Sequence[Object], custom: Sequence[Object]) -> set[str]:
    """The strings by which other objects may use a Secret, or create it as a Certificate or an ExternalSecret does."""
    values = [field(obj, path) for obj in objects for path in SECRET_FIELDS.get(obj["kind"], ())]
    values += [obj.get("spec") for obj in custom]
    values += [obj["metadata"]["name"] for obj in custom if "Secret" in obj["kind"]]
    return set(_strings(values))


def is_typo(name: str, other: str) -> bool:
    """Whether two names differ only in separators, in two swapped letters, or in one letter of a long word."""
    words = SEPARATOR.split(name)
    others = SEPARATOR.split(other)
    if "".join(words) == "".join(others):
        return name != other and re.findall(r"\d+", name) == re.findall(r"\d+", other)
    differing = [pair for pair in zip(words, others, strict=False) if pair[0] != pair[1]]
    return len(words) == len(others) and len(differing) == 1 and _is_misspelt_word(*differing[0])


def _is_misspelt_word(word: str, other: str) -> bool:
    start = _common_length(word, other)
    end = _common_length(word[start:][::-1], other[start:][::-1])
    written = word[start : len(word) - end]
    meant = other[start : len(other) - end]
    if not (written + meant).isalpha():
        return False
    is_swapped = len(written) == 2 and written == meant[::-1]
    is_suffix = end == 0 and "s" not in (written, meant) and bool(written and meant)  # `sharda` and `shardb`.
    is_one_letter = max(len(written), len(meant)) == 1 and not is_suffix
    return is_swapped or (is_one_letter and min(len(word), len(other)) >= WORD_LENGTH_MIN)


def _common_length(word: str, other: str) -> int:
    length = min(len(word), len(other))
    return next((index for index in range(length) if word[index] != other[index]), length)


def _could_have(secret: Object, keys: set[str]) -> bool:
    """A program fills a Secret that has no keys."""
    own = {key for name in ("data", "stringData") if isinstance(data := secret.get(name), dict) for key in data}
    return not own or keys <= own


def _strings(value: object) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, dict | list):
        for each in value.values() if isinstance(value, dict) else value:
            yield from _strings(each)
