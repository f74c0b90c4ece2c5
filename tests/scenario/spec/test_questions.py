"""Interactive lessons: replies to answers, and a run on a real terminal."""

import os
import pty
import select
import subprocess
import sys
import termios
from pathlib import Path
from typing import Any

import pytest

from kubesim.scenario.spec.questions import Question
from kubesim.serve.profiles.results import results_in

CHOICE = {"question": "?", "choices": [{"text": 1, "say": "Too few."}, {"text": 2, "right": True, "say": "A pair."}]}
FREE = {"question": "?", "accept": [4, "four"], "answer": "Four."}


@pytest.mark.parametrize(
    ("question", "given", "reply"),
    [
        (CHOICE, "b", (True, "A pair.")),
        (CHOICE, "a", (False, "Too few. The answer: 2. A pair.")),
        (CHOICE, "", (None, "The answer: 2. A pair.")),
        (FREE, "I guess FOUR", (True, "Four.")),
        (FREE, "14", (False, "Four.")),
        (FREE, "0, they stay on node-4", (False, "Four.")),
        ({"question": "?", "choices": ["tea", "coffee"]}, "a", (None, "")),
    ],
)
def test_each_answer_has_its_reply(question: dict[str, Any], given: str, reply: tuple[bool | None, str]) -> None:
    assert Question.model_validate(question).reply(given) == reply


def test_on_a_terminal_the_run_waits_for_each_answer_and_stores_its_result(tmp_path: Path) -> None:
    ours, theirs = pty.openpty()
    command = [sys.executable, "-m", "kubesim.cli.main", "run", "find-the-bug"]
    environment = os.environ | {"KUBESIM_HOME": str(tmp_path)}
    with subprocess.Popen(command, stdin=theirs, stdout=theirs, env=environment) as process:
        os.close(theirs)

        def until(text: str, keys: str = "") -> str:
            seen = b""
            while text.encode() not in seen:
                seen += os.read(ours, 4096)
            while len(keys) == 1 and termios.tcgetattr(ours)[3] & termios.ICANON:
                select.select([], [], [], 0.01)  # A key that comes before it is asked for is thrown away.
            os.write(ours, keys.encode())
            return seen.decode()

        try:
            assert "The bug is in the selector" not in until("Enter: show the answer", "\r")
            assert "The answer: The endpoints" in until("Press any key", " ")
            until(">  ", "its port or its selector\n")
            until("Give exactly one answer", "its selector\n")
            assert "Correct." in until("Press any key", "q")
            end = until("expectations met")
            assert "The bug is in the selector" in end
            assert "Correct answers: 1 of 2." in end
            assert "How do you fix it" not in end
            assert process.wait() == 0
            assert [each.value for each in results_in(tmp_path)][:3] == ["missed", "correct", "skipped"]
        finally:
            process.kill()
            os.close(ours)
