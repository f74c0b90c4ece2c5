"""The screen and key bindings of `kubesim top`. The neighbouring modules compute its content."""

from collections.abc import Callable
from typing import Any, ClassVar

from textual.app import App, ComposeResult
from textual.binding import Binding, BindingType
from textual.containers import Horizontal, VerticalScroll
from textual.message import Message

from kubesim.cli.inspect.top.pages import manifest_page, story_page, why_page
from kubesim.cli.inspect.top.rows import PROCESSES, ObjectList, Text, rows
from kubesim.cli.inspect.top.signs import DARK, LIGHT, joined, plain
from kubesim.cli.inspect.top.story import Story
from kubesim.presentation.picture.entries import Headline, short
from kubesim.serve.errors import ServiceError
from kubesim.sim.clock import wall_seconds

ASK_SECONDS = 0.5
QUIET_SECONDS = 4.0  # How long a new line stays in the headline.
FORGOTTEN_SECONDS = 25.0  # After this long without a request, the service drops the feed.
NEWS = "dashboard/news"
KEYS = (
    "Space pause   → step   ← back   s speed   Enter why   m manifest   p power   Esc close   Tab scroll   "
    "t theme   q quit"
)
SPEEDS = (1, 10, 60, 600)
FAST = 5  # Above this speed, the seconds of a countdown are unreadable.

Answer = dict[str, Any]
Service = Callable[[str, dict[str, object]], Answer]


class Answered(Message):
    """A response of the service, posted by the thread that waited for it. `then` handles it."""

    def __init__(self, then: Callable[[Answer], None], answer: Answer) -> None:
        super().__init__()
        self.then = then
        self.answer = answer


class Refused(Message):
    """The service rejected a request, or is no longer running."""

    def __init__(self, path: str, words: str) -> None:
        super().__init__()
        self.path = path
        self.words = words


