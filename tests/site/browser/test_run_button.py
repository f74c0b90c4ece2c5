"""Every Run button, in the browser version and under `kubesim course open`. A new text is included automatically."""

import asyncio
import os
import re
from collections.abc import Callable, Iterator
from itertools import chain

import msgspec
import pytest

from kubesim.kubectl.shell import Console
from kubesim.lessons.course import courses, file_of, read_course
from kubesim.lessons.exercise import load_exercise
from kubesim.scenario.library import library
from kubesim.serve.courses.course import settings_for
from kubesim.serve.profiles.profile import Settings
from kubesim.serve.workspace.instructions import SANDBOX
from kubesim.serve.workspace.lesson_text import lesson_text
from kubesim.sim.wall_timers import WallTimers
from kubesim.web.markdown import Node, render
from tests.serve.daemon.service import serve
from tests.site.browser.page import Page
from tests.site.browser.practice_outputs import EDITS, FILE_EDITS, OUTPUTS

Visit = Callable[..., Page]

STEPS = dict.fromkeys(step for name in courses() for step in read_course(name).steps)
STEPS_WITH_COMMANDS = [step for step in STEPS if step.startswith("practice/") or "```sh" in file_of(step).read_text()]
BLOCK_SECONDS_MAX = 900
ERROR = re.compile(r"^(?:error|Error|bash:|The connection|Unable to).*", re.MULTILINE)
PROMISED = {step: list(chain.from_iterable(blocks)) for step, blocks in OUTPUTS.items()}
# The commands that a text runs in order to show their failure.
FAILING = {"practice/request-stages": ["run hello", "run hello"], "practice/quorum": ["create configmap"]}


