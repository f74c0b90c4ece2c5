"""Exports a recorded run for books and blogs: a snapshot or an animation as SVG, and the narration as Markdown.

The drawings use the same view model as the web page (`presentation.picture`). They have no scripts and load nothing, so
they work in an <img>. Their colours are plain CSS rules, which drawing programs understand.
"""

import math
import re
import textwrap
from bisect import bisect_right
from collections import Counter
from collections.abc import Iterator, Sequence
from html import escape
from itertools import pairwise

import msgspec

from kubesim.api.stored import Object
from kubesim.history.moment_order import line_of
from kubesim.history.narration.events import What
from kubesim.history.narration.formats import clock
from kubesim.history.narration.traffic_outages import merge_outages
from kubesim.phrases import pluralize
from kubesim.presentation.picture.beats import headline_of, is_news
from kubesim.presentation.picture.entries import Headline, Node, Pod, by_number, clock_of, short
from kubesim.presentation.picture.overview import Picture
from kubesim.presentation.stops.sentences import code_span
from kubesim.web import markdown

# Fewer frames would skip steps, and more would be too fast to read.
ANIMATION_SECONDS = 15
FRAMES_MAX = 9
NEWS_SECONDS = 4  # How long a line stays the headline.
LINE_SECONDS = 1  # The changes of one line lie within this time.
# The priority of lines in an animation that cannot show all of them.
WEIGHTS = {
    What.FAULT: 6, What.COMMAND: 5, What.DELETED: 3, What.POD_WAITS: 3, What.POD_BOUND: 2, What.PHASE_CHANGED: 2,
    What.SCALED: 2, What.POD_RESTARTED: 2,
}  # fmt: skip
WAIT_WEIGHT = 5
REST_WEIGHT = 4
READING_COMMAND = re.compile(r"kubectl (get|describe|logs|top|events) ")  # A frame does not show its output.

WIDTH = 720
MARGIN = 16
GAP = 8
POD_HEIGHT = 40
MARK = 16
BOXES_MAX = 12  # With more nodes, they are drawn as tiles.
BLOCK_ROWS_MAX = 4  # Pods that need more rows of blocks are drawn as marks.
MARK_ROWS_MAX = 6  # Pods that need more rows of marks are shown as counts.
LETTER = 0.56  # The width of an average letter, in font sizes. SVG does not wrap text.
NAMES = ("ground", "panel", "line", "text", "quiet", "running", "waiting", "ending", "failed", "unknown")
COLOURS = {
    "light": "ffffff f6f7f9 d9dde3 1b1f24 59636e 2f7d5b 9a6410 6b7280 c0392b 6d4fa3",
    "dark": "14171c 1c2027 343b45 e8eaed a3adb8 5fbb91 e2ab52 9aa3af f1806f b49be3",
}
POD_COLOURS = {  # Those of the figures, by `Pod.colour`.
    "light": "6b7280 2f7d5b 6d4fa3 0f6f8f a23b72 66701a 8a5a3c",
    "dark": "9aa3af 5fbb91 b49be3 62c1e0 ee8fbf bcc85e d6a585",
}
COLOUR_OF = {"believed": "running", "ended": "ending"}
RING = "M-4.5 0a4.5 4.5 0 1 0 9 0a4.5 4.5 0 1 0-9 0"
SHAPES = {  # States differ in shape too, for print without colour.
    "running": f'<path d="{RING}" fill="currentColor"/>',
    "believed": f'<path d="{RING}"/>',
    "waiting": f'<path d="{RING}"/><path d="M0-4.5a4.5 4.5 0 0 0 0 9z" fill="currentColor"/>',
    "ending": f'<path d="{RING}" stroke-dasharray="2 2"/>',
    "ended": '<path d="M-5 0l3.5 4L5-4"/>',
    "failed": '<path d="M-4-4l8 8M4-4l-8 8"/>',
    "unknown": '<path d="M-3-2.5c0-4 6-4 6 0c0 2-3 2-3 4.5M0 4v2"/>',
}
MARKUP = re.compile(r"[\\`*_\[\]<>|#&~$]")
EMPHASIS = {"strong": "**", "em": "*", "s": "~~"}
JOINERS = "\u200c\u200d"  # Persian, the Indic scripts and emoji need them.


class Frame(msgspec.Struct, frozen=True):
    """The picture and headline at one moment."""

    seconds: float
    picture: Picture
    headline: Headline


