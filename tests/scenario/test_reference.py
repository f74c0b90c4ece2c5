"""The field reference is generated from the models."""

from pathlib import Path

from kubesim.scenario.reference import reachable, reference
from kubesim.scenario.spec.schema import Scenario

PAGE = Path(__file__).parents[2] / "docs" / "reference" / "scenarios.md"


def test_the_page_is_up_to_date() -> None:
    """Regenerate it: python -m kubesim.scenario.reference > docs/reference/scenarios.md"""
    assert PAGE.read_text(encoding="utf-8") == reference()


def test_every_field_has_a_description() -> None:
    silent = [
        f"{model.__name__}.{name}"
        for model in reachable(Scenario)
        for name, field in model.model_fields.items()
        if not field.description
    ]
    assert not silent


def test_types_are_described_without_python_syntax() -> None:
    page = reference()
    assert "| `nodes` | whole number or list of [NodeSpec](#nodespec) | `3` |" in page
    assert "| `effect` | `NoSchedule` or `PreferNoSchedule` or `NoExecute` | required |" in page
    assert "None" not in page
