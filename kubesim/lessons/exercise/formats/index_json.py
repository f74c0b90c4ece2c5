"""Killercoda's scenarios: a directory with `index.json`.

    title, description
    details.intro, details.steps[], details.finish    title, text (a Markdown file), and scripts:
      background, foreground (once courseData, code)  run when the step begins
      verify                                          exit code 0 lets the student go on
      answer                                          a Markdown file with the solution
    backend.imageid                                   "kubernetes-kubeadm-2nodes" has two nodes

    details.assets.host01[]                           file (a pattern in the folder assets), target, chmod

The `<details>` blocks of a text are hints, or the solution if their summary says so. Only assets for root's home
directory are copied; other targets would be on the user's machine.
"""

import re
from pathlib import Path

from kubesim.api.consent import is_inside
from kubesim.lessons.exercise.formats.fields import Fields, json_file, name_of
from kubesim.lessons.exercise.task import Check, Step, Task
from kubesim.scenario import ScenarioError

FILE = "index.json"
SCRIPTS = ("background", "courseData", "foreground", "code")
DETAILS = re.compile(r"<details[^<>]*>\s*<summary[^<>]*>(.*?)</summary>(.*?)</details>", re.DOTALL | re.IGNORECASE)
SOLUTION = re.compile(r"solution|answer", re.IGNORECASE)
CLICKS = re.compile(r"\{\{[^{}]*\}\}")  # In Killercoda, `{{exec}}` turns a command into a button.
TAGS = re.compile(r"</?(br|b|i|em|strong|p|div|span|center|small|img|a|h\d|hr|details|summary)\b[^<>]*>", re.IGNORECASE)
INLINE_BREAK = re.compile(r"<br\s*/?>(?!\s)", re.IGNORECASE)
CODE = re.compile(r"(```.*?```|`[^`\n]+`)", re.DOTALL)
ROOTS_HOME = re.compile(r"(~|/root)(/|$)")
EXECUTABLE = re.compile(r"[+=][rw]*x|[1357][0-7]{2}$")
TWO_NODES = re.compile(r"2nodes?")


def read(path: Path) -> Task:
    """Loads the scenario in an `index.json`. Each step starts when the previous one is done."""
    index = json_file(path)
    details = index.part("details")
    steps = [step(each, number) for number, each in enumerate(details.parts("steps"), 1)]
    if not steps and details.part("intro").text("text"):
        steps = [Step("Introduction", "", (), ())]
    if not steps:
        raise ScenarioError(f"{path}: details.steps is missing, so there is nothing to do")
    intro = step(details.part("intro"), 0)
    finish = step(details.part("finish"), 0)
    first = steps[0]
    text = "\n\n".join(filter(None, (intro.text, first.text)))
    solution = "\n\n".join(filter(None, (intro.solution, first.solution)))
    steps[0] = first._replace(
        text=text, setup=(*intro.setup, *first.setup), hints=(*intro.hints, *first.hints), solution=solution
    )
    if finish.text or finish.setup:
        steps.append(finish._replace(title="The end"))
    nodes = ("controlplane", "node01") if TWO_NODES.search(index.part("backend").text("imageid")) else ("controlplane",)
    title, (files, programs) = index.text("title") or name_of(path), home_files(path, details.part("assets"))
    return Task(
        name_of(path), title, path, tuple(steps), in_order=True, nodes=nodes, home_files=files, programs=programs
    )


def step(fields: Fields, number: int) -> Step:
    """One step; `number` names it if it has no title."""
    markdown = fields.markdown("text")
    hidden = [(plain(summary), plain(content)) for summary, content in DETAILS.findall(markdown)]
    title = fields.text("title") or f"Step {number}"
    answer = plain(fields.markdown("answer"))
    solutions = [answer, *(content for summary, content in hidden if SOLUTION.search(summary))]
    return Step(
        title=title,
        text=plain(DETAILS.sub("", markdown)),
        setup=fields.files(*SCRIPTS),
        checks=tuple(Check(title, script=script) for script in fields.files("verify")),
        hints=tuple(f"{summary}\n\n{content}" for summary, content in hidden if not SOLUTION.search(summary)),
        solution="\n\n".join(filter(None, solutions)),
    )


def home_files(path: Path, assets: Fields) -> tuple[dict[str, Path], tuple[str, ...]]:
    """The target paths of the assets in the home directory, and which of them `chmod` makes executable."""
    root = path.resolve().parent / "assets"
    found = {}
    programs = []
    for each in assets.parts("host01"):
        pattern = each.needed("file")
        target = each.text("target")
        if (home := ROOTS_HOME.match(target)) is None:
            continue
        if pattern.startswith("/") or ".." in pattern.split("/"):
            raise each.wrong("file", f"must be a pattern in the assets directory, not {pattern}")
        if target[home.end() :].startswith("/") or ".." in target.split("/"):
            raise each.wrong("target", f"must be a path in the home directory, not {target}")
        for file in sorted(each for each in root.glob(python_glob(pattern)) if each.is_file()):
            if not is_inside(file, root.parent):
                raise each.wrong("file", f"refers to {file.name}, which is outside of {path.parent}")
            inside = Path(target[home.end() :]) / (file.relative_to(root) if "*" in pattern else file.name)
            found[str(inside)] = file
            if EXECUTABLE.search(each.text("chmod")):
                programs.append(str(inside))
    return found, tuple(programs)


def python_glob(pattern: str) -> str:
    """The pattern for pathlib, in which `**` must be a whole directory name and matches no files."""
    pattern = re.sub(r"(?<=[^/*])\*{2,}", "*", pattern)
    return re.sub(r"\*{2,}(?![/*])", "**/*", pattern)


def plain(markdown: str) -> str:
    """Markdown without HTML and Killercoda's extensions. Code is unchanged."""
    parts = CODE.split(markdown)
    parts[::2] = [TAGS.sub("", CLICKS.sub("", INLINE_BREAK.sub("\n", prose))) for prose in parts[::2]]
    return "".join(parts).strip()
