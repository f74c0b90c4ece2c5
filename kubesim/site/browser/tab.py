"""The Python side of one browser tab: handles the page's requests, drives the cluster and returns the state to store.

web/page/site/worker.js calls `turn` with the page's requests, {"number", "path", "body"}, whenever one arrives or a
timer is due. Read-only requests are answered here; all others become journal inputs (`TabCluster.take`).
"""

import gc
from base64 import b64encode
from collections.abc import Callable
from copy import deepcopy
from functools import partial
from inspect import isawaitable
from pathlib import Path
from tempfile import TemporaryDirectory, mkdtemp
from typing import Any

import msgspec

from kubesim.api.errors import ApiError
from kubesim.api.stored import Object
from kubesim.history.recording import Change
from kubesim.kubectl.shell.bash import describe_error
from kubesim.origin import current_origin
from kubesim.scenario import ScenarioError
from kubesim.serve.build import build_id
from kubesim.serve.checkpoint.state import encode
from kubesim.serve.control.actions import list_actions
from kubesim.serve.control.dashboard_actions import encode_yaml
from kubesim.serve.dashboard.feed import FeedUpdates
from kubesim.serve.dashboard.feed_buffer import FeedPosition
from kubesim.serve.dashboard.live_figures import FigureReader
from kubesim.serve.workspace.instructions import instructions
from kubesim.serve.workspace.problems import problems_in
from kubesim.sim.simulation import ALLOCATIONS_BETWEEN_COLLECTIONS
from kubesim.site.browser.journal import COMMAND, Journal, OpeningError, Segment, Snapshot, Start, StoredState
from kubesim.site.browser.links import files_id
from kubesim.site.browser.tab_cluster import TabCluster, file_for
from kubesim.site.browser.terminal import CommandLine, Post

REPLAYED_REVISIONS_MAX = 10_000  # Two hours of a small cluster, which replay in a few seconds.
WAIT_SECONDS_MAX = 1.0
PASSED_SECONDS_MAX = 2.0  # Per turn: time slows in a hidden tab, and stops while a laptop sleeps.
SHOWN_LETTERS_MAX = 200_000  # Per turn; the rest would scroll out of the terminal.
SHEET_SECONDS = 5
RESTARTED = (
    "The cluster continues from its snapshot. Objects and your home directory are unchanged; "
    "running commands have ended."
)
REPLAYED = "The output above is from a replay, and may differ from what you saw. "
NEW_LINE = "\r\n"
UPDATED = (
    "This step has been updated since you started it. Your cluster continues with the earlier version. "
    'Any grading uses the new version. To get it, press "Reset", which deletes your work in this cluster.'
)