def frame_at(data: Object, seconds: float) -> Frame:
    """Builds the frame at a time in a run (`run_data.data_of`). Its headline is a recent line, or else the state."""
    lines = [line for line in data["lines"] if time_of(line) <= seconds]
    rows = (row for row in (*data["changes"], *data["details"]) if row["t"] <= seconds)
    picture = Picture(data["shown"], [*lines, *rows])
    last = next(filter(is_news, reversed(lines)), None)
    if last is not None and seconds - time_of(last) < NEWS_SECONDS:
        return Frame(seconds, picture, headline_of(last))
    return Frame(seconds, picture, picture.whole.headline.at(seconds, last or {"text": "Nothing has happened yet."}))


def frame_of(data: Object, place: int) -> Frame:
    """Builds the frame for a line. Changes are selected by revision, because several lines may have the same time."""
    lines = data["lines"]
    line = lines[place]
    newest = max(max(each.get("revisions", [0])) for each in lines[: place + 1])
    end = next((each for each in range(place + 1, len(lines)) if is_news(lines[each])), len(lines))
    # Revisions go back when etcd is restored, so they only order the changes of this moment.
    so_far = (change for change in data["changes"] if change["t"] < time_of(line) + LINE_SECONDS)
    changes = (change for change in so_far if change["t"] < time_of(line) or change.get("rev", 0) <= newest)
    next_fault = next((each["turn"] for each in lines[end:] if each["style"] == "fault"), math.inf)
    details = (row for row in data["details"] if row["t"] <= time_of(line) + 1e-6 and row["turn"] < next_fault)
    headline = headline_of(line)
    said = [each for each in lines[:place] if each["style"] == "say" and time_of(each) == time_of(line)]
    if said and not said[-1].get("isStop") and line["style"] in ("step", "fault"):
        description = "".join(map(as_text, said[-1]["prose"]))  # Prefer the scenario author's words.
        headline = Headline(description, line["text"])
    return Frame(time_of(line), Picture(data["shown"], [*lines[:end], *changes, *details]), headline)


def animation_frames(data: Object) -> list[Frame]:
    """Selects the key frames of a run: the actions, the waits and the final state."""
    lines = data["lines"]
    beats = [place for place, line in enumerate(lines) if is_news(line)]
    found: list[tuple[float, int, float | None]] = []  # Weight, line, and the time of a pause after it.
    seen: Counter[object] = Counter()  # Repetitions of a type of line get less weight.
    for place, following in pairwise(beats):
        begin = time_of(lines[place])
        end = time_of(lines[following])
        what = lines[place].get("type")
        if what in (What.FAULT, What.COMMAND) and time_of(lines[max(0, place - 2)]) < begin:
            seen.clear()
        seen[what] += 1
        weight: float = 0 if READING_COMMAND.match(lines[place]["text"]) else WEIGHTS.get(what, 0)
        found.append((weight / seen[what] + place / len(lines) / 2, place, None))
        if end - begin > 2 * NEWS_SECONDS:
            near = lines[bisect_right(lines, begin - 1, key=time_of) : following]
            seen[None] += 1
            weight = WAIT_WEIGHT if any(each.get("due") for each in near) else REST_WEIGHT / seen[None]
            found.append((weight, place, round((begin + end) / 2)))
    chosen = sorted(
        sorted(found, key=lambda each: -each[0])[: FRAMES_MAX - 1], key=lambda each: (each[1], each[2] or 0)
    )
    frames = [frame_of(data, place) if seconds is None else frame_at(data, seconds) for _, place, seconds in chosen]
    return [*frames, frame_at(data, data["end"])]


def svg_of(frames: Sequence[Frame], title: str, theme: str = "auto") -> str:
    """Renders one frame as an image, or several as an animation. `auto` uses the reader's theme, and light in print."""
    layout = Layout(frames)
    style = (
        colours("light") + f"@media(prefers-color-scheme:dark){{{colours('dark')}}}"
        if theme == "auto"
        else colours(theme)
    )
    parts = [box(0.5, 0.5, WIDTH - 1, layout.height - 1, "ground")]
    for place, frame in enumerate(frames):
        # Without animation (in print, or with reduced motion), the last frame is shown.
        hidden = ' visibility="hidden"' * (place < len(frames) - 1)
        parts += [f'<g class="ks-{place + 1}-of-{len(frames)}"{hidden}>', *layout.drawn(frame, title)]
        if len(frames) > 1:
            done = (WIDTH - 2 * MARGIN) * (place + 1) / len(frames)
            parts.append(f'<rect x="{MARGIN}" y="{layout.height - 9:g}" width="{done:g}" height="2" class="ks-quiet"/>')
            style += timing(place, len(frames))
        parts.append("</g>")
    told = " ".join(f"{minutes(frame.seconds)} {frame.headline.what}" for frame in frames)
    head = (
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{layout.height:g}" role="img" '
        f'viewBox="0 0 {WIDTH} {layout.height:g}" font-family="Helvetica, Arial, sans-serif">'
        f"<title>{escape(printable(title))}</title><desc>{escape(printable(told))}</desc><style>{style}</style>"
    )
    return "\n".join([head, *parts, "</svg>\n"])


