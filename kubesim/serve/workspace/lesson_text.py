"""A lesson's text for the workspace, whose reader has neither the lesson's directory nor `kubesim run`."""

import re
from contextlib import suppress
from pathlib import Path

from kubesim.scenario.library import NUMBER, experiments
from kubesim.web.markdown import Node, render

RUN_LINE = re.compile(r"^.*kubesim (run|scheduler) (.*\\\n)*.*\n?", re.MULTILINE)
RUN_OF_STEP = re.compile(r"kubesim run (?:\S*/)?(\w[\w-]*)(?:/|/scenario\.yaml)?(?: .*)?")
NEEDS_INSTALLATION = ("kubesim start", "--scenario")  # Such a block gets no Run button.
ANSWERS = "answers.md"
ONLY_ANSWERS_LINK = ["p", {}, "The answers are in ", ANSWERS, "."]
LOCAL_SECTION = ["h4", {}, "Try"]  # Variations of the lesson, which all need the command line.


def lesson_text(folder: Path) -> list[Node]:
    """Renders lesson.md without its title and local commands, and with the answers in place of the link to them."""
    blocks: list[Node] = []
    is_local = False
    for block in _read(folder / "lesson.md"):
        if block[0] == "h4":
            is_local = block == LOCAL_SECTION
        if is_local:
            continue
        if block[0] == "p" and ANSWERS in block:
            blocks += [] if block == ONLY_ANSWERS_LINK else [block]
            answers = _read(folder / ANSWERS)  # A shared link has none.
            blocks += [["details", {}, ["summary", {}, "Answers"], *answers]] if answers else []
        elif block[0] != "pre":
            blocks.append(block)
        elif code := RUN_LINE.sub("", block[2]).strip("\n"):
            needs_installation = any(words in code for words in NEEDS_INSTALLATION)
            blocks.append(["pre", {"isCommand": False} if needs_installation else block[1], code])
    return [_link_lessons(block) for block in blocks]


def _read(path: Path) -> list[Node]:
    with suppress(OSError):
        blocks = render(path.read_text("utf-8-sig", errors="replace"))
        return blocks[1:] if blocks and blocks[0][0] == "h4" else blocks
    return []


def _link_lessons(node: Node) -> Node:
    """Replaces each `kubesim run NAME` in a sentence with a link to that lesson."""
    if isinstance(node, str):
        return node
    tag, attributes, *children = node
    if tag == "code" and (found := RUN_OF_STEP.fullmatch(children[0])):
        name = NUMBER.sub("", found[1])  # A teacher's lesson is named by its directory.
        kind = "experiment" if name in experiments() else "lesson"
        return ["a", {"href": f"?{kind}={name}"}, f"{kind} {name}"]
    return [tag, attributes, *map(_link_lessons, children)]
