"""A site on a test server, and a simulated student who uses it in Chromium or Firefox."""

import json
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from http.server import SimpleHTTPRequestHandler
from pathlib import Path
from threading import Thread
from typing import Any

from kubesim.site.builder.files import server_of
from tests.e2e.support.browser import Browser

PATIENCE_SECONDS = 240  # Only a failure takes so long.
FRAME = "document.querySelector('iframe').contentDocument"
SCREEN = "[...document.querySelectorAll('.xterm-rows > div')].map((row) => row.textContent).join('\\n').trim()"
READY = "document.documentElement.classList.contains('is-ready')"
MOMENT = f"Number({FRAME}.documentElement.dataset.seconds)"
EDITOR = "document.querySelector('.CodeMirror').CodeMirror"
# No names are resolved, and none of Firefox's own services is started.
FIREFOX = {"marionette.port": 0, "network.dns.disabled": True, "network.proxy.type": 0, "network.trr.mode": 5}
FIREFOX_OFF = (
    "app.normandy.enabled", "app.update.auto", "browser.newtabpage.enabled", "browser.region.update.enabled",
    "browser.safebrowsing.malware.enabled", "browser.safebrowsing.phishing.enabled", "browser.search.update",
    "datareporting.healthreport.uploadEnabled", "datareporting.policy.dataSubmissionEnabled",
    "dom.push.connection.enabled", "extensions.getAddons.cache.enabled", "extensions.update.enabled",
    "media.gmp-manager.updateEnabled", "network.captive-portal-service.enabled", "network.connectivity-service.enabled",
)  # fmt: skip


@contextmanager
def serving(folder: Path, base: Any = SimpleHTTPRequestHandler) -> Iterator[tuple[str, list[int]]]:
    """The address, and the length of every body that is sent. By default it is `python -m http.server`."""
    sent: list[int] = []

    class Counting(base):
        def send_header(self, keyword: str, value: str) -> None:
            sent.extend([int(value)] if keyword == "Content-Length" else [])
            super().send_header(keyword, value)

        def log_message(self, *_: object) -> None:
            pass

    with server_of(folder, 0, Counting) as server:
        Thread(target=server.serve_forever, kwargs={"poll_interval": 0.05}, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}/", sent
        finally:
            server.shutdown()


def patiently(look: Callable[[], Any]) -> Any:
    """The first result that is true; None if there is none in time."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    while time.monotonic() < deadline:
        with suppress(AssertionError, OSError):  # The page is being replaced, or a part of it is not there yet.
            if found := look():
                return found
        time.sleep(0.1)
    return None


class Firefox:
    """What a student needs of `Browser`, over Marionette."""

    def __init__(self, profile: Path) -> None:
        self.complaints: list[str] = []
        profile.mkdir()
        preferences = (FIREFOX | dict.fromkeys(FIREFOX_OFF, False)).items()
        (profile / "user.js").write_text("".join(f"user_pref({json.dumps(each)[1:-1]});\n" for each in preferences))
        command = ("firefox-esr", "--headless", "--marionette", "--no-remote", "--profile", str(profile), "about:blank")
        self._process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.pid = self._process.pid
        port = int(patiently((profile / "MarionetteActivePort").read_text))
        with socket.create_connection(("127.0.0.1", port)) as connection:
            self._wire = connection.makefile("rwb")
        self._read()
        self._call("NewSession")

    def open(self, address: str) -> None:
        self._call("Navigate", url=address)

    def run(self, script: str) -> Any:
        return self._call("ExecuteScript", script=f"return ({script})", args=[])["value"]

    def type(self, text: str) -> None:
        keys = [{"type": move, "value": key} for key in text for move in ("keyDown", "keyUp")]
        self._call("PerformActions", actions=[{"type": "key", "id": "keyboard", "actions": keys}])

    def press(self, key: str) -> None:
        self.type({"Enter": "\ue006"}[key])

    def close(self) -> None:
        self._wire.close()
        self._process.kill()
        self._process.wait()

    def _call(self, command: str, **parameters: object) -> Any:
        message = json.dumps([0, 1, f"WebDriver:{command}", parameters]).encode()
        self._wire.write(b"%d:%s" % (len(message), message))
        self._wire.flush()
        _, _, error, result = self._read()
        assert error is None, error
        return result

    def _read(self) -> Any:
        digits = b""
        while (byte := self._wire.read(1)).isdigit():
            digits += byte
        return json.loads(self._wire.read(int(digits)))


class Student:
    """Waits, reads, clicks and types."""

    def __init__(self, browser: Browser | Firefox) -> None:
        self.browser = browser

    def until(self, script: str) -> Any:
        found = patiently(lambda: self.browser.run(script))
        assert found, f"not {script}: {self.browser.run('document.body.innerText')} {self.browser.complaints}"
        return found

    def open(self, address: str) -> None:
        """Until the cluster runs."""
        self.browser.open(address)
        self.until(READY)

    def sees(self, text: str, where: str = "document") -> None:
        self.until(f"{where}.body.innerText.replace(/\\s+/g, ' ').includes({json.dumps(text)})")

    def click(self, name: str, where: str = "document") -> None:
        """The first button or link in sight whose name begins so."""
        named = f"(each.ariaLabel ?? each.innerText).trim().startsWith({json.dumps(name)})"
        found = f"[...{where}.querySelectorAll('a, button:enabled')].find((each) => each.offsetWidth && {named})"
        self.until(f"(setTimeout(HTMLElement.prototype.click.bind({found}.valueOf())), true)")

    def see_all_stops(self) -> None:
        """Goes from the first stop of a course's lesson to its last, and skips the questions."""
        self.until("!onward.hidden")
        button = f"({FRAME}.querySelector('.skip') ?? {FRAME}.querySelector('#stop-next'))"
        self.until(f"'isLast' in {FRAME}.documentElement.dataset || ({button}.click(), false)")

    def type(self, line: str, printed: str = "") -> None:
        field = "document.querySelector('.xterm textarea')"  # It is made when its panel is first shown.
        self.until(f"({field}.focus(), document.activeElement === {field})")
        self.browser.type(line)
        self.browser.press("Enter")
        self.until(f"{SCREEN}.includes({json.dumps(printed)})")

    def leave(self) -> None:
        """Goes to another page once the cluster is stored and the site is ready for a visit without a network."""
        self.until("navigator.serviceWorker.getRegistration().then((found) => found?.active?.state === 'activated')")
        self.browser.run("window.kubesim.ask('keep')")
        self.browser.open("about:blank")
