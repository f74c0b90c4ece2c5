"""`kubesim dashboard`: an address for the browser."""

import webbrowser
from typing import Any

import pytest

from kubesim.serve.control import client as control_client
from kubesim.serve.profiles import profile

ADDRESS = "http://127.0.0.1:4000/?token=abc"


@pytest.fixture(autouse=True)
def _running(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(profile, "existing_profile", lambda _home, name: name)
    monkeypatch.setattr(control_client, "ask", lambda name, method, path: {"url": ADDRESS} if path else (name, method))


@pytest.mark.parametrize(
    ("found", "words"),
    [
        (True, "The dashboard is open in your browser."),
        (False, f"No browser was found. Open this single-use URL:\n{ADDRESS}"),
    ],
)
def test_the_browser_is_opened_or_the_url_is_printed(
    call: Any, monkeypatch: pytest.MonkeyPatch, *, found: bool, words: str
) -> None:
    opened: list[str] = []
    monkeypatch.setattr(webbrowser, "open", lambda url: opened.append(url) or found)
    assert call("dashboard").out.strip() == words
    assert opened == [ADDRESS]


def test_only_the_address_is_printed(call: Any) -> None:
    assert call("dashboard", "--url").out == f"{ADDRESS}\n"
