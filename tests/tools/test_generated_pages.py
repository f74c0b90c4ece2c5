"""The glossary and the Python reference are what `make reference` generates."""

from pathlib import Path

from kubesim.lessons import glossary
from tools import python_reference

DOCS = Path(__file__).parents[2] / "docs"


def test_the_glossary_is_up_to_date():
    assert (DOCS / "glossary.md").read_text(encoding="utf-8") == glossary.render_page() + "\n"


def test_the_python_reference_is_up_to_date():
    assert (DOCS / "reference" / "python.md").read_text(encoding="utf-8") == python_reference.render_page()
