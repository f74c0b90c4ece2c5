"""A lesson's text for the workspace, whose reader has neither the lesson's directory nor `kubesim run`."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

from kubesim.lessons.scenario.library import NUMBER
from kubesim.web.markdown import Node, render

RUN = "kubesim run "
NEEDS_INSTALLATION = ("kubesim start", "--scenario")  # Such a block gets no Run button.
ANSWERS = "answers.md"
LOCAL_SECTION = ["h4", {}, "Try"]  # Variations of the lesson, which all need the command line.


def lesson_text(folder: Path) -> list[Node]:
    """Renders lesson.md without its title and local commands, and with the answers in place of the link to them."""
    blocks: list[Node] = []
    is_local = False
    for block in _read(folder / "lesson.md"):
        if block[0] == "h4":
            is_local = block == LOCAL_SECTION
        if is_local or (block[0] == "pre" and RUN in block[2]):
            continue
        if block[0] == "p" and ANSWERS in block:
            answers = _read(folder / ANSWERS)  # A shared link has none.
            blocks += [["details", {}, ["summary", {}, "Answers"], *answers]] if answers else []
        elif block[0] == "pre" and any(words in block[2] for words in NEEDS_INSTALLATION):
            blocks.append(["pre", {"isCommand": False}, block[2]])
        else:
            blocks.append(block)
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
    if tag == "code" and children[0].startswith(RUN) and (words := children[0].split()[2:]):
        name = NUMBER.sub("", Path(words[0]).name)  # A teacher's lesson is named by its directory.
        return ["a", {"href": f"?lesson={name}"}, f"lesson {name}"]
    return [tag, attributes, *map(_link_lessons, children)]
