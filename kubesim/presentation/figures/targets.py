"""Finds the objects that a stop names as `KIND/NAME` in `show` and `mark`."""

from collections.abc import Iterable
from fnmatch import fnmatchcase
from functools import cache

from kubesim.api.resources import Resource
from kubesim.history.where import CheckError, target_of
from kubesim.presentation.figures.cluster_state import kind_of
from kubesim.presentation.picture.entries import is_of_system, short

# Unless its figure says otherwise, the `show` of a stop can name this many objects, and one panel.
OBJECTS_MAX = 3
PANELS = ("requests", "memory", "replicas")


def is_target(text: str) -> bool:
    """Whether a text has the form KIND/NAME."""
    kind, _, name = text.partition("/")
    return bool(kind and name) and "/" not in name and " " not in text


@cache
def resource_named(word: str) -> Resource | None:
    """Returns the built-in resource for one of kubectl's names, such as `pvc`."""
    try:
        return target_of(word)[0]
    except CheckError:
        return None


def find_target(target: str, keys: Iterable[str]) -> list[str]:
    """Returns the keys that match a target, or else a key without a namespace that stands for the missing object.

    System objects match only if no other object does.
    """
    word, _, name = target.partition("/")
    resource = resource_named(word)
    kind = resource.kind if resource else word[:1].upper() + word[1:]  # Any other word is taken as a custom kind.
    found = [key for key in keys if kind_of(key).lower() == kind.lower() and fnmatchcase(short(key), name)]
    return [key for key in found if not is_of_system(key)] or found or [f"{kind} {name}"]
