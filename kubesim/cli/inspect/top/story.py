"""The narrator's lines and every change of a cluster, as received from the service; gives the state at any line."""

import math
from datetime import timedelta
from typing import Any

from kubesim.api.meta import merged
from kubesim.api.stored import Object
from kubesim.phrases import pluralize
from kubesim.presentation.picture.beats import headline_of, is_news
from kubesim.presentation.picture.entries import Headline
from kubesim.presentation.picture.overview import Picture
from kubesim.sim.clock import UNIX_EPOCH

CHANGES_MAX = 4000  # Beyond this, the full state is requested again, which has a shorter history.

Line = dict[str, Any]


class Story:
    """The narration and the changes, assembled from the responses of `dashboard/news`."""

    def __init__(self, everything: Object) -> None:
        self.ingest(everything)

    def ingest(self, answer: Object) -> bool:
        """Adds a response: the full state, or an update. Returns True if an update has new lines."""
        self.clock: Object = answer["clock"]
        self.place: str = answer["place"]
        if "unixSeconds" in answer:
            self._begin(answer)
            return False
        self._add(answer["lines"], answer["changes"], answer.get("details", []))
        if len(self._changes) > CHANGES_MAX:
            self.place = ""
        return bool(answer["lines"])

    def at(self, number: int) -> Picture:
        """The cluster as it was after a line."""
        seconds = self.lines[number]["seconds"] + 1e-6
        faults = (line for line in self.lines[number + 1 :] if line["style"] == "fault" and line["seconds"] <= seconds)
        end = next((line["turn"] for line in faults), math.inf)  # Of this line's part of the instant.
        outages = [row for row in self._outages if row["t"] <= seconds and row["turn"] < end]
        return Picture(self._shown, self._until(number) + outages + self.lines[: number + 1])

    def object(self, key: str, number: int | None, back: int = 0) -> Object | None:
        """An object after a line or now, or `back` changes earlier. None if it did not exist then."""
        own = [each for each in (self._changes if number is None else self._until(number)) if key_of(each) == key]
        found = self._first.get(key)
        for change in own[: len(own) - back]:
            found = None if change["verb"] == "DELETED" else merged(found, change["patch"])
        return found

    def heading(self, picture: Picture, seconds: float, *, is_past: bool) -> str:
        """The heading: the cluster's name, time and speed, and the number of Ready Pods."""
        clock = self.clock
        ready = picture.whole.ready
        wanted = picture.whole.wanted
        pace = "paused" if clock["isPaused"] else f"speed {clock['speed']:g}"
        parts = [self.title, self.time_of(seconds), "history (End: back to live)" if is_past else pace]
        return "   ".join([*parts, *[f"{ready} of {pluralize(wanted, 'Pod')} Ready"] * bool(wanted)])

    def news_at(self, beat: int) -> Headline:
        """The headline for a line, with the number of similar lines that follow it."""
        news = headline_of(self.lines[beat])
        more = sum(line.get("isLike", False) for line in self.lines[beat : self.end_of(beat) + 1])
        return Headline(f"{news.what.rstrip('.')}, and {more} more", news.why) if more else news

    def beats(self) -> list[int]:
        """The numbers of the lines that become headlines. Consecutive similar lines count once."""
        return [number for number, line in enumerate(self.lines) if is_news(line)]

    def end_of(self, beat: int) -> int:
        """The last line before the next beat."""
        return next((each for each in self.beats() if each > beat), len(self.lines)) - 1

    def moment_of(self, number: int) -> str:
        """The time of a line, or of its last change if that is later, for a `why` request about that moment."""
        times = [self.lines[number]["seconds"], *(each["t"] for each in self._until(number))]
        seconds = min(max(times) + 1e-6, self.clock["seconds"])
        return (UNIX_EPOCH + timedelta(seconds=self._began + seconds)).isoformat()

    def time_of(self, seconds: float) -> str:
        """The cluster's time of day."""
        return f"{UNIX_EPOCH + timedelta(seconds=self._began + seconds):%H:%M:%S}"

    def _until(self, number: int) -> list[Object]:
        line = self.lines[number]
        last = max(line["revisions"], default=0)
        return [each for each in self._changes if (each["rev"] <= last if last else each["t"] <= line["seconds"])]

    def _begin(self, answer: Object) -> None:
        self.title: str = answer["title"]
        self._began: float = answer["unixSeconds"]
        self._first: dict[str, Object] = {
            key_of(each): each["patch"] for each in answer["changes"] if each.get("initial")
        }
        self._shown: dict[str, Object] = answer.get("shown", {})
        self.now = Picture(self._shown)
        self._changes: list[Object] = []
        self._outages: list[Object] = []
        heading = whole({"seconds": answer["began"], "style": "say"})
        earlier = [whole(line) | {"seconds": answer["began"], "style": "before"} for line in answer["earlier"]]
        self.lines: list[Line] = [heading | {"text": "Before the last restart"}, *earlier] if earlier else []
        self.lines.append(heading | {"text": "Start of the recorded history."})
        changes = [each for each in answer["changes"] if not each.get("initial")]
        self._add(answer["lines"], changes, answer.get("details", []))

    def _add(self, lines: list[Object], changes: list[Object], details: list[Object]) -> None:
        outages = [row for row in details if "shows" in row]
        self._outages += outages
        self.lines += map(whole, lines)
        self._changes += changes
        if lines or changes or outages:
            self.now = Picture(self.now.shown, lines + changes + outages)


def whole(line: Object) -> Line:
    """Fills in the empty fields that were omitted from a line."""
    return {"seconds": 0.0, "actor": "", "because": "", "objects": [], "revisions": [], "due": 0.0, **line}


def key_of(change: Object) -> str:
    """The key of a change's object, such as `Pod default/web-1` or `Node node-1`."""
    namespace = f"{change['namespace']}/" if change.get("namespace") else ""
    return f"{change['kind']} {namespace}{change['name']}"
