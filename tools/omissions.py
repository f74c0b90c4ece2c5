"""Writes the table of omissions into docs/reference/differences.md, between its markers: python -m tools.omissions."""

from pathlib import Path

from kubesim.apiserver.omissions.table import OMISSIONS, Omission

PAGE = Path(__file__).parents[1] / "docs" / "reference" / "differences.md"
MARK = "<!-- From kubesim/apiserver/omissions/table.py by `make reference` -->"


def row_of(omission: Omission) -> str:
    """One line of the Markdown table."""
    fields = omission.title or (omission.path and f"`{omission.path}`")
    subject = f"{fields} {omission.only}".strip() or "any object"
    return f"| {omission.kind} | {subject} | {omission.effect} |"


def page() -> str:
    """The page with the current table."""
    before, _, after = PAGE.read_text(encoding="utf-8").split(MARK)
    table = "\n".join(["| kind | field | in kubesim |", "|---|---|---|", *map(row_of, OMISSIONS)])
    return f"{before}{MARK}\n\n{table}\n\n{MARK}{after}"


if __name__ == "__main__":
    PAGE.write_text(page(), encoding="utf-8")
