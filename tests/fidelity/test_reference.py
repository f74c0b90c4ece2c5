"""The coverage reference page is generated from the code."""

from pathlib import Path

from kubesim.cli.coverage.reference import reference

PAGE = Path(__file__).parent.parent.parent / "docs" / "reference" / "coverage.md"


def test_the_page_is_up_to_date() -> None:
    """Regenerate it with `python -m kubesim.cli.coverage.reference > docs/reference/coverage.md`."""
    assert PAGE.read_text(encoding="utf-8") == reference()


def test_the_page_lists_every_kind_and_plugin() -> None:
    page = reference()
    assert "| Pod | v1 | all |" in page
    assert "| ResourceQuota | " in page
    assert "| deployment-controller | " in page
    assert "| TaintToleration | 3 | " in page
