"""The shell behind the dashboard's terminal."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest

from kubesim.cluster import SimCluster
from kubesim.lessons.exercise import exercises, load_exercise
from kubesim.serve.courses.exercise import ServedExercise
from kubesim.serve.dashboard.terminal import PageTerminal
from kubesim.serve.profiles.profile import Profile, Settings


async def typed(terminal: PageTerminal, line: str) -> str:
    before = await terminal.exchange({})
    await terminal.exchange({"keys": f"{line}\r"})
    await asyncio.sleep(1)
    return (await terminal.exchange({"shell": before["shell"], "after": before["next"]}))["text"]


async def test_a_page_gets_what_is_new_and_another_shell_after_exit(cluster: SimCluster, tmp_path: Path) -> None:
    """Teaches: files outlive a shell."""
    terminal = PageTerminal(cluster, Profile(tmp_path))
    assert "node-1" in await typed(terminal, "kubectl get nodes | tee nodes")
    assert "node-1" not in await typed(terminal, "exit")
    assert "node-1" in await typed(terminal, "cat nodes")
    assert "A: B" in await typed(terminal, "tr a-z A-Z <<END\ra: b\rEND"), "a prompt waits for a here-document"


@pytest.mark.parametrize(
    "line",
    [
        "kubesim version",
        "kubesim why web --trace mine.jsonl",
        "kubesim clock -p other",
        "echo 'services: {a: {image: b, env_file: mine.env}}' > c.yml; kubesim compose convert c.yml",
    ],
)
async def test_what_needs_the_real_machine_is_sent_there(cluster: SimCluster, tmp_path: Path, line: str) -> None:
    """Teaches: a page gets the cluster, and no more."""
    assert "a terminal on your machine" in await typed(PageTerminal(cluster, Profile(tmp_path)), line)


async def test_an_answer_that_is_written_on_the_page_is_judged(cluster: SimCluster, tmp_path: Path) -> None:
    """Teaches: as one in the student's folder is."""
    profile = Profile(tmp_path)
    profile.save(Settings(exercise_files=str(tmp_path)))
    path = exercises()["disk-that-must-be-changed"]
    exercise = ServedExercise(path, profile)
    await exercise.begin(cluster)
    name = next(goal.file.path for goal in load_exercise(path).spec.expect if goal.file)
    await typed(PageTerminal(cluster, profile, exercise), f"echo no idea > {name}")
    assert f'{name} says "no idea"' in [goal["seen"] for goal in (await exercise.sheet())["goals"]]
