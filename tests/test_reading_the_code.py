"""The tours in docs/reading-the-code.md match the code."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]
PAGE = (ROOT / "docs" / "reading-the-code.md").read_text(encoding="utf-8")
COMMANDS = re.findall(r"^python (-m tools\.debug .*)$", PAGE, re.MULTILINE)


def test_each_file_of_a_tour_has_the_functions_that_its_row_names():
    rows = re.findall(r"^\| \[.*?\]\(\.\./(.*?)\) \| (.*) \|$", PAGE, re.MULTILINE)
    assert len(rows) > 20
    for path, text in rows:
        for name in re.findall(r"`(?:\w+\.)?([a-z_]+)`", text):
            assert f"def {name}(" in (ROOT / path).read_text(encoding="utf-8"), (path, name)


@pytest.mark.parametrize("command", COMMANDS)
def test_the_command_of_a_tour_stops_at_its_function(command):
    words = command.split()
    done = subprocess.run([sys.executable, *words], input="ll\nq\ny\n", cwd=ROOT, capture_output=True, text=True)
    function = re.split(r"[:.]", words[2])[-1]
    assert re.search(rf"^> .*\(\d+\){function}\(\)", done.stdout, re.MULTILINE), done.stdout + done.stderr
    assert (done.returncode, done.stderr) == (0, "")
