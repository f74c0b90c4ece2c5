"""`kubesim shell` and the built-in kubectl on a real terminal, and `kubesim mcp` with the official client."""

import asyncio
import json
import shlex
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

import pytest

from tests.e2e.conftest import Served

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600), pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")]

ROOT = Path(__file__).parents[3]


@pytest.fixture(scope="module")
def web(served: Served) -> Served:
    served.kubesim("shell", "-c", "kubectl run web --image=nginx:1.27; kubectl wait pod/web --for=condition=Ready")
    return served


@contextmanager
def terminal(served: Served, line: str, **variables: str) -> Iterator[Any]:
    import pexpect

    words = ["-m", "kubesim.cli.main", *line.split()]
    with pexpect.spawn(
        sys.executable, words, env=served.environment | variables, encoding="utf-8", timeout=90
    ) as child:
        yield child


def test_a_student_works_at_a_terminal_and_finds_the_files_again(web: Served) -> None:
    with terminal(web, "shell", KUBE_EDITOR="sed -i 's/run: web/run: shop/'") as shell:
        for typed, shown in (
            ("", ""),
            ("k edit pod w\t\r", "pod/web edited"),
            (
                "k port-forward web 8080:80 >log & until [ -s log ]; do sleep 1; done; curl -s localhost:8080\r",
                "nginx!",
            ),
            ("echo rev | kubesim ssh -n node-2 'read tool; hostname | $tool'\r", "2-edon"),
            ("kubesim delete\r", "kubesim commands in this shell"),
            ("echo one > a\r", "\n"),
        ):
            shell.send(typed)
            shell.expect(f"{shown}.*~ \\$ ")
        web.kubesim("shell", "-c", "echo two > b")
        shell.send("exit 3\r")
        shell.read()
    assert shell.exitstatus == 3
    assert web.kubesim("shell", "-c", "cat a b; k get pods -l run=shop -o name") == "one\ntwo\npod/web\n"


@pytest.mark.full("programs")
def test_the_built_in_kubectl_as_a_process_uses_a_raw_terminal_and_real_ports(web: Served) -> None:
    with terminal(web, "kubectl --builtin exec -it web -- bash") as kubectl:
        for typed in ("\x03", "exit 5\r"):
            kubectl.expect("root@web:/# ")
            kubectl.send(typed)
        assert "command terminated with exit code 5" in kubectl.read()
    with terminal(web, "kubectl --builtin port-forward web :80") as kubectl:
        kubectl.expect(r"127.0.0.1:(\d+) -> 80")
        connection = HTTPConnection("127.0.0.1", int(kubectl.match[1]))
        for _ in range(2):
            connection.request("GET", "/")
            assert b"Welcome to nginx!" in connection.getresponse().read()
        connection.close()
        kubectl.sendintr()
        assert "Traceback" not in kubectl.read()


def test_an_agent_breaks_a_node_moves_the_clock_and_asks_why(web: Served) -> None:
    from mcp import Client, StdioServerParameters

    async def work() -> None:
        async with Client(
            StdioServerParameters(**json.loads(web.kubesim("mcp", "--config"))["mcpServers"]["kubesim"])
        ) as client:

            async def call(tool: str, **arguments: Any) -> Any:
                result = await client.call_tool(tool, arguments)
                return result.content[0].text if result.is_error else result.structured_content

            tools = (await client.list_tools()).tools
            assert [tool.name for tool in tools if tool.annotations.read_only_hint] == ["why", "check"]
            assert tools[0].input_schema["properties"]["timeout_seconds"]["default"] < 60
            began = await call("clock", action="pause")
            await call("fault", fault={"crash": "node-3"})
            assert (await call("wait", seconds=70))["seconds"] == pytest.approx(began["seconds"] + 70)
            assert (await call("kubectl", command="get nodes | grep -c NotReady"))["stdout"] == "1\n"
            assert "heartbeat" in str(await call("why", name="node/node-3"))
            assert "node-9" in await call("fault", fault={"crash": "node-9"})
            assert "exercise" in await call("check")
            late = await call("bash", command="echo a; sleep 99", timeout_seconds=6)
            assert late == {"stdout": "a\n", "stderr": "", "exit_code": 124}
            await call("clock", action="resume")

    asyncio.run(work())


@pytest.mark.full("programs")
def test_an_agent_is_graded_through_mcp_with_the_file_that_it_wrote(unstarted: Served) -> None:
    folder = unstarted.home / "mine"
    unstarted.kubesim("new", "exercise", str(folder))
    file, goal = folder / "exercise.yaml", "    - {say: It is noted, file: {path: note.txt, contains: four}}\n"
    file.write_text(file.read_text().replace("  expect:\n", f"  expect:\n{goal}"))
    work = "kubectl scale deployment/web --replicas=4; echo four > note.txt"
    agent = shlex.join([sys.executable, str(ROOT / "examples/mcp_agent.py"), "{mcp}", work])
    done = unstarted.try_(
        sys.executable, "-m", "kubesim.cli.main", "grade", str(folder), "--agent", agent, "-o", "json", seconds=300
    )
    assert (done.code, json.loads(done.output)["problem"]) == (0, ""), done.output
