"""Typed access to the fields of other tools' files, with checks that the files they refer to exist."""

import codecs
import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from kubesim.api import json_codec
from kubesim.api.files import read_file
from kubesim.scenario import ScenarioError

OTHER_THAN_NAMES = re.compile(r"[^a-z0-9]+")


class Fields:
    """One mapping in a file. `place` is its location, for error messages."""

    def __init__(self, path: Path, content: object, place: str = "") -> None:
        if not isinstance(content, Mapping):
            raise ScenarioError(f"{path}: {place or 'the file'} must be a mapping, not {kind_of(content)}")
        self._path = path
        self._content: Mapping[str, Any] = content
        self._place = f"{place}." if place else ""

    def text(self, *names: str) -> str:
        """The first of these fields that is set, as a string. Numbers and booleans are converted."""
        for name in names:
            value = self._content.get(name)
            if isinstance(value, str | int | float):
                return str(value)
            if value is not None:
                raise self.wrong(name, f"must be a string, not {kind_of(value)}")
        return ""

    def needed(self, name: str) -> str:
        """A required string."""
        return self.text(name) or self.refuse(name, "is missing")

    def number(self, name: str, default: int) -> int:
        """An integer, which may be written as a string."""
        text = self.text(name)
        if text and not text.isdecimal():
            raise self.wrong(name, f'must be an integer, not "{text}"')
        return int(text) if text else default

    def part(self, name: str) -> Fields:
        """A nested mapping; empty if the field is absent."""
        return Fields(self._path, self._content.get(name) or {}, f"{self._place}{name}")

    def parts(self, name: str) -> list[Fields]:
        """A list of mappings; empty if the field is absent."""
        found = self._content.get(name) or []
        if not isinstance(found, list):
            raise self.wrong(name, f"must be a list, not {kind_of(found)}")
        return [Fields(self._path, each, f"{self._place}{name}.{index}") for index, each in enumerate(found)]

    def texts(self, name: str) -> list[str]:
        """A list of strings; empty if the field is absent."""
        found = self._content.get(name) or []
        return [str(each) for each in found] if isinstance(found, list) else [str(found)]

    def files(self, *names: str, folder: str = "") -> tuple[Path, ...]:
        """The files that these fields refer to. Unset fields are skipped."""
        return tuple(self._file(name, folder) for name in names if self.text(name))

    def markdown(self, name: str) -> str:
        """The content of the text file that a field names; empty without one."""
        return "".join(path.read_text(encoding="utf-8-sig", errors="replace") for path in self.files(name))

    def wrong(self, name: str, what: str) -> ScenarioError:
        """Builds the error for an invalid field."""
        return ScenarioError(f"{self._path}: {self._place}{name} {what}")

    def refuse(self, name: str, what: str) -> str:
        """Raises the error for an invalid field."""
        raise self.wrong(name, what)

    def _file(self, name: str, folder: str) -> Path:
        root = self._path.resolve().parent
        path = (root / folder / self.text(name)).resolve()
        if not path.is_relative_to(root):
            raise self.wrong(name, f"refers to {self.text(name)}, which is outside of {self._path.parent}")
        if not path.is_file():
            raise self.wrong(name, f"refers to {path.relative_to(root)}, which does not exist")
        return path


def kind_of(value: object) -> str:
    """The name of a value's JSON type."""
    if value is None:
        return "nothing"
    if isinstance(value, list | dict):
        return "a list" if isinstance(value, list) else "a mapping"
    return "text" if isinstance(value, str) else "a number"


def json_file(path: Path) -> Fields:
    """The mapping of a JSON file."""
    try:
        return Fields(path, json_codec.loads(read_file(path).removeprefix(codecs.BOM_UTF8)))
    except json_codec.JSONDecodeError as error:
        raise ScenarioError(f"{path}, line {error.lineno}: invalid JSON: {error.msg}") from None
    except OSError as error:
        raise ScenarioError(f"{path} cannot be read ({error.strerror})") from None


def name_of(path: Path) -> str:
    """A task is named after its directory."""
    return plain_name(path.resolve().parent.name) or "task"


def plain_name(text: str) -> str:
    """The text as a name that is also valid for a directory."""
    return OTHER_THAN_NAMES.sub("-", text.lower()).strip("-")
