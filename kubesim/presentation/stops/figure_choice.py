"""Chooses the figure that draws the moment of an automatic stop."""

from __future__ import annotations

from kubesim.presentation.figures.catalog import DEFAULT_FIGURE

# By figure: prefixes of rule identifiers and of other types of news. The longest prefix wins.
FIGURE_OF_NEWS: dict[str, tuple[str, ...]] = {
    "raft": ("raft.elected",),
}  # fmt: skip


def figure_for(type_: str) -> str:
    """Returns the name of the figure for a type of news."""
    matches = [(len(each), name) for name, types in FIGURE_OF_NEWS.items() for each in types if type_.startswith(each)]
    return max(matches)[1] if matches else DEFAULT_FIGURE
