"""The field reference of exercises."""

import re
from pathlib import Path

from kubesim.lessons.exercise import load_exercise
from kubesim.lessons.exercise.reference import reference
from kubesim.lessons.exercise.trial import trial

EXAMPLE = re.compile(r"```yaml\n(.*?)```", re.DOTALL)
PAGE = Path(__file__).parents[3] / "docs" / "exercises.md"


def test_the_tables_are_up_to_date() -> None:
    """`python -m kubesim.lessons.exercise.reference` prints the tables."""
    assert (PAGE.parent / "reference" / PAGE.name).read_text(encoding="utf-8") == reference()


async def test_the_example_on_the_page_works(tmp_path: Path) -> None:
    example = EXAMPLE.search(PAGE.read_text(encoding="utf-8"))
    assert example is not None
    (tmp_path / "exercise.yaml").write_text(example[1])
    assert await trial(load_exercise(tmp_path / "exercise.yaml")) == []
