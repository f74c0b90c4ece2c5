"""The narration of every lesson is pinned in the narration.txt next to it.

After changing the behavior or the messages of a component, run `pytest tests/lessons/scenario/test_narration.py
--write-narrations` and read the diff. The change must explain every difference.
"""

from __future__ import annotations

import io
import re
from difflib import unified_diff
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from kubesim.cli.run import run
from kubesim.cli.timeline import Timeline
from kubesim.lessons.scenario import library, load_scenario

README = Path(__file__).parents[3] / "README.md"
LESSONS = library()


def narration(name: str, lines: list[Any]) -> str:
    """What `kubesim run NAME --tell story` writes into a file, but for the last line."""
    out, scenario = io.StringIO(), load_scenario(LESSONS[name]).scenario
    timeline = Timeline(out)
    timeline.title(scenario, scenario.spec.seed)
    for line in lines:
        timeline.show_line(line)
    return out.getvalue()


@pytest.mark.slow
@pytest.mark.parametrize("name", list(LESSONS))
def test_the_narration_of_a_lesson_matches_the_pinned_text(
    name: str, played: Any, request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("COLUMNS", raising=False)
    path, told = LESSONS[name].parent / "narration.txt", narration(name, played(name).lines)
    if request.config.getoption("--write-narrations"):
        path.write_text(told, encoding="utf-8")
    pinned = path.read_text(encoding="utf-8")
    difference = unified_diff(pinned.splitlines(), told.splitlines(), "narration.txt", "told now", lineterm="")
    assert told == pinned, "\n".join(["", *difference])


def test_the_readme_shows_how_the_first_lesson_detects_the_crash(
    request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("COLUMNS", raising=False)
    told = CliRunner().invoke(run, ["node-failure"]).output
    told = told[told.index("  1:00.000") : told.index("  1:45.001")]
    before, shown, after = re.split(
        r"(?<=```text\n)(  1:00\.000.*?\n)(?=```)", README.read_text(encoding="utf-8"), flags=re.DOTALL
    )
    if request.config.getoption("--write-narrations"):
        README.write_text(before + told + after, encoding="utf-8")
    else:
        assert shown == told