class Tab:
    """Resumes from the result of `kept` in an earlier visit, or starts at `start`. `folder` is a scratch directory."""

    def __init__(self, command_line: CommandLine | None, start: Start, folder: Path, kept: bytes = b"") -> None:
        self._folder = folder
        self._messages: list[Object] = []
        self._journal = Journal(1, start, [Segment(has_kube_proxy=True, has_earlier_defaults=False)])
        self.notice = ""  # The page shows it once the cluster is open.
        self.running = self._resume(kept) if kept else self._boot(None)
        if start.course:
            self.running.segment.files = files_id(self._journal.start.shared)
        self.running.workspace.command_line = command_line
        self._news = FeedUpdates(self.running.cluster, "tab", draws=True)
        self.running.workspace.pod_letters.letters = self._news.pod_letters
        self._place: FeedPosition | None = None  # How far the dashboard has read.
        self._figure: FigureReader | None = None
        self._pace: object = None
        self._sheet: tuple[float, Object] | None = None  # The exercise's last status, and when it expires.
        self.running.cluster.observer.listen(self._changed, needs_heartbeats=False)
        self._looks: dict[str, Callable[..., Any]] = {
            "about": partial(instructions, self.running.described),
            "cluster": self._news.everything,
            "follow": self._follow,
            "do/past": lambda **body: self._news.past(body),
            "scenario.zip": self._scenario,
            "journal": self._download,
            "do/actions": lambda **body: list_actions(self.running.cluster, body),
            "do/events": lambda **body: self.running.ask("POST", "events", body),
            "do/last-attempt": lambda **body: self.running.ask("POST", "last-attempt", body),
            "do/why": lambda **body: self.running.ask("POST", "why", body),
            "do/lesson": self.running.control.player.sheet,
            "do/yaml": lambda **body: encode_yaml(self.running.cluster, body),
            "files": self.running.workspace.shell.paths,
            "read": self.running.workspace.text_of,
            "problems": problems_in,
            "resize": lambda columns: setattr(self.running.workspace, "columns", columns),
        }

    def turn(self, requests: str, passed_seconds: float) -> str:
        """Handles JSON requests. Returns JSON: {"messages": for the page, "wait": seconds until the next turn}."""
        loop = self.running.loop
        wait = loop.turn(min(passed_seconds, PASSED_SECONDS_MAX))
        for request in msgspec.json.decode(requests):
            self._take(request["path"], request["body"], partial(self._reply, request["number"]))
            wait = loop.turn(0)
        self._send_updates()
        out = "".join(each["out"] for each in self._messages if "out" in each)[-SHOWN_LETTERS_MAX:]
        together = [{"out": out}] if out else []
        messages = together + [each for each in self._messages if "out" not in each]
        self._messages.clear()
        return msgspec.json.encode({"messages": messages, "wait": min(wait, WAIT_SECONDS_MAX)}).decode()

    def journal(self) -> Journal:
        """The journal up to now."""
        segment = self.running.segment
        segment.end_ns = self.running.loop.now_ns
        segment.skips = self.running.skips()
        segment.digest = self.running.digest()
        segment.build = build_id()
        segment.origin = current_origin(COMMAND)
        return self._journal

    def kept(self) -> bytes:
        """The state for the browser to store."""
        return encode(StoredState(self.journal(), self.running.first, self.running.snapshot()))

    def close(self) -> None:
        """Stops the cluster."""
        self._news.stop()
        self.running.close()

    # -- startup --------------------------------------------------------------------------------------

    def _boot(self, first: Snapshot | None) -> TabCluster:
        folder = Path(mkdtemp(dir=self._folder))
        return TabCluster(self._journal.start, folder, self._messages.append, self._journal.segments[-1], first)

    def _resume(self, stored: bytes) -> TabCluster:
        try:
            kept = msgspec.msgpack.decode(stored, type=StoredState)
        except msgspec.MsgspecError:
            raise OpeningError(
                'the cluster stored in this browser cannot be read; press "Reset" to start over'
            ) from None
        published = self._journal.start
        if published.course and files_id(published.shared) != files_id(kept.journal.start.shared):
            if updated := self._replay_on(published.shared, kept):
                return updated
            self.notice = UPDATED
        self._journal = kept.journal
        if again := self._replay(kept):
            return again
        return self._restart(kept.last)

    def _restart(self, last: Snapshot) -> TabCluster:
        """Continues from a snapshot. The terminal keeps the output of the replay that has missed it."""
        terminal = last.terminal or "".join(each.get("out", "") for each in self._messages)[-SHOWN_LETTERS_MAX:]
        notice = RESTARTED
        if release := self._journal.segments[-1].origin.other_release():
            notice = f"This work is from {release}. {REPLAYED if terminal else ''}{RESTARTED}"
        terminal = terminal and f"{terminal.removesuffix(NEW_LINE)}{NEW_LINE}"
        self._messages[:] = [{"out": f"{terminal}{notice}{NEW_LINE}"}]
        self._journal.segments.append(Segment(has_earlier_defaults=False))
        return self._boot(msgspec.structs.replace(last, terminal=terminal))

    def _replay_on(self, files: str, kept: StoredState) -> TabCluster | None:
        """Moves the student's work to the edited files of a step, if they lead to the same cluster."""
        if kept.first is not None:  # The snapshot would hide an edit of the initial cluster.
            return None
        self._journal = deepcopy(kept.journal).starting_with(shared=files)
        try:
            return self._replay(kept)
        except OpeningError:
            return None

    def _replay(self, kept: StoredState) -> TabCluster | None:
        """Replays the last segment; None if that would take too long, or does not reach the stored state."""
        self._messages.clear()
        if kept.last.etcd.revision - (kept.first.etcd.revision if kept.first else 0) > REPLAYED_REVISIONS_MAX:
            return None
        if kept.first is not None and kept.first.terminal:
            self._messages.append({"out": kept.first.terminal})
        again = self._boot(kept.first)
        if again.digest() == again.segment.digest and again.workspace.shell.save() == kept.last.shell:
            return again
        again.close()
        return None

    # -- requests -------------------------------------------------------------------------------------

    def _take(self, path: str, body: Object, reply: Post) -> None:
        loop = self.running.loop
        if path in self._looks and "from" not in body:  # `why --from` sends a packet.
            loop.create_task(self._look(path, body, reply), name="look")
            loop.run_to(loop.now_ns)
        elif path != "do/exercise":
            self._sheet = self._sheet if path == "keys" and "\r" not in body["text"] else None
            self.running.take(path, body, reply)
        elif self._sheet is not None and loop.time() < self._sheet[0]:
            # Cached: the page polls every second, and each check is a journal input because it may send a packet.
            reply(self._sheet[1])
        else:
            self.running.take(path, body, partial(self._note_sheet, reply))

    async def _look(self, path: str, body: Object, reply: Post) -> None:
        try:
            found = self._looks[path](**body)
            reply({"answer": msgspec.to_builtins(await found if isawaitable(found) else found)})
        except ApiError as error:
            reply({"error": str(error)})
        except Exception as error:  # Only this request fails; the cluster keeps running.
            reply({"error": describe_error(error)})

    def _reply(self, number: int, message: Object) -> None:
        self._messages.append({"number": number, **message})

    def _note_sheet(self, reply: Post, message: Object) -> None:
        self._sheet = self.running.loop.time() + SHEET_SECONDS, message
        reply(message)

    def _download(self) -> str:
        journal = self.journal()
        if journal.start.course:  # The teacher has the files, and they include the solution.
            journal = journal.starting_with(shared="")
        return msgspec.json.encode(journal).decode()

    async def _scenario(self) -> str:
        from kubesim.serve.control.saved_scenario import zipped

        saved = await self.running.ask("POST", "scenario", {})
        return b64encode(zipped(saved["files"], saved["name"])).decode()

    # -- updates --------------------------------------------------------------------------------------

    async def _follow(self, place: str, figure: str = "", subject: str = "") -> None:
        reader = await self._news.read_figure(figure, subject)
        if self._figure is not None:
            self._figure.close()
        self._figure = reader
        self._place = FeedPosition.of(place)

    def _send_updates(self) -> None:
        if self._place is None or self._figure is None:
            return
        found = self._news.feed().after(self._place)
        clock = self._news.clock()
        pace = {**clock, "seconds": int(clock["seconds"])}  # The page's own clock runs ahead of a slow cluster's.
        if found is None:
            self._place = None
            self._messages.append({"news": None})
        elif (frames := self._figure.read()) or (found[0], pace) != (self._place, self._pace):
            self._place = found[0]
            self._pace = pace
            self._messages.append({"news": {**found[1], "clock": clock, "figure": frames, "place": str(found[0])}})

    def _changed(self, change: Change) -> None:
        if change.kind != "Lease":
            self._sheet = None