def colours(theme: str) -> str:
    """Returns the CSS rules of a theme. Class names have a prefix, because the SVG may be inlined in a page."""
    given = dict(zip(NAMES, COLOURS[theme].split(), strict=True))
    given |= {f"pod-{number}": value for number, value in enumerate(POD_COLOURS[theme].split())}
    rules = "".join(f".ks-{name}{{fill:#{value};color:#{value}}}" for name, value in given.items())
    return rules + f".ks-ground,.ks-panel{{stroke:#{given['line']}}}"


def timing(place: int, count: int) -> str:
    """Returns the CSS rules that show a frame for its share of the animation."""
    name = f"ks-{place + 1}-of-{count}"
    begin = 100 * place / count
    end = 100 * (place + 1) / count
    steps = f"0%{{visibility:hidden}}{begin:.2f}%{{visibility:visible}}{end:.2f}%,100%{{visibility:hidden}}"
    moves = f".{name}{{animation:{name} {ANIMATION_SECONDS}s step-end infinite}}"
    return f"@keyframes {name}{{{steps}}}@media screen and (prefers-reduced-motion:no-preference){{{moves}}}"


class Layout:
    """A layout that fits all frames of an animation, so that elements keep their positions."""

    def __init__(self, frames: Sequence[Frame]) -> None:
        pictures = [frame.picture for frame in frames]
        self._top = MARGIN + max((row[0] for frame in frames for row in heading(frame.headline)), default=32)
        self._nodes = sorted({key for picture in pictures for key in picture.nodes}, key=by_number)
        count = max(1, len(self._nodes))
        full = WIDTH - 2 * MARGIN
        self._are_tiles = count > BOXES_MAX
        self._columns = 14 if self._are_tiles else 2 if count == 4 else min(count, 3)
        self._width = (full + GAP) / self._columns - GAP
        self._most = max((len(picture.on[key]) for picture in pictures for key in picture.nodes), default=0)
        self._queued = max(len(picture.on[""]) for picture in pictures)
        self._height = 24 if self._are_tiles else 56 + grid(self._most, self._width)[2]
        self._queue_top = self._top + math.ceil(count / self._columns) * (self._height + GAP)
        self._services_top = self._queue_top + (24 + grid(self._queued, full)[2] if self._queued else 0)
        self.height = self._services_top + 24 * any(picture.services for picture in pictures) + MARGIN

    def drawn(self, frame: Frame, title: str) -> Iterator[str]:
        """Draws the headline, the nodes with their Pods, unscheduled Pods, and Services."""
        picture = frame.picture
        whole = frame.picture.whole
        full = WIDTH - 2 * MARGIN
        yield text(MARGIN, 28, f"{minutes(frame.seconds)} · {title}", "quiet", room=full - 210)
        if whole.wanted:
            colour = "running" if whole.ready >= whole.wanted else "waiting"
            yield text(
                WIDTH - MARGIN, 28, f"{whole.ready} of {pluralize(whole.wanted, 'Pod')} Ready", colour, is_right=True
            )
        yield from (text(MARGIN, *row) for row in heading(frame.headline))
        for place, key in enumerate(self._nodes):
            if key in picture.nodes:
                down, across = divmod(place, self._columns)
                x = MARGIN + across * (self._width + GAP)
                y = self._top + down * (self._height + GAP)
                yield f'<g transform="translate({x:g} {y:g})">'
                yield from self._node(short(key), picture.nodes[key], list(picture.on[key].values()), frame.seconds)
                yield "</g>"
        if queued := list(picture.on[""].values()):
            yield text(MARGIN, self._queue_top + 14, f"{pluralize(len(queued), 'Pod')} not scheduled", "quiet")
            yield from pods_drawn(queued, self._queued, MARGIN, self._queue_top + 24, full)
        services = (service_text(picture, key) for key in picture.services)
        yield text(MARGIN, self._services_top + 16, " · ".join(services), "quiet", room=full)

    def _node(self, name: str, node: Node, pods: list[Pod], seconds: float) -> Iterator[str]:
        width = self._width
        yield box(
            0,
            0,
            width,
            self._height,
            "panel" if node.has_power else "ground",
            "" if node.has_power else 'stroke-dasharray="5 4"',
        )
        if self._are_tiles:
            yield f"<title>{escape(printable(name))}: {node.word}, {pluralize(len(pods), 'Pod')}</title>"
            yield mark(11, 12, node.sign) + text(width - 4, 16, str(len(pods)), "quiet", 11, is_right=True)
            return
        yield mark(16, 17, node.sign) + text(28, 22, name, "text", 14, room=width - 40 - 6.5 * len(node.word))
        yield text(width - GAP, 22, node.word, node.sign, is_right=True)
        yield from pods_drawn(pods, self._most, GAP, 34, width)
        yield text(GAP, self._height - 9, clock_of(node, seconds), "waiting")


