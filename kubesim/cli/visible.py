"""Makes untrusted text safe to print: control characters are shown, not sent to the terminal, as in kubectl.

Upstream: WriteEscaped in k8s.io/cli-runtime/pkg/printers/terminal.go.
"""

CARETS = {code: f"^{chr(code ^ 64)}" for code in (*range(32), 127) if chr(code) not in "\t\n"}  # An escape is `^[`.
CARETS |= dict.fromkeys(range(128, 160), "^?")
# Bidirectional control characters can change the displayed order of a line. Arabic and Hebrew text works without them.
DIRECTION_MARKS = (0x061C, 0x200E, 0x200F, *range(0x202A, 0x202F), *range(0x2066, 0x206A))
CARETS |= dict.fromkeys(DIRECTION_MARKS, "")


def visible(text: str) -> str:
    """The text without anything that moves a cursor, changes a colour or sets a title."""
    return text.translate(CARETS)
