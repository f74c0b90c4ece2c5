"""The shell behind the dashboard's terminal."""

from __future__ import annotations

import asyncio
from pathlib import Path

import click
import pytest

from kubesim.api.errors import BadRequestError
from kubesim.api.traffic import PROGRAM_REQUEST
from kubesim.cli.main import kubesim
from kubesim.cluster import SimCluster
from kubesim.interop.compose import ComposeError, convert, load_project
from kubesim.lessons.exercise import exercises, load_exercise
from kubesim.serve.courses.exercise import ServedExercise
from kubesim.serve.dashboard.terminal import PageTerminal, convert_compose_file
from kubesim.serve.host_shell import ARGUMENT, COMMANDS
from kubesim.serve.profiles.profile import Profile, Settings


async def typed(terminal: PageTerminal, line: str) -> str:
    before = await terminal.exchange({})
    await terminal.exchange({"keys": f"{line}\r"})
    await asyncio.sleep(1)
    return (await terminal.exchange({"shell": before["shell"], "after": before["next"]}))["text"]


async def test_a_page_gets_new_output_and_a_new_shell_with_the_same_files_after_exit(
    cluster: SimCluster, tmp_path: Path
) -> None:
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
async def test_commands_that_need_the_host_refer_to_a_local_terminal(
    cluster: SimCluster, tmp_path: Path, line: str
) -> None:
    assert "a terminal on your machine" in await typed(PageTerminal(cluster, Profile(tmp_path)), line)


async def test_curl_reaches_a_node_port_and_ssh_opens_a_shell(cluster: SimCluster, tmp_path: Path) -> None:
    terminal = PageTerminal(cluster, Profile(tmp_path))
    await cluster.kubectl.run("create deployment web --image=nginx")
    await cluster.kubectl.run("create service nodeport web --tcp=80 --node-port=30080")
    await asyncio.sleep(30)
    assert "Welcome to nginx!" in await typed(terminal, f"curl -s {cluster.nodes[0].internal_ip()}:30080")
    await typed(terminal, "kubesim ssh node-2")
    assert "on node-2" in await typed(terminal, "echo on $(hostname)")


async def test_the_editor_has_only_the_files_of_the_simulated_shell(cluster: SimCluster, tmp_path: Path) -> None:
    terminal = PageTerminal(cluster, Profile(tmp_path))
    await terminal.serve_editor({"path": "a.txt", "text": "from the editor"}, "write")
    assert "from the editor" in await typed(terminal, "cat a.txt")
    assert await terminal.serve_editor({}, "files") == {"paths": ["a.txt"]}
    real = tmp_path / "real.txt"
    real.write_text("on the machine")
    assert await terminal.serve_editor({"path": str(real)}, "read") == {"text": None}
    for body in ({"path": "a.txt"}, {"path": 1, "text": ""}, {"path": "/tmp", "text": ""}):
        with pytest.raises(BadRequestError):
            await terminal.serve_editor(body, "write")


async def test_an_answer_file_written_in_the_dashboard_terminal_is_graded(cluster: SimCluster, tmp_path: Path) -> None:
    profile = Profile(tmp_path)
    profile.save(Settings(exercise_files=str(tmp_path)))
    path = exercises()["disk-that-must-be-changed"]
    exercise = ServedExercise(path, profile)
    await exercise.begin(cluster)
    name = next(goal.file.path for goal in load_exercise(path).spec.expect if goal.file)
    await typed(PageTerminal(cluster, profile, exercise), f"echo no idea > {name}")
    assert f'{name} says "no idea"' in [goal["seen"] for goal in (await exercise.sheet())["goals"]]


async def test_the_students_requests_are_drawn_and_those_of_a_goal_are_not(cluster: SimCluster, tmp_path: Path) -> None:
    profile = Profile(tmp_path)
    profile.save(Settings(exercise_files=str(tmp_path)))
    exercise = ServedExercise(exercises()["name-from-next-door"], profile)
    await exercise.play_start(cluster)
    await exercise.begin(cluster)
    events = []
    cluster.sim.trace.subscribe(lambda record: events.append(record.event))
    cluster.sim.trace.details |= {PROGRAM_REQUEST}
    assert not (await exercise.sheet())["solved"]
    assert PROGRAM_REQUEST not in events
    await typed(PageTerminal(cluster, profile), "kubectl exec kiosk -- curl -s http://prices/")
    assert PROGRAM_REQUEST in events


def test_only_options_that_name_a_file_a_context_or_a_profile_are_refused() -> None:
    refused = set()
    for words in COMMANDS:
        command = kubesim
        for word in words.split():
            command = command.get_command(click.Context(command), word)
        refused |= {name for each in command.params for name in each.opts if not ARGUMENT.fullmatch(name)}
    assert refused == {"-p", "--profile", "--data-dir", "--context", "--trace", "--scenario", "--seed", "--set"}


def test_a_compose_file_is_read_as_on_the_command_line(tmp_path: Path) -> None:
    text = "services: {a: {image: nginx, environment: {A: yes, B: 1.10, C: 010, D: $COMPOSE_PROJECT_NAME}}}"
    (tmp_path / "c.yml").write_text(text)
    project = load_project([tmp_path / "c.yml"], {"COMPOSE_PROJECT_NAME": "project"})
    assert convert_compose_file(text, "c.yml").text() == convert(project).text()


def test_a_compose_error_names_the_file_in_the_shell() -> None:
    with pytest.raises(ComposeError, match=r"^c\.yml: services\.a\.ports"):
        convert_compose_file("services:\n  a: {image: nginx, ports: [x]}", "c.yml")


def test_a_compose_file_reports_that_the_files_of_the_shell_are_not_mounted() -> None:
    notes = convert_compose_file("services: {a: {image: nginx, volumes: ['./html:/html']}}", "c.yml").notes
    assert notes["a"][-1].startswith("/html: the files of this shell are not mounted")