def service_text(picture: Picture, key: str) -> str:
    """`Service web: 3 endpoints`."""
    if picture.shown[key].get("isExternalName"):
        return f"Service {short(key)}: ExternalName"
    return f"Service {short(key)}: {pluralize(picture.services[key], 'endpoint')}"


def heading(headline: Headline) -> Iterator[tuple[int, str, str, int]]:
    """Wraps the headline into rows of position, text, colour and font size."""
    y = 32
    for words, colour, size in ((headline.what, "text", 18), (headline.why, "quiet", 13)):
        letters = int((WIDTH - 4 * MARGIN) / size / LETTER)
        for row in textwrap.wrap(words, letters, max_lines=2, placeholder=" …", break_on_hyphens=False):
            y += size + 6
            yield y, row, colour, size


def grid(count: int, width: float) -> tuple[str, int, int]:
    """Chooses a layout for `count` Pods in `width`: their form, the number per row, and the total height."""
    for form, across, step, rows_max in (
        ("blocks", int(width // 108), POD_HEIGHT + 4, BLOCK_ROWS_MAX),
        ("marks", int(width // MARK) - 1, MARK, MARK_ROWS_MAX),
    ):
        if count <= across * rows_max:
            across = min(across, max(1, count, int(width // 216))) if form == "blocks" else across
            return form, across, max(1, math.ceil(count / across)) * step
    return "numbers", 1, len(SHAPES) * MARK


def pods_drawn(pods: list[Pod], most: int, left: float, top: float, width: float) -> Iterator[str]:
    """Draws Pods in an area that has room for `most` Pods."""
    form, across, _ = grid(most, width)
    if form == "numbers":
        for row, (sign, count) in enumerate(sorted(Counter(pod.sign for pod in pods).items())):
            words = " or ".join(sorted({pod.word for pod in pods if pod.sign == sign}))
            yield mark(left + 8, top + row * MARK + 8, sign) + text(
                left + 20, top + row * MARK + 12, f"{count} {words}", "text", room=width - 30
            )
        return
    step = (width - 2 * GAP + 4) / across
    for place, pod in enumerate(pods):
        row, column = divmod(place, across)
        if form == "marks":
            yield mark(left + column * MARK + 8, top + row * MARK + 8, pod.sign)
            continue
        x = left + column * step
        y = top + row * (POD_HEIGHT + 4)
        name = f"{pod.letter} {pod.app} {pod.suffix}"
        tint = 0 if pod.sign in ("believed", "ending") else 0.12
        look = f'fill-opacity="{tint}" stroke="currentColor" stroke-opacity=".5"'
        yield box(x, y, step - 4, POD_HEIGHT, f"pod-{pod.colour}", look)
        yield mark(x + 11, y + 13, pod.sign) + text(x + 21, y + 17, name, "text", room=step - 25)
        detail = pod.image if pod.sign == "running" else pod.word
        yield text(x + 6, y + 33, detail, "quiet", 10, room=step - 10)


def box(x: float, y: float, width: float, height: float, colour: str, more: str = "") -> str:
    """A rounded rectangle."""
    size = f'x="{x:g}" y="{y:g}" width="{width:g}" height="{height:g}"'
    return f'<rect {size} rx="6" class="ks-{COLOUR_OF.get(colour, colour)}" {more}/>'


def mark(x: float, y: float, sign: str) -> str:
    """Draws the symbol of a state, centred on a point."""
    shape = f'<g fill="none" stroke="currentColor" stroke-width="1.5">{SHAPES[sign]}</g>'
    return f'<g transform="translate({x:g} {y:g})" class="ks-{COLOUR_OF.get(sign, sign)}">{shape}</g>'


def text(
    x: float, y: float, words: str, colour: str, size: int = 12, *, room: float = WIDTH, is_right: bool = False
) -> str:
    """Draws one row of text, truncated to `room`. Large text is bold."""
    words = printable(words)
    letters = int(room / size / LETTER)
    shown = escape(words if len(words) <= letters else f"{words[: letters - 1]}…")
    look = f'font-size="{size}"' + ' font-weight="bold"' * (size >= 14) + ' text-anchor="end"' * is_right
    return f'<text x="{x:g}" y="{y:g}" {look} class="ks-{COLOUR_OF.get(colour, colour)}">{shown}</text>' * bool(words)


def markdown_of(data: Object, title: str, seconds: float) -> str:
    """Renders the narration up to a time as the author's paragraphs and tables of changes, then the cluster's state."""
    rows = [f"# {plain(title)}"]
    lines = (each.as_row() for each in merge_outages(map(line_of, data["lines"])))
    for line in (line for line in lines if line.get("text") and time_of(line) <= seconds):
        if line["style"] in ("say", "ask"):
            prose = prose_of(line["text"])
            rows += ["", f"> {prose}" if line["style"] == "ask" else prose]
            rows += [f"> - {prose_of(choice['text'])}" for choice in line.get("ask", {}).get("choices", ())]
            continue
        if not rows[-1].startswith("|"):
            rows += ["", "| time | who | what | because |", "|--:|---|---|---|"]
        indentation = len(line["text"]) - len(line["text"].lstrip(" "))  # Such as that of YAML output.
        what = "&nbsp;" * indentation + plain(line["text"])
        what = f"**{what}**" if line["style"] in ("step", "fault", "failed") else what
        who = plain(line.get("actor", ""))
        because = plain(line.get("because", ""))
        whole, point, fraction = clock(time_of(line)).strip().partition(".")
        rows.append(f"| {whole}{point}{fraction[:1]} | {who} | {what} | {because} |")
    frame = frame_at(data, seconds)
    rows += [
        "",
        f"## At {minutes(seconds)}",
        "",
        f"**{plain(frame.headline.what)}** {plain(frame.headline.why)}".rstrip(),
    ]
    rows += ["", "| node | state | Pods |", "|---|---|---|"]
    for key, pods in frame.picture.on.items():
        node = frame.picture.nodes.get(key)
        state = ", ".join(filter(None, (node.word, clock_of(node, seconds)))) if node else ""
        named = ", ".join(f"{pod.letter} {short(name)} ({pod.word})" for name, pod in pods.items())
        rows += [f"| {plain(short(key)) or 'none yet'} | {state} | {plain(named)} |"] * bool(node or pods)
    return "\n".join(rows) + "\n"


def prose_of(words: str) -> str:
    """An author's text as one line of Markdown."""
    return printable("".join(map(as_markdown, markdown.render_inline(words))))


def as_markdown(node: markdown.Node) -> str:
    """Keeps the code, emphasis and links of an author's text, and escapes the rest, such as HTML."""
    if isinstance(node, str):
        return MARKUP.sub(r"\\\g<0>", node)
    tag, attributes, *children = node
    if tag == "code":
        return code_span(children[0])
    inner = "".join(map(as_markdown, children))
    if tag == "a":
        return f"[{inner}](<{attributes['href']}>)"
    return f"{EMPHASIS[tag]}{inner}{EMPHASIS[tag]}" if tag in EMPHASIS else " "


def as_text(node: markdown.Node) -> str:
    """An author's text without its formatting."""
    return node if isinstance(node, str) else "".join(map(as_text, node[2:]))


def plain(words: str) -> str:
    """Escapes text for Markdown."""
    return as_markdown(printable(words))


def printable(words: str) -> str:
    """Collapses whitespace and removes control characters, which XML forbids."""
    return "".join(each for each in " ".join(words.split()) if each.isprintable() or each in JOINERS)


def time_of(line: Object) -> float:
    """The time of a line. A recording omits it if it is 0."""
    return float(line.get("seconds", 0))


def minutes(seconds: float) -> str:
    """`1:35`."""
    return clock(seconds).strip().partition(".")[0]
