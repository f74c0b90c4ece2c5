"""A fake of the page and its worker, for testing the browser version without a browser."""

import json
from itertools import count
from pathlib import Path
from typing import Any

from kubesim.cli.in_tab import attempt
from kubesim.site.browser.journal import Start
from kubesim.site.browser.tab import Tab

EXPERIMENT = Path(__file__).parent / "small-experiment"


class Page:
    def __init__(self, folder: Path, start: Start, kept: bytes = b"") -> None:
        self.tab = Tab(attempt, start, folder, kept)
        self.heard: list[dict[str, Any]] = []
        self._numbers = count(1)
        self.turn()

    @property
    def screen(self) -> str:
        return "".join(self.all("out")).replace("\r\n", "\n")

    def all(self, name: str) -> list[Any]:
        return [message[name] for message in self.heard if name in message]

    def turn(self, *requests: object, seconds: float = 0) -> None:
        self.heard += json.loads(self.tab.turn(json.dumps(requests), seconds))["messages"]

    def wait(self, seconds: float) -> None:
        """Until so much of the cluster's time has passed, in as many turns as this machine needs."""
        loop = self.tab.running.loop
        until = loop.time() + seconds
        while loop.time() < until:
            self.turn(seconds=0.37)

    def ask(self, where: str, /, **body: object) -> Any:
        """The answer, or the sentence of a refusal."""
        number = next(self._numbers)
        self.turn({"number": number, "path": where, "body": body})
        while not (found := [message for message in self.heard if message.get("number") == number]):
            self.turn(seconds=0.37)
        return found[0].get("error") or found[0]["answer"]

    def edit_file(self, path: str, old: str, new: str) -> None:
        """Replaces a text in a file, as the editor does."""
        self.ask("write", path=path, text=self.ask("read", path=path).replace(old, new))

    def type(self, line: str) -> str:
        """What a command prints until the next prompt."""
        before = len(self.screen)
        self.ask("keys", text=f"{line}\r")
        while not self.screen.endswith(("$ ", "# ")):
            self.turn(seconds=0.37)
        return "\n".join(self.screen[before:].split("\n")[1:-1])
