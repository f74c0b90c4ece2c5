"""The right pane: the narration, or the explanation or manifest of one object."""

from collections.abc import Iterator
from difflib import SequenceMatcher

from textual.content import Content

from kubesim.api import yaml_writer
from kubesim.api.stored import Object
from kubesim.cli.inspect.top.signs import joined, plain
from kubesim.cli.inspect.top.story import Line, Story
from kubesim.cli.shared.prose import wrapped
from kubesim.presentation.picture.beats import news_of
from kubesim.why.questions.answer_text import lines_of, sections_of

LINES_MAX = 200
TIME_WIDTH = 10
WIDTH_MIN = 20
STYLES = {"fault": "bold $failed", "warning": "$waiting", "say": "italic $quiet", "before": "$quiet"}


def story_page(story: Story, until: int, width: int) -> Content:
    """The last lines of the narration, up to the line `until`."""
    page: list[Content] = []
    before = ""
    for line in story.lines[max(0, until + 1 - LINES_MAX) : until + 1]:
        time = story.time_of(line["seconds"]) if line["style"] != "say" else ""
        page += line_rows(line, time if time != before else "", width)
        before = time
    return Content("\n").join(page)


def line_rows(line: Line, time: str, width: int) -> Iterator[Content]:
    """The rows for one line: what happened, then the actor and the cause."""
    news = news_of(line)
    style = "$quiet" if line["due"] else STYLES.get(line["style"], "")
    yield from block(news.what, width, style, first=f"{time:<{TIME_WIDTH}}")
    if news.why:
        yield from block(news.why, width, "$quiet")


def block(text: str, width: int, style: str = "", first: str = " " * TIME_WIDTH) -> Iterator[Content]:
    """Wraps text to the right of the time column."""
    room = max(WIDTH_MIN, width - TIME_WIDTH)
    for number, piece in enumerate(wrapped(text, room)):
        yield joined(plain(first if number == 0 else " " * TIME_WIDTH, "$quiet"), plain(piece, style))


def why_page(key: str, answer: Object, width: int) -> Content:
    """The explanation, as `kubesim why` prints it."""
    page = [plain(key, "bold $primary"), plain("")]
    for heading, paragraphs in sections_of(answer):
        page += [plain(heading, "bold")] if heading else []
        for place, text in enumerate(paragraphs):
            style = "" if heading or place else "bold"
            page += [plain(piece, style) for piece in lines_of(text, lambda line: wrapped(line, width))]
        page.append(plain(""))
    for line in answer["lines"]:
        page += line_rows(line, line["date"][11:19], width)
    return Content("\n").join(page)


def manifest_page(key: str, obj: Object | None, before: Object | None) -> Content:
    """An object as kubectl prints it, with its last change highlighted."""
    if obj is None:
        return plain(f"{key} does not exist at this time.")
    now = yaml_lines(obj)
    old = now if before is None else yaml_lines(before)
    page = [plain(key, "bold $primary"), plain("")]
    for kind, old_from, old_to, from_, to in SequenceMatcher(None, old, now, autojunk=False).get_opcodes():
        if kind == "equal":
            page += [plain(f"  {line}") for line in now[from_:to]]
        else:
            page += [plain(f"- {line}", "$failed") for line in old[old_from:old_to]]
            page += [plain(f"+ {line}", "$running") for line in now[from_:to]]
    return Content("\n").join(page)


def yaml_lines(obj: Object) -> list[str]:
    """The lines of a manifest."""
    return yaml_writer.dump(obj, width=yaml_writer.UNLIMITED_WIDTH).splitlines()