def open_tab(command_line: CommandLine, start: str, kept: Any) -> Tab | str:
    """Opens the tab for a link (a `Start` as JSON) and the stored bytes.

    Returns it to the worker, or an error message.
    """
    enable_garbage_collection()
    try:
        return Tab(command_line, msgspec.json.decode(start, type=Start), Path(mkdtemp()), kept.to_bytes())
    except OpeningError as error:
        return str(error)


def record_link(start: str, progress: Callable[[float], object]) -> tuple[str, str]:
    """Records an experiment's run for a link (a `Start` as JSON). Returns the player's data, and an error or ""."""
    from kubesim.site.browser.experiment_runs import record_run  # A cluster starts without it.

    enable_garbage_collection()
    wanted = msgspec.json.decode(start, type=Start)
    with TemporaryDirectory() as folder:
        try:
            file = file_for(wanted, Path(folder))
            assert file is not None, "the page has found the link's experiment"
            return record_run(file, wanted.settings, progress).decode(), ""
        except (OpeningError, ScenarioError) as error:
            return "", str(error).replace(f"{folder}/shared/", "")


def enable_garbage_collection() -> None:
    """The worker disables it while it imports kubesim."""
    gc.freeze()  # As in `sim.run`: a cluster keeps its history, so there is little garbage.
    gc.set_threshold(ALLOCATIONS_BETWEEN_COLLECTIONS, 50, 100)
    gc.enable()
