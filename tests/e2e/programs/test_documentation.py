"""Every command and Python snippet in the docs, lessons and docstrings works.

A command is a line in a code block, or an inline code span, that begins with `kubesim`. All commands are checked
against the real CLI, so an unknown flag fails. Commands in blocks are also run: in this process if they simulate their
own cluster, and on one served cluster if they need one. Uppercase words are placeholders. Commands with a placeholder,
and those that need a real cluster or a broker, are only parsed. So are the examples of the command reference, and the
tutorials, which other tests follow in order.
"""

import ast
import importlib
import inspect
import re
import shlex
import subprocess
import sys
import textwrap
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

import click
import pytest
from click.testing import CliRunner

from kubesim.cli.main import kubesim
from kubesim.sim import run
from kubesim.testing.clusters import checked_cluster
from tests.seeding import SEEDED_PROFILE

ROOT = Path(__file__).parents[3]
PAGES = [
    ROOT / "README.md",
    ROOT / "CONTRIBUTING.md",
    ROOT / "ARCHITECTURE.md",
    *sorted([*ROOT.glob("docs/*.md"), *ROOT.glob("docs/reference/*.md")], key=lambda path: path.name),
    *sorted(ROOT.glob("docs/tutorials/*.md")),
    *sorted(ROOT.glob("scenarios/*/lesson.md")),
]
SOURCES = [*sorted(ROOT.glob("kubesim/**/*.py")), *sorted(ROOT.glob("examples/**/*.py"))]
PROMPT, REMARK = re.compile(r"^\$ "), re.compile(r"\s{2,}#.*$|\s+>.*$")
IN_MINIKUBE_ENV = re.compile(r'\$ eval "\$\(kubesim minikube-env\)"\n.*?```', re.DOTALL)  # By test_minikube_env.py.
SPAN = re.compile(r"`(kubesim [^`]+)`")
PLACEHOLDER = re.compile(r"[A-Z][A-Z_]*(=[A-Z])?|.*[…·].*|.*\b(HOST|NAME|FILE|URL)\b.*")
# A real cluster, minutes of this machine's time, a broker, and what test_site.py and test_course_pages.py try.
ELSEWHERE = ("--context", "--speed", "--mqtt", "kubesim site", "kubesim share", "kubesim course open")
WITHOUT_A_SERVED_CLUSTER = ("run", "scenarios", "version", "completion")
QUESTIONS = ("trace-packet", "what-if", "exercise", "auth")
NEEDS_A_REAL_CLUSTER = ("kubesim.compare.real_cluster.session",)
OF_THE_READER = ("WebsiteController", "my-tool")  # A snippet that uses them is only read, and its imports are tried.
# By tests/cli/teach/test_new.py, test_new_drafts.py, test_go_operators.py, test_teacher.py and test_tutorial_pages.py.
FOLLOWED_IN_ORDER = (
    "README.md",
    "docs/own-application.md",
    "docs/writing-courses.md",
    "docs/writing-lessons.md",
    "docs/tutorials/",
    "docs/running-a-cluster.md",
    "docs/testing-operators.md",
)
ONLY_PARSED = "docs/reference/cli.md"  # Its examples do not build on each other.
WITH_CLUSTERS_OF_ITS_OWN = "docs/reference/etcd.md"


class Shown(NamedTuple):
    """A line of a block, or a command in the text."""

    page: str
    text: str
    is_block: bool
    line: str = ""  # With its remark and where its output goes.

    @property
    def words(self) -> list[str]:
        """The words after `kubesim`; what is optional counts as given."""
        return shlex.split(self.text.replace("[", "").replace("]", ""))[1:]

    @property
    def exit_codes(self) -> tuple[int, ...]:
        """Those that a reader may get: a question may be answered with 1, and a remark may announce another code."""
        if announced := re.search(r"#.*exit code (\d+)", self.line):
            return 0, int(announced[1])
        return (0, 1) if self.words[0] in QUESTIONS else (0,)

    @property
    def is_concrete(self) -> bool:
        """Whether a reader can type it as it is."""
        is_own = self.page.startswith((*FOLLOWED_IN_ORDER, ONLY_PARSED)) or any(each in self.text for each in ELSEWHERE)
        return self.is_block and not is_own and not any(PLACEHOLDER.fullmatch(word) for word in self.words)


def shown(page: str, text: str) -> Iterator[Shown]:
    """Commands of a page or a docstring, in order."""
    is_fenced = False
    for line in IN_MINIKUBE_ENV.sub("```", text).splitlines():
        if line.strip().startswith("```"):
            is_fenced = not is_fenced
        elif is_fenced or line.startswith(("    ", "  ")):
            for text in REMARK.sub("", PROMPT.sub("", line.strip())).split(" && "):
                yield Shown(page, text, True, PROMPT.sub("", line.strip()))
    for span in SPAN.findall(re.sub(r"\s+", " ", text)):
        yield Shown(page, span, False)


