"""Formats lists for the explanations."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

NAMES_MAX = 3


def join_names(names: Iterable[str], *, word: str = "and", limit: int = NAMES_MAX) -> str:
    """Joins names as `a, b and c`. A long list is cut to `limit` names and a count."""
    all_names: Sequence[str] = list(names)
    if len(all_names) > limit + 1:
        return f"{', '.join(all_names[:limit])} {word} {len(all_names) - limit} more"
    if len(all_names) < 2:
        return "".join(all_names)
    return f"{', '.join(all_names[:-1])} {word} {all_names[-1]}"
