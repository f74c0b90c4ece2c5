"""Follows a guide as its reader would.

A code block with a title is a file that the reader saves. In a `console` block, each command must exit with 0 or with
the code that its comment names, and must print the lines below it in that order. `…` matches any text.
"""

import re
from pathlib import Path

DOCS = Path(__file__).parents[3] / "docs"
BLOCK = re.compile(r'^```(\w*)(?: title="([^"]+)")?\n(.*?)^```$', re.DOTALL | re.MULTILINE)


def pattern_of(lines):
    """Ignores spaces and line breaks, because the widths of columns and paragraphs depend on generated names."""
    pieces = [" ".join(piece.split()) for line in lines for piece in line.split("…")]
    return ".*".join(re.escape(piece) for piece in pieces if piece)


def follow(markdown, served, directory):
    """Saves the files, runs the commands, and checks their output."""
    blocks = BLOCK.findall(markdown)
    assert blocks
    for language, title, text in blocks:
        if title:
            (directory / title).parent.mkdir(parents=True, exist_ok=True)
            (directory / title).write_text(text, encoding="utf-8")
            continue
        if language == "sh" and text.startswith("minikube start"):  # It needs a real cluster.
            continue
        assert language == "console", f"this block would not be tested: {text}"
        for step in re.split(r"^\$ ", text, flags=re.MULTILINE)[1:]:
            command, *shown = step.splitlines()
            announced = re.search(r"# exit code (\d+)", command)
            code, output = served.try_("bash", "-o", "pipefail", "-c", f"cd {directory}\n{command}", seconds=900)
            assert code == (int(announced[1]) if announced else 0), f"{command}\n{output}"
            assert re.search(pattern_of(shown), " ".join(output.split())), f"{command}\n{output}"
