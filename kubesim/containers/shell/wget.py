"""A simulated busybox `wget`.

In the busybox image it does not verify TLS certificates. In Alpine it uses `ssl_client`, which does.
Upstream: networking/wget.c of busybox, ssl_client of Alpine. FTP is not supported.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field

from kubesim.api.certificates import curl_name_problem, openssl_problem
from kubesim.api.traffic import ANSWERED, CONNECTED, LOST, NO_TLS, UNTRUSTED, HttpCall, Reply
from kubesim.containers.program import ERR, OUT, Program, Write
from kubesim.containers.shell.errors import NotSimulatedError
from kubesim.containers.shell.net_tools import REASONS, Url, dial, location_of, look_up, parse_url, seconds_of
from kubesim.containers.shell.network_tools import TROUBLE
from kubesim.containers.shell.shell import Shell
from kubesim.sim.clock import date_of

REDIRECTS_MAX = 5
LONG_VALUES = ("body-data", "header", "output-document", "post-data", "timeout", "tries", "user-agent")
RESET_WORDS = "wget: error getting response: Connection reset by peer\n"
BAD_RECORD = (  # wget prints the bytes that it received instead of the server's handshake.
    f"wget: got bad TLS record (len:24) while expecting handshake record\n {b'HTTP/1.1 400 Bad Request'.hex(' ')}\n"
    "wget: error getting response\n"
)
USAGE = "Usage: wget [-cqS] [--spider] [-O FILE] [-o LOGFILE] [--header STR]\n\t[--post-data STR] [-T SEC] URL...\n"


@dataclass
class WgetOptions:
    """The parsed command line."""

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
    options = parse_options(words)
    if options.problem or not options.urls:
        yield Write(ERR, f"{options.problem}BusyBox v1.37.0 multi-call binary.\n\n{USAGE}".encode())
        return 1
    for text in options.urls:
        url = parse_url(text)
        if url is not None and (url.scheme == "ftp" or "@" in url.host):
            raise NotSimulatedError("FTP" if url.scheme == "ftp" else "a user in the URL")
        if url is None or url.scheme not in ("http", "https"):
            yield Write(ERR, f"wget: not an http or ftp url: {text}\n".encode())
            return 1
        name = options.target or url.path.partition("?")[0].rpartition("/")[2] or "index.html"
        if code := (yield from _fetch(shell, options, url, name, REDIRECTS_MAX)):
            return code
    return 0


def parse_options(words: Sequence[str]) -> WgetOptions:
    """Parses the command line."""
    options = WgetOptions()
    queue = list(words)
    while queue and not options.problem:
        word = queue.pop(0)
        if word.startswith("--"):
            name, equals, value = word[2:].partition("=")
            if name in ("spider", "quiet", "server-response", "no-check-certificate", "no-verbose"):
                _flag(options, {"quiet": "q", "server-response": "S"}.get(name, name))
            elif name not in LONG_VALUES:
                raise NotSimulatedError(f"the option --{name}")
            elif equals or queue:
                _value(options, name, value if equals else queue.pop(0))
        elif word.startswith("-") and len(word) > 1:
            _letters(options, word[1:], queue)
        else:
            options.urls.append(word)
    return options


def _letters(options: WgetOptions, letters: str, queue: list[str]) -> None:
    for place, letter in enumerate(letters):
        if letter not in "OTtUYn":
            _flag(options, letter)
            continue
        rest = letters[place + 1 :]
        if not rest and not queue:
            options.problem = f"wget: option requires an argument -- '{letter}'\n"
        else:
            _value(options, letter, rest or queue.pop(0))
        return


def _flag(options: WgetOptions, name: str) -> None:
    if name == "q":
        options.quiet = True
    elif name == "S":
        options.shows_head = True
    elif name == "spider":
        options.spider = True
    elif name == "no-check-certificate":
        options.trusts_all = True
    elif name not in ("c", "no-verbose"):
        raise NotSimulatedError(f"the option -{name}")


def _value(options: WgetOptions, name: str, value: str) -> None:
    if name in ("O", "output-document"):
        options.target = value
    elif name in ("T", "timeout"):
        seconds = seconds_of(value)
        if seconds is None:
            options.problem = f"wget: invalid number '{value}'\n"
        options.seconds = seconds or 0.0
    elif name == "header":
        head, _, text = value.partition(":")
        options.headers[head.strip().lower()] = text.strip()
    elif name in ("post-data", "body-data"):
        options.body = value.encode()
    elif name in ("U", "user-agent"):
        options.headers["user-agent"] = value


def _fetch(shell: Shell, options: WgetOptions, url: Url, name: str, redirects: int) -> Program:
    found = yield from look_up(shell, url.host, options.seconds)
    if not found.addresses:
        yield Write(ERR, f"wget: bad address '{url.host}'\n".encode())
        return 1
    address = found.addresses[0]
    if not options.quiet:
        yield Write(ERR, f"Connecting to {url.authority} ({address}:{url.port})\n".encode())
    call = _request(shell, options, url)
    if call.tls and call.check is None and not options.trusts_all:
        yield Write(ERR, b"wget: note: TLS certificate validation not implemented\n")
    reply = yield from dial(shell, address, url.port, data=call, seconds=options.seconds)
    if trouble := _trouble(options, call, reply, address):
        yield Write(ERR, trouble.encode())
        return 1
    line = f"HTTP/1.1 {reply.code} {REASONS.get(reply.code, '')}"
    if options.shows_head:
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
        return (yield from _fetch(shell, options, following, name, redirects - 1))
    return (yield from _save(shell, options, name, reply.body))


def _request(shell: Shell, options: WgetOptions, url: Url) -> HttpCall:
    headers = {"host": url.authority, "user-agent": "Wget", "connection": "close"} | options.headers
    method = "POST" if options.body is not None else "HEAD" if options.spider else "GET"
    known = shell.environment.known
    verifies = known is not None and known.base == "alpine" and not options.trusts_all

    def check(certificates: str) -> str:
        now = date_of(shell.unix_ns())
        problem = openssl_problem(certificates, "", now)
        if not problem and curl_name_problem(certificates, url.host):
            return f"ssl_client: {url.host}: name `{url.host}' not present in server certificate"
        return f"ssl_client: {url.host}: certificate verification failed: {problem}" if problem else ""

    return HttpCall(method, url.path, headers, options.body or b"", tls=url.scheme == "https", server_name=url.host,
                    check=check if verifies else None)  # fmt: skip


def _trouble(options: WgetOptions, call: HttpCall, reply: Reply, address: str) -> str:
    """The error message for a failed connection."""
    if reply.outcome == LOST and options.seconds:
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


def _save(shell: Shell, options: WgetOptions, name: str, body: bytes) -> Program:
    """Writes the response body and prints wget's progress messages."""
    if options.spider:
        if not options.quiet:
            yield Write(ERR, b"remote file exists\n")
        return 0
    if name == "-":
        said = ("writing to stdout", "written to stdout")
    else:
        said = (f"saving to '{name}'", f"'{name}' saved")
        path = shell.path(name)
        if not options.target and shell.files.exists(path):
            yield Write(ERR, f"wget: can't open '{name}': File exists\n".encode())
            return 1
        if name != "/dev/null" and (problem := shell.files.write(path, body)):
            yield Write(ERR, f"wget: can't open '{name}': {problem}\n".encode())
            return 1
    if not options.quiet:
        yield Write(ERR, f"{said[0]}\n".encode())
    if name == "-" and body:
        yield Write(OUT, body)
    if not options.quiet:
        bar = f"{name[:20]:<20} 100% |********************************| {len(body):>5}  0:00:00 ETA"
        yield Write(ERR, f"{bar}\n{said[1]}\n".encode())
    return 0