def docstrings(node: ast.AST) -> Iterator[str]:
    if isinstance(node, ast.Module | ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef):
        yield ast.get_docstring(node) or ""
    for child in ast.iter_child_nodes(node):
        if not isinstance(child, ast.expr):
            yield from docstrings(child)


@cache
def everything() -> tuple[Shown, ...]:
    """All lines of all pages, and of the docstrings that can contain a command."""
    texts = [(str(path.relative_to(ROOT)), path.read_text(encoding="utf-8")) for path in PAGES]
    for path in SOURCES:
        source = path.read_text(encoding="utf-8")
        if re.search(r"kubesim\s", source):  # Parsing all modules would take seconds.
            texts += [(str(path.relative_to(ROOT)), text) for text in docstrings(ast.parse(source))]
    return tuple(line for page, text in texts for line in shown(page, text))


def commands() -> list[Shown]:
    return [line for line in everything() if line.text.startswith("kubesim ")]


def misread(command: Shown) -> str:
    """What the command line would say against it, "" if nothing."""
    found: click.Command = kubesim
    context, words = click.Context(found), command.words
    while isinstance(found, click.Group) and words and not words[0].startswith("-"):
        if PLACEHOLDER.fullmatch(words[0]):
            return ""
        below = found.get_command(context, words[0])
        if below is None and found.allow_interspersed_args:  # `compare` also takes two recordings.
            break
        if below is None:
            return f"there is no command {words[0]}"
        words = words[1:]
        found, context = below, click.Context(below, parent=context, **below.context_settings)
    try:
        options, rest, _ = found.make_parser(context).parse_args(words)
        for parameter in found.params:
            given = options.get(parameter.name)
            if isinstance(parameter.type, click.Choice) and isinstance(given, str) and not PLACEHOLDER.fullmatch(given):
                parameter.type.convert(given, parameter, context)
    except click.BadOptionUsage as error:
        return error.format_message() if command.is_block else ""  # The text may speak of an option without its value.
    except click.UsageError as error:
        return error.format_message()
    return f"too many words: {rest}" if rest else ""


def test_every_documented_command_is_accepted_by_the_cli() -> None:
    assert len(commands()) > 100
    assert [f"{each.page}: {each.text}: {why}" for each in commands() if (why := misread(each))] == []


def simulated() -> list[str]:
    """Commands that need no served cluster. Other tests run the lessons, with and without `--set`."""
    found = [
        each.text
        for each in commands()
        if each.is_concrete
        and not (each.words[0] == "run" and len(each.words) == 2)
        and not (each.words[0] == "run" and "--set" in each.words and each.page.endswith("lesson.md"))
        and each.words[:2] != ["scenarios", "save"]
        and each.words[0] != "start"
        and (
            each.words[0] in WITHOUT_A_SERVED_CLUSTER or "--scenario" in each.words or "scheduler compare" in each.text
        )
    ]
    return list(dict.fromkeys(found))


@pytest.mark.full("programs")
@pytest.mark.parametrize("text", simulated())
def test_a_command_that_needs_no_cluster_runs(text: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    done = CliRunner().invoke(kubesim, shlex.split(text)[1:], standalone_mode=False)
    assert done.exception is None
    assert done.return_value in ((0,) if text.startswith("kubesim run ") else (0, 1, None)), "1: no answer"


def snippets() -> Iterator[tuple[str, str]]:
    """Python in fenced blocks, and in docstrings where it shows how something is used."""
    for path in PAGES:
        for block in re.findall(
            r"^( *)```python\n(.*?)^ *```", path.read_text(encoding="utf-8"), re.DOTALL | re.MULTILINE
        ):
            yield str(path.relative_to(ROOT)), textwrap.dedent(block[1])
    for path in SOURCES:
        first_string = re.search(r'r?""".*?"""', path.read_text(encoding="utf-8"), re.DOTALL)
        text = inspect.cleandoc(ast.literal_eval(first_string[0])) if first_string else ""
        code = textwrap.dedent("\n".join(line for line in text.splitlines() if not line or line.startswith("    ")))
        if re.search(r"^(async|class) ", code, re.MULTILINE):
            yield ".".join(path.relative_to(ROOT).with_suffix("").parts), code


@pytest.mark.full("programs")
@pytest.mark.parametrize(("name", "code"), [pytest.param(*found, id=found[0]) for found in snippets()])
def test_a_snippet_runs(name: str, code: str, tmp_path: Path) -> None:
    names: dict[str, Any] = {} if name.endswith(".md") else dict(vars(importlib.import_module(name)))
    compiled = compile(code, name, "exec", ast.PyCF_ALLOW_TOP_LEVEL_AWAIT)
    if name in NEEDS_A_REAL_CLUSTER:
        return
    if any(word in code for word in OF_THE_READER):
        for line in re.findall(r"^from kubesim.*$", code, re.MULTILINE):
            exec(line, names)
        return
    if "@given" in code or "run_seeds" in code:  # These start their own event loops.
        (tmp_path / "test_snippet.py").write_text(code, encoding="utf-8")
        command = [sys.executable, "-m", "pytest", "-q", SEEDED_PROFILE]
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, check=False)
        assert done.returncode == 0, done.stdout.decode()
        return

    async def main() -> None:
        if inspect.isawaitable(done := eval(compiled, names)):
            await done
        for test in [found for key, found in names.items() if key.startswith("test_")]:
            async with checked_cluster() as cluster:
                await test(cluster)

    run(main)


