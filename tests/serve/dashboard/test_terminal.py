"""The shell behind the dashboard's terminal."""

import asyncio
from pathlib import Path
from unittest.mock import AsyncMock, Mock

import click
import pytest

from kubesim.api.errors import BadRequestError
from kubesim.api.traffic import PROGRAM_REQUEST
from kubesim.cli.main import kubesim
from kubesim.cluster import SimCluster
from kubesim.importing.compose import ComposeError, convert, load_project
from kubesim.lessons.exercise import exercises, load_exercise
from kubesim.serve import host_shell
from kubesim.serve.agent_tools import AgentTools
from kubesim.serve.courses.exercise import ServedExercise
from kubesim.serve.dashboard.terminal import PageTerminal, convert_compose_file
from kubesim.serve.host_shell import ARGUMENT
from kubesim.serve.profiles.profile import Profile, Settings
from kubesim.serve.shell_commands import COMMANDS

OPEN_TERMINALS: list[PageTerminal] = []


@pytest.fixture(autouse=True)
def _terminals_outlive_their_cluster():
    """Only its terminal refers to a waiting shell, so a garbage collection would destroy that task."""
    yield
    OPEN_TERMINALS.clear()


async def typed(terminal: PageTerminal, line: str) -> str:
    OPEN_TERMINALS.append(terminal)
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
        "kubesim compose up -d",
        "kubesim compose convert --help",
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
    (tmp_path / name).write_text("another guess")
    seen = [goal["seen"] for goal in (await exercise.sheet())["goals"]]
    assert f'{name} says "no idea" (the copy in the simulated shell)' in seen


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
    assert refused == {
        "-p", "--profile", "--data-dir", "--context", "--trace", "--scenario", "--seed", "--set", "--allow-scripts",
        "--shell-namespace",
    }  # fmt: skip


def test_a_compose_file_is_read_as_on_the_command_line(tmp_path: Path) -> None:
    text = "services: {a: {image: nginx, environment: {A: yes, B: 1.10, C: 010, D: $COMPOSE_PROJECT_NAME}}}"
    (tmp_path / "c.yml").write_text(text)
    project = load_project([tmp_path / "c.yml"], {"COMPOSE_PROJECT_NAME": "project"})
    assert convert_compose_file(text, "c.yml").text() == convert(project).text()


async def test_a_missing_compose_file_is_named(cluster: SimCluster, tmp_path: Path) -> None:
    assert "Error: c.yml: No such" in await typed(PageTerminal(cluster, Profile(tmp_path)), "kubesim compose up c.yml")


def test_a_compose_error_names_the_file_in_the_shell() -> None:
    with pytest.raises(ComposeError, match=r"^c\.yml: services\.a\.ports"):
        convert_compose_file("services:\n  a: {image: nginx, ports: [x]}", "c.yml")


def test_a_compose_file_reports_that_the_files_of_the_shell_are_not_mounted() -> None:
    notes = convert_compose_file("services: {a: {image: nginx, volumes: ['./html:/html']}}", "c.yml").notes
    assert notes["a"][-1].startswith("/html: the files of this shell are not mounted")


@pytest.fixture
def agent(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AgentTools:
    """Its shell has no cluster. A `kubesim` process prints its last argument and its input."""

    async def start(*words: str, **_: object) -> Mock:
        communicate = AsyncMock(side_effect=lambda given: (words[-1].encode() + (given or b""), b""))
        return Mock(communicate=communicate, wait=AsyncMock(return_value=0))

    profile = Profile(tmp_path)
    profile.save(Settings())
    for name in ("ca.crt", "admin.crt", "admin.key"):
        (profile.folder / name).touch()
    monkeypatch.setattr(asyncio, "create_subprocess_exec", start)
    monkeypatch.setattr(host_shell, "ask", Mock(return_value={"files": {}}))
    monkeypatch.setattr(host_shell, "HttpTransport", Mock())
    monkeypatch.setattr(host_shell, "Kubectl", lambda _: Mock(config={}, make_connection=None))
    return AgentTools(profile)


@pytest.mark.parametrize(
    ("line", "printed"),
    [
        ("kubesim ssh -n node-2 -- crictl ps -a", "-a"),
        ("kubesim ssh --node=node-2 'ls -l'", "ls -l"),
        ("kubesim ssh 'ls -l'", "ls -l"),
        ("kubesim ssh --profile kubesim node-1 ls", "ls"),
        ("printf ' text' | kubesim ssh node-1 cat", "cat text"),
        ("kubesim ssh node-1 2>&1 | grep -c COMMAND", "1\n"),
        ("kubesim ssh node-1 sudo -i 2>&1 | grep -c COMMAND", "1\n"),
        ("kubesim ssh -p other ls", ""),
    ],
)
async def test_ssh_outside_a_page_takes_every_form_and_its_input(agent: AgentTools, line: str, printed: str) -> None:
    assert (await agent.bash(line))["stdout"] == printed


def test_the_shell_accepts_the_option_that_a_failed_check_suggests() -> None:
    assert ARGUMENT.fullmatch("--wait")


def test_a_value_may_be_attached_to_its_short_option() -> None:
    assert [word for word in ("-ojson", "-nshop", "-pother", "-vpother") if ARGUMENT.fullmatch(word)] == [
        "-ojson",
        "-nshop",
    ]


async def test_an_open_shell_hands_in_the_answer_of_a_new_or_reset_exercise(agent: AgentTools) -> None:
    host_shell.ask.return_value = {"files": {"answer.txt": None}}
    for line in ("printf 4 > answer.txt", "true"):
        host_shell.ask.reset_mock()
        await agent.bash(line)
        assert host_shell.ask.call_args.args[-1] == {"files": {"answer.txt": "4"}}


async def test_the_kubectl_tool_adds_the_program_only_before_its_arguments(agent: AgentTools) -> None:
    agent.bash = AsyncMock(side_effect=lambda line, _: line)
    for line in (
        "get pods",
        "get pods -o name | xargs kubectl delete",
        "-n a run kubectl --image=a",
        "set image deploy/a a=bitnami/kubectl -n a",
        "set image deploy/a a=nginx && kubectl rollout status deploy/a",
    ):
        assert await agent.kubectl(line) == f"kubectl {line}"
    for line in ("kubectl get pods", "cat a.yaml|kubectl apply -f -", "set -e; kubectl get pods"):
        assert await agent.kubectl(line) == line
