"""Warns that a link or a site contains the values of a Secret."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from typing import Any

from kubesim.api.masking import VALUE_FIELDS, masked_command
from kubesim.kubectl.manifests import ManifestError, compose
from kubesim.phrases import join_names

SUFFIXES = (".yaml", ".yml", ".json")


def warn_about_secrets(files: Mapping[str, str], warn: Callable[[str], None]) -> None:
    """Names the published files that define a Secret with values, as a manifest or in a command."""
    if paths := [path for path, text in files.items() if path.endswith(SUFFIXES) and _has_secret(path, text)]:
        warn(f"anyone can read the values of the Secrets in {join_names(paths)}; publish only example values")


def _has_secret(path: str, text: str) -> bool:
    if "secret" in text.lower():
        with suppress(ManifestError):
            return any(map(_is_secret, _parts_of(compose(text, path)[1])))
    return False


def _is_secret(part: Any) -> bool:
    if isinstance(part, str):
        return masked_command(part) != part
    return isinstance(part, dict) and part.get("kind") == "Secret" and any(map(part.get, VALUE_FIELDS))


def _parts_of(value: Any) -> Iterator[Any]:
    yield value
    if isinstance(value, dict | list):
        for each in value.values() if isinstance(value, dict) else value:
            yield from _parts_of(each)