def served_commands() -> dict[str, list[Shown]]:
    """Page -> what a reader types there with a cluster of `kubesim start`."""
    played = set(simulated())
    found: dict[str, list[Shown]] = {}
    for each in everything():
        is_command = each.text.startswith(("kubesim ", "kubectl ", "openssl ")) and each.text not in played
        is_typed_here = each.page.endswith(".md") and each.page != WITH_CLUSTERS_OF_ITS_OWN
        is_other = each.text.startswith(("kubesim run ", "kubectl uses "))  # Run elsewhere, or no command at all.
        if is_typed_here and is_command and each.is_concrete and not is_other:
            found.setdefault(each.page, []).append(each)
    return found


@pytest.mark.full("programs")
@pytest.mark.e2e
@pytest.mark.timeout(1200)
def test_the_commands_for_a_served_cluster_work_in_order(served: Any, tmp_path: Path) -> None:
    for folder in ("scenarios", "examples"):
        (tmp_path / folder).symlink_to(ROOT / folder)
    behavior = re.findall(r"```yaml\n(.*?)```", (ROOT / "docs/containers.md").read_text(encoding="utf-8"), re.DOTALL)[0]
    (tmp_path / "shop.yaml").write_text(behavior, encoding="utf-8")
    place = f"cd {tmp_path} && export PATH={Path(sys.executable).parent}:$PATH"
    served.kubesim("speed", "30")  # Pods that ignore SIGTERM take half a minute to go.
    failed = []
    for page, lines in served_commands().items():
        for each in lines:
            if each.words[:2] == ["start", "--scenario"]:
                served.kubesim("delete")  # A scenario is played in a new cluster.
            line = re.sub(r"--seeds \d+", "--seeds 5", each.line)
            code, output = served.try_("bash", "-c", f"{place}\n{line}")
            if code not in each.exit_codes:
                failed.append(f"{page}: {each.line}: {code}: {output}")
        if all(each.words[:2] == ["exercise", "start"] for each in lines):
            served.kubesim("delete", "-p", "exercise")  # The page has not used the other cluster.
        elif any(each.words[:2] in (["start", "--scenario"], ["exercise", "start"]) for each in lines):
            served.kubesim("delete", "--all")
            served.kubesim("start")
            served.kubesim("speed", "30")
        else:
            served.kubectl("config", "use-context", "kubesim")  # A page may have made another cluster.
            served.kubesim("node", "start", "node-2")  # A page may have stopped it: Pods there would not go.
            served.kubectl("delete", "deployment,pod,networkpolicy", "--all")
            served.kubectl("delete", "service", "--selector=!provider")
    assert failed == []


@pytest.mark.full("programs")
@pytest.mark.e2e
def test_the_page_about_etcd_works_from_top_to_bottom(served: Any, tmp_path: Path, unused_ports: int) -> None:
    page = (ROOT / WITH_CLUSTERS_OF_ITS_OWN).read_text(encoding="utf-8")
    for number in range(3):
        page = page.replace(str(2379 + number), str(unused_ports + number))
    endpoint = f"127.0.0.1:{unused_ports}"
    serve, save = "kubesim etcd serve", "kubesim etcd snapshot save"
    script = [
        f"cd {tmp_path}; export HOME={tmp_path} KUBECONFIG={tmp_path}/kubeconfig",
        f"export PATH={Path(sys.executable).parent}:$PATH; unset KUBESIM_HOME",
        "trap 'kill $! || true; for each in kubesim far three drill; do kubesim delete -p $each || true; done' EXIT",
        "set -ex",
    ]
    for line in [line.strip() for line in page.splitlines() if line.startswith("    ")]:
        if line.startswith(serve):
            is_healthy = f"curl --silent --fail http://{endpoint}/health"
            script.append(f"{line} --port {unused_ports} &\nuntil {is_healthy}; do sleep 0.2; done")
        elif line.startswith("kubesim start -p three"):
            script.append(f"kill $!; wait\n{line}")
        elif line.startswith("etcdctl") and "--endpoints" not in line:
            script.append(f"{line} --endpoints={endpoint}")
        else:
            script.append(line.replace(save, f"{save} --endpoint {endpoint}"))
    code, output = served.try_("bash", "-c", "\n".join(script), seconds=240)
    assert code == 0, output
    assert output.count("+ etcdctl") > 5