class Top(App[None]):
    """The screen of one cluster. `everything` is its initial state, and `service` returns the updates."""

    CSS_PATH = "top.tcss"
    ENABLE_COMMAND_PALETTE = False
    HORIZONTAL_BREAKPOINTS = [(0, "-narrow"), (76, "-wide")]  # noqa: RUF012 (that is how Textual wants it)
    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("space", "pause", priority=True),
        Binding("right", "step(1)", priority=True),
        Binding("left", "step(-1)", priority=True),
        Binding("home", "begin", priority=True),
        Binding("end", "now", priority=True),
        Binding("s", "speed"),
        Binding("enter", "choose", priority=True),
        Binding("m", "manifest"),
        Binding("p", "power"),
        Binding("escape", "close"),
        Binding("t", "theme"),
        Binding("q,ctrl+c", "quit", priority=True),
    ]

    def __init__(self, service: Service, everything: Answer, ask_seconds: float = ASK_SECONDS) -> None:
        super().__init__()
        for theme in (DARK, LIGHT):
            self.register_theme(theme)
        self.theme = DARK.name
        self._service = service
        self._story = Story(everything)
        self._ask_seconds = ask_seconds
        self._heard = wall_seconds()
        self._told = self._heard - QUIET_SECONDS
        self._is_asking = False
        self._past: int | None = None  # The selected line in the history; None for the live view.
        self._chosen = ""
        self._why: Answer | None = None
        self._explained = ""  # The `_revision` that `_why` explains.
        self._has_manifest = False
        self._shown = ""

    def compose(self) -> ComposeResult:
        """Lays out the headline at the top, the object list, and the narration next to it."""
        yield Text(id="clock")
        yield Text(id="news")
        yield Text(id="remark")
        with Horizontal(id="both"):
            yield ObjectList(id="list")
            with VerticalScroll(id="side"):
                yield Text(id="page")
        yield Text(plain(KEYS), id="keys")

    def on_mount(self) -> None:
        """Starts polling for updates."""
        self.set_interval(self._ask_seconds, self.ingest)
        self.call_after_refresh(self.draw)

    def on_resize(self) -> None:
        """Redraws the screen to rewrap the lines."""
        self.call_after_refresh(self.draw)

    # -- the service ----------------------------------------------------------------------------------

    def ingest(self) -> None:
        """Requests updates from the service."""
        if self._is_asking:
            return
        self._is_asking = True
        is_forgotten = wall_seconds() - self._heard > FORGOTTEN_SECONDS
        self._ask(NEWS, {"after": "" if is_forgotten else self._story.place}, self._take)

    def _ask(self, path: str, body: dict[str, object], then: Callable[[Answer], None]) -> None:
        def wait() -> None:
            try:
                answer = self._service(path, body)
            except ServiceError as error:
                self.post_message(Refused(path, str(error)))
            else:
                self.post_message(Answered(then, answer))

        self.run_worker(wait, thread=True)

    def _act(self, path: str, body: dict[str, object] | None = None) -> None:
        def then(answer: Answer) -> None:
            self._say(str(answer.get("written", "")))  # The write of a step.
            self.ingest()

        self._ask(path, body or {}, then)

    def on_answered(self, message: Answered) -> None:
        """Passes the response to its handler."""
        if self.is_running:  # Textual removes the widgets before it handles the last messages.
            message.then(message.answer)

    def on_refused(self, message: Refused) -> None:
        """Shows the error. After a failed poll, the next one requests the full state."""
        if not self.is_running:
            return
        if message.path == NEWS:
            self._is_asking = False
            self._story.place = ""
        self._say(message.words)

    def _take(self, answer: Answer) -> None:
        self._is_asking = False
        self._heard = wall_seconds()
        if not self._story.place:
            self._say("")
        if "unixSeconds" in answer:
            self._past = None
        if self._story.ingest(answer):
            self._told = self._heard
        if self._chosen and self._past is None and self._revision() != self._explained:
            self._explain()
        self.draw()

    # -- keys -----------------------------------------------------------------------------------------

    def action_pause(self) -> None:
        """Pauses or resumes the cluster's clock."""
        self._act("resume" if self._story.clock["isPaused"] else "pause")

    def action_speed(self) -> None:
        """Switches to the next speed."""
        now = self._story.clock["speed"]
        self._act("speed", {"speed": next((speed for speed in SPEEDS if speed > now), SPEEDS[0])})

    def action_step(self, direction: int) -> None:
        """Moves to the previous or next line of the narration. At its end, steps the cluster by one write."""
        beats = self._story.beats()
        place = beats.index(self._past) if self._past is not None else len(beats) - 1
        if self._past is None and direction > 0:
            if self._story.clock["isPaused"]:
                self._act("step", {"event": True})
            else:
                self._say("The cluster is running. Press Space to pause it, then → to step to the next write.")
        elif 0 <= place + direction < len(beats):
            self._go(beats[place + direction])

    def action_begin(self) -> None:
        """Jumps to the first line of the history."""
        if beats := self._story.beats():
            self._go(beats[0])

    def action_now(self) -> None:
        """Returns to the live view."""
        self._go(None)

    def _go(self, line: int | None) -> None:
        self._past = None if line == max(self._story.beats(), default=None) else line
        self._explain()
        self.draw()

    def action_choose(self) -> None:
        """Explains the state of the selected object."""
        self._chosen = self.query_one(ObjectList).key
        self._has_manifest = False
        self._explain()
        self.draw()

    def on_option_list_option_selected(self) -> None:
        """Explains the object that was clicked."""
        self.action_choose()

    def action_manifest(self) -> None:
        """Toggles between the object's manifest and its explanation."""
        is_shown = self._chosen == self.query_one(ObjectList).key and self._has_manifest
        self.action_choose()
        self._has_manifest = not is_shown
        self.draw()

    def action_close(self) -> None:
        """Returns to the narration."""
        self._chosen = ""
        self.draw()

    def action_power(self) -> None:
        """Stops or starts a node or a control plane component."""
        key = self.query_one(ObjectList).key
        off = self._story.now.whole.off
        if key.startswith("Node "):
            self._act(f"nodes/{short(key)}/{'start' if key in off else 'stop'}")
        elif key in PROCESSES and "control-plane" in off:
            self._act("fault", {"restart": "control-plane"})
        elif key in PROCESSES:
            self._act("fault", {"restart" if key in off else "crash": key})
        else:
            self._say("Select a node or a control plane component with ↑ and ↓ to stop or start it.")

    def action_theme(self) -> None:
        """Toggles between the light and the dark theme."""
        self.theme = DARK.name if self.theme == LIGHT.name else LIGHT.name

    # -- the object that is shown ---------------------------------------------------------------------

    def _revision(self) -> str:
        """Changes with the object and with the narration, because an explanation also depends on other objects."""
        obj = self._story.object(self._chosen, None)
        return f"{obj['metadata']['resourceVersion']} {len(self._story.lines)}" if obj is not None else ""

    def _is_absent_in_history(self) -> bool:
        return self._past is not None and self._story.object(self._chosen, self._story.end_of(self._past)) is None

    def _explain(self) -> None:
        kind, _, path = self._chosen.partition(" ")
        if not path:
            return
        key = self._chosen
        self._explained = self._revision()
        self._why = None
        if self._is_absent_in_history():
            return

        def take(answer: Answer) -> None:
            if key == self._chosen:
                self._why = answer
                self.draw()

        namespace, _, name = path.rpartition("/")
        at = "" if self._past is None else self._story.moment_of(self._story.end_of(self._past))
        self._ask("why", {"object": f"{kind.lower()}/{name}", "namespace": namespace, "at": at}, take)

    # -- the screen -----------------------------------------------------------------------------------

    def _say(self, words: str) -> None:
        remark = self.query_one("#remark", Text)
        remark.set_class(bool(words), "is-on")
        remark.show(plain(words))

    def draw(self) -> None:
        """Draws the current state, or the selected moment in the history."""
        if not self.is_running:
            return
        story = self._story
        past = self._past
        until = len(story.lines) - 1 if past is None else story.end_of(past)
        picture = story.now if past is None else story.at(until)
        seconds = story.clock["seconds"] if past is None else story.lines[past]["seconds"]
        news = self._news(seconds)
        self.query_one("#clock", Text).show(plain(story.heading(picture, seconds, is_past=past is not None)))
        self.query_one("#news", Text).show(joined(plain(f"{news.what}\n", "bold"), plain(news.why, "$quiet")))
        self.query_one(ObjectList).show(list(rows(picture, seconds, self._chosen)))
        self._page(until)

    def _news(self, seconds: float) -> Headline:
        beats = self._story.beats()
        if self._past is not None:
            return self._story.news_at(self._past)
        if beats and wall_seconds() - self._told < QUIET_SECONDS:
            return self._story.news_at(beats[-1])
        clock = self._story.clock
        is_fast = not clock["isPaused"] and clock["speed"] > FAST
        return self._story.now.whole.headline.at(None if is_fast else seconds, self._story.lines[-1])

    def _page(self, until: int) -> None:
        story = self._story
        side = self.query_one("#side", VerticalScroll)
        page = self.query_one("#page", Text)
        width = side.scrollable_content_region.width
        if not self._chosen:
            page.show(story_page(story, until, width))
        elif self._chosen in PROCESSES:
            page.show(plain(f"{self._chosen}: press p to crash or restart it."))
        elif self._has_manifest or self._is_absent_in_history():
            now, before = (story.object(self._chosen, None if self._past is None else until, back) for back in (0, 1))
            page.show(manifest_page(self._chosen, now, before))
        elif self._why is not None:
            page.show(why_page(self._chosen, self._why, width))
        shown = f"{self._chosen} {self._has_manifest}"
        if shown != self._shown:
            self._shown = shown
            side.anchor(not self._chosen)  # The narration follows its last line until the user scrolls up.
            if self._chosen:
                side.scroll_home(animate=False)
