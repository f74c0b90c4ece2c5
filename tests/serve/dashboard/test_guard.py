"""Who may use the dashboard."""

from http.cookies import SimpleCookie

import pytest

from kubesim.serve.dashboard import guard as dashboard_guard
from kubesim.serve.dashboard.guard import SESSIONS_MAX, TOKEN_SECONDS, Guard

HOME = {"Host": "127.0.0.1:4000"}


def cookie_of(header: str) -> dict[str, str]:
    return {"Cookie": header.partition(";")[0]}


def test_a_token_works_once_and_the_cookie_works_afterwards() -> None:
    guard = Guard(4000)
    token = guard.token()
    header = guard.redeem(token)
    assert header is not None
    morsel = SimpleCookie(header)["kubesim-4000"]
    assert (morsel["httponly"], morsel["samesite"], morsel["path"]) == (True, "Strict", "/")
    assert guard.is_known(cookie_of(header))
    assert guard.redeem(token) is None


@pytest.mark.parametrize(
    "other", ['prefs={"theme":"dark"}', "theme=dark mode", "version=1", 'a="', "kubesim-4000=x", ""]
)
def test_cookies_of_other_programs_are_ignored(other: str) -> None:
    """Cookies belong to a host, not to a port."""
    guard = Guard(4000)
    ours = cookie_of(guard.redeem(guard.token()) or "")["Cookie"]
    assert guard.is_known({"Cookie": f"{other}; {ours}"})
    assert guard.is_known({"Cookie": f"{ours};{other}"})
    assert not guard.is_known({"Cookie": other})


def test_an_unused_token_expires(monkeypatch: pytest.MonkeyPatch) -> None:
    guard = Guard(4000)
    token = guard.token()
    later = dashboard_guard.wall_time() + TOKEN_SECONDS + 1
    monkeypatch.setattr(dashboard_guard, "wall_time", lambda: later)
    assert guard.redeem(token) is None


def test_the_number_of_remembered_browsers_is_limited() -> None:
    guard = Guard(4000)
    cookies = [guard.redeem(guard.token()) or "" for _ in range(SESSIONS_MAX + 1)]
    assert [guard.is_known(cookie_of(cookie)) for cookie in (cookies[0], cookies[1], cookies[-1])] == [
        False,
        True,
        True,
    ]


@pytest.mark.parametrize("cookie", ["", "kubesim-4000=", "kubesim-4000=x", "kubesim-5000=x", '="', "a=b; a"])
def test_other_cookies_do_not_authenticate(cookie: str) -> None:
    assert not Guard(4000).is_known({"Cookie": cookie})


@pytest.mark.parametrize(
    ("method", "headers", "is_own"),
    [
        ("GET", HOME, True),
        ("GET", {"Host": "localhost:4000"}, True),
        ("GET", {"Host": "rebound.example:4000"}, False),
        ("GET", {}, False),
        ("GET", HOME | {"Sec-Fetch-Site": "same-site"}, False),  # A page on another port of this machine.
        ("POST", HOME, False),
        ("POST", HOME | {"Origin": "http://127.0.0.1:4000", "Sec-Fetch-Site": "same-origin"}, True),
        ("POST", HOME | {"Origin": "http://localhost:4000"}, False),
        ("POST", HOME | {"Origin": "http://127.0.0.1:5000"}, False),
        ("POST", HOME | {"Origin": "null"}, False),
    ],
)
def test_requests_with_a_foreign_host_or_origin_are_rejected(
    method: str, headers: dict[str, str], is_own: bool
) -> None:
    """This protects against DNS rebinding and cross-site requests."""
    assert Guard(4000).is_own(method, headers) is is_own
