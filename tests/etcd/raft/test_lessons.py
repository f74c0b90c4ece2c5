"""The lessons in lessons/ show the messages between members.

This test checks that they are up to date. `RAFT_LESSONS=write pytest tests/etcd/raft/test_lessons.py` updates them with
the current output.
"""

import os
from pathlib import Path

import pytest

from tests.etcd.raft.lesson import Lesson

LESSONS = sorted((Path(__file__).parent / "lessons").glob("*.txt"))


@pytest.mark.parametrize("file", LESSONS, ids=lambda file: file.stem)
def test_a_lesson_matches_the_output_of_the_cluster(file: Path):
    text = file.read_text(encoding="utf-8")
    played = Lesson().play(text)
    if os.environ.get("RAFT_LESSONS") == "write":
        file.write_text(played, encoding="utf-8")
    else:
        assert played == text
