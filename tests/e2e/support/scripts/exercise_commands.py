"""Enters commands in the terminal of the browser version. It runs in Pyodide, and so imports only kubesim."""

import json
import re
from pathlib import Path
from tempfile import mkdtemp
from typing import Any

from kubesim.cli.in_tab import attempt
from kubesim.lessons.course import file_of
from kubesim.lessons.exercise import load_exercise
from kubesim.lessons.exercise.files import resolve_values
from kubesim.lessons.exercise.trial import COMMAND_SECONDS, LOOKS_AT_A_REPAIR
from kubesim.site.browser.journal import Start
from kubesim.site.browser.tab import PASSED_SECONDS_MAX, Tab

HINT_SECONDS = 20  # Then the student presses Ctrl-C.
SOLUTION_SECONDS = 300
EXIT_CODE = re.compile(r"status=(\d+)=")


class Student:
    """Takes the place of an exercise's page."""

    def __init__(self, step: str) -> None:
        self.tab = Tab(attempt, Start(step), Path(mkdtemp()))
        self._heard: list[dict[str, Any]] = []
        self._turn()

    def ask(self, where: str, /, **body: object) -> Any:
        number = len(self._heard)
        self._turn({"number": number, "path": where, "body": body})
        while not (replies := [each for each in self._heard[number:] if each.get("number") == number]):
            self._turn(seconds=0.1)
        return replies[0]["answer"]

    def wait(self, seconds: float) -> None:
        until = self.tab.running.loop.time() + seconds
        while self.tab.running.loop.time() < until:
            self._turn(seconds=PASSED_SECONDS_MAX)

    def enter(self, command: str, seconds: float) -> dict[str, Any]:
        """The exit code is None if the command had to be interrupted. An editor is closed without a change."""
        start = len(self._heard)
        until = self.tab.running.loop.time() + seconds
        self.ask("run", text=f"{command.strip()}\necho status=$?=")
        while not (code := EXIT_CODE.search(self._output(start))) and self.tab.running.loop.time() < until:
            edits = [each["edit"] for each in self._heard[start:] if "edit" in each]
            if edits and edits[-1]:
                self.ask("edited", text=edits[-1]["text"])
            self.wait(1)
        if not code:
            self.ask("keys", text="\x03")
            self.wait(1)
        return {"command": command, "code": code and int(code[1]), "output": self._output(start)}

    def leave(self) -> list[str]:
        """Returns the failures of the cluster's components."""
        self.tab.close()
        return [each["trouble"] for each in self._heard if "trouble" in each]

    def _output(self, start: int) -> str:
        return "".join(each.get("out", "") for each in self._heard[start:])

    def _turn(self, *requests: object, seconds: float = 0) -> None:
        self._heard += json.loads(self.tab.turn(json.dumps(requests), seconds))["messages"]


def follow_hints(step: str, commands: list[str]) -> dict[str, Any]:
    student = Student(step)
    needs = student.ask("about")["needs"]
    ran = [] if needs else [student.enter(command, HINT_SECONDS) for command in commands]
    return {"needs": needs, "ran": ran, "troubles": student.leave()}


def follow_solution(step: str) -> dict[str, Any]:
    """In a new cluster, because the hints may already have solved the exercise."""
    exercise = load_exercise(file_of(step))
    student = Student(step)
    for path, text in exercise.manifests().items():
        if any(path in line for line in exercise.spec.solution):
            student.ask("write", path=path, text=text)
    for path, parts in exercise.spec.files.items():
        student.ask(
            "write", path=path, text="\n".join(resolve_values(parts, student.tab.running.cluster.observer.latest))
        )
    ran = []
    for command in (*(f"kubectl {line}" for line in exercise.spec.solution), *exercise.spec.scripts):
        student.wait(COMMAND_SECONDS if ran else 0)
        ran.append(student.enter(command, SOLUTION_SECONDS))
    for seconds in LOOKS_AT_A_REPAIR:
        student.wait(seconds)
        if is_solved := student.ask("do/exercise")["solved"]:
            break
    return {"solved": is_solved, "ran": ran, "troubles": student.leave()}


def follow_all(hints: dict[str, list[str]]) -> str:
    """Returns JSON with what happened in each exercise."""
    results = {}
    for step, commands in hints.items():
        followed = follow_hints(step, commands)
        results[step] = {"hints": followed, "solution": None if followed["needs"] else follow_solution(step)}
    return json.dumps(results)
