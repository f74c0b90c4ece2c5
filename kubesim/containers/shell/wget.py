"""`wget` of busybox, as far as lessons use it.

That of the image busybox speaks TLS itself and trusts everybody; that of Alpine hands the connection to `ssl_client`,
which does verify. Upstream: networking/wget.c of busybox, ssl_client of Alpine. Left out: FTP.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field

from kubesim.api.certificates import curl_name_problem, openssl_problem
from kubesim.api.traffic import ANSWERED, CONNECTED, LOST, NO_TLS, UNTRUSTED, HttpCall, Reply
from kubesim.containers.program import ERR, OUT, Program, Write
from kubesim.containers.shell.net_tools import REASONS, Url, dial, location_of, look_up, parse_url, seconds_of
from kubesim.containers.shell.network_tools import TROUBLE
from kubesim.containers.shell.shell import Shell
from kubesim.sim.clock import date_of

REDIRECTS_MAX = 5
RESET_WORDS = "wget: error getting response: Connection reset by peer\n"
BAD_RECORD = (  # It shows what came instead of the server's part of the handshake.
    f"wget: got bad TLS record (len:24) while expecting handshake record\n {b'HTTP/1.1 400 Bad Request'.hex(' ')}\n"
    "wget: error getting response\n"
)
USAGE = "Usage: wget [-cqS] [--spider] [-O FILE] [-o LOGFILE] [--header STR]\n\t[--post-data STR] [-T SEC] URL...\n"


@dataclass
class Wish:
    """What the words of the command say."""

    target: str = ""
    quiet: bool = False
    spider: bool = False
    trusts_all: bool = False
    shows_head: bool = False
    seconds: float = 0.0
    headers: dict[str, str] = field(default_factory=dict)
    body: bytes | None = None
    urls: list[str] = field(default_factory=list)
    problem: str = ""


def wget(shell: Shell, words: Sequence[str]) -> Program:
    """Fetches URLs into files, or with -O - to standard output."""
    wish = parse_wish(words)
    if wish.problem or not wish.urls:
        yield Write(ERR, f"{wish.problem}BusyBox v1.37.0 multi-call binary.\n\n{USAGE}".encode())
        return 1
    for text in wish.urls:
        url = parse_url(text)
        if url is None or url.scheme not in ("http", "https"):
            yield Write(ERR, f"wget: not an http or ftp url: {text}\n".encode())
            return 1
        name = wish.target or url.path.partition("?")[0].rpartition("/")[2] or "index.html"
        if code := (yield from _fetch(shell, wish, url, name, REDIRECTS_MAX)):
            return code
    return 0


def parse_wish(words: Sequence[str]) -> Wish:
    """The words of the command."""
    wish = Wish()
    queue = list(words)
    while queue and not wish.problem:
        word = queue.pop(0)
        if word.startswith("--"):
            name, equals, value = word[2:].partition("=")
            if name in ("spider", "quiet", "server-response", "no-check-certificate"):
                _flag(wish, {"quiet": "q", "server-response": "S"}.get(name, name))
            elif equals or queue:
                _value(wish, name, value if equals else queue.pop(0))
        elif word.startswith("-") and len(word) > 1:
            _letters(wish, word[1:], queue)
        else:
            wish.urls.append(word)
    return wish


def _letters(wish: Wish, letters: str, queue: list[str]) -> None:
    for place, letter in enumerate(letters):
        if letter not in "OTtPUoY":
            _flag(wish, letter)
            continue
        rest = letters[place + 1 :]
        if not rest and not queue:
            wish.problem = f"wget: option requires an argument -- '{letter}'\n"
        else:
            _value(wish, letter, rest or queue.pop(0))
        return


def _flag(wish: Wish, name: str) -> None:
    if name == "q":
        wish.quiet = True
    elif name == "S":
        wish.shows_head = True
    elif name == "spider":
        wish.spider = True
    elif name == "no-check-certificate":
        wish.trusts_all = True
    elif name != "c":
        wish.problem = f"wget: unrecognized option: {name}\n"


def _value(wish: Wish, name: str, value: str) -> None:
    if name in ("O", "output-document"):
        wish.target = value
    elif name in ("T", "timeout"):
        seconds = seconds_of(value)
        if seconds is None:
            wish.problem = f"wget: invalid number '{value}'\n"
        wish.seconds = seconds or 0.0
    elif name == "header":
        head, _, text = value.partition(":")
        wish.headers[head.strip().lower()] = text.strip()
    elif name in ("post-data", "body-data"):
        wish.body = value.encode()
    elif name in ("U", "user-agent"):
        wish.headers["user-agent"] = value


def _fetch(shell: Shell, wish: Wish, url: Url, name: str, redirects: int) -> Program:
    found = yield from look_up(shell, url.host, wish.seconds)
    if not found.addresses:
        yield Write(ERR, f"wget: bad address '{url.host}'\n".encode())
        return 1
    address = found.addresses[0]
    if not wish.quiet:
        yield Write(ERR, f"Connecting to {url.authority} ({address}:{url.port})\n".encode())
    call = _request(shell, wish, url)
    if call.tls and call.check is None and not wish.trusts_all:
        yield Write(ERR, b"wget: note: TLS certificate validation not implemented\n")
    reply = yield from dial(shell, address, url.port, data=call, seconds=wish.seconds)
    if trouble := _trouble(wish, call, reply, address):
        yield Write(ERR, trouble.encode())
        return 1
    line = f"HTTP/1.1 {reply.code} {REASONS.get(reply.code, '')}"
    if wish.shows_head:
        head = "".join(f"  {name}: {value}\n" for name, value in reply.headers.items())
        yield Write(ERR, f"  {line}\n{head}".encode())
    if reply.code >= 400:
        yield Write(ERR, f"wget: server returned error: {line}\n".encode())
        return 1
    if reply.code >= 300 and (target := location_of(reply)):
        following = parse_url(target if "://" in target else f"{url.scheme}://{url.authority}{target}")
        if following is None or not redirects:
            yield Write(ERR, b"wget: too many redirections\n")
            return 1
        return (yield from _fetch(shell, wish, following, name, redirects - 1))
    return (yield from _save(shell, wish, name, reply.body))


def _request(shell: Shell, wish: Wish, url: Url) -> HttpCall:
    headers = {"host": url.authority, "user-agent": "Wget", "connection": "close"} | wish.headers
    method = "POST" if wish.body is not None else "HEAD" if wish.spider else "GET"
    known = shell.environment.known
    verifies = known is not None and known.base == "alpine" and not wish.trusts_all

    def check(certificates: str) -> str:
        now = date_of(shell.unix_ns())
        problem = openssl_problem(certificates, "", now)
        if not problem and curl_name_problem(certificates, url.host):
            return f"ssl_client: {url.host}: name `{url.host}' not present in server certificate"
        return f"ssl_client: {url.host}: certificate verification failed: {problem}" if problem else ""

    return HttpCall(method, url.path, headers, wish.body or b"", tls=url.scheme == "https", server_name=url.host,
                    check=check if verifies else None)  # fmt: skip


def _trouble(wish: Wish, call: HttpCall, reply: Reply, address: str) -> str:
    """What it says of a connection without an answer."""
    if reply.outcome == LOST and wish.seconds:
        return "wget: download timed out\n"
    if reply.outcome == UNTRUSTED:
        return f"{reply.reason}\n{RESET_WORDS}"
    if reply.outcome == NO_TLS or (call.tls and reply.outcome == CONNECTED):
        return (
            BAD_RECORD if call.check is None else f"ssl_client: {call.server_name}: TLS connect failed\n{RESET_WORDS}"
        )
    if reply.outcome not in (ANSWERED, CONNECTED):
        return f"wget: can't connect to remote host ({address}): {TROUBLE.get(reply.outcome, reply.reason)}\n"
    return "wget: error getting response\n" if reply.outcome == CONNECTED else ""


def _save(shell: Shell, wish: Wish, name: str, body: bytes) -> Program:
    """The page, and what wget says of it."""
    if wish.spider:
        if not wish.quiet:
            yield Write(ERR, b"remote file exists\n")
        return 0
    if name == "-":
        said = ("writing to stdout", "written to stdout")
    else:
        said = (f"saving to '{name}'", f"'{name}' saved")
        path = shell.path(name)
        if not wish.target and shell.files.exists(path):
            yield Write(ERR, f"wget: can't open '{name}': File exists\n".encode())
            return 1
        if name != "/dev/null" and (problem := shell.files.write(path, body)):
            yield Write(ERR, f"wget: can't open '{name}': {problem}\n".encode())
            return 1
    if not wish.quiet:
        yield Write(ERR, f"{said[0]}\n".encode())
    if name == "-" and body:
        yield Write(OUT, body)
    if not wish.quiet:
        bar = f"{name[:20]:<20} 100% |********************************| {len(body):>5}  0:00:00 ETA"
        yield Write(ERR, f"{bar}\n{said[1]}\n".encode())
    return 0
