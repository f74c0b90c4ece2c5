"""Access control of the dashboard: it admits only browsers opened by `kubesim dashboard`, and no other origin.

The command gets a URL with a single-use token, which the browser exchanges for an HttpOnly, SameSite cookie. A page on
another port of this machine counts as the same site, so the Host, Origin and Sec-Fetch-Site headers are checked too.
"""

from collections import OrderedDict
from collections.abc import Iterable, Mapping

from kubesim.sim.chance import new_secret
from kubesim.sim.wall_timers import wall_time

TOKEN_SECONDS = 300.0
SESSIONS_MAX = 50  # Older sessions are evicted.
HEADERS = {
    "Cache-Control": "no-store",
    "Cross-Origin-Opener-Policy": "same-origin",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Referrer-Policy": "no-referrer",
    "X-Content-Type-Options": "nosniff",
    "X-Frame-Options": "DENY",
}
OWN_SOURCES = ("same-origin", "none", "")  # "none": the user typed the address.

Headers = Mapping[str, str]


class Guard:
    """Issues and checks tokens and cookies for one port. `sessions` are those issued in an earlier run."""

    def __init__(self, port: int, sessions: Iterable[str] = ()) -> None:
        self.port = port
        self.hosts = (f"127.0.0.1:{port}", f"localhost:{port}")
        self._cookie = f"kubesim-{port}"  # Cookies are shared by all ports of a host.
        self._tokens: OrderedDict[str, float] = OrderedDict()
        self._sessions: OrderedDict[str, None] = OrderedDict.fromkeys(sessions)

    def token(self) -> str:
        """Issues a token that `redeem` accepts once, within a few minutes."""
        token = new_secret()
        self._tokens[token] = wall_time() + TOKEN_SECONDS
        evict_oldest(self._tokens)
        return token

    def redeem(self, token: str) -> str | None:
        """Exchanges a token for a cookie; None if the token is unknown, used or expired."""
        if self._tokens.pop(token, 0.0) < wall_time():
            return None
        session = new_secret()
        self._sessions[session] = None
        evict_oldest(self._sessions)
        return f"{self._cookie}={session}; HttpOnly; SameSite=Strict; Path=/"

    @property
    def sessions(self) -> list[str]:
        """The session cookies of all known browsers."""
        return list(self._sessions)

    def is_known(self, headers: Headers) -> bool:
        """Whether a request has a valid session cookie."""
        # Other programs on this host set cookies of any form, and http.cookies drops the whole header for one of them.
        pairs = (pair.strip().partition("=") for pair in headers.get("Cookie", "").split(";"))
        return any(name == self._cookie and value in self._sessions for name, _, value in pairs)

    def is_own(self, method: str, headers: Headers) -> bool:
        """Whether a request has a local Host header and the dashboard's origin."""
        host = headers.get("Host", "")
        origin = headers.get("Origin")
        if host not in self.hosts or headers.get("Sec-Fetch-Site", "") not in OWN_SOURCES:
            return False
        return origin == f"http://{host}" if origin is not None else method == "GET"


def evict_oldest(table: OrderedDict[str, float] | OrderedDict[str, None]) -> None:
    """Evicts the oldest entries beyond SESSIONS_MAX."""
    while len(table) > SESSIONS_MAX:
        table.popitem(last=False)
