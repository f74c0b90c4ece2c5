"""Symbols and colours for states. The symbols work without colour; user text is never parsed as markup."""

from textual.content import Content
from textual.theme import Theme

from kubesim.cli.visible import visible

SIGNS = {
    "running": "●",
    "believed": "○",  # Still shows as Ready, but its node is off.
    "waiting": "◐",
    "ending": "◌",
    "ended": "✓",
    "failed": "✕",
    "unknown": "?",
}
DARK = Theme(
    "kubesim-dark",
    primary="#86abf5",
    background="#14171c",
    surface="#14171c",
    panel="#1c2027",
    foreground="#e8eaed",
    variables={
        "running": "#5fbb91", "believed": "#5fbb91", "waiting": "#e2ab52", "ending": "#9aa3af", "ended": "#9aa3af",
        "failed": "#f1806f", "unknown": "#b49be3", "quiet": "#a3adb8", "line": "#343b45", "chosen": "#2a3850",
        "footer-key-foreground": "#86abf5",
    },
)  # fmt: skip
LIGHT = Theme(
    "kubesim-light",
    dark=False,
    primary="#2459c4",
    background="#ffffff",
    surface="#ffffff",
    panel="#f6f7f9",
    foreground="#1b1f24",
    variables={
        "running": "#2f7d5b", "believed": "#2f7d5b", "waiting": "#9a6410", "ending": "#6b7280", "ended": "#6b7280",
        "failed": "#c0392b", "unknown": "#6d4fa3", "quiet": "#59636e", "line": "#d9dde3", "chosen": "#dbe6fb",
        "footer-key-foreground": "#2459c4",
    },
)  # fmt: skip


def plain(text: str, style: str = "") -> Content:
    """Literal text, without markup or control characters."""
    return Content.styled(visible(text), style)


def sign(state: str) -> Content:
    """The symbol of a state, in its colour."""
    return Content.styled(SIGNS[state], f"${state}")


def joined(*parts: Content | str) -> Content:
    """Concatenates the parts."""
    return Content("").join(plain(part) if isinstance(part, str) else part for part in parts)
