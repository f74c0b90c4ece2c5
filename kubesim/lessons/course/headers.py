"""The title, the tags and the levels of a step, for lists."""

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from kubesim.api import go_yaml
from kubesim.scenario.errors import ScenarioError
from kubesim.scenario.loading.documents import read_document
from kubesim.scenario.location import library_folder

PLURAL = re.compile(r"(?<=\w{3})(ies|(?<=ss|sh|ch)es|s)$")


def read_header(path: Path) -> dict[str, Any]:
    """The title and tags of a step."""
    if not _is_built_in(path):
        return _own_header(path)
    return {"title": "", "tags": []} | read_short_fields(path, "title", "tags")


def _is_built_in(path: Path) -> bool:
    """Whether a step's file is part of the library. The tests have validated such a file."""
    return any(path.is_relative_to(library_folder(name)) for name in ("scenarios", "exercises", "courses"))


def read_short_fields(path: Path, *names: str) -> dict[str, Any]:
    """Fields of a built-in step's `spec` that fit on a line. Only these are parsed, as a list has over 100 steps."""
    lines = re.findall(rf"^  (?:{'|'.join(names)}): .*$", path.read_text(encoding="utf-8"), re.MULTILINE)
    return go_yaml.load("\n".join(lines), go_yaml.StrictLoader) or {}


def _own_header(path: Path) -> dict[str, Any]:
    """An invalid step is still listed, by its directory's name. Opening it shows the error."""
    try:
        spec = read_document(path, "step").object.get("spec")
    except ScenarioError:
        spec = None
    fields = spec if isinstance(spec, dict) else {}
    title = str(fields.get("title") or path.parent.name)
    tags = fields["tags"] if isinstance(fields.get("tags"), list) else []
    return {"title": " ".join(title.split()), "tags": [str(tag) for tag in tags]}


def title_in(path: Path) -> str:
    """The title of a step."""
    return str(read_header(path)["title"])


def level_titles(path: Path) -> list[str]:
    """The titles of a drill's levels; empty if its file is invalid."""
    try:
        return [str(level["title"]) for level in read_document(path, "step").object["spec"]["levels"]]
    except ScenarioError, LookupError, TypeError:
        return []


def matches_search(item: Mapping[str, Any], search: str) -> bool:
    """Whether every word of `search` is the item's kind or occurs in its name, title or tags, in any letter case.

    A plural finds the singular, and `readinessProbe` finds the tag "readiness probe".
    """
    tags = [tag.replace(" ", "") for tag in item["tags"]]
    text = " ".join([item["name"], item["title"], *tags]).casefold()
    words = [PLURAL.sub("", word) for word in search.casefold().split()]
    return all(word in text or word == item["kind"] for word in words)
