"""A real browser for tests."""

import json
import os
import subprocess
import time
from base64 import b64decode
from collections.abc import Iterator
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from pathlib import Path
from typing import Any, Self
from urllib.parse import urlsplit

import pytest

TABS_MAX = 60
SHIFT = 8  # In the DevTools protocol.
WAIT_SECONDS_MAX = 60  # Only a failure takes so long.
# Parts of Chromium's own window that it renders as web pages, even when it is headless.
UNUSED_FEATURES = ("InitialWebUI", "PreloadTopChromeWebUI", "WebUIOmniboxAimPopup", "WebUIOmniboxPopup")


class Browser:
    """A chromium without a window, which takes commands of the DevTools protocol through a pipe."""

    def __init__(self, profile: Path) -> None:
        (commands, self._commands), (self._answers, answers) = os.pipe(), os.pipe()
        options = (
            "--headless",
            "--no-sandbox",
            "--disable-gpu",
            "--no-first-run",
            "--disable-background-networking",
            "--disable-component-update",
            "--disable-quic",
            "--window-size=1280,900",
            "--no-startup-window",
            f"--disable-features={','.join(UNUSED_FEATURES)}",
        )
        # It wants them as files 3 and 4.
        command = ("bash", "-c", f'exec "$@" 3<&{commands} 4>&{answers}', "bash", "chromium", *options)
        self._process = subprocess.Popen(
            (*command, "--disable-sync", f"--user-data-dir={profile}", "--remote-debugging-pipe"),
            pass_fds=(commands, answers), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
        )  # fmt: skip
        self.pid = self._process.pid
        os.close(commands)
        os.close(answers)
        self._count, self._session, self._rest = 0, "", b""
        self.complaints: list[str] = []  # What pages say to the console, and scripts that fail.
        self._context: dict[str, str] = {}  # Empty for the profile's own tab.
        self._open_tab()

    @contextmanager
    def private_window(self) -> Iterator[Self]:
        """Uses a new window with empty storage, cookies and cache. That is much quicker than another Chromium."""
        own, self._session = self._session, ""
        self._context = self._call("Target.createBrowserContext")
        self._open_tab()
        try:
            yield self
        finally:
            self._session = ""
            self._call("Target.disposeBrowserContext", **self._context)
            self._session, self._context = own, {}

    @contextmanager
    def second_tab(self) -> Iterator[None]:
        """Uses another tab of the same window. The tab that is in use at the end is closed."""
        self._other_session = self._session
        self._session = ""  # A session that another one has attached ends with that one.
        complaints = self.complaints
        self._open_tab()
        self.complaints = complaints
        try:
            yield
        finally:
            target = self._call("Target.getTargetInfo")["targetInfo"]["targetId"]
            self.switch_tab()
            self._call("Target.closeTarget", targetId=target)

    def switch_tab(self) -> None:
        """Inside `second_tab`, changes to the other one."""
        self._session, self._other_session = self._other_session, self._session
        self._call("Page.bringToFront")

    def _open_tab(self) -> None:
        target = self._call("Target.createTarget", url="about:blank", **self._context)["targetId"]
        self._session = self._call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        self.complaints = []
        for domain in ("Runtime", "Log", "Page"):
            self._call(f"{domain}.enable")

    def double_click(self, selector: str) -> None:
        """Clicks twice at the middle of an element, whatever is there after the first click."""
        box = self.run(f"document.querySelector({json.dumps(selector)}).getBoundingClientRect().toJSON()")
        point = {"x": box["x"] + box["width"] / 2, "y": box["y"] + box["height"] / 2}
        for count in (1, 2):
            for kind in ("mousePressed", "mouseReleased"):
                self._call("Input.dispatchMouseEvent", type=kind, **point, button="left", clickCount=count)

    def open(self, address: str) -> None:
        self._call("Page.navigate", url=address)
        self.wait_for_page()

    def log_in(self, address: str) -> None:
        """Exchanges the token in a dashboard's URL for its cookie, without opening the page."""
        parts = urlsplit(address)
        with closing(HTTPConnection(parts.netloc)) as connection:
            connection.request("GET", f"/?{parts.query}")
            name, value = connection.getresponse().headers["Set-Cookie"].partition(";")[0].split("=", 1)
        self._call("Network.setCookie", name=name, value=value, url=address)

    def before_every_page(self, script: str) -> None:
        """Runs a script in each later page before the page's own scripts."""
        self._call("Page.addScriptToEvaluateOnNewDocument", source=script)

    def wait_for_page(self) -> None:
        """Until a page has loaded, also one that loads itself again."""
        while self._read().get("method") != "Page.loadEventFired":
            pass

    def run(self, script: str) -> Any:
        """The value of an expression in the page."""
        answer = self._call("Runtime.evaluate", expression=script, awaitPromise=True, returnByValue=True)
        assert "exceptionDetails" not in answer, answer
        return answer["result"].get("value")

    def until(self, script: str) -> None:
        """Waits until an expression is true in the page."""
        wait = f"new Promise((end) => {{ const look = () => ({script}) ? end(true) : setTimeout(look, 50); look(); }})"
        timeout = f"new Promise((end) => setTimeout(end, {WAIT_SECONDS_MAX * 1000}))"
        assert self.run(f"Promise.race([{wait}, {timeout}])"), (
            f"{script} does not come true; the page says: {self.text()} {self.complaints}"
        )

    def text(self) -> str:
        """What a reader sees."""
        seen: str = self.run("document.body.innerText")
        return " ".join(seen.split())

    def resize(self, width: int, height: int) -> None:
        size = {"width": width, "height": height}
        self._call("Emulation.setDeviceMetricsOverride", **size, deviceScaleFactor=1, mobile=False)

    def prefer_reduced_motion(self) -> None:
        self._call("Emulation.setEmulatedMedia", features=[{"name": "prefers-reduced-motion", "value": "reduce"}])

    def press(self, key: str, *, shift: bool = False) -> None:
        """A key, as somebody without a mouse uses it."""
        arrows = {"ArrowLeft": 37, "ArrowRight": 39, "ArrowDown": 40}
        code = {"Tab": 9, "Enter": 13, "Escape": 27, " ": 32, "End": 35, "Home": 36, **arrows}[key]
        text = {"Enter": "\r", " ": " "}.get(key, "")
        parameters = {"key": key, "code": "Space" if key == " " else key, "windowsVirtualKeyCode": code}
        self._call("Input.dispatchKeyEvent", type="keyDown", text=text, modifiers=SHIFT if shift else 0, **parameters)
        self._call("Input.dispatchKeyEvent", type="keyUp", **parameters)

    def drag(self, start: tuple[float, float], end: tuple[float, float]) -> None:
        """Presses the mouse button at one point of the window, and releases it at the same or another point."""
        self._call("Input.dispatchMouseEvent", type="mouseMoved", x=start[0], y=start[1])
        for kind, (x, y) in (("mousePressed", start), ("mouseMoved", end), ("mouseReleased", end)):
            self._call("Input.dispatchMouseEvent", type=kind, x=x, y=y, button="left", clickCount=1)

    def type(self, text: str) -> None:
        """Text for what has the focus, as if it were pasted."""
        self._call("Input.insertText", text=text)

    def strike(self, keys: str) -> None:
        """Presses one key per character; CR is Enter and ESC is Escape."""
        for key in keys:
            if key in "\r\x1b":
                self.press("Enter" if key == "\r" else "Escape")
            else:
                self._call("Input.dispatchKeyEvent", type="keyDown", key=key, text=key)
                self._call("Input.dispatchKeyEvent", type="keyUp", key=key)

    def out_of_view(self, selector: str) -> list[str]:
        """The texts of the matching elements whose bottom edge is scrolled away or covered. Fails if none matches."""
        found = f"[...document.querySelectorAll({json.dumps(selector)})]"
        assert self.run(f"{found}.length"), selector
        hidden: list[str] = self.run(
            f"{found}.filter((each) => {{ const box = each.getBoundingClientRect();"
            " return !each.contains(document.elementFromPoint(box.x + box.width / 2, box.bottom - 2)); })"
            ".map((each) => each.textContent)"
        )
        return hidden

    def push(self, name: str) -> None:
        """Waits for the button whose text begins so, and presses it."""
        shown = "[...document.querySelectorAll('button:enabled')].filter((each) => each.checkVisibility())"
        found = f"{shown}.find((each) => each.textContent.startsWith({json.dumps(name)}))"
        self.until(f"((button) => (button?.click(), button))({found})")

    def reads(self, selector: str, text: str) -> None:
        """Waits until an element has a text."""
        self.until(f"document.querySelector({json.dumps(selector)})?.textContent.includes({json.dumps(text)})")

    def tab_to(self, name: str) -> None:
        """Presses Tab until what is called so has the focus."""
        named = "(document.activeElement.getAttribute('aria-label') ?? document.activeElement.textContent)"
        for _ in range(TABS_MAX):
            if self.run(named).startswith(name):
                return
            self.press("Tab")
        pytest.fail(f"Tab does not lead to {name}")

    def save_to(self, folder: Path) -> None:
        """Where downloads go."""
        self._call("Browser.setDownloadBehavior", behavior="allow", downloadPath=str(folder), **self._context)

    def controls(self) -> list[tuple[str, str]]:
        """Role and name of everything that can have the focus, as a screen reader is told."""
        nodes = self._call("Accessibility.getFullAXTree")["nodes"]
        shown = [node for node in nodes if not node["ignored"]]
        focusable = [node for node in shown if any(one["name"] == "focusable" for one in node.get("properties", ()))]
        return [(node["role"]["value"], node.get("name", {}).get("value", "")) for node in focusable]

    def pale_texts(self) -> list[str]:
        """Texts whose contrast is below 4.5 : 1."""
        found: list[str] = self.run((Path(__file__).parent / "pale_texts.js").read_text("utf-8"))
        return found

    def megabytes(self) -> float:
        """The size of the page's live objects.

        The page keeps drawing, so one reading can include temporary objects. This is the lowest of three.
        """
        readings: list[float] = []
        for _ in range(3):
            time.sleep(0.3)
            self._call("HeapProfiler.collectGarbage")
            readings.append(self._call("Runtime.getHeapUsage")["usedSize"] / 2**20)
        return min(readings)

    def picture(self) -> bytes:
        """What can be seen, as PNG."""
        return b64decode(self._call("Page.captureScreenshot")["data"])

    def close(self) -> None:
        self._process.kill()
        self._process.wait()
        os.close(self._commands)
        os.close(self._answers)

    def _call(self, method: str, **parameters: Any) -> dict[str, Any]:
        self._count += 1
        session = {"sessionId": self._session} if self._session else {}
        message = {"id": self._count, "method": method, "params": parameters, **session}
        os.write(self._commands, json.dumps(message).encode() + b"\0")
        while (answer := self._read()).get("id") != self._count:
            pass
        assert "error" not in answer, answer
        result: dict[str, Any] = answer["result"]
        return result

    def _read(self) -> dict[str, Any]:
        while b"\0" not in self._rest:
            self._rest += os.read(self._answers, 1 << 20) or pytest.fail("the browser has ended")
        message, _, self._rest = self._rest.partition(b"\0")
        answer: dict[str, Any] = json.loads(message)
        if answer.get("method") in ("Runtime.exceptionThrown", "Runtime.consoleAPICalled", "Log.entryAdded"):
            self.complaints.append(json.dumps(answer["params"]))
        return answer