@pytest.fixture
def failed(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The first two arguments of each `kubectl`, `kubesim` or editor that has exited with a status other than 0."""
    found = []
    as_program = Console.as_program

    def recorded(console, main, words):
        code = yield from as_program(console, main, words)
        if code:
            found.append(" ".join(words[:2]))
        return code

    monkeypatch.setattr(Console, "as_program", recorded)
    return found


def blocks_in(nodes: list[Node]) -> Iterator[str]:
    for node in nodes:
        if isinstance(node, list):
            yield from [node[2]] if node[1].get("isCommand") else blocks_in(node[2:])


def click(page: Page, block: str, edit: tuple[str, str] = ("", "")) -> None:
    """Runs a block, and waits for the prompt after its last command."""
    before = len(page.screen)
    loop = page.tab.running.loop
    deadline = loop.time() + BLOCK_SECONDS_MAX
    entered = re.compile("(?s:.*?)".join(f"{re.escape(line)}\n" for line in block.splitlines()))
    page.ask("run", text=block)
    while not ((shown := page.screen[before:]).endswith("$ ") and entered.search(shown)):
        assert loop.time() < deadline, shown
        if opened := [None, *page.all("edit")][-1]:
            page.ask("edited", text=opened["text"].replace(*edit))
        page.turn(seconds=0.37)


@pytest.mark.parametrize("step", STEPS_WITH_COMMANDS)
def test_every_block_of_a_course_prints_what_its_text_promises(visit: Visit, step: str, failed: list[str]) -> None:
    page = visit(step)
    sheet = page.ask("do/exercise") or page.ask("do/lesson")
    blocks = list(blocks_in(sheet["prose"].get("question") or sheet["prose"]["about"]))
    for index, block in enumerate(blocks):
        if file_edit := FILE_EDITS.get((step, index)):
            page.edit_file(*file_edit)
        click(page, block, EDITS.get(step, ("", "")))

    lines = [line for block in blocks for line in block.splitlines()]
    assert re.findall(r"(?:~\S* \$|^>) (.+)$", page.screen, re.MULTILINE) == [line for line in lines if line]
    output = re.sub(r"(?:~\S* \$|^>) .*$", "", page.screen, flags=re.MULTILINE)
    promised = PROMISED.get(step, [])
    assert re.search("(?s:.*?)".join(promised), output), output
    assert [error for error in ERROR.findall(output) if not is_expected(error, promised, step)] == []
    assert failed == FAILING.get(step, []), output
    if sheet.get("guided"):
        scripts = () if step in EDITS else load_exercise(file_of(step)).spec.script
        for script in scripts:  # The task that the text leaves to the student.
            assert not page.ask("do/exercise")["solved"]
            click(page, script)
        page.wait(30)
        assert [goal["say"] for goal in page.ask("do/exercise")["goals"] if not goal["holds"]] == []


TRIED = "lesson/scale-up-and-down"
WITH_BLOCKS = [f"lesson/{name}" for name, path in library().items() if any(blocks_in(lesson_text(path.parent)))]


@pytest.mark.parametrize("step", ["", TRIED, *WITH_BLOCKS])
def test_the_blocks_of_the_sandbox_and_of_try_it_yourself_succeed(visit: Visit, step: str, failed: list[str]) -> None:
    page = visit(step, seconds=5, ends_lesson=True)
    if step == "lesson/apiserver-down":
        page.type("kubesim component stop apiserver")
    invitation = page.ask("do/lesson")["prose"]["invitation"] if step else []
    for block in blocks_in([*invitation, *page.ask("about")["text"]]):
        click(page, block)
        assert page.type("echo $?") == "0", page.screen
    assert ("kubesim why" if step else "web created") in page.screen
    assert ERROR.findall(page.screen) == []
    assert failed == []


@pytest.mark.parametrize("step", [*STEPS_WITH_COMMANDS, "", TRIED, *WITH_BLOCKS])
def test_every_block_succeeds_in_the_terminal_of_the_local_version(profile, tmp_path, failed, step) -> None:
    async def text_beside(running):
        if sheet := await running.ask("POST exercise"):
            return sheet["prose"]["question"]
        return (await running.ask("POST lesson"))["prose"]["invitation"] + (await running.ask("POST about"))["text"]

    async def click_all(running):
        running.cluster.sim.loop.pace(10)  # `kubesim` is a real process.
        if step == "lesson/apiserver-down":
            await running.ask("POST components/apiserver/stop")
        blocks = blocks_in(await text_beside(running) if step else render(SANDBOX))
        await running.ask("POST terminal", run="\n".join([*blocks, "echo the $((1 + 1)) end"]))
        timers = WallTimers(asyncio.get_running_loop())
        while "the 2 end" not in (shown := await running.ask("POST terminal"))["text"]:
            if shown["file"]:
                await running.ask("POST terminal/edited", text=shown["file"]["text"].replace(*EDITS[step]))
            await timers.sleep(0.05)
        timers.stop()
        return shown["text"]

    if step:
        settings = settings_for(step, Settings(exercise_files=str(tmp_path)))
        profile.save_exercise(msgspec.structs.replace(settings, scenario_seconds=5 if "lesson/" in step else None))
        profile.begin_exercise()
    with os.fdopen(profile.lock()):
        profile.write_pid(os.getpid())
        screen = serve(profile, click_all)
    assert failed == FAILING.get(step, []), screen
    assert [error for error in ERROR.findall(screen) if not is_expected(error, PROMISED.get(step, []), step)] == []


def is_expected(error: str, promised: list[str], step: str) -> bool:
    reason = re.match(r"Error from server \((\w+)\)", error)
    is_mentioned = reason is not None and reason[1] in file_of(step).read_text()
    return is_mentioned or any(re.search(pattern, error) for pattern in promised)


def test_commands_wait_for_any_prompt_and_replace_what_was_typed(visit: Visit) -> None:
    page = visit()
    page.ask("keys", text="PS1='go: '\rhalf a comm")
    page.ask("run", text="printf 'costs $ '; sleep 5; echo\necho second")
    page.wait(7)
    assert page.screen.endswith("; sleep 5; echo\ncosts $ \ngo: echo second\nsecond\ngo: ")
    assert "not found" not in page.screen


def test_commands_continue_in_a_container_and_ctrl_c_discards_the_rest(visit: Visit) -> None:
    page = visit()
    start = "kubectl run web --image=nginx\nkubectl wait --for=condition=Ready pod/web\nkubectl exec -it web -- sh"
    page.ask("run", text=f"{start}\necho in $HOSTNAME\nexit\nsleep 100\necho never")
    page.wait(20)
    page.ask("keys", text="\x03")
    page.wait(5)
    assert "# echo in $HOSTNAME\nin web\n" in page.screen
    assert page.screen.endswith("~ $ sleep 100\n^C\n~ $ ")


def test_a_reload_replays_a_block_that_pauses_the_cluster(visit: Visit) -> None:
    page = visit()
    click(
        page, "kubectl run a --image=nginx\nkubesim pause\nkubesim step 20\nkubectl run b --image=nginx\nkubesim resume"
    )
    page.wait(5)
    assert visit(kept=page.tab.kept()).screen == page.screen


def test_text_that_was_typed_during_a_command_is_shown_again_after_the_prompt(visit: Visit) -> None:
    page = visit()
    page.ask("keys", text="sleep 2\r")
    page.wait(1)
    page.ask("keys", text="ab")
    page.wait(2)
    assert page.screen.endswith("ab~ $ ab")
    page.ask("run", text="pwd")
    page.wait(1)
    assert "~ $ ab\b\b  \b\bpwd\n" in page.screen
